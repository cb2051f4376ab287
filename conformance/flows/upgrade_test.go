package flows

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// Flows that the last release's worker began on its broker finish after an upgrade, and repeat no step. That worker
// continues on today's broker. Today's continues both its scope and what it stored without one.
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
		inScope := x.send(t, 0, succeed, scope(steps...))
		for _, j := range []*job{staying, moving, inScope} {
			j.waitsFor("approval")
		}

		check(t, os.Remove(program))
		check(t, os.Symlink(build(t, "broker/cmd/fitzd"), program))
		check(t, x.broker.Restart(t.Context()))
		finish(staying)

		killReleasedWorker()
		x.sdk = s
		x.startWorker(t)
		moving.setProgram(scope(steps...))
		finish(moving)
		finish(inScope)
	})
}
