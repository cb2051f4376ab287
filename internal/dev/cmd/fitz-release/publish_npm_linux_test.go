package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/e2e/pty"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// mockNpmjs accepts an upload from a trusted publisher, or from a session with a second factor.
type mockNpmjs struct {
	url string

	mu      sync.Mutex
	members string   // of the organization, as JSON
	events  []string // uploads and logouts
}

// newMockNpmjs starts the mock, takes it for npm's public registry, and removes npm's credentials from the environment.
func newMockNpmjs(t *testing.T) *mockNpmjs {
	testtool.Require(t, "npm")
	m := &mockNpmjs{members: `{"ada": "owner"}`}
	m.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		m.mu.Lock()
		defer m.mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		m.answer(w, r)(w, r)
	})
	public := npmjs
	npmjs = strings.TrimPrefix(m.url, "http://")
	t.Cleanup(func() { npmjs = public })
	for _, name := range []string{"NPM_TOKEN", "NPM_ID_TOKEN", "ACTIONS_ID_TOKEN_REQUEST_URL"} {
		t.Setenv(name, "")
	}
	return m
}

func (m *mockNpmjs) answer(w http.ResponseWriter, r *http.Request) http.HandlerFunc {
	token, path := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), r.URL.Path
	switch {
	case path == "/-/v1/login":
		return reply(http.StatusOK, `{"loginUrl": "URL/browser", "doneUrl": "URL/logged-in"}`)
	case path == "/logged-in":
		return reply(http.StatusOK, `{"token": "session"}`)
	case path == "/confirmed":
		return reply(http.StatusOK, `{"token": "123456"}`)
	case path == "/-/whoami" && token == "session":
		return reply(http.StatusOK, `{"username": "ada"}`)
	case path == "/-/org/fitzwire/user":
		return reply(http.StatusOK, m.members)
	case strings.HasPrefix(path, "/-/npm/v1/oidc/token/exchange/package/") && (token == "all" || token == "broker" && strings.Contains(path, npmBroker)):
		return reply(http.StatusOK, `{"token": "trusted"}`)
	case r.Method == http.MethodPut && token == "session" && r.Header.Get("Npm-Otp") != "123456":
		w.Header().Set("Www-Authenticate", "OTP")
		return reply(http.StatusUnauthorized, `{"authUrl": "URL/browser", "doneUrl": "URL/confirmed"}`)
	case (r.Method == http.MethodPut || r.Method == http.MethodDelete) && (token == "session" || token == "trusted"):
		m.events = append(m.events, r.Method)
		return reply(http.StatusOK, "{}")
	}
	return reply(http.StatusNotFound, "{}")
}

// expect checks the uploads and logouts since the last call.
func (m *mockNpmjs) expect(t *testing.T, want ...string) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Equal(m.events, want) {
		t.Errorf("the registry got %q, want %q", m.events, want)
	}
	m.events = nil
}

// publishOnTerminal is like publish, with a terminal as the input and the output.
func (p publishing) publishOnTerminal(code int, flags, want string) {
	p.Helper()
	screen, terminal, err := pty.Open()
	must(p, err)
	stdin, shown := os.Stdin, make(chan []byte)
	os.Stdin = terminal
	defer func() { os.Stdin = stdin; _ = screen.Close() }()
	go func() {
		text, _ := io.ReadAll(screen) // fails when the terminal closes
		shown <- text
	}()
	got := run(p.Context(), append([]string{"publish", "--root", p.tree, "--dist", p.dist}, strings.Fields(flags)...), terminal, terminal)
	must(p, terminal.Close())
	if out := string(<-shown); got != code || !strings.Contains(out, want) {
		p.Fatalf("exit %d, want %d and %q:\n%s", got, code, want, out)
	}
}

func TestNpmLogsInOnATerminalAndAsksForTheSecondFactor(t *testing.T) {
	p, mock := newPublishing(t, targets[:1], standIns, sdkStandIns(t)), newMockNpmjs(t)
	flags := fmt.Sprintf("--targets %s --npm %s", targets[0], mock.url)
	p.publishOnTerminal(0, flags, mock.url+"/browser")
	mock.expect(t, "PUT", "PUT", "PUT", "DELETE")

	mock.mu.Lock()
	mock.members = `{"grace": "owner"}`
	mock.mu.Unlock()
	p.publishOnTerminal(1, flags, "ada may not publish under @fitzwire")
	t.Setenv("NPM_TOKEN", "session")
	p.publish(1, flags, "wants a second factor")
	mock.expect(t, "DELETE")
}

func TestNpmPublishesAsATrustedPublisher(t *testing.T) {
	p, mock := newPublishing(t, targets[:1], standIns, sdkStandIns(t)), newMockNpmjs(t)
	flags := fmt.Sprintf("--targets %s --npm %s", targets[0], mock.url)
	t.Setenv("GITLAB_CI", "true")
	t.Setenv("NPM_ID_TOKEN", "broker")
	p.publish(1, flags, "does not trust this job to publish @fitzwire/client")
	mock.expect(t)
	t.Setenv("NPM_ID_TOKEN", "all")
	p.publish(0, flags)
	mock.expect(t, "PUT", "PUT", "PUT")
}

func TestPrivateNpmRegistryNeedNotSupportWhoami(t *testing.T) {
	testtool.Require(t, "npm")
	p := newPublishing(t, targets[:1], standIns, sdkStandIns(t))
	t.Setenv("NPM_TOKEN", secret)
	p.publish(0, fmt.Sprintf("--dry-run --targets %s --npm %s", targets[0], serve(t, http.NotFound)), "left out: the check of NPM_TOKEN")
}
