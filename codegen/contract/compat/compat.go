// Package compat compares two versions of a contract: what each writes with what the other reads.
//
// Types are compared by structure, so renaming one changes nothing. Each pair of a writer's and a
// reader's type is examined once (graph.go, pairs.go), and its problems then spread to the entries
// that contain it. The cost is linear in the pairs, however the types recur or share each other.
//
// Generated types keep the members and open variants that they do not know, and write them again. So
// an old reader needs no place in the order for a new one, whatever it does with the value.
package compat

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

// Verdict says whether a change can be deployed, and in which order.
type Verdict string

// The verdicts. A change that passes has no finding.
const (
	Break        Verdict = "break"
	ReadersFirst Verdict = "readers first"
	WritersFirst Verdict = "writers first"
)

// Version is one of the two contracts.
type Version string

// The versions.
const (
	Old Version = "old"
	New Version = "new"
)

// Other returns the opposite version.
func (v Version) Other() Version {
	if v == Old {
		return New
	}
	return Old
}

// Effect is what a version does with a payload of the other version.
type Effect string

// The effects.
const (
	Rejects  Effect = "rejects"
	Changes  Effect = "changes"        // it reads the payload, and loses a part of it
	Ignores  Effect = "ignores"        // it reads the payload, and no program of that version sees a part of it
	Misreads Effect = "misreads"       // it gives the value another meaning, as when it takes Base64 for the text itself
	Misses   Effect = "never receives" // it does not use the route
)

// Finding is one incompatibility of one entry.
type Finding struct {
	Verdict Verdict
	Pos     contract.Pos // in the new version, unless that has nothing to point at
	Entry   string       // the new name, unless the entry has vanished
	Part    string       // job, result, record, value, request, response, body, route, endings or step
	Path    string       // within the payload, such as .lines[].price
	Problem string
	Fix     string // of a break

	// Witness is a payload that the other version takes, and on which Reader has the Effect. It is nil
	// if no payload can show the problem, or if TooLarge is set.
	Witness  json.RawMessage
	TooLarge bool // the witness would exceed WitnessBytesMax
	Reader   Version
	Effect   Effect

	// First has the services to deploy before those of Then. Both are empty for a break. A service
	// that both writes and reads is in both.
	First, Then []string
}

// Report is the result of a comparison.
type Report struct {
	Findings []Finding

	// Abridged names the entries that have more findings than are listed. Their verdicts are complete.
	Abridged []string
}

// Breaks reports whether any finding is a break.
func (r Report) Breaks() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Verdict == Break })
}

// part is one direction of an entry's traffic, such as the requests of a call.
type part struct {
	old, now       *contract.Entry
	name           string
	result         bool
	stored         bool
	backward, fore *pair // old data with new readers, and new data with old readers
}

// Compare returns the findings of every entry of the old version, in the order of its file, and
// then those of its steps' types. It fails only at pairsMax.
func Compare(old, now *contract.Contract) (Report, error) {
	backward, fore := newGraph(New), newGraph(Old)
	c := comparison{users: usersOf(old), successors: usersOf(now)}
	entries := newMatcher(now)
	var steps []func()
	compareTypes := func(p part, from, to *contract.Type) {
		p.backward, p.fore = backward.pair(from, to, false), fore.pair(to, from, false)
		steps = append(steps, func() { c.judge(p) })
	}
	for _, was := range old.Entries {
		is := entries.find(was)
		steps = append(steps, func() { c.compareRoutes(was, is, now) })
		if is == nil {
			continue
		}
		for _, p := range partsOf(was, is) {
			compareTypes(p, typeOf(was, p.result), typeOf(is, p.result))
		}
	}
	renamed := newTypesByOutline(old, now)
	for _, was := range stepTypes(old) {
		is := cmp.Or(now.Type(was.Name), renamed[outline(was)])
		if is == nil {
			steps = append(steps, func() { c.addVanishedStepType(was) })
			continue
		}
		named := &contract.Entry{Name: is.Name} // no service lists it, so its findings name none
		compareTypes(part{old: named, now: named, name: StepPart, stored: true}, was, is)
	}
	if err := cmp.Or(backward.complete(), fore.complete()); err != nil {
		return Report{}, err
	}
	for _, step := range steps {
		step()
	}
	c.Abridged = slices.Compact(c.Abridged)
	return c.Report, nil
}

type comparison struct {
	Report
	users      users // of the old version, because only a service that runs already can be out of date
	successors users // of the new version
}

// partNames has the names of an entry's payload and result.
var partNames = map[contract.EntryKind][2]string{
	contract.Queue: {"job", "result"}, contract.Consumer: {"job", "result"}, contract.Stream: {"record"},
	contract.Key: {"value"}, contract.Call: {"request", "response"}, contract.Notices: {"body"},
}

func partsOf(was, is *contract.Entry) []part {
	stored := was.Kind != contract.Call && was.Kind != contract.Notices
	parts := []part{{old: was, now: is, name: partNames[was.Kind][0], stored: stored}}
	if was.Result != nil && is.Result != nil {
		parts = append(parts, part{old: was, now: is, name: partNames[was.Kind][1], stored: stored, result: true})
	}
	return parts
}

func typeOf(e *contract.Entry, result bool) *contract.Type {
	if result {
		return e.Result
	}
	return e.Payload
}

// judge adds the findings of one part.
func (c *comparison) judge(p part) {
	oldData := slices.Concat(p.backward.reached[unreadable], p.backward.reached[ignored])
	newData := p.fore.reached[unreadable]
	writers, readers := c.users.of(p.old, p.result)
	verdicts := [2]Finding{
		{Verdict: WritersFirst, First: writers, Then: readers},
		{Verdict: ReadersFirst, First: readers, Then: writers},
	}
	switch {
	case len(oldData) > 0 && len(newData) > 0 && !p.stored:
		verdicts = [2]Finding{{Verdict: Break}, {Verdict: Break}}
	case len(oldData) > 0 && p.stored:
		verdicts[0], newData = Finding{Verdict: Break}, nil // no order of deployment helps
	}
	c.add(p, Finding{Verdict: Break}, New, p.backward.reached[retirement])
	c.add(p, verdicts[0], New, oldData)
	c.add(p, verdicts[1], Old, newData)
}

func (c *comparison) add(p part, f Finding, reader Version, trails []*trail) {
	if len(trails) > findingsMax {
		trails = trails[:findingsMax]
		c.Abridged = append(c.Abridged, p.now.Name)
	}
	f.Entry, f.Part, f.Reader = p.now.Name, p.name, reader
	for _, t := range trails {
		found := t.problem
		f.Pos, f.Path, f.Problem, f.Effect = t.position(), t.path(), found.text, found.effect
		if f.Verdict == Break {
			f.Fix = cmp.Or(found.fix, newRoute)
			if p.name == StepPart {
				f.Fix = strings.Replace(f.Fix, newRoute, newType, 1)
			}
		}
		f.Witness, f.TooLarge = nil, false
		if found.effect != "" {
			f.Witness, f.TooLarge = witness(t)
		}
		c.Findings = append(c.Findings, f)
	}
}

// The remedies for a break of an entry, and of a step.
const (
	newRoute = "add an entry with a new route, and keep the old one"
	newType  = "add a type for new jobs, and keep the old one"
)
