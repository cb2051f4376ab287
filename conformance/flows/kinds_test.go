package flows

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	names "github.com/fitzwire/fitz/generated/go/sdk"
)

// A deploy that uses a name for another kind of call stops its job before any new effect, and a rollback continues the
// job.
func TestNameOfAnotherKindOfCall(t *testing.T) {
	const soon = 20 * time.Millisecond
	var list []rule
	for _, c := range []struct {
		old, deployed string
		rejected      bool   // the job becomes a dead letter instead of diverging
		reason        string // a part of the divergence's error
	}{
		{old: "step", deployed: "wait"},
		{old: "step", deployed: "send", rejected: true},
		{old: "failed step", deployed: "wait", rejected: true},
		{old: "failed step", deployed: "send", rejected: true},
		{old: "wait", deployed: "step"},
		{old: "wait", deployed: "send", rejected: true},
		{old: "sleep", deployed: "step", rejected: true},
		{old: "sleep", deployed: "send", rejected: true},
		{old: "send", deployed: "step", rejected: true},
		{old: "send", deployed: "wait"},
		{old: "unfinished send", deployed: "wait", reason: "for a send, and this run used it for a step or a wait"},
	} {
		list = append(list, rule{fmt.Sprintf("%s becomes %s", c.old, c.deployed), nil, func(t *testing.T, x *site) {
			child, body := x.add(succeed, scope(step("work")))
			_, endless := x.add(succeed, scope(wait("never")))
			program := func(kind, body string) []Op {
				return beforeTheWait(map[string][]Op{
					"step": {step("x")}, "failed step": {try(step("x"))}, "wait": {wait("x")}, "sleep": {wait("x").within(soon)},
					"send": {send("x", body), wait("x")}, "unfinished send": {send("x", endless)},
				}[kind]...)
			}
			var b behaviours
			if c.old == "failed step" {
				b = behaviours{"x": failForGood}
			}
			old := program(c.old, x.child(succeed))
			j := x.start(t, b, old...)
			if c.old == "wait" {
				j.signal("x", "yes")
			}
			j.waitsFor("go")
			effects, steps := j.effects(), j.steps()
			j.deploy(program(c.deployed, body)...)
			j.signal("go", "")

			if c.rejected {
				j.dies(names.MessageFlowOtherKind)
			} else if text := j.diverges("x"); !strings.Contains(text, c.reason) {
				t.Errorf("the error %q lacks %q", text, c.reason)
			}
			equal(t, j.effects(), effects)
			equal(t, strings.TrimSuffix(j.steps(), "="), steps) // go has got its empty value
			equal(t, child.runCount(), 0)

			j.deploy(old...)
			if c.rejected {
				check(t, x.queue.RetryDead(t.Context(), orders, j.id, nil))
			} else {
				j.runNow(nil)
			}
			equal(t, j.end().State, fitz.QueueJobStateCompleted)
			equal(t, j.effects(), strings.TrimSpace(effects+" end"))
		}})
	}
	testRules(t, list)
}
