package descriptor

import "strconv"

// Trait is a property of a request that tells an SDK's session how to treat it.
type Trait struct {
	Name  string // its key in the specification
	Value bool
}

// Traits returns the traits in which an operation differs from a plain request, which only delays a drain.
func (op *Operation) Traits() []Trait {
	var traits []Trait
	add := func(name string, value, plain bool) {
		if value != plain {
			traits = append(traits, Trait{name, value})
		}
	}
	add("priority", op.Priority, false)
	add("may_overtake", op.MayOvertake, false)
	add("waits_for_writer", op.WaitsForWriter, false)
	add("waits_for_data", op.WaitsForData, false)
	add("delays_drain", op.DelaysDrain, true)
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
