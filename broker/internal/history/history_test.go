package history_test

import (
	"math"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/history"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

func TestSampleHasOnlyTheTrafficOfItsInterval(t *testing.T) {
	registry, now := prometheus.NewRegistry(), clock.NewManual(time.Unix(0, 0))
	h, queue, storage := history.New(registry, now), metrics.NewQueue(registry), metrics.NewStorage(registry)
	metrics.NewKV(registry).RequestsTotal.WithLabelValues("get")
	request := func(operation string, n int, seconds float64) {
		for range n {
			queue.RequestsTotal.WithLabelValues(operation).Inc()
			queue.LatencySeconds.WithLabelValues(operation).Observe(seconds)
		}
	}
	request("take", 1000, 9)
	now.Advance(4 * time.Second)
	if s := h.After(0); len(s) != 1 || s[0].Domains[0].P99Seconds != 0.1 {
		t.Fatalf("beyond the last bucket: %+v", s)
	}
	request("take", 50, 0.000001)
	request("enqueue", 50, 0.004)
	queue.FailuresTotal.WithLabelValues("take", "queue.full").Inc()
	storage.FlushSeconds.Observe(0.01)
	now.Advance(5 * time.Second)
	samples := h.After(1)
	if len(samples) != 1 || len(samples[0].Domains) != 1 {
		t.Fatalf("%+v", samples)
	}
	s, d := samples[0], samples[0].Domains[0]
	near := func(a, b float64) bool { return math.Abs(a-b) < 1e-9 }
	if s.Number != 2 || s.Seconds != 5 || s.Fsyncs != 1 || !near(s.FsyncP99Seconds, 0.005+0.99*0.015) ||
		d.Domain != "queue" || d.Requests != 100 || d.Failures != 1 || !near(d.P50Seconds, 0.00001) || !near(d.P99Seconds, 0.001+0.98*0.004) {
		t.Errorf("%+v", s)
	}
}

func TestOnlyTheLatestSamplesAreKept(t *testing.T) {
	now := clock.NewManual(time.Unix(0, 0))
	h := history.New(prometheus.NewRegistry(), now)
	for range bounds.AdminHistorySamplesMax + 7 {
		now.Advance(2 * history.Interval)
		if future := h.After(math.MaxUint64); len(future) > 0 {
			t.Fatal(future)
		}
	}
	if all := h.After(0); len(all) != bounds.AdminHistorySamplesMax || all[0].Number != 8 {
		t.Errorf("%d samples from %d", len(all), all[0].Number)
	}
}
