package runner

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/scrape"
)

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("fitz_connect_"+name, help, append([]string{"connector"}, labels...), nil)
}

var (
	runningMetric   = describe("running", "1 while the connector is connected, else 0.")
	guaranteeMetric = describe("guarantee_info", "What the current connection achieves.", "delivery", "level", "duplicates")
	lagMetric       = describe("lag_messages", "Messages that wait to be moved, if that is known.")
	movedMetric     = describe("moved_total", "Messages moved, including repeats.")
	deadMetric      = describe("dead_total", "Messages made dead letters.")
	rejectedMetric  = describe("rejected_total", "Requests that a webhook source has rejected.")
	reloadMetric    = prometheus.NewDesc("fitz_connect_reload_rejected",
		"1 while a secret or certificate file of the endpoint is unreadable or invalid.", []string{"endpoint"}, nil)
	retriedMetric = describe("retried_total", "Failed connections and failed attempts to send a message.")
)

// Metrics serves the connectors that this runner holds, in the Prometheus format.
func (r *Runner) Metrics() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collector{r})
	return scrape.Handler(registry, r.Log)
}

func (r *Runner) track(name string, status *report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.active == nil {
		r.active = map[string]*report{}
	}
	r.active[name] = status
}

// untrack forgets a report, unless a newer version of the connector has replaced it.
func (r *Runner) untrack(name string, status *report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.active[name] == status {
		delete(r.active, name)
	}
}

type collector struct{ *Runner }

// Describe describes nothing, because the series depend on the connectors.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for name, e := range c.File.Endpoints {
		rejected := 0.0
		if e.FilesRejected() {
			rejected = 1
		}
		series, err := prometheus.NewConstMetric(reloadMetric, prometheus.GaugeValue, rejected, name)
		if err != nil {
			series = prometheus.NewInvalidMetric(reloadMetric, err)
		}
		out <- series
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, report := range c.active {
		s := report.snapshot()
		emit := func(d *prometheus.Desc, t prometheus.ValueType, value uint64, labels ...string) {
			series, err := prometheus.NewConstMetric(d, t, float64(value), append([]string{name}, labels...)...)
			if err != nil {
				series = prometheus.NewInvalidMetric(d, err)
			}
			out <- series
		}
		var running uint64
		if s.State == connectors.Running {
			running = 1
			emit(guaranteeMetric, prometheus.GaugeValue, 1, s.Delivery, s.Level, s.Duplicates)
		}
		emit(runningMetric, prometheus.GaugeValue, running)
		if s.LagPrecision != connectors.LagUnknown {
			emit(lagMetric, prometheus.GaugeValue, s.Lag)
		}
		emit(movedMetric, prometheus.CounterValue, s.Moved)
		emit(deadMetric, prometheus.CounterValue, s.Dead)
		emit(retriedMetric, prometheus.CounterValue, s.Retried)
		emit(rejectedMetric, prometheus.CounterValue, s.Rejected)
	}
}
