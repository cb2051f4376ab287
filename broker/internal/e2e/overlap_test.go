//go:build unix

package e2e_test

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// These tests follow the steps of docs/operating/rotation.md while clients connect and write.

// untimed keeps the jumps of the broker's clock from timing anything out.
const untimed = "limits: {connect_wait_ms: 1h, heartbeat_ms: 1h, session_idle_ms: 3h, command_deadline_kv_ms: 1h, " +
	"command_deadline_control_ms: 1h, preauth_per_address_max: 64}"

// The credentials of a rotation.
const (
	outgoing = iota
	incoming
)

// rotation is a broker under load from clients that use one of two credentials.
type rotation struct {
	*secured
	use     func(credential int, url string) error
	current atomic.Int32
	rounds  []chan error
}

// underLoad starts clients that call use again and again, with the outgoing credential.
func underLoad(t *testing.T, s *secured, use func(credential int, url string) error) *rotation {
	r := &rotation{secured: s, use: use}
	ctx, stop := context.WithCancel(context.Background())
	var load sync.WaitGroup
	t.Cleanup(func() {
		stop()
		load.Wait()
	})
	for _, url := range slices.Repeat(s.urls(), 2) {
		rounds := make(chan error)
		r.rounds = append(r.rounds, rounds)
		load.Go(func() {
			for ctx.Err() == nil {
				select {
				case rounds <- use(int(r.current.Load()), url):
				case <-ctx.Done():
				}
			}
		})
	}
	r.settle("at the start")
	return r
}

// settle lets the broker notice changed files and recheck its sessions. Every client then succeeds with a
// request that it began afterwards.
func (r *rotation) settle(step string) {
	r.tb.Helper()
	r.pass(2 * withdrawalLimit)
	for _, rounds := range r.rounds {
		if err := errors.Join(<-rounds, <-rounds); err != nil {
			r.tb.Fatalf("%s: %v", step, err)
		}
	}
}

// replace renames a new file over path.
func (r *rotation) replace(path string, content []byte) {
	r.tb.Helper()
	r.write("new", content)
	r.rename(r.path("new"), path)
}

func (r *rotation) rename(from, to string) {
	r.tb.Helper()
	if err := os.Rename(from, to); err != nil {
		r.tb.Fatal(err)
	}
	r.settle("after a change of " + to)
}

func (r *rotation) switchClients() {
	r.tb.Helper()
	r.current.Store(incoming)
	r.settle("with the new credential")
}

func (r *rotation) expectWithdrawn() {
	r.tb.Helper()
	if r.use(outgoing, r.urls()[0]) == nil {
		r.tb.Error("the old credential still works")
	}
}

func put(url string, options ...fitz.Option) error {
	options = append(options, fitz.WithLimits(fitz.Limits{ConnectTimeout: patience, RequestTimeout: patience}))
	c, err := fitz.Connect(context.Background(), url, options...)
	if err != nil {
		return err
	}
	route := fmt.Sprint("kv://acme/load/", puts.Add(1)) // of its own, so that no two writes conflict
	return errors.Join(c.KV().Put(context.Background(), route, "k", nil, nil), c.Close())
}

var puts atomic.Int64

func putWithJWT(url, token string) error {
	return put(url, fitz.WithTLSConfig(trusting()), fitz.WithTokenSource(func(context.Context) (string, error) { return token, nil }))
}

// keyFiles returns a directory of files for a broker that has not started yet.
func keyFiles(t *testing.T) *secured {
	return &secured{tb: t, dir: t.TempDir(), stamp: time.Unix(1_500_000_000, 0)}
}

// rotateJWTKey checks that a session outlasts the overlap without a new JWT, and ends with its key.
func rotateJWTKey(t *testing.T, s *secured, tokens [2]string, overlap, finish func(*rotation)) {
	r := underLoad(t, s, func(credential int, url string) error { return putWithJWT(url, tokens[credential]) })
	before := s.signIn(trusting(), []byte(tokens[outgoing]), 0)
	overlap(r)
	r.switchClients()
	before.Sync(2)
	after := s.signIn(trusting(), []byte(tokens[incoming]), 0)
	finish(r)
	after.Sync(2)
	before.ExpectClose(wire.CloseAccessWithdrawn)
	r.expectWithdrawn()
}

