// Package kv is the KV domain of the broker: ordered keys with versions and expiry, written by single requests, by the parts
// of a commit, or by one transaction at a time for each route (kv.md).
//
// The family knows which transactions are open and which writes are in flight. The content of a transaction belongs to the goroutine
// of its session. The store is always read without the lock of the family.
package kv

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/kit"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domain implements domain.Persistent and dispatch.KVHandler.
type Domain struct {
	*domain.Durable[*family]

	// OpensAt is when earlier leaders have stopped answering. A cluster sets it before Load.
	OpensAt clock.Instant

	metrics  *metrics.KV
	bytes    *share.Pool // K-24
	versions versions

	seed          [32]byte // of the ids of journals
	journalsBegun atomic.Uint64
}

// New returns a domain without transactions. The ids in cursors are drawn from the seed, so each lifetime needs its own.
func New(env domain.Env, m *metrics.KV, seed [32]byte) *Domain {
	d := &Domain{metrics: m, seed: seed, bytes: share.NewPool(env.Limits.KVTxTotalBytesMax, env.Store.Families())}
	traits := kit.KVTraits(env, m)
	traits.Occupied, traits.OccupiedText = wire.CodeKVIsolationConflict, textOccupied
	d.Durable = domain.NewDurable(env, traits, func() *family { return newFamily(d) })
	for _, reason := range []string{requested, idle, aged, overBudget, refused, sessionEnded} {
		m.RollbacksTotal.WithLabelValues(reason)
	}
	return d
}

// Begin checks the access that its mode needs.
func (d *Domain) Begin(s peer.Session, call peer.Call, req wire.KVBeginRequestView, _ error) {
	r, err := route.KV.ParseRoute(string(req.Route))
	level := wire.AccessRead
	if req.Mode == wire.KVTxModeReadWrite {
		level = wire.AccessWrite
	}
	switch {
	case err != nil:
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, err.Error())
	case !s.AuthorizeRoute(level, r):
		d.ReplyDispatchError(s, call, wire.CodeKVUnauthorized, wire.TextPermissionDenied)
	case len(r.Canonical()) > bounds.RouteBytesMax:
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, textRouteTooLong)
	default:
		t := &transaction{session: s, route: r, readOnly: level == wire.AccessRead, persistence: req.Persistence}
		d.Execute(s, call, store.Reading, len(req.Route), func(f *family, _ clock.Instant) { f.begin(t, call) })
	}
}

// BeginWait opens a read-write transaction when its turn comes.
func (d *Domain) BeginWait(s peer.Session, call peer.Call, r pattern.Route, req wire.KVBeginWaitRequestView) {
	if len(r.Canonical()) > bounds.RouteBytesMax {
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, textRouteTooLong)
		return
	}
	t := &transaction{session: s, route: r.Clone(), waits: true}
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.beginWait(t, call, now.Add(domain.Ms(int64(req.EffectiveWait()))))
	})
}

// Cancel fails a request that waits for its keyspace, for a key or for changes.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	if b := d.Find(s.Family()); b != nil {
		b.Do(func() { cancelled = b.Family.CancelWriter(s, call) || b.Family.cancelWaiter(s, call) })
	}
	return cancelled
}

// use makes the first two checks of K-23, and calls operation without the lock. The transaction does not expire meanwhile.
func (d *Domain) use(s peer.Session, call peer.Call, id uint64, routeText []byte, operation func(*transaction)) {
	var found *transaction
	accepted := d.Execute(s, call, store.Reading, len(routeText), func(f *family, now clock.Instant) {
		switch t := f.find(s.Number(), id, now); {
		case t == nil:
			d.ReplyError(s, call, wire.CodeKVTransactionNotFound, "the session has no such transaction")
		case !t.hasRoute(codec.Alias(routeText)):
			d.ReplyError(s, call, wire.CodeKVInvalidRoute, otherRoute(routeText))
		default:
			found, t.idleAt = t, now.Add(domain.Ms(d.Limits.KVTxIdleMs))
			t.inUse.Store(true)
		}
	})
	if found != nil {
		operation(found)
		found.inUse.Store(false)
	} else if !accepted && (call.Type == wire.TypeKVCommit || call.Type == wire.TypeKVRollback) {
		d.abandon(s, id)
	}
}

// otherRoute returns why a text is not the route of a transaction. A bad route has its reason in front (errors.md section 6).
func otherRoute(text []byte) string {
	if _, err := route.KV.ParseRoute(string(text)); err != nil {
		return err.Error()
	}
	return "the route differs from the transaction's route"
}

// abandon ends a transaction whose COMMIT or ROLLBACK was not accepted: its client sends nothing more for it (K-17).
func (d *Domain) abandon(s peer.Session, id uint64) {
	d.With(s.Family(), func(f *family) {
		if t := f.find(s.Number(), id, d.Clock.Now()); t != nil {
			f.rollBack(t, refused)
		}
	})
}

