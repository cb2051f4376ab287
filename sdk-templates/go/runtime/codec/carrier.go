package codec

import "encoding/binary"

// A carrier is a trailing list that holds the later fields of another list's items. Each of its elements begins with the
// index of an item, as a u32. A decoder walks both lists together, so that merging them allocates nothing.

// Present reports whether the value had the carrier, even an empty one.
func (l List) Present() bool { return l.encoded != nil }

// Elements returns a Reader at the first element of a carrier.
func (l List) Elements() Reader { return NewReader(l.encoded, 0) }

// AtIndex reports whether the next element of a carrier belongs to the item with this index. It consumes nothing.
func (r *Reader) AtIndex(index uint32) bool {
	return len(r.value)-r.off >= 4 && binary.BigEndian.Uint32(r.value[r.off:]) == index
}

// Carrier checks the carrier that began at offset start. It fits if its indexes rise, are below the number of items, and
// name only items that have the element's fields.
func (r *Reader) Carrier(f *Field, start int, fits bool) {
	if !fits {
		r.oversize(OutOfRange, start, f, excess{of: carriedItems})
	}
}
