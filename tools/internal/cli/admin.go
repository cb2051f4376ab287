package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// AdminFlags are the flags of a command that uses the admin interface.
type AdminFlags struct {
	URL       string `name:"admin" env:"${env_admin_url}" placeholder:"URL" help:"Address of the admin interface, http:// or https:// (default ${default_admin_url})."`
	TokenFile string `name:"admin-token-file" env:"${env_admin_token_file}" placeholder:"FILE" type:"file" completes:"files" help:"File that contains the admin token. Alternatively, put the token in ${env_admin_token}."`
}

// adminVars are the names that the help text needs.
func adminVars() kong.Vars {
	return kong.Vars{
		"env_admin_url": fitz.EnvAdminURL, "default_admin_url": defaultAdminURL,
		"env_admin_token": settings.SettingAdminToken.Env, "env_admin_token_file": settings.SettingAdminTokenFile.Env,
	}
}

// defaultAdminURL is where a broker on this machine has its admin interface by default.
var defaultAdminURL = "http://" + settings.ListenerAdmin.Address

const (
	// AnswerBytesMax limits a response of the admin interface, other than a listing or a backup. A
	// broker's status grows with its tenants and listeners.
	AnswerBytesMax = 4 << 20
	// pageBytesMax limits one page of a listing: admin_page_items_max of the longest keys in base64.
	pageBytesMax = 128 << 20
	// adminTokenMax bounds the content of a token file.
	adminTokenMax = 16 << 10
	// PEMFileMax limits the size of a file with certificates or a key.
	PEMFileMax = 4 << 20
)

// AdminTokenHelp ends the help of the commands that always need the admin token.
const AdminTokenHelp = "It uses the admin interface, and needs the admin token even on loopback."

// tokenRemedy is what to do when the token is refused.
var tokenRemedy = fmt.Sprintf("broker and command need the same secret: make one with `openssl rand -hex 32 > admin.token`, "+
	"and give --%s admin.token both to fitzd, when you start it, and to this command", settings.SettingAdminTokenFile.Flag)

// Do calls f with a client of the admin interface, and with a context that an interrupt cancels.
func (c *AdminFlags) Do(a *App, f func(context.Context, *AdminClient) error) error {
	k, err := c.NewClient(a)
	if err != nil {
		return err
	}
	defer k.Close()
	return a.Interruptible(func(ctx context.Context) error { return f(ctx, k) })
}

// QueryOf returns a query with one parameter. AdminClient adds the tenant to it.
func QueryOf(name, value string) url.Values { return url.Values{name: {value}} }

// addressed reports whether the interface's address is known. The default may be that of another broker than the
// one of --url, with the same routes.
func (c *AdminFlags) addressed(a *App) bool {
	return input.Clean(c.URL) != "" || a.URL == fitz.DefaultURL
}

// AdminClient sends requests to a broker's admin interface, which is HTTP. It adds the admin token
// and the command's tenant, and its errors have exit codes.
type AdminClient struct {
	// URL is the scheme, host and port of the admin interface.
	URL string

	app    *App
	client *http.Client
	// token is the admin token. If it is empty, requests have no Authorization header.
	token string
}

