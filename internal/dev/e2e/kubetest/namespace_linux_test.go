package kubetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// namespace is one test's part of the control plane. Its release is named fitz.
type namespace struct {
	*testing.T
	*controlPlane
	name, dir string
	images    map[string]image
	imageEnv  []string // of the Dockerfile
	running   sync.WaitGroup
	proxies   sync.Map // the addresses at which Services listen
	broken    sync.Map // by pod name, the image with which that pod does not start

	mu        sync.Mutex
	addresses map[string]string  // by the name of a pod or Service
	logs      map[string]*output // by pod name
}

// newNamespace creates a namespace that admits only pods of the restricted security standard.
func newNamespace(t *testing.T, p *controlPlane, name string, images map[string]image) *namespace {
	n := &namespace{
		T: t, controlPlane: p, name: name, dir: t.TempDir(), images: images, addresses: map[string]string{}, logs: map[string]*output{},
	}
	_, variables, _ := strings.Cut(read(t, root+"/Dockerfile"), "\nENV ")
	n.imageEnv = regexp.MustCompile(`FITZ_\w+=\S+`).FindAllString(variables, -1)
	labels := object{"pod-security.kubernetes.io/enforce": "restricted"}
	n.must(n.do(t.Context(), http.MethodPatch, "/api/v1/namespaces/"+name+"?fieldManager=test",
		object{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": name, "labels": labels}}, nil))
	t.Cleanup(func() {
		n.running.Wait()
		for _, name := range slices.Sorted(maps.Keys(n.logs)) {
			if t.Failed() {
				t.Logf("pod %s:\n%s", name, n.logs[name].tail())
			}
		}
	})
	n.startKubelet()
	return n
}

func (n *namespace) must(err error) {
	n.Helper()
	must(n, err)
}

func (n *namespace) path(kind, name string) string {
	return strings.TrimSuffix(fmt.Sprintf(resources[kind], n.name)+"/"+name, "/")
}

func (n *namespace) get(kind, name string, result any) {
	n.Helper()
	n.must(n.do(n.Context(), http.MethodGet, n.path(kind, name), nil, result))
}

func (n *namespace) apply(o object) {
	n.Helper()
	n.must(n.do(n.Context(), http.MethodPatch, n.path(o["kind"].(string), nameOf(o))+"?fieldManager=test&force=true", o, nil))
}

func (n *namespace) remove(kind, name string) {
	n.Helper()
	if err := n.do(n.Context(), http.MethodDelete, n.path(kind, name)+"?propagationPolicy=Background", nil, nil); !hasStatus(err, http.StatusNotFound) {
		n.must(err)
	}
}

func (n *namespace) createSecret(name string, data map[string][]byte) {
	n.Helper()
	n.apply(object{"apiVersion": "v1", "kind": "Secret", "metadata": object{"name": name}, "data": data})
}

// secrets returns all Secrets but Helm's own, by name. A Secret that was written again has another resource version.
func (n *namespace) secrets() map[string]secret {
	n.Helper()
	var list struct{ Items []secret }
	n.must(n.do(n.Context(), http.MethodGet, n.path("Secret", "")+"?labelSelector=owner!=helm", nil, &list))
	all := map[string]secret{}
	for _, s := range list.Items {
		all[s.Metadata.Name] = s
	}
	return all
}

func (n *namespace) pods(component string) []pod {
	n.Helper()
	var list struct{ Items []pod }
	n.must(n.do(n.Context(), http.MethodGet, n.path("Pod", "")+"?labelSelector=app.kubernetes.io/component="+component, nil, &list))
	return list.Items
}

// log returns what all pods of that name have written.
func (n *namespace) log(pod string) *output {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.logs[pod] == nil {
		n.logs[pod] = &output{}
	}
	return n.logs[pod]
}

// logsOf returns the logs of the pods whose names have a prefix.
func (n *namespace) logsOf(prefix string) (logs []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, log := range n.logs {
		if strings.HasPrefix(name, prefix) {
			logs = append(logs, log.String())
		}
	}
	return logs
}

// exec runs a program in a pod, as kubectl exec does, and returns its standard output.
func (n *namespace) exec(name string, words ...string) (string, error) {
	n.Helper()
	var p pod
	n.get("Pod", name, &p)
	box, err := n.newSandbox(&p)
	n.must(err)
	c, stderr := box.command(words, false), &output{}
	c.Stderr = stderr
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%q: %w: %s", words, err, stderr)
	}
	return string(out), err
}

// cluster returns the first node's view of its cluster. It is the zero value if the node has no leader.
func (n *namespace) cluster() (c adminapi.Cluster) {
	n.Helper()
	if out, err := n.exec("fitz-0", "fitz", "cluster", "status", "--json"); err == nil {
		n.must(json.Unmarshal([]byte(out), &c))
	}
	return c
}

// awaitRollout waits until the StatefulSet has that many pods, all current and ready.
func (n *namespace) awaitRollout(replicas int) {
	n.Helper()
	await(n, fmt.Sprint(replicas, " ready nodes"), func() bool {
		var set struct {
			Metadata metadata
			Status   struct {
				ObservedGeneration int
				UpdateRevision     string
			}
		}
		n.get("StatefulSet", "fitz", &set)
		pods := n.pods("node")
		behind := func(p pod) bool {
			return !p.ready() || p.Metadata.Labels["controller-revision-hash"] != set.Status.UpdateRevision
		}
		return set.Status.ObservedGeneration == set.Metadata.Generation && len(pods) == replicas && !slices.ContainsFunc(pods, behind)
	})
}

// replacePod deletes a pod, and waits until its successor is ready.
func (n *namespace) replacePod(name string) {
	n.Helper()
	var old pod
	n.get("Pod", name, &old)
	n.remove("Pod", name)
	await(n, "a new pod "+name, func() bool {
		return slices.ContainsFunc(n.pods("node"), func(p pod) bool {
			return p.Metadata.Name == name && p.Metadata.UID != old.Metadata.UID && p.ready()
		})
	})
}

// runHelm runs helm with a home directory of its own.
func runHelm(t testing.TB, kubeconfig string, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	var out, errs bytes.Buffer
	c := command([]string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig, "GOGC=400"}, kubernetesProgram(t, "helm"), args...)
	c.Stdout, c.Stderr = &out, &errs
	must(t, c.Start())
	defer c.Process.Kill() // if a failure elsewhere ends the wait
	exited := make(chan error, 1)
	go func() { exited <- c.Wait() }()
	await(t, fmt.Sprint("helm ", args), func() bool { return len(exited) > 0 })
	return out.String(), errs.String(), <-exited
}

// helm returns the output of a command that must succeed.
func (n *namespace) helm(args ...string) string {
	n.Helper()
	out, errs, err := runHelm(n, n.kubeconfig, append(args, "--namespace", n.name)...)
	if err != nil {
		n.Fatalf("helm %q: %v\n%s%s", args, err, out, errs)
	}
	return out
}

// helmFails checks that a command fails, says why, and leaves the pods as they are. It returns the output.
func (n *namespace) helmFails(because string, args ...string) string {
	n.Helper()
	generation := func() int {
		var set struct{ Metadata metadata }
		n.report(n.do(n.Context(), http.MethodGet, n.path("StatefulSet", "fitz"), nil, &set))
		return set.Metadata.Generation
	}
	before := generation()
	out, errs, err := runHelm(n, n.kubeconfig, append(args, "--namespace", n.name)...)
	if err == nil || !strings.Contains(out+errs, because) || generation() != before {
		n.Fatalf("helm %q must fail with %q, and change nothing: %v\n%s%s", args, because, err, out, errs)
	}
	return out + errs
}

// render returns the chart's objects as Argo CD gets them: without a cluster.
func render(t testing.TB, args ...string) []object {
	t.Helper()
	out, errs, err := runHelm(t, os.DevNull, append([]string{"template", "fitz", chart}, args...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	return parseObjects(t, out)
}

func parseObjects(t testing.TB, text string) (objects []object) {
	t.Helper()
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o object
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		must(t, err)
		if o != nil {
			objects = append(objects, o)
		}
	}
}

func nameOf(o object) string { return o["metadata"].(object)["name"].(string) }

// decode converts an object into a struct of the fields that a test reads.
func decode(t testing.TB, o object, result any) {
	t.Helper()
	text, err := json.Marshal(o)
	must(t, err)
	must(t, json.Unmarshal(text, result))
}

// find decodes the object of a kind and name.
func find(t testing.TB, objects []object, kind, name string, result any) object {
	t.Helper()
	at := slices.IndexFunc(objects, func(o object) bool { return o["kind"] == kind && nameOf(o) == name })
	if at < 0 {
		t.Fatalf("there is no %s %s", kind, name)
	}
	decode(t, objects[at], result)
	return objects[at]
}
