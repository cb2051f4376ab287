package vault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/vault/vaulttest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func answering(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func redirecting(status int, to string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to+r.URL.Path, status) }
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// untouched returns the URL of a server without TLS that must get no request.
func untouched(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("a request for %s", r.URL) }))
	t.Cleanup(server.Close)
	return server.URL
}

func TestLastContentStaysInServiceWhileTheStoreFails(t *testing.T) {
	for want, fault := range map[string]func(*state){
		"503 for secret/data/fitz: Vault is sealed": func(s *state) { s.Sealed = true },
		"502 for secret/data/fitz: Bad Gateway":     func(s *state) { s.Instead = answering(502, "<p>"+secretValue) },
		"not the JSON of OpenBao":                   func(s *state) { s.Instead = answering(200, secretValue) },
		"lacks the expected data":                   func(s *state) { s.Instead = answering(200, "{}") },
		"answers 302":                               func(s *state) { s.Instead = redirecting(302, "") },
		"redirects more than once":                  func(s *state) { s.Instead = redirecting(307, "") },
		"cannot reach the store":                    func(s *state) { s.Instead = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) } },
	} {
		t.Run(want, func(t *testing.T) {
			h := newHarness(t, AuthAppRole, secretReference)
			h.pass(0)
			h.server.With(fault)
			h.pass(time.Minute + 3*time.Second)
			h.expectFailure(want)
			h.expectContent(secretReference, secretValue)
			h.server.With(func(s *state) { s.Sealed, s.Instead = false, nil })
			h.put(vaulttest.Object{"hmac": "next"})
			h.pass(4 * time.Second)
			h.expectFailure("")
			h.expectContent(secretReference, "next")
			if log := h.log.String(); strings.Count(log, "stays in service") != 1 || strings.Count(log, "answers again") != 1 {
				t.Errorf("log:\n%s", log)
			}
		})
	}
}

func TestSlowStoreTimesOut(t *testing.T) {
	h := newHarness(t, AuthToken, secretReference)
	h.options.Limits.VaultRequestMs = 100
	h.server.With(func(s *state) {
		s.Instead = func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			hanging(w, r)
		}
	})
	h.pass(0)
	h.expectFailure("within 100ms (vault_request_ms)")
}

func TestResponsesHaveALimit(t *testing.T) {
	h := newHarness(t, AuthToken, secretReference)
	const body = `{"data": {"hmac": "fits"}}`
	for extra, want := range []string{"", "larger than 1048576 bytes (vault_response_bytes_max)"} {
		h.server.With(func(s *state) {
			s.Instead = answering(200, body+strings.Repeat(" ", bounds.VaultResponseBytesMax-len(body)+extra))
		})
		h.pass(time.Minute)
		h.expectFailure(want)
		h.expectContent(secretReference, "fits")
	}
}

func TestStandbyMayRedirectToTheActiveNode(t *testing.T) {
	h := newHarness(t, AuthAppRole, secretReference)
	standby := httptest.NewTLSServer(redirecting(307, h.server.URL))
	defer standby.Close()
	h.useTLS()
	h.options.Config.Address = standby.URL + "/"
	h.pass(0)
	h.expectContent(secretReference, secretValue)
}

func TestRedirectCannotDropTLS(t *testing.T) {
	h := newHarness(t, AuthToken, secretReference)
	h.useTLS()
	h.server.With(func(s *state) { s.Instead = redirecting(307, untouched(t)) })
	h.pass(0)
	h.expectFailure("is not protected")
}