func TestHMACSecretRotatesUnderLoad(t *testing.T) {
	const next = tokenSecret + ", replaced"
	keys := keyFiles(t)
	keys.write("hmac", []byte(tokenSecret))
	s := secure(t, "", "auth: token", "family_map: {dev: 1}", untimed,
		fmt.Sprintf("hmac_secret_file: %q", keys.path("hmac")), fmt.Sprintf("hmac_second_secret_file: %q", keys.path("second")))
	expectSecond := func(want float64) {
		if got := metric(t, s.Broker, "fitz_auth_second_secret"); got != want {
			t.Errorf("fitz_auth_second_secret is %v, want %v", got, want)
		}
	}
	rotateJWTKey(t, s, [2]string{string(s.signed(tokenSecret)), string(s.signed(next))}, func(r *rotation) {
		r.replace(keys.path("second"), []byte(next+"\n"))
		expectSecond(1)
	}, func(r *rotation) {
		r.rename(keys.path("second"), keys.path("hmac"))
		expectSecond(0)
	})
}

func TestKeySetRotatesUnderLoad(t *testing.T) {
	for name, ids := range map[string][2]string{"with key ids": {"old", "new"}, "without": {}} {
		t.Run(name, func(t *testing.T) {
			var members, tokens [2]string
			for i, id := range ids {
				private := ed25519.NewKeyFromSeed(slices.Repeat([]byte{byte(i)}, ed25519.SeedSize))
				token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
					"iss": "issuer", "sub": "worker", "aud": "fitz", "exp": 1 << 40, "tid": "dev", "permissions": []string{"kv://**"},
				})
				named := ""
				if id != "" {
					token.Header["kid"], named = id, fmt.Sprintf(`, "kid": %q`, id)
				}
				x := base64.RawURLEncoding.EncodeToString(private.Public().(ed25519.PublicKey))
				members[i] = fmt.Sprintf(`{"kty": "OKP", "crv": "Ed25519", "x": %q%s}`, x, named)
				tokens[i], _ = token.SignedString(private) // a valid key signs anything
			}
			set := func(members ...string) []byte { return []byte(`{"keys": [` + strings.Join(members, ",") + "]}") }
			keys := keyFiles(t)
			keys.write("jwks", set(members[outgoing]))
			s := secure(t, "", "auth: token", "family_map: {dev: 1}", untimed,
				fmt.Sprintf("jwks: {issuer: %q}", keys.path("jwks")))
			rotateJWTKey(t, s, tokens,
				func(r *rotation) { r.replace(keys.path("jwks"), set(members[:]...)) },
				func(r *rotation) { r.replace(keys.path("jwks"), set(members[incoming])) })
		})
	}
}

