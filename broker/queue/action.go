package queue

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
)

// An operator's request and a program's request for the same change run the same code. A change that fits into one
// critical section is an action; one that walks over many jobs is an operation (operations.go). Each kind has two
// runners: one replies to a session, and one waits for the fsync and returns.

// action makes a change under the family lock, or returns a rejection and changes nothing.
type action func(*family) (change, *domain.Rejection)

// change is what an action has done in memory, and must still store.
type change struct {
	batch   store.Batch
	publish func() // runs under the lock once the batch is durable; it may be nil
	// again, unless it is nil, is the action that follows instead, once the writes in flight are durable.
	again func() change
}

// submit stores a change, and calls done under the lock once it is durable and visible.
func (f *family) submit(c change, done func()) {
	f.Submit(c.batch, 0, func() {
		if c.again != nil {
			f.submit(c.again(), done)
			return
		}
		if c.publish != nil {
			c.publish()
		}
		done()
		f.announce()
	})
	f.announce()
}

// actFor runs an action for a session's request of some bytes, and replies once it is durable. A full store takes it
// too, because some actions are ways out of that state.
func (d *Domain) actFor(s peer.Session, call peer.Call, bytes int, act action) {
	d.Execute(s, call, store.Removing, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		c, rejection := act(f)
		if rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		request := f.Hold(s, call)
		f.submit(c, func() { request.Reply(domain.Success) })
	})
}

// act runs an action in a family, and returns once it is durable. An error is the store's or the context's.
func (d *Domain) act(ctx context.Context, number uint32, act action) (rejection *domain.Rejection, _ error) {
	if err := cmp.Or(ctx.Err(), d.Available(store.Removing)); err != nil {
		return nil, err
	}
	var done atomic.Bool
	var repeats bool
	d.With(number, func(f *family) {
		var c change
		if c, rejection = act(f); rejection == nil {
			repeats = c.again != nil
			f.submit(c, func() { done.Store(true) })
		}
	})
	if rejection != nil {
		return rejection, nil
	}
	err := d.Store.Flush()
	for err == nil && repeats && !done.Load() {
		err = cmp.Or(d.Store.Flush(), ctx.Err())
	}
	return nil, err
}
