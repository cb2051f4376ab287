// Package queue is the queue domain of the broker: durable jobs that are delivered at least once
// (queue.md). README.md in this folder explains its states and words.
//
// The packages under internal hold the state, and this one has the requests. A request that changes
// something has three steps: check changes nothing, write cannot fail and fills a batch while the
// family lock is still held, and publish makes the change visible once that batch is durable.
//
// Order, state and times of all jobs are in memory. Bodies, headers and reasons are in the store, and
// are read without the lock on a goroutine of the session that gets them.
package queue

import (
	"crypto/sha256"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/queue/internal/view"
	"github.com/fitzwire/fitz/generated/go/kit"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domain implements domain.Persistent and dispatch.QueueHandler.
type Domain struct {
	*domain.Durable[*family]
	*view.View[*family] // which has the status, the metrics and the overview

	// ResumeLimitsAll applies queue_resume_ms to sessions with the capability workers too.
	// It is set before the first request.
	ResumeLimitsAll bool
	// Format returns the data format of the cluster, which is an older one until every node is
	// upgraded. It is nil outside a cluster, and set before the first request.
	Format func() uint64
	// Streams gets the endings of jobs. It is set before Load.
	Streams domain.Appender
	// Budget is the memory that the indexes of all families share. A cluster replaces its Limit before Load.
	Budget *state.Budget

	metrics  *metrics.Queue
	started  clock.Instant
	ids      index.IDs
	draining atomic.Bool
	bodies   state.Cache
	standby  func() *Mirror // of TakeOver
}

// New returns a domain without queues. Tokens and jitter are drawn from the seed.
func New(env domain.Env, m *metrics.Queue, seed [32]byte) *Domain {
	d := &Domain{metrics: m, started: env.Clock.Now(), Budget: state.NewBudget(env.Limits, env.Store.Families())}
	d.Durable = domain.NewDurable(env, kit.QueueTraits(env, m), func() *family { // for one family at a time
		seed = sha256.Sum256(seed[:])
		return &family{domain: d, secret: sha256.Sum256(append(seed[:], 0))}
	})
	d.View = view.New(d.Durable, m, d.Budget)
	exportLabels(m)
	return d
}

// RaiseIDs makes later ids exceed a floor, also after a crash that keeps any later change. It does not fail.
func (d *Domain) RaiseIDs(floor uint64) error {
	d.ids.Raise(d.Store, floor)
	return nil
}

// Unload is part of domain.Stoppable. The other families get the memory of this one.
func (d *Domain) Unload(number uint32) {
	b := d.Find(number)
	d.Durable.Unload(number)
	if b != nil {
		b.Do(b.Family.ReleaseIndex)
		b.Family.Store.ReportSpare(0)
	}
}

// Subscribe registers for notifications of ready jobs (W-91 to W-93).
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe ends that registration (W-95).
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.QueueUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Drain announces the end of the broker. Sessions that end from now on are not held against their jobs, and KEEP
// grants the grace period too. It must precede GOAWAY, which clients answer with KEEP.
func (d *Domain) Drain() { d.draining.Store(true) }

// DrainFamily is Drain for one family, until that is unloaded.
func (d *Domain) DrainFamily(number uint32) {
	d.Look(number, func(f *family) { f.draining = true })
}

// HoldGroups withholds exclusive jobs until an instant, when the handlers that an earlier lifetime
// has started are cancelled. It is called after Load and before the first request.
func (d *Domain) HoldGroups(until clock.Instant) {
	for _, f := range d.families() {
		f.Do(func() {
			for _, q := range f.Jobs.Queues().All {
				q.Withhold(until)
			}
		})
	}
}

// NeedsHold reports whether the next lifetime must call HoldGroups, because an exclusive job may be
// running that the store does not know of. It is called when all sessions have ended.
func (d *Domain) NeedsHold() (needed bool) {
	for _, f := range d.families() {
		f.Do(func() {
			for _, q := range f.Jobs.Queues().All {
				needed = needed || q.NeedsHold()
			}
		})
	}
	return needed
}

// exportLabels creates the labelled counters at 0, so that a rate shows their first event.
func exportLabels(m *metrics.Queue) {
	for _, label := range settlementLabels {
		m.SettledTotal.WithLabelValues(label)
	}
	for _, label := range []string{
		outcome.DeadOfAttempts, outcome.DeadOfRejection, outcome.DeadOfExpiry, outcome.DeadOfCorruption, outcome.DeadOfUnconfirmed,
		outcome.DeadOfUndecodable, outcome.DeadOfOperator, outcome.DeadOfStep,
	} {
		m.DeadLettersTotal.WithLabelValues(label)
	}
	m.UniqueTotal.WithLabelValues(uniqueDuplicate)
	m.UniqueTotal.WithLabelValues(uniqueReplaced)
}

// families returns the families that exist now, in ascending order. The caller takes their locks itself.
func (d *Domain) families() (all []*family) {
	for _, b := range d.All {
		all = append(all, b.Family)
	}
	return all
}
