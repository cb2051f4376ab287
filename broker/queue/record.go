package queue

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// record is a job as GET reports it, without a worker's reason, which is only in the store. That of
// a finished job is a row, which takes over the job's row of store.QueueReasons, and has an entry
// in store.QueueRecordExpiries.
type record struct {
	wire.QueueJobRecord
	cause       cause
	reasonBytes uint16
	expiryMs    uint64 // Unix time at which it is deleted; 0 if it is not stored
}

// jobStates are the states as GET reports them. A message whose removal is not durable yet still
// looks reserved.
var jobStates = [states]wire.QueueJobState{
	ready: wire.QueueJobStateReady, delayed: wire.QueueJobStateDelayed, blocked: wire.QueueJobStateBlocked,
	dead: wire.QueueJobStateDead, reserved: wire.QueueJobStateRunning, settling: wire.QueueJobStateRunning,
	completing: wire.QueueJobStateRunning, stub: wire.QueueJobStateRunning,
}

// recordOf returns the record of a message that is in its queue.
func (f *family) recordOf(m *message) *record {
	x, sentMs := m.more(), m.sentMs(m.dueMs)
	r := &record{cause: m.cause, reasonBytes: m.reasonBytes, QueueJobRecord: wire.QueueJobRecord{
		ID: m.id, State: jobStates[m.state], Attempts: m.attempts, MaxAttempts: f.attemptLimit(m),
		Priority: int32(m.priority), Group: x.group, Unique: x.unique, SentAt: uint64(sentMs), HasSentAt: true,
		Progress: f.progress[m],
	}}
	if m.state == delayed {
		r.ReadyAt, r.HasReadyAt = uint64(m.lastDueMs()), true
	}
	if m.state == dead {
		r.FinishedAt, r.HasFinishedAt = uint64(x.deadMs), x.deadMs != 0
	} else if m.lifetimeMs > 0 {
		r.ExpiresAt, r.HasExpiresAt = uint64(sentMs+m.lifetimeMs), true
	}
	return r
}

// finalRecord returns the record of a message that is about to be removed, which is stored unless
// keepMs is 0.
func (f *family) finalRecord(m *message, e ending, keepMs int64) *record {
	r, wall := f.recordOf(m), f.Clock.Wall()
	r.State, r.FinishedAt, r.HasFinishedAt = e.state, uint64(wall.UnixMilli()), true
	r.HasReadyAt, r.HasExpiresAt, r.Progress = false, false, ""
	if keepMs > 0 {
		r.expiryMs = uint64(clock.Latest(f.Clock, wall).UnixMilli() + keepMs)
	}
	if keepMs == 0 || m.erased || m.state == settling { // its reason is deleted, or is being replaced
		r.reasonBytes = 0
	}
	r.ResultDropped = keepMs > 0 && e.noRoom && len(e.result) > 0
	if !r.ResultDropped {
		r.Result = bytes.Clone(e.result)
	}
	return r
}

// save adds a record and its expiry entry to a batch.
func (r *record) save(batch *store.Batch, family uint32, path string) {
	row := store.AppendNumbers(nil, r.expiryMs, flag(r.State == wire.QueueJobStateCancelled), uint64(r.Attempts),
		uint64(r.MaxAttempts), storedPriority(int8(r.Priority)), r.SentAt, r.FinishedAt, uint64(r.cause),
		uint64(r.reasonBytes), flag(r.ResultDropped))
	row = append(appendNames(row, r.Group, r.Unique), r.Result...)
	batch.Set(store.QueueRecords.At(family, path, r.ID), row)
	r.expiry(path, len(row)).save(batch, family)
}

