// Package remote holds what several kinds need to talk to a foreign server: its address, and the buffers between a
// client library and the runner.
package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Schemes describes the URLs of a kind.
type Schemes struct {
	Plain, Secure         string
	PlainPort, SecurePort string // the defaults; without one, a URL needs a port
	Path                  bool   // a URL may have a path
}

// Address is the URL of an endpoint.
type Address struct {
	Host string      // with its port
	Path string      // without the leading slash
	TLS  *tls.Config // nil for the plain scheme
}

// ReadAddress checks the URL of an endpoint. Its problems do not quote the URL, which might contain a password.
func ReadAddress(f *fields.Map, e *kind.Endpoint, s Schemes) Address {
	u, err := url.Parse(e.URL)
	if err != nil || u.Scheme != s.Plain && u.Scheme != s.Secure || u.Hostname() == "" {
		f.Fail("url", "expected %s://HOST:PORT, or %s://HOST:PORT for TLS", s.Plain, s.Secure)
		return Address{}
	}
	a := Address{Path: strings.TrimPrefix(u.Path, "/")}
	port := cmp.Or(u.Port(), s.PlainPort)
	if u.Scheme == s.Secure {
		port = cmp.Or(u.Port(), s.SecurePort)
		a.TLS = cmp.Or(e.TLS, &tls.Config{MinVersion: tls.VersionTLS12})
	}
	a.Host = net.JoinHostPort(u.Hostname(), port)
	switch {
	case u.User != nil:
		f.Fail("url", "give credentials as username and password, not in the URL")
	case u.RawQuery != "" || u.Fragment != "" || a.Path != "" && !s.Path:
		f.Fail("url", "the URL has a path, query or fragment that this kind does not use")
	case !isPort(port):
		f.Fail("url", "the URL needs a port from 1 to 65535")
	case e.TLS != nil && a.TLS == nil:
		f.Fail("url", "the endpoint has TLS files, but %s:// is not encrypted: use %s://", s.Plain, s.Secure)
	}
	return a
}

// ReadHosts returns the host of a, followed by the other members of its cluster from the setting `hosts`.
func ReadHosts(f *fields.Map, a Address) []string {
	hosts := f.Strings("hosts")
	for _, host := range hosts {
		name, port, err := net.SplitHostPort(host)
		if err != nil || name == "" || strings.ContainsAny(name, "/@, ") || !isPort(port) {
			f.Fail("hosts", "expected a list of HOST:PORT")
		}
	}
	return append([]string{a.Host}, hosts...)
}

func isPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}

// Dial connects to the address. With TLS, it verifies the certificate against the host's name.
func (a Address) Dial(ctx context.Context) (net.Conn, error) {
	if a.TLS != nil {
		return (&tls.Dialer{Config: a.TLS}).DialContext(ctx, "tcp", a.Host)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", a.Host)
}

// Interrupt closes conn if ctx ends before stop is called. That ends a library call which takes no context.
func Interrupt(ctx context.Context, conn net.Conn) (stop func() bool) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn() // closing TLS writes an alert, which can block
	}
	return context.AfterFunc(ctx, func() { conn.Close() })
}