// Commit is K-01, K-17 and K-22.
func (d *Domain) Commit(s peer.Session, call peer.Call, req wire.KVCommitRequestView, _ error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		if req.HasExt {
			t.persistence = req.Ext.Persistence
		}
		t.startTTLs()
		batch, reason := t.batch(), t.family.Store.Refusal(t.need)
		if reason == "" && t.need == store.Removing && t.family.Store.Refusal(store.Adding) != "" {
			batch = t.narrowed(batch)
		}
		t.family.Do(func() {
			if reason := cmp.Or(reason, t.family.Store.NoRoom(batch)); reason != "" {
				t.family.rollBack(t, refused)
				d.ReplyError(s, call, wire.CodeKVBusy, reason)
				return
			}
			t.family.commit(t, call, batch)
		})
	})
}

// Rollback is K-22.
func (d *Domain) Rollback(s peer.Session, call peer.Call, req wire.KVRollbackRequestView, _ error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		t.family.Do(func() { t.family.rollBack(t, requested) })
		s.Reply(call, domain.Success)
	})
}

// Get is K-03, K-04 and K-08.
func (d *Domain) Get(s peer.Session, call peer.Call, req wire.KVGetRequestView, beyondBound error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		if beyondBound != nil {
			d.ReplyLimitError(s, call, beyondBound)
			return
		}
		g := lookups.Get().(*lookup)
		g.bytes = store.KVRows.AppendKey(g.bytes[:0], t.family.Number, t.route.Path(), req.Key)
		found, err := t.get(g.bytes)
		if err != nil {
			d.ReplyCorrupt(s, call, "the key")
			return
		}
		files, ok := t.family.listFiles(s, call, found)
		if !ok {
			return
		}
		g.get = wire.KVGetReply{Value: found.value, HasValue: found.present(), Files: files, HasFiles: len(files) > 0}
		g.bytes = domain.Append(g.bytes[:0], &g.get)
		s.Reply(call, g.bytes)
		g.get.Value = nil
		lookups.Put(g)
	})
}

// Scan is K-10 to K-12.
func (d *Domain) Scan(s peer.Session, call peer.Call, req wire.KVScanRequestView, beyondBound error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		if beyondBound != nil {
			d.ReplyLimitError(s, call, beyondBound)
			return
		}
		switch page, err := t.page(&req); {
		case errors.Is(err, domain.ErrUnfetchable):
			d.ReplyError(s, call, wire.CodeAttachmentUnsupported, domain.TextUnfetchable)
		case err != nil:
			d.ReplyCorrupt(s, call, "the next key of the range")
		default:
			s.Reply(call, domain.Encode(page))
		}
	})
}

// Put is K-07.
func (d *Domain) Put(s peer.Session, call peer.Call, req wire.KVPutRequestView, beyondBound error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		t.put(call, len(req.Route), req.Key, req.Value, req.Files, req.TTL, beyondBound)
	})
}

// Insert is Put for a key that must be absent, which the transaction tells by the type of the call (K-08).
func (d *Domain) Insert(s peer.Session, call peer.Call, req wire.KVInsertRequestView, beyondBound error) {
	d.Put(s, call, wire.KVPutRequestView(req), beyondBound)
}

// Delete is K-08.
func (d *Domain) Delete(s peer.Session, call peer.Call, req wire.KVDeleteRequestView, beyondBound error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) { t.mutate(call, store.Delete, req.Key, nil, store.Files{}, 0, beyondBound) })
}

// DeleteRange is K-09.
func (d *Domain) DeleteRange(s peer.Session, call peer.Call, req wire.KVDeleteRangeRequestView, beyondBound error) {
	d.use(s, call, req.Tx, req.Route, func(t *transaction) {
		t.mutate(call, store.DeleteRange, req.Start, req.End, store.Files{}, 0, beyondBound)
	})
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.KVSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.KVUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) {
	for _, b := range d.All {
		s.KV.Transactions += uint64(b.Family.open.Len())
		s.KV.Subscriptions += uint64(b.Family.Len())
	}
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var open, waiting, parked int
	var held int64
	for _, b := range d.All {
		open += b.Family.open.Len()
		waiting += b.Family.WritersWaiting()
		parked += b.Family.waiters.wheel.Len() - b.Family.waiters.answered
		held += b.Family.holds.count
	}
	d.metrics.ParkedRequests.Set(float64(parked))
	d.metrics.HeldKeys.Set(float64(held))
	d.metrics.WritersWaiting.Set(float64(waiting))
	d.metrics.Transactions.Set(float64(open))
	d.metrics.TransactionBytes.Set(float64(d.bytes.Used()))
}
