package cluster_test

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// pass lets time of the bubble pass.
func pass(d time.Duration) { <-time.After(d) }

// disk is an engine in memory whose writes take time, and are lost in a power cut unless they were synced.
type disk struct {
	store.Engine
	host  *host
	shelf shelf

	mu       sync.Mutex
	writes   [][]store.Batch
	synced   int
	syncTime time.Duration
	hung     chan struct{} // writes wait until it is closed; nil while the disk works
	free     uint64
	onWrite  func([]store.Batch)
	jobsRead chan struct{} // a snapshot's scan of the jobs waits until it is closed, unless it is nil
}

const (
	diskBytes = 1 << 40
	fastSync  = 2 * time.Millisecond
)

func newDisk(writes [][]store.Batch) *disk {
	d := &disk{Engine: store.Memory(diskBytes), writes: writes, synced: len(writes), syncTime: fastSync, free: diskBytes / 2}
	d.shelf.disk, d.shelf.durable = d, map[filestore.Name]int64{}
	for _, batches := range writes {
		_ = d.Engine.Apply(batches, true)
	}
	return d
}

// awaitWorking waits while the process is frozen or the disk hangs, and returns how long a sync takes.
func (d *disk) awaitWorking() time.Duration {
	if d.host != nil {
		d.host.running()
	}
	d.mu.Lock()
	hung, takes := d.hung, d.syncTime
	d.mu.Unlock()
	if hung != nil {
		<-hung
	}
	return takes
}

func (d *disk) Apply(batches []store.Batch, sync bool) error {
	takes := d.awaitWorking()
	d.mu.Lock()
	d.writes = append(d.writes, batches)
	count, onWrite := len(d.writes), d.onWrite
	d.mu.Unlock()
	if sync {
		pass(takes)
		d.mu.Lock()
		d.synced = count
		d.mu.Unlock()
	}
	if onWrite != nil {
		onWrite(batches)
	}
	return d.Engine.Apply(batches, sync)
}

func (d *disk) Space() (free, total uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.free, diskBytes
}

// Upgrade ends a migration that has no steps.
func (d *disk) Upgrade() error {
	position := store.MigrateFrom(0).Key
	if _, migrating, _ := d.Get(position); !migrating {
		return nil
	}
	return d.Apply([]store.Batch{{{Verb: store.Delete, Key: position}}}, true)
}

func (d *disk) Snapshot() store.Source {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.jobsRead == nil {
		return d.Engine.Snapshot()
	}
	return slowJobs{d.Engine.Snapshot(), d.jobsRead}
}

// slowJobs is a snapshot with a backlog that takes long to read.
type slowJobs struct {
	store.Source
	read chan struct{}
}

func (s slowJobs) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	if len(low) == 1 && store.Table(low[0]) == store.QueueMessages {
		<-s.read
	}
	return s.Source.Scan(low, high, reverse, yield)
}

func (d *disk) StopWaiting() { d.hang(false) }

func (d *disk) set(change func(*disk)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(d)
}

func (d *disk) hang(hangs bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if hangs && d.hung == nil {
		d.hung = make(chan struct{})
	} else if !hangs && d.hung != nil {
		close(d.hung)
		d.hung = nil
	}
}

// survivor returns the disk after a crash that keeps a share of the writes that are not synced.
func (d *disk) survivor(share float64) *disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := d.synced + int(share*float64(len(d.writes)-d.synced))
	survivor := newDisk(d.writes[:kept:kept])
	d.shelf.copyTo(&survivor.shelf, share == 1)
	return survivor
}

// skewedClock runs at a rate of its own. Its timers wait while its process is frozen or they are stalled.
type skewedClock struct {
	host  *host
	birth time.Time
	rate  float64
	ahead time.Duration // of the wall clock
	wrong *atomic.Int64 // node.wrong

	// Guarded by the network's lock.
	stalled bool
	// hasty makes Raft's ticks ten times as fast, so that an election ends long before a leader lease.
	hasty bool
}

// newClock returns a clock whose rate is within 1% of the true one, so that any two are within 2%.
func newClock(h *host, random *rand.Rand) *skewedClock {
	return &skewedClock{host: h, birth: time.Now(), rate: 0.991 + 0.018*random.Float64(), ahead: time.Duration(random.IntN(400)) * time.Millisecond}
}

func (c *skewedClock) Now() clock.Instant {
	return 1 + clock.Instant(float64(time.Since(c.birth))*c.rate)
}
func (c *skewedClock) Wall() time.Time {
	return time.Now().Add(c.ahead + time.Duration(c.wrong.Load()))
}

func (c *skewedClock) trueTime(d time.Duration) time.Duration {
	return time.Duration(float64(min(d, 1000*time.Hour))/c.rate) + 2 // never early, whatever the rounding
}

func (c *skewedClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	const raftTick = 50 * time.Millisecond
	c.host.mu.Lock()
	if c.hasty && d == raftTick {
		d /= 10
	}
	c.host.mu.Unlock()
	return skewedTimer{c, time.AfterFunc(c.trueTime(d), func() {
		c.host.await(background, func() bool { return c.host.dead || !c.host.frozen && !c.stalled })
		c.host.mu.Unlock()
		f()
	})}
}

type skewedTimer struct {
	clock *skewedClock
	*time.Timer
}

func (t skewedTimer) Reset(d time.Duration) bool { return t.Timer.Reset(t.clock.trueTime(d)) }

// trueClock is that of the clients.
type trueClock struct{ birth time.Time }

func (c trueClock) Now() time.Duration { return 1 + time.Since(c.birth) }
