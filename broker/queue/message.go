package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// state is where a message is. The numbers of the first four are in the store.
type state uint8

const (
	ready state = iota
	delayed
	dead
	reserved   // stored only if the reservation is kept
	blocked    // it is stored as ready, and waits for another job in one of its lines
	storing    // its ENQUEUE is not done, and it cannot be seen (ST-04)
	settling   // its retry, reject or snooze is not done, and it looks reserved
	completing // its removal is not done, and it looks reserved
	stub       // it was removed under its holder, and keeps its places until the reservation ends
	gone
	states
)

// waits reports whether a message in this state is still to be delivered.
func (s state) waits() bool { return s == ready || s == delayed || s == blocked }

// held reports whether a message in this state has a reservation.
func (s state) held() bool { return s == reserved || s == stub }

type message struct {
	deadline // of its delay, reservation or lifetime
	*details
	queue          *queue
	id             uint64
	dueMs          int64  // Unix time at which it is first ready
	session, token uint64 // of its last reservation; the session is 0 if the reservation has outlasted it
	size           uint16 // of its body
	state          state
	erased         bool  // its removal is submitted, and nothing more of it may be
	terms          terms // of its reservation
	kept           bool  // its reservation is stored, and belongs to the token
	reviving       bool  // it is a dead letter whose requeueing is not done
	blame          blame // if its reservation expires without a session
}

// details are the options and the history of a message. They are replaced and never changed, so
// they can be read without the lock, and all messages that have none share noDetails.
type details struct {
	extras                   *extras       // nil if it has none
	delayMs, lifetimeMs      int64         // from sending; 0 for none
	expiry                   clock.Instant // the end of the lifetime
	position                 uint64        // the id behind which it was requeued; 0 for its own
	readyMs                  int64         // Unix time at which it is ready after it was requeued
	holdMs                   int64         // the length of that delay, or of a kept reservation
	attempts, maxAttempts    uint32
	largeBody                uint32 // the size of a body that is a file, or 0
	headerBytes, reasonBytes uint16 // both texts are only in the store
	losses                   uint8  // counted up to queue_suspect_losses
	cause                    cause  // replaces the reason
	priority                 int8
	attached                 bool // it has an attachment; the IDs of files are only in the store
}

var noDetails = &details{}

// share returns details that a message can point to.
func share(d details) *details {
	if d == *noDetails {
		return noDetails
	}
	own := d // so that only this path allocates
	return &own
}

// payload returns what a consumer must take to be given the message.
func (d *details) payload() domain.Payload {
	switch {
	case d.attached:
		return domain.Attachment
	case d.largeBody > 0:
		return domain.LargeBody
	}
	return domain.Inline
}

// noteFiles records what kind of files a message has.
func (d *details) noteFiles(f store.Files) {
	d.largeBody, d.attached = uint32(f.Body.Size), f.Attachment.Present()
}

// matches reports whether a reference is as the details announce it.
func (d *details) matches(f store.Files) bool {
	return uint64(d.largeBody) == f.Body.Size && d.attached == f.Attachment.Present()
}

func (d *details) expired(now clock.Instant) bool { return d.lifetimeMs > 0 && d.expiry <= now }

// sentMs returns the Unix time at which the broker accepted a message that was first due at dueMs.
func (d *details) sentMs(dueMs int64) int64 { return dueMs - d.delayMs }

// lastDueMs returns the Unix time at which its latest delay ends.
func (m *message) lastDueMs() int64 {
	if m.readyMs != 0 {
		return m.readyMs
	}
	return m.dueMs
}

// name identifies the message in an error.
func (m *message) name() string { return fmt.Sprintf("message %d", m.id) }

// bodySize returns the length of its body, whether that is inline or a file.
func (m *message) bodySize() uint64 { return uint64(m.size) + uint64(m.largeBody) }

func (m *message) charge() int64 {
	return int64(m.size) + int64(m.headerBytes) + bounds.QueueMessageOverhead
}

// add puts a message into a queue as storing.
func (f *family) add(q *queue, m *message) {
	m.queue, m.state = q, storing
	q.messages.Load(m.id, m)
	q.counts[storing]++
	f.counts[storing]++
	q.bytes += m.charge()
	f.indexBytes += m.indexCharge()
}

// move is moveWith for a message whose details stay.
func (f *family) move(m *message, to state) { f.moveWith(m, to, m.details) }

// moveWith changes the state and details of a message, and every table that follows from them. Its
// deadline and session are set before.
func (f *family) moveWith(m *message, to state, d *details) {
	if m.lined() {
		f.moveInLines(m, to, d)
	} else {
		f.changeState(m, to, d)
	}
}