func TestEnvironmentNeitherRedirectsNorSkipsVerification(t *testing.T) {
	h := newHarness(t, AuthAppRole, secretReference)
	h.useTLS()
	other := untouched(t)
	for _, prefix := range []string{"VAULT_", "BAO_"} {
		for name, value := range map[string]string{
			"ADDR": other, "AGENT_ADDR": other, "PROXY_ADDR": other, "SKIP_VERIFY": "true", "CACERT": h.server.CAFile, "NAMESPACE": "other",
		} {
			t.Setenv(prefix+name, value)
		}
	}
	h.pass(0)
	h.expectContent(secretReference, secretValue)
	h.expectRequests("namespace=other", 0)
	h.options.Config.CAFile = ""
	if _, err := ReadOnce(t.Context(), h.options); err == nil || !strings.Contains(err.Error(), "failed to verify certificate") {
		t.Errorf("an unknown CA: %v", err)
	}
	h.expectRequests("login", 1)
}

func TestFieldsOfASecretChangeTogether(t *testing.T) {
	const cert, key, keys = "vault://kv/tls#cert", "vault://kv/tls#key", "vault://kv/tls#data"
	h := newHarness(t, AuthToken, cert, key, keys)
	h.server.With(func(s *state) {
		s.Secrets["kv/tls"] = vaulttest.Object{"cert": "c", "key": "k", "data": vaulttest.Object{"keys": []int{}}}
	})
	h.pass(0)
	h.expectRequests("kv/tls", 1)
	h.expectContent(keys, `{"keys":[]}`)
	h.server.With(func(s *state) { s.Secrets["kv/tls"] = vaulttest.Object{"cert": "next", "key": "its key", "data": ""} })
	h.pass(time.Minute)
	h.expectRequests("kv/tls", 2)
	h.expectContent(cert, "next")
	h.expectContent(key, "its key")
}

// follow returns the text of a reference as a consumer of that kind has it.
func (h *harness) follow(kind, reference string) *reload.Source[string] {
	options := reload.Options{Clock: h.clock, Every: time.Hour, Kind: kind, Remote: h.store}
	source, err := reload.Open(options, func(content [][]byte) (string, error) { return string(content[0]), nil }, 1<<10, reference)
	if err != nil {
		h.Fatal(err)
	}
	return source
}

func TestEachFieldBehavesLikeAFile(t *testing.T) {
	const tokensReference, secondReference = "vault://secret/data/fitz#tokens", "vault://secret/data/fitz#second"
	h := newHarness(t, AuthToken, secretReference, tokensReference, secondReference)
	h.options.Config.References[2].Optional = true
	h.put(vaulttest.Object{"hmac": secretValue, "tokens": "\ufeffann"})
	h.pass(0)
	hmac, tokens := h.follow(reload.KindHMACSecret, secretReference), h.follow(reload.KindAdminTokens, tokensReference)
	second := h.follow(reload.KindHMACSecret, secondReference)
	for _, step := range []struct {
		fields                  vaulttest.Object
		failure, tokens, second string
	}{
		{vaulttest.Object{"hmac": secretValue, "tokens": "\ufeffann"}, "", "ann", ""},
		{vaulttest.Object{"hmac": secretValue, "tokens": "", "second": "two"}, "", "", "two"},
		{vaulttest.Object{"hmac": nil, "tokens": "bob", "second": "two"}, `the field "hmac" is missing`, "bob", "two"},
		{nil, "404 for secret/data/fitz: nothing is there", "bob", ""},
		{vaulttest.Object{"hmac": secretValue, "tokens": "cy"}, "", "cy", ""},
	} {
		h.put(step.fields)
		h.pass(time.Minute)
		h.expectFailure(step.failure)
		if hmac.Get() != secretValue || tokens.Get() != step.tokens || second.Get() != step.second {
			t.Fatalf("%v gives %q, %q and %q", step.fields, hmac.Get(), tokens.Get(), second.Get())
		}
	}
}

