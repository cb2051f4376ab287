package domain

import (
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// typesPerDomain is how many message numbers a domain has (W-68).
const typesPerDomain = 100

// Requests counts the requests of a domain by operation. The children of the labels are looked up beforehand.
type Requests struct {
	failures   *prometheus.CounterVec
	streamForm string // the setting stream_error_form
	operations [typesPerDomain]*operation
}

type operation struct {
	name     string
	form     string
	requests prometheus.Counter
	latency  prometheus.Observer
	failures atomic.Pointer[map[wire.Code]prometheus.Counter] // replaced when a code occurs for the first time
}

// NewRequests makes the series of every request of the domain with that number.
func NewRequests(number uint8, requests, failures *prometheus.CounterVec, latency *prometheus.HistogramVec) *Requests {
	r := &Requests{failures: failures}
	for i := range r.operations {
		typ := wire.MessageType(int(number)*typesPerDomain + i)
		if info, _ := wire.LookupMessage(typ); info.Class == wire.Request {
			_, name, _ := strings.Cut(typ.String(), ".")
			r.operations[i] = &operation{name: name, form: info.Form, requests: requests.WithLabelValues(name), latency: latency.WithLabelValues(name)}
			r.operations[i].failures.Store(&map[wire.Code]prometheus.Counter{})
		}
	}
	return r
}

// Requested counts a request.
func (r *Requests) Requested(t wire.MessageType) { r.operations[t%typesPerDomain].requests.Inc() }

// Answered notes how long a request took.
func (r *Requests) Answered(t wire.MessageType, took time.Duration) {
	r.operations[t%typesPerDomain].latency.Observe(took.Seconds())
}

// Failed counts a refusal. Pairs of operation and code are looked up once, since a busy route is refused as often as it is asked for.
func (r *Requests) Failed(t wire.MessageType, code wire.Code) {
	op := r.operations[t%typesPerDomain]
	counter := (*op.failures.Load())[code]
	if counter == nil {
		counter = r.failures.WithLabelValues(op.name, code.String())
		known := maps.Clone(*op.failures.Load())
		known[code] = counter
		op.failures.Store(&known) // what another goroutine added meanwhile is looked up again
	}
	counter.Inc()
}

// ReplyError counts an error of the domain and enqueues its reply.
func (r *Requests) ReplyError(s peer.Session, call peer.Call, code wire.Code, text string) bool {
	return r.replyError(s, call, code, text, false)
}

// replyError answers in the error form of the operation (errors.md section 5).
func (r *Requests) replyError(s peer.Session, call peer.Call, code wire.Code, text string, fromDispatch bool) bool {
	r.Failed(call.Type, code)
	switch form, labelled := r.operations[call.Type%typesPerDomain].form, call.Label != 0; {
	case form != "plain" && form != "stream", s.Negotiated(), form == "plain" && fromDispatch && labelled:
		return s.Refuse(call, code, text)
	case form == "stream" && (r.streamForm == "coded" || labelled && r.streamForm != "plain"):
		return s.Reply(call, wire.AppendStreamCoded(nil, code, text))
	default:
		return s.Reply(call, wire.AppendPlain(nil, text))
	}
}
