package disk

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler implements pebble.CompactionScheduler. It starts as many compactions as Pebble allows, and none during a
// deferral. It is also the handle of each compaction.
type scheduler struct {
	deferral *deferral
	db       pebble.DBForCompaction
	stop     chan struct{}
	ticking  sync.WaitGroup
	granting sync.Mutex // held while Pebble is asked to start a compaction

	mu      sync.Mutex // Pebble holds its own locks when it takes this one
	running int
	stopped bool
}

// grantEvery is how soon the scheduler notices that a deferral has ended, or that Pebble allows more compactions.
const grantEvery = 100 * time.Millisecond

func (s *scheduler) Register(_ int, db pebble.DBForCompaction) {
	s.db = db
	s.ticking.Go(func() {
		for ticks := time.Tick(grantEvery); ; {
			select {
			case <-s.stop:
				return
			case <-ticks:
				s.grant()
			}
		}
	})
}

func (s *scheduler) Unregister() {
	close(s.stop)
	s.ticking.Wait()
	s.granting.Lock()
	defer s.granting.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
}

// hasRoom reports whether another compaction may start. The lock is held.
func (s *scheduler) hasRoom() bool {
	return !s.stopped && !s.deferral.active() && s.running < s.db.GetAllowedWithoutPermission()
}

func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasRoom() {
		return false, nil
	}
	s.running++
	return true, s
}

// count changes the number of running compactions, and reports whether another may start.
func (s *scheduler) count(delta int) (room bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running += delta
	return s.hasRoom()
}

// grant starts the compactions that TrySchedule has turned down. While one waits, Pebble tries to start no other.
func (s *scheduler) grant() {
	s.granting.Lock()
	defer s.granting.Unlock()
	for room := s.count(0); room; room = s.count(1) {
		if waiting, _ := s.db.GetWaitingCompaction(); !waiting || !s.db.Schedule(s) {
			return
		}
	}
}

func (s *scheduler) Done() {
	s.count(-1)
	s.grant()
}

func (*scheduler) UpdateGetAllowedWithoutPermission()                {}
func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
