package broker

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/version"
)

// observed are the metrics of a broker: the groups of metrics.yaml that belong to no domain, and what Go and the system report about the process.
type observed struct {
	registry *prometheus.Registry
	process  *prometheus.Registry // apart, because it is too costly to gather for the history
	broker   *metrics.Broker
	session  *metrics.Session
	auth     *metrics.Auth
	reload   *metrics.Reload
	tls      *metrics.Tls
	vault    *metrics.Vault
}

func newObserved() *observed {
	r, process := prometheus.NewRegistry(), prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	o := &observed{
		registry: r, process: process, broker: metrics.NewBroker(r), session: metrics.NewSession(r),
		auth: metrics.NewAuth(r), reload: metrics.NewReload(r), tls: metrics.NewTls(r), vault: metrics.NewVault(r),
	}
	built := version.Of(programName, wire.SpecVersion, wire.SpecFingerprint)
	o.broker.BuildInfo.WithLabelValues(built.Version, built.Commit, built.Fingerprint).Set(1)
	for _, bound := range []string{transport.BoundConnections, transport.BoundPreauth, transport.BoundPerAddress} {
		o.broker.PreauthEvictionsTotal.WithLabelValues(bound)
	}
	for _, reason := range []string{upgradeOrigin, upgradeHandshake} {
		o.broker.UpgradeRefusalsTotal.WithLabelValues(reason)
	}
	for _, reason := range []string{admin.RefusedHost, admin.RefusedOrigin, admin.RefusedToken, admin.RefusedRole} {
		o.broker.AdminRefusalsTotal.WithLabelValues(reason)
	}
	for _, reason := range auth.Reasons {
		o.auth.RefusalsTotal.WithLabelValues(string(reason))
	}
	for _, result := range []string{auth.RefreshDone, auth.RefreshFailed} {
		o.auth.JwksRefreshesTotal.WithLabelValues(result)
	}
	for _, kind := range reload.Kinds {
		o.reload.FailuresTotal.WithLabelValues(kind)
	}
	return o
}

// Reasons for which a request at a WebSocket listener becomes no session.
const (
	upgradeOrigin    = "origin"
	upgradeHandshake = "handshake"
)

func (o *observed) noteStart(at time.Time) {
	o.broker.StartTimeSeconds.Set(float64(at.UnixMilli()) / 1000)
}

// scrape is the Gatherer of a broker: it looks at what is not counted while it happens, and gathers.
type scrape struct {
	observed     *observed
	sample       func()
	droppedLines func() int64 // nil when nothing counts them

	mu      sync.Mutex // one look at a time, so that an answer holds numbers of one look
	dropped int64      // lines of the log that the metric has
}

// Gather is part of prometheus.Gatherer.
func (s *scrape) Gather() ([]*dto.MetricFamily, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sample()
	if s.droppedLines != nil {
		n := s.droppedLines()
		s.observed.broker.LogDroppedLinesTotal.Add(float64(n - s.dropped))
		s.dropped = n
	}
	return prometheus.Gatherers{s.observed.registry, s.observed.process}.Gather()
}
