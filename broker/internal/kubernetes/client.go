package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	apiTimeout = 30 * time.Second
	// A request to the API server is retried with exponential backoff, for 16 s in all.
	apiRetries   = 6
	firstBackoff = 250 * time.Millisecond
	// answerMax limits an answer, in bytes. Kubernetes limits a Secret to 1 MiB.
	answerMax = 4 << 20
)

// StatusError is an answer of the API server or of a node that is no success.
type StatusError struct {
	Request string // its method and path
	Status  int
	Message string
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("%s: %d %s", e.Request, e.Status, cmp.Or(e.Message, http.StatusText(e.Status)))
}

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && e.Status == status
}

// client makes JSON requests with a bearer token.
type client struct {
	http        *http.Client
	base, token string
	retries     int // after a transient error
}

func httpClient(timeout time.Duration, tlsConfig *tls.Config) *http.Client {
	return &http.Client{
		Timeout: timeout, Transport: &http.Transport{TLSClientConfig: tlsConfig},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// newClient returns a client for the core API in the pod's namespace.
func newClient(env func(string) string, dir string) (*client, error) {
	host, port := env("KUBERNETES_SERVICE_HOST"), env("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, fmt.Errorf("%w: KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set", ErrNoPod)
	}
	files := map[string]string{}
	for _, name := range []string{"token", "ca.crt", "namespace"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoPod, err)
		}
		files[name] = strings.TrimSpace(string(content))
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(files["ca.crt"])) {
		return nil, fmt.Errorf("%w: %s contains no PEM certificate", ErrNoPod, filepath.Join(dir, "ca.crt"))
	}
	return &client{
		http: httpClient(apiTimeout, &tls.Config{RootCAs: roots}), token: files["token"], retries: apiRetries,
		base: "https://" + net.JoinHostPort(host, port) + "/api/v1/namespaces/" + files["namespace"],
	}, nil
}

// apps returns a client for the API group of StatefulSets, in the same namespace.
func (c *client) apps() *client {
	apps := *c
	apps.base = strings.Replace(c.base, "/api/v1/", "/apis/apps/v1/", 1)
	return &apps
}

// transient reports whether a request may succeed later. That includes a denial, because the hook's role is new, and
// not every API server may know it yet.
func transient(err error) bool {
	if e, answered := errors.AsType[*StatusError](err); answered {
		return e.Status == http.StatusForbidden || e.Status == http.StatusTooManyRequests || e.Status >= http.StatusInternalServerError
	}
	return err != nil
}

// do sends body, unless it is nil, and decodes the answer into result.
func (c *client) do(ctx context.Context, method, path string, body, result any) error {
	for retry := 0; ; retry++ {
		err := c.try(ctx, method, path, body, result)
		if !transient(err) || retry == c.retries {
			return err
		}
		select {
		case <-time.After(firstBackoff << retry):
		case <-ctx.Done():
			return err
		}
	}
}

func (c *client) try(ctx context.Context, method, path string, body, result any) error {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body) // of types that always marshal
	}
	request, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, what := json.NewDecoder(io.LimitReader(response.Body, answerMax)), method+" "+request.URL.Path
	if response.StatusCode >= http.StatusMultipleChoices {
		var failure struct{ Message string }
		_ = answer.Decode(&failure) // the status is enough without a message
		return &StatusError{Request: what, Status: response.StatusCode, Message: failure.Message}
	}
	if err := answer.Decode(result); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// object is what this package reads and writes of a Secret or a PersistentVolumeClaim.
type object struct {
	Metadata metadata          `json:"metadata"`
	Data     map[string][]byte `json:"data"`
}

type metadata struct {
	Name              string            `json:"name"`
	Labels            map[string]string `json:"labels"`
	Namespace         string            `json:"namespace,omitempty"`
	Annotations       map[string]string `json:"annotations,omitempty"`
	DeletionTimestamp string            `json:"deletionTimestamp,omitempty"`
}

// get returns nil if the object does not exist.
func (c *client) get(ctx context.Context, resource, name string) (*object, error) {
	return read[object](ctx, c, resource, name)
}

// read is get for any type of object.
func read[T any](ctx context.Context, c *client, resource, name string) (*T, error) {
	var o T
	switch err := c.do(ctx, http.MethodGet, "/"+resource+"/"+name, nil, &o); {
	case hasStatus(err, http.StatusNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &o, nil
}
