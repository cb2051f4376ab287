package queue

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// staleSettlement follows the outcomes in settlementLabels.
const staleSettlement = wire.QueueOutcomeRelease + 1

var settlementLabels = [...]string{
	wire.QueueOutcomeComplete: "complete",
	wire.QueueOutcomeRetry:    "retry",
	wire.QueueOutcomeReject:   "reject",
	wire.QueueOutcomeSnooze:   "snooze",
	wire.QueueOutcomeRelease:  "release",
	staleSettlement:           "stale",
}

var settlementEvents = [...]outcome.Kind{
	wire.QueueOutcomeRetry: outcome.Retried, wire.QueueOutcomeReject: outcome.Rejected,
	wire.QueueOutcomeSnooze: outcome.Snoozed, wire.QueueOutcomeRelease: outcome.Released,
}

// Settle ends reservations with their outcomes. Even if nothing changes, the reply follows all earlier
// writes, because the request may repeat one that is not durable yet.
func (d *Domain) Settle(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueSettleRequestView) {
	n, bytes := req.Settlements.Len(), len(req.Route)
	for x := range req.Settlements.All() {
		bytes += wire.QueueSettlementMinSize + len(x.Reason) + len(x.Result) + len(x.Causes) + len(x.Trace)
		if x.HasDivergence && (x.Outcome != wire.QueueOutcomeSnooze || len(x.Divergence.Missing) == 0) {
			d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, "divergence needs the outcome snooze, and the name of the missing step")
			return
		}
		bytes += len(x.Divergence.Missing) + len(x.Divergence.Called)
	}
	copies, refusal := d.copyInheritedResults(s.Family(), &req)
	if refusal = cmp.Or(refusal, d.Store.For(s.Family()).Refusal(store.Removing)); refusal != "" {
		d.rejectSettlements(s, call, r, &req, refusal)
		return
	}
	changes := &settlements{batch: make(store.Batch, 0, 2*n), removed: make([]removal, 0, n)}
	changes.measureRoom(d, s.Family())
	unconfirmed := map[uint64]bool{}
	for token := range req.Unconfirmed.All() {
		unconfirmed[token] = true
	}
	var counts [len(settlementLabels)]int
	d.Execute(s, call, store.Reading, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		q, session := f.Jobs.Queue(r.Path()), s.Number()
		var reply wire.QueueSettleReply
		var holds domain.Holds
		defer holds.Release()
		amends := false
		for x := range req.Settlements.All() {
			j := q.Find(x.MessageID)
			f.stays.find(j, x.Token).end()
			hold, unknown := f.holdResult(&x, copies)
			holds.Add(hold)
			if unknown != nil {
				withoutFile(&x, accepts(j, session, &x, now), unknown)
			}
			if j != nil && x.Outcome == wire.QueueOutcomeRetry && unconfirmed[x.Token] {
				changes.countUnconfirmed(f, j, &x)
			}
			if x.Unstarted && x.Outcome == wire.QueueOutcomeRelease && j != nil && j.Token() == x.Token {
				j.RefundRate()
			}
			if isStub(j, x.Token) {
				changes.removeStub(f, j)
			}
			if x.Pause > 0 && j != nil && j.HeldBy(session, x.Token, now) {
				f.pauseForHandler(j, &x, now)
			}
			if j != nil && j.Run().Unfit != "" && !x.Unstarted && j.HeldBy(session, x.Token, now) {
				changes.handBack(f, j)
				counts[wire.QueueOutcomeSnooze]++
				continue
			}
			accepted := accepts(j, session, &x, now) && f.mayComplete(j, x.Token)
			if accepted && (!f.losesResult(j, &x) || j.HeldBy(j.Holder(), x.Token, now)) {
				changes.write(f, j, &x, reportedFailure(s, &x, changes.noRoom))
				counts[x.Outcome]++
			} else {
				reply.Stale = append(reply.Stale, x.MessageID)
				counts[staleSettlement]++
				if x.Outcome == wire.QueueOutcomeComplete {
					late := history.LateCompletion{Path: r.Path(), ID: x.MessageID, SentMs: x.SentAt, Result: resultOf(&x)}
					late.NoRoom = !changes.admitsResult(f, nil, late.Result)
					changes.keepLateResult(f, &late)
					amends = f.completeLate(late) || amends
					f.Store.Disown(late.Result.File, nil)
				}
			}
		}
		if f.Jobs.HasUrgent() {
			changes.batch = append(changes.batch, throttleRows(f.Jobs.SaveUrgent)...)
		}
		request, value := f.Hold(s, call), domain.Encode(&reply)
		awaitsRecords := amends
		f.Submit(changes.batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
			if awaitsRecords {
				f.sweeper.AfterAmendments(func() { request.Reply(value) })
			} else {
				request.Reply(value)
			}
			changes.publish(f)
		})
		f.announce() // after Submit, because serving a parked request may write to a released job
	})
	for kind, count := range counts {
		if count > 0 {
			d.metrics.SettledTotal.WithLabelValues(settlementLabels[kind]).Add(float64(count))
		}
	}
}

// accepts reports whether a settlement applies to a job, which may be nil. The first success wins
// whoever holds the job, since two slow workers could otherwise pass it back and forth forever.
func accepts(j *backlog.Job, session uint64, x *wire.QueueSettlementView, now clock.Instant) bool {
	if x.Outcome == wire.QueueOutcomeComplete {
		return j != nil && !j.State().Removed() && x.SentAt == uint64(j.SentMs())
	}
	return j != nil && j.HeldBy(session, x.Token, now)
}

