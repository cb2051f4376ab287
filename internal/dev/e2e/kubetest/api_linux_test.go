package kubetest

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// The ports are below those that the kernel hands out, so no other test has them on all addresses.
const apiPort, etcdPort, etcdPeerPort = "16443", "12379", "12380"

// controlPlane is etcd, the API server and the controller manager.
type controlPlane struct {
	host, token, kubeconfig string
	ca                      []byte
	http                    *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		return filepath.Join(dir, name)
	}
	p := &controlPlane{host: newAddress(), token: rand.Text()}
	etcd, peer := "http://"+p.host+":"+etcdPort, "http://"+p.host+":"+etcdPeerPort
	serve(t, "etcd", "--data-dir", filepath.Join(dir, "etcd"), "--unsafe-no-fsync", "--listen-client-urls", etcd,
		"--advertise-client-urls", etcd, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", "default="+peer)

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	keyFile := write("accounts.key", pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
	serve(t, "kube-apiserver", "--etcd-servers", etcd, "--cert-dir", dir, "--bind-address", p.host, "--secure-port", apiPort,
		"--advertise-address", p.host, "--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.96.0.0/16",
		"--authorization-mode", "RBAC", "--token-auth-file", write("tokens.csv", []byte(p.token+",admin,1,system:masters\n")),
		"--service-account-issuer", "https://"+p.host, "--service-account-key-file", keyFile,
		"--service-account-signing-key-file", keyFile, "--kubelet-preferred-address-types", "InternalIP",
		"--enable-priority-and-fairness=false")

	caFile := filepath.Join(dir, "apiserver.crt")
	await(t, "the API server", func() bool {
		roots := x509.NewCertPool()
		p.ca, _ = os.ReadFile(caFile) // the server writes it when it starts
		p.http = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
		return roots.AppendCertsFromPEM(p.ca) && p.do(t.Context(), http.MethodGet, "/readyz", nil, nil) == nil
	})
	p.kubeconfig = write("kubeconfig", fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: test,
		contexts: [{name: test, context: {cluster: test, user: test}}], users: [{name: test, user: {token: %q}}],
		clusters: [{name: test, cluster: {server: "https://%s:%s", certificate-authority: %q}}]}`, p.token, p.host, apiPort, caFile))
	serve(t, "kube-controller-manager", "--kubeconfig", p.kubeconfig, "--leader-elect=false", "--secure-port", "0",
		"--kube-api-qps", "200", "--kube-api-burst", "400",
		"--controllers", "statefulset,job,deployment,replicaset,disruption,serviceaccount,garbagecollector,pvc-protection")
	await(t, "the controller manager", func() bool {
		return p.do(t.Context(), http.MethodGet, "/api/v1/namespaces/default/serviceaccounts/default", nil, nil) == nil
	})
	return p
}

// object is a Kubernetes object that a test writes.
type object = map[string]any

// apiError is an answer of the API server that is no success.
type apiError struct {
	status int
	text   string
}

func (e *apiError) Error() string { return e.text }

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.status == status
}

// open makes a request as the administrator. A PATCH with a field manager is a server-side apply.
func (p *controlPlane) open(ctx context.Context, method, path string, body any) (io.ReadCloser, error) {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body) // maps of strings and numbers
	}
	request, err := http.NewRequestWithContext(ctx, method, "https://"+p.host+":"+apiPort+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+p.token)
	switch {
	case request.URL.Query().Has("fieldManager"):
		request.Header.Set("Content-Type", "application/apply-patch+yaml")
	case method == http.MethodPatch:
		request.Header.Set("Content-Type", "application/merge-patch+json")
	default:
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := p.http.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // the status is enough
		return nil, &apiError{response.StatusCode, fmt.Sprintf("%s %s: %d %s", method, path, response.StatusCode, text)}
	}
	return response.Body, nil
}

// do decodes the answer into result, unless that is nil.
func (p *controlPlane) do(ctx context.Context, method, path string, body, result any) error {
	answer, err := p.open(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer answer.Close()
	if result == nil {
		return nil
	}
	return json.NewDecoder(answer).Decode(result)
}

// resources are the paths of the kinds, with a place for the namespace.
var resources = map[string]string{
	"ConfigMap":             "/api/v1/namespaces/%s/configmaps",
	"PersistentVolumeClaim": "/api/v1/namespaces/%s/persistentvolumeclaims",
	"Pod":                   "/api/v1/namespaces/%s/pods",
	"Secret":                "/api/v1/namespaces/%s/secrets",
	"Service":               "/api/v1/namespaces/%s/services",
	"ServiceAccount":        "/api/v1/namespaces/%s/serviceaccounts",
	"Deployment":            "/apis/apps/v1/namespaces/%s/deployments",
	"StatefulSet":           "/apis/apps/v1/namespaces/%s/statefulsets",
	"Job":                   "/apis/batch/v1/namespaces/%s/jobs",
	"PodDisruptionBudget":   "/apis/policy/v1/namespaces/%s/poddisruptionbudgets",
	"Role":                  "/apis/rbac.authorization.k8s.io/v1/namespaces/%s/roles",
	"RoleBinding":           "/apis/rbac.authorization.k8s.io/v1/namespaces/%s/rolebindings",
}

type metadata struct {
	Name, UID, DeletionTimestamp string
	ResourceVersion              string
	Generation                   int
	Labels, Annotations          map[string]string
}

type secret struct {
	Metadata metadata
	Data     map[string][]byte
}

type probe struct {
	HTTPGet                         struct{ Path, Port string }
	PeriodSeconds, FailureThreshold int
}

type fieldRef struct{ FieldPath string }

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef fieldRef }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath string }
	StartupProbe, LivenessProbe, ReadinessProbe *probe
	Resources                                   struct{ Limits map[string]string }
}

type volume struct {
	Name                  string
	Secret                *struct{ SecretName string }
	PersistentVolumeClaim *struct{ ClaimName string }
	Projected             *struct{} // the API server adds it, for the service account
	DownwardAPI           *struct {
		Items []struct {
			Path     string
			FieldRef fieldRef
		}
	}
}

type pod struct {
	Metadata metadata
	Spec     struct {
		RestartPolicy, ServiceAccountName string
		TerminationGracePeriodSeconds     int
		AutomountServiceAccountToken      *bool
		SecurityContext                   struct{ FSGroup int }
		Containers                        []container
		Volumes                           []volume
	}
	Status struct {
		PodIP      string
		Conditions []struct{ Type, Status string }
	}
}

func (p *pod) ready() bool {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" {
			return c.Status == "True" && p.Metadata.DeletionTimestamp == ""
		}
	}
	return false
}
