package session

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A session lasts only as long as it would be admitted again, unless recheck_access is off. The broker
// asks for a new JWT in time, so that no SDK has to read one or keep a timer.

// credential is what a session was admitted with. A new JWT replaces the whole of it.
type credential struct {
	auth.Admission
	token   []byte
	askFrom time.Time // zero without a JWT

	// These belong to the session's lock.
	version uint64        // of the gate, at the last check that it passed
	endsAt  clock.Instant // when the grace is over; 0 while it is valid
	nextAsk clock.Instant
	asked   bool   // a NEW_TOKEN may be sent
	problem string // why the last NEW_TOKEN was rejected
}

// startRechecks has a session checked every access_check_ms until it ends.
func (h *Hub) startRechecks(s *Session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sessions[s.incarnation] == s {
		h.rechecked[s] = struct{}{}
		h.scheduleRecheck()
	}
}

// scheduleRecheck sets the timer of the next round, if one is needed and none is set. The hub's lock is held.
func (h *Hub) scheduleRecheck() {
	if h.recheck == nil && !h.closed && len(h.rechecked) > 0 {
		h.recheck = h.clock.AfterFunc(milliseconds(bounds.AccessCheckMs), h.recheckSessions)
	}
}

// recheckSessions is one round of checks.
func (h *Hub) recheckSessions() {
	h.mu.Lock()
	due := slices.AppendSeq(make([]*Session, 0, len(h.rechecked)), maps.Keys(h.rechecked))
	h.mu.Unlock()
	versions := map[auth.Gate]uint64{}
	for _, s := range due {
		s.recheck(versions)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recheck = nil
	h.scheduleRecheck()
}

// versionOf returns the version of a gate, if sessions will be checked against it.
func (h *Hub) versionOf(gate auth.Gate) uint64 {
	if !h.recheckAccess {
		return 0
	}
	return gate.Version()
}

// keepCredential stores what later checks need. token points into the receive buffer.
func (s *Session) keepCredential(admission auth.Admission, token []byte, version uint64) {
	if !s.hub.recheckAccess {
		return
	}
	c := &credential{Admission: admission, version: version}
	if !admission.Expires.IsZero() {
		ahead := min(milliseconds(bounds.TokenRefreshAheadMs), admission.Expires.Sub(s.hub.clock.Wall())/2)
		c.token, c.askFrom = bytes.Clone(token), admission.Expires.Add(-ahead)
	}
	s.mu.Lock()
	s.credential = c
	s.mu.Unlock()
	s.hub.startRechecks(s)
}

// recheck ends the session, or asks it for a new JWT, if that is due. versions caches those of the gates.
func (s *Session) recheck(versions map[auth.Gate]uint64) {
	if valid := s.door.Admin.Valid; valid != nil && !valid() {
		s.end(withdrawn(reasonAdminToken))
		return
	}
	s.mu.Lock()
	c := s.credential
	s.mu.Unlock()
	if c == nil {
		return
	}
	gate := s.door.gate()
	version, known := versions[gate]
	if !known {
		version = gate.Version()
		versions[gate] = version
	}
	why := s.whyNotAdmitted(c, version)
	if message := s.applyCheck(c, version, why); message != nil {
		s.sendControl(wire.TypeTokenNeeded, message)
	}
}

// reasonNarrowed is why a session ends whose client is still admitted, but with less.
const reasonNarrowed auth.Reason = "permissions withdrawn"

// reasonAdminToken is why a session of the live page ends whose admin token is gone or has changed
//
const reasonAdminToken auth.Reason = "admin token withdrawn"

// whyNotAdmitted returns "" while the credential gives the session its permissions. It verifies a signature only
// after a reload, and without the session's lock.
func (s *Session) whyNotAdmitted(c *credential, version uint64) auth.Reason {
	if c.token != nil && !s.hub.clock.Wall().Before(c.Expires) {
		return auth.ReasonExpired
	}
	s.mu.Lock()
	unchanged := c.version == version
	s.mu.Unlock()
	if unchanged {
		return ""
	}
	now, why := s.door.gate().Check(s.proved(), c.token)
	if why == "" && !now.Access.Covers(c.Access) {
		return reasonNarrowed
	}
	return why
}

// applyCheck acts on the result of a check, and returns the TOKEN_NEEDED to send, if any.
func (s *Session) applyCheck(c *credential, version uint64, why auth.Reason) *wire.TokenNeeded {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.credential != c {
		return nil // a new JWT has arrived meanwhile
	}
	now, refreshes := s.hub.clock.Now(), c.token != nil && s.Wants(wire.CapTokenRefresh)
	switch {
	case why == "":
		c.version, c.endsAt = version, 0
	case !refreshes || c.endsAt != 0 && now >= c.endsAt:
		s.endLocked(withdrawn(why))
		return nil
	case c.endsAt == 0:
		c.endsAt, c.nextAsk = now.Add(milliseconds(bounds.TokenGraceMs)), now
	}
	if !refreshes || now < c.nextAsk || why == "" && s.hub.clock.Wall().Before(c.askFrom) {
		return nil
	}
	c.asked, c.nextAsk = true, now.Add(milliseconds(bounds.TokenRefreshPauseMs))
	return &wire.TokenNeeded{Reason: c.problem}
}

func withdrawn(why auth.Reason) ending {
	end := because(wire.CloseAccessWithdrawn)
	end.detail = string(why)
	return end
}

// refreshToken is NEW_TOKEN. False: the session ends.
func (s *Session) refreshToken(value []byte) bool {
	var message wire.NewTokenView
	if mistake := message.DecodeValueWithin(value, &s.hub.limits); codec.Malformed(mistake) {
		return s.refuse(wire.CloseBadControlRecord)
	} else if mistake != nil {
		return s.refuseToken(auth.ReasonTokenTooLong, false)
	}
	c := s.takeRequestForToken()
	if c == nil {
		s.hub.droppedRecord()
		return true
	}
	gate := s.door.gate()
	version := gate.Version()
	admission, why := gate.Check(s.proved(), message.Token)
	if why == "" && s.hub.revoked(claimsOf(admission)) {
		why = auth.ReasonRevoked
	}
	problem, same := c.problemWith(admission, why), bytes.Equal(message.Token, c.token)
	if problem != "" {
		s.Audit(audit.Rejection, "listener", s.door.Name, "with", "refresh", "reason",
			cmp.Or(string(why), "another identity"))
	}
	// Many token sources return a cached JWT for a while, which is a problem only shortly before it expires.
	if problem == "" && same && c.Expires.Sub(s.hub.clock.Wall()) <= milliseconds(bounds.TokenRefreshWarningMs) {
		problem = "the client has no new JWT, and its current one is about to expire"
	}
	if problem != "" || same {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.problem = problem
		return true
	}
	if !admission.Access.Covers(c.Access) {
		// A close has no reason on TCP, so the client learns it here.
		s.sendControl(wire.TypeTokenNeeded, &wire.TokenNeeded{Reason: "the new token lacks a permission of the session"})
		s.end(withdrawn(reasonNarrowed))
		return false
	}
	s.claims.Store(claimsOf(admission))
	if s.hub.revoked(s.claims.Load()) { // revoked since the check above
		s.end(withdrawn(auth.ReasonRevoked))
		return false
	}
	s.grant(admission.Access)
	s.keepCredential(admission, message.Token, version)
	s.auditSignIn("refresh")
	return true
}

// takeRequestForToken returns the credential if TOKEN_NEEDED has been sent since the last NEW_TOKEN.
func (s *Session) takeRequestForToken() *credential {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.credential
	if c == nil || !c.asked {
		return nil
	}
	c.asked = false
	return c
}

// problemWith returns why a checked JWT cannot replace the credential, in words for the client, or "".
func (c *credential) problemWith(admission auth.Admission, why auth.Reason) string {
	switch {
	case why != "":
		_, text := disclosed(why)
		return text
	case admission.Identity != c.Identity || admission.Access.Family() != c.Access.Family():
		return "a new token must have the tenant (family), issuer and subject of the session"
	}
	return ""
}
