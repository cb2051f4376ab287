package store_test

import (
	"fmt"
	"maps"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

func corruptManifests(files vfs.FS) {
	for name, content := range contents(files) {
		if strings.Contains(name, "MANIFEST-") {
			flipped := []byte(content)
			flipped[20] ^= 1
			replace(files, name, string(flipped))
		}
	}
}

// ST-16: the first table of a drain claims all of its writes, even if a crash has kept the others from being written.
func TestSalvageRepeatsALogThatIsPartlyInTables(t *testing.T) {
	for name, formats := range map[string]store.History{
		"overlay": store.Formats(), "Pebble's log": store.Formats()[:store.FirstFormatWithOverlay-1],
	} {
		t.Run(name, func(t *testing.T) {
			live := vfs.NewCrashableMem()
			var tables atomic.Int64
			var cut atomic.Pointer[vfs.MemFS]
			o := withFormats(storetest.Watch(live, func(op errorfs.Op) error {
				if op.Kind == errorfs.OpCreate && path.Ext(op.Path) == ".sst" && tables.Add(1) == 2 {
					cut.Store(clone(live, 100))
				}
				return nil
			}), formats)
			e := must(disk.Open(o))
			defer e.Close()
			var commit store.Batch
			want := pairs{}
			for n := range uint64(100) {
				commit.Set(keyOf(n), noise(n, 30_000))
				want[string(keyOf(n))] = string(commit[n].Value)
			}
			if err := e.Apply([]store.Batch{commit}, true); err != nil {
				t.Fatal(err)
			}
			await(t, "the second table", func() bool { return cut.Load() != nil })
			files := cut.Load()
			if size := tableBytes(files); size == 0 || size > 2_900_000 {
				t.Fatalf("the tables have %d bytes, which is not a part of the commit", size)
			}
			corruptManifests(files)
			if got, lost := salvaged(t, files, false); !maps.Equal(got, want) || strings.Contains(lost, "in the logs") {
				t.Errorf("the copy has %d of %d pairs; lost: %s", len(got), len(want), lost)
			}
		})
	}
}

// logged is a killed directory with two logs. The tables have the first, with the writes 1 to 5.
type logged struct {
	files  *vfs.MemFS
	want   pairs
	values [9][]byte // by write
}

// twoLogs sets the keys 1 and 2 in the writes 1 and 2. Write 3 overwrites the one and deletes the other. The writes
// 4 to 8 set keys of their own, and the last two also the key 0.
func twoLogs(t *testing.T) logged {
	live, l := vfs.NewCrashableMem(), logged{}
	written := make(chan struct{})
	e := must(disk.Open(directory(storetest.Watch(live, func(op errorfs.Op) error {
		if path.Ext(op.Path) == ".sst" { // the next write would otherwise reuse the drained log
			<-written
		}
		return nil
	}))))
	for n := uint64(1); n <= 8; n++ {
		l.values[n] = noise(n, 300)
		batch := store.Batch{{Key: keyOf(n), Value: l.values[n]}}
		switch n {
		case 1: // this value fills the tables' first block, which has their count of writes
			l.values[0] = noise(0, 8000)
			batch.Set(store.KVPairs.At(1, "r/a/a", 0), l.values[0])
		case 3:
			batch = store.Batch{{Key: keyOf(1), Value: l.values[n]}, {Verb: store.Delete, Key: keyOf(2)}}
		case 5:
			batch[0].Value = noise(n, 70_000) // which fills the log
		case 7, 8:
			batch.Set(keyOf(0), fmt.Append(nil, n))
		}
		if err := e.Apply([]store.Batch{batch}, true); err != nil {
			t.Fatal(err)
		}
	}
	close(written)
	await(t, "the drain", func() bool { return !e.Rest() })
	l.files = clone(live, 100)
	l.want = must(readAll(e))
	if names := logs(contents(l.files)); len(names) != 2 {
		t.Fatalf("the logs are %v", names)
	}
	return l
}

// ST-16: no value that a lost write has replaced in the tables comes back, a commit is copied whole or not at all,
// and each write that may be missing is listed.
func TestSalvageOfLogs(t *testing.T) {
	l := twoLogs(t)
	names := logs(contents(l.files))
	corrupt := func(kind string, write int) func(vfs.FS) {
		return func(files vfs.FS) { flipIn(t, files, kind, l.values[write]) }
	}
	remove := func(name string) func(vfs.FS) { return func(files vfs.FS) { _ = files.Remove(name) } }
	cutBefore := func(write int) func(vfs.FS) {
		return func(files vfs.FS) {
			content := contents(files)[names[0]]
			replace(files, names[0], content[:strings.Index(content, string(l.values[write]))])
		}
	}
	noWitness := remove("data/VERSION")
	for name, c := range map[string]struct {
		faults  []func(vfs.FS)
		missing []uint64 // keys
		shared  string   // the value of the key 0, unless it is "8"
		lists   []string // one for each line
	}{
		"intact":                   {},
		"a record in the tables":   {faults: faults(corrupt(".log", 3))},
		"the end of a drained log": {faults: faults(cutBefore(3))},
		"a drained log":            {faults: faults(remove(names[0]))},
		"the list of files":        {faults: faults(corruptManifests), lists: []string{"list of files"}},
		"that and a drained record": {
			faults: faults(corruptManifests, corrupt(".log", 3)), lists: []string{"list of files", "writes 3 to 3"},
		},
		"a block that the log has": {faults: faults(corrupt(".sst", 4)), lists: []string{".sst: its changes"}},
		"a record in the middle":   {faults: faults(corrupt(".log", 7)), missing: []uint64{7}, lists: []string{"writes 7 to 7"}},
		"the count and the next log's first record": {
			faults: faults(corrupt(".sst", 0), corrupt(".log", 6)), missing: []uint64{6},
			lists: []string{".sst: its changes", "writes 6 to 6"},
		},
		"the last record, of which no other file knows": {
			faults: faults(corrupt(".log", 8), noWitness), missing: []uint64{8}, shared: "7",
			lists: []string{"VERSION", "writes 8 to 8"},
		},
		"the last log": {
			faults: faults(remove(names[1])), missing: []uint64{0, 6, 7, 8}, lists: []string{"writes 6 to 8"},
		},
	} {
		files, want := clone(l.files, 100), maps.Clone(l.want)
		for _, fault := range c.faults {
			fault(files)
		}
		for _, n := range c.missing {
			delete(want, string(keyOf(n)))
		}
		if c.shared != "" {
			want[string(keyOf(0))] = c.shared
		}
		got, lost := salvaged(t, files, false)
		right := maps.Equal(got, want) && strings.Count(lost, "\n") == len(c.lists)
		for _, line := range c.lists {
			right = right && strings.Contains(lost, line)
		}
		if !right {
			t.Errorf("%s: the copy has %d of %d pairs, equal: %t; lost: %s", name, len(got), len(want), maps.Equal(got, want), lost)
		}
	}
}

func faults(all ...func(vfs.FS)) []func(vfs.FS) { return all }

// ST-16: a value in front of a lost write is outdated if the lost block has that write.
func TestSalvageListsAValueInFrontOfALostWrite(t *testing.T) {
	l := twoLogs(t)
	flipIn(t, l.files, ".sst", l.values[3])
	flipIn(t, l.files, ".log", l.values[3])
	for keepOlder, want := range map[bool]string{false: "", true: string(l.values[1])} {
		got, lost := salvaged(t, clone(l.files, 100), keepOlder)
		if value := got[string(keyOf(1))]; value != want || !strings.Contains(lost, store.Describe(keyOf(1))+" may have changed") {
			t.Errorf("keepOlder %t: the key has %d bytes; lost: %s", keepOlder, len(value), lost)
		}
	}
}
