package auth

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Gate decides who gets a session on a listener: an Authority, or Principals.
type Gate interface {
	// Check returns what a client gets for what its connection proves and for its JWT. With a reason, the admission
	// has no Access, and as much of the identity as was proved.
	Check(proved Identity, token []byte) (Admission, Reason)
	// Version rises whenever keys or principals are loaded again. Until then only time changes the result of Check.
	Version() uint64
}

// Admission is who a client is and what it may do.
type Admission struct {
	Access   *Access
	Identity Identity
	// TokenID is the JWT's id, if it has one.
	TokenID string
	// Expires is when the JWT expires. It is zero without a JWT.
	Expires time.Time
}

// admissionOf adds a valid JWT to what the connection has proved.
func (a *Authority) admissionOf(proved Identity, t *Token) Admission {
	admission := Admission{Identity: proved}
	admission.Identity.Issuer, _ = text(t.Claims, "iss")
	admission.Identity.Subject, _ = text(t.Claims, "sub")
	admission.TokenID = a.config.TokenID(t.Claims)
	admission.Expires, _ = NumericDate(t.Claims["exp"])
	return admission
}

// Covers reports whether a has the family of old and allows everything that old does. As for requests, each grant
// of old must lie within a single grant.
func (a *Access) Covers(old *Access) bool {
	if a == old {
		return true
	}
	return a.family == old.family && !slices.ContainsFunc(old.grants, func(g Grant) bool { return !a.covers(g) })
}

func (a *Access) covers(g Grant) bool {
	// With protect_connectors, Allows denies kv://** even to its holder, so an unchanged grant is recognized first.
	unchanged := func(own Grant) bool { return own.Pattern() == g.Pattern() && own.rights&g.rights == g.rights }
	denied := func(level wire.AccessLevel) bool { return !a.Allows(level, g.selector) }
	return g.Empty() || slices.ContainsFunc(a.grants, unchanged) || !slices.ContainsFunc(g.Levels(), denied)
}
