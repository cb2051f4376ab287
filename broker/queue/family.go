package queue

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/failures"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/queue/internal/view"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family adds what only requests need to the parts of one family's queues. It belongs to the lock of its mailbox.
type family struct {
	state.Family
	domain   *Domain
	sweeper  *history.Sweeper
	failures *failures.Writer
	attempts attempts
	waiters  waiters
	unstored unstoredResults
	stays    stays

	leaders   leaders
	roomTimer roomTimer
	sendWaits sendWaits
	patrol    patrol

	indexLowWater, quotaLowWater state.LowWater

	secret      [sha256.Size]byte           // from which tokens are drawn
	keeping     map[*backlog.Job]int        // KEEP requests whose write is not durable yet
	configuring int                         // changes of policies that are not durable yet
	steering    map[uint64]int              // likewise the changes of waiting jobs, by session
	draining    bool                        // see DrainFamily
	loading     bool                        // it has only some of its rows
	copying     map[*flow.Node][]*flow.Step // ended jobs whose steps are being copied, with those whose children are to be cancelled
	measuring   atomic.Bool                 // see hasRoomForHistory
	choreSlices int                         // that are not done yet

	pauseWarning     timer.Reminder
	historyWarning   timer.Reminder
	resultWarning    timer.Reminder
	unfitWarning     timer.Reminder
	duplicateWarning timer.Reminder
}

// Init is part of domain.Initialized.
func (f *family) Init() {
	f.attempts.family, f.Stored.Family, f.keeping = f, &f.Base, map[*backlog.Job]int{}
	f.steering, f.Bodies = map[uint64]int{}, &f.domain.bodies
	f.copying, f.sendWaits = map[*flow.Node][]*flow.Step{}, sendWaits{}
	f.Budget, f.roomTimer.family, f.patrol.family = f.domain.Budget, f, f
	f.waiters = waiters{family: f, byJob: map[*backlog.Job]*list.List{}, bySession: map[uint64][]*waiter{}}
	f.stays = stays{family: f, byJob: map[*backlog.Job]*stay{}, bySession: map[uint64]int64{}}
	f.stays.bySelector = map[string]map[*stay]bool{}
	f.unstored.family, f.unstored.byStep = f, map[sessionStep]*unstoredResult{}
	f.Matcher = matching.New(matching.Env{
		Limits: f.Limits, Clock: f.Clock,
		ReplyError: f.ReplyError, Abandon: f.attempts.abandon, Announce: f.announce,
		Deliver:  func(r *matching.Request, q *backlog.Queue, waited time.Duration) bool { return f.grant(r, q, waited) },
		Stranded: func(q *backlog.Queue, p domain.Payload) { view.LogStranded(f.State(), q, p) },
	})
	f.install(index.New(f.Number, f.Limits, f.Clock, &f.domain.ids))
}

// install gives an index to a family that has had no request.
func (f *family) install(x index.Index) {
	f.Index, f.sweeper = x, history.NewSweeper(&f.Base, x.Records, x.Wheel, f.domain.metrics, f.domain.storesResults)
	f.failures = failures.NewWriter(&f.Base, x.Wheel, f.domain.metrics)
	f.Matcher.Use(x.Jobs, x.Wheel)
	x.Jobs.OnSilence, x.Jobs.OnLeaveSuspension = f.reportSilence, f.stays.noteChange
	f.Outbox = f.newOutbox()
	f.ReportIndex()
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
	f.ReportIndex()
	f.forgetEndedLeaders()
	if f.Jobs.Totals().WaitingForRoom > 0 {
		f.retryWhereRoom()
	}
	f.stays.resolve()
	if !f.Jobs.HasReadied() {
		return
	}
	f.Jobs.TakeReadied(func(q *backlog.Queue) {
		f.Matcher.Serve(q)
		if n := q.Shown(); n[backlog.Ready] > 0 && q.Open() {
			f.stays.yieldTo(q)
			f.Notify(q.Route, func() domain.Message {
				return &wire.QueueNotify{
					ConcreteRoute: q.Route.Text(), Ready: n[backlog.Ready],
					Delayed: n[backlog.Delayed] + n.Blocked(), Inflight: n.Inflight(),
				}
			})
		}
	})
	f.Matcher.WatchLanes()
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.Matcher.Busy() || f.Jobs.HasReadied() || f.Jobs.HasDeferred() || f.hasChores() {
		return 0
	}
	return min(f.Base.Due(), f.Wheel.Next(), f.stays.nextTimeout())
}

// Serve is part of domain.DurableFamily. Every operation begins with it. While the family is
// paused nothing expires, so that deadlines cannot pile up more events than commands can.
func (f *family) Serve(now clock.Instant) {
	f.unstored.start(now) // first, so that no later run of a job misses a step's result
	if f.Due() > now || f.Paused() {
		return
	}
	f.stays.wakeTimedOut(now)
	for x := range f.Wheel.Expired(now, bounds.StorageSliceMax) {
		switch x := x.(type) {
		case *backlog.Job:
			f.attempts.expire(x)
		case *backlog.Queue:
			if !f.Matcher.Awaits(x.Route.Path()) {
				f.Jobs.DropIfIdle(x)
			}
		case *dedup.Key:
			f.submitBuffered(f.Idempotency.Expire(x))
		default:
			x.(timer.Task).Expire()
		}
	}
	if f.hasChores() {
		f.doChores()
	}
	if f.Jobs.HasDeferred() {
		f.submitBuffered(throttleRows(f.Jobs.SaveDeferred))
	}
	f.announce()
	f.Matcher.Attend()
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	for len(f.waiters.bySession[session]) > 0 {
		f.waiters.bySession[session][0].drop()
	}
	f.stays.dropSession(session)
	delete(f.sendWaits, session)
	if w := f.Matcher.Workers()[session]; w != nil {
		w.End()
	}
}

// present returns a job, or answers 4003 if it is unknown or is being removed.
func (f *family) present(s peer.Session, call peer.Call, r pattern.Route, id uint64) *backlog.Job {
	j := f.Jobs.Find(r, id)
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
	f.whenDurable(s, call, j.Steered(), func(call peer.Call) {
		f.ReplyError(s, call, wire.CodeQueueMessageNotWaiting, text)
	})
}

// submitBuffered submits a batch that nobody waits for, and that a crash may forget.
func (f *family) submitBuffered(batch store.Batch) {
	if len(batch) > 0 {
		f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
	}
}
