package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// The engine of package disk is tested here, where Pebble is linked already.

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func directory(files vfs.FS) disk.Options {
	limits := bounds.Default()
	limits.StorageMemtableBytes = 1 << 16
	return disk.Options{Dir: "data", Limits: &limits, FS: storetest.WindowsRules(files), Fail: func(err error) { panic(err) }}
}

// clone returns the files as a power cut leaves them that keeps that part of what is not flushed.
func clone(files *vfs.MemFS, percent int) *vfs.MemFS {
	return files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(0, 0))})
}

// killed returns the files as the kill of an idle engine leaves them, with its latest writes only in the log.
func killed(t *testing.T, e store.Engine, files *vfs.MemFS) *vfs.MemFS {
	t.Helper()
	await(t, "the background work", func() bool { return !e.Rest() })
	survivor := clone(files, 100)
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	return survivor
}

// filled returns a directory with table files and a log, in which every write is flushed, and its pairs.
func filled(t *testing.T) (*vfs.MemFS, pairs) {
	files, all, random := vfs.NewCrashableMem(), pairs{}, rand.NewChaCha8([32]byte{})
	for range 2 {
		e := must(disk.Open(directory(files)))
		for range 20 {
			n, value := uint64(len(all)), make([]byte, 300)
			_, _ = random.Read(value) // it never fails
			write(t, e, n, value)
			all[string(keyOf(n))] = string(value)
		}
		files = killed(t, e, files)
	}
	return files, all
}

func readAll(e store.Engine) (pairs, error) {
	all := pairs{}
	err := e.Scan([]byte{1}, []byte{0xff}, false, func(key, value []byte) bool {
		all[string(key)] = string(value)
		return true
	})
	return all, errors.Join(err, e.Close())
}

// contents returns the files of a directory that are not empty.
func contents(files vfs.FS) map[string]string {
	all := map[string]string{}
	names := []string{"data/VERSION"}
	for _, dir := range []string{"data/db/", "data/attachments/"} {
		listed, _ := files.List(dir) // it may be missing
		for _, name := range listed {
			names = append(names, dir+name)
		}
	}
	for _, name := range names {
		if f, err := files.Open(name); err == nil {
			all[name] = string(must(io.ReadAll(f)))
			_ = f.Close()
		}
	}
	maps.DeleteFunc(all, func(_, content string) bool { return content == "" })
	return all
}

func replace(files vfs.FS, name, content string) {
	f := must(files.Create(name, vfs.WriteCategoryUnspecified))
	must(f.Write([]byte(content)))
	_ = f.Close()
}

// expectRefused checks the line of ST-07.
func expectRefused(tb testing.TB, err error, texts ...string) {
	tb.Helper()
	if err == nil || strings.Contains(err.Error(), "\n") || slices.ContainsFunc(texts, func(t string) bool { return !strings.Contains(err.Error(), t) }) {
		tb.Fatalf("the error is %v, want one line with %q", err, texts)
	}
}

// unpadded returns a file without the zeros at its end, which can be most of a log.
func unpadded(content string) string { return strings.TrimRight(content, "\x00") }

// logs returns the names of the logs among the contents of a directory.
func logs(all map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return path.Ext(name) != ".log" })
}

func keyOf(n uint64) []byte { return store.KVPairs.At(1, "r/a/k", n) }

func write(t *testing.T, e store.Engine, n uint64, value []byte) {
	t.Helper()
	if err := e.Apply([]store.Batch{{{Key: keyOf(n), Value: value}}}, true); err != nil {
		t.Fatal(err)
	}
}

// A flush that changes the size of the log is twice as slow.
func TestLogGrowsInSteps(t *testing.T) {
	files, sizes := vfs.NewCrashableMem(), map[int]bool{}
	e := must(disk.Open(directory(files)))
	defer e.Close()
	for n := range uint64(20) {
		write(t, e, n, []byte("value"))
		all := contents(files)
		sizes[len(all[logs(all)[0]])] = true
	}
	survivors := must(readAll(must(disk.Open(directory(clone(files, 0))))))
	if len(sizes) != 1 || len(survivors) != 20 {
		t.Fatalf("20 flushes have left the sizes %v and %d pairs", sizes, len(survivors))
	}
}

// nearlyFull is a large file system with little room.
type nearlyFull struct{ vfs.FS }

func (nearlyFull) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 80 << 10, TotalBytes: 1 << 30}, nil
}

// ST-06: the last free bytes are for removals.
func TestLogOfAFullDiskHasNoZeros(t *testing.T) {
	files := vfs.NewMem()
	e := must(disk.Open(directory(nearlyFull{files})))
	defer e.Close()
	write(t, e, 0, []byte("value"))
	all := contents(files)
	if log := all[logs(all)[0]]; log != unpadded(log) {
		t.Fatalf("one write has made a log of %d bytes", len(log))
	}
}

