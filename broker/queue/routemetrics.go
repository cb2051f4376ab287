package queue

import (
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// seriesPerQueue is how many series exportRoute makes.
const seriesPerQueue = 8

// SampleRoutes replaces the metrics of single queues with those of the selected ones, up to queue_metrics_series_max series.
// Each family gets its share of them, in the order of its routes.
func (d *Domain) SampleRoutes(families uint32, selectors []pattern.Selector) {
	if len(selectors) == 0 {
		return
	}
	m := d.metrics
	m.RouteMessages.Reset()
	m.RouteOldestSeconds.Reset()
	m.RouteConsumers.Reset()
	m.RouteSentTotal.Reset()
	m.RouteRemovedTotal.Reset()
	isSelected := func(q *queue) bool {
		return slices.ContainsFunc(selectors, func(s pattern.Selector) bool { return s.Matches(q.route) })
	}
	wanted := make([]int64, families)
	for i := range wanted {
		d.visitQueues(uint32(i+1), func(q *queue) int {
			if isSelected(q) {
				wanted[i]++
			}
			return 0
		})
	}
	omitted := 0
	for i, room := range divide(d.Limits.QueueMetricsSeriesMax/seriesPerQueue, wanted) {
		var selected []adminapi.Queue
		number := uint32(i + 1)
		holders := d.holders(number)
		d.visitQueues(number, func(q *queue) int {
			switch {
			case !isSelected(q):
			case room == 0:
				omitted++
			default:
				room--
				item, receivers := q.describeWith(holders)
				selected = append(selected, item)
				return receivers
			}
			return 0
		})
		for _, q := range selected {
			d.exportRoute(strconv.FormatUint(uint64(number), 10), q)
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

func (d *Domain) exportRoute(family string, q adminapi.Queue) {
	m, route := d.metrics, strings.ToValidUTF8(q.Route, "\uFFFD") // an invalid label would panic
	waiting := q.Delayed + q.Blocked                              // a series of their own would leave room for fewer queues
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
