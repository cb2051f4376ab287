package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// with the default limits, all flows are asleep at once, and then finish.
//
//fitz:tier bulky
func TestMillionFlowsSleepAndFinish(t *testing.T) {
	const batch, steps = 500, 10
	flows, w := size(2*batch, 1_000_000), inMemory(t, func(l *bounds.Limits) { l.StorageMemoryBytesMax = 1 << 40 })
	s := w.stepper()
	for first := 0; first < flows; first += batch {
		entries := make([]entry, batch)
		for i := range entries {
			ownKey(&entries[i], first+i)
		}
		s.send(entries...)
	}
	eachBatch := func(run func(running []delivery)) {
		for range flows / batch {
			var reply wire.QueueTakeReply
			equal(t, s.Call(wire.TypeQueueTake, taking(batch, 0), &reply), 0)
			equal(t, len(reply.Deliveries), batch)
			run(reply.Deliveries)
		}
	}
	checkpoints := func(running []delivery, from, to int) {
		for step := from; step < to; step++ {
			w.many(batch, func(i int) *request {
				return s.Send(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{
					Route: jobs, MessageID: running[i].MessageID, Name: fmt.Sprint("send-label", step), Value: []byte("ok"),
				})
			})
		}
	}
	sleep := func(running []delivery) {
		w.many(batch, func(i int) *request {
			return s.Send(wire.TypeQueueAwaitStep, sleepRequest(running[i], "cool-off", time.Hour))
		})
	}
	eachBatch(func(running []delivery) {
		checkpoints(running, 0, steps-1)
		sleep(running)
	})
	equal(t, w.status().Suspended.Time, uint64(flows))
	t.Logf("a sleeping flow counts %.0f bytes", w.Metric("fitz_queue_index_bytes")/float64(flows))
	w.Advance(time.Hour)
	eachBatch(func(running []delivery) {
		sleep(running)
		checkpoints(running, steps-1, steps)
		var completions []settlement
		for _, d := range running {
			completions = append(completions, outcome(d, complete, ""))
		}
		s.settle(completions...)
	})
	w.counts(jobs, 0, 0, 0, 0)
	s.hasNoSteps()
}
