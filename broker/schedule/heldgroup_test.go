package schedule_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Another schedule with the same group and key may do other work, and so stays behind the dead letter.
func TestOccurrenceTakesThePlaceOfItsOwnDeadLetter(t *testing.T) {
	for name, wantReady := range map[string]uint64{"a": 1, "b": 0} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.session()
			define := func(name string) {
				o := queued("* * * * *", name, wire.ScheduleMissedPolicyOnce)
				o.Group, o.HasGroup, o.Unique, o.HasUnique = "sync", true, "sync", true
				w.session().define(o)
			}
			hold := &wire.QueueConfigureRequest{Route: jobQueue, HoldOnDead: true, HasHoldOnDead: true}
			equal(t, s.Call(wire.TypeQueueConfigure, hold, nil), 0)
			define("a")
			w.Advance(61 * time.Second)
			equal(t, s.Call(wire.TypeQueueDeadLetter, &wire.QueueDeadLetterRequest{Route: jobQueue, MessageID: w.jobs()[0].ID}, nil), 0)
			equal(t, s.Call(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: area + "a"}, nil), 0)
			w.Restart(0)
			define(name)
			w.Advance(time.Minute)
			var info wire.QueueInfoReply
			equal(t, w.session().Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobQueue}, &info), 0)
			equal(t, [...]uint64{info.Dead, info.Ready, info.Blocked}, [...]uint64{1, wantReady, 1 - wantReady})
		})
	}
}
