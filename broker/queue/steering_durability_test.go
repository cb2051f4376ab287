package queue_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// steerable returns a world whose queue has the backed-off job "a1", the job "a2" behind it, the upcoming job
// "later" and the ready job "ready". Their ids begin with the one that it returns.
func steerable(t *testing.T) (world, uint64) {
	w := newWorld(t, nil)
	s := w.steerer()
	id := s.send(append(grouped("a1", "a2"), delayedBy(hourMs, plain("later")[0]), plain("ready")[0])...)
	s.settle(after(time.Hour, outcome(s.take(1, "a1")[0], again, "")))
	return w, id
}

// adminView returns what the admin interface shows of the queue.
func (w world) adminView() string {
	var view strings.Builder
	q := w.queues(jobs)[0]
	fmt.Fprintln(&view, q.Ready, q.Delayed, q.Blocked, q.Reserved, q.Dead)
	for _, state := range []string{"", "ready", "delayed", "blocked", "reserved", "dead"} {
		request := &admindispatch.QueueMessages{Family: 1, Route: routeOf(jobs), State: state, MaxBytes: 9, HasMaxBytes: true}
		equal(w.t, w.Queue().Admin().QueueMessages(w.t.Context(), request, func(m adminapi.QueueMessage) bool {
			fmt.Fprintf(&view, "%s: %+v\n", state, m)
			return true
		}), nil)
	}
	return view.String()
}

// clientView returns what another session reads of the four jobs, and requires an answer.
func (w world) clientView(id uint64) string {
	var page wire.QueuePeekReply
	equal(w.t, w.steerer().Call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: jobs}, &page), 0)
	view := fmt.Sprintf("%+v\n", page)
	for i := range uint64(4) {
		request := &admindispatch.QueueJob{Family: 1, Route: routeOf(jobs), ID: id + i}
		view += fmt.Sprintf("%+v\n%+v\n", w.get(id+i), must(w.Queue().Admin().QueueJob(w.t.Context(), request)))
	}
	return view
}

func rescheduling(id, delayMs uint64) domain.Message {
	return &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, Delay: delayMs, HasDelay: delayMs > 0}
}

func prioritizing(id uint64, priority int32) domain.Message {
	return &wire.QueueSetPriorityRequest{Route: jobs, MessageID: id, Priority: priority}
}

// ST-04: until the fsync other sessions and the admin interface see the old state, and the session itself waits.
func TestSteeringIsInvisibleUntilItIsDurable(t *testing.T) {
	for name, c := range map[string]struct {
		typ     wire.MessageType
		request func(id uint64) domain.Message
	}{
		"run now":          {wire.TypeQueueReschedule, func(id uint64) domain.Message { return rescheduling(id+2, 0) }},
		"another time":     {wire.TypeQueueReschedule, func(id uint64) domain.Message { return rescheduling(id+2, 5000) }},
		"postpone":         {wire.TypeQueueReschedule, func(id uint64) domain.Message { return rescheduling(id+3, 5000) }},
		"end of a backoff": {wire.TypeQueueReschedule, func(id uint64) domain.Message { return rescheduling(id, 0) }},
		"priority":         {wire.TypeQueueSetPriority, func(id uint64) domain.Message { return prioritizing(id+1, 5) }},
		"retry now":        {wire.TypeQueueRetryNow, func(uint64) domain.Message { return &wire.QueueRetryNowRequest{Route: jobs} }},
	} {
		t.Run(name, func(t *testing.T) {
			w, id := steerable(t)
			view := func() string { return w.adminView() + w.clientView(id) }
			s, before := w.steerer(), view()
			w.Stall()
			waiting := []*request{
				s.request(c.typ, c.request(id)),
				s.request(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: jobs}),
				s.request(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: id}),
				s.request(wire.TypeQueueGetUnique, &wire.QueueGetUniqueRequest{Route: jobs, Unique: "key"}),
				w.steerer().request(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}),
				w.steerer().request(wire.TypeQueueStoppedGroups, &wire.QueueStoppedGroupsRequest{Route: jobs}),
			}
			equal(t, view(), before)
			for _, r := range waiting {
				equal(t, r.Answered(), false)
			}
			w.Resume()
			for _, r := range waiting {
				equal(t, r.Result(nil), 0)
			}
			published := view()
			equal(t, published != before, true)
			w.PowerCut(0)
			equal(t, view(), published)
		})
	}
}

