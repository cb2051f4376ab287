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

// SampleRoutes replaces the metrics of single queues with those of the selected ones, in the order of family and route, up to
// queue_metrics_series_max series.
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
	room, omitted := d.Limits.QueueMetricsSeriesMax/seriesPerQueue, 0
	for number := uint32(1); number <= families; number++ {
		var selected []adminapi.Queue
		holders := d.holders(number)
		d.visitQueues(number, func(q *queue) int {
			switch {
			case !slices.ContainsFunc(selectors, func(s pattern.Selector) bool { return s.Matches(q.route) }):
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

func (d *Domain) exportRoute(family string, q adminapi.Queue) {
	m, route := d.metrics, strings.ToValidUTF8(q.Route, "\uFFFD") // an invalid label would panic
	for state, n := range map[string]uint64{"ready": q.Ready, "delayed": q.Delayed, "reserved": q.Reserved, "dead": q.Dead} {
		m.RouteMessages.WithLabelValues(family, route, state).Set(float64(n))
	}
	m.RouteOldestSeconds.WithLabelValues(family, route).Set(q.OldestSeconds)
	m.RouteConsumers.WithLabelValues(family, route).Set(float64(q.Consumers))
	m.RouteSentTotal.WithLabelValues(family, route).Add(float64(q.Sent))
	m.RouteRemovedTotal.WithLabelValues(family, route).Add(float64(q.Removed))
}
