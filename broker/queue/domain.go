// Package queue is the queue domain of the broker: durable work that is delivered at least once (queue.md).
//
// Order, state and times of all messages are in memory. Bodies, headers and reasons are in the store, and are read by their id on a
// goroutine of the session that gets them.
package queue

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domain implements domain.Stored and dispatch.QueueHandler.
type Domain struct {
	*domain.Durable[*family]
	// ResumeLimitsAll applies queue_resume_ms to sessions with the capability workers too.
	// It is set before the first request.
	ResumeLimitsAll bool
	// OlderNodes reports whether a node of the cluster is known to run a release without key lifetimes, and whether one
	// may. It is nil outside a cluster, and set before the first request.
	OlderNodes func() (known, possible bool)
	// Format returns the data format of the cluster, which is an older one until every node is
	// upgraded. It is nil outside a cluster, and set before the first request.
	Format func() uint64

	metrics *metrics.Queue
	seed    [32]byte // of tokens and jitter

	draining atomic.Bool
	bodies   cache
	standby  func() *Mirror // of TakeOver

	ids             sync.Mutex
	lastID, idLimit uint64
}

// New returns a domain without queues. Tokens and jitter are drawn from the seed.
func New(env domain.Env, m *metrics.Queue, seed [32]byte) *Domain {
	d := &Domain{metrics: m, seed: seed}
	d.Durable = domain.NewDurable(env, domain.Traits{
		Notify: wire.TypeQueueNotify, Subscribed: func(id uint64) domain.Message { return &wire.QueueSubscribeReply{SubscriptionID: id} },
		Cap: wire.CodeQueueSubscriptionLimit, NotAccepted: wire.CodeQueueFull, Lost: wire.CodeQueueBackendError,
		DeadlineMs:    env.Limits.CommandDeadlineQueueMs,
		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}, d.newFamily)
	d.exportLabels()
	return d
}

// idBlock is how many ids one flush sets aside. A start leaves out the rest of the block.
const idBlock = 1 << 16

// nextIDs returns the first of n consecutive ids that no crash brings back: the change that has them is done after the flush of
// their block. After a restore they begin above the ids that were issued since the backup (ST-31).
func (d *Domain) nextIDs(n int) uint64 {
	d.ids.Lock()
	defer d.ids.Unlock()
	floor := d.Store.CounterFloor()
	first := max(d.lastID, floor) + 1
	d.lastID = first + uint64(n) - 1
	if d.lastID > d.idLimit {
		d.reserveIDs(max(d.idLimit, floor))
	}
	return first
}

// reserveIDs submits the block that follows an id. The lock of the ids is held.
func (d *Domain) reserveIDs(after uint64) {
	d.idLimit = after + idBlock
	var batch store.Batch
	batch.Set(store.QueueIDs.Key(1, "", nil), store.AppendNumbers(nil, d.idLimit))
	d.Store.Submit(store.Change{Batch: batch})
}

// RaiseIDs makes later ids exceed a floor, also after a crash that keeps any later change. It does not fail.
func (d *Domain) RaiseIDs(floor uint64) error {
	d.ids.Lock()
	defer d.ids.Unlock()
	d.lastID = max(d.lastID, floor)
	if d.lastID > d.idLimit {
		d.reserveIDs(d.lastID)
	}
	return nil
}

// highestID returns an id that no present message exceeds, and every later one does.
func (d *Domain) highestID() uint64 {
	d.ids.Lock()
	defer d.ids.Unlock()
	return d.lastID
}

func seconds(n uint64) time.Duration {
	return time.Duration(min(n, uint64(time.Duration(clock.Never)/time.Second))) * time.Second
}

// Reserve is.
func (d *Domain) Reserve(s peer.Session, call peer.Call, sel pattern.Selector, req wire.QueueReserveRequestView) {
	d.request(s, call, sel, newRequest(req.Reservation, req.Batch, req.Wait))
}

// Take is Reserve with a reply that has the history of each message.
func (d *Domain) Take(s peer.Session, call peer.Call, sel pattern.Selector, req wire.QueueTakeRequestView) {
	r := newRequest(req.Reservation, req.Batch, req.Wait)
	r.terms, r.takes, r.showsLimit = termsOf(s, req.Settles), domain.Takes(s, req.Attachments), s.Wants(wire.CapJobControl)
	d.request(s, call, sel, r)
}

// request executes a RESERVE or TAKE. It needs a store that takes changes, because the end of each reservation may be one.
func (d *Domain) request(s peer.Session, call peer.Call, sel pattern.Selector, r *request) {
	r.filed.Selector, r.filed.Value = sel.Clone(), r
	d.Execute(s, call, store.Removing, len(sel.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		r.client, r.call = f.client(s), s.Hold(call)
		f.reserve(r)
	})
}

// Cancel is W-72.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	b := d.Mailbox(s.Family())
	b.Do(func() {
		c := b.Family.client(s)
		cancelled = b.Family.cancel(c, call.Label) || b.Family.cancelWaiter(c, call.Label)
	})
	return cancelled
}

// Extend is Q-09.
func (d *Domain) Extend(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueExtendRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		if m := f.reserved(s, call, r, req.MessageID, req.Token, now); m != nil {
			m.at = now.Add(seconds(req.Reservation))
			f.wheel.Moved(m)
			s.Reply(call, domain.Success)
		}
	})
}

// Complete is.
func (d *Domain) Complete(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueCompleteRequestView) {
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		if m := f.reserved(s, call, r, req.MessageID, req.Token, now); m != nil {
			m.queue.clearFailures()
			f.removeFor(f.Hold(s, call), m, ending{state: wire.QueueJobStateCompleted, byHolder: true})
		} else {
			f.endStubOf(f.find(r, req.MessageID), req.Token)
		}
	})
}

// Remove removes a message that waits, or with force one that is reserved.
func (d *Domain) Remove(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRemoveRequestView) {
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch m := f.present(s, call, r, req.MessageID); {
		case m == nil:
		case m.state.waits(), req.Force && m.state != dead:
			f.removeFor(f.Hold(s, call), m, ending{state: wire.QueueJobStateCancelled})
		case m.state == dead:
			f.ReplyError(s, call, wire.CodeQueueMessageNotWaiting, "the message is a dead letter")
		default:
			f.ReplyError(s, call, wire.CodeQueueMessageNotWaiting, "the message is reserved")
		}
	})
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Drain announces the end of the broker. Sessions that end from now on are not held against their messages, and KEEP
// grants the grace period too. It must precede GOAWAY, which clients answer with KEEP.
func (d *Domain) Drain() { d.draining.Store(true) }

// DrainFamily is Drain for one family, until that is unloaded.
func (d *Domain) DrainFamily(number uint32) {
	d.Look(number, func(f *family) { f.draining = true })
}

func (f *family) drains() bool { return f.draining || f.domain.draining.Load() }
