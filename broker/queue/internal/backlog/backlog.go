// Package backlog has the jobs of one family in memory: their states and order, their groups and
// unique keys, their reservations and deadlines, and the policy of each queue. It follows from the
// stored rows, so a follower's mirror is the same type. It submits no write and knows no session: a
// holder is only a number.
//
// Every change of a job goes through one function, move, which keeps all indexes true. A move costs
// a few B-tree operations, however many jobs are delayed, blocked or paused, and a plain job takes
// one allocation. Work that grows with a queue runs on the timing wheel in slices.
//
// The family lock protects everything, except a job's ID, Size and Queue and a queue's Route,
// which never change, and the DueMs of a job that has been due. A step that may have made jobs ready
// ends with [Backlog.TakeReadied].
package backlog

import (
	"container/list"
	"time"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
)

// Env is what a backlog uses of its family. A takeover replaces it.
type Env struct {
	Limits *bounds.Limits
	Clock  clock.Clock
	// HighestID returns an id that no present job exceeds, and every later one does.
	HighestID func() uint64
	// Mirror is set on a follower, which cannot know whose turn it is.
	Mirror bool
}

// Totals are the counts of a family.
type Totals struct {
	Jobs      Census
	ReadyWith [domain.Payloads]uint64 // ready jobs with files
	Bytes     int64                   // for queue_index_bytes_max
	Children  Children
	Booked    admission.Amount // by running jobs
	Kept      uint64           // reservations
	Paused    uint64           // queues
	Failing   uint64           // queues
	Silent    uint64           // running jobs
	Diverged  uint64           // jobs
	Moves     uint64           // so far, by which the work of a step is limited

	WaitingForRoom            uint64         // of the delayed jobs
	PausedGroups, RatedGroups uint64         // for queue_paused_groups_max and queue_rated_groups_max
	HeldGroups                [Causes]uint64 // with a blocked job
}

// Backlog is the jobs of one family.
type Backlog struct {
	Env Env
	// OnSuspend is called when a job has become suspended, unless it is nil. It must not move a job.
	OnSuspend func(*Job)
	// OnLeaveSuspension is called when a suspended job gets another state, unless it is nil. It must not move a job.
	OnLeaveSuspension func(*Job)
	// OnErase appends to the batch that removes a job, unless it is nil. A pointer would move every batch to the heap.
	OnErase func(store.Batch, *Job) store.Batch
	// OnSilence is called when a watched job has become silent, but only once a minute while its queue has such jobs.
	OnSilence func(*Job)
	// Sent and Removed are the sums of all Stats so far, including those of queues that are gone.
	Sent, Removed uint64

	family    uint32
	wheel     *timer.Wheel
	queues    *domain.Table[*Queue]
	wildcards map[pattern.Mask]*wildcard
	totals    Totals
	joins     uint64    // of lanes to their rings so far
	turns     uint64    // jobs that were unblocked so far
	readied   []*Queue  // in which jobs have become ready in this step
	emptied   list.List // of the *Queue whose idle time has begun, the earliest first
	vacating  *Job      // the job of DropReplaced, while that runs

	steering *Steering // of Steer, while that runs
	unsynced map[*Queue]*unsynced

	holders     map[uint64]*Holder
	progress    map[*Job]string      // of reservations
	lostWorkers map[*Job]peer.Origin // of reservations that have outlasted their holders
	runs        map[*Job]Run
	booked      map[uint64]admission.Amount // by flow
	watches     map[*Job]*watch
	silences    map[*Queue]*silence
	unconfirmed map[*Job]unconfirmedRetries
	room        *roomLines // nil while no job waits for room

	corrections

	urgent, deferred []*limiter                        // whose rows may be out of date
	loaded           btree.Map[string, *rows.Throttle] // by key, until StartLimiters
}

// New returns a backlog without queues. Its items in the wheel are timer.Tasks, but for a *Job and
// an idle *Queue, about which the wheel's owner decides.
func New(family uint32, env Env, wheel *timer.Wheel) *Backlog {
	return &Backlog{
		Env: env, family: family, wheel: wheel, queues: domain.NewTable[*Queue](),
		wildcards: map[pattern.Mask]*wildcard{}, holders: map[uint64]*Holder{},
		lostWorkers: map[*Job]peer.Origin{}, booked: map[uint64]admission.Amount{},
		progress: map[*Job]string{}, runs: map[*Job]Run{}, unconfirmed: map[*Job]unconfirmedRetries{},
		unsynced: map[*Queue]*unsynced{}, watches: map[*Job]*watch{}, silences: map[*Queue]*silence{},
	}
}