// settlements are the ends of attempts that share a batch, and become visible when that is durable (ST-04).
type settlements struct {
	batch   store.Batch
	removed []removal
	failed  []fate
	steps   []*flow.Step // that the batch writes
	noRoom  bool         // storage is full, so reasons are not stored, and results are limited (ST-06)

	resultBytes int64                // of the results that the batch adds despite noRoom
	lateResults []*rows.ResultExpiry // the default records of cancelled jobs
}

// measureRoom may ask the disk, so it precedes the lock.
func (c *settlements) measureRoom(d *Domain, family uint32) {
	c.noRoom = d.Store.For(family).Refusal(store.Adding) != ""
}

// losesResult reports whether a step needs the result of a completion, and the worker has not delivered it. Only the
// job's holder then ends its attempt, as a retry.
func (f *family) losesResult(j *backlog.Job, x *wire.QueueSettlementView) bool {
	return x.ResultDropped && x.Outcome == wire.QueueOutcomeComplete && f.isNamed(j)
}

// write adds a settlement that its job accepts, with its failure or nil.
func (c *settlements) write(f *family, j *backlog.Job, x *wire.QueueSettlementView, failed *failure) {
	if f.losesResult(j, x) {
		x.Outcome, x.Reason = wire.QueueOutcomeRetry, []byte("the worker could not store the result, which a step needs")
	}
	if x.Outcome == wire.QueueOutcomeComplete {
		e := ending{state: wire.QueueJobStateCompleted, byHolder: x.Token == j.Token(), result: resultOf(x)}
		e.defaultResult = c.defaultResult(f, e.result)
		e.noRoom = (j.KeepFinishedMs() > 0 || streamsEnding(j)) && !c.admitsResult(f, j, e.result)
		earlier := len(c.batch)
		c.removed = append(c.removed, f.remove(&c.batch, j, e))
		f.Store.Disown(e.result.File, c.batch[earlier:])
		return
	}
	f.domain.metrics.ReturnedTotal.Inc()
	e := outcome.Event{
		Kind: settlementEvents[x.Outcome], Reason: string(x.Reason), NoRoom: c.noRoom,
		Delay: domain.Ms(int64(x.Delay)), HasDelay: x.HasDelay,
	}
	if e.Kind == outcome.Retried && failedForGood(j, e.Reason) {
		e.Kind = outcome.Rejected
	}
	if x.HasDivergence {
		e.Kind, e.Uncounted = outcome.Diverged, !f.domain.Stores(wire.CapFlowJournal)
		e.Reason = f.describeDivergence(j, string(x.Divergence.Missing), string(x.Divergence.Called), e.Reason)
	}
	if shortage := f.shortageOf(j, &e); shortage != nil {
		c.fail(f, f.awaitRoom(j, shortage))
		return
	}
	if e.Kind == outcome.Retried && x.Undecodable {
		e.Kind, e.At = outcome.Undecodable, clock.Reached(f.Clock, f.Clock.Wall())
	}
	if e.Kind == outcome.Released {
		f.attempts.endIn(&c.batch, j, e)
		return
	}
	next := f.attempts.decide(j, e)
	next.failure = failed
	c.fail(f, next)
}

// fail adds a fate. Its job looks reserved until that is durable.
func (c *settlements) fail(f *family, x fate) {
	if x.Cancel {
		if x.job.HasSuccessor() {
			f.domain.metrics.UniqueTotal.WithLabelValues(uniqueReplaced).Inc()
		}
		c.removed = append(c.removed, f.remove(&c.batch, x.job, ending{state: wire.QueueJobStateCancelled, byHolder: true}))
		return
	}
	f.attempts.write(&c.batch, &x)
	f.Jobs.Move(x.job, backlog.Settling)
	c.failed = append(c.failed, x)
}

// countUnconfirmed counts an unconfirmed retry, and makes a dead letter of a waiting job whose last
// allowed one is stale. A reserved job is left to its holder, who may still complete it.
func (c *settlements) countUnconfirmed(f *family, j *backlog.Job, x *wire.QueueSettlementView) {
	f.Jobs.CountUnconfirmed(j, x.Token, x.SentAt)
	if j.State().Waits() && f.Jobs.UnconfirmedTooOften(j) {
		c.fail(f, f.attempts.decide(j, outcome.Event{Kind: outcome.Unconfirmed, Reason: string(x.Reason), NoRoom: c.noRoom}))
	}
}

// removeStub adds the removal of a stub, whose holder has finished or is gone. It keeps its
// places until this batch is durable, which follows the removal that has made it.
func (c *settlements) removeStub(f *family, j *backlog.Job) {
	if j.Kept() {
		c.batch.Delete(j.Row(backlog.Reserved, j.Details).Key())
	}
	f.Jobs.Move(j, backlog.Completing)
	c.removed = append(c.removed, removal{job: j})
}

// submit is for settlements that no request waits for.
func (c *settlements) submit(f *family) {
	f.Submit(c.batch, domain.Ms(f.Limits.QueueLossWindowMs), func() { c.publish(f) })
}

func (c *settlements) publish(f *family) {
	for _, x := range c.failed {
		if x.job.State() == backlog.Settling { // unless it was completed or purged meanwhile
			f.attempts.publish(x)
		}
	}
	for _, x := range c.removed {
		if x.completed {
			x.job.Queue.ClearFailures()
		}
		x.publish(f)
	}
	for _, e := range c.lateResults {
		f.sweeper.NoteResult(*e)
	}
	f.Flows.Publish(c.steps...)
	f.announce()
}
