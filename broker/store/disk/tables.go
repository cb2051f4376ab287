package disk

import (
	"cmp"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/overlay"
	"github.com/fitzwire/fitz/internal/processors"
)

// A directory in service is written through an overlay, and Pebble's own log is off. Pebble logs the writes itself
// while a restore or a salvage fills a directory, and in a cluster's node that starts with an older format, which an
// older program must be able to open. Pebble cannot switch while it is open.

// openOverlay reads the logs of a directory that will have an overlay. Pebble is open for reading, unless the directory
// is new.
func (e *engine) openOverlay(lastInTables uint64) (found overlay.Recovery, err error) {
	found.Last = lastInTables
	if e.Formats.Latest() < store.FirstFormatWithOverlay {
		return found, nil
	}
	if e.format < store.FirstFormatWithOverlay {
		if member, err := store.IsMember(e); err != nil || member {
			return found, err
		}
	}
	_, memtable := e.sizes()
	e.overlay, found, err = overlay.Open(overlay.Options{
		FS: e.guardedFS(memtable), Dir: e.dbDir(), Tables: tables{e}, GenerationBytes: int(memtable),
		RangeDelay: reclaimDelay, Stalled: func() { e.stalls.Add(1) }, Fail: e.Fail,
	}, lastInTables)
	e.Source = e.overlay
	return found, err
}

// startOverlay is called when Pebble is open for writing, and so has moved the content of its own logs to tables.
func (e *engine) startOverlay() error {
	for _, path := range e.files(".log") {
		if isPebbleLog(e.FS.PathBase(path)) {
			if err := e.db.Flush(); err != nil {
				return err
			}
			_ = e.FS.Remove(path) // Pebble may be faster. It would keep only a log without writes, which does no harm.
		}
	}
	return e.overlay.Start()
}

func isPebbleLog(name string) bool {
	number, found := strings.CutSuffix(name, ".log")
	return found && number != "" && strings.Trim(number, "0123456789") == ""
}

// writeOut begins to move all writes to table files, and returns a channel that is closed when they are there.
func (e *engine) writeOut() <-chan struct{} {
	if e.overlay != nil {
		return e.overlay.Drain()
	}
	flushed, err := e.db.AsyncFlush()
	if err != nil {
		e.Fail(err)
	}
	return flushed
}

// writeOutAtStop moves all writes to table files, so that a stopped directory does not depend on its logs (ST-19). A stop
// must not fail on a full disk, so there the writes stay in the logs, which are synced.
func (e *engine) writeOutAtStop() {
	var logged uint64
	if e.overlay != nil {
		logged = uint64(e.overlay.Undrained())
	} else {
		logged = e.db.Metrics().MemTable.Size
	}
	if logged == 0 {
		return
	}
	if free, _ := e.available(); free < e.spaceToWriteOut(logged) {
		e.Log.Warn("the disk is full, so the latest writes stay in the log", "dir", e.Dir)
		return
	}
	e.deferral.beginForGood()
	<-e.writeOut()
}

// tables implements overlay.Tables.
type tables struct{ e *engine }

func (t tables) Get(key []byte) ([]byte, bool, error) { return source{t.e.db}.Get(key) }

func (t tables) Snapshot() store.Source { return source{t.e.db.NewSnapshot()} }

func (t tables) Scanner(low, high []byte) (overlay.Scanner, error) {
	return source{t.e.db}.scanner(low, high)
}

func (t tables) BeginDrain(full bool) {
	// Deferred drains take space, and so does their larger compaction. Neither may come close to the reserve.
	free, total := t.e.Space()
	if full && free > store.Reserve(t.e.Limits, total)+reserveUnits*uint64(t.e.Limits.StorageMemtableBytes) {
		t.e.deferral.begin()
	} else {
		t.e.deferral.end()
	}
	processors.BeginWork()
	t.e.deleted.Store(0)
	t.e.meter.memtableCloses()
	t.e.meter.flushBegins()
}

// Commit passes a step as one batch. Pebble writes a large batch straight to table files, without its memtable.
func (t tables) Commit(step overlay.Step) error {
	const tallyRoom = 128 // with the header of the batch
	b := t.e.db.NewBatchWithSize(step.Bytes + tallyRoom)
	err := b.Merge(tallyKey, tally{step.Writes, step.Last}.encode(), nil)
	for op := range step.Ops {
		err = cmp.Or(err, addOp(b, &op))
	}
	if err != nil {
		return errors.Join(err, b.Close())
	}
	return commit(b, pebble.NoSync)
}

func (t tables) EndDrain() error {
	defer processors.EndWork()
	defer t.e.meter.flushEnds()
	defer t.e.deferral.noteDrained()
	return t.e.db.Flush()
}
