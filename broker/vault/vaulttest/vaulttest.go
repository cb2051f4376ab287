// Package vaulttest is a mock of OpenBao and Vault on loopback, for tests. It has a PKI mount at pki/,
// KV version 2 at secret/, KV version 1 at kv/, and AppRole and Kubernetes sign-ins at any mount.
package vaulttest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Role and Credential sign in, until a test changes State.Credential. Credential is also a token.
const (
	Role       = "fitz"
	Credential = "credential-that-is-secret"
)

// Object is a JSON object.
type Object = map[string]any

// State is what a test may read and change within Server.With.
type State struct {
	Sealed     bool
	Credential string
	Secrets    map[string]Object // by path
	Issuers    map[string]Object // by ID
	Tokens     map[string]*Token
	// TokenTTL and TokenMaxTTL apply to new tokens. A token is renewable if TokenMaxTTL is the longer.
	TokenTTL, TokenMaxTTL time.Duration
	// NotAfter, if set, is the expiry of every certificate. Otherwise they last a minute.
	NotAfter time.Time
	// Instead, if set, answers all requests.
	Instead http.HandlerFunc
	// Requests has the path, namespace and body of each request so far.
	Requests []string
}

// Token is a token that the server accepts.
type Token struct{ Expires, Last time.Time }

// Server is a running mock.
type Server struct {
	*httptest.Server
	// PlainURL serves the same without TLS, which is much faster.
	PlainURL string
	// CAFile verifies the server itself, and CredentialFile contains Credential.
	CAFile, CredentialFile string
	// Roots verifies the certificates that it signs.
	Roots *x509.CertPool

	now   func() time.Time
	ca    *x509.Certificate
	key   *ecdsa.PrivateKey
	mu    sync.Mutex
	state State
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encode(der []byte) string {
	return strings.TrimSpace(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

// Start starts a server with TLS that stops with the test.
func Start(t testing.TB, now func() time.Time) *Server {
	dir := t.TempDir()
	s := &Server{
		CAFile: filepath.Join(dir, "ca.pem"), CredentialFile: filepath.Join(dir, "credential"), Roots: x509.NewCertPool(),
		now: now, key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)),
	}
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "CA"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: now().Add(-time.Hour), NotAfter: now().AddDate(1, 0, 0)}
	s.ca = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, ca, ca, s.key.Public(), s.key))))
	s.Roots.AddCert(s.ca)
	s.state = State{
		Credential: Credential, Secrets: map[string]Object{}, TokenTTL: time.Hour, TokenMaxTTL: 24 * time.Hour,
		Issuers: map[string]Object{"first": {"certificate": encode(s.ca.Raw), "key_id": "key"}},
		Tokens:  map[string]*Token{Credential: {now().Add(time.Hour), now().Add(24 * time.Hour)}},
	}
	s.Server = httptest.NewUnstartedServer(s)
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // tests fail handshakes on purpose
	s.StartTLS()
	t.Cleanup(s.Close)
	plain := httptest.NewServer(s)
	t.Cleanup(plain.Close)
	s.PlainURL = plain.URL
	for file, text := range map[string]string{s.CAFile: encode(s.Certificate().Raw), s.CredentialFile: Credential} {
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// With calls f while no request is being answered.
func (s *Server) With(f func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.state)
}

// Count returns how many requests so far contain text.
func (s *Server) Count(text string) (n int) {
	s.With(func(state *State) {
		for _, r := range state.Requests {
			if strings.Contains(r, text) {
				n++
			}
		}
	})
	return n
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, _ := io.ReadAll(r.Body) // a cancelled request gets an answer that nobody reads
	var body map[string]string
	_ = json.NewDecoder(bytes.NewReader(text)).Decode(&body) // a GET has none
	var instead http.HandlerFunc
	s.With(func(state *State) {
		state.Requests = append(state.Requests, fmt.Sprintf("%s namespace=%s %s", r.URL.Path, r.Header.Get("X-Vault-Namespace"), text))
		if instead = state.Instead; instead == nil {
			status, answer := s.answer(strings.TrimPrefix(r.URL.Path, "/v1/"), r.Header.Get("X-Vault-Token"), body)
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(answer)
		}
	})
	if instead != nil {
		instead(w, r)
	}
}

func failure(status int, reasons ...string) (int, Object) { return status, Object{"errors": reasons} }

func data(value any) (int, Object) { return http.StatusOK, Object{"data": value} }

func (s *Server) answer(path, id string, body map[string]string) (int, Object) {
	state, token := &s.state, s.state.Tokens[id]
	switch {
	case state.Sealed:
		return failure(http.StatusServiceUnavailable, "Vault is sealed")
	case strings.HasSuffix(path, "/login"):
		if given := body["secret_id"] + body["jwt"]; given != state.Credential || body["role_id"]+body["role"] != Role {
			return failure(http.StatusBadRequest, "invalid credential "+given)
		}
		id = "token-that-is-secret-" + rand.Text()
		state.Tokens[id] = &Token{Last: s.now().Add(state.TokenMaxTTL)}
		return s.extend(id)
	case token == nil || !s.now().Before(token.Expires), strings.Contains(path, "forbidden"):
		return failure(http.StatusForbidden, "permission denied")
	case path == "auth/token/lookup-self":
		return data(Object{"ttl": int(token.Expires.Sub(s.now()).Seconds()), "renewable": true, "expire_time": token.Expires})
	case path == "auth/token/renew-self":
		return s.extend(id)
	case strings.HasPrefix(path, "pki/sign/"):
		return data(Object{"certificate": s.sign(body["csr"]), "ca_chain": []string{encode(s.ca.Raw)}})
	case path == "pki/issuers":
		return data(Object{"keys": slices.Collect(maps.Keys(state.Issuers))})
	case strings.HasPrefix(path, "pki/issuer/"):
		return data(state.Issuers[strings.TrimPrefix(path, "pki/issuer/")])
	case state.Secrets[path] == nil:
		return failure(http.StatusNotFound)
	case strings.HasPrefix(path, "kv/"):
		return data(state.Secrets[path])
	}
	return data(Object{"data": state.Secrets[path], "metadata": Object{"version": 1}})
}

func (s *Server) extend(id string) (int, Object) {
	state, token := &s.state, s.state.Tokens[id]
	ttl := min(state.TokenTTL, token.Last.Sub(s.now()))
	token.Expires = s.now().Add(ttl)
	return http.StatusOK, Object{"auth": Object{
		"client_token": id, "lease_duration": int(ttl.Seconds()), "renewable": state.TokenMaxTTL > state.TokenTTL}}
}

// sign backdates the certificate by 30 s, as a role does by default.
func (s *Server) sign(text string) string {
	block, _ := pem.Decode([]byte(text))
	csr := must(x509.ParseCertificateRequest(block.Bytes))
	leaf := &x509.Certificate{
		Subject: csr.Subject, DNSNames: append(csr.DNSNames, csr.Subject.CommonName), IPAddresses: csr.IPAddresses,
		NotBefore: s.now().Add(-30 * time.Second), NotAfter: s.now().Add(time.Minute),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if !s.state.NotAfter.IsZero() {
		leaf.NotAfter = s.state.NotAfter
	}
	return encode(must(x509.CreateCertificate(rand.Reader, leaf, s.ca, csr.PublicKey, s.key)))
}
