package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// divergeIn sends a job to a queue, whose run then fails without calling a step.
func (s stepper) divergeIn(queue, missing string) {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: queue}, nil), 0)
	take := taking(1, 0)
	take.Selector = queue
	var taken wire.QueueTakeReply
	equal(s.w.t, s.Call(wire.TypeQueueTake, take, &taken), 0)
	x := diverging(taken.Deliveries[0])
	x.Divergence, x.Reason, x.HasReason = wire.QueueDivergence{Missing: missing}, "card 4242 is unknown", true
	equal(s.w.t, s.Call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: queue, Settlements: []settlement{x}}, nil), 0)
}

// divergedSeries returns the series about diverged jobs when queue_metrics has some selectors.
func (w world) divergedSeries(queueMetrics ...string) string {
	w.t.Helper()
	var selectors []pattern.Selector
	for _, text := range queueMetrics {
		selector, err := route.Queue.ParseSelector(text)
		equal(w.t, err, nil)
		selectors = append(selectors, selector)
	}
	w.Settle()
	w.Queue().SampleRoutes(1, selectors)
	return strings.Join(w.Series("fitz_queue_route_diverged_jobs"), "\n")
}

func TestSelectedQueueHasOneSeriesThatNamesItsOldestDivergence(t *testing.T) {
	s := newWorld(t, nil).diverger()
	s.divergeIn(jobs, "{{ $value }}\n\x1b[2J\u202e\"é")
	s.divergeIn(jobs, "later")
	s.divergeIn("queue://other/a/k", "secret")
	equal(t, s.w.divergedSeries(), "")
	const shown = "{{ $value }}\uFFFD\uFFFD[2J\uFFFD\"é"
	equal(t, s.w.divergedSeries(jobs), `an earlier run called step "`+shown+`", and this run failed without calling it | 1 | `+jobs+" | 2")

	for _, id := range []uint64{1, 2} {
		equal(t, s.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id}, nil), 0)
	}
	equal(t, s.w.divergedSeries(jobs), "")
}

func TestSeriesOfDivergencesCountForTheLimitOfQueueMetrics(t *testing.T) {
	s := newWorld(t, func(l *bounds.Limits) { l.QueueMetricsSeriesMax = 24 }).diverger()
	for i := range 5 {
		s.divergeIn(fmt.Sprint("queue://r/a/", i), "charge")
	}
	equal(t, strings.Count(s.w.divergedSeries("queue://**"), "charge"), 3)
	equal(t, len(s.w.Series("fitz_queue_route_consumers")), 2) // a third queue's 8 series no longer fit
	equal(t, s.w.Metric("fitz_queue_routes_omitted"), 3)
}
