package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// sleepRequest suspends a delivery for a step that nobody signals.
func sleepRequest(d delivery, step string, length time.Duration) *wire.QueueAwaitStepRequest {
	return &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: step, Timeout: millis(length), HasTimeout: true,
	}
}

//
//
//fitz:tier bulky
func TestChargesOfStepsMatchTheHeap(t *testing.T) {
	name := func(length int, n uint64) string { return fmt.Sprintf("%0*d", length, n) }
	running := func(s session) delivery {
		s.send(entry{})
		return s.take(1, "")[0]
	}
	sleeping := func(nameLength int) func(session) {
		return func(s session) {
			d := running(s)
			equal(s.w.t, s.Call(wire.TypeQueueAwaitStep, sleepRequest(d, name(nameLength, d.MessageID), day), nil), 0)
		}
	}
	checkpoints := func(count uint64, nameLength int) func(session) {
		return func(s session) {
			request := wire.QueueSetStepRequest{Route: jobs, MessageID: s.send(entry{}), Value: make([]byte, 1000)}
			for i := range count {
				request.Name = name(nameLength, request.MessageID*count+i)
				equal(s.w.t, s.Call(wire.TypeQueueSetStep, &request, nil), 0)
			}
		}
	}
	entries := func(count uint64, nameLength int) func(session) {
		return func(s session) {
			s.Wanted |= wire.CapFlowJournal
			d := running(s)
			for i := range count {
				stepper{s}.call(d, name(nameLength, i), name(nameLength, i/2))
			}
			s.settle(after(time.Hour, outcome(d, snooze, "")))
		}
	}
	children := func(count int, completed bool) func(session) {
		return func(s session) {
			d, batch := running(s), batchOf("", 0, make([]entry, count)...)
			batch.Route, batch.Parent, batch.HasParent = mail, wire.QueueParent{Route: jobs, ID: d.MessageID, Step: "children"}, true
			s.sendBatch(batch)
			equal(s.w.t, s.Call(wire.TypeQueueAwaitStep, sleepRequest(d, "sleep", day), nil), 0)
			for i := 0; completed && i < count; i++ {
				equal(s.w.t, s.complete(s.reserve(mail, 1, 0).messages()[0]), 0)
			}
		}
	}
	pair := func(s session) {
		second := sendPart(entry{})
		second.Send.After, second.Send.HasAfter = []uint32{0}, true
		equal(s.w.t, s.commit(sendPart(entry{}), second).Kind, wire.CommitVerdictKindCommitted)
	}
	for kind, c := range map[string]struct {
		flows int
		add   func(session)
	}{
		"sleep": {2000, sleeping(8)}, "sleep with a long name": {2000, sleeping(128)},
		"checkpoint": {2000, checkpoints(1, 8)}, "checkpoints with long names": {150, checkpoints(33, 128)},
		"child": {1000, children(1, false)}, "children": {100, children(65, false)}, "outcomes": {100, children(33, true)},
		"after": {2000, pair}, "entry": {1000, entries(1, 8)}, "entries with long names": {100, entries(33, 128)},
	} {
		t.Run(kind, func(t *testing.T) {
			compareWithHeap(t, c.flows, 3, func(_ world, s session) {
				for range c.flows {
					c.add(s)
				}
			})
		})
	}
}

//
//
//fitz:tier bulky
func TestSleepingFlowWithTenStepsTakesLittleHeap(t *testing.T) {
	const most = 1700
	flows := size(1000, 100_000)
	used := compareWithHeap(t, flows, 2, func(_ world, s session) {
		for i := range flows {
			var order entry
			ownKey(&order, i)
			s.send(order)
			d := s.take(1, "")[0]
			for step := range 10 {
				set := &wire.QueueSetStepRequest{Route: jobs, MessageID: d.MessageID, Name: fmt.Sprint("send-label", step)}
				set.Call, set.HasCall = following(fmt.Sprint("send-label", max(step-1, 0))), true
				equal(t, s.Call(wire.TypeQueueSetStep, set, nil), 0)
			}
			equal(t, s.Call(wire.TypeQueueAwaitStep, sleepRequest(d, "cool-off", day), nil), 0)
		}
	})
	if used > most {
		t.Errorf("a flow takes %d bytes", used)
	}
}
