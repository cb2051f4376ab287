package vault

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input"
)

const (
	// fileMax limits the size of a file with CA certificates, a key or a credential, in bytes.
	fileMax = 1 << 20
	// reasonRunes limits how much of the store's error message is quoted.
	reasonRunes = 400
)

// ParseAddress accepts a URL with https, or with http to this machine. Its error quotes nothing,
// because a URL may contain a password.
func ParseAddress(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("it is not a URL such as https://vault.example.com:8200")
	}
	if !protected(u) {
		return nil, errors.New("it needs https, or http to a loopback address")
	}
	return u, nil
}

// protected reports whether nobody on the network can read a request to u.
func protected(u *url.URL) bool {
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || ip.IsLoopback())
}

// client calls the store's HTTP API. It obeys no VAULT_*, BAO_* or proxy variable. It does not use
// the store's own library, whose licence (MPL-2.0) is not among those that the programs may contain.
type client struct {
	address           *url.URL
	caFile, namespace string
	limits            *bounds.Limits
}

// request is one call of the API.
type request struct {
	method, path, query string
	body                map[string]string // nil for a GET
	token               string            // empty for a sign-in
	credential          string            // the secret in body, if it has one
}

// response is the part of a response that the broker uses.
type response struct {
	Data   json.RawMessage
	Errors []string
	Auth   struct {
		Token     string `json:"client_token"`
		Seconds   int64  `json:"lease_duration"`
		Renewable bool
	}
}

// decode fills out with the response's data.
func (r *response) decode(out any) error {
	if json.Unmarshal(r.Data, out) != nil { // its error may quote a secret
		return errors.New("the response lacks the expected data")
	}
	return nil
}

// statusError is a response that reports a failure.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

// hasStatus reports whether err is a response with that HTTP status.
func hasStatus(err error, status int) bool {
	failed, is := errors.AsType[*statusError](err)
	return is && failed.status == status
}

// do sends a request once. Its error contains neither the token nor the credential.
func (c *client) do(ctx context.Context, r request) (*response, error) {
	timeout := time.Duration(c.limits.VaultRequestMs) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, body, err := c.exchange(ctx, r)
	var tooLarge *input.TooLargeError
	var inTransit *url.Error
	switch {
	case errors.As(err, &tooLarge):
		return nil, fmt.Errorf("the response is %w (vault_response_bytes_max)", err)
	case errors.Is(ctx.Err(), context.DeadlineExceeded): // a body that it cuts short may end without an error
		return nil, fmt.Errorf("the store has not answered within %v (vault_request_ms)", timeout)
	case errors.As(err, &inTransit):
		return nil, fmt.Errorf("cannot reach the store at %s: %s", c.address.Host, r.quote(inTransit.Err.Error()))
	case err != nil:
		return nil, err
	}
	var parsed response
	err = json.Unmarshal(body, &parsed)
	if status != http.StatusOK {
		reason := r.quote(strings.Join(parsed.Errors, "; ")) // a proxy's page is not quoted
		if status == http.StatusNotFound && reason == "" {
			reason = "nothing is there"
			if r.method == http.MethodGet && r.query == "" && !strings.Contains(r.path, "/data/") {
				reason += "; a path of KV version 2 has data/ after its mount"
			}
		}
		reason = cmp.Or(reason, http.StatusText(status))
		return nil, &statusError{status, fmt.Sprintf("the store answers %d for %s: %s", status, r.path, reason)}
	}
	if err != nil {
		return nil, fmt.Errorf("the response for %s is not the JSON of OpenBao or Vault; check vault_address", r.path)
	}
	return &parsed, nil
}

// quote returns a peer's message as one short line, without the request's secrets: some versions of
// the store repeat a rejected secret ID.
func (r request) quote(message string) string {
	for _, secret := range []string{r.token, r.credential} {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "(redacted)")
		}
	}
	return fmt.Sprintf("%.*s", reasonRunes, strings.Join(strings.Fields(message), " "))
}

// exchange uses a connection of its own. Rounds are far apart, and so a changed CA file or DNS record
// takes effect at once.
func (c *client) exchange(ctx context.Context, r request) (status int, body []byte, err error) {
	roots, err := c.roots()
	if err != nil {
		return 0, nil, err
	}
	if r.body != nil {
		body, _ = json.Marshal(r.body) // strings always can be
	}
	target := *c.address
	target.Path, target.RawPath, target.RawQuery = strings.TrimRight(target.Path, "/")+"/v1/"+r.path, "", r.query
	out, err := http.NewRequestWithContext(ctx, r.method, target.String(), bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	out.Header.Set("X-Vault-Request", "true") // a proxy of the store may require it
	if r.token != "" {
		out.Header.Set("X-Vault-Token", r.token)
	}
	if c.namespace != "" {
		out.Header.Set("X-Vault-Namespace", c.namespace)
	}
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		DisableKeepAlives: true, MaxResponseHeaderBytes: c.limits.VaultResponseBytesMax,
	}
	defer transport.CloseIdleConnections() // also cancels a dial in flight
	in, err := (&http.Client{Transport: transport, CheckRedirect: checkRedirect}).Do(out)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = in.Body.Close() }() // only read
	body, err = input.ReadAll(in.Body, c.limits.VaultResponseBytesMax)
	return in.StatusCode, body, err
}

// checkRedirect lets a standby node redirect to the active one, which gets the token too.
func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case next.Response.StatusCode != http.StatusTemporaryRedirect:
		return http.ErrUseLastResponse
	case len(via) > 1:
		return errors.New("it redirects more than once")
	case next.URL.Scheme != via[0].URL.Scheme || !protected(next.URL):
		return fmt.Errorf("it redirects to %s://%s, which is not protected as vault_address is", next.URL.Scheme, next.URL.Host)
	}
	return nil
}

// roots returns the CAs of vault_ca, or nil for those of the OS.
func (c *client) roots() (*x509.CertPool, error) {
	if c.caFile == "" {
		return nil, nil
	}
	text, err := readFile(c.caFile)
	if err != nil {
		return nil, fmt.Errorf("vault_ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("vault_ca: %s contains no PEM certificate", c.caFile)
	}
	return pool, nil
}

// readFile returns the text of a file without indentation.
func readFile(path string) ([]byte, error) {
	return reload.ReadFile(path, fileMax, reload.KindCertificate)
}
