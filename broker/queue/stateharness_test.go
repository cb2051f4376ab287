package queue_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stating returns a session that has asked for job states.
func (w world) stating() stepper {
	s := w.stepper()
	s.Wanted |= wire.CapJobStates
	return s
}

func intoGroup(name string, e entry) entry {
	e.Group, e.HasGroup = name, true
	return e
}

func forOrder(e entry) entry { return intoGroup("order", e) }

func (s session) cancel(id uint64) wire.Code {
	return s.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id}, nil)
}

func (s session) retryDead(id uint64) wire.Code {
	return s.Call(wire.TypeQueueRetryDeadLetter, &wire.QueueRetryDeadLetterRequest{Route: jobs, MessageID: id}, nil)
}

func (s session) dropDead(id uint64) wire.Code {
	return s.Call(wire.TypeQueueDropDeadLetter, &wire.QueueDropDeadLetterRequest{Route: jobs, MessageID: id}, nil)
}

func (w world) retryAll() adminapi.Changed {
	changed := must(w.adminRetry(jobs, all))
	w.Settle()
	return changed
}

func (s session) byKey(key string) wire.QueueJobRecord {
	s.w.t.Helper()
	var reply wire.QueueGetUniqueReply
	equal(s.w.t, s.Call(wire.TypeQueueGetUnique, &wire.QueueGetUniqueRequest{Route: jobs, Unique: key}, &reply), 0)
	return reply.Record
}

// drain completes jobs one at a time until none is ready, and returns their bodies.
func (s session) drain() string {
	s.w.t.Helper()
	var bodies []string
	for {
		var reply wire.QueueTakeReply
		equal(s.w.t, s.Call(wire.TypeQueueTake, taking(1, 0), &reply), 0)
		equal(s.w.t, s.w.Queue().Verify(), nil)
		if len(reply.Deliveries) == 0 {
			return strings.Join(bodies, " ")
		}
		bodies = append(bodies, string(reply.Deliveries[0].Body))
		s.settle(outcome(reply.Deliveries[0], complete, ""))
	}
}

// waitsFor checks the causes of a job's wait, each with the job that it names and the time that is left.
func (s stepper) waitsFor(id uint64, want string) {
	s.w.t.Helper()
	var got []string
	for _, w := range s.record(id).Waits {
		if w.HasHeldBy {
			w.Cause += fmt.Sprint("#", w.HeldBy)
		}
		if w.HasNotBefore {
			w.Cause += "@" + time.UnixMilli(int64(w.NotBefore)).Sub(s.w.Clock.Wall()).Round(time.Second).String()
		}
		got = append(got, w.Cause)
	}
	equal(s.w.t, strings.Join(got, " "), want)
}
