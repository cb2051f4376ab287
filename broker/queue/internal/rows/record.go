package rows

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Record is a job as GET reports it, without a worker's reason, which is only in the store. That of
// a finished job is a row of store.QueueRecords, which takes over the row of the job's reason, and
// has an Expiry.
type Record struct {
	wire.QueueJobRecord
	Stored      wire.QueueStoredRecord // the fields that the spec declares for the row; see SetStored
	Cause       Cause
	ReasonBytes uint16
	ExpiryMs    uint64  // Unix time at which it is deleted; 0 if it is not stored
	History     History // if HistoryKept; see SetHistory
	Shortage    string  // why the job waits for room, if it does; never stored
}

// ShownError returns a job's last error, after the reason why it waits for room if it does.
func ShownError(shortage, lastError string) string {
	if shortage == "" || lastError == "" {
		return shortage + lastError
	}
	text := shortage + ". An earlier error: " + lastError
	return strings.ToValidUTF8(text[:min(len(text), bounds.QueueReasonBytesMax)], "")
}

// StoredRecord returns the options from format 14 on that a job's record keeps.
func (x *Extras) StoredRecord() (stored wire.QueueStoredRecord) {
	if x.HasStored() {
		var options fieldset.JobOptions
		options.FromQueueStoredJob(new(x.Stored()))
		options.ToQueueStoredRecord(&stored)
	}
	return stored
}

// SetStored sets the record's generated fields, and shows the options among them to GET.
func (r *Record) SetStored(stored wire.QueueStoredRecord) {
	var options fieldset.JobOptions
	r.Stored = stored
	options.FromQueueStoredRecord(&stored)
	options.ToQueueJobRecord(&r.QueueJobRecord)
	r.HistoryKept, r.HasHistoryKept = stored.HistoryKept, stored.HistoryKept
	r.HistoryDropped, r.HasHistoryDropped = stored.HistoryDropped, stored.HistoryDropped
}

// ResultOf returns the result of a record.
func ResultOf(r *wire.QueueJobRecord) Value { return Value{r.Result, store.File(r.ResultFile)} }

// HasResult reports whether the job was completed with a result, even if that is gone.
func (r *Record) HasResult() bool { return r.ResultDropped || ResultOf(&r.QueueJobRecord).Size() > 0 }

// SetResult gives the record a result, or says that it had one.
func (r *Record) SetResult(v Value, dropped bool) {
	r.Result, r.ResultFile, r.HasResultFile = v.Wire()
	r.ResultDropped = dropped
}

// The bits of a record's row that describe its result.
const (
	resultDropped = 1 << iota
	resultLarge   // from format 14 on
)

func (r *Record) encode() []byte {
	row := store.AppendNumbers(nil, r.ExpiryMs, flag(r.State == wire.QueueJobStateCancelled), uint64(r.Attempts),
		uint64(r.MaxAttempts), storedPriority(int8(r.Priority)), r.SentAt, r.FinishedAt, uint64(r.Cause),
		uint64(r.ReasonBytes), flag(r.ResultDropped)*resultDropped|flag(r.HasResultFile)*resultLarge)
	row = appendNames(row, r.Group, r.Unique)
	if r.HistoryKept {
		row = r.History.append(row)
	}
	return domain.JoinFields(r.Stored, ResultOf(&r.QueueJobRecord).Append(row))
}

// Save adds a record and its Expiry to a batch, and with a history the row of its unique key.
func (r *Record) Save(batch *store.Batch, family uint32, path string) {
	row := r.encode()
	saveWithValue(batch, store.QueueRecords.At(family, path, r.ID), row, ResultOf(&r.QueueJobRecord).File)
	e := r.Expiry(family, path, len(row))
	batch.Set(e.Key(), e.value())
	if e.unique != "" {
		batch.Set(RecordKey(family, path, e.unique, r.ID), nil)
	}
}

