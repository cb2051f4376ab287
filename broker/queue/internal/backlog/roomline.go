package backlog

import (
	"container/list"
	"math/bits"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file has the jobs that wait until there is room for their next step or their result. Such a job is delayed without an
// end. Its row says that it is ready, so after a restart it asks for room again. The family decides when there is room.

// Need is the room that a request adds for a flow.
type Need struct {
	admission.Amount
	Path   string // of the queue that gets the value or the children; empty for a result, which counts for none
	Values int    // how many values it books, whose size is not known yet
	Stores bool   // it adds a value or children, or books a value
}

// Shortage is a need for which there was no room.
type Shortage struct {
	Need
	Step  string // empty for a delivery and for a send without a parent
	Limit string // its name, or empty if the store takes no writes
	Cause string // the text of the rejection

	// Send means that the job's handler has sent a job without a parent. The need is empty if the store has rejected that.
	Send bool
	// NotBefore keeps such a job from spinning, because its next run may need more room than the rejected send did.
	NotBefore clock.Instant
}

// RoomLine is a wait queue for room. Its jobs have so much in common that room for the first is room for any, so that
// a job which cannot continue never hides one that can.
type RoomLine struct {
	key      roomKey
	waiting  Jobs
	retrying int // jobs that have been made ready, and have not asked for room yet
	element  *list.Element
}

type roomKey struct {
	queue   *Queue
	path    string
	flow    uint64
	size    int
	values  int
	started bool
	stores  bool
	sendAt  string // the limit that has rejected a send without a parent
}

// roomPlace is where a job waits for room, and for how much.
type roomPlace struct {
	line *RoomLine
	*Shortage
}

// roomLines are those of a family.
type roomLines struct {
	byKey map[roomKey]*RoomLine
	byJob map[*Job]roomPlace // also of the jobs that are retrying
	turns list.List
}

// WaitForRoom ends a job's attempt, and delays it until Retry. Only jobs with the same flow share a line; 0
// stands for any flow that has no rank, and is not too large for the spare.
func (b *Backlog) WaitForRoom(j *Job, d *rows.Details, s *Shortage, started bool, flow uint64) {
	b.Return(j, Delayed, d, clock.Never)
	if b.room == nil {
		b.room = &roomLines{byKey: map[roomKey]*RoomLine{}, byJob: map[*Job]roomPlace{}}
	}
	key := roomKey{j.Queue, s.Path, flow, bits.Len64(uint64(s.In(admission.Stored))), s.Values, started, s.Stores, ""}
	if s.Send {
		key.sendAt = s.Limit
	}
	l := b.room.byKey[key]
	if l == nil {
		l = &RoomLine{key: key}
		l.element, b.room.byKey[key] = b.room.turns.PushBack(l), l
		if j.Queue.roomLines == nil {
			j.Queue.roomLines = map[*RoomLine]bool{}
		}
		j.Queue.roomLines[l] = true
	}
	b.room.byJob[j] = roomPlace{l, s}
	l.waiting.Set(j.ID, j)
	b.totals.WaitingForRoom++
}

// WaitsForRoom reports whether the job is delayed until there is room.
func (j *Job) WaitsForRoom() bool { return j.Shortage() != nil }

// Shortage returns the room for which the job is delayed, or nil.
func (j *Job) Shortage() *Shortage {
	if room := j.Queue.backlog.room; j.state == Delayed && room != nil {
		return room.byJob[j].Shortage
	}
	return nil
}

// RoomLines returns how many lines there are.
func (b *Backlog) RoomLines() int {
	if b.room == nil {
		return 0
	}
	return b.room.turns.Len()
}

// NextRoomLine returns the lines in turn. There must be one.
func (b *Backlog) NextRoomLine() *RoomLine {
	first := b.room.turns.Front()
	b.room.turns.MoveToBack(first)
	return first.Value.(*RoomLine)
}

// First returns the oldest job that waits, or nil.
func (l *RoomLine) First() *Job {
	_, j, _ := l.waiting.Min()
	return j
}

// Retrying returns how many of the line's jobs have been made ready, and have not asked for room yet.
func (l *RoomLine) Retrying() int { return l.retrying }

// Retry makes a job ready that waits for room. A started flow is woken, and any other job returns to its original
// position, so that newer jobs cannot take the room. The step ends with announce.
func (b *Backlog) Retry(j *Job) {
	l, d := b.room.byJob[j].line, b.last(j.Details)
	if l.key.started {
		d.Woken = true
	} else {
		d.Position, d.ReadyMs, d.HoldMs = 0, 0, 0
	}
	l.waiting.Delete(j.ID)
	b.totals.WaitingForRoom--
	l.retrying++
	b.makeReady(j, rows.Share(*d))
}

// trackRoom precedes a job's change of state.
func (b *Backlog) trackRoom(j *Job, to State) {
	l := b.room.byJob[j].line
	if l == nil {
		return
	}
	if _, waits := l.waiting.Get(j.ID); waits && to != Delayed || !waits && to != Ready && to != Reserved {
		b.LeaveRoomLine(j)
	}
}

// NoteDelivery follows the admission of a job's delivery. A job that has waited for no more than that stops retrying.
func (b *Backlog) NoteDelivery(j *Job) {
	if b.room != nil && b.room.byJob[j].line != nil && b.room.byJob[j].Step == "" && !j.RetriesSend() {
		b.LeaveRoomLine(j)
	}
}

// RetriesSend reports whether a job that is being delivered has waited for the room of its handler's send.
func (j *Job) RetriesSend() bool {
	room := j.Queue.backlog.room
	return room != nil && room.byJob[j].line != nil && room.byJob[j].Send
}

// LeaveRoomLine forgets that a job waits for room or is retrying, if it does.
func (b *Backlog) LeaveRoomLine(j *Job) {
	if b.room == nil || b.room.byJob[j].line == nil {
		return
	}
	l := b.room.byJob[j].line
	delete(b.room.byJob, j)
	if _, waited := l.waiting.Delete(j.ID); waited {
		b.totals.WaitingForRoom--
	} else {
		l.retrying--
	}
	if l.waiting.Len()+l.retrying > 0 {
		return
	}
	delete(b.room.byKey, l.key)
	delete(j.Queue.roomLines, l)
	b.room.turns.Remove(l.element)
	if b.room.turns.Len() == 0 {
		b.room = nil // a map keeps its memory
	}
}

// RoomWait describes the jobs of a queue that wait for room.
type RoomWait struct {
	Jobs     uint64
	SinceMs  int64     // the Unix time from which the first job of a line has waited longest
	Shortage *Shortage // of that job
}

// RoomWait returns the zero value if no job waits for room.
func (q *Queue) RoomWait() (w RoomWait) {
	for l := range q.roomLines {
		if j := l.First(); j != nil && (w.Jobs == 0 || j.ReadyMs < w.SinceMs) {
			w.SinceMs, w.Shortage = j.ReadyMs, j.Shortage()
		}
		w.Jobs += uint64(l.waiting.Len())
	}
	return w
}
