package auth

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Grant is one permission entry, classified.
type Grant struct {
	domain   domain
	selector pattern.Selector
	rights   rights
}

// Scheme is the domain that the grant is for.
func (g Grant) Scheme() string { return grammars[g.domain].Scheme }

// Pattern is the text of its pattern.
func (g Grant) Pattern() string { return g.selector.Text() }

// Levels are the levels of access that it gives, in the order read, write, all, without the narrow ones that these
// include.
func (g Grant) Levels() []wire.AccessLevel {
	var levels []wire.AccessLevel
	for level := wire.AccessRead; rightOf(level) != 0; level++ {
		if g.rights&rightOf(level) != 0 {
			levels = append(levels, level)
		}
	}
	return levels
}

// Empty reports that the pattern matches no route of its domain, so that the grant gives nothing.
func (g Grant) Empty() bool {
	return grammars[g.domain].Depth != 0 && len(g.selector.Masks()) == 0
}

const schemeEnd = "://"

// ParseGrant classifies one entry of a list of permissions: `pattern#access`. False: it is malformed.
func ParseGrant(entry string) (Grant, bool) {
	if len(entry) > bounds.PermissionBytesMax {
		return Grant{}, false
	}
	text, access := entry, "*"
	if at := strings.LastIndexByte(entry, '#'); at >= 0 {
		text, access = entry[:at], entry[at+1:]
	}
	scheme, _, _ := strings.Cut(text, schemeEnd)
	r, ok := rightsOf(scheme, access)
	if !ok {
		return Grant{}, false
	}
	d, known := domainOf(scheme)
	if !known {
		return Grant{}, false
	}
	selector, err := grammars[d].ParseGrant(text)
	if err != nil {
		return Grant{}, false
	}
	return Grant{d, selector, r}, true
}

// rightsOf reads the part after the "#". A narrow level is valid only in a scheme whose requests need it.
func rightsOf(scheme, access string) (rights, bool) {
	switch access {
	case "read":
		return rightOf(wire.AccessRead), true
	case "write":
		return rightOf(wire.AccessWrite), true
	case "*":
		return everyRight, true
	}
	for _, p := range wire.Permissions {
		if p.Scheme == scheme && p.Level.Within() != 0 && p.Level.String() == access {
			return rightOf(p.Level), true
		}
	}
	return 0, false
}

// accessNames returns the words that may follow the "#" in any scheme, some of them repeatedly.
func accessNames() []string {
	names := []string{"read", "write"}
	for _, p := range wire.Permissions {
		if p.Level.Within() != 0 {
			names = append(names, p.Level.String())
		}
	}
	return names
}

// isPattern reports whether an entry starts with the scheme of a domain. Other entries are coarse
// scopes or belong to other services.
func isPattern(entry string) bool {
	scheme, _, found := strings.Cut(entry, schemeEnd)
	_, known := domainOf(scheme)
	return found && known
}

// coarsePattern returns the entry that a scope such as lease.read or api/lease.read stands for.
// It returns false for any other scope. A prefix that contains a slash must be configured.
func coarsePattern(scope string, prefixes []string) (string, bool) {
	if slash := strings.LastIndexByte(scope, '/'); slash >= 0 {
		prefix := scope[:slash]
		plain := prefix != "" && !strings.Contains(prefix, "/")
		if !plain && !slices.Contains(prefixes, prefix) && !slices.Contains(prefixes, prefix+"/") {
			return "", false
		}
		scope = scope[slash+1:]
	}
	scheme, access, _ := strings.Cut(scope, ".")
	if _, known := domainOf(scheme); !known || access != "read" && access != "write" {
		return "", false
	}
	return scheme + schemeEnd + "**#" + access, true
}

// place is somewhere in a token where permissions may be, and what holds for them there.
type place struct {
	object, claim string // object: the claim is a member of that claim, "" when it is at the top
	array, text   bool   // forms that are allowed: an array of entries, entries in one text with spaces between them
	coarse        bool   // entries may be coarse
}

// places returns where permissions are looked for, in order.
func (c *Config) places() []place {
	all := []place{
		{object: c.CustomClaim, claim: "permissions", array: true},
		{claim: "permissions", array: true},
		{claim: c.PermissionsClaim, array: true},
		{claim: c.RoleClaim, array: true},
		{claim: "scp", array: true, text: true, coarse: true},
		{claim: "scope", text: true, coarse: true},
	}
	if c.CustomClaim == "" {
		all = all[1:]
	}
	return all
}

// grantsOf reads the permissions of a token. The first place that is present decides, also when what is there is refused.
func (c *Config) grantsOf(claims map[string]any, most int64) ([]Grant, Reason) {
	for _, p := range c.places() {
		value, present, ok := p.find(claims)
		switch {
		case !present:
		case !ok:
			return nil, ReasonPermissionsMalformed
		default:
			return p.grants(value, most, c.ScopePrefixes)
		}
	}
	return nil, ReasonPermissionsMissing
}

// find returns what is at the place. Not ok: it is there and can hold no permissions.
func (p place) find(claims map[string]any) (value any, present, ok bool) {
	if p.claim == "" {
		return nil, false, false // not configured
	}
	if p.object != "" {
		object, present := findClaim(claims, p.object)
		if !present {
			return nil, false, false
		}
		if claims, ok = object.(map[string]any); !ok {
			return nil, true, false
		}
	}
	value, present = findClaim(claims, p.claim)
	switch value.(type) {
	case []any:
		return value, present, p.array
	case string:
		return value, present, p.text
	default:
		return nil, present, false
	}
}

// grants reads the entries at the place, and ignores those of other services.
func (p place) grants(value any, most int64, scopePrefixes []string) ([]Grant, Reason) {
	entries, ok := entriesOf(value)
	if !ok {
		return nil, ReasonPermissionsMalformed
	}
	var own []string
	for _, entry := range entries {
		if isPattern(entry) {
			own = append(own, entry)
		} else if expanded, ok := coarsePattern(entry, scopePrefixes); ok && p.coarse {
			own = append(own, expanded)
		}
	}
	switch {
	case len(own) == 0:
		return nil, ReasonPermissionsMissing
	case int64(len(own)) > most:
		return nil, ReasonTooManyPermissions
	}
	grants := make([]Grant, len(own))
	for i, entry := range own {
		if grants[i], ok = ParseGrant(entry); !ok {
			return nil, ReasonPermissionsMalformed
		}
	}
	return grants, ""
}

// entriesOf returns the entries of an array of texts, or of a text with spaces between them.
func entriesOf(value any) ([]string, bool) {
	if text, ok := value.(string); ok {
		return strings.FieldsFunc(text, func(r rune) bool { return r == ' ' }), true
	}
	array, _ := value.([]any)
	entries := make([]string, len(array))
	for i, member := range array {
		text, ok := member.(string)
		if !ok {
			return nil, false
		}
		entries[i] = text
	}
	return entries, true
}
