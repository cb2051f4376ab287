package queue

import (
	"cmp"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stays are the runs that remain in their workers through a short wait, which saves them a replay. Their jobs
// are suspended like any other. Only the reply to AWAIT_STEP is held back, and it becomes the job's next delivery if the
// job is woken in time. So no row knows of a stay, and ending one is always safe.
type stays struct {
	family    *family
	byJob     map[*backlog.Job]*stay
	bySession map[uint64]int64 // how many each has
	// bySelector groups them by their workers' selectors, so that a ready job finds those in its way.
	bySelector map[string]map[*stay]bool
	changed    []*stay // whose jobs have left their suspension in this critical section
	// timed are those whose waits time out while they last, soonest first. The wheel would end a short sleep up to a
	// tick late, in every round of a loop.
	timed []*stay
}

// stay is the held reply of one run.
type stay struct {
	timer.Deadline
	all     *stays
	session peer.Session
	call    peer.Call // it is parked once the suspension is durable
	job     *backlog.Job
	token   uint64
	step    string
	taker   *backlog.Taker
	length  time.Duration
	timeout clock.Instant // of the step
	// keepMs and until are what the worker was promised of its reservation, and so the least that the next one gets.
	keepMs int64
	until  clock.Instant
}

// noteDelivery lets a run stay if its replay was long.
func (x *stays) noteDelivery(j *backlog.Job, r *matching.Request) {
	f := x.family
	if steps := f.Flows.Node(j.ID).StepCount(); steps > 0 && int64(steps) >= f.Limits.QueueStayStepsMin && j.Settles() {
		j.Note(func(run *backlog.Run) {
			run.Taker = &backlog.Taker{Selector: r.Selector(), Takes: r.Takes, Reservation: r.Reservation}
		})
	}
}

// plan precedes the suspension of a reserved job, and returns its stay or nil.
func (x *stays) plan(s peer.Session, call peer.Call, j *backlog.Job, step *flow.Step, req *wire.QueueAwaitStepRequestView) *stay {
	f, taker := x.family, j.Run().Taker
	length := domain.Ms(min(int64(req.Stay), f.Limits.QueueStayMs))
	if length == 0 || taker == nil || call.Label == 0 || !runsJob(s, j) || f.drains() || j.HasSuccessor() ||
		x.bySession[s.Number()] >= f.Limits.QueueReservationsPerSessionMax || f.Jobs.NextReady(taker.Selector, taker.Takes) != nil {
		return nil
	}
	st := &stay{all: x, session: s, job: j, token: j.Token(), step: step.Name, taker: taker, length: length, until: j.At}
	st.timeout = step.Deadline()
	if j.Kept() {
		st.keepMs = j.HoldMs
	}
	selector := taker.Selector.Text()
	if x.bySelector[selector] == nil {
		x.bySelector[selector] = map[*stay]bool{}
	}
	x.bySelector[selector][st] = true
	x.byJob[j] = st
	x.bySession[s.Number()]++
	return st
}

// find returns the stay of a job's last reservation, or nil. The job may be nil.
func (x *stays) find(j *backlog.Job, token uint64) *stay {
	if st := x.byJob[j]; st != nil && st.token == token {
		return st
	}
	return nil
}

// lasts reports whether the stay, which may be nil, has not ended.
func (st *stay) lasts() bool { return st != nil && st.all.byJob[st.job] == st }

// begin takes over the request once the suspension is durable, and reports false if the stay has already ended.
func (st *stay) begin(request *domain.Pending) bool {
	if !st.lasts() {
		return false
	}
	if !request.Take() {
		st.forget()
		return false
	}
	f := st.all.family
	st.call = st.session.Park(request.Call)
	f.Wheel.Set(st, f.Clock.Now().Add(st.length))
	if x := st.all; st.timeout <= st.At {
		at, _ := slices.BinarySearchFunc(x.timed, st, byTimeout)
		x.timed = slices.Insert(x.timed, at, st)
	}
	return true
}

func byTimeout(a, b *stay) int {
	return cmp.Or(cmp.Compare(a.timeout, b.timeout), cmp.Compare(a.job.ID, b.job.ID))
}

// nextTimeout returns when wakeTimedOut has something to do.
func (x *stays) nextTimeout() clock.Instant {
	if len(x.timed) == 0 {
		return clock.Never
	}
	return x.timed[0].timeout
}

// wakeTimedOut resumes the jobs whose waits have timed out during their stays.
func (x *stays) wakeTimedOut(now clock.Instant) {
	for budget := bounds.StorageSliceMax; budget > 0 && x.nextTimeout() <= now; budget-- {
		j := x.timed[0].job
		x.timed = slices.Delete(x.timed, 0, 1)
		x.family.Flows.Observe(j)
	}
}

// endUnlessWaiting follows the publication of the suspension, at which the job may have died or left instead.
func (st *stay) endUnlessWaiting() {
	if st.lasts() && st.job.State() != backlog.Suspended {
		st.end()
	}
}

// keep notes a KEEP that the worker has sent during the stay.
func (st *stay) keep(granted time.Duration, now clock.Instant) {
	st.keepMs, st.until = max(st.keepMs, granted.Milliseconds()), max(st.until, now.Add(granted))
}

// end tells the run that it is suspended. The stay may be nil.
func (st *stay) end() {
	if !st.lasts() {
		return
	}
	st.forget()
	if st.call.Parked {
		st.session.Reply(st.call, suspendedReply)
	}
}

// Expire is part of timer.Task.
func (st *stay) Expire() { st.end() }

func (st *stay) forget() {
	x, session, selector := st.all, st.session.Number(), st.taker.Selector.Text()
	x.family.Wheel.Remove(st)
	if at, found := slices.BinarySearchFunc(x.timed, st, byTimeout); found {
		x.timed = slices.Delete(x.timed, at, at+1)
	}
	delete(x.byJob, st.job)
	x.bySession[session]--
	if x.bySession[session] == 0 {
		delete(x.bySession, session)
	}
	delete(x.bySelector[selector], st)
	if len(x.bySelector[selector]) == 0 {
		delete(x.bySelector, selector)
	}
}

// dropSession forgets the stays of a session that has ended.
func (x *stays) dropSession(session uint64) {
	if x.bySession[session] == 0 {
		return
	}
	for _, st := range x.byJob {
		if st.session.Number() == session {
			st.forget()
		}
	}
}

// yieldTo ends the stays whose workers could take a ready job of a queue, for which no request waits.
func (x *stays) yieldTo(q *backlog.Queue) {
	var inTheWay []*stay
	for _, group := range x.bySelector {
		for st := range group {
			if !st.taker.Selector.Matches(q.Route) {
				break
			}
			inTheWay = append(inTheWay, st)
		}
	}
	slices.SortFunc(inTheWay, func(a, b *stay) int { return cmp.Compare(a.job.ID, b.job.ID) })
	for _, st := range inTheWay {
		st.end()
	}
}

// noteChange is backlog.Backlog.OnLeaveSuspension.
func (x *stays) noteChange(j *backlog.Job) {
	if st := x.byJob[j]; st != nil {
		x.changed = append(x.changed, st)
	}
}

// resolve gives the woken jobs back to their runs, before any request can take them, and ends the other changed stays.
func (x *stays) resolve() {
	for len(x.changed) > 0 {
		st := x.changed[0]
		x.changed = slices.Delete(x.changed, 0, 1)
		if st.lasts() && !st.deliver() {
			st.end()
		}
	}
}

// deliver reserves the job for its run if its queue would deliver it now, and reports whether it has.
func (st *stay) deliver() bool {
	f, j := st.all.family, st.job
	now, terms := f.Clock.Now(), termsOf(st.session, true)
	w, step := f.Matcher.Workers()[st.session.Number()], f.Flows.Node(j.ID).Step(st.step)
	if j.State() != backlog.Ready || !j.Queue.Open() || step == nil || step.Cancelled || w == nil || w.Credit() == 0 ||
		f.drains() || f.Paused() || f.Store.Refusal(store.Removing) != "" {
		return false
	}
	state, timedOut := step.State(now)
	if state != wire.QueueStepStateDone || step.Winner() != nil || f.setAside(w, terms, j, now) {
		return false
	}
	if outcome.OnLastAttempt(j.Details, j.AttemptLimit()) && st.keepMs == 0 { // a last attempt must be stored
		st.keepMs = st.taker.Reservation.Milliseconds()
	}
	booking, admitted := f.claimResultRoom(j)
	if !admitted {
		return false
	}
	st.forget()
	f.Jobs.Reserve(j, st.session.Number(), st.token, terms, now, max(st.taker.Reservation, st.until.Sub(now)))
	j.Note(func(run *backlog.Run) { run.InScope, run.Taker, run.StayedAt = true, st.taker, st.step })
	f.book(j, booking)
	f.patrol.start()
	st.replyOnceDurable(step, timedOut)
	return true
}

// replyOnceDurable stores what the new reservation and the end of its wait need, and then replies with the step's result.
func (st *stay) replyOnceDurable(step *flow.Step, timedOut bool) {
	f, j := st.all.family, st.job
	changes := &settlements{}
	if step.NeedsClosing(f.Clock.Now()) {
		changes.steps = append(changes.steps, f.Flows.Close(&changes.batch, step))
	}
	if st.keepMs > 0 {
		j.Keep(&changes.batch, st.keepMs)
	}
	if f.Jobs.HasUrgent() {
		changes.batch = append(changes.batch, throttleRows(f.Jobs.SaveUrgent)...)
	}
	hasValue := step.HasValue && step.ValueBytes > 0
	reply := func() {
		f.Then(func() {
			st.session.Resume(func() {
				f.replyWithValue(st.session, st.call, step, hasValue, func(value rows.Value) domain.Message {
					reply := doneReply(timedOut, value)
					reply.Stayed, reply.HasStayed = true, true
					return reply
				})
			})
		})
	}
	if len(changes.batch) == 0 && !j.Queue.Steered() {
		reply()
		return
	}
	f.Submit(changes.batch, 0, func() {
		reply()
		changes.publish(f)
	})
}
