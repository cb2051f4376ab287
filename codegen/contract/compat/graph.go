package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

const (
	// pairsMax limits memory. Two versions have about as many pairs as properties, unless their
	// recursive types were rewired so that nearly each meets each.
	pairsMax = 1_000_000

	// findingsMax is the most findings that are listed for one part of an entry in one direction.
	findingsMax = 50
)

// class groups the problems that lead to the same verdict.
type class int

const (
	unreadable class = iota // the reader rejects a value, or takes it for another
	ignored                 // the reader keeps a part of the value as unknown, which matters only if the new version is the reader
	retirement              // x-retired is not kept up
	classes
)

// problem is a value of the writer's type that the reader's type does not keep.
type problem struct {
	pos    contract.Pos
	text   string
	fix    string
	effect Effect // empty if no value shows it
	at     *step  // where the value is within the pair's type, if it is not the whole

	// atField means that a field has changed to a named type, so pos is only that type's declaration.
	atField bool

	// The value is a literal in JSON, or else the sample of a type.
	literal string
	sample  *contract.Type
	tag     member // of the sample
	missing string // the name of the field that the value lacks
}

// step leads from a value to one inside it.
type step struct {
	in   *contract.Type // the writer's list, map or object
	name string         // of the field or key
	tag  member         // which the object must have to be read as a certain variant
	pos  contract.Pos   // of the field in the new version, if both versions have it
}

// member is a JSON member with a string. The zero value stands for none.
type member struct{ name, value string }

// pair is a writer's type with the type that reads it.
type pair struct {
	pairKey
	parents []edge

	// reached has the nearest problems at or below the pair: one more than findingsMax, if there are more.
	reached [classes][]*trail
}

type pairKey struct {
	writer, reader *contract.Type
	chosen         bool // the reader is the variant that the writer's tag selects
}

// edge links a pair with one that contains it. Without a step, both are the same JSON value.
type edge struct {
	pair *pair // at the other end
	step *step
}

// trail is the way from a pair to a problem.
type trail struct {
	problem *problem
	class   class
	at      *pair
	step    *step
	next    *trail // nil at the pair that has the problem
}

// steps lists the way to the problem's value.
func (t *trail) steps() (steps []*step) {
	for at := t; at != nil; at = at.next {
		if at.step != nil {
			steps = append(steps, at.step)
		}
	}
	if t.problem.at != nil {
		steps = append(steps, t.problem.at)
	}
	return steps
}

// position returns where the new version's file has the change.
func (t *trail) position() contract.Pos {
	pos := t.problem.pos
	if t.problem.atField {
		for _, s := range t.steps() {
			pos = cmp.Or(s.pos, pos)
		}
	}
	return pos
}

// path names the place of the problem within a payload.
func (t *trail) path() string {
	var b strings.Builder
	for _, s := range t.steps() {
		if s.in.Kind == contract.List {
			b.WriteString("[]")
		} else {
			b.WriteString("." + s.name)
		}
	}
	if t.problem.missing != "" {
		b.WriteString("." + t.problem.missing)
	}
	return b.String()
}

// graph has the pairs of one direction.
type graph struct {
	reader Version
	pairs  map[pairKey]*pair
	all    []*pair  // in the order of discovery
	trails []*trail // by their length

	variants map[*contract.Type]map[string]*contract.Type
}

func newGraph(reader Version) *graph {
	return &graph{reader: reader, pairs: map[pairKey]*pair{}, variants: map[*contract.Type]map[string]*contract.Type{}}
}

// variantsOf returns a union's variants by their tags. Each variant of the writer looks one up.
func (g *graph) variantsOf(union *contract.Type) map[string]*contract.Type {
	if g.variants[union] == nil {
		g.variants[union] = make(map[string]*contract.Type, len(union.Variants))
		for _, v := range union.Variants {
			g.variants[union][v.TagValue] = v
		}
	}
	return g.variants[union]
}

// pair returns a pair, which complete examines if it is new.
func (g *graph) pair(writer, reader *contract.Type, chosen bool) *pair {
	key := pairKey{writer, reader, chosen}
	if g.pairs[key] == nil {
		g.pairs[key] = &pair{pairKey: key}
		g.all = append(g.all, g.pairs[key])
	}
	return g.pairs[key]
}

// complete examines every pair, and then spreads the problems to their parents, breadth first.
func (g *graph) complete() error {
	for i := 0; i < len(g.all); i++ {
		if len(g.all) > pairsMax {
			return fmt.Errorf("the versions combine their types in more than %d ways; compare smaller changes", pairsMax)
		}
		examination{g, g.all[i]}.run()
	}
	for i := 0; i < len(g.trails); i++ {
		t := g.trails[i]
		for _, e := range t.at.parents {
			g.reach(trail{t.problem, t.class, e.pair, e.step, t})
		}
	}
	return nil
}

// reach records a trail, unless its pair knows the problem or has enough of them.
func (g *graph) reach(t trail) {
	known := &t.at.reached[t.class]
	if len(*known) > findingsMax || slices.ContainsFunc(*known, func(k *trail) bool { return k.problem == t.problem }) {
		return
	}
	*known = append(*known, &t)
	g.trails = append(g.trails, &t)
}
