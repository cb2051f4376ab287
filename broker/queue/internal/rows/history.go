package rows

import (
	"encoding/binary"
	"math"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Owned describes the rows that belong to a job, and that its record takes over with keep_history.
type Owned struct {
	Size, HeaderBytes uint16 // of its row in store.QueueBodies
	LargeBody         uint32
	Attached          bool
	Failures          FailureCount
	Steps             uint32 // of a record; with any, it has an Outline
}

// Details returns those that announce the same rows.
func (o Owned) Details() *Details {
	return &Details{HeaderBytes: o.HeaderBytes, LargeBody: o.LargeBody, Attached: o.Attached, Failures: o.Failures}
}

// HasFiles reports whether the body's row has a reference to files.
func (o Owned) HasFiles() bool { return o.LargeBody > 0 || o.Attached }

// Erase adds the deletion of the body, the files and the failures to a batch.
func (o Owned) Erase(batch *store.Batch, family uint32, path string, id uint64) {
	batch.DeleteSized(BodyKey(family, id), int(o.Size)+int(o.HeaderBytes))
	if o.HasFiles() {
		batch.Delete(store.ReferenceKey(BodyKey(family, id)))
	}
	EraseFailures(batch, family, path, id, o.Failures)
}

func (o Owned) append(row []byte) []byte {
	return store.AppendNumbers(row,
		uint64(o.Size), uint64(o.HeaderBytes), uint64(o.LargeBody), flag(o.Attached), uint64(o.Failures), uint64(o.Steps))
}

// cut undoes append.
func (o *Owned) cut(value []byte) (rest []byte, ok bool) {
	var size, headerBytes, largeBody, attached, failures, steps uint64
	rest, ok = store.ReadNumbers(value, &size, &headerBytes, &largeBody, &attached, &failures, &steps)
	*o = Owned{uint16(size), uint16(headerBytes), uint32(largeBody), attached == 1, FailureCount(failures), uint32(steps)}
	return rest, ok && size <= bounds.RecordValueMax && headerBytes <= bounds.QueueHeadersBytesMax &&
		largeBody <= bounds.AttachmentBodyBytesMax && min(largeBody, size) == 0 && attached <= 1 &&
		failures <= failureCycle+1 && steps <= math.MaxUint32
}

// History is what keep_history adds to the row of a record, in front of the result. It is stored as the numbers of Owned,
// the limit of attempts, the depth, and the parent's id or 0. A parent's path and step follow.
type History struct {
	Owned
	MaxAttempts uint32 // that the job was sent with, or 0
	Depth       uint8
	Parent      Parent
}

func (h *History) append(row []byte) []byte {
	parent, present := h.Parent.Step()
	row = store.AppendNumbers(h.Owned.append(row), uint64(h.MaxAttempts), uint64(h.Depth), parent.ID)
	if present {
		row = appendString(appendString(row, parent.Path), parent.Name)
	}
	return row
}

// cut undoes append.
func (h *History) cut(value []byte) (rest []byte, ok bool) {
	var maxAttempts, depth uint64
	var parent StepRef
	if rest, ok = h.Owned.cut(value); ok {
		rest, ok = store.ReadNumbers(rest, &maxAttempts, &depth, &parent.ID)
	}
	if ok && parent.ID > 0 {
		parent.Path, rest, _ = cutString(rest)
		parent.Name, rest, _ = cutString(rest)
		h.Parent, ok = ParentOf(parent), parent.valid()
	}
	h.MaxAttempts, h.Depth = uint32(maxAttempts), uint8(depth)
	return rest, ok && maxAttempts <= math.MaxUint32 && depth <= bounds.QueueFlowDepthMax
}

// SetHistory gives the record a history, and shows its parent to GET.
func (r *Record) SetHistory(h History) {
	r.History, r.Stored.HistoryKept, r.Stored.HasHistoryKept = h, true, true
	r.SetStored(r.Stored)
	r.SetParent(h.Parent, h.Depth)
}

// DropHistory marks a record that was to have a history, and has none.
func (r *Record) DropHistory() {
	r.History, r.Stored.HistoryKept, r.Stored.HasHistoryKept = History{}, false, false
	r.Stored.HistoryDropped, r.Stored.HasHistoryDropped = true, true
	r.SetStored(r.Stored)
}

// SetParent shows a job's place in a flow to GET.
func (r *Record) SetParent(parent Parent, depth uint8) {
	r.Depth, r.HasDepth = uint32(depth), depth > 0
	if p, isChild := parent.Step(); isChild {
		r.Parent, r.HasParent = wire.QueueParent{Route: RouteText(p.Path), ID: p.ID, Step: p.Name}, true
	}
}

// RecordKey returns the key of the empty row that finds a record by its unique key. Those with one unique key are
// adjacent, by id.
func RecordKey(family uint32, path, unique string, id uint64) []byte {
	return store.QueueRecordKeys.Key(family, path, binary.BigEndian.AppendUint64(appendString(nil, unique), id))
}

// RecordKeyID returns the id in a key that RecordKey has made.
func RecordKeyID(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }
