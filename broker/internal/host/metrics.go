package host

import (
	"errors"
	"net/http"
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

// Metrics are the metrics of a broker: the groups of metrics.yaml that belong to no domain, and what Go
// and the OS report about the process.
type Metrics struct {
	Registry *prometheus.Registry
	Broker   *metrics.Broker
	Session  *metrics.Session
	Auth     *metrics.Auth
	// Sample updates the metrics that are not counted while they change. It must be set before Gather.
	Sample func() (ready bool)

	process      *prometheus.Registry // apart, because it is too costly to gather for the history
	reload       *metrics.Reload
	tls          *metrics.Tls
	vault        *metrics.Vault
	host         *Host
	droppedLines func() int64 // nil when nothing counts them

	mu      sync.Mutex // one Gather at a time, so that an answer holds numbers of one sample
	dropped int64      // lines of the log that the metric has
}

// Build describes the program that a broker is the inside of.
func Build() version.Info { return version.Of("fitzd", wire.SpecVersion, wire.SpecFingerprint) }

func newMetrics(h *Host, s *Setup) *Metrics {
	r, process := prometheus.NewRegistry(), prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	o := &Metrics{
		Registry: r, Broker: metrics.NewBroker(r), Session: metrics.NewSession(r), Auth: metrics.NewAuth(r),
		process: process, reload: metrics.NewReload(r), tls: metrics.NewTls(r), vault: metrics.NewVault(r),
		host: h, droppedLines: s.DroppedLines,
	}
	built := Build()
	o.Broker.BuildInfo.WithLabelValues(built.Version, built.Commit, built.Fingerprint).Set(1)
	for _, bound := range []string{transport.BoundConnections, transport.BoundPreauth, transport.BoundPerAddress} {
		o.Broker.PreauthEvictionsTotal.WithLabelValues(bound)
	}
	for _, reason := range []string{upgradeOrigin, upgradeHandshake} {
		o.Broker.UpgradeRefusalsTotal.WithLabelValues(reason)
	}
	for _, reason := range []string{admin.RefusedHost, admin.RefusedOrigin, admin.RefusedToken, admin.RefusedRole} {
		o.Broker.AdminRefusalsTotal.WithLabelValues(reason)
	}
	for _, reason := range auth.Reasons {
		o.Auth.RefusalsTotal.WithLabelValues(string(reason))
	}
	for _, result := range []string{auth.RefreshDone, auth.RefreshFailed} {
		o.Auth.JwksRefreshesTotal.WithLabelValues(result)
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

// UpgradeRefused notes a request that became no session. What the peer sent is not in the log: it may be anything.
func (a *Acceptor) UpgradeRefused(r *http.Request, err error) {
	reason := upgradeHandshake
	if errors.Is(err, transport.ErrOrigin) {
		reason = upgradeOrigin
	}
	a.Metrics.Broker.UpgradeRefusalsTotal.WithLabelValues(reason).Inc()
	a.Log.Info("upgrade refused", "reason", reason, "remote", r.RemoteAddr)
}

// NoteStart sets the start time.
func (o *Metrics) NoteStart(at time.Time) {
	o.Broker.StartTimeSeconds.Set(float64(at.UnixMilli()) / 1000)
}

// Gather is part of prometheus.Gatherer.
func (o *Metrics) Gather() ([]*dto.MetricFamily, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.host.sampleVault()
	o.host.sampleFiles()
	o.Broker.Ready.Set(Flag(o.Sample()))
	if o.droppedLines != nil {
		n := o.droppedLines()
		o.Broker.LogDroppedLinesTotal.Add(float64(n - o.dropped))
		o.dropped = n
	}
	return prometheus.Gatherers{o.Registry, o.process}.Gather()
}

// Flag returns the value of a gauge that shows a condition.
func Flag(set bool) float64 {
	if set {
		return 1
	}
	return 0
}
