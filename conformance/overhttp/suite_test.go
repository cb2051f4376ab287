package overhttp

import (
	"slices"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/conformance/scenario"
)

// sessionless lists the steps that neither look at a session's frames nor depend on their order or on its end.
var sessionless = []string{
	"peer", "mint", "do", "set", "check", "each", "repeat", "routine", "run", "eventually", "settle", "advance",
	"restart_broker", "stop_broker", "start_broker",
}

// unkept lists the scenarios that test how a reservation belongs to its session, which none over HTTP does.
var unkept = []string{
	"CONTROL-FORCE", "CONTROL-GROUPS", "CONTROL-PRIORITY", "CONTROL-STALLS", "CONTROL-UNIQUE", "QUEUE-PEEK", "QUEUE-SETTLE",
}

// orderedHeaders is a scenario that expects an order of headers, which a JSON object does not have.
const orderedHeaders = "STREAM-HEADERS"

// rejectedTrace is a scenario that expects the rejection of a long trace, which HTTP cuts.
const rejectedTrace = "HISTORY-FAILURES"

// retriedResult is a scenario that expects a retry for a completion with an unknown file, which HTTP rejects.
const retriedResult = "VALUES-LARGE"

// journaled lists the scenarios that read a flow's journal, which the steps of HTTP do not show.
var journaled = []string{"FLOW-DIVERGED", "FLOW-JOURNAL"}

// staysInSession reports whether a request depends on its session, or comes from a peer that plays an older
// client. HTTP always has every capability.
func staysInSession(r engine.PeerRequest) bool {
	reserves := slices.Contains([]string{"queue.take", "queue.keep", "queue.settle", "queue.progress"}, r.Message)
	isNewer := func(s scenario.Step) bool { return len(s.List("capabilities")) > len(r.Peer.Options().Want) }
	isOlder := r.Peer.Options().Name == "old" || anyStep(r.Scenario.Steps, isNewer)
	isRetried := r.Scenario.ID == retriedResult && r.Message == "queue.settle"
	readsJournal := r.Message == "queue.steps" && slices.Contains(journaled, r.Scenario.ID)
	return isOlder || isRetried || readsJournal ||
		reserves && (slices.Contains(unkept, r.Scenario.ID) || r.Scenario.ID == rejectedTrace)
}

func anyStep(steps []scenario.Step, is func(scenario.Step) bool) bool {
	return slices.ContainsFunc(steps, func(s scenario.Step) bool { return is(s) || anyStep(s.Steps, is) })
}

// suits reports whether a scenario needs no session, and uses an operation that has an endpoint.
func (b *bridge) suits(s *scenario.Scenario) bool {
	needsSession := func(s scenario.Step) bool {
		return !slices.Contains(sessionless, s.Action) || s.Has("to") || s.Has("door")
	}
	steps := slices.Concat(s.Steps, s.Always)
	return s.Subject == "broker" && s.ID != orderedHeaders && !anyStep(steps, needsSession) &&
		anyStep(steps, func(s scenario.Step) bool { return s.Action == "do" && len(b.endpointsOf(s.Name)) > 0 })
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Each request that has a form in HTTP is sent that way, and the scenario checks the reply as usual. Other requests,
// such as the ACQUIRE before a QUERY, use the peer's session.
func TestScenariosOverHTTP(t *testing.T) {
	tree := must(kit.Open("../.."))
	spec, _, err := load.Load("../../spec/fitz.yaml")
	config := tree.Config()
	b := &bridge{spec: config.Spec, api: must(httpapi.New(must(descriptor.New(must(spec, err))))), sent: map[string]int{}}
	config.Scenarios = slices.DeleteFunc(config.Scenarios, func(s *scenario.Scenario) bool { return !b.suits(s) })
	config.Vectors, config.Detour = nil, b.execute
	config.Select = engine.Selection{Subject: "broker", Transports: []string{"tcp"}, Labels: []string{scenario.LabelsOn}}
	config.Broker = must(tree.OwnBroker(t.Context(), t.TempDir()))
	config.Broker.Env = append(config.Broker.Env, "FITZ_HTTP_API=true")

	run := must(must(engine.New(config)).Run(t.Context()))
	for _, c := range run.Cases {
		if c.Verdict != engine.Pass {
			t.Errorf("%s, step %s: %.600s", c.Name, c.Step, c.Message)
		}
	}
	total := 0
	for _, n := range b.sent {
		total += n
	}
	t.Logf("%d scenarios in %d cases: %d requests over HTTP, %d in sessions", len(b.sent), len(run.Cases), total, b.kept.Load())
	if len(b.sent) < 60 {
		t.Error("too few scenarios sent a request over HTTP")
	}
}
