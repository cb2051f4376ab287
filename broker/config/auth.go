package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// Ways of authentication of a listener.
const (
	AuthAnonymous = "anonymous"
	AuthToken     = "token"
	AuthPeer      = "peer"
)

// aliasAuthRequired is the alias that asks for tokens with true and false.
const aliasAuthRequired = "auth_required"

// defaultAuth is what listeners ask for by default, with the place.
func (b *builder) defaultAuth() given {
	s := settings.SettingAuth
	mode := b.enum(s)
	v, ok := b.lookup(s)
	v.text = mode
	if !ok {
		v = b.impliedAuth()
		b.config.values[s.Name] = v.text
	}
	if ok && (v.from == "--"+s.Flag || v.from == s.Env) {
		return v
	}
	required, name := b.alias(aliasAuthRequired)
	switch tokens, err := input.Bool(required); {
	case required == "":
		return v
	case err != nil:
		b.problem(name, "%v", err)
	case tokens && mode == AuthPeer: // which requires authentication too
	case tokens:
		v = given{text: AuthToken, from: name}
	default:
		v = given{text: AuthAnonymous, from: name}
	}
	b.config.values[s.Name] = v.text
	return v
}

// impliedAuth is what listeners ask for if auth is not set. Keys and principals are never configured in vain, so a
// setting that names them counts even if its value is blank.
func (b *builder) impliedAuth() given {
	c := b.config
	if c.PrincipalsFile != "" {
		return given{text: AuthPeer, from: c.PrincipalsFrom}
	}
	if c.AuthFrom != "" {
		return given{text: AuthToken, from: c.AuthFrom}
	}
	if second, _ := b.lookup(settings.SettingHmacSecondSecretFile); second.text != "" {
		return given{text: AuthToken, from: second.from}
	}
	return given{text: settings.SettingAuth.Default, from: fromDefault}
}

// anonymousHint ends a problem of a listener whose authentication nobody has set, with the cause and the way out.
func (b *builder) anonymousHint(l Listener) string {
	if l.AuthFrom != b.impliedAuth().from {
		return ""
	}
	return fmt.Sprintf(" (this setting implies auth %s; to admit every client, set auth %s)", l.Auth, AuthAnonymous)
}

// HidesTenants reports whether the admin interface shows nothing of tenants, because clients of one of these listeners
// must prove who they are, and it has no admin token to ask for.
func (c *Config) HidesTenants(listeners []Listener) bool {
	authenticates := func(l Listener) bool { return l.Auth == AuthToken || l.Auth == AuthPeer }
	return !c.hasAdminTokens() && !c.AdminOpenReads && c.Dev == nil && slices.ContainsFunc(listeners, authenticates)
}

func (c *Config) hasAdminTokens() bool {
	return c.AdminToken != "" || c.AdminTokenFile != "" || c.AdminTokensFile != ""
}

// tokens reads what tokens are checked with. What a token listener cannot do without is checked when all listeners are known.
func (b *builder) tokens() {
	c := &b.config.Auth
	*c = auth.Config{
		HMACSecret:           []byte(b.secret(settings.SettingHmacSecret).text),
		HMACSecretFile:       b.setting(settings.SettingHmacSecretFile).text,
		HMACSecondSecretFile: b.setting(settings.SettingHmacSecondSecretFile).text,
		TokenIDClaim:         b.setting(settings.SettingTokenIDClaim).text,
		TokenTypes:           b.setting(settings.SettingTokenTypes).list,
		JWKS:                 b.keySets(),
		Issuers:              b.setting(settings.SettingIssuers).list,
		Audiences:            b.setting(settings.SettingAudiences).list,
		Families:             b.families(),
		FamilyClaim:          b.setting(settings.SettingFamilyClaim).text,
		OrganisationClaim:    b.setting(settings.SettingOrganisationClaim).text,
		CustomClaim:          b.setting(settings.SettingCustomClaim).text,
		PermissionsClaim:     b.setting(settings.SettingPermissionsClaim).text,
		RoleClaim:            b.setting(settings.SettingRoleClaim).text,
		ScopePrefixes:        b.setting(settings.SettingScopePrefixes).list,
		OpenConnectors:       !b.boolean(settings.SettingProtectConnectors),
		NoRecheck:            !b.boolean(settings.SettingRecheckAccess),
	}
	if warning := input.SecretWarning(c.HMACSecret); warning != "" {
		b.warn(b.config.secrets[settings.SettingHmacSecret.Name], "%s", warning)
	}
	c.FamilyMap = b.familyMap(c.Families)
	b.onlyOne(settings.SettingHmacSecret, settings.SettingHmacSecretFile, settings.SettingJwks)
	b.checkSecondSecret()
	b.onlyOne(settings.SettingIssuers, settings.SettingJwks) // the issuers are those of the key sets
	for _, key := range []settings.Setting{settings.SettingHmacSecret, settings.SettingHmacSecretFile, settings.SettingJwks} {
		if v, ok := b.lookup(key); ok {
			b.config.AuthFrom = v.from
		}
	}
}

