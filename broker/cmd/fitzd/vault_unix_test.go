//go:build unix

package main

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/vault/vaulttest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

const signedCertificate = "vault://pki/sign/fitz?common_name=fitz.example.com"

// mockVault starts a mock, and returns it with the flags that sign in to it.
func mockVault(t *testing.T) (*vaulttest.Server, []string) {
	s := vaulttest.Start(t, time.Now)
	return s, []string{"--vault-address", s.URL, "--vault-ca", s.CAFile, "--vault-auth", "approle", "--vault-role", vaulttest.Role,
		"--vault-credential-file", s.CredentialFile, "--limit", "vault_refresh_ms=1000"}
}

// eventually polls another process.
func (p *process) eventually(what string, is func() bool) {
	p.Helper()
	for deadline := time.Now().Add(patience); !is(); time.Sleep(20 * time.Millisecond) {
		select {
		case <-p.ended:
			deadline = time.Time{}
		default:
		}
		if time.Now().After(deadline) {
			p.Fatalf("never %s:\n%s", what, &p.log)
		}
	}
}

func (p *process) awaitLog(text string) {
	p.Helper()
	p.eventually("logged "+text, func() bool { return strings.Contains(p.log.String(), text) })
}

// awaitPage waits until a page of the admin interface contains text.
func (p *process) awaitPage(path, text string) {
	p.Helper()
	p.eventually(path+" with "+text, func() bool {
		_, body := admin(p.T, p.addresses["admin"], path)
		return strings.Contains(string(body), text)
	})
}

