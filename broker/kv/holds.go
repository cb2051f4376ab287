package kv

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A held key is an ordinary row with a mark in store.KVHolds, which every change of the key removes
// in the same batch, except for its holder's (K-64). The marks are in memory too, in the commit order. Only
// memory knows when a hold ends: each lifetime counts the duration afresh, so no wall clock is involved (K-63).

// holder identifies one attempt to hold a key.
type holder = [16]byte

type hold struct {
	route    pattern.Route
	key      []byte // in store.KVRows
	version  uint64 // of its row
	token    uint64 // the version that HOLD has returned
	holder   holder
	contact  *contact // nil until the holder is heard from in this lifetime
	duration time.Duration

	until   clock.Instant // clock.Never until its insert is durable
	retryAt clock.Instant // of a removal that the store has refused
	domain.WheelLinks[*hold]
}

func (h *hold) Due() clock.Instant { return max(h.until, h.retryAt) }

func (h *hold) durable() bool { return h.until != clock.Never }

// restart starts the duration of a durable hold again. It never gets shorter, because a loaded one may begin in the future.
func (h *hold) restart(now clock.Instant) { h.until = max(h.until, now.Add(h.duration)) }

func (h *hold) charge() int64 { return int64(len(h.key)) + domain.CommandOverhead }

func (h *hold) encode() []byte {
	stored := append(store.AppendNumbers(nil, h.version, uint64(h.duration.Milliseconds())), h.holder[:]...)
	if h.token != h.version {
		stored = store.AppendNumbers(stored, h.token)
	}
	return stored
}

// decodeHold returns nil for a malformed row.
func decodeHold(k store.Key, value []byte) *hold {
	var version, ms uint64
	id, complete := store.ReadNumbers(value, &version, &ms)
	token := version
	if len(id) > len(holder{}) {
		rest, hasToken := store.ReadNumbers(id[len(holder{}):], &token)
		id, complete = id[:len(holder{})], complete && hasToken && len(rest) == 0 && token < version
	}
	r, valid := domain.RouteOf(&route.KV, k.Name)
	if !complete || !valid || len(id) != len(holder{}) || token <= legacyVersion || ms == 0 || ms > bounds.KVHoldMsMax {
		return nil
	}
	return &hold{route: r, key: store.KVRows.Join(k), version: version, token: token, holder: holder(id), duration: domain.Ms(int64(ms))}
}

// marks reports whether a stored hold, which may be nil, belongs to the row of its key.
func marks(h *hold, r row) bool { return h != nil && h.version == r.version && r.expiresMs == 0 }

// holds are those of a family.
type holds struct {
	byKey        index[*hold]
	wheel        domain.Wheel[*hold] // has the durable ones
	count, bytes int64
	contacts     map[uint64]*contact // by session number
}

func (t *holds) add(h *hold) {
	t.byKey.set(h.route.Path(), codec.Alias(h.key), h)
	t.count++
	t.bytes += h.charge()
}

// end removes a hold, which may be nil, with the batch that changes its key.
func (t *holds) end(batch *store.Batch, h *hold) {
	if h == nil {
		return
	}
	batch.Delete(keyIn(store.KVHolds, h.key))
	t.byKey.remove(h.route.Path(), codec.Alias(h.key))
	t.wheel.Remove(h)
	t.count--
	t.bytes -= h.charge()
}

// follow keeps or ends the hold of a written key, if it has one, in the write's batch.
func (t *holds) follow(batch *store.Batch, w *write) {
	h := t.byKey.get(w.route.Path(), codec.Alias(w.key))
	if w.holder == nil {
		h.warnHolder(w.after)
		t.end(batch, h)
		return
	}
	h.version = w.after.version
	batch.Set(keyIn(store.KVHolds, h.key), h.encode())
}

// fences reports whether a write is a check for the fencing token of its key's hold (K-64).
func (t *holds) fences(w *write) bool {
	if w.Verb != Check {
		return false
	}
	h := t.byKey.get(w.route.Path(), codec.Alias(w.key))
	return h != nil && h.token == w.IfVersion
}

// endChangedBy removes the holds of the keys that a transaction changes.
func (t *holds) endChangedBy(batch *store.Batch, tx *transaction) {
	path := tx.route.Path()
	if t.byKey[path] == nil {
		return
	}
	for key, op := range tx.writes.Scan {
		h := t.byKey.get(path, key)
		h.warnHolder(decodeRow(op.Value))
		t.end(batch, h)
	}
	for low, high := range tx.cleared.Scan {
		for _, h := range t.byKey.between(path, low, high) {
			t.end(batch, h)
		}
	}
}

// heldBy returns the hold of a key if it is a holder's and its time is not over, and otherwise nil.
func (f *family) heldBy(path string, key []byte, id holder) *hold {
	if h := f.holds.byKey.get(path, codec.Alias(key)); h != nil && h.holder == id && h.until > f.Clock.Now() {
		return h
	}
	return nil
}

// holdEnd is when the versions from token to version of a held key end unless it is extended, as
// Unix time. The zero value is that of a key which is not held.
type holdEnd struct{ token, version, ms uint64 }

