package schedule_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Q-188, H-17
func TestFullGroupStopsOnlyItsSchedules(t *testing.T) {
	w := inMemory(t, nil)
	limit := func(n uint32) {
		policy := &wire.QueueConfigureRequest{Route: jobQueue, GroupMaxWaiting: n, HasGroupMaxWaiting: true}
		equal(t, w.session().Call(wire.TypeQueueConfigure, policy, nil), 0)
	}
	limit(1)
	crowded := queued("1-3 * * * *", "a", all)
	crowded.Group, crowded.HasGroup = "g", true
	w.session().define(crowded, queued("1-3 * * * *", "b", all))
	w.Advance(4*time.Minute + 30*time.Second)
	equal(t, len(w.jobs()), 1+3)
	w.logs(`the group \"g\" has 1 waiting, and the request adds 1" in_full_groups=1`)
	limit(0)
	w.Advance(2 * time.Second)
	equal(t, len(w.jobs()), 3+3)
	w.hasMisses(0, 0)
}
