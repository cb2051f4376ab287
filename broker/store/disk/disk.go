// Package disk is the engine of the store for a directory, on Pebble. Only the broker programs import it.
//
//	DIR/VERSION       the format, and how many writes were flushed (witness.go)
//	DIR/db/           the files of Pebble
//	DIR/attachments/  large bodies and attachments, in files of their own (attachments.go) or in packs (packs.go)
package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/poison"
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
	source
	Options
	db            *pebble.DB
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
	stats      atomic.Pointer[store.Stats]
	background sync.WaitGroup

	meter    meter
	shrinker shrinker

	aio      aio
	shared   atomic.Bool // the last write has several changes
	blocking atomic.Bool // the last flush of such a write was made without aio

	reclaim    *time.Timer
	reclaiming sync.Mutex // held from Reclaim until its timer has done

	followsCleanStop bool
}

func (e *engine) Apply(batches []store.Batch, flush bool) error {
	if e.deeper.Swap(false) {
		e.awaitCompactions()
	}
	wasteful := e.meter.count(batches) // first, because a large batch closes its own memtable
	b := e.db.NewBatch()
	e.writes++
	e.shared.Store(len(batches) > 1)
	err := errors.Join(b.Merge(tallyKey, tally{1, e.writes}.encode(), nil), e.add(b, batches))
	if err == nil {
		err = e.commit(b, flush)
	}
	e.noteDeletes(batches)
	if err == nil && wasteful {
		e.startShrinking()
	}
	if err == nil && flush && e.witness != nil {
		err = e.withSpace(func() error { return e.witness.write(e.format, e.writes) })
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
		switch op.Verb {
		case store.Set:
			err = errors.Join(err, b.Set(op.Key, op.Value, nil))
		case store.Delete:
			if op.Frees > 0 {
				err = errors.Join(err, b.DeleteSized(op.Key, op.Frees, nil))
			} else {
				err = errors.Join(err, b.Delete(op.Key, nil))
			}
		case store.DeleteRange:
			e.ranges++
			err = errors.Join(err, b.DeleteRange(op.Key, op.Value, nil))
		}
	}
	return err
}

func (e *engine) commit(b *pebble.Batch, flush bool) (err error) {
	defer recovered(&err)
	return errors.Join(b.Commit(&pebble.WriteOptions{Sync: flush}), b.Close())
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

func (e *engine) Snapshot() store.Source { return source{e.db.NewSnapshot()} }

func (e *engine) Reclaim() {
	if !e.reclaiming.TryLock() {
		return
	}
	e.reclaim = time.AfterFunc(reclaimDelay, func() {
		defer e.reclaiming.Unlock()
		if _, err := e.db.AsyncFlush(); err != nil {
			e.Fail(err)
		}
	})
}

// Rest polls, because the events of Pebble come before its work has ended.
func (e *engine) Rest() bool {
	m := e.db.Metrics()
	stuck := e.space.sinceCompactionFailed() < 2*compactionPause
	busy := m.Flush.NumInProgress > 0 || m.Compact.NumInProgress > e.watch.parked.Load() && !stuck
	if busy {
		time.Sleep(restTime)
	}
	return busy
}

const restTime = 5 * time.Millisecond

// Stats repeats its last answer while a write waits for space, because Pebble's metrics may wait for that write.
func (e *engine) Stats() store.Stats {
	if last := e.stats.Load(); last != nil && e.space.waiting.Load() > 0 {
		return *last
	}
	m := e.db.Metrics()
	stats := store.Stats{
		Kind: "local", Bytes: m.DiskSpaceUsage(), Files: uint64(m.Total().TablesCount + m.WAL.Files), Stalls: e.stalls.Load(),
		FlushBlocking: e.blocking.Load(), ReadOnly: e.readOnly,
	}
	e.stats.Store(&stats)
	return stats
}

func (e *engine) Close() (err error) {
	e.StopWaiting()
	close(e.closing)
	e.background.Wait()
	if e.reclaim != nil && !e.reclaim.Stop() {
		e.reclaiming.Lock()
	}
	e.shrinker.close()
	e.aio.close()
	if e.db != nil {
		err = e.db.Close()
	}
	if e.witness != nil {
		err = errors.Join(err, e.witness.Sync(), e.witness.Close())
	}
	return errors.Join(err, e.attachments.close(), e.lock.Close())
}

// source implements store.Source.
type source struct{ pebble.Reader }

func (s source) Get(key []byte) ([]byte, bool, error) {
	value, closer, err := s.Reader.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, readError(err)
	}
	stored := poison.Lend(value) // Pebble's bytes, valid until Close
	value = bytes.Clone(stored.Bytes)
	stored.End()
	return value, true, closer.Close()
}

func (s source) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: low, UpperBound: high})
	if err != nil {
		return readError(err)
	}
	first, next := it.First, it.Next
	if reverse {
		first, next = it.Last, it.Prev
	}
	for more := first(); more; more = next() {
		var value []byte
		if value, err = it.ValueAndErr(); err != nil || !poison.Yield(yield, it.Key(), value) {
			break
		}
	}
	closed := it.Close() // it repeats the error of the last step
	return readError(cmp.Or(err, closed))
}
