// Package breaking finds the changes between a released specification and the current one that break a released peer.
//
// It considers two pairs: a released client with a current broker, and a current client with a released broker. The
// verdict comes from comparing the two models. The oracle, which interprets any specification, then encodes a frame that
// shows the change and decodes it with both versions: the witness.
//
// Names do not travel, so renaming is compatible. Names only serve to tell a part that moved from one that was renamed.
// The HTTP API is the exception, because its paths and members are names.
package breaking

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// The rules that a finding can name.
const (
	Layout     = "BREAK_LAYOUT"
	Number     = "BREAK_NUMBER"
	Enum       = "BREAK_ENUM"
	ErrorClass = "BREAK_ERROR"
	Limit      = "BREAK_LIMIT"
	Grammar    = "BREAK_GRAMMAR"
	Capability = "BREAK_CAPABILITY"
	Meaning    = "BREAK_MEANING"
	Stored     = "BREAK_STORED"
	HTTP       = "BREAK_HTTP"
)

// advice is how to make the change of each rule compatible.
var advice = map[string]string{
	Layout:     "keep the released layout; append a tail field that needs a new capability, or add a message",
	Number:     "keep released numbers; give an addition an unused one",
	Enum:       "keep the released values; put new ones in a field or message that needs a new capability",
	ErrorClass: "keep the released error; add a code for the new behaviour",
	Limit:      "keep the released limit",
	Grammar:    "keep accepting every released route and selector",
	Capability: "give additions, and only those, `needs` with a capability that the release does not announce",
	Meaning:    "keep the released meaning",
	Stored:     "keep the released struct; append fields to it with presence: tail or tail_flag",
	HTTP:       "keep what HTTP clients see; the domain's key http can keep the released name of an endpoint or member",
}

// Peers is a set of released peers.
type Peers uint8

// The released peers.
const (
	OldClient Peers = 1 << iota // when it talks to a current broker
	OldBroker                   // when a current client talks to it
	OldData                     // the values that a released broker has stored, or must load during an upgrade
	Both      = OldClient | OldBroker
)

// String lists the peers.
func (p Peers) String() string {
	return map[Peers]string{
		0: "nobody", OldClient: "old client", OldBroker: "old broker", Both: "old client, old broker", OldData: "stored data",
	}[p]
}

// sender is the released peer that sends in a direction.
func sender(dir oracle.Direction) Peers {
	if dir == oracle.Up {
		return OldClient
	}
	return OldBroker
}

// receiver is the released peer that receives in a direction.
func receiver(dir oracle.Direction) Peers { return Both &^ sender(dir) }

// Finding is one breaking change. Its position is in the current specification.
type Finding struct {
	findings.Finding
	Breaks  Peers
	Witness Witness
}

// String is the finding's line followed by indented details.
func (f Finding) String() string {
	lines := []string{f.Finding.String(), "breaks:   " + f.Breaks.String(), "witness:  " + f.Witness.What}
	if f.Witness.Bytes != nil {
		lines = append(lines, "bytes:    "+showBytes(f.Witness.Bytes))
	}
	return strings.Join(append(lines, "released: "+f.Witness.Released, "current:  "+f.Witness.Current), "\n    ")
}

// Error overrides the embedded method, which fmt would prefer to String.
func (f Finding) Error() string { return f.String() }

// Compare returns the breaking changes from released to current, sorted by position.
func Compare(released, current *model.Spec) ([]Finding, error) {
	old, err := newVersion(released)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", released.Dir, err)
	}
	cur, err := newVersion(current)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", current.Dir, err)
	}
	c := &comparison{old: old, cur: cur, found: compareVersions(old, cur)}
	if err := c.endpoints(); err != nil {
		return nil, err
	}
	return c.sorted(), nil
}

// compareVersions returns the changes that break the wire protocol or stored data.
func compareVersions(old, cur *version) []Finding {
	c := &comparison{old: old, cur: cur, fieldBounds: map[string]bool{}}
	c.framing()
	c.capabilities()
	c.messages()
	c.domainNumbers()
	c.envelopes()
	c.errorCodes()
	c.texts()
	c.grammar()
	c.sessionLimits()
	c.wireLimits()
	c.sessionBehaviour()
	c.limitBehaviour()
	c.reasons()
	c.stored()
	c.storedFields()
	c.formats()
	return c.sorted()
}

func (c *comparison) sorted() []Finding {
	slices.SortStableFunc(c.found, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Pos.File, b.Pos.File), cmp.Compare(a.Pos.Line, b.Pos.Line), cmp.Compare(a.Pos.Col, b.Pos.Col))
	})
	return c.found
}

// comparison is the state of one call of Compare.
type comparison struct {
	old, cur    *version
	found       []Finding
	fieldBounds map[string]bool // limits that were compared as part of a field or of the grammar
}

// report adds a finding. A struct or limit that several messages share is reported once, with the first witness.
func (c *comparison) report(pos model.Pos, rule string, breaks Peers, w Witness, format string, args ...any) {
	f := findings.Finding{Pos: pos, Rule: rule, Problem: fmt.Sprintf(format, args...), Mend: advice[rule]}
	if i := slices.IndexFunc(c.found, func(other Finding) bool { return other.Finding == f }); i >= 0 {
		c.found[i].Breaks |= breaks
		return
	}
	c.found = append(c.found, Finding{f, breaks, w})
}

// isNew reports whether a capability has a bit that no released peer announces or asks for.
func (c *comparison) isNew(capability string) bool {
	k := c.cur.Capability(capability)
	return k != nil && !slices.ContainsFunc(c.old.Wire.Capabilities, func(old *model.Capability) bool {
		return old.Announced && old.Bit == k.Bit
	})
}

// find returns the first item that matches, or nil.
func find[T any](items []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i]
	}
	return nil
}

// successor finds what became of a released part that has a name and a number: the current part of the same name, or else
// one with the same number and a name that the release does not have. It returns nil if the part was removed.
func successor[T any, N comparable](part *T, old, cur []*T, id func(*T) (string, N)) *T {
	name, number := id(part)
	named := func(name string) func(*T) bool {
		return func(other *T) bool {
			otherName, _ := id(other)
			return otherName == name
		}
	}
	if same := find(cur, named(name)); same != nil {
		return same
	}
	return find(cur, func(other *T) bool {
		otherName, otherNumber := id(other)
		return otherNumber == number && find(old, named(otherName)) == nil
	})
}
