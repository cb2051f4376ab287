package domain

import (
	"container/list"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Writer is a request that waits for a route which has another writer. Its functions are called with the family lock.
type Writer struct {
	Session  peer.Session
	Call     peer.Call // to reply with; WaitFor replaces it
	Deadline clock.Instant
	Bytes    int // that it keeps while it waits
	// Files are held while it waits, which can take longer than attachment_idle_ms.
	Files ItemFiles
	// Start is for the domain to call on what NextWriter returns.
	Start func()
	// Fail ends the wait with an error, also when the session ends. If it is nil, the error is the reply.
	Fail func(code wire.Code, text string)

	path  string
	hold  *store.Hold
	place *list.Element
	links WheelLinks[*Writer]
}

// Links is for the wheel.
func (w *Writer) Links() *WheelLinks[*Writer] { return &w.links }

// Due is for the wheel.
func (w *Writer) Due() clock.Instant { return w.Deadline }

func (w *Writer) charge() int64 { return int64(w.Bytes) + CommandOverhead }

// writers are the waiting writers of a family. The tables are nil until one has waited.
type writers struct {
	lines    map[string]*list.List           // by path, oldest first
	sessions map[uint64]map[*Writer]struct{} // by session number
	wheel    Wheel[*Writer]
	bytes    int64
}

// WaitFor parks a writer at the end of a route's line. One whose deadline has passed, or for which there is no room, fails at once.
func (b *Base) WaitFor(path string, w *Writer) {
	t, session := &b.writers, w.Session.Number()
	switch {
	case w.Deadline <= b.Clock.Now():
		b.failWriter(w, b.traits.Occupied, b.traits.OccupiedText)
		return
	case int64(len(t.sessions[session])) >= b.Limits.WritersWaitingPerSessionMax:
		b.failWriter(w, b.traits.NotAccepted, "writers_waiting_per_session_max is reached")
		return
	case t.bytes+w.charge() > b.Limits.WritersWaitingBytesMax:
		b.failWriter(w, b.traits.NotAccepted, "writers_waiting_bytes_max is reached")
		return
	}
	if !w.Call.Parked {
		w.Call = w.Session.Park(w.Session.Hold(w.Call))
		w.Session.AnnounceParked(w.Call)
	}
	if t.lines == nil {
		t.lines, t.sessions = map[string]*list.List{}, map[uint64]map[*Writer]struct{}{}
	}
	if t.lines[path] == nil {
		t.lines[path] = list.New()
	}
	if t.sessions[session] == nil {
		t.sessions[session] = map[*Writer]struct{}{}
	}
	w.path, w.place = path, t.lines[path].PushBack(w)
	w.hold, _, _ = HoldItems(b.Store, w.Files...) // a file that cannot be named fails the request at its turn
	t.sessions[session][w] = struct{}{}
	t.wheel.Add(w)
	t.bytes += w.charge()
}

// HasWriters reports whether writers wait for a route. A new one must then wait too.
func (b *Base) HasWriters(path string) bool { return b.writers.lines[path] != nil }

// NextWriter takes the oldest writer out of a route's line, or returns nil.
func (b *Base) NextWriter(path string) *Writer {
	line := b.writers.lines[path]
	if line == nil {
		return nil
	}
	w := line.Front().Value.(*Writer)
	b.writers.remove(w)
	return w
}

// WritersWaiting returns the number of writers in all lines.
func (b *Base) WritersWaiting() int { return b.writers.wheel.Len() }

// CancelWriter fails the waiting writer of a call as cancelled, and reports whether there was one.
func (b *Base) CancelWriter(s peer.Session, call peer.Call) bool {
	for w := range b.writers.sessions[s.Number()] {
		if w.Call.Label == call.Label {
			b.writers.remove(w)
			b.failWriter(w, wire.CodeRequestCancelled, wire.TextCancelled)
			return true
		}
	}
	return false
}

func (b *Base) failWriter(w *Writer, code wire.Code, text string) {
	if w.Fail != nil {
		w.Fail(code, text)
	} else {
		b.ReplyError(w.Session, w.Call, code, text)
	}
}

func (b *Base) expireWriters(now clock.Instant) {
	for w := range b.writers.wheel.Expired(now, bounds.StorageSliceMax) {
		b.writers.remove(w)
		b.failWriter(w, b.traits.Occupied, b.traits.OccupiedText)
	}
}

func (b *Base) dropWriters(session uint64) {
	for w := range b.writers.sessions[session] {
		if b.writers.remove(w); w.Fail != nil {
			w.Fail(wire.CodeRequestCancelled, wire.TextCancelled)
		}
	}
}

func (t *writers) remove(w *Writer) {
	line, session := t.lines[w.path], w.Session.Number()
	if line.Remove(w.place); line.Len() == 0 {
		delete(t.lines, w.path)
	}
	if delete(t.sessions[session], w); len(t.sessions[session]) == 0 {
		delete(t.sessions, session)
	}
	w.hold.Release()
	t.wheel.Remove(w)
	t.bytes -= w.charge()
}
