package queue_test

import (
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	day = 24 * time.Hour
	// timerSlack covers a tick of the wheel, and the lateness for which a restored bucket waits.
	timerSlack = 50 * time.Millisecond
)

var holdOnDead = settings{HoldOnDead: true, HasHoldOnDead: true}

func millis(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

func perGroup(rate uint32, period time.Duration) settings {
	return settings{GroupRate: rate, HasGroupRate: true, GroupRatePeriod: millis(period), HasGroupRatePeriod: true}
}

func sideBySide(n uint32) settings { return settings{GroupConcurrency: n, HasGroupConcurrency: true} }

func notStarted(x settlement) settlement {
	x.Unstarted, x.HasUnstarted = true, true
	return x
}

// pausing is the settlement of a handler that has got a 429.
func pausing(d delivery, length time.Duration) settlement {
	x := outcome(d, release, "")
	x.Pause, x.HasPause = millis(length), true
	return x
}

// steerer returns a session that has asked for job steering.
func (w world) steerer() session {
	s := w.session()
	s.Wanted = wire.CapJobControl | wire.CapJobEndings | wire.CapJobSteering
	return s
}

func (w world) steeringInfo() (reply wire.QueueInfoReply) {
	w.t.Helper()
	equal(w.t, w.steerer().Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}, &reply), 0)
	return reply
}

func (w world) stopped() (reply wire.QueueStoppedGroupsReply) {
	w.t.Helper()
	equal(w.t, w.steerer().Call(wire.TypeQueueStoppedGroups, &wire.QueueStoppedGroupsRequest{Route: jobs}, &reply), 0)
	return reply
}

func (s session) pauseFor(group string, length time.Duration) wire.Code {
	return s.Call(wire.TypeQueuePause, &wire.QueuePauseRequest{
		Route: jobs, Group: group, HasGroup: group != "", Duration: millis(length), HasDuration: length > 0,
	}, nil)
}

func (s session) unpause(group string) wire.Code {
	return s.Call(wire.TypeQueueUnpause, &wire.QueueUnpauseRequest{Route: jobs, Group: group, HasGroup: group != ""}, nil)
}

func (s session) reschedule(id uint64, delay time.Duration) wire.Code {
	request := &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, Delay: millis(delay), HasDelay: delay > 0}
	return s.Call(wire.TypeQueueReschedule, request, nil)
}

func (s session) setPriority(id uint64, priority int32) wire.Code {
	return s.Call(wire.TypeQueueSetPriority, &wire.QueueSetPriorityRequest{Route: jobs, MessageID: id, Priority: priority}, nil)
}

func (s session) makeDead(id uint64, reason string) wire.Code {
	request := &wire.QueueDeadLetterRequest{Route: jobs, MessageID: id, Reason: reason, HasReason: reason != ""}
	return s.Call(wire.TypeQueueDeadLetter, request, nil)
}

// changed returns the count in the reply to a request.
func (s session) changed(typ wire.MessageType, m domain.Message) uint64 {
	s.w.t.Helper()
	var reply wire.QueueCancelGroupReply
	equal(s.w.t, s.Call(typ, m, &reply), 0)
	return reply.Count
}

// opensAfter checks that nothing is delivered until a time has passed, and completes what is then.
func (w world) opensAfter(wait time.Duration, want string) {
	w.t.Helper()
	w.Advance(wait - time.Millisecond)
	w.session().take(9, "")
	w.Advance(timerSlack)
	w.session().finishAll(9, want)
}
