package rows

import (
	"encoding/binary"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Value is that of a step, or a job's result. A large one is a file. Its row then has the file's ID and size in place of
// the bytes, and is the owner of a reference.
type Value struct {
	Inline []byte
	File   store.File
}

// fileBytes is the length of a file's ID and size in a row.
const fileBytes = 16 + 8

// IsLarge reports whether a value of that size is a file.
func IsLarge(size int) bool { return size > bounds.QueueResultBytesMax }

// RowBytes returns what a value of that size takes in its row, and in a reply.
func RowBytes(size int) int {
	if IsLarge(size) {
		return fileBytes
	}
	return size
}

// ValidFile reports whether a file can be a large value.
func ValidFile(f store.File) bool {
	return f.ID != [16]byte{} && f.Size > bounds.QueueResultBytesMax && f.Size <= bounds.QueueValueBytesMax
}

// Size returns the length of the value.
func (v Value) Size() int { return len(v.Inline) + int(v.File.Size) }

// Append adds the value to the end of a row, which says elsewhere whether it is large.
func (v Value) Append(row []byte) []byte {
	if v.File.Present() {
		return binary.BigEndian.AppendUint64(append(row, v.File.ID[:]...), v.File.Size)
	}
	return append(row, v.Inline...)
}

// DecodeValue undoes Append. The value aliases the row.
func DecodeValue(rest []byte, large bool) (v Value, ok bool) {
	if !large {
		return Value{Inline: rest}, !IsLarge(len(rest))
	}
	if len(rest) != fileBytes {
		return Value{}, false
	}
	v.File = store.File{ID: [16]byte(rest), Size: binary.BigEndian.Uint64(rest[16:])}
	return v, ValidFile(v.File)
}

// Wire returns the three fields of a message that carry the value.
func (v Value) Wire() (inline []byte, file wire.QueueValueFile, hasFile bool) {
	return v.Inline, wire.QueueValueFile(v.File), v.File.Present()
}

// Result is what a completion has for the job's record and for the steps that name the job.
type Result struct {
	Value
	Dropped bool // the handler had one that is not here
}

// Storable returns the result as a row can have it.
func (r Result) Storable(noRoom bool) Result {
	if noRoom && r.Size() > 0 {
		return Result{Dropped: true}
	}
	return r
}

// Present reports whether the handler had a result, even if that was dropped.
func (r Result) Present() bool { return r.Dropped || r.Size() > 0 }

// saveWithValue adds a row that ends with a value to a batch, and the reference of a large one.
func saveWithValue(batch *store.Batch, key, row []byte, file store.File) {
	batch.Set(key, row)
	if file.Present() {
		batch.SetReference(key, store.Files{Body: file})
	}
}

// EraseWithValue adds the deletion of such a row to a batch, given the size of its value.
func EraseWithValue(batch *store.Batch, key []byte, size int) {
	batch.DeleteSized(key, RowBytes(size))
	if IsLarge(size) {
		batch.Delete(store.ReferenceKey(key))
	}
}
