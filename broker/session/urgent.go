package session

import (
	"bytes"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/poison"
)

// Heartbeats and renewals are urgent: a client that gets their replies late loses its leases or its
// connection. On a slow link they would wait in three places, and pass each of them here.
//
//   - In the kernel's send buffer, which is kept short.
//   - In the outbound queue, where their replies overtake other frames (W-85).
//   - In the socket, while reading pauses. The reader continues instead, executes the urgent
//     requests, and postpones the others (W-86).
//
// Nothing is reordered while the socket keeps up.

// prioritized reports whether the client has agreed that urgent frames overtake others.
func (s *Session) prioritized() bool { return s.Wants(wire.CapOneRequest) }

// isUrgent reports whether a request or reply is urgent. An uncorrelated renewal is matched by its
// order, and so is not.
func isUrgent(typ wire.MessageType, label uint64) bool {
	switch typ {
	case wire.TypePing, wire.TypePong, wire.TypeTokenNeeded, wire.TypeNewToken:
		return true
	default:
		return typ.MayOvertake() && label != 0
	}
}

// limitUnsentLocked keeps the kernel's send buffer short from the first frame that is large or urgent,
// or grants a lease or a held key. Until then the buffer absorbs bursts of small notices, which could
// be dropped.
func (s *Session) limitUnsentLocked(sh share, typ wire.MessageType, size int) {
	grants := typ == wire.TypeLeaseAcquire || typ == wire.TypeKVHold
	if !s.out.limited && (sh == urgent || grants || size > bounds.SDKSmallRequestBytes) {
		s.out.limited = true
		s.conn.LimitUnsent(bounds.SessionUnsentBytes)
	}
}

// urgentRoomLocked is roomLocked for an urgent frame. After more than one chunk, the frame goes into
// a chunk that can be moved to the front.
func (s *Session) urgentRoomLocked(size int) *chunk {
	last := s.out.tail
	if last != nil && last.urgent && len(last.frames)+size <= cap(last.frames) {
		return last
	}
	if last == nil || last == s.out.head && !last.urgent {
		return s.roomLocked(size)
	}
	c := s.addChunkLocked(size)
	c.urgent = true
	return c
}

// overtakeLocked moves the oldest urgent frames to the front of a queue whose socket is backed up.
// Frames that share their chunk with others are at the front already.
func (s *Session) overtakeLocked() {
	if !s.out.backedUp || s.out.held[urgent].frames == 0 {
		return
	}
	var before *chunk
	c := s.out.head
	for c != nil && c.held[urgent].frames == 0 {
		before, c = c, c.next
	}
	if c == nil || before == nil || !c.urgent {
		return
	}
	before.next = c.next
	if s.out.tail == c {
		s.out.tail = before
	}
	c.next, s.out.head = s.out.head, c
}

// postponed are the records that were read during a read pause, oldest first. A goroutine executes
// them while there are any. The fields are guarded by the lock of the session.
type postponed struct {
	records   []postponedRecord
	bytes     int64 // also counts for outbound_total_bytes_max
	executing bool  // the first record has been started
}

type postponedRecord struct {
	call  peer.Call
	value []byte
}

// cost is the record's size, with an allowance for its entry.
func (r postponedRecord) cost() int64 { return int64(len(r.value)) + 64 }

// readsAheadLocked reports whether the reader must postpone what is not urgent.
func (s *Session) readsAheadLocked() bool {
	return len(s.postponed.records) > 0 || s.out.backedUp && s.congestedLocked() && s.prioritized()
}

// readerPausedLocked reports whether the reader may take no further record.
func (s *Session) readerPausedLocked() bool {
	if s.out.held[urgent].frames > s.hub.pause.frames {
		return true
	}
	if !s.readsAheadLocked() {
		return s.pausedLocked()
	}
	return s.postponed.bytes >= bounds.SessionPostponedBytesMax || s.held.executing >= s.hub.limits.SessionInFlightMax
}

// executeOrPostpone handles a record that was read during a read pause. False: the session ends.
func (s *Session) executeOrPostpone(call peer.Call, value []byte) bool {
	if isUrgent(call.Type, call.Label) {
		s.turn.Lock()
		defer s.turn.Unlock()
		return s.execute(call, value, nil, false)
	}
	record := postponedRecord{call, bytes.Clone(value)}
	s.mu.Lock()
	s.postponed.records = append(s.postponed.records, record)
	s.postponed.bytes += record.cost()
	s.chargeLocked(record.cost())
	if len(s.postponed.records) == 1 {
		go s.runPostponed()
	}
	s.mu.Unlock()
	s.hub.shed()
	return true
}

// runPostponed executes each postponed record when the read pause would have let it in. A session
// that ends drops the rest.
func (s *Session) runPostponed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := &s.postponed; len(p.records) > 0; {
		for !s.ending && s.pausedLocked() {
			s.progress.Wait()
		}
		record := p.records[0]
		if !s.ending {
			p.executing = true
			s.mu.Unlock()
			s.turn.Lock()
			s.execute(record.call, record.value, nil, false) // a failure sets ending
			poison.Overwrite(record.value)
			s.turn.Unlock()
			s.mu.Lock()
			p.executing = false
		}
		p.records[0] = postponedRecord{}
		p.records = p.records[1:]
		p.bytes -= record.cost()
		s.chargeLocked(-record.cost())
		s.progress.Broadcast()
	}
	s.postponed.records = nil
}

// awaitPostponed returns when every postponed record has been executed or dropped.
func (s *Session) awaitPostponed() {
	if !s.postponing {
		return
	}
	s.flush()
	s.paused.Store(true) // the peer's silence means nothing from here on
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.postponed.records) > 0 {
		s.progress.Wait()
	}
}
