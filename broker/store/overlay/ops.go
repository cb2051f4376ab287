package overlay

import (
	"encoding/binary"
	"iter"
	"math/bits"

	"github.com/fitzwire/fitz/broker/store"
)

// A write is a sequence of operations, with the same bytes in the log and in memory. Each has the length of its key,
// the key, the verb and a number. For a Delete, the number is Op.Frees. Otherwise it is the length of the value, which
// follows. Lengths and numbers are unsigned varints.

// tail returns what follows the verb of an encoded operation.
func tail(op *store.Op) (number uint64, value []byte) {
	if op.Verb == store.Delete {
		return uint64(op.Frees), nil
	}
	return uint64(len(op.Value)), op.Value
}

func varintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// measure returns how many bytes appendBatches appends.
func measure(batches []store.Batch) (size int, deletesRange bool) {
	for _, batch := range batches {
		for i := range batch {
			op := &batch[i]
			number, value := tail(op)
			size += varintSize(uint64(len(op.Key))) + len(op.Key) + 1 + varintSize(number) + len(value)
			deletesRange = deletesRange || op.Verb == store.DeleteRange
		}
	}
	return size, deletesRange
}

func appendBatches(write []byte, batches []store.Batch) []byte {
	for _, batch := range batches {
		for i := range batch {
			op := &batch[i]
			number, value := tail(op)
			write = append(binary.AppendUvarint(write, uint64(len(op.Key))), op.Key...)
			write = append(binary.AppendUvarint(append(write, byte(op.Verb)), number), value...)
		}
	}
	return write
}

// decodeOp returns the operation with which data begins. Its size is 0 if it is malformed.
func decodeOp(data []byte) (op store.Op, size int) {
	keySize, start := binary.Uvarint(data)
	if start <= 0 || keySize >= uint64(len(data)-start) {
		return op, 0
	}
	keyEnd := start + int(keySize)
	op = store.Op{Verb: store.Verb(data[keyEnd]), Key: data[start:keyEnd:keyEnd]}
	number, numberSize := binary.Uvarint(data[keyEnd+1:])
	start = keyEnd + 1 + numberSize
	switch {
	case numberSize <= 0 || op.Verb > store.DeleteRange:
		return op, 0
	case op.Verb == store.Delete:
		op.Frees = uint32(number)
		return op, start
	case number > uint64(len(data)-start):
		return op, 0
	}
	size = start + int(number)
	op.Value = data[start:size:size]
	return op, size
}

func wellFormed(write []byte) bool {
	for len(write) > 0 {
		_, size := decodeOp(write)
		if size == 0 {
			return false
		}
		write = write[size:]
	}
	return true
}

// opsOf yields the operations of well-formed writes, in their order.
func opsOf(writes ...[]byte) iter.Seq[store.Op] {
	return func(yield func(store.Op) bool) {
		for _, write := range writes {
			for len(write) > 0 {
				op, size := decodeOp(write)
				if !yield(op) {
					return
				}
				write = write[size:]
			}
		}
	}
}
