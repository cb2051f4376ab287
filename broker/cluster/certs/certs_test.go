package certs_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster/certs"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

var now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func issue(t *testing.T, dir string, at time.Time, nodes ...string) string {
	t.Helper()
	if _, err := certs.Issue(dir, nodes, at); err != nil {
		t.Fatal(err)
	}
	return dir
}

func open(t *testing.T, dir, node string, c clock.Clock) *certs.Source {
	t.Helper()
	source, err := certs.Open(certs.Options{Node: node, Files: certs.Files(dir, node), Clock: c})
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// handshake connects one node to another, which it expects to have that name.
func handshake(from, to *certs.Source, name string) error {
	near, far := net.Pipe()
	accepted := make(chan error)
	go func() {
		err := tls.Server(far, to.Config()).Handshake()
		_ = far.Close()
		accepted <- err
	}()
	dialing := from.Config().Clone()
	dialing.ServerName = name
	dialing.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &dialing.Certificates[0], nil // by default, one of a CA that the server does not name is withheld
	}
	client := tls.Client(near, dialing)
	err := client.Handshake()
	_, _ = client.Read(make([]byte, 1)) // takes the server's alert, if there is one
	_ = near.Close()
	return errors.Join(err, <-accepted)
}

func TestNodeAddedLaterIsTrustedAndAnotherClusterIsNot(t *testing.T) {
	c := clock.NewManual(now)
	dir := issue(t, filepath.Join(t.TempDir(), "new"), now, "a", "b")
	a := open(t, dir, "a", c)
	issue(t, dir, now.Add(time.Hour), "ca")
	if err := handshake(open(t, dir, "ca", c), a, "a"); err != nil {
		t.Error(err)
	}
	stranger := issue(t, t.TempDir(), now, "b")
	appendFile(t, certs.Files(stranger, "b").CAFile, certs.Files(dir, "a").CAFile) // so that only a can object
	if err := handshake(open(t, stranger, "b", c), a, "a"); err == nil {
		t.Error("a node of another CA is accepted")
	}
	for _, key := range []string{filepath.Join(dir, certs.CAKeyFile), certs.Files(dir, "a").KeyFile} {
		if info, err := os.Stat(key); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", key, info, err)
		}
	}
}

func appendFile(t *testing.T, to, from string) {
	t.Helper()
	old, err := os.ReadFile(to)
	more, err2 := os.ReadFile(from)
	if err := errors.Join(err, err2, os.WriteFile(to, append(old, more...), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestIssueRejectsAndChangesNothing(t *testing.T) {
	dir, keyless := issue(t, t.TempDir(), now, "a"), issue(t, t.TempDir(), now, "a")
	if err := os.Remove(filepath.Join(keyless, certs.CAKeyFile)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ dir, nodes, want string }{
		{dir, "b a", "remove it first"},
		{dir, "b b", "listed twice"},
		{dir, "b ../c", "lower-case letters"},
		{keyless, "b", "a CA needs both"},
		{issue(t, t.TempDir(), now.AddDate(-11, 0, 0), "a"), "b", "expired on 2025-01-02"},
	} {
		if _, err := certs.Issue(c.dir, strings.Fields(c.nodes), now); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.nodes, err, c.want)
		}
		if _, err := os.Stat(filepath.Join(c.dir, "b")); err == nil {
			t.Errorf("%s: node b got a certificate", c.nodes)
		}
	}
}

func TestOpenNamesWhatIsWrong(t *testing.T) {
	dir := issue(t, t.TempDir(), now, "a", "b")
	a, b := certs.Files(dir, "a"), certs.Files(dir, "b")
	foreign := certs.Files(issue(t, t.TempDir(), now, "a"), "a")
	for want, files := range map[string]config.ClusterTLS{
		`issued for ["b"], not for node a`: b,
		"unknown authority":                {CAFile: foreign.CAFile, CertFile: a.CertFile, KeyFile: a.KeyFile},
		"does not match":                   {CAFile: a.CAFile, CertFile: a.CertFile, KeyFile: b.KeyFile},
		"contains no PEM certificate":      {CAFile: a.KeyFile, CertFile: a.CertFile, KeyFile: a.KeyFile},
		"expired":                          certs.Files(issue(t, t.TempDir(), now.AddDate(-11, 0, 0), "a"), "a"),
		"key usage":                        serverOnly(t),
		"missing":                          certs.Files(dir, "missing"),
	} {
		_, err := certs.Open(certs.Options{Node: "a", Files: files, Clock: clock.NewManual(now)})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v, want one line with %q", err, want)
		}
	}
}

