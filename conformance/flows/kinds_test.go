package flows

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// A deploy that uses a name for another kind of call stops its job before any new effect, and a rollback continues the
// job.
func TestNameOfAnotherKindOfCall(t *testing.T) {
	const (
		soon    = 20 * time.Millisecond
		wasStep = "for a step, and this run used it for a send or a wait"
		wasSend = "for a send, and this run used it for a step or a wait"
		wasWait = "for a wait, and this run used it for a step or a send"
	)
	var list []rule
	for _, c := range []struct {
		old, deployed string
		// kinds is what the error says about them. It is empty where the new call takes the stored result, and the
		// run stops at its next step.
		kinds string
	}{
		{"step", "wait", ""},
		{"step", "send", wasStep},
		{"failed step", "wait", wasStep},
		{"failed step", "send", wasStep},
		{"wait", "step", ""},
		{"wait", "send", wasWait},
		{"sleep", "step", wasWait},
		{"sleep", "send", wasWait},
		{"send", "step", wasSend},
		{"send", "wait", ""},
		{"unfinished send", "wait", wasSend},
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

			if text := j.diverges("x"); !strings.Contains(text, c.kinds) {
				t.Errorf("the error %q lacks %q", text, c.kinds)
			}
			equal(t, j.effects(), effects)
			equal(t, strings.TrimSuffix(j.steps(), "="), steps) // go has got its empty value
			equal(t, child.runCount(), 0)

			j.deploy(old...)
			j.runNow(nil)
			equal(t, j.end().State, fitz.QueueJobStateCompleted)
			equal(t, j.effects(), strings.TrimSpace(effects+" end"))
		}})
	}
	testRules(t, list)
}