func TestBrokerServesWhatTheSecretStoreHoldsAndReportsAnOutage(t *testing.T) {
	t.Parallel()
	store, flags := mockVault(t)
	put := func(token string) {
		store.With(func(s *vaulttest.State) {
			s.Secrets["secret/data/fitz"] = vaulttest.Object{"admins": "ann viewer all " + token}
		})
	}
	put("first-token-that-is-secret")
	store.With(func(s *vaulttest.State) { s.Sealed, s.NotAfter = true, time.Now().Add(time.Hour) })
	p := launch(t, fault{}, t.TempDir(), append(flags, "--log-level", "debug", "--tls-cert", signedCertificate,
		"--admin-tokens-file", "vault://secret/data/fitz#admins")...)
	p.awaitLog("Vault is sealed")
	store.With(func(s *vaulttest.State) { s.Sealed = false })
	p.await()
	admits := func(token string) bool {
		request, _ := http.NewRequest(http.MethodGet, "http://"+p.addresses["admin"]+settings.AdminPathStatus, nil)
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := http.DefaultClient.Do(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}
	put("next-token-that-is-secret")
	p.eventually("the next token", func() bool { return admits("next-token-that-is-secret") })

	store.With(func(s *vaulttest.State) { s.Sealed = true })
	p.awaitPage(settings.AdminPathMetrics, `fitz_vault_failing{source="vault://secret/data/fitz"} 1`)
	p.awaitPage(settings.AdminPathMetrics, `fitz_vault_certificate_lifetime_seconds{listener="tcp"}`)
	p.awaitPage(settings.AdminPathOverview, "Vault is sealed")
	conn, err := tls.Dial("tcp", p.addresses["tcp"], &tls.Config{RootCAs: store.Roots, ServerName: "fitz.example.com"})
	if err != nil || !admits("next-token-that-is-secret") || admits("first-token-that-is-secret") {
		t.Fatalf("the last identity is not in service: %v", err)
	}
	conn.Close()

	put("short")
	store.With(func(s *vaulttest.State) { s.Sealed = false })
	p.awaitPage(settings.AdminPathMetrics, `fitz_reload_failures_total{kind="admin_tokens"} 1`)
	p.awaitPage(settings.AdminPathOverview, "content is rejected")
	p.awaitPage(settings.AdminPathOverview, "admin_tokens is not reloaded")
	if !admits("next-token-that-is-secret") {
		t.Error("invalid content has replaced the tokens")
	}
	put("last-token-that-is-secret")
	p.awaitPage(settings.AdminPathMetrics, `fitz_vault_failing{source="vault://secret/data/fitz"} 0`)
	store.With(func(s *vaulttest.State) { s.Secrets["secret/data/fitz"] = vaulttest.Object{"admins": ""} })
	p.eventually("withdrawn the last token", func() bool { return !admits("last-token-that-is-secret") })
	p.stop()
	if strings.Contains(p.log.String(), "that-is-secret") {
		t.Errorf("the log has a secret:\n%s", &p.log)
	}
}

func TestSignalEndsTheWaitForTheSecretStore(t *testing.T) {
	store, flags := mockVault(t)
	store.With(func(s *vaulttest.State) { s.Sealed = true })
	flags = append(flags, "--tls-cert", signedCertificate)
	for _, more := range [][]string{nil, {nodeList(t), "--node", "a"}} {
		p := launch(t, fault{}, t.TempDir(), append(flags, more...)...)
		p.awaitLog("waiting for the secret store")
		p.stop()
	}
	expect(t, program.ExitConfig, "Vault is sealed", append(flags, "--check-config")...)
}

// A restart would send a rejected secret ID again, so neither systemd nor a probe may find the waiting broker dead.
func TestBrokerThatWaitsForTheSecretStoreIsAlive(t *testing.T) {
	for name, scheme := range map[string]string{"single broker": "https", "node": "http"} {
		t.Run(name, func(t *testing.T) {
			store, flags := mockVault(t)
			store.With(func(s *vaulttest.State) { s.Credential = "another-secret-id" })
			list := nodeList(t)
			_, address, _ := strings.Cut(nodeList(t), "c=") // a free one
			listener := "{transport: admin, address: '" + address + "'}"
			if scheme == "https" {
				listener = "{transport: admin, address: '" + address + "', tls: {cert: '" + signedCertificate + "'}}"
			}
			flags = append(flags, "--config", written(t, "fitz.yaml", "listeners: ["+listener+"]"), "--admin", "off", "--http", "off",
				"--tcp", "127.0.0.1:0", "--tls-cert", signedCertificate, "--data-dir", filepath.Join(t.TempDir(), "data"))
			if name == "node" {
				flags = append(flags, list, "--node", "a")
			}
			manager, socket := serviceManager(t)
			env := map[string]string{"NOTIFY_SOCKET": socket, settings.SettingAdminToken.Env: adminToken}
			var stderr output
			signals, ended := make(chan os.Signal, 1), make(chan int, 1)
			go func() {
				ended <- run(flags, func(name string) string { return env[name] }, io.Discard, &stderr, signals)
			}()
			defer func() {
				signals <- syscall.SIGTERM
				if code := <-ended; code != program.ExitDone {
					t.Errorf("exit %d:\n%s", code, &stderr)
				}
			}()
			if report := manager(); !strings.HasPrefix(report, "EXTEND_TIMEOUT_USEC=") {
				t.Fatalf("the first report is %q", report)
			}
			probe := func(path string, want int) {
				t.Helper()
				client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
				response, err := client.Get(scheme + "://" + address + path)
				if err != nil || response.Body.Close() != nil || response.StatusCode != want {
					t.Fatalf("%s: %v, %v; want %d\n%s", path, response, err, want, &stderr)
				}
			}
			probe(settings.AdminPathLivez, http.StatusOK)
			for _, path := range []string{settings.AdminPathReadyz, settings.AdminPathStartupz, settings.AdminPathStatus} {
				probe(path, http.StatusServiceUnavailable)
			}
			if err := os.Rename(written(t, "id", "another-secret-id"), store.CredentialFile); err != nil {
				t.Fatal(err)
			}
			for report := ""; report != "READY=1"; report = manager() {
			}
			probe(settings.AdminPathLivez, http.StatusOK)
			probe(settings.AdminPathStatus, http.StatusUnauthorized) // the admin interface has the socket
		})
	}
}

// serviceManager listens as systemd does. next waits for a report.
func serviceManager(t *testing.T) (next func() string, socket string) {
	dir, err := os.MkdirTemp("", "sd") // that of the test may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket = filepath.Join(dir, "notify")
	conn, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return func() string {
		report := make([]byte, 256)
		_ = conn.SetDeadline(time.Now().Add(patience))
		n, _, err := conn.ReadFrom(report)
		if err != nil {
			t.Fatal(err)
		}
		return string(report[:n])
	}, socket
}

func TestRevokingTheOnlyCAOfAMountWithdrawsIt(t *testing.T) {
	t.Parallel()
	store, flags := mockVault(t)
	client, err := devcert.New("clients")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := client.Issue(devcert.Leaf{Name: "client", Client: true})
	certificate, invalid := pair.TLS()
	if err := errors.Join(err, invalid); err != nil {
		t.Fatal(err)
	}
	issuer := vaulttest.Object{"certificate": string(client.PEM()), "key_id": "key"}
	store.With(func(s *vaulttest.State) {
		s.Issuers, s.NotAfter = map[string]vaulttest.Object{"only": issuer}, time.Now().Add(time.Hour)
	})
	p := launch(t, fault{}, t.TempDir(), append(flags, "--tls-cert", signedCertificate, "--tls-client-ca", "vault://pki/issuers",
		"--tls-client-auth", "required")...).await()
	admitted := func() bool { // with TLS 1.2, the handshake includes the server's verdict
		conn, err := tls.Dial("tcp", p.addresses["tcp"], &tls.Config{
			RootCAs: store.Roots, ServerName: "fitz.example.com", MaxVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate},
		})
		return err == nil && conn.Close() == nil
	}
	p.eventually("admitted", admitted)
	store.With(func(*vaulttest.State) { issuer["revoked"] = true })
	p.awaitPage(settings.AdminPathMetrics, `fitz_vault_failing{source="vault://pki/issuers"} 1`)
	if admitted() {
		t.Errorf("the revoked CA is trusted:\n%s", &p.log)
	}
	p.awaitLog("the CAs from the secret store are withdrawn")
}

