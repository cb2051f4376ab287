package fitz

import (
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// announceClosing sends CLOSING, so that the end of the session frees the jobs that Receive has taken in it, and waits
// for the reply at most until late. If that fails, the jobs stay reserved as after a lost connection.
func (q *QueueClient) announceClosing(late <-chan struct{}) {
	s := q.engine.live()
	if !q.received.Load() || s == nil {
		return
	}
	r := &request{typ: sdk.QueueClosingOperation.Type, answer: make(chan answer, 1)}
	s.mu.Lock()
	sent := s.goaway == 0 && s.post(r) == nil // it needs no slot, which the calls of a busy program may all hold
	s.mu.Unlock()
	if sent {
		select {
		case <-r.answer:
		case <-late:
		}
	}
}
