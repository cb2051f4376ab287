package backlog

import (
	"math"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A job whose awaited step is done is woken. It goes ahead of the other jobs of its priority, so that a
// flow that has started finishes before new ones begin. The others still get a share of the deliveries,
// or flows that poll would starve the job that they wait for.

// wokenRuns counts, for each priority, the woken jobs that were delivered since the last other job.
type wokenRuns [1 << 8]uint8

func (r *wokenRuns) of(j *Job) *uint8 { return &r[j.urgency()-math.MinInt8] }

// overtakes reports whether the first woken job is delivered before the first other one.
func (q *Queue) overtakes(woken, other *Job) bool {
	if woken.urgency() != other.urgency() {
		return woken.urgency() > other.urgency()
	}
	return q.wokenRuns == nil || *q.wokenRuns.of(woken) < bounds.QueueWokenRunMax
}

// countTurn notes the delivery of a job that is still ready.
func (q *Queue) countTurn(j *Job) {
	if q.wokenRuns == nil {
		if !j.Woken {
			return
		}
		q.wokenRuns = &wokenRuns{}
	}
	if run := q.wokenRuns.of(j); j.Woken {
		*run = min(*run+1, bounds.QueueWokenRunMax)
	} else {
		*run = 0
	}
}
