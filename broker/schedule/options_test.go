package schedule_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func uniquely(name string, replace bool) *options {
	o := queued(eachMinute, name, once)
	o.Unique, o.HasUnique, o.Replace, o.HasReplace = name, true, replace, true
	return o
}

func TestUniqueOccurrencesDoNotPileUp(t *testing.T) {
	w := newWorld(t, nil)
	w.session().define(uniquely("first", false), uniquely("latest", true))
	w.Advance(2 * time.Minute)
	w.PowerCut(0)
	w.Advance(time.Minute)
	w.takes("first@00:01 latest@00:03")
	w.hasMisses(2, 0)
	w.logs(`count=1 reason=overlap`)
	w.nextMinute()
	w.takes("first@00:04 latest@00:04")
}

// The queue is two minutes behind, and the schedule replaces its job every minute.
func TestReplacedOccurrenceKeepsItsPosition(t *testing.T) {
	w := newWorld(t, nil)
	w.session().define(uniquely("latest", true))
	w.nextMinute()
	other := &wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("other")}
	equal(t, w.session().Call(wire.TypeQueueEnqueue, other, nil), 0)
	w.nextMinute()
	w.PowerCut(0)
	w.nextMinute()
	var reply wire.QueueTakeReply
	equal(t, w.session().Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobQueue, Reservation: 9, Batch: 9}, &reply), 0)
	equal(t, len(reply.Deliveries), 2)
	equal(t, string(reply.Deliveries[1].Body), "other")
	equal(t, reply.Deliveries[0].SentAt > reply.Deliveries[1].SentAt, true)
}

func TestOptionsReachTheJobsAndOutlastARestart(t *testing.T) {
	w := newWorld(t, nil)
	o := uniquely("a", false)
	o.Priority, o.HasPriority, o.Group, o.HasGroup, o.MaxAttempts, o.HasMaxAttempts = -3, true, "g", true, 4, true
	o.ExpiresAfter, o.HasExpiresAfter, o.KeepFinished, o.HasKeepFinished = 1500, true, 9000, true
	w.session().define(o)
	equal(t, len(w.Repair(nil)), 0)
	d := w.described()[0]
	equal(t, fmt.Sprint(d.Priority, d.Group, d.Unique, d.MaxAttempts, d.ExpiresAfter, d.KeepFinished), "-3ga4 1500 9000")
	w.nextMinute()
	var reply wire.QueueGetReply
	equal(t, w.session().Call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobQueue, MessageID: w.jobs()[0].ID}, &reply), 0)
	r := reply.Record
	equal(t, fmt.Sprint(r.Priority, r.Group, r.Unique, r.MaxAttempts, r.ExpiresAt-r.SentAt), "-3ga4 1500")

	w.session().define(queued(eachMinute, "a", once))
	equal(t, w.Store.Each(store.ScheduleOptions, func(store.Key, []byte) bool { return false }), nil)
}

func TestMistakesOfJobOptions(t *testing.T) {
	w := inMemory(t, nil)
	live, keyless := uniquely("a", false), uniquely("a", true)
	live.HasQueue, live.HasMissed, keyless.HasUnique = false, false, false
	for _, o := range []*options{live, keyless} {
		equal(t, w.session().Call(wire.TypeScheduleDefine, o, nil), wire.CodeScheduleInvalidTarget)
	}
	equal(t, len(w.described()), 0)
}

func TestDefaultKeepReachesTheJobs(t *testing.T) {
	w := newWorld(t, nil)
	o := queued(eachMinute, "a", once)
	o.DefaultKeepFinished, o.HasDefaultKeepFinished = 9000, true
	w.session().define(o)
	w.PowerCut(0)
	for wanted, want := range map[wire.Capabilities]uint64{wire.CapJobControl: 0, wire.CapJobControl | wire.CapJobEndings: 9000} {
		s := w.session()
		s.Wanted = wanted
		var reply wire.ScheduleDescribeReply
		equal(t, s.Call(wire.TypeScheduleDescribe, &wire.ScheduleDescribeRequest{}, &reply), 0)
		equal(t, reply.Schedules[0].DefaultKeepFinished, want)
	}
	w.nextMinute()
	id := w.jobs()[0].ID
	equal(t, w.session().Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobQueue, MessageID: id}, nil), 0)
	var reply wire.QueueGetReply
	equal(t, w.session().Call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobQueue, MessageID: id}, &reply), 0)
	equal(t, reply.Record.State, wire.QueueJobStateCancelled)
}

// H-21
func TestOccurrenceDoesNotReplaceAFlowThatHasBegun(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.define(uniquely("latest", true))
	w.nextMinute()
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobQueue, Reservation: 600, Batch: 1}, &reply), 0)
	d := reply.Deliveries[0]
	read := &wire.QueueStepsRequest{Route: jobQueue, MessageID: d.MessageID, Name: "charge", HasName: true}
	equal(t, s.Call(wire.TypeQueueSteps, read, nil), 0)
	w.nextMinute() // during the first step's function
	sleep := &wire.QueueAwaitStepRequest{
		Route: jobQueue, MessageID: d.MessageID, Token: d.Token, Name: "nap", Timeout: 90_000, HasTimeout: true,
	}
	equal(t, s.Call(wire.TypeQueueAwaitStep, sleep, nil), 0)
	w.nextMinute() // while it is suspended
	w.nextMinute() // while it waits for a worker
	w.takes("latest@00:01")
	w.hasMisses(3)
	w.nextMinute()
	w.takes("latest@00:05")
}

// H-21
func TestOccurrenceGivesWayToARunningJobThatBeginsAFlow(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.define(uniquely("latest", true))
	w.nextMinute()
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobQueue, Reservation: 600, Batch: 1}, &reply), 0)
	d := reply.Deliveries[0]
	w.nextMinute()
	sleep := &wire.QueueAwaitStepRequest{
		Route: jobQueue, MessageID: d.MessageID, Token: d.Token, Name: "nap", Timeout: 30_000, HasTimeout: true,
	}
	equal(t, s.Call(wire.TypeQueueAwaitStep, sleep, nil), 0)
	w.nextMinute()
	w.takes("latest@00:01")
	w.nextMinute()
	w.takes("latest@00:04")
}
