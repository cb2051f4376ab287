package session

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/auth"
)

// Audit records an event that the session has caused. details are pairs of a key and a
// value. It takes no lock of the session.
func (s *Session) Audit(event audit.Event, details ...string) {
	if s.hub.audit == nil {
		return
	}
	who := audit.Actor{Family: s.Family(), Session: fmt.Sprintf("%016x", s.incarnation)}
	if address := s.conn.RemoteAddr(); address != nil {
		who.Remote = address.String()
	}
	if c := s.currentClaims(); c != nil {
		id := c.identity
		who.Family, who.Issuer, who.Subject, who.TokenID = c.family, id.Issuer, id.Subject, c.tokenID
		who.Peer = auth.Identity{UID: id.UID, GID: id.GID, Key: id.Key}.String()
	}
	who.Admin = s.door.Admin.Name
	s.hub.audit.Record(event, who, details...)
}

// auditSignIn records that a credential has been accepted.
func (s *Session) auditSignIn(credential string) {
	s.Audit(audit.SignIn, "listener", s.door.Name, "with", credential)
}
