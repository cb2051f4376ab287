package rows

import (
	"encoding/binary"

	"github.com/fitzwire/fitz/broker/store"
)

// This file has the rows of default records, which a job leaves only because it has a result. Such a record is a
// row of store.QueueResults with the layout of any other. It has no reason and no history.

// ResultExpiry is a row of store.QueueResultExpiries. Its key has all that it takes to count and to delete a default
// record, because a mirror sees only the key of a deleted row.
type ResultExpiry struct {
	Family          uint32
	Path            string
	AtMs, ID        uint64
	Size, FileBytes uint64 // of the record's row, and of a large result
}

// SaveResult adds a default record and its expiry to a batch, and returns that.
func (r *Record) SaveResult(batch *store.Batch, family uint32, path string) ResultExpiry {
	row := r.encode()
	saveWithValue(batch, store.QueueResults.At(family, path, r.ID), row, ResultOf(&r.QueueJobRecord).File)
	e := r.ResultExpiry(family, path, len(row))
	batch.Set(e.Key(), nil)
	return e
}

// ResultExpiry returns that of a default record whose row has size bytes.
func (r *Record) ResultExpiry(family uint32, path string, size int) ResultExpiry {
	return ResultExpiry{family, path, r.ExpiryMs, r.ID, uint64(size), ResultOf(&r.QueueJobRecord).File.Size}
}

// DecodeResult reads a row of store.QueueResults.
func DecodeResult(k store.Key, value []byte) (*Record, bool) {
	r, ok := DecodeRecord(k, value)
	return r, ok && !r.HistoryKept && r.ReasonBytes == 0
}

// Key returns the row's key, which sorts by time.
func (e ResultExpiry) Key() []byte {
	key := binary.BigEndian.AppendUint64(store.QueueResultExpiries.At(e.Family, "", e.AtMs), e.ID)
	return append(store.AppendNumbers(key, e.Size, e.FileBytes), e.Path...)
}

// Bytes returns about what the record and this row take in the store.
func (e ResultExpiry) Bytes() int64 {
	return int64(e.Size+e.FileBytes) + 2*int64(len(e.Path)+store.Overhead)
}

// Erase adds the deletion of the row and its record to a batch.
func (e ResultExpiry) Erase(batch *store.Batch) {
	key := store.QueueResults.At(e.Family, e.Path, e.ID)
	batch.Delete(e.Key())
	batch.DeleteSized(key, int(e.Size))
	if e.FileBytes > 0 {
		batch.Delete(store.ReferenceKey(key))
	}
}

// DecodeResultExpiry reads the key of a row of store.QueueResultExpiries.
func DecodeResultExpiry(k store.Key) (e ResultExpiry, ok bool) {
	suffix := []byte(k.Suffix)
	if k.Name != "" || len(suffix) < 16 {
		return e, false
	}
	path, ok := store.ReadNumbers(suffix[16:], &e.Size, &e.FileBytes)
	e.Family, e.Path = k.Family, string(path)
	e.AtMs, e.ID = binary.BigEndian.Uint64(suffix), binary.BigEndian.Uint64(suffix[8:])
	return e, ok && ValidPath(e.Path)
}

// Evicted is a row of store.QueueEvictedResults: the range of a queue's IDs in which results were deleted before their
// time. The zero value is empty.
type Evicted struct {
	FirstID, LastID uint64
	UntilMs         uint64 // Unix time at which the last of them would have expired
}

// EvictedKey returns the key of a queue's row.
func EvictedKey(family uint32, path string) []byte {
	return store.QueueEvictedResults.Key(family, path, nil)
}

// Join returns the smallest range that includes both.
func (x Evicted) Join(other Evicted) Evicted {
	if x == (Evicted{}) {
		return other
	}
	return Evicted{min(x.FirstID, other.FirstID), max(x.LastID, other.LastID), max(x.UntilMs, other.UntilMs)}
}

// Encode returns the row's value.
func (x Evicted) Encode() []byte { return store.AppendNumbers(nil, x.FirstID, x.LastID, x.UntilMs) }

// DecodeEvicted undoes Encode.
func DecodeEvicted(k store.Key, value []byte) (x Evicted, ok bool) {
	rest, ok := store.ReadNumbers(value, &x.FirstID, &x.LastID, &x.UntilMs)
	return x, ok && len(rest) == 0 && k.Suffix == "" && ValidPath(k.Name) && x.FirstID > 0 && x.FirstID <= x.LastID
}
