package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Config is the configuration of tokens. Keys are either one secret (HS256) or sets of public keys by issuer (RS256, ES256, EdDSA).
//
// Audiences, Families and names of claims that are left out are the defaults of their settings.
type Config struct {
	// HMACSecret is the secret itself; HMACSecretFile is a file that holds it, which is read again when it changes. A line break at its
	// end does not count.
	HMACSecret     []byte
	HMACSecretFile string
	// HMACSecondSecretFile holds a second secret during a rotation. It may be missing or empty.
	HMACSecondSecretFile string
	// JWKS are the key sets by issuer: the path of a file, or a URL with https, or with http to a loopback address.
	JWKS map[string]string
	// Issuers are accepted in `iss` of tokens that the secret signs. Without one `iss` must be the empty text. With JWKS the
	// issuers are those of the key sets.
	Issuers []string
	// Audiences are accepted in `aud`.
	Audiences []string
	// Families is the highest family number.
	Families uint32
	// FamilyMap gives each value of the identity claim its family.
	FamilyMap map[string]uint32
	// Names of claims, which may be nested. One that has no default is not looked at when it is empty.
	FamilyClaim, OrganisationClaim, CustomClaim, PermissionsClaim, RoleClaim string
	// TokenIDClaim identifies a JWT, in preference to jti.
	TokenIDClaim string
	// TokenTypes are accepted in the header typ. Without one, typ is ignored.
	TokenTypes []string
	// ScopePrefixes are the URLs that may precede a coarse scope, as in https://fitz.example.com/lease.read.
	ScopePrefixes []string
	// OpenConnectors turns protect_connectors off, so that a wildcard also grants writing to ConnectorRealm.
	OpenConnectors bool
	// NoRecheck turns recheck_access off, so that a session outlasts its JWT, key or principal (W-39).
	NoRecheck bool
}

// HasKeys reports whether there is anything to verify a JWT with.
func (c Config) HasKeys() bool {
	return len(c.HMACSecret) > 0 || c.HMACSecretFile != "" || len(c.JWKS) > 0
}

// withDefaults fills in what was left out as the settings do.
func (c Config) withDefaults() Config {
	if len(c.Audiences) == 0 {
		c.Audiences = strings.Split(settings.SettingAudiences.Default, ",")
	}
	c.Families = max(c.Families, 1)
	c.FamilyClaim = cmp.Or(c.FamilyClaim, settings.SettingFamilyClaim.Default)
	c.RoleClaim = cmp.Or(c.RoleClaim, settings.SettingRoleClaim.Default)
	return c
}

// Options are what an Authority needs. Config, Limits and Clock are required.
type Options struct {
	Config  Config
	Limits  bounds.Limits
	Clock   clock.Clock
	Log     *slog.Logger
	Metrics *metrics.Auth
	// Reload counts what happens to key files.
	Reload *metrics.Reload
	// Files reports the key files that are rejected. It may be nil.
	Files *reload.Set
	// Remote is the secret store, for files that are references. It may be nil.
	Remote reload.Remote
	// FetchLater makes New leave key sets with a URL to [Authority.Fetch]. Until that has succeeded,
	// tokens of their issuers are rejected.
	FetchLater bool
	// VerifyOnly is for an Authority whose JWTs only identify principals, and so need no FamilyMap.
	VerifyOnly bool
}

func (o Options) withDefaults() Options {
	o.Config = o.Config.withDefaults()
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Metrics == nil {
		o.Metrics = metrics.NewAuth(nil)
	}
	if o.Reload == nil {
		o.Reload = metrics.NewReload(nil)
	}
	return o
}

func (o Options) reloading(kind string) reload.Options {
	return reload.Options{
		Clock: o.Clock, Every: fileCheck, Again: fileRecheck, Log: o.Log, Kind: kind, Remote: o.Remote, Set: o.Files,
	}.Counted(o.Reload)
}