// DecodeRecord reads a row of store.QueueRecords.
func DecodeRecord(k store.Key, value []byte) (*Record, bool) {
	r := &Record{QueueJobRecord: wire.QueueJobRecord{
		State: wire.QueueJobStateCompleted, HasSentAt: true, HasFinishedAt: true,
	}}
	stored, value := domain.CutFields[wire.QueueStoredRecord](value)
	r.SetStored(stored)
	var cancelled, attempts, maxAttempts, priority, cause, reasonBytes, resultBits uint64
	rest, ok := store.ReadNumbers(value, &r.ExpiryMs, &cancelled, &attempts, &maxAttempts, &priority, &r.SentAt,
		&r.FinishedAt, &cause, &reasonBytes, &resultBits)
	if ok {
		r.Group, r.Unique, rest, ok = cutNames(rest)
	}
	if ok && stored.HistoryKept {
		var h History
		rest, ok = h.cut(rest)
		r.SetHistory(h)
	}
	r.ID, _ = k.Number()
	result, valid := DecodeValue(bytes.Clone(rest), resultBits == resultLarge)
	if !ok || !valid || !ValidPath(k.Name) || r.ID == 0 || r.ExpiryMs == 0 || cancelled > 1 || resultBits > resultLarge ||
		stored.HistoryKept && stored.HistoryDropped ||
		max(attempts, maxAttempts) > math.MaxUint32 || priority > 2*priorityOffset || cause >= uint64(len(causeTexts)) ||
		reasonBytes > bounds.QueueReasonBytesMax {
		return nil, false
	}
	if cancelled == 1 {
		r.State = wire.QueueJobStateCancelled
	}
	r.Attempts, r.MaxAttempts, r.Priority = uint32(attempts), uint32(maxAttempts), int32(priority)-priorityOffset
	r.Cause, r.ReasonBytes = Cause(cause), uint16(reasonBytes)
	r.SetResult(result, resultBits == resultDropped)
	return r, true
}

// Expiry is a row of store.QueueRecordExpiries, which has all that it takes to delete a record.
type Expiry struct {
	Family            uint32
	Path              string
	AtMs, ID          uint64
	size, reasonBytes uint64
	largeResult       bool // it is stored as largeResultBit in reasonBytes

	// These are for a record with a history. They follow the path in the row, after a zero byte.
	hasHistory bool
	owned      Owned
	unique     string
}

// Expiry returns that of a record whose row has size bytes.
func (r *Record) Expiry(family uint32, path string, size int) Expiry {
	e := Expiry{Family: family, Path: path, AtMs: r.ExpiryMs, ID: r.ID, size: uint64(size), reasonBytes: uint64(r.ReasonBytes)}
	e.largeResult = r.HasResultFile
	if r.HistoryKept {
		e.hasHistory, e.owned, e.unique = true, r.History.Owned, r.Unique
	}
	return e
}

// HasHistory reports whether the record has a history.
func (e Expiry) HasHistory() bool { return e.hasHistory }

// Steps returns how many steps the record keeps.
func (e Expiry) Steps() uint32 { return e.owned.Steps }

func (e Expiry) value() []byte {
	value := append(store.AppendNumbers(nil, e.size, e.reasonBytes+flag(e.largeResult)*largeResultBit), e.Path...)
	if e.hasHistory {
		value = append(e.owned.append(append(value, 0)), e.unique...)
	}
	return value
}

// Key returns the row's key, which sorts by time.
func (e Expiry) Key() []byte {
	return binary.BigEndian.AppendUint64(store.QueueRecordExpiries.At(e.Family, "", e.AtMs), e.ID)
}

// Erase adds the deletion of the row, its record and the record's history to a batch. The keys of kept steps must be
// read, so those are left to the caller.
func (e Expiry) Erase(batch *store.Batch) {
	e.EraseRecord(batch)
	if e.hasHistory {
		e.owned.Erase(batch, e.Family, e.Path, e.ID)
	}
	if e.unique != "" {
		batch.Delete(RecordKey(e.Family, e.Path, e.unique, e.ID))
	}
}

// EraseRecord is Erase for a record that is saved again, and keeps its history.
func (e Expiry) EraseRecord(batch *store.Batch) {
	batch.Delete(e.Key())
	batch.DeleteSized(store.QueueRecords.At(e.Family, e.Path, e.ID), int(e.size))
	if e.largeResult {
		batch.Delete(store.ReferenceKey(store.QueueRecords.At(e.Family, e.Path, e.ID)))
	}
	if e.reasonBytes > 0 {
		batch.Delete(ReasonKey(e.Family, e.ID))
	}
}

// DecodeExpiry reads a row of store.QueueRecordExpiries.
func DecodeExpiry(k store.Key, value []byte) (e Expiry, ok bool) {
	path, ok := store.ReadNumbers(value, &e.size, &e.reasonBytes)
	if !ok || k.Name != "" || len(k.Suffix) != 16 {
		return e, false
	}
	e.largeResult, e.reasonBytes = e.reasonBytes&largeResultBit != 0, e.reasonBytes&^largeResultBit
	path, rest, hasHistory := bytes.Cut(path, []byte{0})
	if hasHistory {
		rest, ok = e.owned.cut(rest)
		e.hasHistory, e.unique = true, string(rest)
	}
	suffix := []byte(k.Suffix)
	e.Family, e.Path = k.Family, string(path)
	e.AtMs, e.ID = binary.BigEndian.Uint64(suffix), binary.BigEndian.Uint64(suffix[8:])
	return e, ok
}
