package domain

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A row of a job, a record, a policy or a schedule has two parts. The older one has its fields at fixed positions, and
// never changes. The other is a struct under stored_fields in the spec. It stands in front, because most rows end in a
// string without a length, and is left out while it is empty.

// fieldsMark begins a row with generated fields. It is the number 0 in two bytes, which store.AppendNumbers never writes.
var fieldsMark = []byte{0x80, 0}

// storedFields is a pointer to such a struct.
type storedFields[T comparable] interface {
	*T
	wire.Value
}

// JoinFields returns a row with its generated fields, which must be within their limits.
func JoinFields[T comparable, P storedFields[T]](fields T, row []byte) []byte {
	var none T
	if fields == none {
		return row
	}
	own := fields // so that only this path allocates
	encoded := Encode(P(&own))
	return slices.Concat(fieldsMark, store.AppendNumbers(nil, uint64(len(encoded))), encoded, row)
}

// CutFields undoes JoinFields. The row is nil if the fields are corrupt, which no decoder of a row accepts.
func CutFields[T comparable, P storedFields[T]](value []byte) (fields T, row []byte) {
	value, marked := bytes.CutPrefix(value, fieldsMark)
	if !marked {
		return fields, value
	}
	var size uint64
	var decoded T
	value, ok := store.ReadNumbers(value, &size)
	if !ok || size > uint64(len(value)) || P(&decoded).DecodeValue(value[:size]) != nil || decoded == fields {
		return fields, nil
	}
	return decoded, value[size:]
}
