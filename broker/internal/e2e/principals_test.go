package e2e_test

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

const tableFile = "principals.yaml"

// clientKey returns a client certificate and the hash of its key.
func clientKey(t *testing.T, a *devcert.Authority) (tls.Certificate, string) {
	t.Helper()
	certificate, err := issue(t, a, devcert.Leaf{Name: "service", Client: true}).TLS()
	if err != nil {
		t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(certificate.Leaf.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	return certificate, fmt.Sprintf("sha256:%x", sha256.Sum256(public))
}

func presenting(certificate tls.Certificate) fitz.Option {
	return fitz.WithTLSConfig(trusting(func(c *tls.Config) {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	}))
}

// withTable starts a broker whose TLS listeners have one row, which may write kv://acme/**. table holds the file.
func withTable(t *testing.T, identity, tlsKeys string, more ...string) (s, table *secured) {
	t.Helper()
	table = &secured{tb: t, dir: t.TempDir()}
	table.write(tableFile, fmt.Appendf(nil, "principals: [{%s, family: 2, permissions: ['kv://acme/**']}]", identity))
	more = append(more, "auth: peer", "families: 2", fmt.Sprintf("principals_file: %q", table.path(tableFile)))
	return secure(t, tlsKeys, more...), table
}

// urls returns the addresses of both client listeners.
func (s *secured) urls() []string {
	return []string{"fitzs://" + s.at(rawclient.TCP), "wss://" + s.at(rawclient.WebSocket) + "/ws"}
}

// expectRow checks that a client has the permissions of withTable's row, and no others.
func expectRow(t *testing.T, url string, options ...fitz.Option) {
	t.Helper()
	c, err := fitz.Connect(t.Context(), url, options...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.KV().Put(t.Context(), "kv://acme/a/b", "k", nil, nil); err != nil {
		t.Error(err)
	}
	if err := c.KV().Put(t.Context(), "kv://other/a/b", "k", nil, nil); !strings.Contains(fmt.Sprint(err), "permission denied") {
		t.Errorf("outside the row's permissions: %v", err)
	}
}

func expectNoSession(t *testing.T, url string, code fitz.Code, text string, options ...fitz.Option) {
	t.Helper()
	c, err := fitz.Connect(t.Context(), url, options...)
	if err == nil {
		_ = c.Close()
	}
	if fitz.CodeOf(err) != code || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("%s: %v, want %v with %q", url, err, code, text)
	}
}

func TestClientKeyIsAPrincipalWithoutACA(t *testing.T) {
	unknownCA := newAuthority("unknown")
	listed, hash := clientKey(t, unknownCA)
	other, otherHash := clientKey(t, unknownCA)
	copied := tls.Certificate{Certificate: listed.Certificate, PrivateKey: other.PrivateKey}
	s, _ := withTable(t, "key: "+hash, "")
	for _, url := range s.urls() {
		expectRow(t, url, presenting(listed))
		expectNoSession(t, url, sdk.CodeAuthRejected, "no principal matches key:"+otherHash, presenting(other))
		expectNoSession(t, url, sdk.CodeAuthRejected, "no identity", fitz.WithTLSConfig(trusting()))
		expectNoSession(t, url, sdk.CodeConnRefused, "", presenting(copied))
	}
	s.Close()
	for _, want := range []string{"identity=key:" + hash, "identity=key:" + otherHash, `detail="no principal matches"`} {
		if !strings.Contains(s.log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, s.log)
		}
	}
}

func TestClientCAStillAppliesToPrincipals(t *testing.T) {
	listed, hash := clientKey(t, newAuthority("unknown"))
	s, _ := withTable(t, "key: "+hash, fmt.Sprintf(", client_ca: %q, client_auth: optional", caPEM))
	expectNoSession(t, s.urls()[0], sdk.CodeConnRefused, "", presenting(listed))
}

func TestServiceAccountIsAPrincipal(t *testing.T) {
	const issuer, account = "https://kubernetes.default.svc", "system:serviceaccount:acme:web"
	s, _ := withTable(t, fmt.Sprintf("issuer: %q, subject: %q", issuer, account), "",
		fmt.Sprintf("hmac_secret: %q\nissuers: [%q]", tokenSecret, issuer))
	token := func(subject string) fitz.Option {
		text, err := devtoken.Mint([]byte(tokenSecret), devtoken.Claims{
			Issuer: issuer, Subject: subject, Audience: []string{"fitz"}, Expires: s.clock.Wall().Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		return fitz.WithToken(text)
	}
	url, trust := s.urls()[0], fitz.WithTLSConfig(trusting())
	expectRow(t, url, trust, token(account))
	expectNoSession(t, url, sdk.CodeAuthRejected, "subject:"+account+"2", trust, token(account+"2"))
	expectNoSession(t, url, sdk.CodeAuthRejected, "no principal matches", trust, token(strings.Repeat("é", 500)))
}

func TestInvalidTableIsReportedAndThePreviousStays(t *testing.T) {
	listed, hash := clientKey(t, authority())
	s, table := withTable(t, "key: "+hash, "")
	table.write(tableFile, []byte("principals:\n  - {pid: 1}\n"))
	s.recheck()
	expectRow(t, s.urls()[0], presenting(listed))
	if metric(t, s.Broker, "fitz_reload_failures_total", "principals") != 1 || !strings.Contains(s.log.String(), tableFile+":2: ") {
		t.Errorf("not reported:\n%s", s.log)
	}
}

func TestPeerListenerServesNothingBeforeConnect(t *testing.T) {
	s, _ := withTable(t, "uid: 0", "")
	c, _ := s.dial(rawclient.WebSocket, trusting())
	c.Request(0, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: "lease://r/a/k", OwnerID: "o", TTL: 30})
	c.ExpectClose(wire.CloseConnectRequired)
}

func TestPageIsNoWayAroundPrincipals(t *testing.T) {
	table := &secured{tb: t, dir: t.TempDir()}
	table.write(tableFile, []byte("principals: []"))
	table.write("secret", []byte(tokenSecret))
	b := start(t, "--admin-open-reads", "--principals-file", table.path(tableFile), "--hmac-secret-file", table.path("secret"))
	if got := pageHandshake(t, b).StatusCode; got != http.StatusServiceUnavailable {
		t.Errorf("the page's session is answered with %d", got)
	}
}
