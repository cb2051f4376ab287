package disk

import (
	"context"
	"sync"
	"time"
)

// A family is close to its limit when its room is less than its data divided by closeToLimit.
const closeToLimit = 10

// After a compaction the shrinker rests shrinkRestFactor times as long, and at least shrinkRest.
const (
	shrinkRest       = 500 * time.Millisecond
	shrinkRestFactor = 4
)

// shrinker compacts the data of families that are running out of room, so that deleted and overwritten
// data stops counting against them (ST-20). Its goroutine runs only while there are such families.
type shrinker struct {
	mu      sync.Mutex
	stop    context.CancelFunc // nil while no goroutine runs
	closed  bool
	running sync.WaitGroup
}

// wasteful reports whether dead data may be what keeps the family from writing.
func (a *account) wasteful() bool {
	return a.changed > max(a.room, 0) || a.removed && a.room < a.inFiles/closeToLimit
}

// takeWasteful returns a family that needs a compaction, and notes that it gets one.
func (m *meter) takeWasteful() (family uint32, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for family, a := range m.accounts { // in random order, so that each gets its turn
		if a.wasteful() {
			a.changed, a.removed = 0, false
			return family, true
		}
	}
	return 0, false
}

func (e *engine) Shrink(family uint32, room int64) {
	e.meter.mu.Lock()
	a := e.meter.account(family)
	a.room = room
	wasteful := a.wasteful()
	e.meter.mu.Unlock()
	if wasteful {
		e.startShrinking()
	}
}

func (e *engine) startShrinking() {
	s := &e.shrinker
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != nil || s.closed {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.running.Go(func() {
		defer stop()
		for family, found := e.nextToShrink(); found; family, found = e.nextToShrink() {
			began := time.Now()
			e.compactFamily(ctx, family)
			select {
			case <-ctx.Done():
			case <-time.After(max(shrinkRest, shrinkRestFactor*time.Since(began))):
			}
		}
	})
}

// nextToShrink returns the next family for the goroutine, or notes that it ends.
func (e *engine) nextToShrink() (family uint32, found bool) {
	s := &e.shrinker
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		family, found = e.meter.takeWasteful()
	}
	if !found {
		s.stop = nil
	}
	return family, found
}

// compactFamily merges a family's recent changes with its older data.
func (e *engine) compactFamily(ctx context.Context, family uint32) {
	select {
	case <-e.writeOut():
	case <-ctx.Done():
		return
	}
	for _, r := range rangesOf(family) {
		// A manual compaction may copy its whole range before it frees anything.
		bytes, err := e.db.EstimateDiskUsage(r.low, r.high)
		if free, _ := e.Space(); err != nil || bytes == 0 || bytes > free/2 {
			continue
		}
		e.compact(ctx, r)
		if ctx.Err() != nil {
			return
		}
	}
}

// close returns when no compaction is started any more.
func (s *shrinker) close() {
	s.mu.Lock()
	s.closed = true
	if s.stop != nil {
		s.stop()
	}
	s.mu.Unlock()
	s.running.Wait()
}
