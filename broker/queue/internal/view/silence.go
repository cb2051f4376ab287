package view

import (
	"strconv"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// This file reports the running jobs that have made no progress for queue_stall_ms.

// SilenceRemedy says what to do about such a job.
const SilenceRemedy = "if its handler hangs, restart the worker and give it a timeout; " +
	"if the job only takes long, let it report progress, or raise queue_stall_ms"

// Silent describes the queues of one family with such jobs.
type Silent struct {
	backlog.Silence // of the queue in which that is longest
	Route           string
	Family          uint32
	Queues          int
}

// SilentQueues returns an entry for each family with such a queue, in ascending order.
func (v *View[F]) SilentQueues() (all []Silent) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.Silent > 0 }) {
		found := Silent{Family: f.Number}
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if s := q.Silence(); s.Jobs > 0 {
				found.Queues++
				if s.For > found.For {
					found.Silence, found.Route = s, q.Route.Text()
				}
			}
		})
		if found.Queues > 0 {
			all = append(all, found)
		}
	}
	return all
}

// describeSilence adds them to an item of the list of queues.
func describeSilence(item *adminapi.Queue, q *backlog.Queue) {
	if s := q.Silence(); s.Jobs > 0 {
		item.WithoutProgress = adminapi.WithoutProgress{
			Jobs: uint64(s.Jobs), ID: strconv.FormatUint(s.ID, 10), Seconds: s.For.Seconds(),
		}
	}
}