// expiryOf returns the expiry that clients are told for a row of the key.
func (e holdEnd) expiryOf(r row) uint64 {
	if r.present() && e.token <= r.version && r.version <= e.version {
		return e.ms
	}
	return r.expiresMs
}

func (f *family) holdEnd(path string, key []byte) holdEnd {
	h := f.holds.byKey.get(path, codec.Alias(key))
	if h == nil {
		return holdEnd{}
	}
	left := h.duration
	if h.durable() {
		left = max(h.until.Sub(f.Clock.Now()), time.Millisecond)
	}
	return holdEnd{h.token, h.version, f.expiryAfter(uint64((left + time.Millisecond - 1).Milliseconds()))}
}

// holdEnds returns the holdEnd of each key by its index, or nil if the keyspace has no held key.
func (f *family) holdEnds(path string, keys [][]byte) map[int]holdEnd {
	if f.holds.byKey[path] == nil {
		return nil
	}
	ends := make(map[int]holdEnd, len(keys))
	for i, key := range keys {
		ends[i] = f.holdEnd(path, key)
	}
	return ends
}

// loadHolds counts each duration from the moment when no earlier lifetime can extend it any more.
func (d *Domain) loadHolds(stored store.Reader) error {
	return stored.Each(store.KVHolds, func(k store.Key, value []byte) bool {
		h := decodeHold(k, value)
		if h == nil {
			return false
		}
		h.restart(max(d.Clock.Now(), d.OpensAt))
		d.With(k.Family, func(f *family) {
			f.holds.add(h)
			f.holds.wheel.Add(h)
		})
		return true
	})
}

// expireHolds deletes the keys whose time is over. Like the sweep it does not wait for a keyspace's
// transaction. The next HOLD does, so a transaction that has seen a holder commits before the next one.
func (f *family) expireHolds(now clock.Instant) {
	for h := range f.holds.wheel.Expired(now, bounds.StorageSliceMax) {
		if f.Store.Refusal(store.Removing) != "" {
			h.retryAt = now.Add(sweepRetry)
			f.holds.wheel.Add(h)
			continue
		}
		w := &write{Mutation: Mutation{Verb: Remove}, route: h.route, key: h.key, cell: f.pin(h.route.Path(), h.key)}
		var batch store.Batch
		f.apply(&batch, w)
		f.Submit(batch, 0, func() {
			f.publish(w)
			f.notify(w.route, 1)
			f.domain.metrics.HoldsExpiredTotal.Inc()
		})
		f.serveClaims(w.cell.keyspace)
		f.unpin(w.cell)
	}
}

// Extend starts the duration of a held key again (K-61). It needs nothing of the store, so it does
// without Execute, which rejects requests while writes or notifications pile up. In a cluster the
// leader lease holds its reply back (CL-06).
func (d *Domain) Extend(s peer.Session, call peer.Call, r pattern.Route, req wire.KVExtendRequestView) {
	if reason := d.Store.Refusal(store.Reading); reason != "" {
		d.ReplyDispatchError(s, call, wire.CodeKVBusy, reason)
		return
	}
	key, came := store.KVRows.Key(s.Family(), r.Path(), req.Key), d.Clock.Now()
	code, text := wire.CodeKVBusy, domain.TextNotAccepted
	d.Mailbox(s.Family()) // so that only a stopped domain has no family to look at
	d.Look(s.Family(), func(f *family) {
		switch h := f.heldBy(r.Path(), key, req.Holder); {
		case h == nil:
			code, text = wire.CodeKVHoldLost, textHoldLost
		case !h.durable():
			text = "the HOLD of the key has not been answered yet"
		default:
			h.restart(d.Clock.Now())
			h.contact = f.holds.contactOf(s)
			code = 0
		}
	})
	d.Requests().Requested(call.Type)
	d.Requests().Answered(call.Type, d.Clock.Now().Sub(came))
	if code != 0 {
		d.ReplyError(s, call, code, text)
		return
	}
	s.Reply(call, domain.Success)
}

// Release deletes a key if a holder holds it (K-62).
func (d *Domain) Release(s peer.Session, call peer.Call, r pattern.Route, req wire.KVReleaseRequestView) {
	w, problem := d.newWrite(s.Family(), r, len(req.Route), Mutation{Verb: Remove, Key: req.Key})
	if problem != "" {
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, problem)
		return
	}
	id := req.Holder
	d.write(writeRequest{write: w, session: s, call: call, sync: true, releases: &id}, req.EffectiveWait())
}

// releasesNothing answers a RELEASE whose holder does not hold the key, and reports whether it has.
// The holder has given up, so its HOLD must not get the key later.
func (f *family) releasesNothing(request writeRequest) bool {
	if request.releases == nil || f.heldBy(request.route.Path(), request.key, *request.releases) != nil {
		return false
	}
	if c := request.cell.claims.of(*request.releases); c != nil {
		f.fail(&c.waiter, wire.CodeRequestCancelled, "the holder has sent RELEASE")
	}
	f.afterWriteOf(request.write, request.session, request.call, func(call peer.Call) {
		request.session.Reply(call, domain.Encode(&wire.KVReleaseReply{}))
	})
	return true
}
