// Package view has what the queues show: the replies to INFO and STOPPED_GROUPS, the admin API's listings, the overview
// and the metrics. It changes no job and writes no row, and nothing in it runs when a job is sent or delivered.
package view

import (
	"context"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// Family is a type that embeds state.Family.
type Family interface {
	domain.DurableFamily
	State() *state.Family
}

// View shows the queues of all families. Its methods take the family locks themselves.
type View[F Family] struct {
	families *domain.Durable[F]
	metrics  *metrics.Queue
	budget   *state.Budget
}

// New returns the view of a domain's families.
func New[F Family](families *domain.Durable[F], m *metrics.Queue, budget *state.Budget) *View[F] {
	return &View[F]{families: families, metrics: m, budget: budget}
}

// look calls visit under the lock of a family, if that exists.
func (v *View[F]) look(number uint32, visit func(*state.Family)) {
	v.families.Look(number, func(f F) { visit(f.State()) })
}

// inBatches runs a listing of a family. It calls batch under the lock until there is no more, and yields the items of
// each batch without the lock, so that a slow client holds up no request.
func inBatches[F Family, T any](
	ctx context.Context, v *View[F], number uint32, yield func(T) bool, batch func(*state.Family) (items []T, more bool),
) error {
	return domain.Slices(ctx, v.families, number, yield, func(f F) ([]T, bool) { return batch(f.State()) })
}

// familiesWhere returns the families that exist now and pass a test, unless that is nil, in
// ascending order. The caller takes their locks itself.
func (v *View[F]) familiesWhere(test func(*backlog.Totals) bool) (found []*state.Family) {
	for _, b := range v.families.All {
		if test == nil || test(b.Family.State().Jobs.Totals()) {
			found = append(found, b.Family.State())
		}
	}
	return found
}

// eachQueue calls visit for the queues of a family, and releases the lock between batches of them.
func (v *View[F]) eachQueue(number uint32, visit func(*backlog.Queue)) {
	v.visitQueues(number, func(_ *state.Family, q *backlog.Queue) int {
		visit(q)
		return 0
	})
}

// visitQueues is eachQueue for a visit that walks workers, as in backlog.Backlog.Slice.
func (v *View[F]) visitQueues(number uint32, visit func(*state.Family, *backlog.Queue) (workers int)) {
	for from, more := "", true; more; {
		more = false
		v.look(number, func(f *state.Family) {
			from, more = f.Jobs.Slice(from, func(q *backlog.Queue) int { return visit(f, q) })
		})
	}
}
