package flows

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// Flows that began on the last release finish, with the old calls and in the scope, and repeat no step.
func TestFlowsInFlightSurviveAnUpgrade(t *testing.T) {
	dir, err := filepath.Abs(root)
	check(t, err)
	last, err := releases.Last(dir)
	check(t, err)
	released, err := releases.Broker(dir, last)
	check(t, err)
	eachSDK(t, func(t *testing.T, s sdk) {
		program := filepath.Join(t.TempDir(), "fitzd")
		check(t, os.Symlink(released, program))
		x := startSiteWith(t, s, program)
		x.startWorker(t)
		old := []Op{step("charge").old(), nap("nap").old(), wait("approval").old(), step("end").old()}
		staying, moving := x.send(t, 0, succeed, old...), x.send(t, 0, succeed, old...)
		inScope := scope(step("charge"), nap("nap"), wait("approval"), step("end"))
		jobs := []*job{staying, moving, x.send(t, 0, succeed, inScope)}
		for _, j := range jobs {
			j.waitsFor("approval")
		}

		check(t, os.Remove(program))
		check(t, os.Symlink(build(t, "broker/cmd/fitzd"), program))
		check(t, x.broker.Restart(t.Context()))
		moving.setProgram(inScope)
		for _, j := range jobs {
			j.waitsFor("approval") // the test's client has reconnected
			j.signal("approval", "yes")
			j.completes("charge end", "charge=charge1, approval=yes")
		}
	})
}
