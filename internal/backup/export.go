package backup

import (
	"encoding/binary"
	"errors"
)

// exportKey is the key of the pair that follows the format in the export of one family.
const exportKey = "i\x00\x00\x00\x00this is the export of one family"

// Export describes a backup that has only one family. It is stored in this layout, in big-endian order.
type Export struct {
	Family uint32
	Frozen bool   // the family had stopped changing
	DataID uint64 // the identity for which its stream positions are valid
	// CounterFloor is a number that new message ids and KV versions must exceed, like those in the counters' rows.
	CounterFloor uint64
}

// Pair returns the pair that Write must get first.
func (e *Export) Pair() (key, value []byte) {
	value, _ = binary.Append(nil, binary.BigEndian, e) // it has a fixed size
	return []byte(exportKey), value
}

// readExport takes the next pair if it describes an export.
func (r *Reader) readExport() error {
	if string(r.key) != exportKey {
		return nil
	}
	r.Export = &Export{}
	if _, err := binary.Decode(r.value, binary.BigEndian, r.Export); err != nil || r.Export.Family == 0 {
		return errors.Join(ErrDamaged, err)
	}
	return r.advance()
}

// FamilyOf returns the family of a pair's key, or 0. Every row and every block of a file has it after its first byte.
func FamilyOf(key []byte) uint32 {
	if len(key) < 5 {
		return 0
	}
	return binary.BigEndian.Uint32(key[1:])
}
