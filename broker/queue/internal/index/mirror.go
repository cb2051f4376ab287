package index

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Mirror is the index as a start would load it now, kept current row by row. It expires delays,
// because no row records that. It writes nothing, so what a leader would have to decide stays
// suspended until the takeover: kept reservations, the chores of flows, and lifetimes, idempotency keys
// and dead letters that have expired. It is not safe for concurrent use.
type Mirror struct {
	limits   *bounds.Limits
	clock    clock.Clock
	ids      IDs
	families map[uint32]*mirroredFamily
	// skipped are the families that have not served at some time. The takeover reads those that serve again from the store.
	skipped map[uint32]bool
	due     clock.Instant
}

type mirroredFamily struct {
	Index
	// These are in no wheel.
	suspended   backlog.Jobs
	expiredKeys map[*dedup.Key]bool
}

// Mirrored reports whether an operation may change a row that the index has.
func Mirrored(op store.Op) bool {
	if op.Suspends() {
		return true
	}
	if op.Verb == store.Delete && len(op.Key) > 0 && store.Table(op.Key[0]) == store.QueueRecords {
		return true // a record is counted by its small expiry entry, whose deletion does not name the queue
	}
	return slices.ContainsFunc(tables, func(t store.Table) bool {
		if op.Verb == store.DeleteRange {
			return bytes.Compare(op.Key, []byte{byte(t) + 1}) < 0 && bytes.Compare(op.Value, []byte{byte(t)}) > 0
		}
		return len(op.Key) > 0 && store.Table(op.Key[0]) == t
	})
}

// NewMirror returns the index of an empty store. The domain that takes it over needs the same clock.
func NewMirror(limits *bounds.Limits, c clock.Clock) *Mirror {
	return &Mirror{
		limits: limits, clock: c, families: map[uint32]*mirroredFamily{}, skipped: map[uint32]bool{}, due: clock.Never,
	}
}

