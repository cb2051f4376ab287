package vault

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/vault/vaulttest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	secretPath      = "secret/data/fitz"
	secretReference = "vault://secret/data/fitz#hmac"
	secretValue     = "value-that-is-secret"
	certReference   = "vault://pki/sign/fitz?common_name=fitz.example.com&alt_names=a.example.com,b.example.com&ip_sans=127.0.0.1"
)

type state = vaulttest.State

// harness runs the rounds of a store's sources itself, on a manual clock.
type harness struct {
	*testing.T
	clock   *clock.Manual
	server  *vaulttest.Server
	options Options
	store   *Store
	log     bytes.Buffer
	due     map[*source]clock.Instant
}

// newHarness also checks at the end that no secret was logged.
func newHarness(t *testing.T, auth string, references ...string) *harness {
	h := &harness{T: t, clock: clock.NewManual(time.Now().Truncate(time.Second)), due: map[*source]clock.Instant{}}
	h.server = vaulttest.Start(t, h.clock.Wall)
	h.put(vaulttest.Object{"hmac": secretValue})
	h.options = Options{
		Limits: bounds.Default(), Clock: h.clock, Log: slog.New(slog.NewTextHandler(&h.log, nil)),
		Config: Config{Address: h.server.PlainURL, Auth: auth, Role: vaulttest.Role, CredentialFile: h.server.CredentialFile},
	}
	for _, text := range references {
		r, err := ParseReference(text)
		if err != nil {
			t.Fatal(err)
		}
		h.options.Config.References = append(h.options.Config.References, r)
	}
	t.Cleanup(func() {
		if log := h.log.String(); strings.Contains(log, "that-is-secret") || strings.Contains(log, "PRIVATE") {
			t.Errorf("the log has a secret:\n%s", log)
		}
	})
	return h
}

func (h *harness) useTLS() {
	h.options.Config.Address, h.options.Config.CAFile = h.server.URL, h.server.CAFile
}

func (h *harness) put(fields vaulttest.Object) {
	h.server.With(func(s *state) { s.Secrets[secretPath] = fields })
}

func (h *harness) write(file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		h.Fatal(err)
	}
}

// pass runs the rounds that are due now and within d.
func (h *harness) pass(d time.Duration) {
	h.Helper()
	if h.store == nil {
		var err error
		if h.store, err = newStore(h.options); err != nil {
			h.Fatal(err)
		}
	}
	for end := h.clock.Now().Add(d); ; h.clock.Advance(time.Second) {
		for _, s := range h.store.sources {
			if now := h.clock.Now(); now >= h.due[s] {
				h.due[s] = now.Add(s.round(h.Context()))
			}
		}
		if h.clock.Now() >= end {
			return
		}
	}
}

// expectFailure checks why the last source fails. An empty want means that no source does.
func (h *harness) expectFailure(want string) {
	h.Helper()
	all := h.store.Statuses()
	if got := all[len(all)-1].Failure; want != "" && (got == nil || !strings.Contains(got.Error(), want)) {
		h.Fatalf("failure %v, want %q", got, want)
	}
	for _, s := range all {
		if want == "" && s.Failure != nil {
			h.Fatalf("%s: %v", s.Source, s.Failure)
		}
	}
}

func (h *harness) expectContent(reference, want string) {
	h.Helper()
	if got, _ := h.store.Content(reference); got != want {
		h.Fatalf("%s is %q, want %q\n%s", reference, got, want, &h.log)
	}
}

func (h *harness) expectRequests(text string, want int) {
	h.Helper()
	if got := h.server.Count(text); got != want {
		h.Fatalf("%d requests with %q, want %d", got, text, want)
	}
}

func (h *harness) certificate() tls.Certificate {
	h.Helper()
	text, _ := h.store.Content(certReference)
	pair, err := tls.X509KeyPair([]byte(text), []byte(text))
	if err != nil {
		h.Fatalf("%v\n%s", err, &h.log)
	}
	return pair
}
