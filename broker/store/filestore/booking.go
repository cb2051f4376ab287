package filestore

import (
	"fmt"
	"sync/atomic"
)

// The free space of a disk does not show the blocks that wait in memory or are being written, and a
// measurement is outdated by every later write. So a writer books space before it accepts a block,
// and the store keeps two running totals: the bytes that are written, and the bytes that are written
// or booked. A caller reads Written, then measures the free space, and adds the two. That sum is a
// ceiling for Taken, which holds however many writers run and however old the measurement is. The
// space of a removed file counts again from the next measurement on.

// ErrReserve is the error of a block for which only the disk's reserve has space.
var ErrReserve = fmt.Errorf("%w: less than storage_reserve_bytes is free", ErrFull)

// bookings are the running totals. They change while the lock is held, and are read without it.
type bookings struct{ written, taken atomic.Int64 }

// Written returns how many bytes the writers have put on the disk since the start.
func (s *Store) Written() int64 { return s.bookings.written.Load() }

// Taken returns Written plus the bytes that the writers have booked and have yet to write.
func (s *Store) Taken() int64 { return s.bookings.taken.Load() }

// book sets the bytes that the writer has yet to write, unless that raises Taken above the ceiling.
// The lock is held.
func (w *Writer) book(bytes, ceiling int64) error {
	more := bytes - w.booked
	if more > 0 && w.store.Taken()+more > ceiling {
		return ErrReserve
	}
	w.store.bookings.taken.Add(more)
	w.booked = bytes
	return nil
}

// noteWritten counts booked bytes as written. The lock is held.
func (w *Writer) noteWritten(bytes int64) {
	w.store.bookings.written.Add(bytes)
	w.booked -= bytes
}

// cancelBooking releases the space that the writer has not used. The lock is held.
func (w *Writer) cancelBooking() {
	w.store.bookings.taken.Add(-w.booked)
	w.booked = 0
}
