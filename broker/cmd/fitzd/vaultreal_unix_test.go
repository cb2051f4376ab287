//go:build unix

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// recipe is a real server that is set up as the manual says.
type recipe struct {
	*vault
	config string // the manual's configuration file
	roots  *x509.CertPool
}

// followManual runs the manual's commands. Only the store's address and the directory /etc/fitz differ.
func followManual(t *testing.T) *recipe {
	if !*realAgent {
		t.Skip("needs -agent, as in test:long: it installs Vault")
	}
	page, err := os.ReadFile("../../../docs/operating/vault.md")
	if err != nil {
		t.Fatal(err)
	}
	r := &recipe{vault: startVault(t), roots: x509.NewCertPool()}
	t.Parallel() // only now, so that one test at a time installs the server
	local := strings.NewReplacer("https://vault.example.com:8200", "http://"+r.address, "/etc/fitz", r.home)
	for _, block := range regexp.MustCompile("(?s)```(bash|yaml)\n(.*?)```").FindAllStringSubmatch(local.Replace(string(page)), -1) {
		if block[1] == "yaml" {
			r.config = written(t, "fitz.yaml", block[2])
			continue
		}
		shell := exec.CommandContext(t.Context(), "sh", "-ec", block[2])
		shell.Dir, shell.Env = r.home, append(r.command().Env, "PATH="+filepath.Dir(r.program)+":"+os.Getenv("PATH"))
		if output, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	ca, err := os.ReadFile(filepath.Join(r.home, "ca.pem"))
	if !r.roots.AppendCertsFromPEM(ca) {
		t.Fatal("the recipe has written no CA: ", err)
	}
	return r
}

// handshake returns the certificate that the broker serves. A failed handshake fails the test.
func (r *recipe) handshake(p *process) *x509.Certificate {
	r.Helper()
	conn, err := tls.Dial("tcp", p.addresses["tcp"], &tls.Config{RootCAs: r.roots, ServerName: "fitz.example.com"})
	if err != nil {
		r.Fatalf("%v\n%s", err, &p.log)
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

func TestRealVaultSignsOneMinuteCertificatesThroughASeal(t *testing.T) {
	r := followManual(t)
	p := serve(t, fault{}, t.TempDir(), "--config", r.config)
	if left := time.Until(r.handshake(p).NotAfter); left < 23*time.Hour {
		t.Errorf("the manual's certificate lasts %v", left)
	}
	p.stop()

	r.run("patch", "pki/roles/fitz", "ttl=1m")
	r.run("write", "auth/approle/role/fitz", "token_period=0", "token_ttl=10s", "token_max_ttl=25s")
	r.run("operator", "seal")
	p = launch(t, fault{}, t.TempDir(), "--config", r.config)
	p.awaitLog("Vault is sealed")
	r.run("operator", "unseal", r.unsealKey)
	p.await()
	serials, handshakes := map[string]bool{}, 0
	until := func(what string, done func() bool) {
		p.eventually(what, func() bool {
			leaf := r.handshake(p)
			if left := time.Until(leaf.NotAfter); left > time.Minute {
				t.Fatalf("a certificate for %v", left)
			}
			serials[leaf.SerialNumber.String()] = true
			handshakes++
			return done()
		})
	}
	until("three certificates", func() bool { return len(serials) == 3 })
	if log := p.log.String(); strings.Contains(log, "not renewed") || strings.Count(log, "signed in") < 3 {
		t.Errorf("tokens were not replaced in time:\n%s", log)
	}

	r.run("operator", "seal")
	until("an alert", func() bool {
		_, body := admin(t, p.addresses["admin"], settings.AdminPathMetrics)
		return strings.Contains(string(body), `fitz_vault_failing{source="`+signedCertificate+`"} 1`)
	})
	p.awaitPage(settings.AdminPathOverview, "Vault is sealed")
	r.run("operator", "unseal", r.unsealKey)
	until("a fourth certificate", func() bool { return len(serials) == 4 })
	p.awaitPage(settings.AdminPathOverview, `"health":"ok"`)
	p.stop()
	secretID, _ := os.ReadFile(filepath.Join(r.home, "secret-id"))
	if log := p.log.String(); strings.Contains(log, string(secretID)) || strings.Contains(log, "hvs.") {
		t.Error("the log has a secret")
	}
	t.Logf("%d handshakes with %d certificates, and none failed\n%s", handshakes, len(serials), &p.log)
}

func TestRealVaultReplacesTheCAOfACluster(t *testing.T) {
	r := followManual(t)
	r.run("patch", "pki-nodes/roles/node", "ttl=20s")
	nodes := startSignedCluster(t, "--config", r.config, "--limit", "vault_refresh_ms=1000",
		"--cluster-tls-cert", "vault://pki-nodes/sign/node", "--cluster-tls-ca", "vault://pki-nodes/issuers")
	// A node logs each change of its certificate and of its CAs.
	awaitReloads := func(n int, change ...string) {
		var before []int
		for _, p := range nodes {
			before = append(before, strings.Count(p.log.String(), "file reloaded"))
		}
		r.run(change...)
		for i, p := range nodes {
			p.eventually("reloaded", func() bool { return strings.Count(p.log.String(), "file reloaded") >= before[i]+n })
		}
	}
	old := string(r.run("read", "-field=default", "pki-nodes/config/issuers"))
	awaitReloads(2, "write", "pki-nodes/root/rotate/internal", "common_name=next", "issuer_name=next", "ttl=8760h")
	awaitReloads(2, "write", "pki-nodes/config/issuers", "default=next")
	awaitReloads(2, "delete", "pki-nodes/issuer/"+old)

	// A restarted node knows only the new CA, and needs new links.
	nodes[2].stop()
	nodes[2] = launch(t, fault{}, "", nodes[2].command.Args[1:]...).await()
	for _, p := range nodes {
		p.awaitPage(settings.AdminPathMetrics, "fitz_cluster_voters_reachable 3")
		if strings.Contains(p.log.String(), "stays in service") {
			t.Errorf("log:\n%s", &p.log)
		}
	}
}

func TestRealVaultAcceptsEachSignInAndExplainsMistakes(t *testing.T) {
	r := followManual(t)
	check := func(status int, want string, args ...string) {
		t.Helper()
		code, _, stderr := command(t, append(args, "--check-config", "--vault-address", "http://"+r.address)...)
		if code != status || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit %d, want %d with %q\n%s", args, code, status, want, stderr)
		}
	}
	token := written(t, "token", string(r.run("token", "create", "-field=token", "-policy=fitz", "-period=1h")))
	for _, file := range []string{token, written(t, "root", "root")} {
		check(program.ExitDone, "", "--vault-credential-file", file, "--tls-cert", signedCertificate)
	}
	r.signInWithKubernetes(check)

	manual := func(status int, want string, args ...string) {
		t.Helper()
		check(status, want, append(args, "--config", r.config)...)
	}
	key := filepath.Join(t.TempDir(), "pinned")
	printed(t, "key", "new", key)
	manual(program.ExitDone, "", "--tls-key", key+".key", "--tls-client-ca", "vault://pki/issuers", "--tls-client-auth", "required")
	manual(program.ExitConfig, "not allowed by this role", "--tls-cert", signedCertificate+"&alt_names=other.example.org")
	manual(program.ExitConfig, "403 for secret/fitz", "--hmac-secret-file", "vault://secret/fitz#hmac")
	manual(program.ExitConfig, `"other" is missing`, "--hmac-secret-file", "vault://secret/data/fitz#other")
	r.run("write", "auth/approle/role/fitz", "token_period=0", "token_type=batch")
	manual(program.ExitDone, "")
	r.run("kv", "delete", "secret/fitz")
	manual(program.ExitConfig, "404 for secret/data/fitz")
	r.run("patch", "pki/roles/fitz", "key_type=rsa", "key_bits=2048")
	manual(program.ExitConfig, "requires keys of type rsa")
	manual(program.ExitConfig, "does not lock the role", "--vault-credential-file", written(t, "stale", "stale"))
}

// signInWithKubernetes lets the server review a JWT with a mock of the Kubernetes API.
func (r *recipe) signInWithKubernetes(check func(status int, want string, args ...string)) {
	const subject = "system:serviceaccount:shop:fitz"
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"status": {"authenticated": true, "audiences": ["vault"], "user": {"username": %q, "uid": "1"}}}`, subject)
	}))
	defer api.Close()
	ca := written(r.T, "api.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})))
	r.run("auth", "enable", "kubernetes")
	r.run("write", "auth/kubernetes/config", "kubernetes_host="+api.URL, "kubernetes_ca_cert=@"+ca, "disable_local_ca_jwt=true")
	r.run("write", "auth/kubernetes/role/fitz", "bound_service_account_names=fitz", "bound_service_account_namespaces=shop",
		"audience=vault", "token_policies=fitz")
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	signed, err := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{
		"sub": subject, "aud": []string{"vault"}, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		"kubernetes.io": map[string]any{"namespace": "shop", "serviceaccount": map[string]string{"name": "fitz", "uid": "1"}},
	}).SignedString(key)
	if err != nil {
		r.Fatal(err)
	}
	check(program.ExitDone, "signed in", "--config", r.config, "--vault-auth", "kubernetes", "--vault-credential-file", written(r.T, "jwt", signed))
}
