package history

import (
	"hash/maphash"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Endings remembers how a family's latest jobs have ended, for a WAIT that comes a moment late and
// for a handler that completes a cancelled job. It is only in memory. It grows to a
// fixed size, and then allocates nothing. The zero value is empty, and the family lock protects it.
//
// An ending is added when its write is submitted, so it may be reported only after an fsync.
type Endings struct {
	// Jobs that were cancelled after a delivery have their own ring. Their handlers may run for
	// minutes, in which a busy family would overwrite the other.
	interrupted, others ring

	texts   []byte // a ring of groups, unique keys and results
	written uint64 // bytes so far
}

// Ending is how a job has left its queue.
type Ending struct {
	Token                 uint64 // of its last reservation; 0 if it had none
	SentMs, FinishedMs    uint64
	Attempts, MaxAttempts uint32
	Priority              int8
	State                 wire.QueueJobState
	Cause                 rows.Cause
	Fields                wire.QueueStoredRecord
	Stored                bool // it has a record other than a default one
	KeepsResult           bool // it was cancelled, and a late result would get a default record
	Dropped               bool // it had a result that was never among the texts

	large                                bool // its result among the texts names a file
	groupBytes, uniqueBytes, resultBytes uint16
	queue                                uint64 // see digest
	textsAt                              uint64
}

var digestSeed = maphash.MakeSeed()

// digest stands for a queue's path, which may be long and would outlast its queue. No client knows
// the seed, so none can find a second path with the same digest.
func digest(path string) uint64 { return maphash.String(digestSeed, path) }

// ring has the ids apart, so that a search reads little memory.
type ring struct {
	ids     []uint64 // 0 for a forgotten one
	endings []Ending
	next    int // the oldest, once it is full
}

// Add remembers an ending, which replaces any earlier one of the job for Find. The result of a job
// with a record is only there.
func (x *Endings) Add(path string, id uint64, e Ending, group, unique string, result rows.Value) {
	e.queue = digest(path)
	x.setTexts(&e, group, unique, result)
	r := &x.others
	if e.State == wire.QueueJobStateCancelled && e.Token != 0 {
		r = &x.interrupted
	}
	if len(r.ids) < bounds.QueueEndingsMax {
		r.ids, r.endings = append(r.ids, id), append(r.endings, e)
		return
	}
	r.ids[r.next], r.endings[r.next] = id, e
	r.next = (r.next + 1) % bounds.QueueEndingsMax
}

// Find returns the ending of a queue's job, or nil. It is valid until the next change.
func (x *Endings) Find(path string, id uint64) *Ending {
	if id == 0 {
		return nil
	}
	for _, r := range [...]*ring{&x.others, &x.interrupted} { // a completion follows a cancellation, never the reverse
		if e := r.find(id); e != nil && e.queue == digest(path) {
			return e
		}
	}
	return nil
}

// find returns the newest ending with an id, or nil.
func (r *ring) find(id uint64) *Ending {
	for _, part := range [...][2]int{{0, r.next}, {r.next, len(r.ids)}} {
		for i, other := range slices.Backward(r.ids[part[0]:part[1]]) {
			if other == id {
				return &r.endings[part[0]+i]
			}
		}
	}
	return nil
}

// Forget drops the endings of a queue.
func (x *Endings) Forget(path string) {
	queue := digest(path)
	for _, r := range [...]*ring{&x.others, &x.interrupted} {
		for i := range r.endings {
			if r.endings[i].queue == queue {
				r.ids[i], r.endings[i] = 0, Ending{}
			}
		}
	}
}

// Record returns an ending that Find has returned as WAIT reports it.
func (x *Endings) Record(id uint64, e *Ending) *rows.Record {
	group, unique, result := x.textsOf(e)
	r := &rows.Record{Cause: e.Cause, QueueJobRecord: wire.QueueJobRecord{
		ID: id, State: e.State, Attempts: e.Attempts, MaxAttempts: e.MaxAttempts, Priority: int32(e.Priority),
		Group: group, Unique: unique, SentAt: e.SentMs, HasSentAt: true, FinishedAt: e.FinishedMs, HasFinishedAt: true,
	}}
	value, _ := rows.DecodeValue(slices.Clone(result), e.large)
	r.SetResult(value, e.Dropped || len(result) < int(e.resultBytes))
	r.SetStored(e.Fields)
	return r
}

// Amend applies a late completion to the ending that Find has returned for its job.
func (x *Endings) Amend(e *Ending, c *LateCompletion) {
	if c.Rejected {
		e.Cause = rows.CommitAfterCancel
		return
	}
	group, unique, _ := x.textsOf(e)
	e.State, e.Cause = wire.QueueJobStateCompleted, rows.CompletedAfterCancel
	e.Dropped = c.Result.Dropped
	x.setTexts(e, group, unique, c.Result.Value)
}

// setTexts copies an ending's texts to one place in the ring.
func (x *Endings) setTexts(e *Ending, group, unique string, value rows.Value) {
	if e.Stored && value.Size() > 0 {
		e.Dropped, value = true, rows.Value{}
	}
	result := value.Inline
	e.large = value.File.Present()
	if e.large {
		result = value.Append(nil)
	}
	size := len(group) + len(unique) + len(result)
	if size == 0 {
		return
	}
	at := int(x.written % bounds.QueueEndingsBytesMax)
	if rest := bounds.QueueEndingsBytesMax - at; size > rest {
		x.written, at = x.written+uint64(rest), 0
	}
	if missing := at + size - len(x.texts); missing > 0 {
		x.texts = append(x.texts, make([]byte, missing)...)
	}
	at += copy(x.texts[at:], group)
	at += copy(x.texts[at:], unique)
	copy(x.texts[at:], result)
	e.textsAt, e.groupBytes, e.uniqueBytes, e.resultBytes = x.written, uint16(len(group)), uint16(len(unique)), uint16(len(result))
	x.written += uint64(size)
}

// textsOf returns an ending's texts, which are empty once newer ones have overwritten them.
func (x *Endings) textsOf(e *Ending) (group, unique string, result []byte) {
	if x.written-e.textsAt > bounds.QueueEndingsBytesMax {
		return "", "", nil
	}
	names := int(e.groupBytes) + int(e.uniqueBytes)
	all := x.texts[e.textsAt%bounds.QueueEndingsBytesMax:][:names+int(e.resultBytes)]
	return string(all[:e.groupBytes]), string(all[e.groupBytes:names]), all[names:]
}