// checkSecondSecret rejects a second HMAC secret that would have no effect.
func (b *builder) checkSecondSecret() {
	c, s := &b.config.Auth, settings.SettingHmacSecondSecretFile
	switch v, _ := b.lookup(s); {
	case c.HMACSecondSecretFile == "":
	case len(c.JWKS) > 0:
		b.problem(v.from, "%s cannot be given together with %s, whose key sets hold several keys", s.Name, settings.SettingJwks.Name)
	case c.HMACSecondSecretFile == c.HMACSecretFile:
		b.problem(v.from, "%s must differ from %s", s.Name, settings.SettingHmacSecretFile.Name)
	}
}

// onlyOne refuses more than one of settings that exclude each other.
func (b *builder) onlyOne(all ...settings.Setting) {
	var first settings.Setting
	var from string
	for _, s := range all {
		v, ok := b.lookup(s)
		switch {
		case !ok, s.Type == typeList && len(v.list) == 0:
		case from == "":
			first, from = s, v.from
		default:
			b.problem(v.from, "%s cannot be given together with %s (%s)", s.Name, first.Name, from)
			return
		}
	}
}

func (b *builder) keySets() map[string]string {
	s := settings.SettingJwks
	sets := map[string]string{}
	for _, p := range b.pairsOf(s) {
		switch {
		case p.value == "":
			b.problem(p.from, "%s: an issuer without a file or URL", s.Name)
		case strings.Contains(p.value, "://"):
			sets[p.name] = input.Clean(p.value)
		default:
			sets[p.name] = b.path(s.Name, given{text: p.value, from: p.from})
		}
	}
	return sets
}

// families is the number of families. One that is wrong counts as the largest, so that nothing is judged by a number that was not given.
func (b *builder) families() uint32 {
	v := b.setting(settings.SettingFamilies)
	if slices.Contains(settings.SettingFamilies.Aliases, v.from) && strings.Contains(v.text, ",") {
		v.text = highestFamily(v.list)
		b.config.values[settings.SettingFamilies.Name] = v.text
	}
	n, err := input.Number(v.text)
	most := b.config.Limits.FamiliesMax
	switch {
	case b.missing(settings.SettingFamilies):
	case err != nil:
		b.problem(v.from, "%s: %v", settings.SettingFamilies.Name, err)
	case n < 1 || n > most:
		b.problem(v.from, "%s: %d is not from 1 to families_max %d", settings.SettingFamilies.Name, n, most)
	default:
		return uint32(n)
	}
	return uint32(most)
}

// highestFamily turns the public broker's list of families, such as 1,2,3, into a count. It returns
// the first item that is not a family number instead, for the caller to reject.
func highestFamily(list []string) string {
	var highest int64
	for _, item := range list {
		n, err := input.Number(item)
		if err != nil || n < 1 {
			return item
		}
		highest = max(highest, n)
	}
	return strconv.FormatInt(highest, 10)
}

// missing reports whether the value of a setting is unknown because what the file has for it was refused, and nothing else gives one.
func (b *builder) missing(s settings.Setting) bool {
	_, ok := b.lookup(s)
	return !ok && b.file.wrong[s.Name]
}

