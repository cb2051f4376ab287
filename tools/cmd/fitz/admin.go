package main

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

// admin is how a command reaches the admin interface.
type admin struct {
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
	// answerBytesMax bounds an answer that is no listing and no backup. The state grows with the families and listeners of a broker.
	answerBytesMax = 4 << 20
	// pageBytesMax limits one page of a listing: admin_page_items_max of the longest keys in base64.
	pageBytesMax = 128 << 20
	// adminTokenMax bounds the content of a token file.
	adminTokenMax = 16 << 10
	// pemFileMax limits the size of a file with certificates or a key.
	pemFileMax = 4 << 20
)

// needsToken ends the help of the commands whose paths always ask for the token.
const needsToken = "It uses the admin interface, and needs the admin token even on loopback."

// tokenRemedy is what to do when the token is refused.
var tokenRemedy = fmt.Sprintf("broker and command need the same secret: make one with `openssl rand -hex 32 > admin.token`, "+
	"and give --%s admin.token both to fitzd, when you start it, and to this command", settings.SettingAdminTokenFile.Flag)

// run runs a command that reads or changes data through the admin interface.
func (c *admin) run(a *app, f func(context.Context, *asker) error) error {
	k, err := c.asker(a)
	if err != nil {
		return err
	}
	defer k.client.CloseIdleConnections()
	return a.guarded(func(ctx context.Context) error { return f(ctx, k) })
}

// queryOf returns the parameters of a request with one. asker.send adds the family.
func queryOf(name, value string) url.Values { return url.Values{name: {value}} }

// addressed reports whether the interface's address is known. The default may be that of another broker than the
// one of --url, with the same routes.
func (c *admin) addressed(a *app) bool { return input.Clean(c.URL) != "" || a.url == fitz.DefaultURL }

// asker asks an admin interface.
type asker struct {
	app    *app
	client *http.Client
	url    string
	token  string // empty: none is shown
}

