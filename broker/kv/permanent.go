package kv

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A key that is present, not held and without an expiry is permanent: nobody can hold it until it
// is deleted. That blocks an election for good, so its former holder and those who wait are told (K-65).

// contact is the session through which holders were last heard from. Holds outlast their session,
// and share this so that its end frees it in one step.
type contact struct{ session peer.Session } // nil once it has ended

// contactOf returns the contact of an open session.
func (t *holds) contactOf(s peer.Session) *contact {
	c := t.contacts[s.Number()]
	if c == nil {
		c = &contact{s}
		t.contacts[s.Number()] = c
	}
	return c
}

func (t *holds) dropContact(session uint64) {
	if c := t.contacts[session]; c != nil {
		c.session = nil
		delete(t.contacts, session)
	}
}

func (r row) neverExpires() bool { return r.present() && r.expiresMs == 0 }

// warnHolder tells the holder of a hold, which may be nil, if the write that ends it makes its key permanent.
func (h *hold) warnHolder(after row) {
	if h != nil && h.contact != nil && h.contact.session != nil && after.neverExpires() {
		h.pushPermanent(h.contact.session)
	}
}

// warnClaims tells the claims that wait for a permanent key, unless they know.
func (f *family) warnClaims(c *cell) {
	if c.claims == nil || !f.isPermanent(c) {
		return
	}
	// A claim that joins later is told then, so those ahead of one that knows need no visit.
	for place := c.claims.line.Back(); place != nil && !c.claims.knows(place.Value.(*claim)); place = place.Prev() {
		c.claims.warn(place.Value.(*claim))
	}
}

func (f *family) isPermanent(c *cell) bool {
	return c.row.neverExpires() && f.holds.byKey.get(c.keyspace.path, codec.Alias(c.key)) == nil
}

// knows reports whether a claim was told since its key was last absent.
func (l *claims) knows(c *claim) bool { return c.warnedAfter > l.vacancies }

// warn tells a claim that its key is permanent, unless it knows.
func (l *claims) warn(c *claim) {
	if !l.knows(c) && c.hold.pushPermanent(c.session) {
		c.warnedAfter = l.vacancies + 1
	}
}

// pushPermanent sends PERMANENT to a session that knows it. It returns false if that should be tried again.
func (h *hold) pushPermanent(s peer.Session) bool {
	if !s.Wants(wire.CapKVUpdates) {
		return true
	}
	push := &wire.KVPermanent{ConcreteRoute: h.route.Canonical(), Key: []byte(store.Split(h.key).Suffix)}
	return s.Notify(wire.TypeKVPermanent, domain.Encode(push)) == peer.Enqueued
}
