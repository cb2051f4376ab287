package store_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

// twins are an engine with an overlay and one in which Pebble logs the writes. Both get the same operations.
type twins struct {
	testing.TB
	*rand.Rand
	files     [2]*vfs.MemFS
	engines   [2]store.Engine
	snapshots [][2]store.Source
}

func (w *twins) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *twins) open() {
	w.engines[0] = must(disk.Open(directory(w.files[0])))
	w.engines[1] = must(disk.Open(withFormats(w.files[1], store.Formats()[:store.FirstFormatWithOverlay-1])))
}

func (w *twins) close() {
	for len(w.snapshots) > 0 {
		w.closeSnapshot()
	}
	for _, e := range w.engines {
		w.check(e.Close())
	}
}

func (w *twins) closeSnapshot() {
	i := w.IntN(len(w.snapshots))
	for _, s := range w.snapshots[i] {
		w.check(s.Close())
	}
	w.snapshots = slices.Delete(w.snapshots, i, i+1)
}

const twinKeys = 600

// orderedKeys have numbers, long common prefixes, trailing zeros, routes of their own, or no route at all.
var orderedKeys = sync.OnceValue(func() (keys [][]byte) {
	for n := range twinKeys / 5 {
		keys = append(keys,
			store.KVRows.At(1, "r/a/1", uint64(n)),
			store.KVRows.Key(1, "r/a/2", fmt.Append(nil, "customer/name/", n)),
			store.KVRows.Key(1, "r/a/3", append(bytes.Repeat([]byte{1}, n/20), make([]byte, n%20)...)),
			store.KVRows.Key(2, fmt.Sprint(n), nil),
			bytes.TrimRight(store.KVRows.Key(2, fmt.Sprint(n), nil), "\x00"))
	}
	slices.SortFunc(keys, bytes.Compare)
	return append(keys, []byte{byte(store.KVRows), 1})
})

func twinKey(n int) []byte { return orderedKeys()[min(n, twinKeys)] }

func (w *twins) span() (low, high []byte) {
	first := w.IntN(twinKeys)
	return twinKey(first), twinKey(first + 1 + w.IntN(1<<w.IntN(10)))
}

func (w *twins) batch() (b store.Batch) {
	first, count := w.IntN(twinKeys), 1+w.IntN(1<<w.IntN(7))
	kind := w.IntN(8)
	if kind == 0 {
		b.DeleteRange(w.span())
		return b
	}
	for n := first; n < first+count; n++ {
		if kind < 3 {
			b.DeleteSized(twinKey(n), w.IntN(2)*100)
		} else {
			b.Set(twinKey(n), bytes.Repeat([]byte{byte(w.Uint32())}, w.IntN(1<<w.IntN(11))))
		}
	}
	return b
}

func (w *twins) compare(sources [2]store.Source, low, high []byte, limit int) {
	reverse := w.IntN(2) == 0
	var got [2][]string
	for i, s := range sources {
		value, found, err := s.Get(low)
		w.check(err)
		got[i] = []string{fmt.Sprint(found) + string(value)}
		w.check(s.Scan(low, high, reverse, func(key, value []byte) bool {
			got[i] = append(got[i], string(key)+string(value))
			return len(got[i]) <= limit
		}))
	}
	if !slices.Equal(got[0], got[1]) {
		w.Fatalf("%q to %q, reverse %t:\n%.24q, want\n%.24q", low, high, reverse, got[0], got[1])
	}
}

// reopen stops both engines, in order or by a power cut.
func (w *twins) reopen() {
	for i, e := range w.engines {
		if w.IntN(2) == 0 {
			w.check(e.Apply(nil, true))
			w.files[i] = clone(w.files[i], w.IntN(101))
		}
	}
	w.close()
	checked := must(disk.Check(directory(w.files[0])))
	direct := must(disk.Check(directory(w.files[1])))
	w.compare([2]store.Source{checked, direct}, []byte{1}, []byte{0xff}, 2*twinKeys)
	w.check(checked.Close())
	w.check(direct.Close())
	w.open()
}

func (w *twins) step(withSnapshots bool) {
	sources := [2]store.Source{w.engines[0], w.engines[1]}
	switch n := w.IntN(300); {
	case n == 0:
		w.reopen()
	case n < 12 && withSnapshots:
		w.snapshots = append(w.snapshots, [2]store.Source{w.engines[0].Snapshot(), w.engines[1].Snapshot()})
	case n < 22 && len(w.snapshots) > 0:
		w.closeSnapshot()
	case n < 150:
		batches, sync := []store.Batch{w.batch(), w.batch()}, w.IntN(4) == 0
		for _, e := range w.engines {
			w.check(e.Apply(batches, sync))
		}
	default:
		if n < 220 && len(w.snapshots) > 0 {
			sources = w.snapshots[w.IntN(len(w.snapshots))]
		}
		low, high := w.span()
		w.compare(sources, low, high, 1<<w.IntN(10))
	}
}