// decodeRecord reads a row of store.QueueRecords.
func decodeRecord(k store.Key, value []byte) (*record, bool) {
	r := &record{QueueJobRecord: wire.QueueJobRecord{
		State: wire.QueueJobStateCompleted, HasSentAt: true, HasFinishedAt: true,
	}}
	var cancelled, attempts, maxAttempts, priority, why, reasonBytes, dropped uint64
	rest, ok := store.ReadNumbers(value, &r.expiryMs, &cancelled, &attempts, &maxAttempts, &priority, &r.SentAt,
		&r.FinishedAt, &why, &reasonBytes, &dropped)
	if ok {
		r.Group, r.Unique, rest, ok = cutNames(rest)
	}
	r.ID, _ = k.Number()
	_, valid := domain.RouteOf(&route.Queue, k.Name)
	if !ok || !valid || r.ID == 0 || r.expiryMs == 0 || max(cancelled, dropped) > 1 ||
		max(attempts, maxAttempts) > math.MaxUint32 || priority > 2*priorityMax || why >= uint64(len(causeTexts)) ||
		reasonBytes > bounds.QueueReasonBytesMax || len(rest) > bounds.QueueResultBytesMax {
		return nil, false
	}
	if cancelled == 1 {
		r.State = wire.QueueJobStateCancelled
	}
	r.Attempts, r.MaxAttempts, r.Priority = uint32(attempts), uint32(maxAttempts), int32(priority)-priorityMax
	r.cause, r.reasonBytes, r.ResultDropped, r.Result = cause(why), uint16(reasonBytes), dropped == 1, bytes.Clone(rest)
	return r, true
}

// storedRecord reads the record of a finished job without the lock. Its state is unknown if there
// is none.
func (f *family) storedRecord(path string, id uint64) (*record, error) {
	key := store.QueueRecords.At(f.Number, path, id)
	value, found, err := f.Store.Get(key)
	if found {
		r, ok := decodeRecord(store.Split(key), value)
		if !ok {
			return nil, f.Store.Corrupt(key)
		}
		if r.expiryMs > f.reachedMs() {
			return r, nil
		}
	}
	return &record{QueueJobRecord: wire.QueueJobRecord{ID: id}}, err
}

// reachedMs returns the Unix time up to which records have expired.
func (f *family) reachedMs() uint64 {
	return uint64(clock.Reached(f.Clock, f.Clock.Wall()).UnixMilli())
}

// withLastError completes a record without the lock. The reason is empty if it was deleted
// meanwhile.
func (f *family) withLastError(r *record) (wire.QueueJobRecord, error) {
	whole := r.QueueJobRecord
	whole.LastError = r.cause.String()
	if r.reasonBytes == 0 {
		return whole, nil
	}
	key := store.QueueReasons.At(f.Number, "", r.ID)
	reason, _, err := f.Store.Get(key)
	if len(reason) > bounds.QueueReasonBytesMax || !utf8.Valid(reason) {
		return whole, f.Store.Corrupt(key)
	}
	whole.LastError = string(reason)
	return whole, err
}

// expiryEntry is a row of store.QueueRecordExpiries, which has all that it takes to delete a
// record.
type expiryEntry struct {
	expiryMs, id      uint64
	size, reasonBytes uint64
	path              string
}

func (r *record) expiry(path string, size int) expiryEntry {
	return expiryEntry{r.expiryMs, r.ID, uint64(size), uint64(r.reasonBytes), path}
}

func (e expiryEntry) key(family uint32) []byte {
	return binary.BigEndian.AppendUint64(store.QueueRecordExpiries.At(family, "", e.expiryMs), e.id)
}

func (e expiryEntry) save(batch *store.Batch, family uint32) {
	batch.Set(e.key(family), append(store.AppendNumbers(nil, e.size, e.reasonBytes), e.path...))
}

// erase adds the deletion of the entry and its record to a batch.
func (e expiryEntry) erase(batch *store.Batch, family uint32) {
	batch.Delete(e.key(family))
	batch.DeleteSized(store.QueueRecords.At(family, e.path, e.id), int(e.size))
	if e.reasonBytes > 0 {
		batch.Delete(store.QueueReasons.At(family, "", e.id))
	}
}

func decodeExpiry(k store.Key, value []byte) (e expiryEntry, ok bool) {
	path, ok := store.ReadNumbers(value, &e.size, &e.reasonBytes)
	if !ok || k.Name != "" || len(k.Suffix) != 16 {
		return e, false
	}
	suffix := []byte(k.Suffix)
	e.expiryMs, e.id, e.path = binary.BigEndian.Uint64(suffix), binary.BigEndian.Uint64(suffix[8:]), string(path)
	return e, true
}