// A power cut can keep the zeros of a log and take its first record. Pebble accepts such an end only in the last log.
func TestLogOfZeros(t *testing.T) {
	files := vfs.NewCrashableMem()
	e := must(disk.Open(directory(files)))
	defer e.Close()
	cut := clone(files, 100)
	write(t, e, 0, []byte("value"))
	all := contents(files)
	replace(cut, logs(all)[0], strings.Repeat("\x00", len(all[logs(all)[0]])))
	cut = clone(cut, 100) // in which they are flushed
	for n := range uint64(3) {
		e := must(disk.Open(directory(cut)))
		write(t, e, n, []byte("value"))
		cut = clone(cut, 0)
		if found := must(readAll(e)); len(found) != int(n)+1 {
			t.Fatalf("start %d has %d pairs", n+1, len(found))
		}
	}
}

// Each call of the system for a block of a table took an eighth of the time of a busy stream.
func TestTablesAreWrittenInSteps(t *testing.T) {
	files, value := vfs.NewMem(), make([]byte, 4096)
	var writes atomic.Int64
	o := directory(storetest.Watch(files, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && path.Ext(op.Path) == ".sst" {
			writes.Add(1)
		}
		return nil
	}))
	o.Limits.StorageMemtableBytes = bounds.StorageMemtableBytes
	e, random := must(disk.Open(o)), rand.NewChaCha8([32]byte{})
	for n := range uint64(20) {
		_, _ = random.Read(value) // it never fails
		write(t, e, n, value)
	}
	must(readAll(e))
	found := must(readAll(must(disk.Open(o)))) // the stop has written the log out as a table
	if len(found) != 20 || writes.Load() == 0 || writes.Load() > 10 {
		t.Fatalf("%d pairs of a block each were written with %d calls", len(found), writes.Load())
	}
}

// ST-07: a flipped bit in any kind of file changes nothing that is read, or the start or the read fails, and fitzd check with it.
//
//fitz:tier bulky
func TestFlippedBit(t *testing.T) {
	whole, want := filled(t)
	before := contents(whole)
	var mu sync.Mutex
	refused := map[string]int{}
	eachSeed(t, func(tb testing.TB, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		for name, content := range before {
			used := min(len(unpadded(content))+64, len(content))
			files, flipped, bit := clone(whole, 100), []byte(content), random.IntN(8*used)
			flipped[bit/8] ^= 1 << (bit % 8)
			replace(files, name, string(flipped))
			if err := openDamaged(tb, files, want); err != nil {
				expectRefused(tb, err, name, "restore a backup")
				mu.Lock()
				refused[kindOf(name, false)]++
				mu.Unlock()
			}
		}
	})
	fmt.Printf("refused: %v\n", refused)
}

// openDamaged returns the error of the start or of a read. Without one, nothing is missing.
func openDamaged(tb testing.TB, files vfs.FS, want pairs) error {
	before := contents(files)
	o := directory(files)
	e, checked := disk.Check(o)
	if checked == nil {
		checked = e.Close()
	}
	e, err := disk.Open(o)
	if err != nil && !maps.Equal(contents(files), before) {
		tb.Fatalf("a start that fails has changed the directory: %v", err)
	}
	if err == nil {
		var got pairs
		if got, err = readAll(e); err == nil && !maps.Equal(got, want) {
			tb.Fatalf("%d of %d pairs are read without an error", len(got), len(want))
		}
	}
	if err != nil && checked == nil {
		tb.Fatalf("the check has not found %v", err)
	}
	return err
}

// ST-07: the same for a file that is missing, empty, cut short, or has zeros for its end.
func TestMissingFile(t *testing.T) {
	whole, want := filled(t)
	for _, name := range must(whole.List("data/db")) {
		name = "data/db/" + name
		content := contents(whole)[name]
		half := content[:len(unpadded(content))/2]
		for i, left := range []string{"", "", half, half + strings.Repeat("\x00", len(content)-len(half))} {
			files := clone(whole, 100)
			if replace(files, name, left); i == 0 {
				_ = files.Remove(name)
			}
			if err := openDamaged(t, files, want); err != nil {
				expectRefused(t, err, "data/db", "restore a backup")
			}
		}
	}
	for _, name := range []string{"data/VERSION", "data/db"} {
		files := clone(whole, 100)
		_ = files.RemoveAll(name)
		expectRefused(t, openDamaged(t, files, want), name, "restore a backup")
	}
}

