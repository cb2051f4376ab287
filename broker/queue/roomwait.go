package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file lets a job wait for room when its step or its delivery was rejected, and makes it ready when there is some. The
// broker decides that from its own rejection, so it holds for every SDK.

const (
	// stepPause is the snooze with which the SDKs answer a step's transient error (queue_step_pause in spec/sdk.yaml).
	// A longer one is the handler's own decision.
	stepPause = 5 * time.Second
	// linesExamined limits the lines that one step of the family looks at.
	linesExamined = 16
	// retryingMax limits the jobs of a line that are ready at once. The sizes of their values are not known, so many
	// of them may be rejected again.
	retryingMax = 256
	// roomPoll is how often every line is examined, because the disk and other families free room without notice.
	roomPoll = 250 * time.Millisecond
)

// shortageOf returns the rejection for lack of room that explains how a handler has ended its attempt, or nil.
func (f *family) shortageOf(j *backlog.Job, e *outcome.Event) *backlog.Shortage {
	s := j.Run().Shortage
	switch {
	case e.Kind == outcome.Snoozed && e.Delay <= stepPause:
		return s
	case e.Kind != outcome.Retried:
		return nil
	case s != nil:
		return s
	}
	if s = f.sendWaits.quotedIn(j, e.Reason); s != nil {
		s.NotBefore = f.Clock.Now().Add(stepPause)
	}
	return s
}

// awaitRoom returns the fate of a job that waits for room. It uses no attempt.
func (f *family) awaitRoom(j *backlog.Job, s *backlog.Shortage) fate {
	x := f.attempts.decide(j, outcome.Event{Kind: outcome.Snoozed})
	x.shortage = s
	return x
}

// waitForRoom publishes such a fate. A flow that gets more room than others, or less because of its size, has lines of
// its own.
func (f *family) waitForRoom(x fate) {
	var flow uint64
	root := f.Flows.Root(x.job)
	if f.leaders.has(root) || f.heldBytes(root) > bounds.QueueFlowGraceBytes {
		flow = root.ID
	}
	f.Flows.Nominate(root)
	f.Jobs.WaitForRoom(x.job, x.Details, x.shortage, f.hasStarted(x.job), flow)
	if !f.roomTimer.Links().Filed() {
		f.Flows.SeekLargest()
		f.Wheel.Set(&f.roomTimer, f.Clock.Now().Add(roomPoll))
	}
}

// retryWhereRoom makes as many waiting jobs ready as there is room for. It precedes every delivery that the freed room
// could otherwise go to.
func (f *family) retryWhereRoom() {
	for turns := min(f.Jobs.RoomLines(), linesExamined); turns > 0 && f.Jobs.RoomLines() > 0; turns-- {
		l := f.Jobs.NextRoomLine()
		for n := 0; n < retryingMax && l.First() != nil && l.Retrying() < retryingMax && f.hasRoomFor(l); n++ {
			f.Jobs.Retry(l.First())
		}
	}
}

// hasRoomFor reports whether a line's first job would get room after those that are already retrying.
func (f *family) hasRoomFor(l *backlog.RoomLine) bool {
	j := l.First()
	if j.Shortage().Send {
		return f.hasRoomForSend(j.Shortage(), int64(l.Retrying()))
	}
	n := &j.Shortage().Need
	limit := f.checkRoom(j, admission.Work, n, int64(l.Retrying())).limit
	f.roomTimer.needsDisk = f.roomTimer.needsDisk || limit == diskLimit || limit == shareLimit
	return limit == "" && f.writeRefusal(n) == ""
}

// roomTimer makes the family take a step while jobs wait for room.
type roomTimer struct {
	timer.Deadline
	family     *family
	needsDisk  bool          // a job has found no room on the disk since the last expiry
	nextReview clock.Instant // of the leaders
}

// Expire is part of timer.Task. The step ends with announce, which calls retryWhereRoom.
func (t *roomTimer) Expire() {
	f := t.family
	if lines := f.Jobs.RoomLines(); lines > 0 {
		f.Then(func() { measureStorage(f.domain, f.Number) })
		if t.needsDisk {
			t.needsDisk = false
			f.Then(f.Store.ReclaimForFlows)
		}
		if now := f.Clock.Now(); now >= t.nextReview {
			t.nextReview = now.Add(roomPoll)
			f.reviewLeaders()
			f.Flows.SeekLargest()
		}
		rounds := time.Duration((lines + linesExamined - 1) / linesExamined)
		f.Wheel.Set(t, f.Clock.Now().Add(max(roomPoll/rounds, time.Millisecond)))
	}
}
