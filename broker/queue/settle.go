package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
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

// settlements are the changes of one SETTLE. They become visible when the batch is durable (ST-04).
type settlements struct {
	batch   store.Batch
	removed []removal
	failed  []failure
	noRoom  bool // for reasons and results; workers must still be able to go on in full storage (ST-06)
}

type failure struct {
	message *message
	fate    fate
}

// Settle ends reservations with their outcomes. Even if nothing changes, the reply follows all earlier
// writes, because the request may repeat one that is not durable yet.
func (d *Domain) Settle(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueSettleRequestView) {
	n, bytes := req.Settlements.Len(), len(req.Route)
	for x := range req.Settlements.All() {
		bytes += wire.QueueSettlementMinSize + len(x.Reason) + len(x.Result)
	}
	changes := &settlements{
		batch: make(store.Batch, 0, 2*n), removed: make([]removal, 0, n),
		noRoom: d.Store.For(s.Family()).Refusal(store.Adding) != "",
	}
	unconfirmed := tokenSet(req.Unconfirmed)
	var counts [len(settlementLabels)]int
	d.Execute(s, call, store.Removing, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		q, known := f.queues.Get(r.Path())
		var reply wire.QueueSettleReply
		for x := range req.Settlements.All() {
			var m *message
			if known {
				m = q.find(x.MessageID)
			}
			if m != nil && x.Outcome == wire.QueueOutcomeRetry && unconfirmed[x.Token] {
				f.countUnconfirmed(m, &x)
				f.buryUnconfirmed(changes, m, x.Reason)
			}
			if m.isStubOf(x.Token) {
				changes.removed = append(changes.removed, f.removeStub(&changes.batch, m))
			}
			if m == nil || !m.accepts(s, &x, now) {
				reply.Stale = append(reply.Stale, x.MessageID)
				counts[staleSettlement]++
				continue
			}
			f.applySettlement(changes, m, &x)
			counts[x.Outcome]++
		}
		request, value := f.Hold(s, call), domain.Encode(&reply)
		f.Submit(changes.batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
			request.Reply(value)
			f.publishSettlements(changes)
		})
		f.announce() // after Submit, because serving a parked request may write to a released message
	})
	for outcome, count := range counts {
		if count > 0 {
			d.metrics.SettledTotal.WithLabelValues(settlementLabels[outcome]).Add(float64(count))
		}
	}
}

// accepts reports whether a settlement applies. The first success wins whoever holds the message,
// since two slow workers could otherwise pass it back and forth forever.
func (m *message) accepts(s peer.Session, x *wire.QueueSettlementView, now clock.Instant) bool {
	if x.Outcome == wire.QueueOutcomeComplete {
		return m.state < completing && x.SentAt == uint64(m.sentMs(m.dueMs))
	}
	return m.heldBy(s, x.Token, now)
}

// applySettlement adds a settlement that the message accepts to the changes.
func (f *family) applySettlement(changes *settlements, m *message, x *wire.QueueSettlementView) {
	if x.Outcome == wire.QueueOutcomeComplete {
		e := ending{
			state: wire.QueueJobStateCompleted, byHolder: x.Token == m.token, result: x.Result, noRoom: changes.noRoom,
		}
		changes.removed = append(changes.removed, f.remove(&changes.batch, m, e))
		return
	}
	f.domain.metrics.ReturnedTotal.Inc()
	if x.Outcome == wire.QueueOutcomeRelease {
		f.putBack(&changes.batch, m)
		return
	}
	if x.Outcome != wire.QueueOutcomeReject && m.hasSuccessor() {
		f.domain.metrics.UniqueTotal.WithLabelValues(uniqueReplaced).Inc()
		e := ending{state: wire.QueueJobStateCancelled, byHolder: true}
		changes.removed = append(changes.removed, f.remove(&changes.batch, m, e))
		return
	}
	f.addFate(changes, m, f.limitUnconfirmed(m, f.settledFate(m, x, changes.noRoom)))
}

// addFate adds a fate to the changes. The message looks reserved until they are durable.
func (f *family) addFate(changes *settlements, m *message, next fate) {
	next = f.saveFate(&changes.batch, m, next)
	f.move(m, settling)
	changes.failed = append(changes.failed, failure{m, next})
}

// settledFate returns the result of a retry, reject or snooze.
func (f *family) settledFate(m *message, x *wire.QueueSettlementView, dropReason bool) (next fate) {
	d, delay := *m.details, domain.Ms(int64(x.Delay))
	if x.Outcome == wire.QueueOutcomeSnooze {
		return f.requeued(d, delay)
	}
	why, reason := noCause, string(x.Reason)
	if dropReason && reason != "" {
		why, reason = reasonDropped, ""
	}
	last := f.useAttempt(m, &d, why, reason)
	switch {
	case x.Outcome == wire.QueueOutcomeReject:
		next = fate{to: dead, details: &d, deadOf: deadOfRejection}
	case last:
		next = fate{to: dead, details: &d, deadOf: deadOfAttempts}
	case x.HasDelay:
		next = f.requeued(d, delay)
	default:
		next = f.requeued(d, f.backoff(m.queue, d.attempts))
	}
	next.reason = reason
	return next
}

func (f *family) publishSettlements(changes *settlements) {
	for _, x := range changes.failed {
		if x.message.state == settling { // unless it was completed or purged meanwhile
			f.enact(x.message, x.fate)
		}
	}
	for _, x := range changes.removed {
		if x.completed {
			x.message.queue.clearFailures()
		}
		f.publishRemoval(x)
	}
	f.announce()
}
