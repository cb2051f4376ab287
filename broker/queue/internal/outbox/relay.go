package outbox

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	retryAfter = 100 * time.Millisecond // while the store or the stream is busy
	pageBytes  = 256 << 10              // of rows, at which a page ends
	// pagesInFlight is how many pages a relay submits before it waits for the store, so that a long
	// backlog leaves storage_pending_bytes_max to the clients.
	pagesInFlight = 16
)

const textTooMany = "queue_pending_endings_max is reached"

// relay moves the endings of one queue in their order. It is a timer.Task. While it exists, it either
// has its timer, waits for the store, is in the roomWait, or moves a page.
type relay struct {
	timer.Deadline
	outbox *Outbox
	path   string
	// Its rows have numbers from first to before next, and the store has those before readable. A crash
	// or a salvage may leave numbers out.
	first, readable, next uint64
	pending               int64
	pages                 int           // since it has last waited for the store
	amending              int           // rows that copyError is about to rewrite
	givesUp               clock.Instant // on a busy stream; clock.Never unless the last append has failed
	lackedRoom            bool          // at its last try
}

func (r *relay) key(number uint64) []byte {
	return store.QueueEndings.At(r.outbox.env.Family.Number, r.path, number)
}

// count notes a row that follows all others.
func (r *relay) count(number uint64) {
	r.next = number + 1
	r.outbox.unused = max(r.outbox.unused, r.next)
	r.pending++
	r.outbox.pending++
}

// Expire starts the next step.
func (r *relay) Expire() {
	f := r.outbox.env.Family
	switch {
	case r.amending > 0, f.Store.Refusal(store.Removing) != "":
		r.retryLater()
	case r.first == r.readable || r.pages == pagesInFlight:
		submitted := r.next
		f.Submit(nil, store.Buffered, func() {
			r.readable, r.pages = submitted, 0
			r.outbox.env.Wheel.Set(r, 0)
		})
	default:
		r.movePage()
	}
}

func (r *relay) retryLater() {
	r.outbox.env.Wheel.Set(r, r.outbox.env.Family.Clock.Now().Add(retryAfter))
}

// excess returns how many of its oldest endings it drops because of queue_pending_endings_max, if that is
// positive. While storage is full, the family's excess falls on the queues with more than an equal
// share of that limit, so that a flood in one queue costs the others nothing.
func (r *relay) excess() int64 {
	o := r.outbox
	limit := o.env.Family.Limits.QueuePendingEndingsMax
	if o.room.full {
		return min(o.pending-o.dropping-limit, r.pending-limit/int64(len(o.relays)))
	}
	return r.pending - limit
}

// movePage reads and appends the oldest endings once the lock is released.
func (r *relay) movePage() {
	f, most := r.outbox.env.Family, int64(bounds.StorageSliceMax)
	excess := r.excess()
	if excess > 0 {
		most = min(most, excess)
	} else if r.lackedRoom || r.givesUp != clock.Never && r.mayWait() {
		most = 1 // which is enough to find out whether the obstacle remains
	}
	from, to, dropping := r.first, r.readable, min(max(excess, 0), most)
	r.outbox.dropping += dropping
	f.Then(func() {
		p := r.read(from, to, int(most))
		if excess > 0 {
			p.failure = &domain.AppendFailure{Text: textTooMany}
		} else if p.failure == nil {
			p.failure = r.append(p)
		}
		f.Do(func() {
			r.outbox.dropping -= dropping
			r.finish(p)
		})
	})
}

// page is consecutive endings for one stream.
type page struct {
	stream    string
	records   []domain.OwnRecord
	deletions store.Batch
	next      uint64 // the number at which the next page starts
	failure   *domain.AppendFailure
}

// read returns the first page between two numbers, without the lock. A row that cannot be read is a
// page of its own, which has failed.
func (r *relay) read(from, to uint64, most int) *page {
	var err error
	f, p, bytes := r.outbox.env.Family, &page{next: from}, 0
	var endings []rows.Ending
	for key, value := range f.Store.Scan(r.key(from), r.key(to), false, &err) {
		k := store.Split(key)
		e, ok := rows.DecodeEnding(k, slices.Clone(value))
		if !ok || p.stream != "" && e.Stream != p.stream {
			break
		}
		number, _ := k.Number()
		p.deletions.DeleteSized(r.key(number), len(value))
		p.stream, p.next, endings = e.Stream, number+1, append(endings, e)
		bytes += len(key) + len(value)
		if len(endings) == most || bytes >= pageBytes {
			break
		}
	}
	if len(endings) == 0 { // the last number before readable always has a row
		p.deletions.Delete(r.key(from))
		p.next, p.failure = from+1, &domain.AppendFailure{Text: domain.TextCorrupt("a pending ending")}
	}
	for i := range endings {
		r.addStoredError(&endings[i]) // if a crash has lost the write of copyError
		p.records = append(p.records, recordOf("queue://"+r.path, &endings[i]))
	}
	return p
}

// append submits a page, without the lock.
func (r *relay) append(p *page) *domain.AppendFailure {
	f := r.outbox.env.Family
	if reason := noRoom(f.Store); reason != "" {
		return &domain.AppendFailure{Text: reason, NoRoom: true}
	}
	stream, _ := rows.ParseEndings(p.stream) // which DecodeEnding has checked
	return r.outbox.env.Streams.AppendOwn(f.Number, stream, p.records, p.deletions)
}

// mayWait reports whether the endings stay pending while their stream is busy.
func (r *relay) mayWait() bool {
	f := r.outbox.env.Family
	return f.Clock.Now() < r.givesUp && r.outbox.pending <= f.Limits.QueuePendingEndingsMax
}

// finish accounts for a page, and schedules the next step.
func (r *relay) finish(p *page) {
	o, f := r.outbox, r.outbox.env.Family
	r.lackedRoom = p.failure != nil && p.failure.NoRoom
	switch {
	case p.failure == nil:
		r.givesUp, o.room.full = clock.Never, false
		o.env.Metrics.EndingsAppendedTotal.Add(float64(len(p.records)))
	case f.Store.Refusal(store.Removing) != "": // not even a gap can be stored
		r.retryLater()
		return
	case r.lackedRoom:
		r.givesUp = clock.Never
		o.room.add(r)
		return
	case p.failure.Transient && r.mayWait():
		r.givesUp = min(r.givesUp, f.Clock.Now().Add(domain.Ms(f.Limits.QueueEndingWaitMs)))
		r.retryLater()
		return
	default:
		o.drop(r.path, p.deletions, p.failure.Text)
	}
	moved := min(int64(len(p.deletions)), r.pending)
	r.first, r.pending, o.pending = p.next, r.pending-moved, o.pending-moved
	r.pages++
	if r.first == r.next {
		delete(o.relays, r.path)
		o.room.full = o.room.full && len(o.relays) > 0
	} else {
		o.env.Wheel.Set(r, 0)
	}
}