// changeState is moveWith without the message's lines.
func (f *family) changeState(m *message, to state, d *details) {
	q, wasHeld := m.queue, m.state.held()
	f.wheel.Remove(m)
	switch m.state {
	case ready:
		q.deleteReady(m)
	case dead:
		q.dead.Delete(m.id)
		q.deadBytes -= m.charge()
	case reserved, stub:
		f.detach(m)
		f.setKept(m, m.kept && to == stub)
		delete(f.progress, m)
	}
	if m.state < completing && to >= completing { // an ENQUEUE that takes the room is flushed behind the COMPLETE (W-40)
		q.bytes -= m.charge()
		q.removed++
		f.indexBytes -= m.indexCharge()
	}
	q.counts[m.state]--
	f.counts[m.state]--
	q.counts[to]++
	f.counts[to]++
	f.moves++
	q.trackAttempted(m, to, d)
	m.state, m.details = to, d
	switch to {
	case ready, blocked:
		if to == ready {
			q.addReady(m)
		}
		if m.lifetimeMs > 0 {
			m.at = m.expiry
			f.wheel.Add(m)
		}
	case dead:
		q.dead.Set(m.id, m)
		q.deadBytes += m.charge()
		f.timeDeadLetter(m)
		delete(f.unconfirmed, m)
	case delayed:
		if m.lifetimeMs > 0 {
			m.at = min(m.at, m.expiry)
		}
		f.wheel.Add(m)
	case reserved, stub:
		f.wheel.Add(m)
		f.attach(m)
	case gone:
		q.messages.Delete(m.id)
		delete(f.unconfirmed, m)
		f.used(q)
	}
	if q.gate != nil && wasHeld != to.held() {
		f.updateGate(q.gate)
	}
	if q.roomWatch != nil {
		q.checkRoom()
	}
}

// release makes a message ready, unless a line blocks it. The step ends with announce.
func (f *family) release(m *message, d *details) {
	f.moveWith(m, ready, d)
	if m.state == ready {
		f.arouse(m.queue)
	}
}

// expire ends the reservation, the lifetime or the delay of a message, or the stay of a dead
// letter.
func (m *message) expire(f *family) {
	switch {
	case m.state.held() && m.orphaned():
		f.lose(m, sessionEnded, m.blame)
	case m.state.held():
		f.lose(m, reservationExpired, f.blameFor(m))
	case m.state == dead:
		f.expireDeadLetter(m)
	case m.expired(f.Clock.Now()):
		f.decide(m, expiredFate(*m.details))
	default:
		f.endDelay(m)
	}
}

// afterDelay returns the details of a message whose delay has expired. A requeued one goes behind all others.
func (f *family) afterDelay(before *details) *details {
	if before.position == 0 {
		return before
	}
	d := *before
	d.position = f.domain.highestID()
	d.setTurn(f.turns)
	return &d
}

// find returns a message that clients can know of, or nil.
func (f *family) find(r pattern.Route, id uint64) *message {
	if q, known := f.queues.Get(r.Path()); known {
		return q.find(id)
	}
	return nil
}

func (q *queue) find(id uint64) *message {
	if m, _ := q.messages.Get(id); m != nil && m.state != storing {
		return m
	}
	return nil
}

// present is find, but answers 4003 if the message is unknown or is being removed.
func (f *family) present(s peer.Session, call peer.Call, r pattern.Route, id uint64) *message {
	switch m := f.find(r, id); {
	case m == nil:
		f.notFound(s, call)
	case m.erased:
		f.AfterFlush(s, call, func(call peer.Call) { f.notFound(s, call) }) // ST-04
	default:
		return m
	}
	return nil
}

func (f *family) notFound(s peer.Session, call peer.Call) {
	f.ReplyError(s, call, wire.CodeQueueMessageNotFound, wire.TextMessageNotFound)
}

// reserved returns the message of a reservation, or answers why there is none (queue.md section 4, Q-21).
func (f *family) reserved(s peer.Session, call peer.Call, r pattern.Route, id, token uint64, now clock.Instant) *message {
	f.Serve(now)
	q, known := f.queues.Get(r.Path())
	if !known {
		f.ReplyError(s, call, wire.CodeQueueNotFound, wire.TextQueueNotFound)
		return nil
	}
	switch m, _ := q.messages.Get(id); {
	case m == nil || m.session != s.Number() && !(m.token == token && m.heldExclusively()):
		f.notFound(s, call)
	case m.state >= completing:
		f.AfterFlush(s, call, func(call peer.Call) { f.notFound(s, call) }) // ST-04
	case m.state != reserved || m.at <= now:
		f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
	case m.token != token:
		f.ReplyError(s, call, wire.CodeQueueInvalidToken, wire.TextInvalidToken)
	default:
		return m
	}
	return nil
}
