// Package standby keeps the index of all queues current on a cluster's follower. One goroutine owns
// the index and applies the store's changes to it, until a lifetime takes it over with [Take]. An
// [Index] is safe for concurrent use.
package standby

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Index holds at most one index of the queues. Its exported fields must be set before Load.
type Index struct {
	Limits *bounds.Limits
	Clock  clock.Clock
	Log    *slog.Logger

	loading atomic.Int32 // indexers that still read their source

	mu      sync.Mutex
	indexer *indexer // nil without an index
}

// Load replaces the index with one that a new goroutine builds from the source.
func (s *Index) Load(from store.Source) {
	x := &indexer{standby: s, clock: indexClock{Clock: s.Clock}, done: make(chan struct{})}
	x.mirror = queue.NewMirror(s.Limits, &x.clock)
	x.changed.L = &x.mu
	s.loading.Add(1)
	s.replace(x)
	go x.run(from)
}

// Loading reports whether the index is still being read from its source. It does not wait.
func (s *Index) Loading() bool { return s.loading.Load() > 0 }

// Apply queues the batches for the index, if there is one.
func (s *Index) Apply(batches []store.Batch) {
	if x := s.current(); x != nil {
		x.enqueue(batches)
	}
}

// Close discards the index, and returns when its source is closed.
func (s *Index) Close() { s.replace(nil) }

func (s *Index) current() *indexer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexer
}

func (s *Index) replace(next *indexer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.indexer; x != nil {
		x.cancelled.Store(true)
		x.finish()
	}
	s.indexer = next
}

// Take returns the index with all changes so far, or nil. The standby has none afterwards.
func Take(s *Index) *queue.Mirror {
	x := s.current()
	if x == nil {
		return nil
	}
	x.finish()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.indexer != x {
		return nil
	}
	s.indexer = nil
	if x.clock.strayed(time.Duration(s.Limits.ClusterClockSkewMs) * time.Millisecond) {
		s.Log.Info("the queues are read from disk: the standby index was built with a wrong clock")
		return nil
	}
	taken, _ := x.mirror.(*queue.Mirror)
	return taken
}

// mirror is a *queue.Mirror. Importers would compile the queue's generic types again if they could
// reach them through a field or a method (go.dev/issue/56718), so Take is no method either.
type mirror interface {
	Load(from store.Source, cancelled func() bool) error
	Apply(ops []store.Op) error
	Due() clock.Instant
	Advance(now clock.Instant)
}

// indexer is the goroutine that owns a mirror, with the changes that wait for it.
type indexer struct {
	standby   *Index
	mirror    mirror     // nil after a failure
	clock     indexClock // of the mirror
	cancelled atomic.Bool
	done      chan struct{}

	mu      sync.Mutex
	changed sync.Cond
	ops     []store.Op
	bytes   int64 // of ops
	due     bool  // a delay or lifetime may have expired
	ending  bool  // no more changes are taken
}

func (x *indexer) enqueue(batches []store.Batch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for x.bytes > x.standby.Limits.StoragePendingBytesMax && !x.ending {
		x.changed.Wait()
	}
	if x.ending {
		return
	}
	for _, batch := range batches {
		for _, op := range batch {
			if queue.Mirrored(op) {
				op.Key, op.Value = slices.Clone(op.Key), slices.Clone(op.Value) // a row must not pin the bodies of its entry
				x.ops = append(x.ops, op)
				x.bytes += int64(len(op.Key) + len(op.Value) + store.Overhead)
			}
		}
	}
	if len(x.ops) > 0 {
		x.changed.Broadcast()
	}
}

// signal sets a flag of the indexer, and wakes all who wait for one.
func (x *indexer) signal(flag *bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	*flag = true
	x.changed.Broadcast()
}

// finish returns when the goroutine has applied the waiting changes and exited.
func (x *indexer) finish() {
	x.signal(&x.ending)
	<-x.done
}

func (x *indexer) run(from store.Source) {
	defer close(x.done)
	err := errors.Join(x.mirror.Load(from, x.cancelled.Load), from.Close())
	x.standby.loading.Add(-1)
	if err == nil {
		err = x.follow()
	}
	if err != nil {
		x.standby.Log.Error("the standby queue index is discarded", "error", err)
		x.mirror = nil
		x.signal(&x.ending)
	}
}

// follow applies changes and expires delays until the indexer ends.
func (x *indexer) follow() error {
	c, armed := x.standby.Clock, clock.Never
	timer := c.AfterFunc(0, func() { x.signal(&x.due) })
	defer timer.Stop()
	for {
		ops, due, ending := x.next()
		if x.cancelled.Load() {
			return nil
		}
		if err := x.mirror.Apply(ops); err != nil || ending {
			return err
		}
		if due {
			x.mirror.Advance(c.Now())
			armed = clock.Never
		}
		if x.mirror.Due() < armed {
			armed = x.mirror.Due()
			clock.ResetAt(c, timer, armed)
		}
	}
}

// next waits for something to do.
func (x *indexer) next() (ops []store.Op, due, ending bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.ops) == 0 && !x.due && !x.ending {
		x.changed.Wait()
	}
	ops, due = x.ops, x.due
	x.ops, x.bytes, x.due = nil, 0, false
	x.changed.Broadcast()
	return ops, due, x.ending
}