// askStatus returns an error unless the admin token is accepted.
func (s *secured) askStatus(token string) error {
	request, err := http.NewRequest(http.MethodGet, "https://"+s.at("admin")+settings.AdminPathStatus, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := (&http.Transport{TLSClientConfig: trusting(), DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func TestAdminTokensRotateUnderLoad(t *testing.T) {
	const oldLine, newLine = "ann admin all the-old-named-token\n", "ann admin all the-new-admin-token\n"
	start := func(t *testing.T, old string) (r *rotation, named string) {
		keys := keyFiles(t)
		keys.write("tokens", []byte(oldLine))
		s := secure(t, "", `admin_token_file: "TOKEN_FILE"`, fmt.Sprintf("admin_tokens_file: %q", keys.path("tokens")), untimed)
		tokens := [2]string{old, "the-new-admin-token"}
		r = underLoad(t, s, func(credential int, _ string) error { return s.askStatus(tokens[credential]) })
		r.replace(keys.path("tokens"), []byte(oldLine+newLine))
		r.switchClients()
		return r, keys.path("tokens")
	}
	t.Run("named", func(t *testing.T) {
		r, named := start(t, "the-old-named-token")
		r.replace(named, []byte(newLine))
		r.expectWithdrawn()
	})
	t.Run("unnamed", func(t *testing.T) {
		r, named := start(t, "first-token")
		r.replace(r.path(tokenFile), []byte("the-new-admin-token\n"))
		if r.askStatus("first-token") == nil { // also the use at which the broker reads the file
			t.Error("the old token still works")
		}
		r.replace(named, []byte(oldLine))
	})
}

func TestClientCARotatesUnderLoad(t *testing.T) {
	next := newAuthority("next authority")
	var certificates [2]tls.Certificate
	certificates[outgoing], _ = clientKey(t, authority())
	certificates[incoming], _ = clientKey(t, next)
	s := secure(t, ", client_ca: "+caPEM+", client_auth: required", untimed)
	r := underLoad(t, s, func(credential int, url string) error { return put(url, presenting(certificates[credential])) })
	r.replace(s.path(caPEM), append(authority().PEM(), next.PEM()...))
	r.switchClients()
	warned := func() bool { return strings.Contains(s.log.String(), "a client CA is removed") }
	early := warned()
	r.replace(s.path(caPEM), next.PEM())
	if early || !warned() {
		t.Error("the log does not say that open connections outlast their CA, or says it too early")
	}
	r.expectWithdrawn()
}

func TestClientKeyRotatesUnderLoad(t *testing.T) {
	var certificates [2]tls.Certificate
	var keys, rows [2]string
	for i := range rows {
		certificates[i], keys[i] = clientKey(t, authority())
		rows[i] = fmt.Sprintf("\n- {key: %q, family: 2, permissions: ['kv://acme/**']}", keys[i])
	}
	s, table := withTable(t, fmt.Sprintf("key: %q", keys[outgoing]), "", untimed)
	r := underLoad(t, s, func(credential int, url string) error { return put(url, presenting(certificates[credential])) })
	r.replace(table.path(tableFile), []byte("principals:"+rows[outgoing]+rows[incoming]))
	r.switchClients()
	r.replace(table.path(tableFile), []byte("principals:"+rows[incoming]))
	r.expectWithdrawn()
}

// Clients trust both keys of the broker before it changes, by their CAs or by their pins.
func TestBrokerKeyRotatesUnderLoad(t *testing.T) {
	next := newAuthority("next authority")
	pair := issue(t, next, devcert.Leaf{Name: "next"})
	pin := func(pair devcert.Pair) string {
		certificate, err := pair.TLS()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("sha256:%x", sha256.Sum256(certificate.Leaf.RawSubjectPublicKeyInfo))
	}
	for name, trust := range map[string]func(s *secured) func(credential int, url string) error{
		"CA": func(*secured) func(int, string) error {
			both := authority().Pool()
			both.AppendCertsFromPEM(next.PEM())
			configs := [2]*tls.Config{trusting(), trusting(func(c *tls.Config) { c.RootCAs = both })}
			return func(credential int, url string) error { return put(url, fitz.WithTLSConfig(configs[credential])) }
		},
		"pin": func(s *secured) func(int, string) error {
			first := issue(t, authority(), devcert.Leaf{Name: "first"})
			s.write(certPEM, first.Cert)
			s.write(keyPEM, first.Key)
			s.recheck()
			old := "fitzs://" + pin(first) + "@" + s.at(rawclient.TCP)
			urls := [2]string{old, old + ",fitzs://" + pin(pair) + "@" + s.at(rawclient.TCP)}
			if err := put(old); err != nil {
				t.Fatal(err)
			}
			return func(credential int, _ string) error { return put(urls[credential]) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := secure(t, "", untimed)
			r := underLoad(t, s, trust(s))
			r.switchClients()
			r.replace(s.path(certPEM), pair.Cert)
			r.replace(s.path(keyPEM), pair.Key)
			r.expectWithdrawn()
		})
	}
}

func TestRejectedFileIsReportedUntilItIsFixed(t *testing.T) {
	s := secure(t, "", `admin_token_file: "TOKEN_FILE"`)
	expectRejected := func(want float64) {
		t.Helper()
		for range 3 { // nothing uses the file
			s.recheck()
			one, all := metric(t, s.Broker, "fitz_reload_rejected", "admin_token"), metric(t, s.Broker, "fitz_reload_rejected")
			if one != want || all != want {
				t.Fatalf("fitz_reload_rejected is %v for the token and %v in all, want %v", one, all, want)
			}
		}
	}
	expectRejected(0)
	s.write(tokenFile, []byte("not a token"))
	expectRejected(1)
	s.write(tokenFile, []byte("next-token"))
	expectRejected(0)
	if err := os.Remove(s.path(tokenFile)); err != nil {
		t.Fatal(err)
	}
	expectRejected(1)
}
