package session

import (
	"log/slog"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Short is the session of one HTTP request. It has no reader of its own: the request's goroutine passes
// it messages, and must call End. Its connection is only written to.
//
// Its client sends no heartbeats, so it is never closed as idle.
type Short struct{ *Session }

// OpenShort registers a short session. entry is that of the HTTP connection, which keeps counting for the
// session's family until it closes or opens the next one.
func (h *Hub) OpenShort(conn transport.Conn, entry *transport.Entry, door Door) Short {
	door.short = true
	entry.Reuse()
	s, closed := h.register(conn, entry, door, h.clock.Now())
	if closed {
		s.Close(wire.CloseGoingAway)
	}
	return Short{s}
}

// Execute executes the records of one transport message, and writes their replies. It may overwrite the
// payload. False: the session ends.
func (s Short) Execute(payload []byte) bool {
	hooks{s.Session}.Received()
	open := s.take(payload)
	hooks{s.Session}.Waiting(false)
	return open
}

// Reason returns the name under which the logs and metrics have the session's end, or "" while it is open.
func (s Short) Reason() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.why.name
}

// served is the ordinary end of a short session. It does not count as a closed connection.
var served = ending{name: "served", abrupt: true, known: true}

// End drops what the domains keep for the session, and what is still queued.
func (s Short) End() {
	if t := s.door.urlToken; t != nil && t.expiry != nil {
		t.expiry.Stop()
	}
	s.end(served)
	s.conn.InterruptWrite() // also if it has ended for another reason, nobody reads any more
	s.endRead()
	s.finish()
	s.hub.remove(s.Session)
}

// IsShort is what peer.IsShort asks.
func (s *Session) IsShort() bool { return s.door.short }

// Fleeting reports whether the session is that of an HTTP request that has not waited for a second. Lists
// of clients leave it out.
func (s *Session) Fleeting() bool {
	return s.door.short && s.hub.clock.Now().Sub(s.accepted) < time.Second
}

// logsEnd reports whether the session's end gets a line. A line for each request would flood the log.
func (s *Session) logsEnd() bool {
	return !s.door.short || s.hub.log.Enabled(s.hub.context, slog.LevelDebug)
}
