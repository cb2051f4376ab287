package e2e_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// withdrawalLimit is how soon the manual says that a session ends.
const withdrawalLimit = 15 * time.Second

const patient = "limits: {session_idle_ms: 1h, heartbeat_ms: 10m}"

// pass advances the broker's clock in steps, so that every periodic check runs. It waits for the broker after each
// step, or a closing session's time for its last writes could end before it has written its close frame.
func (s *secured) pass(d time.Duration) {
	for ; d > 0; d -= time.Second {
		s.clock.Advance(time.Second)
		if err := s.Settle(s.tb.Context()); err != nil {
			s.tb.Fatal(err)
		}
	}
}

func (s *secured) signed(secret string) []byte {
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: "worker", Audience: []string{"fitz"}, Expires: s.clock.Wall().Add(time.Hour), Family: "dev",
		Permissions: []string{"kv://**"},
	})
	if err != nil {
		s.tb.Fatal(err)
	}
	return []byte(token)
}

// signIn opens a negotiated WebSocket session that asks for more capabilities.
func (s *secured) signIn(config *tls.Config, token []byte, more wire.Capabilities) *rawclient.Client {
	c, _ := s.dial(rawclient.WebSocket, config)
	hello := &wire.ClientHello{}
	hello.SetCapabilities(wire.CapLifecycle | more)
	c.Send(rawclient.Record(wire.TypeConnect, token), rawclient.Encode(s.tb, wire.TypeClientHello, hello))
	c.Expect(0, wire.TypeServerHello)
	c.Sync(1)
	return c
}

func withSecretFile(t *testing.T, more ...string) (s, keys *secured) {
	keys = &secured{tb: t, dir: t.TempDir(), stamp: time.Unix(1_600_000_000, 0)}
	keys.write("secret", []byte(tokenSecret))
	more = append(more, "family_map: {dev: 1}", fmt.Sprintf("hmac_secret_file: %q", keys.path("secret")), patient)
	return secure(t, "", more...), keys
}

func TestWithdrawnAccessEndsSessions(t *testing.T) {
	const newSecret = tokenSecret + ", replaced"

	t.Run("replaced secret", func(t *testing.T) {
		s, keys := withSecretFile(t)
		released := s.signIn(trusting(), s.signed(tokenSecret), 0)
		silent := s.signIn(trusting(), s.signed(tokenSecret), wire.CapTokenRefresh)
		refreshing := s.signIn(trusting(), s.signed(tokenSecret), wire.CapTokenRefresh)
		keys.write("secret", []byte(newSecret))
		s.pass(10 * time.Second)
		released.ExpectClose(wire.CloseAccessWithdrawn)
		refreshing.Expect(0, wire.TypeTokenNeeded)
		refreshing.Send(rawclient.Record(wire.TypeNewToken, s.signed(newSecret)))
		refreshing.Sync(2)
		s.pass(withdrawalLimit - 10*time.Second)
		silent.Expect(0, wire.TypeTokenNeeded)
		silent.Expect(0, wire.TypeTokenNeeded)
		silent.ExpectClose(wire.CloseAccessWithdrawn)
		refreshing.Sync(3)
	})

	t.Run("with the setting off", func(t *testing.T) {
		s, keys := withSecretFile(t, "recheck_access: false")
		c := s.signIn(trusting(), s.signed(tokenSecret), wire.CapTokenRefresh)
		keys.write("secret", []byte(newSecret))
		s.pass(2 * withdrawalLimit)
		c.Sync(2)
	})

	for name, test := range map[string]struct {
		table string
		ends  bool
	}{
		"removed principal": {"principals: []", true},
		"narrower row":      {"principals: [{key: 'KEY', family: 2, permissions: ['kv://acme/**#read']}]", true},
		"other family":      {"principals: [{key: 'KEY', family: 1, permissions: ['kv://acme/**']}]", true},
		"wider row":         {"principals: [{key: 'KEY', family: 2, permissions: ['kv://**']}]", false},
		"invalid table":     {"principals: [", false},
	} {
		t.Run(name, func(t *testing.T) {
			certificate, key := clientKey(t, authority())
			s, table := withTable(t, fmt.Sprintf("key: %q", key), "", patient)
			c := s.signIn(trusting(func(c *tls.Config) { c.Certificates = []tls.Certificate{certificate} }), nil, wire.CapTokenRefresh)
			table.stamp = s.stamp
			table.write(tableFile, []byte(strings.ReplaceAll(test.table, "KEY", key)))
			if test.ends {
				s.pass(10 * time.Second) // and no longer, because a close that is unread for close_unread_ms becomes a reset
				c.ExpectClose(wire.CloseAccessWithdrawn)
			} else {
				s.pass(withdrawalLimit)
				c.Sync(2)
			}
		})
	}
}

// A program learns why its session is about to end, and the error does not show its JWT.
func TestFailedRefreshIsReported(t *testing.T) {
	s, _ := withSecretFile(t)
	token, events := string(s.signed(tokenSecret)), make(chan fitz.Event, 16)
	var asked atomic.Bool
	source := func(context.Context) (string, error) {
		if asked.Swap(true) {
			return "", errors.New("cannot renew " + token)
		}
		return token, nil
	}
	c, err := fitz.Connect(t.Context(), s.urls()[0], fitz.WithTLSConfig(trusting()), fitz.WithTokenSource(source),
		fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventTokenRefreshFailed {
				events <- e
			}
		}}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, _, err := c.KV().Get(t.Context(), "kv://r/a/k", "key"); err != nil { // the broker has read CLIENT_HELLO
		t.Fatal(err)
	}
	s.pass(time.Hour - time.Minute)
	e := <-events
	if text := fmt.Sprint(e.Err); !strings.Contains(text, "cannot renew") || strings.Contains(text, token) {
		t.Error(text)
	}
}
