package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/devtoken"
)

const jwtLife = 8 // seconds

// expiringSite returns a site whose commands have a fixed JWT, and a function that lets seconds pass for its broker.
func expiringSite(t *testing.T, permissions ...string) (s *site, pass func(seconds int)) {
	now := time.Now().Truncate(time.Second)
	moved := clock.NewManual(now)
	c := brokerConfig(t, "--auth", "token", "--hmac-secret-file", secretFile(t, tokenSecret), "--family", "dev=1")
	b, err := broker.Start(t.Context(), c, broker.WithClock(moved))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	token, err := devtoken.Mint([]byte(tokenSecret), devtoken.Claims{
		Subject: "worker", Audience: []string{"fitz"}, Expires: now.Add(jwtLife * time.Second), Family: "dev", Permissions: permissions,
	})
	if err != nil {
		t.Fatal(err)
	}
	s = siteOf(t, b)
	s.environ = []string{fitz.EnvToken + "=" + token}
	return s, func(seconds int) {
		for range seconds {
			if err := b.Settle(t.Context()); err != nil { // its next timer is set
				t.Fatal(err)
			}
			moved.Advance(time.Second)
		}
	}
}

func TestCommandsExitWhenTheirFixedJWTHasExpired(t *testing.T) {
	t.Parallel()
	const expired = "auth.rejected"
	for _, c := range []struct {
		line, ready string
		code        int
		last        string // part of the last message
	}{
		{"lease acquire lease://r/a/k --ttl 1h", "", exitLost, "lost lease://r/a/k: disconnected"},
		{"kv hold kv://r/a/k leader --ttl 1h", "", exitLost, "leader: the JWT has expired"},
		{"queue work queue://r/a/k -- cat", "fitz: serving", exitUnavailable, expired},
		{"rpc serve rpc://r/a -- cat", "fitz: serving", exitUnavailable, expired},
		{"schedule watch schedule://r/** -- cat", "fitz: subscribed", exitUnavailable, expired},
		{"notice sub notice://r/**", "fitz: subscribed", exitUnavailable, expired},
		{"kv watch kv://r/a/k", "fitz: subscribed", exitUnavailable, expired},
		{"lease watch lease://r/** --json", "", exitUnavailable, expired},
		{"stream read stream://r/a/k --follow --from end", "fitz: reading", exitUnavailable, expired},
	} {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			s, pass := expiringSite(t, "lease://**", "kv://**", "queue://**", "rpc://**", "schedule://**", "notice://**", "stream://**")
			f := s.start(c.line)
			if c.ready == "" {
				f.line("")
			} else {
				f.messages.line(c.ready)
			}
			pass(2 * jwtLife)
			f.end(c.code)
			messages := f.messages.rest()
			t.Log(strings.Join(messages, "\n"))
			if all := strings.Join(messages, "\n"); strings.Contains(all, "trying again") || strings.Contains(all, "the client is closed") {
				t.Error("the rejection is reported twice")
			}
			if c.code == exitLost { // a loss is reported at once, so it can overtake the client's warnings
				messages = slices.DeleteFunc(messages, func(line string) bool { return strings.Contains(line, " WARN ") })
			}
			if len(messages) == 0 || !strings.Contains(messages[len(messages)-1], c.last) {
				t.Errorf("the last message lacks %q", c.last)
			}
		})
	}
}

func TestDeniedNoticeIsReportedOnce(t *testing.T) {
	t.Parallel()
	s, _ := expiringSite(t, "kv://**")
	f := s.start("notice pub notice://r/a hello")
	f.end(exitFailure)
	if got := f.messages.rest(); len(got) != 1 || !strings.Contains(got[0], "notice.unauthorized") {
		t.Errorf("%q", got)
	}
}