// Authority verifies tokens. It is safe for concurrent use.
type Authority struct {
	config    Config
	limits    bounds.Limits
	clock     clock.Clock
	log       *slog.Logger
	metrics   *metrics.Auth
	reloading func(kind string) reload.Options
	audiences map[string]bool
	issuers   map[string]bool         // of HMAC tokens
	secrets   *reload.Source[secrets] // nil with JWKS
	sets      map[string]*keySet
	shared    shared
}

// New loads the keys. Its error names the setting, and the file or URL, that is wrong. Key sets with a URL are fetched, because keys must
// be there before the first client is: who is refused for want of a key does not come back.
func New(o Options) (*Authority, error) {
	o = o.withDefaults()
	a := &Authority{config: o.Config, limits: o.Limits, clock: o.Clock, log: o.Log, metrics: o.Metrics, reloading: o.reloading}
	a.shared.config = a.config
	a.audiences, a.issuers = setOf(a.config.Audiences), setOf(a.config.Issuers)
	if len(a.issuers) == 0 {
		a.issuers[""] = true
	}
	if err := a.checkFamilies(); err != nil && !o.VerifyOnly {
		return nil, err
	}
	if err := a.loadKeys(); err != nil {
		return nil, err
	}
	if !o.FetchLater {
		if err := a.Fetch(context.Background()); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// checkFamilies checks A-22.
func (a *Authority) checkFamilies() error {
	c := &a.config
	if int64(c.Families) > a.limits.FamiliesMax {
		return fmt.Errorf("families: %d is more than families_max %d", c.Families, a.limits.FamiliesMax)
	}
	if len(c.FamilyMap) == 0 {
		return errors.New("family_map: no identity has a tenant, so every token would be rejected")
	}
	for identity, family := range c.FamilyMap {
		if family < 1 || family > c.Families {
			return fmt.Errorf("family_map: tenant %d of %q is not from 1 to families %d", family, identity, c.Families)
		}
	}
	return nil
}

func (a *Authority) loadKeys() error {
	c := &a.config
	kinds := 0
	for _, given := range []bool{len(c.HMACSecret) > 0, c.HMACSecretFile != "", len(c.JWKS) > 0} {
		if given {
			kinds++
		}
	}
	switch {
	case kinds == 0:
		return errors.New("tokens need hmac_secret, hmac_secret_file or jwks")
	case kinds > 1:
		return errors.New("only one of hmac_secret, hmac_secret_file and jwks can be given")
	case len(c.JWKS) > 0 && len(c.Issuers) > 0:
		return errors.New("issuers: cannot be combined with jwks, which names its own issuers")
	case len(c.JWKS) > 0:
		return a.openKeySets()
	}
	return a.openSecrets()
}

// Connect verifies the token of a CONNECT and returns what its session may do. The error is a *Refusal. It waits for nothing but
// at times for a file.
func (a *Authority) Connect(token []byte) (*Access, error) {
	admission, reason := a.Check(Identity{}, token)
	return admission.Access, Count(a.metrics, reason)
}

// Count records the outcome of a CONNECT, and returns its *Refusal or nil.
func Count(m *metrics.Auth, reason Reason) error {
	if reason != "" {
		m.RefusalsTotal.WithLabelValues(string(reason)).Inc()
		return &Refusal{reason}
	}
	m.AcceptsTotal.Inc()
	return nil
}

// Check is part of Gate. Only the JWT counts, and not what the connection has proved.
func (a *Authority) Check(_ Identity, token []byte) (Admission, Reason) {
	t, reason := a.Verify(token)
	if reason != "" {
		return Admission{}, reason
	}
	admission := a.admissionOf(Identity{}, t)
	family, ok := a.config.familyOf(t.Claims)
	if !ok {
		return admission, ReasonFamily
	}
	grants, reason := a.config.grantsOf(t.Claims, a.limits.PermissionsMax)
	if reason != "" {
		return admission, reason
	}
	admission.Access = a.shared.access(family, grants)
	return admission, ""
}

// Version is part of Gate.
func (a *Authority) Version() (version uint64) {
	if a.secrets != nil {
		version = a.secrets.Version()
	}
	for _, set := range a.sets {
		version += set.version()
	}
	return version
}

// Subject returns the claim sub of a token that Connect has accepted.
func (a *Authority) Subject(token []byte) string {
	t, reason := open(token, a.limits.TokenBytesMax, a.limits.TokenJSONDepthMax)
	if reason != "" || t.decodeClaims(a.limits.TokenJSONDepthMax) != "" {
		return ""
	}
	subject, _ := text(t.Claims, "sub")
	return subject
}

// Verify checks everything of a token but family and permissions. The reason is "" when it is valid.
//
// The keys that the operator gave decide which algorithm a token must have; nothing in the token does, and no key or address that it names
// is looked at.
func (a *Authority) Verify(token []byte) (*Token, Reason) {
	t, reason := open(token, a.limits.TokenBytesMax, a.limits.TokenJSONDepthMax)
	if reason != "" {
		return nil, reason
	}
	if a.secrets != nil {
		reason = a.verifySecret(t)
	} else {
		reason = a.verifyKey(t)
	}
	if reason == "" {
		reason = a.checkClaims(t.Claims, a.clock.Wall())
	}
	if reason == "" && !hasType(t.Header, a.config.TokenTypes) {
		reason = ReasonType
	}
	if reason != "" {
		return nil, reason
	}
	return t, ""
}

// verifySecret checks.
func (a *Authority) verifySecret(t *Token) Reason {
	switch {
	case t.method != jwt.SigningMethodHS256:
		return ReasonAlgorithm
	case !a.secrets.Try(func(accepted secrets) bool { return accepted.verify(t) }):
		return ReasonSignature
	}
	if reason := t.decodeClaims(a.limits.TokenJSONDepthMax); reason != "" {
		return reason
	}
	issuer, ok := text(t.Claims, "iss")
	if !ok || !a.issuers[issuer] {
		return ReasonIssuer
	}
	return ""
}

// verifyKey checks A-12. The issuer decides whose keys count, so the claims are decoded first.
func (a *Authority) verifyKey(t *Token) Reason {
	if !slices.Contains(keyMethods, t.method) {
		return ReasonAlgorithm
	}
	if reason := t.decodeClaims(a.limits.TokenJSONDepthMax); reason != "" {
		return reason
	}
	issuer, ok := text(t.Claims, "iss")
	set := a.sets[issuer]
	if !ok || set == nil {
		return ReasonIssuer
	}
	var reason Reason
	set.try(func(k keys) bool {
		reason = k.verify(t)
		return reason == ""
	})
	if _, named := t.Header["kid"]; reason == ReasonKey || reason == ReasonSignature && !named {
		set.ask()
	}
	return reason
}

// checkClaims checks.
func (a *Authority) checkClaims(claims map[string]any, now time.Time) Reason {
	if reason := checkTime(claims, now); reason != "" {
		return reason
	}
	if !hasAudience(claims["aud"], a.audiences) {
		return ReasonAudience
	}
	if subject, _ := text(claims, "sub"); subject == "" {
		return ReasonSubject
	}
	return ""
}

// familyOf returns the family of the identity that a token names.
func (c *Config) familyOf(claims map[string]any) (uint32, bool) {
	identity, ok := findText(claims, c.identityClaim(claims))
	family, known := c.FamilyMap[identity]
	return family, ok && known
}

// identityClaim is the name of the claim that names the identity.
func (c *Config) identityClaim(claims map[string]any) string {
	if _, present := findClaim(claims, c.OrganisationClaim); present && c.OrganisationClaim != "" {
		return c.OrganisationClaim
	}
	return c.FamilyClaim
}

// Identity returns the value that the family of these claims follows from, and the claim that it is in. "": it is in none.
func (c Config) Identity(claims map[string]any) (value, claim string) {
	c = c.withDefaults()
	claim = c.identityClaim(claims)
	value, _ = findText(claims, claim)
	return value, claim
}

// Grants returns the permissions of these claims. The error is a *Refusal.
func (c Config) Grants(claims map[string]any, limits bounds.Limits) ([]Grant, error) {
	c = c.withDefaults()
	grants, reason := c.grantsOf(claims, limits.PermissionsMax)
	if reason != "" {
		return nil, &Refusal{reason}
	}
	return grants, nil
}
