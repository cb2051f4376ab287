package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

// salvaged returns the pairs of a salvage of the directory "data", and its list of losses.
func salvaged(tb testing.TB, files vfs.FS, keepOlder bool) (pairs, string) {
	tb.Helper()
	before, o := contents(files), directory(files)
	o.Dir = "new"
	var lost strings.Builder
	s := disk.Salvage{From: "data", KeepOlder: keepOlder, Lost: func(line string) { fmt.Fprintln(&lost, line) }}
	if err := s.Run(o); err != nil {
		tb.Fatal(err)
	}
	if !maps.Equal(contents(files), before) {
		tb.Fatal("the salvage has changed its source")
	}
	if names := slices.DeleteFunc(must(files.List("new")), func(name string) bool { return name == "attachments" }); len(names) != 2 {
		tb.Fatalf("the copy has %v", names)
	}
	return must(readAll(must(disk.Check(o)))), lost.String()
}

// Reading the source takes most of a salvage's time. A copy that is abandoned then must not start as an empty broker.
func TestStartRejectsASalvageThatWasInterruptedWhileReading(t *testing.T) {
	files, _, _ := rewrite(t)
	var survivor atomic.Pointer[vfs.MemFS]
	o := directory(storetest.Watch(files, func(op errorfs.Op) error {
		if strings.Contains(op.Path, "salvage.tmp") { // where it collects what it reads
			survivor.CompareAndSwap(nil, clone(files, 0))
		}
		return nil
	}))
	o.Dir = "new"
	if err := (disk.Salvage{From: "data", Lost: func(string) {}}).Run(o); err != nil {
		t.Fatal(err)
	}
	o.FS = survivor.Load()
	e, err := disk.Open(o)
	if err == nil {
		t.Fatalf("it starts with %d pairs", len(must(readAll(e))))
	}
	expectRefused(t, err, "new/VERSION", "an interrupted restore or salvage")
}

// rewritten returns a directory whose keys were set, overwritten and deleted across several tables and a log, and its pairs.
// All of its tables are live. Pebble sometimes keeps a compaction's inputs, and without the list of files a salvage
// cannot tell those from the others.
func rewritten(t *testing.T) (files *vfs.MemFS, all pairs) {
	await(t, "a directory without obsolete tables", func() bool {
		var live uint64
		files, all, live = rewrite(t)
		tables := slices.DeleteFunc(must(files.List("data/db")), func(name string) bool { return path.Ext(name) != ".sst" })
		return uint64(len(tables)) == live
	})
	return files, all
}

// rewrite makes a directory for rewritten, and also returns the number of its live tables.
func rewrite(t *testing.T) (files *vfs.MemFS, all pairs, live uint64) {
	files, all = vfs.NewCrashableMem(), pairs{}
	random := rand.New(rand.NewPCG(1, 0))
	for life := range uint64(3) {
		e := must(disk.Open(directory(files)))
		for i := range uint64(150) {
			var batch store.Batch
			switch n := random.Uint64N(150); random.IntN(20) {
			case 0:
				batch.DeleteRange(keyOf(n), keyOf(n+3))
				maps.DeleteFunc(all, func(key, _ string) bool { return string(keyOf(n)) <= key && key < string(keyOf(n+3)) })
			case 1, 2:
				batch.DeleteSized(keyOf(n), 300)
				delete(all, string(keyOf(n)))
			default:
				batch.Set(keyOf(n), noise(life*150+i, 300))
				all[string(keyOf(n))] = string(batch[0].Value)
			}
			apply(t, e, batch)
		}
		await(t, "the background work", func() bool { return !e.Rest() })
		live = e.Stats().Files - 1 // the other one is the log
		files = killed(t, e, files)
	}
	return files, all, live
}

// ST-16: whatever happens to whichever file, the copy differs from the data only if a loss is listed. A loss in a table never brings back
// an older value.
//
//fitz:tier bulky
func TestSalvageOfAnyFile(t *testing.T) {
	whole, want := rewritten(t)
	if got, lost := salvaged(t, clone(whole, 100), false); !maps.Equal(got, want) || lost != "" {
		t.Fatalf("an intact directory gives %d of %d pairs, and lists %s", len(got), len(want), lost)
	}
	random := rand.New(rand.NewPCG(2, 0))
	before := contents(whole)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		content := before[name]
		damaged := []string{"", content[:len(unpadded(content))/2]}
		for range 6 {
			flipped := []byte(content)
			flipped[len("fitz data 0")+random.IntN(len(unpadded(content))-len("fitz data 0"))] ^= 1 << random.IntN(8)
			damaged = append(damaged, string(flipped))
		}
		for i, left := range damaged {
			files := clone(whole, 100)
			if replace(files, name, left); i == 0 {
				_ = files.Remove(name)
			}
			got, lost := salvaged(t, files, false)
			switch kind := path.Ext(name); {
			case kind != ".sst" && kind != ".log" && !maps.Equal(got, want), lost == "" && !maps.Equal(got, want):
				t.Errorf("%s, case %d: %d of %d pairs; lost: %s", name, i, len(got), len(want), lost)
			case kind == ".sst":
				for key, value := range got {
					if value != want[key] {
						t.Errorf("%s, case %d: %q is outdated; lost: %s", name, i, key, lost)
					}
				}
			}
		}
	}
}

