package fitz

import (
	"strings"

	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Selector is a pattern of routes that has been parsed and validated as the broker does it. Calls that take the text of
// a selector take its String. The zero Selector matches nothing. Selectors are compared by their String, not with ==.
type Selector struct{ parsed pattern.Selector }

// ParseSelector reads a selector such as lease://acme/renderers/*. Its scheme says which routes it is about:
//   - kv: routes of 3 segments
//   - queue: routes of 3 segments
//   - notice: routes of 1 to route_segments_max segments
//   - rpc: routes of 1 to route_segments_max segments
//   - lease: routes of 3 segments
//   - stream: routes of 3 segments
//   - schedule: routes of 4 segments
//
// The error is config.invalid; its message begins with a word that names the reason.
func ParseSelector(text string) (Selector, error) {
	scheme, _, _ := strings.Cut(text, "://")
	grammar := route.ByScheme[scheme]
	if grammar == nil {
		grammar = &route.Lease // says what is wrong, in the order of the checks
	}
	parsed, err := grammar.ParseSelector(text)
	if err != nil {
		return Selector{}, in(sdk.OpSelector, text, invalid(err))
	}
	return Selector{parsed}, nil
}

// String returns the text that was parsed. It is the identity of a subscription and never rewritten.
func (s Selector) String() string { return s.parsed.Text() }

// MarshalText implements encoding.TextMarshaler: a selector is stored as its text.
func (s Selector) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler with ParseSelector. The empty string is the zero Selector.
func (s *Selector) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*s = Selector{}
		return nil
	}
	parsed, err := ParseSelector(string(text))
	if err == nil {
		*s = parsed
	}
	return err
}

// Matches reports whether a concrete route is one of those that the selector selects. It is false for a string that is
// no route of the selector's scheme.
func (s Selector) Matches(text string) bool {
	grammar := route.ByScheme[s.parsed.Scheme()]
	if grammar == nil {
		return false
	}
	r, err := grammar.ParseRoute(text)
	return err == nil && s.parsed.Matches(r)
}

// Contains reports whether every route that other can match is matched by s: a permission for s allows other. A view of
// s can answer what other asks.
func (s Selector) Contains(other Selector) bool { return s.parsed.Contains(other.parsed) }
