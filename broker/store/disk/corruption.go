package disk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// A read that finds a bad block returns an error, and that is all (ST-13). A compaction that finds one is harder: Pebble would pick it again
// at once and forever if the table is in level 0, compact nothing else, and in the end stall all writes. So that compaction is parked until
// the engine closes. Its tables count as being compacted, and Pebble works around them.

// watch has what work in the background has found.
type watch struct {
	parked atomic.Int64 // compactions

	mu     sync.Mutex
	report func(*store.Corruption)
	early  *store.Corruption // found before OnCorruption
}

func (e *engine) OnCorruption(report func(*store.Corruption)) {
	e.watch.mu.Lock()
	defer e.watch.mu.Unlock()
	e.watch.report = report
	if e.watch.early != nil {
		report(e.watch.early)
	}
}

func (w *watch) found(c *store.Corruption) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.report == nil {
		w.early = c
	} else {
		w.report(c)
	}
}

// calledBy reports whether this goroutine is in a method of pebble.DB. Pebble's events do not say what was reading.
func calledBy(method string) bool {
	return strings.Contains(string(debug.Stack()), ".(*DB)."+method+"(")
}

// dataCorruption is called by the goroutine that has read a bad block, without a lock of Pebble.
func (e *engine) dataCorruption(info pebble.DataCorruptionInfo) {
	if !calledBy("compactAndWrite") {
		return
	}
	e.watch.found(corruption(info.Path, info.Details))
	if e.writable.Load() { // pebble.Open waits for the compactions that it starts
		e.watch.parked.Add(1)
		<-e.closing
	}
}

// compactions returns how many compactions may run at once.
func (e *engine) compactions() (least, most int) {
	n := 1 + int(e.watch.parked.Load())
	return n, n
}

// parkedPatience is the time between two looks at a manual compaction while another is parked.
const parkedPatience = 250 * time.Millisecond

// compact runs a manual compaction. If that is parked or needs the tables of a parked one, it would never return, and would hold up
// every later one. So it is abandoned when Pebble has done nothing between two looks. Pebble reports a failure as a background error
// too, which is where it is handled.
func (e *engine) compact(ctx context.Context, r keyRange) {
	e.deferral.end()
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	returned := make(chan error, 1)
	go func() { returned <- e.db.Compact(ctx, r.low, r.high, true) }()
	ticker := time.NewTicker(parkedPatience)
	defer ticker.Stop()
	const busy = -1
	for idleAt := int64(busy); ; { // the number of finished compactions at the last look
		select {
		case <-returned:
			return
		case <-ticker.C:
		}
		parked := e.watch.parked.Load()
		if parked == 0 {
			continue
		}
		switch m := e.db.Metrics(); {
		case m.Flush.NumInProgress > 0 || m.Compact.NumInProgress > parked:
			idleAt = busy
		case m.Compact.Count == idleAt:
			abandon()
		default:
			idleAt = m.Compact.Count
		}
	}
}

// statsPause is the time between Pebble's attempts to read the statistics of a corrupt table, which it would repeat without one.
const statsPause = 10 * time.Second

func (e *engine) backgroundError(err error) {
	switch {
	case pebble.IsCorruptionError(err) && calledBy("collectTableStats"):
		e.watch.found(corruption(e.dbDir(), err))
		select {
		case <-e.closing:
		case <-time.After(statsPause):
		}
	case filestore.IsFull(err): // a compaction, which Pebble repeats
	case pebble.ExtractDataCorruptionInfo(err) == nil: // others have been through dataCorruption
		e.Fail(err)
	}
}

// corruption describes an error of Pebble, in the file that it names or else in the given one.
func corruption(file string, cause error) *store.Corruption {
	if info := pebble.ExtractDataCorruptionInfo(cause); info != nil {
		file, cause = info.Path, info.Details
	}
	what := strings.ReplaceAll(cause.Error(), "; "+store.Remedy, "")
	return &store.Corruption{File: file, What: strings.Join(strings.Fields(what), " ")}
}

// readError returns the error of a read as the store expects it.
func readError(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		return corruption("a table file", err)
	}
	return err
}

// damaged returns the error of a file that is not as it was written. One that may not be read can be whole, and needs no backup.
func damaged(file string, cause error) error {
	if errors.As(cause, new(*fs.PathError)) && !errors.Is(cause, fs.ErrNotExist) && !filestore.IsBadBlock(cause) {
		return refused(cause)
	}
	return corruption(file, cause)
}

// Open lets Pebble treat a table's unreadable block like one with a wrong checksum.
func (g guarded) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, options...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return readTable{f}, nil
}

type readTable struct{ vfs.File }

func (f readTable) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if n < len(p) && (filestore.IsBadBlock(err) || errors.Is(err, io.EOF)) {
		err = fmt.Errorf("%w: %v", pebble.ErrCorruption, err)
	}
	return n, err
}