func (b *builder) familyMap(families uint32) map[string]uint32 {
	s := settings.SettingFamilyMap
	numbers := map[string]uint32{}
	for _, p := range b.pairsOf(s) {
		n, err := input.Number(p.value)
		switch {
		case err != nil:
			b.problem(p.from, "%s: the tenant of %q: %v", s.Name, p.name, err)
		case n < 1 || n > int64(families):
			b.problem(p.from, "%s: the tenant %d of %q is not from 1 to %s %d", s.Name, n, p.name, settings.SettingFamilies.Name, families)
		default:
			numbers[p.name] = uint32(n)
		}
	}
	return numbers
}

// checkTokens looks at what token listeners cannot do without, and at what is there for nothing.
func (b *builder) checkTokens() {
	c := &b.config.Auth
	keys := c.HasKeys() ||
		b.missing(settings.SettingHmacSecret) || b.missing(settings.SettingHmacSecretFile) || b.missing(settings.SettingJwks)
	i := slices.IndexFunc(b.config.Listeners, func(l Listener) bool { return l.Auth == AuthToken })
	if i < 0 {
		if keys && b.config.PrincipalsFile == "" {
			b.config.Warnings = append(b.config.Warnings, b.config.AuthFrom+" has no effect: no listener asks for tokens")
		}
		return
	}
	listener, hint := b.config.Listeners[i].AuthFrom, b.anonymousHint(b.config.Listeners[i])
	if sets, _ := b.lookup(settings.SettingJwks); !keys && len(sets.pairs) == 0 { // wrong entries are reported already
		b.problem(cmp.Or(b.config.AuthFrom, listener), "a token listener needs an entry in %s, %s or %s%s",
			settings.SettingHmacSecret.Name, settings.SettingHmacSecretFile.Name, settings.SettingJwks.Name, hint)
	}
	if v, _ := b.lookup(settings.SettingFamilyMap); len(v.pairs) == 0 && !b.missing(settings.SettingFamilyMap) {
		b.problem(cmp.Or(v.from, listener), "a token listener needs an entry in %s: every token would be rejected%s",
			settings.SettingFamilyMap.Name, hint)
	}
	if v, _ := b.lookup(settings.SettingAudiences); len(c.Audiences) == 0 && !b.missing(settings.SettingAudiences) {
		b.problem(cmp.Or(v.from, listener), "a token listener needs an entry in %s: every token would be rejected", settings.SettingAudiences.Name)
	}
}

// adminToken reads the token of the admin interface.
func (b *builder) adminToken() {
	v := b.secret(settings.SettingAdminToken)
	v.text = cmp.Or(input.Clean(v.text), v.text) // a blank token is an error, not an absent one
	file := b.setting(settings.SettingAdminTokenFile)
	b.config.AdminToken, b.config.AdminTokenFile, b.config.AdminTokenFrom = v.text, file.text, v.from
	if file.text != "" {
		b.config.AdminTokenFrom = file.from
	}
	b.onlyOne(settings.SettingAdminToken, settings.SettingAdminTokenFile)
	if v.text == "" {
		return
	}
	if err := CheckAdminToken(v.text); err != nil {
		b.problem(v.from, "%s: %v", settings.SettingAdminToken.Name, err)
	}
}

// AdminTokenMax is the largest admin token in bytes.
const AdminTokenMax = 4096

// CheckAdminToken reports what is wrong with an admin token that no client could send in an Authorization header (RFC 6750 section 2.1).
// The error holds nothing of it.
func CheckAdminToken(token string) error {
	const punctuation = "-._~+/="
	switch {
	case token == "":
		return errors.New("the token is empty")
	case len(token) > AdminTokenMax:
		return fmt.Errorf("the token is longer than %d bytes", AdminTokenMax)
	}
	for _, r := range token {
		alphanumeric := r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		if !alphanumeric && !strings.ContainsRune(punctuation, r) {
			return errors.New("the token contains characters other than letters, digits and " + punctuation)
		}
	}
	return nil
}
