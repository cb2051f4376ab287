package session

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file has what differs in the authentication of a short session, whose client signs in with every request.

// urlToken is the state of a JWT that was part of a URL. It belongs to the request's goroutine.
type urlToken struct {
	expiry clock.Timer // nil until the JWT is admitted
}

// ExpectURLToken says that the JWT of the coming CONNECT was part of a URL, which proxies and browsers record. It must
// then be of little use to a finder: it can only read, it expires soon, and the session ends with it.
func (s Short) ExpectURLToken() { s.door.urlToken = &urlToken{} }

// checkCredential asks the gate about a CONNECT. For a short session, the gate's earlier answer may stand in.
func (s *Session) checkCredential(gate auth.Gate, token []byte) (auth.Admission, auth.Reason) {
	if !s.door.short {
		return gate.Check(s.proved(), token)
	}
	now := s.hub.clock.Wall()
	admission, why := s.hub.verified.Check(gate, s.proved(), token, now)
	if why != "" || s.door.urlToken == nil {
		return admission, why
	}
	left := admission.Expires.Sub(now)
	if admission.Expires.IsZero() || left > milliseconds(bounds.HTTPQueryTokenMsMax) || !admission.Access.OnlyReads() {
		return admission, auth.ReasonUnfitForURL
	}
	s.door.urlToken.expiry = s.hub.clock.AfterFunc(left, func() { s.end(withdrawn(auth.ReasonExpired)) })
	return admission, ""
}

// signsInAnew reports whether a CONNECT is the first of its connection with that credential, and notes it.
func (s *Session) signsInAnew(admission auth.Admission, token []byte) bool {
	if !s.door.short || !s.Audits() {
		return true
	}
	credential := sha256.Sum256(token)
	binary.BigEndian.PutUint32(credential[:], admission.Access.Family()) // a new table of principals may change it
	if _, known := s.entry.SignIns[credential]; known {
		return false
	}
	if s.entry.SignIns == nil || len(s.entry.SignIns) == bounds.HTTPAuditedSignInsMax {
		s.entry.SignIns = map[[sha256.Size]byte]struct{}{}
	}
	s.entry.SignIns[credential] = struct{}{}
	return true
}
