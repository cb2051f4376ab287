package auth

import "github.com/fitzwire/fitz/generated/go/wire"

// Reason is why a token was refused: the detail of `connect failed: (detail)` and a label of fitz_auth_refusals_total. It is one of
// the constants below and never carries anything of a token.
type Reason string

// The reasons, in the order in which they are looked for.
const (
	ReasonTokenMissing         Reason = "token missing"
	ReasonTokenTooLong         Reason = "token too long"
	ReasonTokenMalformed       Reason = "token malformed"
	ReasonAlgorithm            Reason = "algorithm not accepted"
	ReasonIssuer               Reason = "issuer not accepted"
	ReasonKey                  Reason = wire.TextTokenKeyUnknown
	ReasonSignature            Reason = "signature not valid"
	ReasonExpiryMissing        Reason = "expiry missing"
	ReasonExpired              Reason = wire.TextTokenExpired
	ReasonNotYetValid          Reason = wire.TextTokenNotYetValid
	ReasonAudience             Reason = "audience not accepted"
	ReasonSubject              Reason = "subject missing"
	ReasonType                 Reason = "type not accepted"
	ReasonFamily               Reason = wire.TextTokenFamilyUnknown
	ReasonPermissionsMissing   Reason = "permissions missing"
	ReasonPermissionsMalformed Reason = "permissions malformed"
	ReasonTooManyPermissions   Reason = "too many permissions"
	ReasonNoIdentity           Reason = "no identity: present a client certificate or a JWT"
	ReasonNoPrincipal          Reason = "no principal matches"
	ReasonTicket               Reason = "ticket unknown or ended"
	ReasonRevoked              Reason = "token revoked"
	ReasonUnfitForURL          Reason = "access_token must only read, and expire within http_query_token_ms_max"
)

// Reasons are all of them.
var Reasons = []Reason{
	ReasonTokenMissing, ReasonTokenTooLong, ReasonTokenMalformed, ReasonAlgorithm, ReasonIssuer, ReasonKey, ReasonSignature,
	ReasonExpiryMissing, ReasonExpired, ReasonNotYetValid, ReasonAudience, ReasonSubject, ReasonFamily, ReasonPermissionsMissing,
	ReasonPermissionsMalformed, ReasonTooManyPermissions, ReasonNoIdentity, ReasonNoPrincipal, ReasonTicket,
	ReasonRevoked, ReasonType, ReasonUnfitForURL,
}

// Refusal is the error of a token that was refused.
type Refusal struct{ Reason Reason }

// Error returns the fixed text of the reason.
func (r *Refusal) Error() string { return string(r.Reason) }