func (c *admin) asker(a *app) (*asker, error) {
	if !c.addressed(a) {
		return nil, usage("this command uses the admin interface, whose address does not follow from --url or %s: give --admin or set %s",
			fitz.EnvURL, fitz.EnvAdminURL)
	}
	address, err := url.Parse(a.security.adminURL(c.URL))
	if err != nil || address.Host == "" || address.Scheme != "http" && address.Scheme != "https" {
		return nil, usage("--admin: %s is not an address such as %s", display.Text(c.URL), defaultAdminURL)
	}
	if address.User != nil || address.RawQuery != "" || address.Fragment != "" || strings.Trim(address.Path, "/") != "" {
		return nil, usage("--admin: the address must have only a scheme, host and port, as in %s", defaultAdminURL)
	}
	token, err := c.token(a)
	if err != nil {
		return nil, err
	}
	config, err := a.security.adminTLS()
	if err != nil {
		return nil, err
	}
	return &asker{
		app: a,
		client: &http.Client{
			Transport: &http.Transport{
				Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, TLSHandshakeTimeout: fitz.DefaultConnectTimeout,
				DialContext: (&net.Dialer{Timeout: fitz.DefaultConnectTimeout}).DialContext,
			},
			// The token is for this address and no other.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		url:   address.Scheme + "://" + address.Host,
		token: token,
	}, nil
}

// token is the admin token, empty without one.
func (c *admin) token(a *app) (string, error) {
	if c.TokenFile == "" {
		return input.Clean(a.variable(settings.SettingAdminToken.Env)), nil
	}
	content, err := input.ReadText(c.TokenFile, adminTokenMax)
	switch token := input.Clean(string(content)); {
	case err != nil:
		return "", usage("--admin-token-file: %w", err)
	case token == "" || strings.ContainsAny(token, "\r\n\x00 "):
		return "", usage("--admin-token-file: %s must contain exactly one token", display.Text(c.TokenFile))
	default:
		return token, nil
	}
}

// adminTLS is how an address with TLS is trusted.
func (s *security) adminTLS() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: s.ServerName}
	if s.CAFile != "" {
		pem, err := input.ReadPEM(s.CAFile, pemFileMax)
		if err != nil {
			return nil, usage("--ca-file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usage("--ca-file: %s contains no PEM certificate", display.Text(s.CAFile))
		}
	}
	if (s.ClientCert == "") != (s.ClientKey == "") {
		return nil, usage("--client-cert and --client-key must be given together")
	}
	if s.ClientCert != "" {
		cert, err := input.ReadPEM(s.ClientCert, pemFileMax)
		if err != nil {
			return nil, usage("--client-cert: %w", err)
		}
		key, err := input.ReadPEM(s.ClientKey, pemFileMax)
		if err != nil {
			return nil, usage("--client-key: %w", err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, usage("--client-cert: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// ask sends a request and returns the body of its success.
func (k *asker) ask(ctx context.Context, path string, query url.Values) (io.ReadCloser, error) {
	return k.send(ctx, path, query, nil)
}

// send is ask for a request that may have a body.
func (k *asker) send(ctx context.Context, path string, query url.Values, body io.Reader) (io.ReadCloser, error) {
	if name := familyParameter(path); name != "" {
		family, err := k.family(ctx, path)
		if err != nil {
			return nil, err
		}
		all := queryOf(name, fmt.Sprint(family))
		maps.Insert(all, maps.All(query))
		query = all
	}
	method, broken := http.MethodGet, exitUnavailable
	if settings.AdminPaths[path].Changes {
		method = http.MethodPost
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { broken = exitLost }})
	}
	request, err := http.NewRequestWithContext(ctx, method, k.url+path, body)
	if err != nil {
		return nil, usage("--admin: %w", err)
	}
	request.URL.RawQuery = query.Encode()
	if k.token != "" {
		request.Header.Set("Authorization", "Bearer "+k.token)
	}
	response, err := k.client.Do(request)
	switch {
	case err != nil && broken == exitLost: // not wrapped: the broken pipe of a connection would count as the end of the output
		return nil, &failure{code: broken, err: fmt.Errorf("the admin interface did not answer, and may have made the change: %v", err)}
	case err != nil:
		return nil, &failure{code: broken, err: fmt.Errorf("the admin interface cannot be reached: %w", err)}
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
		err = &failure{code: b.code, err: fmt.Errorf("the admin interface's response is not complete: %w", err)}
	}
	return n, err
}

var errRequestTooLarge = errors.New("the request exceeds the broker's limit http_header_bytes_max")

// refusedRequest is the error for an answer that is no success.
func refusedRequest(response *http.Response) error {
	err := fmt.Errorf("the admin interface answers %s", response.Status)
	var refusal adminapi.Failure
	if json.NewDecoder(io.LimitReader(response.Body, answerBytesMax)).Decode(&refusal) == nil && refusal.Error.Message != "" {
		err = fmt.Errorf("%w: %w", err, &fitz.Error{Code: fitz.Code(refusal.Error.Code), Text: refusal.Error.Message})
	}
	switch response.StatusCode {
	case http.StatusBadRequest:
		return &failure{code: exitUsage, err: err}
	case http.StatusRequestHeaderFieldsTooLarge:
		return &failure{code: exitUsage, err: fmt.Errorf("%w: %w", err, errRequestTooLarge)}
	case http.StatusUnauthorized:
		return &failure{code: exitUnavailable, err: fmt.Errorf("%w (%s)", err, tokenRemedy)}
	case http.StatusServiceUnavailable:
		return &failure{code: exitUnavailable, err: err}
	}
	return err
}

// change asks for a change, and returns what it concerned.
func (k *asker) change(ctx context.Context, path string, query url.Values) (changed adminapi.Changed, err error) {
	err = k.decode(ctx, path, query, &changed)
	return changed, err
}

// object sends a request whose response is one JSON object.
func object[T any](ctx context.Context, k *asker, path string, query url.Values) (value T, err error) {
	err = k.decode(ctx, path, query, &value)
	return value, err
}

func (k *asker) decode(ctx context.Context, path string, query url.Values, into any) error {
	answer, err := k.ask(ctx, path, query)
	if err != nil {
		return err
	}
	return k.decodeAnswer(path, answer, into)
}

// decodeAnswer reads one JSON object, and closes the answer.
func (k *asker) decodeAnswer(path string, answer io.ReadCloser, into any) error {
	defer func() { _ = answer.Close() }() // what matters was read
	if err := json.NewDecoder(io.LimitReader(answer, pageBytesMax)).Decode(into); err != nil {
		return fmt.Errorf("%s: %w", k.url+path, err)
	}
	return nil
}

// listing calls take for each item of a listing as it arrives.
func listing[T any](ctx context.Context, k *asker, path string, query url.Values, take func(T) error) error {
	answer, err := k.ask(ctx, path, query)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	d := json.NewDecoder(answer)
	skipTo := func(delimiter json.Delim) error {
		for {
			if token, err := d.Token(); err != nil {
				return fmt.Errorf("%s is not a complete listing: %w", k.url+path, err)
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
			return fmt.Errorf("%s is not a complete listing: %w", k.url+path, err)
		}
		if err := take(item); err != nil {
			return err
		}
	}
	return skipTo('}')
}

// pages calls take for each item of a paged listing, whose items are the member key.
func pages[T any](ctx context.Context, k *asker, path, key string, query url.Values, take func(T) error) error {
	for {
		page, err := object[map[string]json.RawMessage](ctx, k, path, query)
		if err != nil {
			return err
		}
		var items []T
		if err := json.Unmarshal(page[key], &items); err != nil {
			return fmt.Errorf("%s is not a listing: %w", k.url+path, err)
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
			return fmt.Errorf("%s is not a listing: %w", k.url+path, err)
		}
		query.Set("after", next)
	}
}

// confirmation is the flag of a command that removes data which it has not named one by one.
type confirmation struct {
	Yes bool `help:"Confirm the removal. Without this flag the command only prints what it would remove."`
}

// showRemoval prints how many things were removed from a route or selector, or would be, and in which family.
func (a *app) showRemoval(removed bool, count uint64, thing, from string) error {
	if a.json {
		return a.printJSON(a.stdout, a.withFamily(map[string]any{"removed": removed, "count": count}))
	}
	what := counted(count, thing) + " of " + display.Text(from) + " " + a.inFamily()
	if removed {
		return a.print("removed " + what)
	}
	return a.print("would remove " + what + "; add --yes to confirm")
}

// counted is a number with a noun.
func counted(count uint64, thing string) string {
	if count != 1 {
		thing += "s"
	}
	return fmt.Sprint(count, " ", thing)
}
