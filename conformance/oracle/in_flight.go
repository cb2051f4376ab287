package oracle

import (
	"maps"
	"slices"
	"strings"
)

// operation is what the spec says about a request that is in flight when its client stops using the session.
type operation struct {
	answer         string // the message that answers it; "" if a success has none
	delaysDrain    bool
	waitsForData   bool // in a request with a wait, which then delays nothing
	waitsForWriter bool // the broker may announce that with PARKED
}

// operationOf reads the keys of an operation that decide whether a client waits for its answer.
func operationOf(d *domain, name string, op node) operation {
	o := operation{
		answer: d.name + "." + name, delaysDrain: op.get("delays_drain").str() != "false",
		waitsForData: op.get("waits_for_data").yes() || op.get("deferred").has(), waitsForWriter: op.get("waits_for_writer").yes(),
	}
	if by := op.get("answered_by"); by.has() {
		o.answer = d.name + "." + by.str()
	} else if op.get("reply").str() == "none" {
		o.answer = ""
	}
	return o
}

// InFlight returns the cases in which an operation is in flight while its client stops using the session, as
// $in_flight.NAME has them: at a drain and at a GOAWAY, and for a writer each also after PARKED. False: there is no
// such operation.
func (s *Spec) InFlight(name string) ([]any, bool) {
	op, ok := s.operations[name]
	if !ok {
		return nil, false
	}
	var cases []any
	for _, stop := range []string{"drain", "goaway"} {
		plain := map[string]any{
			"id": strings.ReplaceAll(name, ".", "_") + "_at_" + stop, "stop": stop, "message": name, "answer": op.answer,
			"may_delay": op.delaysDrain, "may_be_abandoned": !op.delaysDrain || op.waitsForData, "notices": []any{},
		}
		cases = append(cases, plain)
		if op.waitsForWriter {
			parked := maps.Clone(plain)
			parked["id"], parked["notices"] = "parked_"+plain["id"].(string), []any{"session.parked"}
			cases = append(cases, parked)
		}
	}
	return cases, true
}

// HandWritten returns the operations that have neither a generated method nor a generated subscription, sorted.
func (s *Spec) HandWritten() []string {
	names := maps.Clone(s.operations)
	for _, m := range s.methods {
		delete(names, m.request.name)
	}
	for _, sub := range s.subscriptions {
		delete(names, sub.request.name)
		delete(names, sub.unsubscribe())
	}
	return slices.Sorted(maps.Keys(names))
}

// awaitedCalls returns the cases of the generated methods whose reply a client waits for before it stops.
func (s *Spec) awaitedCalls() []any {
	var all []any
	for _, m := range s.methods {
		if !s.operations[m.request.name].delaysDrain {
			continue
		}
		request := s.example(m.request)
		if !m.parks {
			all = append(all, s.callsInFlight(m, request)...)
		}
		// Without a wait a long poll is an ordinary request, and SDKs count a writer differently.
		if wait := m.request.layout.find("wait"); wait != nil && wait.zero() != nil && !wait.zeroMeansAbsent() {
			all = append(all, s.callsInFlight(m, with(request, wait.name, wait.zero()))...)
		}
	}
	return all
}

// abandonedCalls returns the cases of the generated methods whose reply no client waits for.
func (s *Spec) abandonedCalls() []any {
	var all []any
	for _, m := range s.methods {
		switch {
		case m.parks:
			request, _ := s.longPoll(m)
			all = append(all, s.callsInFlight(m, request)...)
		case !s.operations[m.request.name].delaysDrain:
			all = append(all, s.callsInFlight(m, s.example(m.request))...)
		}
	}
	return all
}

// callsInFlight returns the cases of a method's operation, each with a call that one reply completes.
func (s *Spec) callsInFlight(m method, request Value) []any {
	reply := s.example(m.reply)
	if m.paged.by != "" {
		reply = bare(m.reply.layout, reply, keepLists) // the last page
	}
	cases, _ := s.InFlight(m.request.name)
	for _, one := range cases {
		one.(map[string]any)["call"] = m.call(request, []Value{reply})
	}
	return cases
}