func TestIssuersAreThoseThatCanSign(t *testing.T) {
	const reference = "vault://pki/issuers"
	h := newHarness(t, AuthToken, reference)
	h.server.With(func(s *state) {
		s.Issuers = map[string]vaulttest.Object{
			"a": {"certificate": "old", "key_id": "1"}, "b": {"certificate": "new", "key_id": "2"},
			"c": {"certificate": "imported"}, "d": {"certificate": "revoked", "key_id": "3", "revoked": true},
		}
		for len(s.Issuers) < bounds.VaultIssuersMax {
			s.Issuers[fmt.Sprint(len(s.Issuers))] = vaulttest.Object{}
		}
	})
	h.pass(0)
	h.expectContent(reference, "old\nnew\n")
	h.server.With(func(s *state) { s.Issuers["more"] = vaulttest.Object{} })
	h.pass(time.Minute)
	h.expectFailure("vault_issuers_max")
}

// asleep waits until the tasks of the sign-in and of one source sleep.
func (h *harness) asleep() {
	for h.clock.Pending() < 2 {
		runtime.Gosched()
	}
}

func TestStartWaitsAndSaysWhyAndThenPushesChanges(t *testing.T) {
	h := newHarness(t, AuthAppRole, secretReference)
	h.server.With(func(s *state) { s.Sealed = true })
	opened := make(chan *Store)
	go func() {
		store, _ := Open(t.Context(), h.options)
		opened <- store
	}()
	h.asleep()
	if log := h.log.String(); !strings.Contains(log, "waiting for the secret store") || !strings.Contains(log, "Vault is sealed") {
		t.Errorf("log:\n%s", log)
	}
	h.server.With(func(s *state) { s.Sealed = false })
	h.clock.Advance(pauseMin)
	h.store = <-opened
	defer h.store.Close()

	options := reload.Options{Clock: h.clock, Every: time.Hour, Kind: reload.KindHMACSecret, Remote: h.store}
	secret, err := reload.Open(options, func(content [][]byte) (string, error) { return string(content[0]), nil }, 100, secretReference)
	if err != nil {
		t.Fatal(err)
	}
	h.asleep()
	h.put(vaulttest.Object{"hmac": "next"})
	for range 100 { // JWTs that do not verify cause one early round
		secret.Try(func(string) bool { return false })
	}
	h.expectRequests(secretPath, 1)
	h.clock.Advance(hurryPause)
	for secret.Get() != "next" {
		runtime.Gosched()
	}
	h.expectRequests(secretPath, 2)
}

func TestStartIsCancelledWhileTheStoreHangs(t *testing.T) {
	h := newHarness(t, AuthAppRole, secretReference)
	h.options.Limits.VaultRequestMs = time.Hour.Milliseconds()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	h.server.With(func(s *state) {
		s.Instead = func(w http.ResponseWriter, r *http.Request) {
			cancel()
			hanging(w, r)
		}
	})
	if _, err := Open(ctx, h.options); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

func TestInvalidSecretFailsUntilItIsReplaced(t *testing.T) {
	h := newHarness(t, AuthToken, secretReference)
	h.pass(0)
	options := reload.Options{Clock: h.clock, Every: time.Hour, Kind: reload.KindHMACSecret, Remote: h.store}
	secret, err := reload.Open(options, func(content [][]byte) (string, error) { return string(content[0]), nil }, 100, secretReference)
	if err != nil {
		t.Fatal(err)
	}
	h.put(vaulttest.Object{"hmac": strings.Repeat("x", 101)})
	h.pass(5 * time.Minute)
	h.expectFailure("rejected")
	if secret.Get() != secretValue {
		t.Error("the previous secret is not in service")
	}
	h.put(vaulttest.Object{"hmac": "next"})
	h.pass(time.Minute)
	h.expectFailure("")
	if secret.Get() != "next" {
		t.Error("the next secret is not in service")
	}
}

func TestPathWithoutDataGetsAHint(t *testing.T) {
	h := newHarness(t, AuthToken, "vault://secret/fitz#hmac")
	h.server.With(func(s *state) { s.Instead = answering(404, `{"errors": []}`) })
	h.pass(0)
	h.expectFailure("has data/ after its mount")
}
