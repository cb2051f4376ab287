package view

import (
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Status is part of domain.Domain.
func (v *View[F]) Status(status *adminapi.Status) {
	s := &status.Queue
	for _, b := range v.families.All {
		f, totals := b.Family.State(), b.Family.State().Jobs.Totals()
		addSuspended(&s.Suspended, f.Flows.AllWaits())
		s.Queues, s.Subscriptions = s.Queues+uint64(f.Jobs.Queues().Len()), s.Subscriptions+uint64(f.Len())
		s.Ready, s.Delayed = s.Ready+totals.Jobs[backlog.Ready], s.Delayed+totals.Jobs[backlog.Delayed]
		s.Reserved, s.Dead = s.Reserved+totals.Jobs.Inflight(), s.Dead+totals.Jobs[backlog.Dead]
		s.Blocked, s.Paused, s.Parked = s.Blocked+totals.Jobs.Blocked(), s.Paused+totals.Paused, s.Parked+f.Matcher.Parked()
		s.Diverged, s.WaitingForRoom = s.Diverged+totals.Diverged, s.WaitingForRoom+totals.WaitingForRoom
	}
}

// Sample is part of domain.Domain.
func (v *View[F]) Sample() {
	var status adminapi.Status
	v.Status(&status)
	m, s := v.metrics, status.Queue
	m.Queues.Set(float64(s.Queues))
	m.Parked.Set(float64(s.Parked))
	m.Paused.Set(float64(s.Paused))
	m.DivergedJobs.Set(float64(s.Diverged))
	for kind, n := range map[string]uint64{"jobs": s.Suspended.Jobs, "time": s.Suspended.Time, "signal": s.Suspended.Signal} {
		m.Suspended.WithLabelValues(kind).Set(float64(n))
	}
	for state, n := range map[string]uint64{
		"ready": s.Ready, "delayed": s.Delayed, "blocked": s.Blocked, "reserved": s.Reserved, "dead": s.Dead,
	} {
		m.Messages.WithLabelValues(state).Set(float64(n))
	}
	var kept, failing, largeBodies, attachments, pausedGroups, deadHeld, silent uint64
	var idempotencyKeys, records int64
	for _, b := range v.families.All {
		totals := b.Family.State().Jobs.Totals()
		ordinary, long := b.Family.State().Idempotency.Counts()
		finished := b.Family.State().Records
		idempotencyKeys, records = idempotencyKeys+ordinary+long, records+finished.Len()+finished.Results()
		kept, failing = kept+totals.Kept, failing+totals.Failing
		pausedGroups, deadHeld = pausedGroups+totals.PausedGroups, deadHeld+totals.HeldGroups[backlog.BehindDeadLetter]
		silent += totals.Silent
		largeBodies += totals.ReadyWith[domain.LargeBody]
		attachments += totals.ReadyWith[domain.Attachment]
	}
	m.IndexBytes.Set(float64(v.budget.Used()))
	m.IndexLimitBytes.Set(float64(v.budget.Limit()))
	m.WaitingForRoom.Set(float64(s.WaitingForRoom))
	m.JobsWithoutProgress.Set(float64(silent))
	m.Records.Set(float64(records))
	m.Keys.Set(float64(idempotencyKeys))
	m.Failing.Set(float64(failing))
	m.PausedGroups.Set(float64(pausedGroups))
	m.DeadHeldGroups.Set(float64(deadHeld))
	m.Kept.Set(float64(kept))
	m.ReadyWithFiles.WithLabelValues(payloadLabels[domain.LargeBody]).Set(float64(largeBodies))
	m.ReadyWithFiles.WithLabelValues(payloadLabels[domain.Attachment]).Set(float64(attachments))
	var oldest float64
	now := v.families.Clock.Wall()
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.Jobs[backlog.Ready]+t.Jobs[backlog.Blocked] > 0 }) {
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if !q.PausedByOperator() {
				oldest = max(oldest, oldestAge(q, now).Seconds())
			}
		})
	}
	m.OldestSeconds.Set(oldest)
	v.sampleStalls()
	v.sampleRoomWaits()
}

// payloadLabels name the kinds of files in the log and in metrics.
var payloadLabels = [domain.Payloads]string{domain.LargeBody: "large_body", domain.Attachment: "attachment"}

// seriesPerQueue is how many series exportRoute makes.
const seriesPerQueue = 8

// SampleRoutes replaces the metrics of single queues with those of the selected ones, up to queue_metrics_series_max series.
// Each family gets its share of them, in the order of its routes. The series about diverged jobs come first, because an
// alert quotes them, but take at most an eighth.
func (v *View[F]) SampleRoutes(families uint32, selectors []pattern.Selector) {
	if len(selectors) == 0 {
		return
	}
	m := v.metrics
	m.RouteMessages.Reset()
	m.RouteOldestSeconds.Reset()
	m.RouteConsumers.Reset()
	m.RouteSentTotal.Reset()
	m.RouteRemovedTotal.Reset()
	isSelected := func(q *backlog.Queue) bool {
		return slices.ContainsFunc(selectors, func(s pattern.Selector) bool { return s.Matches(q.Route) })
	}
	series := v.families.Limits.QueueMetricsSeriesMax
	series -= v.sampleDiverged(isSelected, series/seriesPerQueue)
	wanted := make([]int64, families)
	for i := range wanted {
		v.eachQueue(uint32(i+1), func(q *backlog.Queue) {
			if isSelected(q) {
				wanted[i]++
			}
		})
	}
	omitted := 0
	for i, room := range divide(series/seriesPerQueue, wanted) {
		var selected []adminapi.Queue
		number := uint32(i + 1)
		holders := v.holdersOf(number)
		v.visitQueues(number, func(f *state.Family, q *backlog.Queue) int {
			switch {
			case !isSelected(q):
			case room == 0:
				omitted++
			default:
				room--
				item, workers := holders.describe(f, q)
				selected = append(selected, item)
				return workers
			}
			return 0
		})
		for _, q := range selected {
			exportRoute(m, strconv.FormatUint(uint64(number), 10), q)
		}
	}
	m.RoutesOmitted.Set(float64(omitted))
}

// divide gives out room one at a time, in turn to all who want more. So nobody gets less than an equal share unless it
// wants less, and the others get what it leaves.
func divide(room int64, wanted []int64) []int64 {
	given := make([]int64, len(wanted))
	for before := int64(-1); room != before; {
		before = room
		for i := range wanted {
			if room > 0 && given[i] < wanted[i] {
				given[i]++
				room--
			}
		}
	}
	return given
}

// routeLabel returns a route as valid UTF-8, because any other label would panic.
func routeLabel(route string) string { return strings.ToValidUTF8(route, "\uFFFD") }

func exportRoute(m *metrics.Queue, family string, q adminapi.Queue) {
	route := routeLabel(q.Route)
	waiting := q.Delayed + q.Blocked // a series of their own would leave room for fewer queues
	for state, n := range map[string]uint64{
		"ready": q.Ready, "delayed": waiting, "reserved": q.Reserved, "dead": q.Dead,
	} {
		m.RouteMessages.WithLabelValues(family, route, state).Set(float64(n))
	}
	m.RouteOldestSeconds.WithLabelValues(family, route).Set(q.OldestSeconds)
	m.RouteConsumers.WithLabelValues(family, route).Set(float64(q.Consumers))
	m.RouteSentTotal.WithLabelValues(family, route).Add(float64(q.Sent))
	m.RouteRemovedTotal.WithLabelValues(family, route).Add(float64(q.Removed))
}
