package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// descriptor is all that Raft sees of a write: its term, its number in that term, and the length
// and checksum of its payload. Descriptors of later writes compare as greater.
type descriptor [24]byte

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func describe(term, number uint64, payload []byte) (d descriptor) {
	binary.BigEndian.PutUint64(d[0:], term)
	binary.BigEndian.PutUint64(d[8:], number)
	binary.BigEndian.PutUint32(d[16:], uint32(len(payload)))
	binary.BigEndian.PutUint32(d[20:], crc32.Checksum(payload, castagnoli))
	return d
}

func (d descriptor) term() uint64 { return binary.BigEndian.Uint64(d[0:]) }
func (d descriptor) size() int64  { return int64(binary.BigEndian.Uint32(d[16:])) }

func (d descriptor) after(other descriptor) bool { return bytes.Compare(d[:16], other[:16]) > 0 }

func (d descriptor) matches(payload []byte) bool {
	return int64(len(payload)) == d.size() && crc32.Checksum(payload, castagnoli) == binary.BigEndian.Uint32(d[20:])
}

// opOverhead is the most bytes that the verb and the three numbers of an operation take.
const opOverhead = 1 + 3*binary.MaxVarintLen32

func encodedSize(b store.Batch) int {
	size := binary.MaxVarintLen32
	for _, op := range b {
		size += opOverhead + len(op.Key) + len(op.Value)
	}
	return size
}

// encodePayload encodes the first batches that fit cluster_entry_bytes, or else the first alone, and
// returns the others. A batch is never split, because it must apply as a whole.
func encodePayload(batches []store.Batch) (payload []byte, rest []store.Batch) {
	count, size := 1, encodedSize(batches[0])
	for ; count < len(batches); count++ {
		more := encodedSize(batches[count])
		if size+more > bounds.ClusterEntryBytes {
			break
		}
		size += more
	}
	payload = make([]byte, 0, size)
	for _, b := range batches[:count] {
		payload = store.AppendNumbers(payload, uint64(len(b)))
		for _, op := range b {
			payload = store.AppendNumbers(payload, uint64(op.Verb), uint64(op.Frees), uint64(len(op.Key)), uint64(len(op.Value)))
			payload = append(append(payload, op.Key...), op.Value...)
		}
	}
	return payload, batches[count:]
}

var errPayload = errors.New("malformed payload")

// decodePayload returns batches that share the payload's bytes.
func decodePayload(payload []byte) (batches []store.Batch, err error) {
	var ops []store.Op // shared by the batches, which are mostly small
	for len(payload) > 0 {
		var count uint64
		rest, ok := store.ReadNumbers(payload, &count)
		if !ok || count == 0 {
			return nil, errPayload
		}
		first := len(ops)
		for range count {
			var op store.Op
			if op, rest, ok = decodeOp(rest); !ok {
				return nil, errPayload
			}
			ops = append(ops, op)
		}
		batches, payload = append(batches, ops[first:len(ops):len(ops)]), rest
	}
	return batches, nil
}

func decodeOp(from []byte) (op store.Op, rest []byte, ok bool) {
	var verb, frees, key, value uint64
	rest, ok = store.ReadNumbers(from, &verb, &frees, &key, &value)
	if size := uint64(len(rest)); !ok || verb > uint64(store.DeleteRange) || key > size || value > size-key {
		return op, nil, false
	}
	end := key + value
	op = store.Op{Verb: store.Verb(verb), Frees: uint32(frees), Key: rest[:key:key], Value: rest[key:end:end]}
	ownRange := op.Verb == store.DeleteRange && (len(op.Key) == 0 || op.Key[0] == 0)
	return op, rest[end:], replicated(op.Key) && !ownRange
}

// replicated reports whether all nodes share a key. No other node may change any other key.
func replicated(key []byte) bool {
	return len(key) > 0 && key[0] >= tablesLow[0] && key[0] < tablesHigh[0] || store.IsIdentityKey(key)
}

// payloads caches the payloads of entries that are not applied yet, so that sending and applying
// them reads no disk. An entry that is not written yet is always present.
type payloads struct {
	byDescriptor map[descriptor][]byte
	bytes        int64
}

func (p *payloads) add(d descriptor, payload []byte) {
	p.remove(d)
	p.byDescriptor[d] = payload
	p.bytes += d.size()
}

func (p *payloads) remove(d descriptor) {
	if _, present := p.byDescriptor[d]; present {
		delete(p.byDescriptor, d)
		p.bytes -= d.size()
	}
}

// removeApplied drops the payloads up to an applied one, and those of earlier terms, which are
// either applied or overwritten.
func (p *payloads) removeApplied(newest descriptor, term uint64) {
	for d := range p.byDescriptor {
		if !d.after(newest) || d.term() < term {
			p.remove(d)
		}
	}
}