// Totals returns the family's counts, which must not be changed.
func (b *Backlog) Totals() *Totals { return &b.totals }

// Queues returns the queues by path, which must not be changed.
func (b *Backlog) Queues() *domain.Table[*Queue] { return b.queues }

// Queue returns the queue of a path, or nil.
func (b *Backlog) Queue(path string) *Queue {
	q, _ := b.queues.Get(path)
	return q
}

// Find returns a job that clients can know of, or nil.
func (b *Backlog) Find(r pattern.Route, id uint64) *Job { return b.Queue(r.Path()).Find(id) }

// QueueCharge returns what a queue counts for queue_index_bytes_max: its route, and each segment
// again for the wildcard masks that have it as a literal.
func QueueCharge(r pattern.Route) int64 { return bounds.QueueOverhead + 4*int64(len(r.Text())) }

// Open returns the queue of a route, which it creates if needed.
func (b *Backlog) Open(r pattern.Route) *Queue {
	if q := b.Queue(r.Path()); q != nil {
		return q
	}
	q := &Queue{backlog: b, Route: r.Clone()}
	b.queues.Set(q.Route.Path(), q)
	b.totals.Bytes += QueueCharge(r)
	q.enrol()
	return q
}

// DropIfIdle forgets a queue that has no jobs, policy or pause.
func (b *Backlog) DropIfIdle(q *Queue) {
	b.wheel.Remove(q)
	b.unmarkEmptied(q)
	if q.idle() {
		b.queues.Delete(q.Route.Path())
		b.totals.Bytes -= QueueCharge(q.Route)
		q.withdraw()
	}
}

// Slice visits one slice of the queues from a path on, and returns where the next begins. visit
// returns how many workers it has walked. They count against the slice like queues, because a
// wildcard worker is walked again for every queue.
func (b *Backlog) Slice(from string, visit func(*Queue) (workers int)) (next string, more bool) {
	room := bounds.StorageSliceMax
	b.queues.Ascend(from, func(path string, q *Queue) bool {
		next, more = path, room <= 0
		if !more {
			room -= 1 + visit(q)
		}
		return !more
	})
	return next, more
}

// HasReadied reports whether TakeReadied would yield a queue.
func (b *Backlog) HasReadied() bool { return len(b.readied) > 0 }

// TakeReadied yields the queues in which jobs have become ready since its last call, also those in
// which that happens meanwhile.
func (b *Backlog) TakeReadied(yield func(*Queue)) {
	for i := 0; i < len(b.readied); i++ {
		b.readied[i].readied = false
		yield(b.readied[i])
	}
	clear(b.readied)
	b.readied = b.readied[:0]
}

// Load adds a stored job in the state that it has at a start, and returns nil if its path is
// invalid. A clock that was set back lengthens neither its delay nor its lifetime.
func (b *Backlog) Load(row rows.Job, now clock.Instant, wall time.Time) *Job {
	q := b.Queue(row.Path)
	if q == nil {
		r, valid := domain.RouteOf(&route.Queue, row.Path)
		if !valid {
			return nil
		}
		q = b.Open(r)
	}
	j := &Job{Details: row.Details, ID: row.ID, DueMs: row.DueMs, Size: row.Size, token: row.Token, erased: row.Stub}
	until := func(end time.Time, longest time.Duration) clock.Instant { return now.Add(min(end.Sub(wall), longest)) }
	to, d := State(row.State), *row.Details
	if row.Stub {
		to = Stub
	}
	if lifetime := domain.Ms(d.LifetimeMs); lifetime > 0 {
		d.Expiry = until(time.UnixMilli(j.SentMs()).Add(lifetime), lifetime)
	}
	q.insert(j)
	q.countWaiting(j, Gone, Storing)
	switch {
	case to.Held():
		j.At, j.terms = now.Add(domain.Ms(d.HoldMs)), outcome.EndsWithSettle
		j.setKept(true)
	case to == Dead:
	case d.Expired(now):
		to = Delayed // out of reach until its timer makes it a dead letter: a start writes nothing
	case to == Delayed && !j.requeued(&d):
		j.At = until(time.UnixMilli(j.ownJoinMs()), domain.Ms(d.DelayMs))
		if j.At <= now {
			to = Ready
		}
	case to == Delayed:
		j.At = until(time.UnixMilli(d.ReadyMs), domain.Ms(d.HoldMs))
		if j.At <= now {
			to, d.Position = Ready, b.Env.HighestID()
		}
	}
	b.move(j, to, rows.Share(d))
	return j
}
