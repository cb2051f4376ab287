package backlog

import (
	"container/list"
	"math/bits"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file has the jobs that wait until there is room for their next step. Such a job is delayed without an
// end. Its row says that it is ready, so after a restart it asks for room again. The family decides when there is room.

// Need is the room that a request adds for a flow.
type Need struct {
	Path               string // of the queue that gets the value or the children
	Jobs, Bytes, Index int64
	Stores             bool // it adds a value or children, or precedes a value whose size is not known yet
}

// Shortage is a need for which there was no room.
type Shortage struct {
	Need
	Step  string
	Cause string // the text of the rejection
}

// RoomLine is a wait queue for room. Its jobs have so much in common that room for the first is room for any, so that
// a job which cannot continue never hides one that can.
type RoomLine struct {
	Need  Need // the largest of its jobs
	Cause string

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
	started bool
	stores  bool
}

// roomLines are those of a family.
type roomLines struct {
	byKey map[roomKey]*RoomLine
	byJob map[*Job]*RoomLine // also of the jobs that are retrying
	turns list.List
}

// WaitForRoom ends a job's attempt, and delays it until Retry. Only jobs with the same flow share a line; 0
// stands for any that has no room of its own.
func (b *Backlog) WaitForRoom(j *Job, d *rows.Details, s *Shortage, started bool, flow uint64) {
	b.Return(j, Delayed, d, clock.Never)
	if b.room == nil {
		b.room = &roomLines{byKey: map[roomKey]*RoomLine{}, byJob: map[*Job]*RoomLine{}}
	}
	key := roomKey{j.Queue, s.Path, flow, bits.Len64(uint64(s.Bytes + s.Index)), started, s.Stores}
	l := b.room.byKey[key]
	if l == nil {
		l = &RoomLine{key: key}
		l.element, b.room.byKey[key] = b.room.turns.PushBack(l), l
		if j.Queue.roomLines == nil {
			j.Queue.roomLines = map[*RoomLine]bool{}
		}
		j.Queue.roomLines[l] = true
	}
	l.Need = Need{s.Path, max(l.Need.Jobs, s.Jobs), max(l.Need.Bytes, s.Bytes), max(l.Need.Index, s.Index), s.Stores}
	l.Cause, b.room.byJob[j] = s.Cause, l
	l.waiting.Set(j.ID, j)
	b.totals.WaitingForRoom++
}

// WaitsForRoom reports whether the job is delayed until there is room.
func (j *Job) WaitsForRoom() bool {
	room := j.Queue.backlog.room
	return j.state == Delayed && room != nil && room.byJob[j] != nil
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
	l, d := b.room.byJob[j], b.last(j.Details)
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
	l := b.room.byJob[j]
	if l == nil {
		return
	}
	if _, waits := l.waiting.Get(j.ID); waits && to != Delayed || !waits && to != Ready && to != Reserved {
		b.LeaveRoomLine(j)
	}
}

// LeaveRoomLine forgets that a job waits for room or is retrying, if it does.
func (b *Backlog) LeaveRoomLine(j *Job) {
	if b.room == nil || b.room.byJob[j] == nil {
		return
	}
	l := b.room.byJob[j]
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
	Jobs    uint64
	SinceMs int64 // the Unix time from which the first job of a line has waited longest
	Cause   string
}

// RoomWait returns the zero value if no job waits for room.
func (q *Queue) RoomWait() (w RoomWait) {
	for l := range q.roomLines {
		if j := l.First(); j != nil && (w.Jobs == 0 || j.ReadyMs < w.SinceMs) {
			w.SinceMs, w.Cause = j.ReadyMs, l.Cause
		}
		w.Jobs += uint64(l.waiting.Len())
	}
	return w
}
