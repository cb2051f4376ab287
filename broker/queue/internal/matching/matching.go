// Package matching brings the workers of one family together with its ready jobs. It keeps the
// requests that wait, decides which is served next, and knows who is connected. It knows no rows:
// reserving jobs and replying with them is left to Env.Deliver.
//
// A request is first behind the earlier ones of its session, then examined, and then answered or
// parked. Parked requests are indexed by selector and served first in, first out, so a ready job finds
// its worker with a few lookups, however many wait. A worker without room leaves that index
// until it has room again. Work that grows with a session is done in slices.
//
// The family lock protects everything.
package matching

import (
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Env is what a Matcher uses of its family.
type Env struct {
	Limits *bounds.Limits
	Clock  clock.Clock
	Wheel  *timer.Wheel
	Jobs   *backlog.Backlog
	// Deliver answers a request with jobs of one queue, or for nil of all that it selects. It returns
	// false if there is none for it.
	Deliver func(r *Request, only *backlog.Queue, waited time.Duration) bool
	// ReplyError answers a request with an error.
	ReplyError func(s peer.Session, call peer.Call, code wire.Code, text string)
	// Abandon takes a job from a worker whose session has ended, in good order or not.
	Abandon func(j *backlog.Job, orderly bool)
	// Announce ends a step in which Abandon may have made jobs ready.
	Announce func()
	// Stranded reports a lane that no connected worker can take from.
	Stranded func(*backlog.Queue, domain.Payload)
}

// Matcher has the workers of a family.
type Matcher struct {
	env      Env
	workers  map[uint64]*Worker                             // by number of the session
	index    [domain.Payloads]*subscription.Index[*Request] // parked requests by what they take, but for skipped ones
	parked   uint64                                         // with those
	parkedOn map[string]int64                               // requests without a wildcard, by path
	sequence uint64                                         // orders parked requests
	busy     domain.Queue[*Worker]                          // with work that is left to a later step
	watch    strandedWatch
}

// New returns a matcher without workers. Its items in the wheel are timer.Tasks.
func New(env Env) *Matcher {
	m := &Matcher{env: env, workers: map[uint64]*Worker{}, parkedOn: map[string]int64{}}
	m.watch.env = &m.env
	for p := range m.index {
		m.index[p], m.watch.interests[p] = subscription.New[*Request](), subscription.New[*interest]()
	}
	return m
}

// Use replaces the jobs and the wheel of a matcher that has had no worker.
func (m *Matcher) Use(jobs *backlog.Backlog, wheel *timer.Wheel) {
	m.env.Jobs, m.env.Wheel = jobs, wheel
}

// Parked returns the number of parked requests.
func (m *Matcher) Parked() uint64 { return m.parked }

// Awaits reports whether a request without a wildcard is parked on a path.
func (m *Matcher) Awaits(path string) bool { return m.parkedOn[path] > 0 }

// Workers returns the workers by the numbers of their sessions, which must not be changed.
func (m *Matcher) Workers() map[uint64]*Worker { return m.workers }

// ParkedFor yields the worker of each parked request that selects a route, but for skipped ones.
func (m *Matcher) ParkedFor(r pattern.Route, yield func(*Worker)) {
	var matches subscription.Matches[*Request]
	for _, index := range m.index {
		domain.Match(index, &matches, r, 0, math.MaxUint64)
		for parked := matches.Next(); parked != nil; parked = matches.Next() {
			yield(parked.Value.Worker)
		}
	}
}

// Serve gives the ready jobs of a queue to parked requests.
func (m *Matcher) Serve(q *backlog.Queue) {
	for r := m.firstParked(q); r != nil; r = m.firstParked(q) {
		if r.Worker.hasRoom() {
			r.grant(q)
		} else {
			r.Worker.skip()
		}
	}
}

// firstParked returns the request that has waited longest among those for which a queue has a job, or nil.
func (m *Matcher) firstParked(q *backlog.Queue) (first *Request) {
	var matches subscription.Matches[*Request]
	for takes, index := range m.index {
		if index.Len() == 0 || !q.HasReady(domain.Payload(takes)) {
			continue
		}
		domain.Match(index, &matches, q.Route, 0, math.MaxUint64)
		if next := matches.Next(); next != nil && (first == nil || next.ID < first.filed.ID) {
			first = next.Value
		}
	}
	return first
}

// Busy reports whether Attend has work.
func (m *Matcher) Busy() bool { return m.busy.Len() > 0 }

// Attend does a slice of the work that earlier steps have left.
func (m *Matcher) Attend() {
	totals := m.env.Jobs.Totals()
	end := totals.Moves + bounds.StorageSliceMax
	for n := 0; n < bounds.StorageSliceMax && totals.Moves < end && m.Busy(); n++ {
		w := m.busy.Pop()
		w.busy = false
		if w.ended {
			w.End()
			continue
		}
		w.advance()
		if w.skipped {
			w.readmit()
		}
	}
}
