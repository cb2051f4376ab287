package queue

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Mirror is the index as a start would load it now, kept current row by row. It expires delays,
// because no row records that. It writes nothing, so what a leader would have to decide stays
// suspended until the takeover: kept reservations, and lifetimes, keys and dead letters that have expired. It is
// not safe for concurrent use.
type Mirror struct {
	shared   domain.Shared
	ids      Domain // only its lastID and idLimit are used
	families map[uint32]*mirroredFamily
	// skipped are the families that have not served at some time. The takeover reads those that serve again from the store.
	skipped map[uint32]bool
	paths   keyPaths
	due     clock.Instant
}

type mirroredFamily struct {
	family
	// These are in no wheel.
	suspended   messages
	expiredKeys map[*key]bool
}

// Mirrored reports whether an operation may change a row that the index has.
func Mirrored(op store.Op) bool {
	if op.Suspends() {
		return true
	}
	if op.Verb == store.Delete && len(op.Key) > 0 && store.Table(op.Key[0]) == store.QueueRecords {
		return true // a record is counted by its small expiry entry, whose deletion does not name the queue
	}
	return slices.ContainsFunc(indexedTables, func(t store.Table) bool {
		if op.Verb == store.DeleteRange {
			return bytes.Compare(op.Key, []byte{byte(t) + 1}) < 0 && bytes.Compare(op.Value, []byte{byte(t)}) > 0
		}
		return len(op.Key) > 0 && store.Table(op.Key[0]) == t
	})
}

// NewMirror returns the index of an empty store. The domain that takes it over needs the same clock.
func NewMirror(limits *bounds.Limits, c clock.Clock) *Mirror {
	x := &Mirror{families: map[uint32]*mirroredFamily{}, skipped: map[uint32]bool{}, due: clock.Never}
	x.shared.Env = domain.Env{Limits: limits, Clock: c}
	return x
}

func (x *Mirror) family(number uint32) *mirroredFamily {
	f := x.families[number]
	if f == nil {
		f = &mirroredFamily{family: family{domain: &x.ids, backlog: newBacklog()}, expiredKeys: map[*key]bool{}}
		f.Shared, f.Number = &x.shared, number
		x.families[number] = f
	}
	return f
}

// now reads both clocks at one moment. A pause between the two readings would shift deadlines.
func (x *Mirror) now() (clock.Instant, time.Time) {
	for c := x.shared.Clock; ; {
		now, wall := c.Now(), c.Wall()
		if c.Now().Sub(now) < time.Millisecond {
			return now, wall
		}
	}
}

// Load reads the rows of one moment, until cancelled reports true.
func (x *Mirror) Load(from store.Source, cancelled func() bool) error {
	states, err := store.ReadFamilyStates(from)
	if err != nil {
		return err
	}
	for number, state := range states {
		x.skipped[number] = !state.Serves()
	}
	now, wall := x.now()
	for _, t := range indexedTables {
		failed := from.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, func(key, value []byte) bool {
			err = x.change(store.Op{Verb: store.Set, Key: key, Value: value}, now, wall)
			return err == nil && !cancelled()
		})
		if err = cmp.Or(failed, err); err != nil {
			return err
		}
		x.ids.lastID = x.ids.idLimit
	}
	return nil
}

// Apply follows operations for which Mirrored is true. After an error the mirror is unusable.
func (x *Mirror) Apply(ops []store.Op) error {
	now, wall := x.now()
	for _, op := range ops {
		if err := x.change(op, now, wall); err != nil {
			return err
		}
	}
	return nil
}

// change follows one operation. A range of these tables is deleted only in a family that does not serve.
func (x *Mirror) change(op store.Op, now clock.Instant, wall time.Time) error {
	row := store.Split(op.Key)
	if op.Suspends() {
		x.skipped[row.Family] = true
		delete(x.families, row.Family)
	}
	if x.skipped[row.Family] && store.Table(op.Key[0]) != store.QueueIDs {
		return nil
	}
	if row.Family == 0 || op.Verb == store.DeleteRange {
		return store.Damage(op.Key)
	}
	if store.Table(op.Key[0]) == store.QueueIDs {
		if _, ok := store.ReadNumbers(op.Value, &x.ids.idLimit); !ok {
			return store.Damage(op.Key)
		}
		return nil
	}
	f := x.family(row.Family)
	t := store.Table(op.Key[0])
	touched := f.forget(t, row, op.Verb == store.Delete)
	valid := op.Verb == store.Delete || f.loadRow(t, row, op.Value, &x.paths, now, wall)
	if valid && t == store.QueueMessages {
		f.noteMessage(row)
	}
	if touched != nil { // a start has no empty queues without a policy
		f.wheel.Remove(touched)
		touched.expire(&f.family)
	}
	f.forgetAroused()
	if !valid {
		return store.Damage(op.Key)
	}
	x.due = min(x.due, f.wheel.Next())
	return nil
}

