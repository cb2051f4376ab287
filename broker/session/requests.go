package session

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// familyRequests counts the requests of each family. Counting allocates nothing and takes no lock.
type familyRequests struct {
	counts   []requestCount // family 1 first
	sampling sync.Mutex
}

// requestCount fills a cache line, so that busy families do not slow each other down.
type requestCount struct {
	total   atomic.Uint64
	sampled uint64 // the part of total that the metric has
	_       [48]byte
}

func (r *familyRequests) has(family uint32) bool {
	return family >= 1 && int64(family) <= int64(len(r.counts))
}

func (r *familyRequests) count(family uint32) {
	if r.has(family) {
		r.counts[family-1].total.Add(1)
	}
}

// sample adds the requests since its last call to the metric.
func (r *familyRequests) sample(metric *prometheus.CounterVec) {
	r.sampling.Lock()
	defer r.sampling.Unlock()
	for i := range r.counts {
		c := &r.counts[i]
		total := c.total.Load()
		metric.WithLabelValues(strconv.Itoa(i + 1)).Add(float64(total - c.sampled))
		c.sampled = total
	}
}

// Requests returns how many requests the sessions of a family have made.
func (h *Hub) Requests(family uint32) uint64 {
	if !h.requests.has(family) {
		return 0
	}
	return h.requests.counts[family-1].total.Load()
}
