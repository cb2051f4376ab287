package queue

import (
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Why a message is dead, in the log and the metric.
const (
	deadOfAttempts    = "attempts"
	deadOfRejection   = "rejected"
	deadOfExpiry      = "expired"
	deadOfCorruption  = "corrupt"
	deadOfUnconfirmed = "unconfirmed"
)

// deadLog limits the lines about a family's dead letters to queue_dead_logged_max in a second.
type deadLog struct {
	deadline // the end of that second
	letters  int
}

// reportDead counts and logs a new dead letter. Route and reason are attributes, which the log's
// handler quotes.
func (f *family) reportDead(m *message, x fate) {
	f.domain.metrics.DeadLettersTotal.WithLabelValues(x.deadOf).Inc()
	l := &f.deadLog
	if !l.links.Filed() {
		l.at = f.Clock.Now().Add(time.Second)
		f.wheel.Add(l)
	}
	l.letters++
	if l.letters > bounds.QueueDeadLoggedMax {
		return
	}
	reason := x.reason
	if x.details.cause != noCause {
		reason = x.details.cause.String()
	}
	f.Then(func() {
		f.Log.Warn("dead letter", "family", f.Number, "route", m.queue.route.Text(), "id", strconv.FormatUint(m.id, 10),
			"cause", x.deadOf, "attempts", x.details.attempts, "reason", reason)
	})
}

// expire logs how many dead letters got no line of their own.
func (l *deadLog) expire(f *family) {
	if count := l.letters - bounds.QueueDeadLoggedMax; count > 0 {
		f.Then(func() { f.Log.Warn("more dead letters", "family", f.Number, "count", count) })
	}
	l.letters = 0
}

// FlushLog logs the counts of dead letters that are still held back. It is for the end of the broker.
func (d *Domain) FlushLog() {
	for _, f := range d.families() {
		f.Do(func() { f.deadLog.expire(f) })
	}
}
