package session_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// sessionOf returns the session of a client, as a domain sees it.
func (w *world) sessionOf(c *rawclient.Client) (s peer.Session) {
	w.domain.onQuery = func(asker peer.Session, _ peer.Call) { s = asker }
	c.Send(query(w.t))
	c.Expect(0, wire.TypeLeaseQuery)
	synctest.Wait()
	w.domain.onQuery = nil
	return s
}

// W-80, W-81: whatever the limits, replies that come late and all at once do not cut a client. They stop the reading of its requests.
func TestLateRepliesHaveNoBudget(t *testing.T) {
	const held, size = 60, 1000
	limits := func(l *bounds.Limits) {
		l.SessionReadPauseFrames, l.SessionAnswerFramesMax = 4, 8
		l.SessionReadPauseBytes, l.SessionAnswerBytesMax = 4*size, 8*size
	}
	run(t, limits, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		client := dial()
		s := w.sessionOf(client)
		var calls []peer.Call
		for i := range uint64(held) {
			call := s.Hold(peer.Call{Type: wire.TypeQueueReserve, Label: i % 2 * i})
			if i%3 == 0 {
				call = s.Park(call)
			}
			calls = append(calls, call)
		}
		for _, call := range calls {
			if !s.Reply(call, make([]byte, size)) {
				t.Fatalf("the session has ended at the reply of %+v", call)
			}
		}
		go client.Send(query(t))
		synctest.Wait()
		if w.domain.calls != 1 || !s.Congested() {
			t.Error("a request was executed for a client that does not read")
		}
		for _, call := range calls {
			client.Expect(call.Label, wire.TypeQueueReserve)
		}
		client.Expect(0, wire.TypeLeaseQuery)
	})
}

// W-84: resumed work runs in order beside the requests of its session, and does not outlive it.
func TestResume(t *testing.T) {
	run(t, nil, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		client := dial()
		s := w.sessionOf(client)
		var done []int
		step := make(chan struct{})
		for i := range 4 {
			s.Resume(func() {
				<-step
				done = append(done, i)
			})
		}
		step <- struct{}{}
		step <- struct{}{}
		client.Send(query(t))
		client.Expect(0, wire.TypeLeaseQuery)
		synctest.Wait()
		if _, _, quiet := w.hub.Look(); quiet {
			t.Error("a session at work is quiet")
		}
		_ = client.Conn.Close()
		synctest.Wait()
		if w.hub.Len() != 1 || w.domain.closedSessions() != 1 {
			t.Errorf("while work runs: %d sessions, %d dropped by the domains", w.hub.Len(), w.domain.closedSessions())
		}
		close(step)
		synctest.Wait()
		s.Resume(func() { t.Error("work of a session that has ended") })
		synctest.Wait()
		if !slices.Equal(done, []int{0, 1, 2}) || w.hub.Len() != 0 {
			t.Errorf("done %v, %d sessions", done, w.hub.Len())
		}
	})
}