func TestSteeredJobIsDeliveredAndAnnouncedOnlyOnceDurable(t *testing.T) {
	w := newWorld(t, nil)
	id := w.steerer().send(delayedBy(hourMs, plain("x")[0]), delayedBy(hourMs, plain("y")[0]))
	watcher, parked := w.watcher(jobs), w.session().request(wire.TypeQueueTake, taking(1, 30))
	w.Stall()
	for i := range uint64(2) {
		w.steerer().request(wire.TypeQueueReschedule, rescheduling(id+i, 0))
	}
	cancel := w.session().request(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id})
	equal(t, [...]bool{parked.Answered(), cancel.Answered()}, [2]bool{})
	watcher.hears("")
	w.counts(jobs, 0, 2, 0, 0)
	w.Resume()
	w.delivered(parked, "x")
	equal(t, cancel.Result(nil), wire.CodeQueueMessageNotWaiting)
	watcher.hears("jobs:1,0,1")
}

func TestJobOvertakesOnlyOnceItsPriorityIsDurable(t *testing.T) {
	w := newWorld(t, nil)
	id := w.steerer().send(plain("x", "y")...)
	w.Stall()
	w.steerer().request(wire.TypeQueueSetPriority, prioritizing(id+1, 5))
	take := w.session().request(wire.TypeQueueTake, taking(1, 0))
	equal(t, take.Answered(), false)
	w.Resume()
	w.delivered(take, "y")
}

func TestOperatorsDeadLetterIsInvisibleUntilItIsDurable(t *testing.T) {
	w, id := steerable(t)
	w.Advance(time.Second) // from then on, ready jobs wait for a worker
	before, waiter := w.adminView(), w.session().beginWait(id+2, 100)
	w.Stall()
	w.steerer().request(wire.TypeQueueDeadLetter, &wire.QueueDeadLetterRequest{Route: jobs, MessageID: id + 2})
	second := w.steerer().request(wire.TypeQueueSetPriority, prioritizing(id+2, 1))
	w.Advance(time.Second)
	equal(t, w.adminView(), before)
	equal(t, [...]bool{waiter.Answered(), second.Answered()}, [2]bool{})
	w.Resume()
	w.awaited(waiter, "dead an operator made it a dead letter")
	equal(t, second.Result(nil), wire.CodeQueueMessageNotWaiting)
	w.counts(jobs, 1, 1, 0, 1)
}

func TestAdminsRunNowIsInvisibleUntilItIsDurable(t *testing.T) {
	w, id := steerable(t)
	before, submitted, ended := w.clientView(id), w.changes(), make(chan error, 1)
	w.Stall()
	go func() {
		_, err := w.adminRunNow(only(id, id+1, id+2, id+3))
		ended <- err
	}()
	for w.changes() == submitted {
		runtime.Gosched()
	}
	equal(t, w.clientView(id), before)
	w.Unstall()
	equal(t, <-ended, nil)
	w.statesFrom(id, "ready blocked ready ready")
}

// Changes in flight build on each other, and a job that is removed meanwhile leaves the counts right.
func TestOverlappingSteeringKeepsTheCounts(t *testing.T) {
	w, id := steerable(t)
	s := w.steerer()
	w.Stall()
	s.request(wire.TypeQueueReschedule, rescheduling(id+2, 0))
	s.request(wire.TypeQueueSetPriority, prioritizing(id+2, 3))
	s.request(wire.TypeQueueReschedule, rescheduling(id+3, 5000))
	w.counts(jobs, 1, 2, 0, 0)
	s.request(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id + 3})
	w.counts(jobs, 0, 2, 1, 0)
	w.Resume()
	w.counts(jobs, 1, 1, 0, 0)
	w.PowerCut(0)
	equal(t, w.get(id+2).Priority, 3)
	w.statesFrom(id, "delayed blocked ready")
}
