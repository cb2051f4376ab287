package session_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// present opens a negotiated session with a token or a ticket.
func present(c *rawclient.Client, credential string) *rawclient.Client {
	c.Send(connect(credential))
	c.Expect(0, wire.TypeServerHello)
	c.Negotiate()
	c.Sync(1)
	return c
}

// issue opens a main session of the family ops, and returns both its ends and its ticket.
func (w *world) issue(c *rawclient.Client) (main *session.Session, ticket string) {
	w.domain.onQuery = func(s peer.Session, _ peer.Call) { main, ticket = s.(*session.Session), s.IssueTicket() }
	present(c, token(w.t, "ops", "lease://**")).Send(query(w.t))
	c.Expect(0, wire.TypeLeaseQuery)
	return main, ticket
}

// T-52
func TestTicketEndsWithItsSession(t *testing.T) {
	withTokens(t, nil, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		main := dial()
		_, ticket := w.issue(main)
		second := present(dial(), ticket)
		_ = main.Conn.Close()
		second.ExpectClose(wire.CloseTicketEnded)
		late := dial()
		late.Send(connect(ticket))
		late.ExpectClose(failed(auth.ReasonTicket))
	})
}

//
func TestDrainDoesNotProlongATicketWhoseTokenExpires(t *testing.T) {
	withTokens(t, nil, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		main := dial()
		issuer, ticket := w.issue(main)
		second := present(dial(), ticket)
		for label := range uint64(5) { // until 10 s before the expiry
			time.Sleep(10 * time.Second)
			main.Sync(2 + label)
			second.Sync(2 + label)
		}
		issuer.SendAway(time.Minute)
		second.ExpectClose(wire.CloseTicketEnded) // without GOAWAY
	})
}

// T-52: lost sessions that the broker still counts do not lock their client out.
func TestNewestSessionsKeepATicket(t *testing.T) {
	withTokens(t, nil, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		_, ticket := w.issue(dial())
		oldest := present(dial(), ticket)
		for range 2 * bounds.TicketSessionsMax { // those that have ended do not count
			_ = present(dial(), ticket).Conn.Close()
			synctest.Wait()
		}
		next := present(dial(), ticket)
		for range bounds.TicketSessionsMax - 2 {
			present(dial(), ticket)
		}
		oldest.Sync(2)
		present(dial(), ticket)
		oldest.ExpectClose(wire.CloseTicketReused)
		next.Sync(2)
	})
}

// T-52
func TestTransfersOutlastTheirMainSessionUntilItsGraceEnds(t *testing.T) {
	const grace = 3 * time.Second
	for name, warn := range map[string]func(*world, *session.Session){
		"the broker drains": func(w *world, _ *session.Session) {
			w.group.Go(func() { w.hub.Drain(context.Background(), session.Shutdown) })
		},
		"the main session's node shuts down": func(_ *world, main *session.Session) { main.SendAway(grace) },
	} {
		t.Run(name, func(t *testing.T) {
			change := func(l *bounds.Limits) { l.DrainGraceMs = grace.Milliseconds() }
			withTokens(t, change, func(t *testing.T, w *world, dial func() *rawclient.Client) {
				main := dial()
				issuer, ticket := w.issue(main)
				second := present(dial(), ticket)
				start := time.Now()
				warn(w, issuer)
				main.Expect(0, wire.TypeGoaway)
				_ = main.Conn.Close()
				second.Expect(0, wire.TypeGoaway)
				time.Sleep(grace - time.Millisecond)
				second.Sync(2)
				second.ExpectClose(wire.CloseGoingAway)
				if took := time.Since(start); took < grace || took > grace+time.Second {
					t.Errorf("closed after %v", took)
				}
			})
		})
	}
}

// T-51: an anonymous listener checks a ticket too, and gives its session the ticket's family and
// identity.
func TestTicketOnAnAnonymousListener(t *testing.T) {
	withTokens(t, nil, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		_, ticket := w.issue(dial())
		w.authority = nil
		present(dial(), ticket)
		for _, s := range w.hub.After(0) {
			if item := s.Describe(); item.Family != 2 || item.Identity != "someone" {
				t.Errorf("session %+v", item)
			}
		}
		if n := w.hub.Connections(2); n != 2 {
			t.Errorf("%d connections are counted", n)
		}
		wrong := dial()
		wrong.Send(connect(strings.ToLower(ticket)))
		wrong.ExpectClose(failed(auth.ReasonTicket))
	})
}
