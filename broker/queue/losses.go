package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A loss is a reservation that ends with its session, or that expires although it was to end with
// SETTLE. A crash and a network reset look alike, and a job that kills its worker takes the others
// with it. So the first losses use an attempt only of a message that was held alone. After
// queue_suspect_losses a message is a suspect: it backs off, no session holds two, and every further
// loss uses an attempt.
//
// The last attempt is different, because its loss is final. A consumer stores that reservation before
// it starts the handler, so the broker knows whether the job has had its run.

// blame is how far a message is responsible for the end of its reservation.
type blame uint8

const (
	blameless blame = iota // the broker ended it
	shared                 // its session held other messages too
	alone
)

func (d *details) suspect() bool { return d.losses >= bounds.QueueSuspectLosses }

// blameFor returns the blame for a reservation that is about to leave its session. The last of
// several that are lost one after the other was not alone either.
func (f *family) blameFor(m *message) blame {
	c := f.clients[m.session]
	switch {
	case c == nil:
		return m.blame
	case c.reserved.Len() == 1 && !c.lostOthers:
		return alone
	}
	c.lostOthers = true
	return shared
}

// onLastAttempt reports whether another used attempt makes the message a dead letter.
func (f *family) onLastAttempt(m *message) bool {
	limit := f.attemptLimit(m)
	return limit > 0 && m.attempts >= limit-1
}

// lossUsesAttempt reports whether a reservation that its holder has not ended counts as an attempt
//
func (f *family) lossUsesAttempt(m *message, b blame) bool {
	last := f.onLastAttempt(m)
	switch {
	case !m.settles(): // clients of RESERVE let a reservation expire as their own backoff
		return true
	case last && m.terms.has(keepsLast) && !m.kept:
		return false
	case b == alone || m.suspect():
		return true
	}
	mayHaveRun := m.terms.has(keepsLast) || m.terms.has(risksOwnLast) && m.maxAttempts > 0
	return last && mayHaveRun && f.Limits.QueueLenientLosses == 0
}

// abandon handles a reservation whose session has ended. A kept or exclusive one lasts until its token
// ends it, or it expires.
func (f *family) abandon(m *message) {
	b := blameless
	if !f.drains() {
		b = f.blameFor(m)
	}
	if !m.kept && !m.mayRunUnstored() {
		f.lose(m, sessionEnded, b)
		return
	}
	f.detach(m)
	m.session, m.blame = 0, b
	if m.settles() && !m.kept {
		// The consumer cancels this handler, if it has started one. An older SDK never reports its buffer, and
		// may have asked for hours.
		m.at = min(m.at, f.Clock.Now().Add(bounds.QueueResumeMs*time.Millisecond))
		f.wheel.Moved(m)
	}
}

// lose ends a reservation that its holder has not ended.
func (f *family) lose(m *message, why cause, b blame) {
	if m.state == stub {
		f.endStub(m)
		return
	}
	f.domain.metrics.ReturnedTotal.Inc()
	if b == blameless || m.erased {
		var batch store.Batch
		f.putBack(&batch, m)
		f.submitBuffered(batch)
		return
	}
	d := *m.details
	isLoss, isAttempt := m.settles() || why == sessionEnded, f.lossUsesAttempt(m, b)
	if isLoss {
		f.domain.metrics.LostTotal.Inc()
	}
	if isLoss && !d.suspect() {
		d.losses++
	}
	last := false
	if isAttempt {
		last = f.useAttempt(m, &d, why, "")
	} else if d.lastErrorBytes() == 0 {
		d.cause = why
	}
	switch {
	case last:
		f.decide(m, fate{to: dead, details: &d, deadOf: deadOfAttempts})
	case isLoss && d.suspect():
		f.decide(m, f.requeued(d, f.backoff(m.queue, d.attempts)))
	default:
		f.decide(m, f.returned(&d))
	}
}

// putBack ends a reservation as if it had not been made. That needs a write only if it was kept, or
// the message becomes a dead letter.
func (f *family) putBack(batch *store.Batch, m *message) {
	x := f.limitUnconfirmed(m, f.returned(m.details))
	if f.syncsDeath(m, x) {
		f.decide(m, x)
		return
	}
	if m.kept || x.to == dead {
		x = f.saveFate(batch, m, x)
	}
	f.enact(m, x)
}
