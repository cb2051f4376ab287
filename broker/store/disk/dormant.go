package disk

import (
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/broker/store"
)

// dormant is the engine of a broker that has started on a full disk (ST-15). Pebble cannot be opened for writing without room for the data
// in its logs, so it serves reads from the files as they are, and is opened again when there is room.
type dormant struct {
	*engine
	needs uint64        // free bytes
	awake chan struct{} // closed when it takes writes

	// swap is held for reading by everything that uses Pebble, and for writing while Pebble is opened again.
	swap      sync.RWMutex
	snapshots sync.Map // of *dormantSnapshot, as keys
}

// spaceToOpen returns the free bytes that opening for writing takes.
func (e *engine) spaceToOpen() uint64 {
	logged := e.db.Metrics().MemTable.Size
	if e.overlay != nil {
		logged += uint64(e.overlay.Recovered().Bytes)
	}
	return e.spaceToWriteOut(logged)
}

// spaceToWriteOut returns the free bytes for a table with that much data of the logs, and for a new list of files, which is no larger
// than the present one.
func (e *engine) spaceToWriteOut(logged uint64) uint64 {
	var list int64
	for _, name := range e.files("MANIFEST-") {
		if info, err := e.FS.Stat(name); err == nil {
			list = max(list, info.Size())
		}
	}
	return logged + lastBytes + uint64(list)
}

// hasSpaceToOpen removes the lists of files that Pebble does not use, if their space is needed. Pebble would do so only after it has written
// the next, and with long keys they can take a third of a small disk.
func (e *engine) hasSpaceToOpen() bool {
	enough := func() bool {
		free, _ := e.available()
		return free >= e.spaceToOpen()
	}
	if enough() {
		return true
	}
	described, err := pebble.Peek(e.dbDir(), e.FS)
	if err != nil || !described.Exists {
		return false
	}
	for _, name := range e.files("MANIFEST-") {
		if e.FS.PathBase(name) != e.FS.PathBase(described.ManifestFilename) {
			_ = e.FS.Remove(name) // if it stays, the store is read-only and says so
		}
	}
	return enough()
}

// sleepIfFull returns an engine for a verified directory that has no room to be opened, and otherwise nil. Data that must be migrated
// cannot be served as it is.
func (e *engine) sleepIfFull() store.Engine {
	if e.hasSpaceToOpen() || e.migration().Pending(e.format) {
		return nil
	}
	needs := e.spaceToOpen()
	e.Log.Error("the disk is full, and the store is read-only", "dir", e.Dir, "needed_bytes", needs)
	d := &dormant{engine: e, needs: needs, awake: make(chan struct{})}
	e.background.Go(d.awaitSpace)
	return d
}

func (d *dormant) awaitSpace() {
	for d.space.pause(spacePause) {
		// A waiting Lock would block the reads that a scan makes while it runs.
		if free, _ := d.available(); free < d.needs || !d.swap.TryLock() {
			continue
		}
		d.serving.Store(true)
		if err := d.wake(); err != nil {
			d.Fail(err)
		}
		close(d.awake)
		d.swap.Unlock()
		d.Log.Info("the store is writable", "dir", d.Dir)
		d.maintain()
		return
	}
}

// wake opens Pebble for writing. Nothing has been written, so new snapshots show what the old ones did.
func (d *dormant) wake() (err error) {
	for s := range d.snapshots.Range {
		err = errors.Join(err, s.(*dormantSnapshot).source.Close())
	}
	if err = errors.Join(err, d.openForWriting(true)); err != nil {
		return err
	}
	for s := range d.snapshots.Range {
		s.(*dormantSnapshot).source = d.engine.Snapshot()
	}
	return nil
}

func (d *dormant) isAwake() bool {
	select {
	case <-d.awake:
		return true
	default:
		return false
	}
}

// Apply waits until the engine is awake. It gets only what the broker writes without a request, such as retention.
func (d *dormant) Apply(batches []store.Batch, flush bool) error {
	for !d.isAwake() {
		if !d.space.pause(10 * time.Millisecond) {
			return errors.New("the disk is still full")
		}
	}
	return d.engine.Apply(batches, flush)
}

func (d *dormant) Exhausted() bool { return !d.isAwake() || d.engine.Exhausted() }
func (d *dormant) Rest() bool      { return d.isAwake() && d.engine.Rest() }

// Upgrade has nothing to do before the engine is awake: data that must be migrated never sleeps.
func (d *dormant) Upgrade() error {
	if !d.isAwake() {
		return nil
	}
	return d.engine.Upgrade()
}

func (d *dormant) Reclaim() {
	if d.isAwake() {
		d.engine.Reclaim()
	}
}

func (d *dormant) Shrink(family uint32, room int64) {
	if d.isAwake() {
		d.engine.Shrink(family, room)
	}
}

func (d *dormant) Stats() store.Stats {
	d.swap.RLock()
	defer d.swap.RUnlock()
	return d.engine.Stats()
}

func (d *dormant) Usage(family uint32) int64 {
	d.swap.RLock()
	defer d.swap.RUnlock()
	return d.engine.Usage(family)
}

func (d *dormant) Get(key []byte) ([]byte, bool, error) {
	d.swap.RLock()
	defer d.swap.RUnlock()
	return d.engine.Get(key)
}

func (d *dormant) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	d.swap.RLock()
	defer d.swap.RUnlock()
	return d.engine.Scan(low, high, reverse, yield)
}

func (d *dormant) Snapshot() store.Source {
	d.swap.RLock()
	defer d.swap.RUnlock()
	s := &dormantSnapshot{d, d.engine.Snapshot()}
	d.snapshots.Store(s, nil)
	return s
}

type dormantSnapshot struct {
	of     *dormant
	source store.Source
}

func (s *dormantSnapshot) Get(key []byte) ([]byte, bool, error) {
	s.of.swap.RLock()
	defer s.of.swap.RUnlock()
	return s.source.Get(key)
}

func (s *dormantSnapshot) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	s.of.swap.RLock()
	defer s.of.swap.RUnlock()
	return s.source.Scan(low, high, reverse, yield)
}

func (s *dormantSnapshot) Close() error {
	s.of.swap.RLock()
	defer s.of.swap.RUnlock()
	s.of.snapshots.Delete(s)
	return s.source.Close()
}
