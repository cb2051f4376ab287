// Package disk is the engine of the store for a directory, on Pebble. Only the broker programs import it.
//
//	DIR/VERSION       the format, and how many writes were flushed (witness.go)
//	DIR/db/           the files of Pebble, and the logs of the overlay above it (tables.go)
//	DIR/attachments/  large bodies and attachments, in files of their own (attachments.go) or in packs (packs.go)
package disk

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/overlay"
)

// Range deletions make reads slow while they are in the memtable, and deleted data takes space until they have left it. So it is written
// out after that many of them, or that time.
const (
	rangesMax    = 256
	reclaimDelay = time.Second
)

// Without new data, Pebble's list of files can take manifestRoom times its size more: compactions double it, and the next list, which is
// begun then or at a start, grows as large beside it.
const manifestRoom = 3

// engine implements store.Engine.
type engine struct {
	store.Source
	Options
	db            *pebble.DB
	overlay       *overlay.Overlay // nil if Pebble logs the writes
	lock          *pebble.Lock
	witness       *witness
	attachments   attachments
	format        int    // that the file VERSION names
	writes        uint64 // calls of Apply in the life of the directory
	ranges        int
	readOnly      bool
	stalls        atomic.Uint64
	manifestBytes atomic.Uint64
	writable      atomic.Bool // Pebble has been opened for writing
	deeper        atomic.Bool // level 0 has grown since the last write
	watch         watch
	closing       chan struct{}

	serving    atomic.Bool // a broker has finished opening it
	space      space
	deleted    atomic.Int64 // bytes that the deletes in the present memtable free
	background sync.WaitGroup

	filesProbe           store.Probe
	fileCount, fileBytes atomic.Uint64 // as measureFiles last found them

	meter    meter
	shrinker shrinker
	deferral deferral

	aio      aio
	shared   atomic.Bool // the last write has several changes
	blocking atomic.Bool // the last flush of such a write was made without aio

	reclaim    *time.Timer
	reclaiming sync.Mutex // held from Reclaim until its timer has done

	replacingWitness sync.Mutex // keeps the background fsync from a witness that markLatest closes

	followsCleanStop bool
	tornLog          string // the overlay's log whose end the start discards, if any
}

func (e *engine) Apply(batches []store.Batch, flush bool) error {
	if e.deeper.Swap(false) {
		if err := e.awaitCompactions(); err != nil {
			return err
		}
	}
	wasteful := e.meter.count(batches) // first, because a large batch closes its own memtable
	e.writes++
	e.shared.Store(len(batches) > 1)
	var err error
	if e.overlay != nil && e.format >= store.FirstFormatWithOverlay {
		e.deferral.noteWrite()
		err = e.overlay.Apply(e.writes, batches, flush)
	} else {
		err = e.applyDirectly(batches, flush)
	}
	e.noteDeletes(batches)
	if err == nil && wasteful {
		e.startShrinking()
	}
	if err == nil && flush && e.witness != nil {
		err = e.withSpace(func() error { return e.witness.write(e.format, e.writes) })
	}
	return err
}

// applyDirectly passes a write to Pebble, where the program of an older format finds it too.
func (e *engine) applyDirectly(batches []store.Batch, flush bool) error {
	b, logged := e.db.NewBatch(), e.overlay == nil
	err := errors.Join(b.Merge(tallyKey, tally{1, e.writes}.encode(), nil), e.add(b, batches))
	if err == nil {
		err = commit(b, &pebble.WriteOptions{Sync: flush && logged})
	}
	if err == nil && !logged { // the first write of a migration, which only a table file makes durable
		err = e.db.Flush()
	}
	if err == nil && e.ranges >= rangesMax {
		e.ranges = 0
		_, err = e.db.AsyncFlush()
	}
	return err
}

// add appends the operations of the batches to b.
func (e *engine) add(b *pebble.Batch, batches []store.Batch) (err error) {
	for _, op := range inKeyOrder(batches) {
		if op.Verb == store.DeleteRange {
			e.ranges++
		}
		err = errors.Join(err, addOp(b, op))
	}
	return err
}

