package view

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueDemand counts the running and the deliverable jobs of the selected queues. A configured family without data has
// none. Any other is an error, because an autoscaler with a wrong number would stop all workers.
func (v Admin[F]) QueueDemand(ctx context.Context, p *admindispatch.QueueDemand) (sum adminapi.QueueDemand, err error) {
	if last := v.families.Store.Families(); p.Family > last {
		const statusNotFound = 404 // a domain does not import net/http
		err := fmt.Errorf("there is no tenant %d: family must be from 1 to %d (the setting families)", p.Family, last)
		return sum, &admindispatch.Rejection{Status: statusNotFound, Code: "family.unknown", Err: err}
	}
	add := func(demand uint64) bool {
		sum.Demand += demand
		return true
	}
	from := ""
	err = inBatches(ctx, v.View, p.Family, add, func(f *state.Family) (demands []uint64, more bool) {
		from, more = f.Jobs.Slice(from, func(q *backlog.Queue) int {
			if p.Selector.Matches(q.Route) {
				n := q.Shown()
				demands = append(demands, n[backlog.Reserved]+n[backlog.Settling]+deliverable(q, n[backlog.Ready]))
			}
			return 0
		})
		return demands, more
	})
	return sum, err
}

// deliverable returns how many of a queue's ready jobs further workers could take. A rate counts with what it allows
// in a second, and not with the tokens that are left, so that the figure does not drop to 0 between two deliveries.
func deliverable(q *backlog.Queue, ready uint64) uint64 {
	const secondMs = 1000
	if q.Gate() == wire.QueueGatePaused {
		return 0
	}
	p := q.Policy()
	if limit := uint64(p.Concurrency); limit > 0 {
		ready = min(ready, limit-min(limit, q.Count(backlog.Reserved)+q.Count(backlog.Stub)))
	}
	if p.Rate > 0 {
		periodMs := cmp.Or(p.RatePeriod, secondMs)
		perSecond := (uint64(p.Rate)*secondMs + periodMs - 1) / periodMs
		ready = min(ready, max(perSecond, uint64(p.Burst)))
	}
	return ready
}