// flipIn flips a bit of some bytes in the one file of a kind that has them.
func flipIn(t *testing.T, files vfs.FS, kind string, marked []byte) {
	t.Helper()
	found := false
	for name, content := range contents(files) { // in all, because one may be the input of a finished compaction
		if at := strings.Index(content, string(marked[100:116])); at >= 0 && path.Ext(name) == kind {
			flipped := []byte(content)
			flipped[at] ^= 1
			replace(files, name, string(flipped))
			found = true
		}
	}
	if !found {
		t.Fatalf("no %s file has the value", kind)
	}
}

// ST-16: one bad block costs only its own keys, and one bad write of a log only that write.
func TestSalvageLosesOnlyTheBadPart(t *testing.T) {
	whole, want := filled(t)
	for kind, c := range map[string]struct {
		pair     uint64
		most     int
		mentions string
	}{".sst": {15, 14, `.sst: its changes from (tenant 1, "kv://r/a/k" key`}, ".log": {25, 1, "writes 26 to 26"}} {
		files := clone(whole, 100)
		flipIn(t, files, kind, []byte(want[string(keyOf(c.pair))]))
		got, lost := salvaged(t, files, false)
		if missing := len(want) - len(got); missing < 1 || missing > c.most || got[string(keyOf(c.pair))] != "" || !strings.Contains(lost, c.mentions) {
			t.Errorf("%s: %d pairs are missing; lost: %s", kind, missing, lost)
		}
	}
}

// ST-16: a value that the bad block has replaced is copied only on request, and is listed either way.
func TestSalvageOfAnOverwrittenKey(t *testing.T) {
	live, older, newer := vfs.NewCrashableMem(), noise(1, 300), noise(2, 300)
	for _, value := range [][]byte{older, newer} {
		e := must(disk.Open(directory(live)))
		write(t, e, 1, value)
		live = killed(t, e, live)
	}
	// Each start turns the log into a table. The table after that would merge the two, and drop the older value.
	var tables atomic.Int64
	var unmerged atomic.Pointer[vfs.MemFS]
	watched := storetest.Watch(live, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && path.Ext(op.Path) == ".sst" && tables.Add(1) == 2 {
			unmerged.Store(clone(live, 100))
		}
		return nil
	})
	defer must(disk.Open(directory(watched))).Close()
	await(t, "the compaction", func() bool { return unmerged.Load() != nil })
	for keepOlder, want := range map[bool]string{false: "", true: string(older)} {
		files := clone(unmerged.Load(), 100)
		for _, name := range logs(contents(files)) { // the start is about to remove it, and it has the newer value too
			_ = files.Remove(name)
		}
		flipIn(t, files, ".sst", newer)
		got, lost := salvaged(t, files, keepOlder)
		if value := got[string(keyOf(1))]; value != want || !strings.Contains(lost, "may have changed") {
			t.Errorf("keepOlder %t: the key has %d bytes; lost: %s", keepOlder, len(value), lost)
		}
	}
}

// ST-16: a cluster's node may have acknowledged changes only in its Raft log, which the copy does not get.
func TestSalvageOfANodeListsItsLog(t *testing.T) {
	files := vfs.NewMem()
	e := must(disk.Open(directory(files)))
	apply(t, e, store.Batch{{Key: store.MemberKey()}})
	must(readAll(e))
	if _, lost := salvaged(t, files, false); !strings.Contains(lost, "cluster init --recover") {
		t.Errorf("the salvage lists %q", lost)
	}
}

// ST-16: when the tables' count of writes is lost, the writes before the logs are still in the tables.
func TestSalvageWithoutTheCountListsNoWrites(t *testing.T) {
	files, want := filled(t)
	e := must(disk.Open(directory(files)))
	write(t, e, 99, []byte("value"))
	await(t, "the compaction", func() bool { return !e.Rest() })
	must(readAll(e))
	flipIn(t, files, ".sst", []byte(want[string(keyOf(0))]))
	if _, lost := salvaged(t, files, false); lost == "" || strings.Contains(lost, "in the logs") {
		t.Errorf("the salvage lists %q", lost)
	}
}
