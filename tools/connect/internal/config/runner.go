package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const runnerFileBytesMax = 1 << 20

// Runner is the runner's own file: the only source of addresses and secrets.
type Runner struct {
	Metrics   string // address to serve metrics on; empty for none
	Endpoints map[string]*Endpoint

	hosts []string

	mu           sync.Mutex
	secrets      []string // oldest first
	longestFirst []string // the same, in the order of hiding: one may contain another
}

// Endpoint is a foreign server, with the queues that may be joined to it.
type Endpoint struct {
	kind.Endpoint
	Kind   string
	Queues []fitz.Selector

	settings *fields.Map
	kinds    []kind.Kind
	files    reload.Set // has one source after Watch, if the endpoint names files
}

// ReadRunner reads the runner's file. Its error lists every problem, one a line, and quotes no secret.
func ReadRunner(path string, kinds []kind.Kind) (*Runner, error) {
	content, err := input.ReadFile(path, runnerFileBytesMax)
	if err != nil {
		return nil, err
	}
	f, err := fields.Parse(content, filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	r := &Runner{Metrics: f.String("metrics", ""), Endpoints: map[string]*Endpoint{}}
	if _, _, err := net.SplitHostPort(r.Metrics); err != nil && r.Metrics != "" {
		f.Fail("metrics", "expected an address such as 127.0.0.1:9464")
	}
	endpoints := f.Map("endpoints")
	for _, name := range endpoints.Keys() {
		if !connectors.ValidName(name) {
			endpoints.Fail(name, nameRule)
		}
		r.Endpoints[name] = readEndpoint(endpoints.Map(name), kinds)
		r.notePrivate(r.Endpoints[name].URL)
	}
	if len(r.Endpoints) == 0 {
		f.Fail("endpoints", "missing")
	}
	if err := f.Err(); err != nil {
		return nil, err
	}
	r.secrets = append(r.secrets, f.Secrets()...)
	r.sortSecrets()
	return r, nil
}

func readEndpoint(f *fields.Map, kinds []kind.Kind) *Endpoint {
	e := &Endpoint{settings: f, kinds: kinds, Endpoint: kind.Endpoint{
		URL: f.String("url", ""), Username: f.String("username", ""), Password: f.Secret("password"), TLS: readTLS(f),
	}}
	for _, text := range f.Strings("queues") {
		selector, err := fitz.ParseSelector(text)
		if err != nil || !strings.HasPrefix(text, "queue://") || strings.Contains(text, " queue://") || strings.Contains(text, ",queue://") {
			f.Fail("queues", "%q is not a queue or a selector such as queue://acme/orders/*", text)
		}
		e.Queues = append(e.Queues, selector)
	}
	if len(e.Queues) == 0 {
		f.Fail("queues", "missing: list the queues that this endpoint may be used with")
	}
	if k, found := readKind(f, kinds); found {
		e.Kind = k.Name
		k.Endpoint(f, &e.Endpoint)
	}
	return e
}

func readTLS(f *fields.Map) *tls.Config {
	authority, hasAuthority := f.File("ca_file", runnerFileBytesMax)
	cert, hasCert := f.File("cert_file", runnerFileBytesMax)
	key, hasKey := f.File("key_file", runnerFileBytesMax)
	if !hasAuthority && !hasCert && !hasKey {
		return nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if hasAuthority {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(input.PEM(authority)) {
			f.Fail("ca_file", "the file has no PEM certificate")
		}
	}
	switch {
	case hasCert && hasKey:
		pair, err := tls.X509KeyPair(input.PEM(cert), input.PEM(key))
		if err != nil {
			f.Fail("cert_file", "%v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	case hasCert || hasKey:
		f.Fail("cert_file", "cert_file and key_file go together")
	}
	return c
}

// notePrivate remembers the parts of a URL, or of a list of them, that messages must not show.
func (r *Runner) notePrivate(list string) {
	for text := range strings.SplitSeq(list, ",") {
		if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
			text = "//" + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Hostname() == "" {
			continue
		}
		r.hosts = append(r.hosts, u.Host, u.Hostname())
		if password, _ := u.User.Password(); password != "" {
			r.secrets = append(r.secrets, password, u.User.String())
		}
	}
}

// Endpoint returns the endpoint of a definition, if the definition may use it.
func (r *Runner) Endpoint(d *Definition) (*kind.Endpoint, error) {
	e := r.Endpoints[d.Endpoint]
	switch {
	case e == nil:
		return nil, fmt.Errorf("the runner's file has no endpoint %s", d.Endpoint)
	case e.Kind != d.Kind:
		return nil, fmt.Errorf("the endpoint %s is of kind %s, not %s", d.Endpoint, e.Kind, d.Kind)
	case !slices.ContainsFunc(e.Queues, func(s fitz.Selector) bool { return s.Matches(d.Queue) }):
		return nil, fmt.Errorf("the endpoint %s does not list the queue %s", d.Endpoint, d.Queue)
	}
	return &e.Endpoint, nil
}

func (r *Runner) sortSecrets() {
	r.longestFirst = slices.SortedFunc(slices.Values(r.secrets), func(a, b string) int { return len(b) - len(a) })
}

// WithoutSecrets returns a message for the runner's own log.
func (r *Runner) WithoutSecrets(text string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, secret := range r.longestFirst {
		text = strings.ReplaceAll(text, secret, "<secret>")
	}
	return text
}

// address matches a URL of any scheme but those of routes, or an IP address.
var address = regexp.MustCompile(`\b(\w+)://[^\s"]+|\b\d{1,3}(\.\d{1,3}){3}(:\d+)?|\[[0-9a-fA-F]*:[0-9a-fA-F:.]+(%\w+)?\](:\d+)?`)

// lookup matches a name in the resolver's errors. It can be a short one that is also a word, such as "redis", or that
// of another member of a cluster.
var lookup = regexp.MustCompile(`\blookup [\w.-]+`)

// Public returns a message for the broker, where other clients can read it: without addresses.
//
// It must not search the message for secrets. A definition's writer, a producer or a peer can put a guess into the
// message, and its replacement would confirm the guess. Each kind removes text that can hold a secret by its form.
func (r *Runner) Public(text string) string {
	const hidden = "<address>"
	text = address.ReplaceAllStringFunc(text, func(match string) string {
		if scheme, _, _ := strings.Cut(match, "://"); slices.Contains([]string{"queue", "kv", "lease"}, scheme) {
			return match
		}
		return hidden
	})
	for _, host := range r.hosts {
		if strings.ContainsAny(host, ".:") {
			text = strings.ReplaceAll(text, host, hidden)
		}
	}
	return lookup.ReplaceAllString(text, "lookup "+hidden)
}
