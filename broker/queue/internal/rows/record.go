package rows

import (
	"bytes"
	"encoding/binary"
	"math"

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
	ExpiryMs    uint64 // Unix time at which it is deleted; 0 if it is not stored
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
}

// Save adds a record and its Expiry to a batch.
func (r *Record) Save(batch *store.Batch, family uint32, path string) {
	row := store.AppendNumbers(nil, r.ExpiryMs, flag(r.State == wire.QueueJobStateCancelled), uint64(r.Attempts),
		uint64(r.MaxAttempts), storedPriority(int8(r.Priority)), r.SentAt, r.FinishedAt, uint64(r.Cause),
		uint64(r.ReasonBytes), flag(r.ResultDropped))
	row = append(appendNames(row, r.Group, r.Unique), r.Result...)
	row = domain.JoinFields(r.Stored, row)
	batch.Set(store.QueueRecords.At(family, path, r.ID), row)
	e := r.Expiry(family, path, len(row))
	batch.Set(e.Key(), append(store.AppendNumbers(nil, e.size, e.reasonBytes), path...))
}

// DecodeRecord reads a row of store.QueueRecords.
func DecodeRecord(k store.Key, value []byte) (*Record, bool) {
	r := &Record{QueueJobRecord: wire.QueueJobRecord{
		State: wire.QueueJobStateCompleted, HasSentAt: true, HasFinishedAt: true,
	}}
	stored, value := domain.CutFields[wire.QueueStoredRecord](value)
	r.SetStored(stored)
	var cancelled, attempts, maxAttempts, priority, cause, reasonBytes, dropped uint64
	rest, ok := store.ReadNumbers(value, &r.ExpiryMs, &cancelled, &attempts, &maxAttempts, &priority, &r.SentAt,
		&r.FinishedAt, &cause, &reasonBytes, &dropped)
	if ok {
		r.Group, r.Unique, rest, ok = cutNames(rest)
	}
	r.ID, _ = k.Number()
	if !ok || !ValidPath(k.Name) || r.ID == 0 || r.ExpiryMs == 0 || max(cancelled, dropped) > 1 ||
		max(attempts, maxAttempts) > math.MaxUint32 || priority > 2*priorityOffset || cause >= uint64(len(causeTexts)) ||
		reasonBytes > bounds.QueueReasonBytesMax || len(rest) > bounds.QueueResultBytesMax {
		return nil, false
	}
	if cancelled == 1 {
		r.State = wire.QueueJobStateCancelled
	}
	r.Attempts, r.MaxAttempts, r.Priority = uint32(attempts), uint32(maxAttempts), int32(priority)-priorityOffset
	r.Cause, r.ReasonBytes, r.ResultDropped, r.Result = Cause(cause), uint16(reasonBytes), dropped == 1, bytes.Clone(rest)
	return r, true
}

// Expiry is a row of store.QueueRecordExpiries, which has all that it takes to delete a record.
type Expiry struct {
	Family            uint32
	Path              string
	AtMs, ID          uint64
	size, reasonBytes uint64
}

// Expiry returns that of a record whose row has size bytes.
func (r *Record) Expiry(family uint32, path string, size int) Expiry {
	return Expiry{family, path, r.ExpiryMs, r.ID, uint64(size), uint64(r.ReasonBytes)}
}

// Key returns the row's key, which sorts by time.
func (e Expiry) Key() []byte {
	return binary.BigEndian.AppendUint64(store.QueueRecordExpiries.At(e.Family, "", e.AtMs), e.ID)
}

// Erase adds the deletion of the row and its record to a batch.
func (e Expiry) Erase(batch *store.Batch) {
	batch.Delete(e.Key())
	batch.DeleteSized(store.QueueRecords.At(e.Family, e.Path, e.ID), int(e.size))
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
	suffix := []byte(k.Suffix)
	e.Family, e.Path = k.Family, string(path)
	e.AtMs, e.ID = binary.BigEndian.Uint64(suffix), binary.BigEndian.Uint64(suffix[8:])
	return e, true
}