// ST-07: a directory of another version is left as it is.
func TestOtherVersion(t *testing.T) {
	files, want := filled(t)
	for _, version := range []string{"0", fmt.Sprint(store.Formats().Latest() + 1)} {
		replace(files, "data/VERSION", "fitz data "+version+"\nanything\n")
		expectRefused(t, openDamaged(t, files, want), "data/VERSION", "has format "+version, "run the fitzd that wrote it")
	}
}

// ST-07, ST-08: a directory that cannot be written is ErrUnwritable only if it holds no data.
func TestUnwritableDirectory(t *testing.T) {
	for _, cause := range []error{syscall.EROFS, syscall.EACCES} {
		open := func(files vfs.FS) error {
			_, err := disk.Open(directory(storetest.Watch(files, func(op errorfs.Op) error { return &fs.PathError{Op: "open", Path: op.Path, Err: cause} })))
			expectRefused(t, err, "data", cause.Error())
			return err
		}
		for _, made := range []string{"other", "data", "data/db"} {
			files := vfs.NewMem()
			if err := errors.Join(files.MkdirAll(made, 0o700), open(files)); !errors.Is(err, store.ErrUnwritable) {
				t.Errorf("with %s: %v", made, err)
			}
		}
		if files, _ := filled(t); errors.Is(open(files), store.ErrUnwritable) {
			t.Error("data is left out")
		}
	}
}

// ST-07: a file that may not be read is no damage, whose remedy would cost data.
func TestUnreadableFile(t *testing.T) {
	files, _ := filled(t)
	_, err := disk.Open(directory(errorfs.Wrap(files, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasPrefix(path.Base(op.Path), "MANIFEST") {
			return &fs.PathError{Op: "open", Path: op.Path, Err: fs.ErrPermission}
		}
		return nil
	}))))
	if expectRefused(t, err, "MANIFEST", "owner"); strings.Contains(err.Error(), "backup") {
		t.Error(err)
	}
}

func backupOf(all pairs) []byte { return backupIn(store.Formats().Latest(), all) }

func backupIn(format int, all pairs) []byte {
	var out bytes.Buffer
	_ = backup.Write(&out, format, func(yield func(key, value []byte) bool) { // a buffer takes everything
		for _, key := range slices.Sorted(maps.Keys(all)) {
			yield([]byte(key), []byte(all[key]))
		}
	})
	return out.Bytes()
}

// A backup that is cut short, has a flipped bit or goes on behind its end is not restored, and leaves no data.
func TestDamagedBackup(t *testing.T) {
	want := pairs{"k1": "one", "k2": ""}
	whole, files := backupOf(want), vfs.NewMem()
	damaged := [][]byte{append(slices.Clone(whole), 0)}
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1 << (i % 8)
		damaged = append(damaged, whole[:i], flipped)
	}
	for _, d := range damaged {
		if expectRefused(t, disk.Restore(directory(files), bytes.NewReader(d)), "backup"); len(contents(files)) > 0 {
			t.Fatalf("%q has left data", d)
		}
	}
	if err := disk.Restore(directory(files), bytes.NewReader(whole)); err != nil {
		t.Fatal(err)
	}
	expectRefused(t, disk.Restore(directory(files), bytes.NewReader(backupOf(nil))), "holds data")
	if got := must(readAll(must(disk.Open(directory(files))))); !maps.Equal(got, want) {
		t.Errorf("restored %v", got)
	}
}

// After a power cut at any moment of a restore a start finds all of the backup or nothing, or it is refused. Afterwards it finds all.
func TestInterruptedRestore(t *testing.T) {
	want := pairs{}
	for i := range bounds.StorageSliceMax + 1 {
		want[fmt.Sprint("k", i)] = "v"
	}
	files := vfs.NewCrashableMem()
	var mu sync.Mutex
	var survivors []*vfs.MemFS
	watched := storetest.Watch(files, func(errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		survivors = append(survivors, clone(files, 100))
		return nil
	})
	if err := disk.Restore(directory(watched), bytes.NewReader(backupOf(want))); err != nil {
		t.Fatal(err)
	}
	for _, survivor := range survivors {
		if e, err := disk.Open(directory(survivor)); err != nil {
			expectRefused(t, err, "data/VERSION", "an interrupted restore")
		} else if got := must(readAll(e)); len(got) > 0 && !maps.Equal(got, want) {
			t.Fatalf("%d of %d pairs", len(got), len(want))
		}
	}
	if got := must(readAll(must(disk.Open(directory(clone(files, 0)))))); !maps.Equal(got, want) {
		t.Fatalf("%d of %d pairs are flushed", len(got), len(want))
	}
}