// loader reads both clocks at one moment. A pause between the two readings would shift deadlines.
func (x *Mirror) loader() Loader {
	for {
		if l := (Loader{ids: &x.ids, now: x.clock.Now(), wall: x.clock.Wall()}); x.clock.Now().Sub(l.now) < time.Millisecond {
			return l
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
	l := x.loader()
	for _, t := range tables {
		failed := from.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, func(key, value []byte) bool {
			err = x.change(store.Op{Verb: store.Set, Key: key, Value: value}, l)
			return err == nil && !cancelled()
		})
		if err = cmp.Or(failed, err); err != nil {
			return err
		}
		x.ids.last = x.ids.limit
	}
	return nil
}

// Apply follows operations for which Mirrored is true. After an error the mirror is unusable.
func (x *Mirror) Apply(ops []store.Op) error {
	l := x.loader()
	for _, op := range ops {
		if err := x.change(op, l); err != nil {
			return err
		}
	}
	return nil
}

// change follows one operation. A range of these tables is deleted only in a family that does not serve.
func (x *Mirror) change(op store.Op, l Loader) error {
	k := store.Split(op.Key)
	if op.Suspends() {
		x.skipped[k.Family] = true
		delete(x.families, k.Family)
	}
	if x.skipped[k.Family] && store.Table(op.Key[0]) != store.QueueIDs {
		return nil
	}
	if k.Family == 0 || op.Verb == store.DeleteRange {
		return store.Damage(op.Key)
	}
	t := store.Table(op.Key[0])
	if t == store.QueueIDs {
		if _, ok := store.ReadNumbers(op.Value, &x.ids.limit); !ok {
			return store.Damage(op.Key)
		}
		return nil
	}
	f := x.families[k.Family]
	if f == nil {
		f = &mirroredFamily{Index: New(k.Family, x.limits, x.clock, &x.ids), expiredKeys: map[*dedup.Key]bool{}}
		f.Jobs.Env.Mirror = true
		x.families[k.Family] = f
	}
	if id, _ := k.Number(); t == store.QueueMessages {
		l.overwritten = f.Jobs.Queue(k.Name).Find(id)
	}
	touched := f.forget(t, k, op.Verb == store.Delete)
	if op.Verb != store.Delete {
		j, valid := l.Add(&f.Index, t, k, op.Value)
		if !valid {
			return store.Damage(op.Key)
		}
		if j != nil {
			x.ids.last = max(x.ids.last, j.ID, j.Position)
			if j.State().Held() {
				f.suspend(j)
			}
		}
	}
	if touched != nil { // a start has no empty queues without a policy
		f.Jobs.DropIfIdle(touched)
	}
	x.endStep(f)
	return nil
}

// endStep follows a change of a family. Nobody waits for the jobs that have become ready.
func (x *Mirror) endStep(f *mirroredFamily) {
	f.Jobs.TakeReadied(func(*backlog.Queue) {})
	x.due = min(x.due, f.Wheel.Next())
}

// forget removes what the index has of a row that is replaced or deleted. It returns the queue of a
// job or a policy.
func (f *mirroredFamily) forget(t store.Table, k store.Key, deleted bool) *backlog.Queue {
	switch q := f.Jobs.Queue(k.Name); {
	case t == store.QueueThrottles:
		f.Jobs.LoadThrottle(rows.Throttle{Path: k.Name, Group: k.Suffix})
	case t == store.QueueSteps && deleted:
		ref, _ := rows.DecodeStepRef(k)
		f.Flows.ForgetStep(ref)
	case t == store.QueueJournals && deleted:
		row, _ := rows.DecodeJournalKey(k)
		f.Flows.ForgetPage(&row)
	case t == store.QueueOutcomes && deleted:
		id, _ := k.Number()
		f.Flows.ForgetOutcome(id)
	case t == store.QueueKeys:
		delete(f.expiredKeys, f.Idempotency.Forget(k.Name, k.Suffix))
	case t == store.QueueRecords: // which is set once and deleted once
		f.Records.Drop(k.Name)
	case t == store.QueueResultExpiries && deleted:
		e, _ := rows.DecodeResultExpiry(k)
		f.Records.DropResult(e)
	case t == store.QueuePolicies && q != nil && deleted:
		q.SetPolicy(rows.Policy{})
		return q
	case t == store.QueueMessages:
		id, _ := k.Number()
		if j := q.Find(id); j != nil {
			f.suspended.Delete(id)
			f.Jobs.Move(j, backlog.Gone)
		}
		if deleted {
			f.Flows.LoadJob(id, nil)
		}
		return q
	}
	return nil
}

// Due returns when Advance has something to do, or an earlier instant.
func (x *Mirror) Due() clock.Instant { return x.due }

// Advance deals with all deadlines that have passed.
func (x *Mirror) Advance(now clock.Instant) {
	x.due = clock.Never
	for _, f := range x.families {
		for item := range f.Wheel.Expired(now, math.MaxInt) {
			switch item := item.(type) {
			case *dedup.Key:
				f.expiredKeys[item] = true
			case *backlog.Job:
				f.expire(item, now)
			case timer.Task:
				item.Expire()
			}
		}
		x.endStep(f)
	}
}

func (f *mirroredFamily) expire(j *backlog.Job, now clock.Instant) {
	switch {
	case j.State() == backlog.Dead:
		f.suspend(j)
	case j.Expired(now):
		f.Jobs.Move(j, backlog.Delayed) // out of reach, as at a start
		f.suspend(j)
	default:
		f.Jobs.MakeDue(j)
	}
	f.Flows.Observe(j)
}

func (f *mirroredFamily) suspend(j *backlog.Job) {
	f.Wheel.Remove(j)
	f.suspended.Set(j.ID, j)
}

// resume sets the timers of what was suspended. A kept reservation gets its whole time, because its
// renewals write nothing.
func (f *mirroredFamily) resume(now clock.Instant) {
	for _, j := range f.suspended.Scan {
		if j.State().Held() {
			f.Wheel.Set(j, now.Add(domain.Ms(j.HoldMs)))
		} else {
			f.Wheel.Set(j, 0)
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.expiredKeys), dedup.Compare) {
		f.Wheel.Add(k)
	}
}

// HandOver yields the index of each family for a new leader, in ascending order, and ends the use of the mirror. Its
// time grows with what is suspended, not with the jobs.
func (x *Mirror) HandOver(now clock.Instant) iter.Seq2[uint32, Index] {
	return func(yield func(uint32, Index) bool) {
		x.Advance(now)
		for _, number := range slices.Sorted(maps.Keys(x.families)) {
			f := x.families[number]
			f.resume(now)
			if !yield(number, f.Index) {
				return
			}
		}
	}
}

// Skipped is true for the families that HandOver leaves out, because they have not served at some time.
func (x *Mirror) Skipped() map[uint32]bool { return x.skipped }
