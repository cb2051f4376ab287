package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
)

// TakeOver makes Load use the index that take returns instead of reading it, unless that is nil.
func (d *Domain) TakeOver(take func() *Mirror) { d.standby = take }

// Load is part of domain.Stored.
func (d *Domain) Load() error {
	err := d.Store.Each(store.QueueIDs, func(_ store.Key, value []byte) bool {
		_, ok := store.ReadNumbers(value, &d.idLimit)
		return ok
	})
	if err != nil {
		return err
	}
	d.lastID = d.idLimit
	if d.standby != nil {
		if index := d.standby(); index != nil {
			return d.adopt(index)
		}
	}
	return d.load(d.Store.Serving())
}

// LoadFamily is Load for one family that is not loaded.
func (d *Domain) LoadFamily(number uint32) error {
	d.bodies.forget(number)
	return d.load(d.Store.For(number).Rows())
}

func (d *Domain) load(stored store.Reader) error {
	now, wall := d.Clock.Now(), clock.Reached(d.Clock, d.Clock.Wall())
	var paths keyPaths
	for _, t := range indexedTables[1:] {
		err := stored.Each(t, func(row store.Key, value []byte) (valid bool) {
			b := d.Mailbox(row.Family)
			b.Do(func() {
				valid = b.Family.loadRow(t, row, value, &paths, now, wall)
				b.Family.forgetAroused()
			})
			return valid
		})
		if err != nil {
			return err
		}
	}
	for _, f := range d.families() {
		if stored.Shows(f.Number) {
			f.Do(f.scheduleSweep)
		}
	}
	return nil
}

// indexedTables are those from which the index follows, in the order of loading.
var indexedTables = []store.Table{
	store.QueueIDs, store.QueuePolicies, store.QueueMessages, store.QueueKeys, store.QueueRecordExpiries,
}

// families returns the families that exist now, for a caller that takes their locks itself.
func (d *Domain) families() (all []*family) {
	for _, b := range d.All {
		all = append(all, b.Family)
	}
	return all
}

// loadRow adds a row of a family's indexed table, and reports whether it is valid.
func (f *family) loadRow(
	t store.Table, row store.Key, value []byte, paths *keyPaths, now clock.Instant, wall time.Time,
) bool {
	switch t {
	case store.QueuePolicies:
		return f.loadPolicy(row, value)
	case store.QueueKeys:
		return f.loadKey(paths, row, value, now, wall)
	case store.QueueRecordExpiries:
		return f.countRecord(row, value)
	}
	m, valid := f.domain.decodeStored(row, value)
	return valid && f.load(row.Name, m, now, wall)
}

// decodeStored is decode for a message whose ids must have been issued.
func (d *Domain) decodeStored(k store.Key, value []byte) (m *message, ok bool) {
	m, ok = decode(k, value)
	d.ids.Lock() // other families may be serving
	defer d.ids.Unlock()
	return m, ok && m.id <= d.idLimit && m.position <= d.idLimit
}

// load adds a stored message in the state that it has at a start. A clock that was set back
// lengthens neither its delay nor its lifetime.
func (f *family) load(path string, m *message, now clock.Instant, wall time.Time) bool {
	q, valid := f.queueAt(path)
	if !valid {
		return false
	}
	until := func(end time.Time, longest time.Duration) clock.Instant { return now.Add(min(end.Sub(wall), longest)) }
	to, d := m.state, *m.details
	if lifetime := domain.Ms(d.lifetimeMs); lifetime > 0 {
		d.expiry = until(time.UnixMilli(d.sentMs(m.dueMs)).Add(lifetime), lifetime)
	}
	switch {
	case to.held():
		m.at, m.terms = now.Add(domain.Ms(d.holdMs)), endsWithSettle
		f.setKept(m, true)
	case to == dead:
	case d.expired(now):
		to, m.at = delayed, 0 // out of reach until its timer makes it a dead letter: a start writes nothing
	case to == delayed && d.position == 0:
		m.at = until(time.UnixMilli(m.dueMs), domain.Ms(d.delayMs))
		if m.at <= now {
			to = ready
		}
	case to == delayed:
		m.at = until(time.UnixMilli(d.readyMs), domain.Ms(d.holdMs))
		if m.at <= now {
			to, d.position = ready, f.domain.highestID()
		}
	}
	f.add(q, m)
	q.takeKey(m) // which a dead letter or a stub releases at once
	f.moveWith(m, to, share(d))
	return true
}
