package compat

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
)

// rewriters finds the services that read a type and write it again. An old one drops a new field,
// and cannot write a new variant of an open union. A contract does not say what a service does with
// a value, so each service that could pass it on counts.
type rewriters struct {
	outputs  map[string][]output        // by service
	contents map[*contract.Type]typeSet // of the outputs' types, filled on demand
}

// output is a part of an entry that a service writes.
type output struct {
	entry  *contract.Entry
	result bool
}

func rewritersOf(c *contract.Contract, u users) rewriters {
	r := rewriters{outputs: map[string][]output{}, contents: map[*contract.Type]typeSet{}}
	for _, e := range c.Entries {
		for _, result := range []bool{false, true} {
			if typeOf(e, result) == nil {
				continue
			}
			writers, _ := u.of(e, result)
			for _, name := range writers {
				r.outputs[name] = append(r.outputs[name], output{e, result})
			}
		}
	}
	return r
}

// rewrites reports whether a service that has read a type in a part writes it again. A lost field
// counts only in stored data, whereas an unknown variant fails every write.
func (r rewriters) rewrites(service string, read part, t *contract.Type, loss class) bool {
	return slices.ContainsFunc(r.outputs[service], func(o output) bool {
		if read.result && o.entry == read.old && !o.result { // the request precedes its own result
			return false
		}
		if loss == droppedField && !isStored(o.entry) {
			return false
		}
		written := typeOf(o.entry, o.result)
		if r.contents[written] == nil {
			r.contents[written] = typeSet{}
			r.contents[written].add(written)
		}
		return r.contents[written][t]
	})
}

// addRewrites adds a finding for each new field and variant of a part that one of its readers writes again.
func (c *comparison) addRewrites(p part, writers, readers []string) {
	readers = slices.DeleteFunc(slices.Clone(readers), func(name string) bool { return c.rewriters.outputs[name] == nil })
	if len(readers) == 0 || len(p.fore.reached[droppedField])+len(p.fore.reached[unknownVariant]) == 0 {
		return
	}
	// The lists in reached are abridged, and may lack the one type that is written again.
	room := findingsMax
	for at := range p.fore.walk {
		for _, loss := range []class{droppedField, unknownVariant} {
			trails := at.trails(loss)
			if trails == nil {
				continue
			}
			first := slices.DeleteFunc(slices.Clone(readers), func(name string) bool {
				return !c.rewriters.rewrites(name, p, at.reader, loss)
			})
			if len(first) == 0 {
				continue
			}
			if len(trails) > room {
				trails = trails[:room]
				c.Abridged = append(c.Abridged, p.now.Name)
			}
			room -= len(trails)
			if len(trails) == 0 { // the last listed finding carries these services into the order
				last := &c.Findings[len(c.Findings)-1]
				last.First = slices.Compact(slices.Sorted(slices.Values(slices.Concat(last.First, first))))
			}
			c.add(p, Finding{Verdict: ReadersFirst, First: first, Then: writers}, Old, trails)
		}
	}
}

// visit is a pair with the shortest way to it.
type visit struct {
	*pair
	from *visit // nil at the start
	step *step
}

// walk yields the pair and each pair inside it once, breadth first.
func (p *pair) walk(yield func(*visit) bool) {
	seen := map[*pair]bool{p: true}
	for queue := []*visit{{pair: p}}; len(queue) > 0 && yield(queue[0]); queue = queue[1:] {
		for _, e := range queue[0].children {
			if !seen[e.pair] {
				seen[e.pair] = true
				queue = append(queue, &visit{e.pair, queue[0], e.step})
			}
		}
	}
}

// trails returns the ways from the start of the walk to the visited pair's own problems.
func (v *visit) trails(c class) (trails []*trail) {
	for _, t := range v.reached[c] {
		if t.next != nil {
			break // a pair's own problems come first
		}
		for at := v; at.from != nil; at = at.from {
			t = &trail{t.problem, c, at.from.pair, at.step, t}
		}
		trails = append(trails, t)
	}
	return trails
}