func (f *mirroredFamily) forgetKey(row store.Key) {
	if k := f.keys[keyName{row.Name, row.Suffix}]; k != nil {
		f.wheel.Remove(k)
		delete(f.expiredKeys, k)
		f.dropKey(k)
	}
}

// forget removes what the index has of a row that is replaced or deleted. It returns the queue of a
// message or a policy.
func (f *mirroredFamily) forget(t store.Table, row store.Key, deleted bool) *queue {
	q, known := f.queues.Get(row.Name)
	switch {
	case t == store.QueueKeys:
		f.forgetKey(row)
	case t == store.QueueRecords: // which is set once and deleted once
		f.dropRecord(row.Name)
	case t == store.QueuePolicies && known && deleted:
		f.setPolicy(q, policy{})
		return q
	case t == store.QueueMessages && known:
		id, _ := row.Number()
		if m := q.find(id); m != nil {
			f.suspended.Delete(id)
			f.move(m, gone)
		}
		return q
	}
	return nil
}

// noteMessage follows the loading of a message's row, if that is present.
func (f *mirroredFamily) noteMessage(row store.Key) {
	id, _ := row.Number()
	q, known := f.queues.Get(row.Name)
	if !known {
		return
	}
	if m := q.find(id); m != nil {
		f.domain.lastID = max(f.domain.lastID, m.id, m.position)
		if m.state.held() {
			f.suspend(m)
		}
	}
}

// Due returns when Advance has something to do, or an earlier instant.
func (x *Mirror) Due() clock.Instant { return x.due }

// Advance deals with all deadlines that have passed.
func (x *Mirror) Advance(now clock.Instant) {
	x.due = clock.Never
	for _, f := range x.families {
		for item := range f.wheel.Expired(now, math.MaxInt) {
			switch item := item.(type) {
			case *key:
				f.expiredKeys[item] = true
			case *message:
				f.expireMessage(item, now)
			case *review:
				item.expire(&f.family)
			}
		}
		f.forgetAroused()
		x.due = min(x.due, f.wheel.Next())
	}
}

func (f *mirroredFamily) expireMessage(m *message, now clock.Instant) {
	switch {
	case m.state == dead:
		f.suspend(m)
	case m.expired(now):
		f.move(m, delayed) // out of reach, as at a start
		f.suspend(m)
	default:
		f.moveWith(m, ready, f.afterDelay(m.details))
	}
}

func (f *mirroredFamily) suspend(m *message) {
	f.wheel.Remove(m)
	f.suspended.Set(m.id, m)
}

// resume files what was suspended. A kept reservation gets its whole time, because its renewals
// write nothing.
func (f *mirroredFamily) resume(now clock.Instant) {
	for _, m := range f.suspended.Scan {
		f.wheel.Remove(m) // a changed policy may have timed a dead letter again
		m.at = 0
		if m.state.held() {
			m.at = now.Add(domain.Ms(m.holdMs))
		}
		f.wheel.Add(m)
	}
	byName := func(a, b *key) int { return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.name, b.name)) }
	for _, k := range slices.SortedFunc(maps.Keys(f.expiredKeys), byName) {
		f.wheel.Add(k)
	}
}

// adopt moves the index of a mirror into the domain. Its time grows with the queues and with what
// is suspended, not with the messages.
func (d *Domain) adopt(x *Mirror) error {
	now := d.Clock.Now()
	x.Advance(now)
	for _, number := range slices.Sorted(maps.Keys(x.families)) {
		from, b := x.families[number], d.Mailbox(number)
		from.resume(now)
		b.Do(func() {
			b.Family.backlog = from.backlog
			for _, q := range b.Family.queues.All {
				q.family = b.Family
				b.Family.emptyBucket(q)
			}
			b.Family.forgetAroused()
			b.Family.scheduleSweep()
		})
	}
	for number, skipped := range x.skipped {
		if skipped && d.Store.For(number).State().Serves() {
			if err := d.LoadFamily(number); err != nil {
				return err
			}
		}
	}
	return nil
}
