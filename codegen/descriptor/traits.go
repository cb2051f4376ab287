package descriptor

import "strconv"

// Trait is a property of a request that tells an SDK's session how to treat it.
type Trait struct {
	Name  string // its key in the specification
	Value bool
}

// TraitDefinition describes a trait that every request has.
type TraitDefinition struct {
	Name  string // its key in the specification
	Doc   string // completes "reports whether"
	Plain bool   // its value for a plain request
	Of    func(*Operation) bool
}

// TraitDefinitions lists every trait.
var TraitDefinitions = []TraitDefinition{
	{"priority", "an SDK gives a request a window of its own (W-57)", false,
		func(op *Operation) bool { return op.Priority }},
	{"may_overtake", "the broker may answer a request ahead of earlier ones (W-85)", false,
		func(op *Operation) bool { return op.MayOvertake }},
	{"waits_for_writer", "a request parks while its route has another writer (K-36)", false,
		func(op *Operation) bool { return op.WaitsForWriter }},
	{"waits_for_data", "a request may park while there is nothing to read", false,
		func(op *Operation) bool { return op.WaitsForData }},
	{"delays_drain", "a client that drains or leaves a session waits for the reply (W-67)", true,
		func(op *Operation) bool { return op.DelaysDrain }},
}

// Traits returns the traits in which an operation differs from a plain request, which only delays a drain.
func (op *Operation) Traits() []Trait {
	var traits []Trait
	for _, t := range TraitDefinitions {
		if value := t.Of(op); value != t.Plain {
			traits = append(traits, Trait{t.Name, value})
		}
	}
	return traits
}

// Storing returns the message numbers of the writes that a sync covers, in decimal.
func (p *Protocol) Storing() []string {
	var numbers []string
	for _, d := range p.Domains {
		for _, op := range d.Requests() {
			if op.Stores {
				numbers = append(numbers, strconv.Itoa(op.Number))
			}
		}
	}
	return numbers
}
