package disk

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The reserve cannot keep another program from filling the disk. A write that finds no space has changed nothing, unlike one that fails
// for another reason, so it waits and the store rejects further changes meanwhile (ST-15). A compaction fails instead, which frees what it
// has written.

const (
	// lastBytes is the free space below which even a delete is rejected.
	lastBytes = 2 * bounds.RecordValueMax
	// spacePause is the time between two attempts of a write, and compactionPause between those of a compaction.
	spacePause      = 100 * time.Millisecond
	compactionPause = 2 * time.Second
)

// space is what the engine knows of a disk that is full.
type space struct {
	empty            atomic.Bool  // less than lastBytes was free at the last look
	waiting          atomic.Int64 // writes
	compactionFailed atomic.Pointer[time.Time]

	impatient chan struct{} // closed when no write may wait any more
	stop      sync.Once
}

// available returns the free and total bytes of the file system, or store.Unlimited for both if it does not tell.
func (e *engine) available() (free, total uint64) {
	usage, err := e.FS.GetDiskUsage(e.Dir)
	if err != nil || usage.TotalBytes == 0 {
		usage.AvailBytes, usage.TotalBytes = store.Unlimited, store.Unlimited
	}
	e.space.empty.Store(usage.AvailBytes < lastBytes)
	return usage.AvailBytes, usage.TotalBytes
}

// Space leaves out what the list of files may yet take. That has the first and the last key of every table, so with long keys it can be
// larger than the reserve (ST-06).
func (e *engine) Space() (free, total uint64) {
	if free, total = e.available(); total != store.Unlimited {
		free -= min(free, manifestRoom*e.manifestBytes.Load())
	}
	return free, total
}

// warnOfUnknownSize tells the operator if the reserve cannot be kept.
func (e *engine) warnOfUnknownSize() {
	usage, err := e.FS.GetDiskUsage(e.Dir)
	if err == nil && usage.TotalBytes == 0 {
		err = errors.New("its size is 0")
	}
	if err != nil {
		e.Log.Warn("the free space is unknown, so no reserve is kept", "dir", e.Dir, "error", err)
	}
}

func (e *engine) Exhausted() bool { return e.space.empty.Load() || e.space.waiting.Load() > 0 }

func (e *engine) StopWaiting() { e.space.stop.Do(func() { close(e.space.impatient) }) }

// pause reports whether the time has passed before StopWaiting.
func (s *space) pause(d time.Duration) bool {
	select {
	case <-s.impatient:
		return false
	case <-time.After(d):
		return true
	}
}

// withSpace repeats a write while it finds no space. Only a broker that serves waits.
func (e *engine) withSpace(write func() error) error {
	err := write()
	if err == nil || !filestore.IsFull(err) || !e.serving.Load() {
		return err
	}
	if e.space.waiting.Add(1) == 1 {
		e.Log.Error("the disk is full, and writes wait for space", "dir", e.Dir, "error", err)
	}
	defer e.space.waiting.Add(-1)
	for filestore.IsFull(err) && e.space.pause(spacePause) {
		err = write()
	}
	return err
}

// sinceCompactionFailed returns how long ago a compaction last found no space.
func (s *space) sinceCompactionFailed() time.Duration {
	if at := s.compactionFailed.Load(); at != nil {
		return time.Since(*at)
	}
	return math.MaxInt64
}

// write performs a write of Pebble.
func (g guarded) write(write func() error) error {
	if !g.compacting {
		return g.check(g.engine.withSpace(write))
	}
	err := write()
	if !filestore.IsFull(err) {
		return g.check(err)
	}
	now := time.Now()
	g.engine.space.compactionFailed.Store(&now)
	return err
}
