package oracle

import (
	"maps"
	"math/bits"
	"slices"
)

// examples are the lists from which scenarios take their cases, so that they follow the spec.
var examples = map[string]func(*Spec) []any{
	"capabilities":       (*Spec).announced,
	"methods":            (*Spec).Methods,
	"long_polls":         (*Spec).longPolls,
	"awaited_calls":      (*Spec).awaitedCalls,
	"abandoned_calls":    (*Spec).abandonedCalls,
	"subscriptions":      (*Spec).subscriptionExamples,
	"later_capabilities": (*Spec).laterCapabilities,
	"job_options":        (*Spec).jobOptions,
}

// ExampleNames returns the names that Examples knows, sorted.
func ExampleNames() []string { return slices.Sorted(maps.Keys(examples)) }

// Examples returns the value of a scenario variable that is derived from the spec. False: there is no such variable.
func (s *Spec) Examples(name string) ([]any, bool) {
	list, ok := examples[name]
	if !ok {
		return nil, false
	}
	return list(s), true
}

// CapabilityNames returns the names of the known capabilities in a set, by rising bit.
func (s *Spec) CapabilityNames(set uint64) []any {
	names := []any{}
	for ; set != 0; set &= set - 1 {
		if name := s.wire.bitNames[1<<bits.TrailingZeros64(set)]; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// announced returns the capabilities of a broker that is built from the spec.
func (s *Spec) announced() []any { return s.CapabilityNames(s.wire.announced) }

// laterCapabilities returns each capability that a later field or a set's field needs, or whose bit is above 31. It comes
// with the calls that need it and those that do not, of the methods that have both or only the first.
func (s *Spec) laterCapabilities() []any {
	var all []any
	for _, announced := range s.announced() {
		name := announced.(string)
		later, received := s.wire.bits[name]>>32 != 0, false
		for _, m := range s.messages {
			for _, f := range m.layout.fields {
				later = later || f.needs == name && (f.extends != nil || f.set != "")
				received = received || f.needs == name && m.down
			}
		}
		if !later || s.isRequired(name) {
			continue
		}
		var supported, unsupported, asked []any
		for _, m := range s.methods {
			needing, others := m.split(s, name)
			if needing != nil {
				unsupported, supported = append(unsupported, needing...), append(supported, others...)
			}
		}
		if received {
			asked = append(asked, name)
		}
		all = append(all, map[string]any{"name": name, "asked": asked, "supported": supported, "unsupported": unsupported})
	}
	return all
}

// split returns the calls of a method that need a capability, and the others.
func (m method) split(s *Spec, capability string) (needing, others []any) {
	for _, x := range m.exchanges(s) {
		call := m.call(x.request, x.replies)
		if slices.Contains(m.capabilities(x.request), capability) {
			needing = append(needing, call)
		} else {
			others = append(others, call)
		}
	}
	return needing, others
}

// longPollMs is how long the examples wait, unless the limit of their field is lower.
const longPollMs = 5000

// longPolls returns a call of each method whose request parks.
func (s *Spec) longPolls() []any {
	var all []any
	for _, m := range s.methods {
		if !m.parks {
			continue
		}
		request, waitMs := s.longPoll(m)
		call := m.call(request, []Value{s.example(m.reply)})
		call["wait_ms"] = waitMs
		all = append(all, call)
	}
	return all
}

// longPoll returns a request of a method that parks, and its wait in milliseconds.
func (s *Spec) longPoll(m method) (Value, uint64) {
	f := m.request.layout.find("wait")
	wait := max(longPollMs/unitMs[f.unit], f.min)
	if f.largest > 0 {
		wait = min(wait, f.largest)
	}
	wait = min(wait, ^uint64(0)>>(64-8*f.width))
	return with(s.example(m.request), f.name, wait), wait * unitMs[f.unit]
}