//fitz:tier bulky
func TestOverlayReadsLikePebbleAlone(t *testing.T) {
	eachSeed(t, func(tb testing.TB, seed uint64) {
		w := &twins{TB: tb, Rand: rand.New(rand.NewPCG(seed, 0)), files: [2]*vfs.MemFS{vfs.NewCrashableMem(), vfs.NewCrashableMem()}}
		w.open()
		defer w.close()
		for range 300 {
			w.step(seed%3 > 0)
		}
		w.reopen()
	})
}

// Each write moves a window of keys on by one. A read that mixed two moments would see more or fewer.
func TestReadsBesideDrainsSeeOneMoment(t *testing.T) {
	const window, writes = 20, 2000
	e := must(disk.Open(directory(vfs.NewMem())))
	defer e.Close()
	var written atomic.Uint64
	expectWindow := func(s store.Source, least uint64) {
		var keys []uint64
		err := s.Scan(keyOf(0), keyOf(writes+1), false, func(key, _ []byte) bool {
			n, _ := store.Split(key).Number()
			keys = append(keys, n)
			return true
		})
		if least >= window && (err != nil || len(keys) != window || keys[window-1] != keys[0]+window-1 || keys[window-1] < least) {
			t.Errorf("after write %d: %v, %v", least, keys, err)
		}
	}
	var readers sync.WaitGroup
	readers.Go(func() {
		for n := written.Load(); n < writes && !t.Failed(); n = written.Load() {
			s := e.Snapshot()
			expectWindow(e, n)
			expectWindow(s, n)
			_ = s.Close()
		}
	})
	for n := uint64(1); n <= writes; n++ {
		batch := store.Batch{{Key: keyOf(n), Value: make([]byte, 1000)}}
		batch.Delete(keyOf(n - min(n, window)))
		apply(t, e, batch)
		written.Store(n)
	}
	readers.Wait()
}

// ST-07: after a power cut, the file VERSION may know of no write. The log itself then shows that a corrupt record was synced.
func TestCorruptRecordIsFoundWithAnOldVersionFile(t *testing.T) {
	live := vfs.NewCrashableMem()
	e := must(disk.Open(directory(live)))
	defer e.Close()
	for n := range uint64(3) {
		write(t, e, n, noise(n, 300))
	}
	files := clone(live, 0)
	flipIn(t, files, ".log", noise(1, 300))
	_, err := disk.Open(directory(files))
	expectRefused(t, err, logs(contents(files))[0], "writes are missing", "restore a backup")
}

func TestRestartsLeaveNoLogOfPebble(t *testing.T) {
	files := vfs.NewCrashableMem()
	for n := range uint64(4) {
		o := directory(files)
		if n == 0 {
			o.Formats = store.Formats()[:store.FirstFormatWithOverlay-1]
		}
		e := must(disk.Open(o))
		write(t, e, n, []byte("value"))
		files = clone(files, 0)
		if found := must(readAll(e)); len(found) != int(n)+1 {
			t.Fatalf("start %d has %d pairs", n+1, len(found))
		}
	}
	names := slices.DeleteFunc(must(files.List("data/db")), func(name string) bool { return path.Ext(name) != ".log" })
	if len(names) != 1 {
		t.Errorf("the logs are %v", names)
	}
}

// ST-12: the first start on a crashed directory whose writes are in Pebble's log survives a power cut at any moment.
// Until the directory has the new format, the older program opens it too.
func TestPowerCutWhileADirectoryGetsItsOverlay(t *testing.T) {
	older, old := store.Formats()[:store.FirstFormatWithOverlay-1], vfs.NewCrashableMem()
	e := must(disk.Open(withFormats(old, older)))
	write(t, e, 1, []byte("value"))
	files, want := clone(old, 0), must(readAll(e))
	var mu sync.Mutex
	var survivors []*vfs.MemFS
	must(readAll(must(disk.Open(directory(storetest.Watch(files, func(errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		survivors = append(survivors, clone(files, 0), clone(files, 50))
		return nil
	}))))))
	for _, survivor := range survivors {
		if strings.HasPrefix(contents(survivor)["data/VERSION"], fmt.Sprintln("fitz data", older.Latest())) {
			expectRows(t, disk.Open, withFormats(clone(survivor, 100), older), want)
		}
		expectRows(t, disk.Open, directory(survivor), want)
	}
}

// ST-07: after one copy of a directory is copied over another, nothing tells whose log is the right one.
func TestLogOfAnotherCopyIsRejected(t *testing.T) {
	whole, _ := filled(t)
	copies := []*vfs.MemFS{clone(whole, 100), clone(whole, 100)}
	for i, files := range copies {
		e := must(disk.Open(directory(files)))
		write(t, e, 1, []byte{byte(i)})
		must(readAll(e))
	}
	other := contents(copies[1])
	replace(copies[0], logs(other)[0], other[logs(other)[0]])
	_, err := disk.Open(directory(copies[0]))
	expectRefused(t, err, logs(other)[0], "the same write")
	if _, lost := salvaged(t, copies[0], false); !strings.Contains(lost, "the same write") {
		t.Errorf("the salvage lists %q", lost)
	}
}