func addOp(b *pebble.Batch, op *store.Op) error {
	switch {
	case op.Verb == store.Set:
		return b.Set(op.Key, op.Value, nil)
	case op.Verb == store.DeleteRange:
		return b.DeleteRange(op.Key, op.Value, nil)
	case op.Frees > 0:
		return b.DeleteSized(op.Key, op.Frees, nil)
	}
	return b.Delete(op.Key, nil)
}

func commit(b *pebble.Batch, options *pebble.WriteOptions) (err error) {
	defer recovered(&err)
	return errors.Join(b.Commit(options), b.Close())
}

// flushAsync flushes a log of the machine without a waiting thread, where the system can. Any other file system must see its flushes.
//
// It leaves out the flush of a single change. That has nothing to gain, and a runtime whose processors are all busy notices the end of an
// asynchronous flush as late as a request: after up to 10 ms.
func (e *engine) flushAsync(log vfs.File) (begun bool, err error) {
	if !e.shared.Load() {
		return false, nil
	}
	if e.FS == vfs.Default {
		begun, err = e.aio.syncData(log.Fd())
	}
	e.blocking.Store(!begun)
	return begun, err
}

// recovered makes an error of a panic, which is how Pebble reports some failures of the disk and some damage.
func recovered(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%v", cause)
	}
}

func (e *engine) Snapshot() store.Source {
	if e.overlay != nil {
		return e.overlay.Snapshot()
	}
	return tables{e}.Snapshot()
}

func (e *engine) Reclaim() {
	if !e.reclaiming.TryLock() {
		return
	}
	e.reclaim = time.AfterFunc(reclaimDelay, func() {
		defer e.reclaiming.Unlock()
		e.writeOut()
	})
}

// Rest polls, because the events of Pebble come before its work has ended.
func (e *engine) Rest() bool {
	draining := e.deferral.end() || e.overlay != nil && e.overlay.Draining() // first, because a compaction may follow
	m := e.db.Metrics()
	stuck := e.space.sinceCompactionFailed() < 2*compactionPause
	busy := draining || m.Flush.NumInProgress > 0 || m.Compact.NumInProgress > e.watch.parked.Load() && !stuck
	if busy {
		time.Sleep(restTime)
	}
	return busy
}

const restTime = 5 * time.Millisecond

// Stats repeats the last sizes while Pebble's metrics wait for a write of the manifest, on a slow or full disk.
func (e *engine) Stats() store.Stats {
	if e.readOnly { // nothing is written, and a dormant engine may replace Pebble after this call
		e.measureFiles()
	} else {
		e.filesProbe.Run(e.measureFiles)
	}
	return store.Stats{
		Kind: "local", Bytes: e.fileBytes.Load(), Files: e.fileCount.Load(), Stalls: e.stalls.Load(),
		FlushBlocking: e.blocking.Load(), ReadOnly: e.readOnly,
	}
}

func (e *engine) measureFiles() {
	m := e.db.Metrics()
	logs, logBytes := uint64(m.WAL.Files), m.WAL.PhysicalSize
	if e.overlay != nil {
		logs, logBytes = e.overlay.LogUsage()
	}
	e.fileCount.Store(uint64(m.Total().TablesCount) + logs)
	e.fileBytes.Store(m.DiskSpaceUsage() - m.WAL.PhysicalSize + logBytes)
}

func (e *engine) Close() (err error) {
	e.StopWaiting()
	close(e.closing)
	e.background.Wait()
	if e.reclaim != nil && !e.reclaim.Stop() {
		e.reclaiming.Lock()
	}
	e.shrinker.close()
	if e.serving.Load() {
		e.writeOutAtStop()
	}
	if e.overlay != nil {
		err = e.overlay.Close()
	}
	e.aio.close()
	e.filesProbe.Wait()
	if e.db != nil {
		err = errors.Join(err, e.db.Close())
	}
	if e.witness != nil {
		err = errors.Join(err, e.witness.Sync(), e.witness.Close())
	}
	return errors.Join(err, e.attachments.close(), e.lock.Close())
}
