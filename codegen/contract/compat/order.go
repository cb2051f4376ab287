package compat

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
)

// users has the services of each verb and entry.
type users map[use][]string

type use struct {
	verb  contract.Verb
	entry *contract.Entry
}

func usersOf(c *contract.Contract) users {
	u := users{}
	for _, s := range c.Services {
		for _, used := range s.Uses {
			key := use{used.Verb, used.Entry}
			u[key] = append(u[key], s.Name)
			if stream := used.Entry.Of; stream != nil && used.Verb == contract.Consumes {
				key = use{contract.Reads, stream}
				u[key] = append(u[key], s.Name)
			}
		}
	}
	return u
}

// of returns the services that write and read an entry's payload, or its result.
func (u users) of(e *contract.Entry, result bool) (writers, readers []string) {
	if result {
		return u.with(e, contract.Consumes, contract.Serves), u.with(e, contract.Awaits, contract.Manages, contract.Calls)
	}
	writers = u.with(e, contract.Sends, contract.Manages, contract.Appends, contract.Writes, contract.Calls, contract.Publishes)
	if e.Of != nil {
		writers = u.with(e.Of, contract.Appends)
	}
	return writers, u.with(e, contract.Consumes, contract.Reads, contract.Writes, contract.Serves)
}

// handlers returns the services that take an entry's jobs or answer its calls.
func (u users) handlers(e *contract.Entry) []string {
	return u.with(e, contract.Consumes, contract.Serves)
}

func (u users) with(e *contract.Entry, verbs ...contract.Verb) (names []string) {
	for _, verb := range verbs {
		names = append(names, u[use{verb, e}]...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// OnBothSides returns the services that would have to precede themselves. While one is replaced, its
// new instances exchange data with its old ones.
func (f Finding) OnBothSides() []string {
	return slices.DeleteFunc(slices.Clone(f.First), func(name string) bool {
		_, found := slices.BinarySearch(f.Then, name)
		return !found
	})
}

// Order returns the services of all findings in stages, to be deployed one after another. Services
// that each have to precede another of them, and all that follow those, are in circular instead.
func (r Report) Order() (stages [][]string, circular []string) {
	before := map[string]map[string]bool{}
	for _, f := range r.Findings {
		for _, name := range slices.Concat(f.First, f.Then) {
			if before[name] == nil {
				before[name] = map[string]bool{}
			}
		}
		for _, later := range f.Then {
			for _, first := range f.First {
				if first != later {
					before[later][first] = true
				}
			}
		}
	}
	for {
		var stage []string
		for name, earlier := range before {
			maps.DeleteFunc(earlier, func(first string, _ bool) bool { return before[first] == nil })
			if len(earlier) == 0 {
				stage = append(stage, name)
			}
		}
		if stage == nil {
			return stages, slices.Sorted(maps.Keys(before))
		}
		slices.Sort(stage)
		stages = append(stages, stage)
		for _, name := range stage {
			delete(before, name)
		}
	}
}
