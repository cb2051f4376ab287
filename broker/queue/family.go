package queue

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outbox"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family joins the parts of one family's queues. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	index
	domain   *Domain
	workers  *matching.Matcher
	sweeper  *history.Sweeper
	stored   history.Reader
	endings  history.Endings
	outbox   *outbox.Outbox
	attempts attempts
	waiters  waiters

	secret      [sha256.Size]byte    // from which tokens are drawn
	keeping     map[*backlog.Job]int // KEEP requests whose write is not durable yet
	configuring int                  // changes of policies that are not durable yet
	steering    map[uint64]int       // likewise the changes of waiting jobs, by session
	draining    bool                 // see DrainFamily
	loading     bool                 // it has only some of its rows
	choreSlices int                  // that are not done yet

	nextPauseWarning clock.Instant // before which pauseForHandler logs nothing
}

// Init is part of domain.Initialized.
func (f *family) Init() {
	f.attempts.family, f.stored.Family, f.keeping = f, &f.Base, map[*backlog.Job]int{}
	f.steering = map[uint64]int{}
	f.waiters = waiters{family: f, byJob: map[*backlog.Job]*list.List{}, bySession: map[uint64][]*waiter{}}
	f.workers = matching.New(matching.Env{
		Limits: f.Limits, Clock: f.Clock,
		ReplyError: f.ReplyError, Abandon: f.attempts.abandon, Announce: f.announce,
		Deliver:  func(r *matching.Request, q *backlog.Queue, waited time.Duration) bool { return grant(f, r, q, waited) },
		Stranded: func(q *backlog.Queue, p domain.Payload) { logStranded(f, q, p) },
	})
	f.install(newIndex(f.Number, f.Limits, f.Clock, &f.domain.ids))
}

// install gives an index to a family that has had no request.
func (f *family) install(x index) {
	f.index, f.sweeper = x, history.NewSweeper(&f.Base, x.records, x.wheel, f.domain.metrics)
	f.workers.Use(x.jobs, x.wheel)
	f.outbox = newOutbox(f)
}

func (f *family) drains() bool { return f.draining || f.domain.draining.Load() }

// token returns one that nobody can guess from others.
func (f *family) token() uint64 {
	f.secret = sha256.Sum256(f.secret[:])
	return binary.BigEndian.Uint64(f.secret[:])
}

// announce ends a step that may have made jobs ready: parked requests are served, and what they leave
// is notified.
func (f *family) announce() {
	if !f.jobs.HasReadied() {
		return
	}
	f.jobs.TakeReadied(func(q *backlog.Queue) {
		f.workers.Serve(q)
		if n := q.Shown(); n[backlog.Ready] > 0 && q.Open() {
			f.Notify(q.Route, func() domain.Message {
				return &wire.QueueNotify{
					ConcreteRoute: q.Route.Text(), Ready: n[backlog.Ready],
					Delayed: n[backlog.Delayed] + n.Blocked(), Inflight: n.Inflight(),
				}
			})
		}
	})
	f.workers.WatchLanes()
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.workers.Busy() || f.jobs.HasReadied() || f.jobs.HasDeferred() || f.hasChores() {
		return 0
	}
	return min(f.Base.Due(), f.wheel.Next())
}

// Serve is part of domain.DurableFamily. Every operation begins with it. While the family is
// paused nothing expires, so that deadlines cannot pile up more events than commands can.
func (f *family) Serve(now clock.Instant) {
	if f.Due() > now || f.Paused() {
		return
	}
	for x := range f.wheel.Expired(now, bounds.StorageSliceMax) {
		switch x := x.(type) {
		case *backlog.Job:
			f.attempts.expire(x)
		case *backlog.Queue:
			if !f.workers.Awaits(x.Route.Path()) {
				f.jobs.DropIfIdle(x)
			}
		case *dedup.Key:
			submitBuffered(f, f.idempotency.Expire(x))
		default:
			x.(timer.Task).Expire()
		}
	}
	if f.hasChores() {
		doChores(f)
	}
	if f.jobs.HasDeferred() {
		submitBuffered(f, throttleRows(f, f.jobs.SaveDeferred))
	}
	f.announce()
	f.workers.Attend()
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	for len(f.waiters.bySession[session]) > 0 {
		f.waiters.bySession[session][0].drop()
	}
	if w := f.workers.Workers()[session]; w != nil {
		w.End()
	}
}

// present returns a job, or answers 4003 if it is unknown or is being removed.
func (f *family) present(s peer.Session, call peer.Call, r pattern.Route, id uint64) *backlog.Job {
	j := f.jobs.Find(r, id)
	if j == nil || j.Erased() {
		f.notFound(s, call, j != nil)
		return nil
	}
	return j
}

// notFound answers 4003. If the job is being removed, it waits until that is durable (ST-04).
func (f *family) notFound(s peer.Session, call peer.Call, beingRemoved bool) {
	if beingRemoved {
		f.AfterFlush(s, call, func(call peer.Call) { f.notFound(s, call, false) })
	} else {
		f.ReplyError(s, call, wire.CodeQueueMessageNotFound, wire.TextMessageNotFound)
	}
}

// notWaiting answers 4013. If steering may be the cause, it waits until that is durable (ST-04).
func (f *family) notWaiting(s peer.Session, call peer.Call, j *backlog.Job, text string) {
	whenDurable(f, s, call, j.Steered(), func(call peer.Call) {
		f.ReplyError(s, call, wire.CodeQueueMessageNotWaiting, text)
	})
}

// submitBuffered submits a batch that nobody waits for, and that a crash may forget.
func submitBuffered(f *family, batch store.Batch) {
	if len(batch) > 0 {
		f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
	}
}
