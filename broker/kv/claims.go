package kv

import (
	"container/list"
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// claim is one HOLD. It pins its key's cell while it waits, so every write of the key finds it.
type claim struct {
	waiter
	insert *write
	hold   *hold // that it asks for
	place  *list.Element

	warnedAfter uint64 // the vacancies of its key plus one, when it was told that the key is permanent
}

// claims is the line for one key. A holder is in it at most once.
type claims struct {
	line      list.List
	byHolder  map[holder]*claim
	vacancies uint64 // how often the key has become absent
}

// of returns the claim of a holder, or nil. The line may be nil.
func (l *claims) of(id holder) *claim {
	if l == nil {
		return nil
	}
	return l.byHolder[id]
}

// Hold inserts a held key as soon as the key is absent (K-60).
func (d *Domain) Hold(s peer.Session, call peer.Call, r pattern.Route, req wire.KVHoldRequestView) {
	w, problem := d.newWrite(s.Family(), r, len(req.Route), Mutation{Verb: Insert, Key: req.Key, Value: req.Value})
	if problem != "" {
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, problem)
		return
	}
	c := &claim{
		waiter: waiter{session: s, call: call, bytes: w.size(), keepsPlace: req.Wait >= bounds.KVWaitMsMax},
		insert: w,
		hold:   &hold{route: w.route, key: w.key, holder: req.Holder, duration: domain.Ms(int64(req.TTL)), until: clock.Never},
	}
	full := d.Store.For(s.Family()).Refusal(store.Adding) // which does not stop a resend, because that writes nothing
	var unread *family
	d.Execute(s, call, store.Reading, w.size(), func(f *family, now clock.Instant) {
		c.deadline = now.Add(domain.Ms(int64(req.EffectiveWait())))
		if w.cell = f.pin(w.route.Path(), w.key); w.cell.loaded {
			f.admitClaim(c, full)
		} else {
			unread = f
		}
	})
	if unread != nil {
		unread.load(w, s, call, func() { unread.admitClaim(c, full) })
	}
}

// admitClaim takes over the pin of a loaded cell.
func (f *family) admitClaim(c *claim, full string) {
	cell := c.insert.cell
	defer f.unpin(cell)
	if h := f.heldBy(c.hold.route.Path(), c.hold.key, c.hold.holder); h != nil {
		f.holdAgain(c, h)
		return
	}
	if full != "" {
		f.ReplyError(c.session, c.call, wire.CodeKVBusy, full)
		return
	}
	f.joinLine(c)
	cell.noteVacancy(f.domain.live(cell.row))
	f.serveClaims(cell.keyspace)
	if cell.claims.of(c.hold.holder) == c {
		if f.isPermanent(cell) && c.deadline > f.Clock.Now() {
			cell.claims.warn(c)
		}
		f.await(&c.waiter)
	}
}

// holdAgain answers a HOLD whose holder has the key already, once that is durable.
func (f *family) holdAgain(c *claim, h *hold) {
	if c.hold.duration != h.duration { // the client would count on a time that a restart does not know
		f.ReplyError(c.session, c.call, wire.CodeKVInvalidRoute, fmt.Sprintf("this holder holds the key with a ttl of %d ms", h.duration.Milliseconds()))
		return
	}
	h.contact = f.holds.contactOf(c.session)
	answer := func(call peer.Call) {
		if f.heldBy(h.route.Path(), h.key, h.holder) != h {
			f.ReplyError(c.session, call, wire.CodeKVKeyExists, "the key was written while it was being inserted")
			return
		}
		h.restart(f.Clock.Now())
		c.session.Reply(call, domain.Encode(&wire.KVHoldReply{Version: h.token}))
	}
	if h.durable() {
		answer(c.call)
	} else {
		f.afterWrites(c.session, c.call, answer)
	}
}

// joinLine puts a claim at the end of its key's line, or in the place of the one that it resends or continues.
func (f *family) joinLine(c *claim) {
	cell, id := c.insert.cell, c.hold.holder
	if cell.claims == nil {
		cell.claims = &claims{byHolder: map[holder]*claim{}}
	}
	l := cell.claims
	if earlier := l.of(id); earlier != nil {
		c.place, c.warnedAfter = l.line.InsertAfter(c, earlier.place), earlier.warnedAfter
		f.fail(&earlier.waiter, wire.CodeKVKeyExists, "a later HOLD of this holder waits in its place")
	} else {
		c.place = l.line.PushBack(c)
	}
	l.byHolder[id] = c
	cell.pins++
	c.leave = func() {
		l.line.Remove(c.place)
		delete(l.byHolder, id)
		if l.line.Len() == 0 {
			cell.claims = nil
			delete(cell.keyspace.vacant, cell)
		}
		f.unpin(cell)
	}
	c.timeOut = func() {
		code, text := wire.CodeKVKeyExists, textKeyExists
		if cell.keyspace.occupied() && !f.domain.live(cell.row).present() {
			code, text = wire.CodeKVIsolationConflict, textOccupied
		}
		f.afterWriteOf(c.insert, c.session, c.call, func(call peer.Call) { f.ReplyError(c.session, call, code, text) })
	}
}

// noteVacancy remembers a key with claims whose new state is absent. serveClaims must follow once
// the change is submitted.
func (c *cell) noteVacancy(r row) {
	if c.claims == nil || r.present() {
		return
	}
	c.claims.vacancies++
	if c.keyspace.vacant == nil {
		c.keyspace.vacant = map[*cell]struct{}{}
	}
	c.keyspace.vacant[c] = struct{}{}
}

// serveClaims gives each absent key to its first waiting claim, unless the keyspace is occupied. Claims go
// ahead of the line of writers, so that a row of transactions cannot keep a key without a holder.
func (f *family) serveClaims(k *keyspace) {
	if len(k.vacant) == 0 || k.occupied() {
		return
	}
	for cell := range k.vacant {
		delete(k.vacant, cell)
		for place := cell.claims.line.Front(); place != nil && !f.domain.live(cell.row).present(); {
			c := place.Value.(*claim)
			if place = place.Next(); !c.answered {
				f.grant(c)
			}
		}
	}
}

// grant inserts the key of a claim, or rejects it if there is no room. Its duration starts after the fsync.
func (f *family) grant(c *claim) {
	w, h := c.insert, c.hold
	if reason := f.Store.Recheck(store.Adding); reason != "" {
		f.fail(&c.waiter, wire.CodeKVBusy, reason)
		return
	}
	if f.holds.bytes+h.charge() > f.Limits.KVHeldBytesMax {
		f.fail(&c.waiter, wire.CodeKVBusy, "kv_held_bytes_max is reached; release keys, or raise the limit")
		return
	}
	var batch store.Batch
	h.version = f.apply(&batch, w)
	h.token, h.contact = h.version, f.holds.contactOf(c.session)
	batch.Set(keyIn(store.KVHolds, h.key), h.encode())
	f.holds.add(h)
	pending := f.Hold(c.session, c.call)
	f.dismiss(&c.waiter)
	f.Submit(batch, 0, func() {
		if f.holds.byKey.get(h.route.Path(), codec.Alias(h.key)) == h {
			h.until = f.Clock.Now().Add(h.duration)
			f.holds.wheel.Add(h)
		}
		pending.Reply(domain.Encode(&wire.KVHoldReply{Version: h.token}))
		f.publish(w)
		f.notify(w.route, 1)
	})
}
