package session

import (
	"sync"

	"github.com/fitzwire/fitz/broker/auth"
)

// A session publishes its JWT's claims before it looks them up among the revocations, and a
// revocation is in the list before CloseRevoked looks at the sessions. So at least one of the two
// sees the other.

// Revocations are the JWTs that an operator has revoked.
type Revocations interface {
	Revoked(family uint32, subject, tokenID string) bool
}

// claims are what a client has proved, also if it was then rejected. Revocations and the audit use
// them.
type claims struct {
	family   uint32
	identity auth.Identity
	tokenID  string
}

func claimsOf(admission auth.Admission) *claims {
	return &claims{admission.Access.Family(), admission.Identity, admission.TokenID}
}

// revoked reports whether claims, which may be nil, are revoked.
func (h *Hub) revoked(c *claims) bool {
	return c != nil && h.revocations != nil && h.revocations.Revoked(c.family, c.identity.Subject, c.tokenID)
}

// currentClaims returns those of the session's JWT, or of its main session's if it has presented a
// ticket. They are nil in an anonymous session.
func (s *Session) currentClaims() *claims {
	if main := s.lender.Load(); main != nil {
		return main.claims.Load()
	}
	return s.claims.Load()
}

// CloseRevoked closes the sessions of a family whose JWT is revoked, and returns their number.
func (h *Hub) CloseRevoked(family uint32) (closed uint64) {
	var sessions []*Session // all first, because a ticket's sessions end with their main session
	h.Each(func(s *Session) {
		if c := s.currentClaims(); h.revoked(c) && c.family == family && !s.closing.Load() {
			sessions = append(sessions, s)
		}
	})
	for _, s := range sessions {
		s.end(withdrawn(auth.ReasonRevoked))
	}
	return uint64(len(sessions))
}

// tokenIDs counts the admitted JWTs of each family, so that an operator learns when the revocation of
// an id cannot match them.
type tokenIDs struct {
	mu       sync.Mutex
	families map[uint32]TokenIDs
}

// TokenIDs is how many JWTs had an id, and how many had none.
type TokenIDs struct{ Present, Absent uint64 }

func (t *tokenIDs) count(admission auth.Admission) {
	if admission.Expires.IsZero() { // no JWT
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.families == nil {
		t.families = map[uint32]TokenIDs{}
	}
	seen := t.families[admission.Access.Family()]
	if admission.TokenID != "" {
		seen.Present++
	} else {
		seen.Absent++
	}
	t.families[admission.Access.Family()] = seen
}

// TokenIDs describes the JWTs with which a family's clients have connected.
func (h *Hub) TokenIDs(family uint32) TokenIDs {
	h.tokenIDs.mu.Lock()
	defer h.tokenIDs.mu.Unlock()
	return h.tokenIDs.families[family]
}
