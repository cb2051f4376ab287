package view

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
)

// FamiliesWithDeadLetters returns the numbers of the families that have dead letters, in ascending order.
func (v *View[F]) FamiliesWithDeadLetters() (numbers []uint32) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.Jobs[backlog.Dead] > 0 }) {
		numbers = append(numbers, f.Number)
	}
	return numbers
}

// Failing describes the failing queues of one family.
type Failing struct {
	Family   uint32
	Queues   int
	Route    string // of the queue with the most failures
	Failures uint64 // its failed attempts in a row
}

// FailingQueues returns an entry for each family with a queue whose attempts all fail, in ascending order.
func (v *View[F]) FailingQueues() (all []Failing) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.Failing > 0 }) {
		found := Failing{Family: f.Number}
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if q.Failing() {
				found.Queues++
			}
			if n := q.Stats().Failures; n > found.Failures {
				found.Route, found.Failures = q.Route.Text(), n
			}
		})
		if found.Queues > 0 {
			all = append(all, found)
		}
	}
	return all
}

// LogStranded warns of the ready jobs with a payload that no connected worker can take. The caller holds the lock.
func LogStranded(f *state.Family, q *backlog.Queue, p domain.Payload) {
	count := q.Lane(p).Len()
	f.Then(func() {
		f.Log.Warn("no connected consumer can take these jobs", "family", f.Number, "route", q.Route.Text(), "count", count,
			"payload", payloadLabels[p], "remedy", StrandedRemedy(p))
	})
}

// StrandedRemedy says what an operator must do about stranded jobs with a payload.
func StrandedRemedy(p domain.Payload) string {
	if p == domain.Attachment {
		return "start a consumer that asks for attachments"
	}
	return "start a consumer whose SDK can fetch large bodies"
}

// Stranded describes the stranded jobs of one family.
type Stranded struct {
	Family  uint32
	Queues  int
	Route   string // of the queue with the longest stranded lane
	Payload domain.Payload
	Jobs    int // in that lane
}

// StrandedQueues returns an entry for each family with jobs that no connected worker can
// take, in ascending order.
func (v *View[F]) StrandedQueues() (all []Stranded) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.ReadyWith != [domain.Payloads]uint64{} }) {
		found := Stranded{Family: f.Number}
		v.eachQueue(f.Number, found.add)
		if found.Queues > 0 {
			all = append(all, found)
		}
	}
	return all
}

// add counts a queue if it has a stranded lane.
func (s *Stranded) add(q *backlog.Queue) {
	lanes := 0
	for p := domain.LargeBody; p < domain.Payloads; p++ {
		if l := q.Lane(p); matching.Stranded(l) {
			lanes++
			if l.Len() > s.Jobs {
				s.Route, s.Payload, s.Jobs = q.Route.Text(), p, l.Len()
			}
		}
	}
	s.Queues += min(lanes, 1)
}

// Gapped describes the queues of one family with a recent gap in their endings.
type Gapped struct {
	rows.Gaps // of the queue with the latest one
	Route     string
	Family    uint32
	Queues    int
}

// GappedQueues returns an entry for each family with such a queue, in ascending order.
func (v *View[F]) GappedQueues() (all []Gapped) {
	for _, f := range v.familiesWhere(nil) {
		found := Gapped{Family: f.Number}
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if g := f.Outbox.Gaps(q.Route.Path()); isRecentGap(f, g) {
				found.Queues++
				if g.AtMs >= found.AtMs {
					found.Gaps, found.Route = g, q.Route.Text()
				}
			}
		})
		if found.Queues > 0 {
			all = append(all, found)
		}
	}
	return all
}
