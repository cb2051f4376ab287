package session

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"slices"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ticketPrefix begins every ticket. No JWT contains a colon (T-50).
const ticketPrefix = "fitz-ticket:"

// ticket lends the authority of a main session to the sessions that move its blocks (T-50 to T-52).
type ticket struct {
	text     string
	main     *Session
	sessions []*Session // that presented it and have not ended, oldest first; guarded by the hub's lock
}

// sessionsMax returns how many sessions may present the ticket. Over QUIC each transfer has its own (T-55).
func (t *ticket) sessionsMax() int {
	if t.main.conn.Transport() == transport.QUIC {
		return bounds.QUICStreamsMax
	}
	return bounds.TicketSessionsMax
}

// ticketKey is the hash by which the hub finds a ticket, so that the time of a look-up discloses
// nothing.
type ticketKey [sha256.Size]byte

// ticketing is a session's part in a ticket.
type ticketing struct {
	// ticket is the one that the session has issued or presented. Records execute one at a time,
	// and they alone set it.
	ticket *ticket
	// These belong to the session's lock.
	graceEnd clock.Instant // as GOAWAY announced it; 0 without one
	outlives clock.Instant // until when the session may stay after its main session; 0 while that is open
}

func isTicket(token []byte) bool { return bytes.HasPrefix(token, []byte(ticketPrefix)) }

// presentedTicket reports whether the session has its authority from another one.
func (s *Session) presentedTicket() bool {
	t := s.ticketing.ticket
	return t != nil && t.main != s
}

// movesBlocks reports whether a session that presented a ticket may send a request of that type.
func movesBlocks(typ wire.MessageType) bool {
	switch typ {
	case wire.TypeAttachmentCreate, wire.TypeAttachmentWrite, wire.TypeAttachmentRead, wire.TypeAttachmentDrop:
		return true
	default:
		return false
	}
}

// IssueTicket is part of peer.Session.
func (s *Session) IssueTicket() string {
	if s.ticketing.ticket == nil {
		t := &ticket{text: ticketPrefix + rand.Text(), main: s}
		s.ticketing.ticket = t
		s.hub.mu.Lock()
		s.hub.tickets[sha256.Sum256([]byte(t.text))] = t
		s.hub.mu.Unlock()
	}
	return s.ticketing.ticket.text
}

// redeem gives the session the authority of a ticket's main session (T-51). False: the session
// ends.
func (s *Session) redeem(text []byte, negotiates bool) bool {
	h := s.hub
	h.mu.Lock()
	t := h.tickets[sha256.Sum256(text)]
	var oldest *Session
	if t != nil {
		t.sessions = append(t.sessions, s)
		if len(t.sessions) > t.sessionsMax() {
			oldest = t.sessions[0]
			t.sessions = slices.Delete(t.sessions, 0, 1)
		}
	}
	h.mu.Unlock()
	if t == nil {
		h.auth.RefusalsTotal.WithLabelValues(string(auth.ReasonTicket)).Inc()
		return s.refuseToken(auth.ReasonTicket, negotiates)
	}
	if oldest != nil {
		oldest.Close(wire.CloseTicketReused)
	}
	s.ticketing.ticket = t
	s.lender.Store(t.main)
	if why := s.whyNotAllowed(); auth.Count(h.auth, why) != nil {
		return s.refuseToken(why, negotiates)
	}
	s.grant(t.main.access.Load())
	s.identity.Store(t.main.identity.Load())
	t.main.mu.Lock()
	subject := t.main.profile.subject
	t.main.mu.Unlock()
	s.remember(&s.profile.subject, subject)
	s.auditSignIn("ticket")
	s.conn.SetMaxMessage(int(h.limits.FrameRecvMax))
	return s.join()
}

// leaveTicket ends the ticket that the session has issued, or frees its slot in the one that it has
// presented (T-52). No record of the session executes any more.
func (s *Session) leaveTicket() {
	h, t := s.hub, s.ticketing.ticket
	if t == nil {
		return
	}
	h.mu.Lock()
	if t.main != s {
		t.sessions = slices.DeleteFunc(t.sessions, func(other *Session) bool { return other == s })
		h.mu.Unlock()
		return
	}
	delete(h.tickets, sha256.Sum256([]byte(t.text)))
	sessions := t.sessions
	t.sessions = nil
	h.mu.Unlock()

	s.mu.Lock()
	graceEnd := s.ticketing.graceEnd
	if s.why.name == wire.CloseAccessWithdrawn.Name { // a drain's grace does not prolong access
		graceEnd = 0
	}
	s.mu.Unlock()
	for _, second := range sessions {
		second.outliveUntil(graceEnd)
	}
}

// outliveUntil closes a session whose main session has ended: at the end of that one's grace, or at
// once if none is left.
func (s *Session) outliveUntil(graceEnd clock.Instant) {
	left := graceEnd.Sub(s.hub.clock.Now())
	if graceEnd == 0 || left <= 0 {
		s.Close(wire.CloseTicketEnded)
		return
	}
	s.SendAway(left)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ticketing.outlives = graceEnd
	s.wakeAtLocked(graceEnd)
}
