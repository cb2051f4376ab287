package lease

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// instruments are the metrics of the domain with the children of their labels looked up beforehand (lease.md section 13). Labels
// hold no routes and no owners.
type instruments struct {
	*domain.Requests
	m        *metrics.Lease
	cutShort map[string]prometheus.Counter // by the bound
}

func newInstruments(m *metrics.Lease) *instruments {
	i := &instruments{m: m, cutShort: map[string]prometheus.Counter{}}
	i.Requests = domain.NewRequests(wire.TypeLeaseAcquire.DomainNumber(), m.RequestsTotal, m.FailuresTotal, m.LatencySeconds)
	for misuse := wire.LeaseCursorMisuseExactSelector; misuse <= wire.LeaseCursorMisuseOffsetTooHigh; misuse++ {
		m.ListCursorMismatchesTotal.WithLabelValues(misuse.String())
	}
	for _, bound := range []string{boundExamined, boundSlice, boundPageBytes} {
		i.cutShort[bound] = m.ListBudgetExhaustedTotal.WithLabelValues(bound)
	}
	for _, bound := range []string{boundSnapshots, boundSessionSnapshots} {
		m.ListRefusedTotal.WithLabelValues(bound)
	}
	return i
}

func (i *instruments) expired(lag time.Duration) {
	i.m.ExpiredTotal.Inc()
	i.m.ExpiryLagSeconds.Observe(lag.Seconds())
}

func (i *instruments) matched(before, after subscription.Work) {
	i.m.MatchPatternsExaminedTotal.Add(float64(after.Probes - before.Probes + after.Examined - before.Examined))
}

func (i *instruments) paged(p *page) {
	i.m.ListIdentitiesExaminedTotal.Add(float64(p.examined))
	i.m.ListItemsTotal.Add(float64(p.items))
	if p.endedBy != "" {
		i.cutShort[p.endedBy].Inc()
	}
}