// Each setting is loaded and validated as its file would be, and a broker that stops leaves no task behind.
func TestEverySecretFileMayBeAReference(t *testing.T) {
	store, flags := mockVault(t)
	public, _, _ := ed25519.GenerateKey(nil)
	store.With(func(s *vaulttest.State) {
		s.Secrets["kv/fitz"] = vaulttest.Object{
			"hmac": strings.Repeat("that-is-secret", 3), "admin": adminToken, "wrong": "no JSON, YAML or token that-is-secret",
			"principals": "principals: [{uid: 1, family: 1, permissions: []}]",
			"jwks": vaulttest.Object{"keys": []vaulttest.Object{
				{"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": base64.RawURLEncoding.EncodeToString(public)}}},
		}
	})
	listeners := written(t, "fitz.yaml", "listeners: [{transport: admin, address: '127.0.0.1:0', tls: {cert: '"+signedCertificate+
		"', client_ca: 'vault://pki/issuers', client_auth: required}}]")
	flags = append(flags, "--config", listeners, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--storage", "memory")
	for field, args := range map[string]string{
		"hmac":       "--auth token --family a=1 --hmac-secret-file vault://kv/fitz#",
		"jwks":       "--auth token --family a=1 --jwks issuer=vault://kv/fitz#",
		"principals": "--auth peer --tls-cert " + signedCertificate + " --principals-file vault://kv/fitz#",
		"admin":      "--admin-token-file vault://kv/fitz#",
	} {
		var stderr output
		signals := make(chan os.Signal, 1)
		_, ended := serving(t, &stderr, signals, append(strings.Fields(args+field), flags...)...)
		signals <- syscall.SIGTERM
		code := <-ended
		_, printed, _ := command(t, append(strings.Fields("--print-config "+args+field), flags...)...)
		if text := stderr.String() + printed; code != program.ExitDone || strings.Contains(text, "that-is-secret") || !strings.Contains(printed, "#"+field) {
			t.Errorf("%s: exit %d\n%s", field, code, text)
		}
		if field == "hmac" { // any text is one
			continue
		}
		code, _, problem := command(t, append(strings.Fields(args+"wrong"), flags...)...)
		if code != program.ExitConfig || !strings.Contains(problem, "vault://kv/fitz#wrong") || strings.Contains(problem, "that-is-secret") {
			t.Errorf("invalid %s: exit %d\n%s", field, code, problem)
		}
	}
}

// startSignedCluster returns three nodes with the same flags, once each has a leader and none differs.
func startSignedCluster(t *testing.T, flags ...string) (nodes []*process) {
	list := nodeList(t)
	for _, name := range []string{"a", "b", "c"} {
		dir := filepath.Join(t.TempDir(), "data")
		if name == "a" {
			expect(t, program.ExitDone, "founds a new cluster", "cluster", "init", dir)
		}
		nodes = append(nodes, serve(t, fault{}, dir, append(flags, list, "--node", name)...))
	}
	for _, p := range nodes {
		p.awaitPage(settings.AdminPathMetrics, "fitz_cluster_voters_reachable 3")
		p.awaitPage(settings.AdminPathMetrics, "fitz_cluster_has_leader 1")
		p.awaitPage(settings.AdminPathMetrics, `fitz_vault_certificate_lifetime_seconds{listener="cluster"}`)
		var cluster adminapi.Cluster
		if _, body := admin(t, p.addresses["admin"], settings.AdminPathCluster); json.Unmarshal(body, &cluster) != nil || len(cluster.Differences) > 0 {
			t.Fatalf("%s", body)
		}
	}
	return nodes
}

func TestNodesGetTheirCertificatesFromTheSecretStore(t *testing.T) {
	t.Parallel()
	store, flags := mockVault(t)
	nodes := startSignedCluster(t, append(flags, "--cluster-tls-cert", "vault://pki/sign/node", "--cluster-tls-ca", "vault://pki/issuers")...)
	store.With(func(s *vaulttest.State) { s.Sealed = true })
	for _, p := range nodes {
		p.awaitPage(settings.AdminPathMetrics, `fitz_vault_failing{source="vault://pki/issuers"} 1`)
	}
}

func TestNodeReportsItsRejectedCertificate(t *testing.T) {
	t.Parallel()
	store, flags := mockVault(t)
	store.With(func(s *vaulttest.State) { s.NotAfter = time.Now().Add(time.Hour) })
	p := serve(t, fault{}, filepath.Join(t.TempDir(), "data"), append(flags, nodeList(t), "--node", "a",
		"--cluster-tls-cert", "vault://pki/sign/node", "--cluster-tls-ca", "vault://pki/issuers")...)
	p.awaitPage(settings.AdminPathMetrics, `fitz_reload_rejected{kind="certificate"} 0`)
	store.With(func(s *vaulttest.State) { s.Issuers["first"]["certificate"] = "no PEM" })
	p.awaitPage(settings.AdminPathMetrics, `fitz_reload_rejected{kind="certificate"} 1`)
}
