package flows

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// Flows that the last release's worker began on its broker finish after an upgrade, and repeat no step. That worker
// continues on today's broker. Today's continues both its scope and what it stored without one. Those
// steps have no entries, so changed code continues them unchecked.
func TestFlowsInFlightSurviveAnUpgrade(t *testing.T) {
	dir, err := filepath.Abs(root)
	check(t, err)
	last, err := releases.Last(dir)
	check(t, err)
	releasedBroker, err := releases.Broker(dir, last)
	check(t, err)
	releasedWorker, err := releases.Program(dir, last, "conformance/flows/goworker")
	check(t, err)
	steps := []Op{step("charge"), nap("nap"), wait("approval"), step("end")}
	withoutScope := slices.Clone(steps)
	for i := range withoutScope {
		withoutScope[i].OnMessage = true
	}
	finish := func(j *job) {
		j.waitsFor("approval") // the test's client has reconnected
		j.signal("approval", "yes")
		j.completes("charge end", "charge=charge1, approval=yes")
	}

	eachSDK(t, func(t *testing.T, s sdk) {
		program := filepath.Join(t.TempDir(), "fitzd")
		check(t, os.Symlink(releasedBroker, program))
		x := startSiteWith(t, sdk{command: []string{releasedWorker}}, program)
		killReleasedWorker := x.startWorker(t)
		staying, moving := x.send(t, 0, succeed, withoutScope...), x.send(t, 0, succeed, withoutScope...)
		inScope, unchecked, unpatched := x.start(t, nil, steps...), x.start(t, nil, steps...), x.start(t, nil, steps...)
		timed := step("ship").cancelAfter(time.Second)
		abandoned := x.start(t, behaviours{"ship": hang}, timed, step("refund"), wait("approval"), step("end"))
		for _, j := range []*job{staying, moving, inScope, unchecked, unpatched, abandoned} {
			j.waitsFor("approval")
		}

		check(t, os.Remove(program))
		check(t, os.Symlink(build(t, "broker/cmd/fitzd"), program))
		check(t, x.broker.Restart(t.Context()))
		finish(staying)

		killReleasedWorker()
		released := x.sdk
		x.sdk = s
		killWorker := x.startWorker(t)
		moving.setProgram(scope(steps...))
		finish(moving)
		finish(inScope)

		unchecked.deploy(slices.Insert(slices.Clone(steps), 1, step("scan"))...)
		unchecked.signal("approval", "yes")
		unchecked.completes("charge scan end", "charge=charge1, scan=scan1, approval=yes")

		unpatched.deploy(slices.Insert(slices.Clone(steps), 1, patched("scan", step("scan")))...)
		unpatched.signal("approval", "yes")
		unpatched.completes("charge end", "charge=charge1, scan unpatched, approval=yes")

		if s.cancels { // that release has stored the step as abandoned
			before := abandoned.effects()
			abandoned.signal("approval", "yes")
			abandoned.completes(before+" end", "ship=cancelled, refund=refund1, approval=yes")
		}

		// The last release's worker cannot check a journal, so it hands back a job that has one.
		journaled := x.start(t, nil, steps...)
		journaled.waitsFor("approval")
		killWorker()
		x.sdk = released
		killReleasedWorker = x.startWorker(t)
		journaled.signal("approval", "yes")
		r := journaled.await(func(r fitz.QueueJobRecord) bool { return r.State == fitz.QueueJobStateDelayed })
		equal(t, fmt.Sprint(r.State, " ", r.Attempts, " ", journaled.effects()), "delayed 0 charge")
		killReleasedWorker()
		x.sdk = s
		x.startWorker(t)
		journaled.runNow(nil)
		journaled.completes("charge end", "charge=charge1, approval=yes")
	})
}
