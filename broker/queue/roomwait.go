package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
)

// This file lets a job wait for room when its step was rejected, and makes it ready when there is some. The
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
func shortageOf(j *backlog.Job, e *outcome.Event) *backlog.Shortage {
	if e.Kind == outcome.Retried || e.Kind == outcome.Snoozed && e.Delay <= stepPause {
		return j.Run().Shortage
	}
	return nil
}

// waitForRoom publishes such an end of an attempt.
func (f *family) waitForRoom(x fate) {
	var finishingFlow uint64
	if _, admitted := f.finishingRank(x.job); admitted {
		finishingFlow = f.rootOf(x.job).ID
	}
	f.Jobs.WaitForRoom(x.job, x.Details, x.shortage, f.stepStage(x.job) != firstStep, finishingFlow)
	if !f.roomTimer.Links().Filed() {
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
	j, ahead := l.First(), int64(l.Retrying())
	v := f.judgeRoom(f.stepStage(j), &l.Need, ahead)
	if v.pilotOnly {
		return f.pilots.admits(j, ahead)
	}
	return v.rejection == nil || v.needsFinishingSlot() && f.mayFinish(j, &v, &l.Need, ahead)
}

// roomTimer makes the family take a step while jobs wait for room.
type roomTimer struct {
	timer.Deadline
	family     *family
	nextGroups clock.Instant // for admitGroupHeads, which walks the finishing flows
}

// Expire is part of timer.Task. The step ends with announce, which calls retryWhereRoom.
func (t *roomTimer) Expire() {
	f := t.family
	if lines := f.Jobs.RoomLines(); lines > 0 {
		f.Then(func() { measureStorage(f.domain, f.Number) })
		if now := f.Clock.Now(); now >= t.nextGroups {
			t.nextGroups = now.Add(roomPoll)
			f.admitGroupHeads()
		}
		rounds := time.Duration((lines + linesExamined - 1) / linesExamined)
		f.Wheel.Set(t, f.Clock.Now().Add(max(roomPoll/rounds, time.Millisecond)))
	}
}