// NewClient checks the flags and returns a client, which the caller closes. Most commands call Do
// instead.
func (c *AdminFlags) NewClient(a *App) (*AdminClient, error) {
	if !c.addressed(a) {
		return nil, Usage("this command uses the admin interface, whose address does not follow from --url or %s: give --admin or set %s",
			fitz.EnvURL, fitz.EnvAdminURL)
	}
	address, err := url.Parse(a.security.adminURL(c.URL))
	if err != nil || address.Host == "" || address.Scheme != "http" && address.Scheme != "https" {
		return nil, Usage("--admin: %s is not an address such as %s", display.Text(c.URL), defaultAdminURL)
	}
	if address.User != nil || address.RawQuery != "" || address.Fragment != "" || strings.Trim(address.Path, "/") != "" {
		return nil, Usage("--admin: the address must have only a scheme, host and port, as in %s", defaultAdminURL)
	}
	token, err := c.token(a)
	if err != nil {
		return nil, err
	}
	config, err := a.security.adminTLS()
	if err != nil {
		return nil, err
	}
	return &AdminClient{
		app: a,
		client: &http.Client{
			Transport: &http.Transport{
				Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, TLSHandshakeTimeout: fitz.DefaultConnectTimeout,
				DialContext: (&net.Dialer{Timeout: fitz.DefaultConnectTimeout}).DialContext,
			},
			// The token is for this address and no other.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		URL:   address.Scheme + "://" + address.Host,
		token: token,
	}, nil
}

// token is the admin token, empty without one.
func (c *AdminFlags) token(a *App) (string, error) {
	if c.TokenFile == "" {
		return input.Clean(a.Getenv(settings.SettingAdminToken.Env)), nil
	}
	content, err := input.ReadText(c.TokenFile, adminTokenMax)
	switch token := input.Clean(string(content)); {
	case err != nil:
		return "", Usage("--admin-token-file: %w", err)
	case token == "" || strings.ContainsAny(token, "\r\n\x00 "):
		return "", Usage("--admin-token-file: %s must contain exactly one token", display.Text(c.TokenFile))
	default:
		return token, nil
	}
}

// adminTLS is how an address with TLS is trusted.
func (s *security) adminTLS() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: s.ServerName}
	if s.CAFile != "" {
		pem, err := input.ReadPEM(s.CAFile, PEMFileMax)
		if err != nil {
			return nil, Usage("--ca-file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, Usage("--ca-file: %s contains no PEM certificate", display.Text(s.CAFile))
		}
	}
	if (s.ClientCert == "") != (s.ClientKey == "") {
		return nil, Usage("--client-cert and --client-key must be given together")
	}
	if s.ClientCert != "" {
		cert, err := input.ReadPEM(s.ClientCert, PEMFileMax)
		if err != nil {
			return nil, Usage("--client-cert: %w", err)
		}
		key, err := input.ReadPEM(s.ClientKey, PEMFileMax)
		if err != nil {
			return nil, Usage("--client-key: %w", err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, Usage("--client-cert: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// Request sends a request, and returns the body of a successful response. The caller closes it.
func (k *AdminClient) Request(ctx context.Context, path string, query url.Values) (io.ReadCloser, error) {
	return k.RequestWithBody(ctx, path, query, nil)
}

// RequestWithBody is like Request, and sends a body unless that is nil.
func (k *AdminClient) RequestWithBody(ctx context.Context, path string, query url.Values, body io.Reader) (io.ReadCloser, error) {
	if name := familyParameter(path); name != "" {
		family, err := k.Family(ctx, path)
		if err != nil {
			return nil, err
		}
		all := QueryOf(name, fmt.Sprint(family))
		maps.Insert(all, maps.All(query))
		query = all
	}
	method, broken := http.MethodGet, ExitUnavailable
	if settings.AdminPaths[path].Changes {
		method = http.MethodPost
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { broken = ExitLost }})
	}
	request, err := http.NewRequestWithContext(ctx, method, k.URL+path, body)
	if err != nil {
		return nil, Usage("--admin: %w", err)
	}
	request.URL.RawQuery = query.Encode()
	if k.token != "" {
		request.Header.Set("Authorization", "Bearer "+k.token)
	}
	response, err := k.client.Do(request)
	switch {
	case err != nil && broken == ExitLost: // not wrapped: the broken pipe of a connection would count as the end of the output
		return nil, &Failure{Code: broken, Err: fmt.Errorf("the admin interface did not answer, and may have made the change: %v", err)}
	case err != nil:
		return nil, &Failure{Code: broken, Err: fmt.Errorf("the admin interface cannot be reached: %w", err)}
	case response.StatusCode != http.StatusOK:
		defer func() { _ = response.Body.Close() }() // what matters was read
		return nil, refusedRequest(response)
	}
	return answerBody{response.Body, broken}, nil
}

// answerBody is a body whose failures have an exit code.
type answerBody struct {
	io.ReadCloser
	code int
}

func (b answerBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = &Failure{Code: b.code, Err: fmt.Errorf("the admin interface's response is not complete: %w", err)}
	}
	return n, err
}

// ErrRequestTooLarge is wrapped by the error of an admin request whose URL is too long for the
// broker.
var ErrRequestTooLarge = errors.New("the request exceeds the broker's limit http_header_bytes_max")

// refusedRequest is the error for an answer that is no success.
func refusedRequest(response *http.Response) error {
	err := fmt.Errorf("the admin interface answers %s", response.Status)
	var refusal adminapi.Failure
	if json.NewDecoder(io.LimitReader(response.Body, AnswerBytesMax)).Decode(&refusal) == nil && refusal.Error.Message != "" {
		err = fmt.Errorf("%w: %w", err, &fitz.Error{Code: fitz.Code(refusal.Error.Code), Text: refusal.Error.Message})
	}
	switch response.StatusCode {
	case http.StatusBadRequest:
		return &Failure{Code: ExitUsage, Err: err}
	case http.StatusRequestHeaderFieldsTooLarge:
		return &Failure{Code: ExitUsage, Err: fmt.Errorf("%w: %w", err, ErrRequestTooLarge)}
	case http.StatusUnauthorized:
		return &Failure{Code: ExitUnavailable, Err: fmt.Errorf("%w (%s)", err, tokenRemedy)}
	case http.StatusServiceUnavailable:
		return &Failure{Code: ExitUnavailable, Err: err}
	}
	return err
}

// Change requests a change, and returns the broker's count of what it has changed.
func (k *AdminClient) Change(ctx context.Context, path string, query url.Values) (changed adminapi.Changed, err error) {
	err = k.decode(ctx, path, query, &changed)
	return changed, err
}

// AdminObject sends a request whose response is one JSON object, and decodes it.
func AdminObject[T any](ctx context.Context, k *AdminClient, path string, query url.Values) (value T, err error) {
	err = k.decode(ctx, path, query, &value)
	return value, err
}

func (k *AdminClient) decode(ctx context.Context, path string, query url.Values, into any) error {
	answer, err := k.Request(ctx, path, query)
	if err != nil {
		return err
	}
	return k.DecodeResponse(path, answer, into)
}

// DecodeResponse decodes the one JSON object in the response to path, and closes the response.
func (k *AdminClient) DecodeResponse(path string, answer io.ReadCloser, into any) error {
	defer func() { _ = answer.Close() }() // what matters was read
	if err := json.NewDecoder(io.LimitReader(answer, pageBytesMax)).Decode(into); err != nil {
		return fmt.Errorf("%s: %w", k.URL+path, err)
	}
	return nil
}

// AdminListing requests a listing that the broker sends in one response, and calls take for each
// item as it arrives.
func AdminListing[T any](ctx context.Context, k *AdminClient, path string, query url.Values, take func(T) error) error {
	answer, err := k.Request(ctx, path, query)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	d := json.NewDecoder(answer)
	skipTo := func(delimiter json.Delim) error {
		for {
			if token, err := d.Token(); err != nil {
				return fmt.Errorf("%s is not a complete listing: %w", k.URL+path, err)
			} else if token == delimiter {
				return nil
			}
		}
	}
	if err := skipTo('['); err != nil {
		return err
	}
	for d.More() {
		var item T
		if err := d.Decode(&item); err != nil {
			return fmt.Errorf("%s is not a complete listing: %w", k.URL+path, err)
		}
		if err := take(item); err != nil {
			return err
		}
	}
	return skipTo('}')
}

// AdminPages requests every page of a listing, and calls take for each item. key names the member
// of a page that contains the items. It changes the parameter "after" in query.
func AdminPages[T any](ctx context.Context, k *AdminClient, path, key string, query url.Values, take func(T) error) error {
	for {
		page, err := AdminObject[map[string]json.RawMessage](ctx, k, path, query)
		if err != nil {
			return err
		}
		var items []T
		if err := json.Unmarshal(page[key], &items); err != nil {
			return fmt.Errorf("%s is not a listing: %w", k.URL+path, err)
		}
		for _, item := range items {
			if err := take(item); err != nil {
				return err
			}
		}
		if page["next"] == nil {
			return nil
		}
		var next string
		if err := json.Unmarshal(page["next"], &next); err != nil {
			return fmt.Errorf("%s is not a listing: %w", k.URL+path, err)
		}
		query.Set("after", next)
	}
}

// Close closes the connections that are not in use.
func (k *AdminClient) Close() { k.client.CloseIdleConnections() }
