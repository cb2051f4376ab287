package broker_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	validSeries = `fitz_broken{label="unharmed"} 0`
	markLabel   = "zqlabel" // must not reach the log
)

// breakMetric registers validSeries, a duplicate of it, and a series whose label is not UTF-8.
func breakMetric(r prometheus.Registerer) {
	metric := promauto.With(r).NewGaugeVec(prometheus.GaugeOpts{Name: "fitz_broken"}, []string{"label"})
	metric.WithLabelValues("unharmed")
	for before, after := range map[string]string{"repeated": "unharmed", "not text": markLabel + "\xff"} {
		label := []byte(before)
		metric.WithLabelValues(codec.Alias(label))
		copy(label, after)
	}
}

func expectPartialScrape(t *testing.T, addresses map[string]string, log *brokertest.Output, metric string) {
	t.Helper()
	status, body := brokertest.Get(t, addresses[settings.ListenerAdmin.Name], settings.AdminPathMetrics, "")
	if status != http.StatusOK || strings.Count(body, "fitz_broken{") != 1 || !strings.Contains(body, validSeries) ||
		!strings.Contains(body, "\n"+metric+" ") {
		t.Errorf("want the valid series and %s, got %d: %.300s", metric, status, body)
	}
	if text := log.String(); strings.Count(text, "metrics=fitz_broken\n") != 1 || strings.Contains(text, markLabel) {
		t.Errorf("want one line with the metric's name and no label, got:\n%s", text)
	}
}

func TestInvalidSeriesFailsNoScrape(t *testing.T) {
	log := &brokertest.Output{}
	c := brokertest.Load(t, "--tcp=127.0.0.1:0", "--http=off", "--admin=127.0.0.1:0")
	b, err := broker.Start(t.Context(), c, broker.WithLog(slog.New(slog.NewTextHandler(log, nil))))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	breakMetric(b.Registerer())
	expectPartialScrape(t, b.Addresses(), log, "fitz_lease_held")
	expectPartialScrape(t, b.Addresses(), log, "go_goroutines")
}

func TestInvalidSeriesFailsNoScrapeOfAFollowerOrLeader(t *testing.T) {
	log := &brokertest.Output{}
	c := brokertest.Load(t, "--tcp=127.0.0.1:0", "--http=off", "--admin=127.0.0.1:0")
	front, err := broker.OpenFront(t.Context(), c, broker.WithLog(slog.New(slog.NewTextHandler(log, nil))))
	if err != nil {
		t.Fatal(err)
	}
	defer front.Close()
	breakMetric(front.Registerer())
	node := broker.Node{State: func() string { return adminapi.StatusStateReady }, Sample: func() {}}
	if err := front.Serve(node); err != nil {
		t.Fatal(err)
	}
	expectPartialScrape(t, front.Addresses(), log, "fitz_ready")

	lifetime, err := front.Begin(&broker.Term{Engine: store.Memory(1 << 30), MaySend: func() bool { return true }})
	if err != nil {
		t.Fatal(err)
	}
	defer lifetime.Close()
	expectPartialScrape(t, front.Addresses(), log, "fitz_lease_held")
}
