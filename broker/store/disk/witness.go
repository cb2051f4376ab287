package disk

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
)

// Pebble takes damage near the end of its log or of its list of files for a write that a crash has torn, and opens without what follows.
// ST-07 forbids that. So every write is counted in the data, which shows a hole, and the number of flushed writes is noted beside the data,
// which shows a missing end.

// witness is the file VERSION. It is overwritten after each fsync of the log, within one sector, and synced in the background, so that
// no write waits for two fsyncs. A power cut can leave the number of a second earlier, never a newer one (ST-18).
type witness struct {
	vfs.File
	unsynced atomic.Bool
}

// witnessSyncEvery is the time between two fsyncs of a witness that changes.
const witnessSyncEvery = time.Second

func witnessText(format int, flushed uint64) []byte {
	text := fmt.Appendf(nil, "fitz data %d\nflushed %020d\n", format, flushed)
	return fmt.Appendf(text, "crc32 %08x\n", crc32.ChecksumIEEE(text))
}

func (w *witness) write(format int, flushed uint64) error {
	_, err := w.WriteAt(witnessText(format, flushed), 0)
	w.unsynced.Store(true)
	return err
}

// sync makes the last write durable. It may run alongside the next one.
func (w *witness) sync() error {
	if !w.unsynced.Swap(false) {
		return nil
	}
	return w.SyncData()
}

// keepWitnessSynced runs until the engine closes.
func (e *engine) keepWitnessSynced() {
	ticker := time.NewTicker(cmp.Or(e.MaintainEvery, witnessSyncEvery))
	defer ticker.Stop()
	for {
		select {
		case <-e.closing:
			return
		case <-ticker.C:
		}
		if err := e.syncWitness(); err != nil {
			e.Fail(err)
		}
	}
}

func (e *engine) syncWitness() error {
	e.replacingWitness.Lock()
	defer e.replacingWitness.Unlock()
	if e.witness == nil { // its replacement has failed
		return nil
	}
	return e.witness.sync()
}

// FormatError says that the data has a format that this program does not know.
type FormatError struct{ Found, Latest int }

func (e *FormatError) Error() string {
	return fmt.Sprintf("the data has format %d, and this fitzd reads format %d; run the fitzd that wrote it, or restore a backup", e.Found, e.Latest)
}

// readWitness sets e.format. It rejects a format that this program does not know (ST-09).
func (e *engine) readWitness() (flushed uint64, err error) {
	name, latest := e.witnessFile(), e.Formats.Latest()
	f, err := e.FS.Open(name)
	if err != nil {
		return 0, refused(err)
	}
	text, err := io.ReadAll(io.LimitReader(f, 1<<10))
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, refused(err)
	}
	version := latest
	_, _ = fmt.Sscanf(string(text), "fitz data %d\nflushed %d\n", &version, &flushed) // the comparison below finds what fails
	switch {
	case version < 1 || version > latest:
		return 0, fmt.Errorf("%s: %w", name, &FormatError{Found: version, Latest: latest})
	case string(text) != string(witnessText(version, flushed)):
		return 0, damaged(name, errors.New("wrong checksum"))
	}
	e.format = version
	return flushed, nil
}

// createWitness makes the file appear whole.
func (e *engine) createWitness() error {
	files, name := e.FS, e.witnessFile()
	f, err := files.Create(name+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(witnessText(e.format, e.writes))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return errors.Join(files.Rename(name+".new", name), syncDir(files, files.PathDir(name)))
}

func (e *engine) openWitness() error {
	f, err := e.FS.OpenReadWrite(e.witnessFile(), vfs.WriteCategoryUnspecified)
	if err == nil {
		e.witness = &witness{File: f}
	}
	return err
}

func syncDir(files vfs.FS, name string) error {
	dir, err := files.OpenDir(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

var tallyKey = []byte{0}

// tally is how many writes are present, and the number of the last. It implements pebble.ValueMerger.
type tally struct{ count, last uint64 }

func (t tally) encode() []byte { return store.AppendNumbers(nil, t.count, t.last) }

func (t *tally) MergeNewer(value []byte) error {
	var other tally
	if _, ok := store.ReadNumbers(value, &other.count, &other.last); !ok {
		return store.Damage(tallyKey)
	}
	t.count, t.last = t.count+other.count, max(t.last, other.last)
	return nil
}

func (t *tally) MergeOlder(value []byte) error { return t.MergeNewer(value) }

func (t *tally) Finish(bool) ([]byte, io.Closer, error) { return t.encode(), nil, nil }

var merger = &pebble.Merger{Name: "fitz.tally", Merge: func(_, value []byte) (pebble.ValueMerger, error) {
	t := &tally{}
	return t, t.MergeNewer(value)
}}