// serverOnly returns the files of a node a whose certificate lacks the client usage.
func serverOnly(t *testing.T) config.ClusterTLS {
	t.Helper()
	ca, err := devcert.New("other")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(devcert.Leaf{Hosts: []string{"a"}})
	dir := t.TempDir()
	caFile, err2 := ca.Write(dir)
	cert, key, err3 := pair.Write(dir)
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	return config.ClusterTLS{CAFile: caFile, CertFile: cert, KeyFile: key}
}

func TestReplacedCertificateIsUsedOnlyIfValid(t *testing.T) {
	c := clock.NewManual(now)
	dir := issue(t, t.TempDir(), now, "a", "b")
	source := open(t, dir, "a", c)
	current := func() *tls.Config {
		c.Advance(settings.FileCheckMs * time.Millisecond)
		return source.Config()
	}
	first := current()
	if err := errors.Join(os.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "a.old")), os.Rename(filepath.Join(dir, "b"), filepath.Join(dir, "a"))); err != nil {
		t.Fatal(err)
	}
	if current() != first {
		t.Error("the certificate of another node is in use")
	}
	if err := os.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "b")); err != nil {
		t.Fatal(err)
	}
	issue(t, dir, now, "a")
	if current().Certificates[0].Leaf.Equal(first.Certificates[0].Leaf) {
		t.Error("the new certificate is not in use")
	}
}

// The steps are those of the manual. After each change on one node, every link can be opened again.
func TestCAIsReplacedWithoutAFailedHandshake(t *testing.T) {
	c, names := clock.NewManual(now), []string{"a", "b", "c"}
	dir := issue(t, t.TempDir(), now, names...)
	next := issue(t, t.TempDir(), now, names...)
	leaked := open(t, dir, "a", clock.NewManual(now))
	nodes := map[string]*certs.Source{}
	for _, name := range names {
		nodes[name] = open(t, dir, name, c)
	}
	for _, step := range []func(own, issued config.ClusterTLS) error{
		func(own, issued config.ClusterTLS) error {
			appendFile(t, own.CAFile, issued.CAFile)
			return nil
		},
		func(own, issued config.ClusterTLS) error {
			return errors.Join(os.Rename(issued.CertFile, own.CertFile), os.Rename(issued.KeyFile, own.KeyFile))
		},
		func(own, issued config.ClusterTLS) error { return os.Rename(issued.CAFile, own.CAFile) },
	} {
		for i, name := range names {
			if err := step(certs.Files(dir, name), certs.Files(next, name)); err != nil {
				t.Fatal(err)
			}
			c.Advance(settings.FileCheckMs * time.Millisecond)
			for _, other := range []string{names[(i+1)%3], names[(i+2)%3]} {
				if err := errors.Join(handshake(nodes[name], nodes[other], other), handshake(nodes[other], nodes[name], name)); err != nil {
					t.Fatalf("%s and %s: %v", name, other, err)
				}
			}
		}
	}
	if trusts(nodes["b"], leaked) {
		t.Error("the old CA is still trusted")
	}
}

func trusts(node, other *certs.Source) bool {
	_, err := other.Config().Certificates[0].Leaf.Verify(x509.VerifyOptions{Roots: node.Config().ClientCAs, CurrentTime: now})
	return err == nil
}

func TestNodeWhoseCAsAreAllRevokedTrustsNobody(t *testing.T) {
	c := clock.NewManual(now)
	dir := issue(t, t.TempDir(), now, "a", "b")
	a, b := open(t, dir, "a", c), open(t, dir, "b", c)
	for _, step := range []struct {
		content string
		trusts  bool
	}{{"", true}, {reload.NoAnchors, false}} {
		if err := os.WriteFile(certs.Files(dir, "a").CAFile, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Advance(settings.FileCheckMs * time.Millisecond)
		if trusts(a, b) != step.trusts {
			t.Errorf("with %q, the other node is trusted: %t", step.content, !step.trusts)
		}
	}
}
