package store_test

import (
	"io/fs"
	"math/rand/v2"
	"path"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// await returns when the engine's own goroutines have made a condition true.
func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	ticker, hung := time.NewTicker(time.Millisecond), time.After(2*time.Minute)
	defer ticker.Stop()
	for !condition() {
		select {
		case <-ticker.C:
		case <-hung:
			t.Fatalf("still waiting for %s", what)
		}
	}
}

func apply(t *testing.T, e store.Engine, batch store.Batch) {
	t.Helper()
	if err := e.Apply([]store.Batch{batch}, true); err != nil {
		t.Fatal(err)
	}
}

func noise(seed uint64, bytes int) []byte {
	value := make([]byte, bytes)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(value) // it never fails
	return value
}

func tableBytes(files vfs.FS) (total int64) {
	for _, name := range must(files.List("data/db")) {
		if info, err := files.Stat("data/db/" + name); err == nil && path.Ext(name) == ".sst" {
			total += info.Size()
		}
	}
	return total
}

// sharedDisk is a file system that another program can fill.
type sharedDisk struct {
	vfs.FS
	size uint64
	full atomic.Bool
}

func newSharedDisk(size uint64) *sharedDisk {
	d := &sharedDisk{size: size}
	d.FS = storetest.Watch(vfs.NewMem(), func(op errorfs.Op) error {
		if d.full.Load() && (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWrite) {
			return &fs.PathError{Op: "write", Path: op.Path, Err: syscall.ENOSPC}
		}
		return nil
	})
	return d
}

func (d *sharedDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if d.full.Load() {
		return vfs.DiskUsage{TotalBytes: d.size}, nil
	}
	return vfs.DiskUsage{AvailBytes: d.size, TotalBytes: d.size}, nil
}

// withoutUsage is a file system whose statfs fails.
type withoutUsage struct{ vfs.FS }

func (withoutUsage) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, syscall.ENOSYS
}

// Pebble asks for the free space too, and must not end the process when it gets no answer.
func TestFailingStatfsIsNoFailureOfTheStore(t *testing.T) {
	files := vfs.NewCrashableMem()
	e := must(disk.Open(directory(withoutUsage{files})))
	defer e.Close()
	for n := range uint64(8) {
		write(t, e, n, noise(n, 30_000))
	}
	await(t, "the tables", func() bool { return tableBytes(files) > 60_000 && !e.Rest() })
	if free, _ := e.Space(); free != store.Unlimited {
		t.Fatalf("%d bytes are free", free)
	}
}

// ST-14: deletes that stay in the memtable, or in a level above their data, free its space without further writes.
func TestSpaceComesBackWhenIdle(t *testing.T) {
	const size, count = 60_000, 200
	for name, diskBytes := range map[string]uint64{"one level": 1 << 40, "several levels": 64 << 20} {
		t.Run(name, func(t *testing.T) {
			files := newSharedDisk(diskBytes)
			o := directory(files)
			o.Limits.StorageMemtableBytes, o.MaintainEvery = 1<<20, time.Millisecond
			e := must(disk.Open(o))
			defer e.Close()
			var purge store.Batch
			for n := range uint64(count) {
				key := store.QueueBodies.At(1, "", n*37%count)
				apply(t, e, store.Batch{{Key: key, Value: noise(n, size)}})
				if n%2 == 0 {
					purge.DeleteSized(key, size)
				}
			}
			await(t, "the tables", func() bool { return tableBytes(files) > size*count*3/4 && !e.Rest() })
			apply(t, e, purge)
			await(t, "the space", func() bool { return tableBytes(files) < size*count*6/10 })
		})
	}
}

func openStore(t *testing.T, o disk.Options) *store.Store {
	s := store.New(o.Limits, clock.System(), metrics.NewStorage(prometheus.NewRegistry()), o.Fail)
	if err := s.Open(must(disk.Open(o))); err != nil {
		t.Fatal(err)
	}
	return s
}

// submit returns a channel that is closed when a pair is durable.
func submit(s *store.Store, n uint64) <-chan struct{} {
	done := make(chan struct{})
	s.Submit(store.Change{Batch: store.Batch{{Key: keyOf(n), Value: []byte("value")}}, Flushed: func() { close(done) }})
	return done
}

func expectPair(t *testing.T, r store.Reader, n uint64, want bool) {
	t.Helper()
	if _, found, err := r.Get(keyOf(n)); found != want || err != nil {
		t.Fatalf("pair %d: found %t, %v", n, found, err)
	}
}

// ST-15: when another program takes the reserve, an accepted write waits, others are rejected, and reads work.
func TestAnotherProgramFillsTheDisk(t *testing.T) {
	files := newSharedDisk(1 << 40)
	o := directory(files)
	o.MaintainEvery = time.Hour // so that only the write notices
	s := openStore(t, o)
	defer s.Close()
	<-submit(s, 1)
	files.full.Store(true)
	waiting := submit(s, 2)
	await(t, "the rejection of deletes", func() bool { return s.Refusal(store.Removing) != "" })
	expectPair(t, s.Reader, 1, true)
	if s.Status().Problem == "" || s.Refusal(store.Reading) != "" {
		t.Errorf("%+v, %q", s.Status(), s.Refusal(store.Reading))
	}
	files.full.Store(false)
	<-waiting
	await(t, "the end of the rejections", func() bool { return s.Refusal(store.Adding) == "" })
}

// ST-15: a broker starts on a full disk, serves reads, and takes writes when there is space. Its snapshots outlast that.
func TestStartOnAFullDisk(t *testing.T) {
	files := newSharedDisk(1 << 40)
	s := openStore(t, directory(files))
	<-submit(s, 1)
	id := s.DataID()
	s.Close()
	files.full.Store(true)
	openStore(t, directory(files)).Close()

	s = openStore(t, directory(files))
	defer s.Close()
	snapshot, _ := s.FlushedSnapshot()
	expectPair(t, snapshot.Reader, 1, true)
	if s.Refusal(store.Removing) == "" || s.DataID() != id {
		t.Fatalf("deletes are accepted, or the identity %d has become %d", id, s.DataID())
	}
	waiting := submit(s, 2)
	files.full.Store(false)
	<-waiting
	expectPair(t, s.Reader, 2, true)
	expectPair(t, snapshot.Reader, 2, false)
	await(t, "the end of the rejections", func() bool { return s.Refusal(store.Adding) == "" })
}

// ownDisk is a file system of a given size that holds only the data directory.
type ownDisk struct {
	vfs.FS
	size uint64
}

func usedBytes(files vfs.FS) (total uint64) {
	for _, content := range contents(files) {
		total += uint64(len(content))
	}
	return total
}

func (d ownDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.size - min(d.size, usedBytes(d.FS)), TotalBytes: d.size}, nil
}

// ST-15: with long keys an outdated list of files takes megabytes. No other program could free them, so they must not keep the store read-only.
func TestStartFreesOutdatedListsOfFiles(t *testing.T) {
	files, all := filled(t)
	replace(files, "data/db/MANIFEST-000000", string(noise(0, 4<<20)))
	e := must(disk.Open(directory(ownDisk{files, usedBytes(files)})))
	if e.Stats().ReadOnly || e.Exhausted() {
		t.Error("the store takes no deletes")
	}
	if got := must(readAll(e)); len(got) != len(all) {
		t.Errorf("%d of %d pairs are left", len(got), len(all))
	}
}

// ST-06: a file system that reports no size, or fails to, is not taken for full.
func TestFileSystemWithoutASize(t *testing.T) {
	for _, files := range []vfs.FS{newSharedDisk(0), vfs.NewMem()} {
		s := openStore(t, directory(files))
		<-submit(s, 1)
		if status := s.Status(); status.Problem != "" || status.FreeBytes != 0 || status.ReserveBytes != 0 {
			t.Errorf("%+v", status)
		}
		s.Close()
	}
}

// ST-07: a file system without locks is not reported as another owner, and a check needs no right to write.
func TestLocks(t *testing.T) {
	failing := func(files vfs.FS, err error) disk.Options {
		return directory(storetest.Watch(files, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpLock || op.Kind == errorfs.OpCreate {
				return err
			}
			return nil
		}))
	}
	files, _ := filled(t)
	_, err := disk.Open(failing(files, syscall.ENOLCK))
	expectRefused(t, err, "LOCK", "does not support locks")
	e, err := disk.Check(failing(files, &fs.PathError{Op: "open", Path: "LOCK", Err: syscall.EROFS}))
	if err != nil || len(must(readAll(e))) != 40 {
		t.Fatal(err)
	}
}

// ST-13: a compaction that meets a bad block neither fails the process nor, in the end, stops the writes.
func TestWritesOutlastACorruptTable(t *testing.T) {
	files, _ := filled(t)
	for name, content := range contents(files) {
		if path.Ext(name) == ".sst" {
			flipped := []byte(content)
			flipped[len(flipped)*3/4] ^= 1
			replace(files, name, string(flipped))
		}
	}
	e := must(disk.Open(directory(files)))
	defer e.Close()
	var found atomic.Int64
	e.OnCorruption(func(*store.Corruption) { found.Add(1) })
	for n := range uint64(200) { // a hundred memtables
		apply(t, e, store.Batch{{Key: keyOf(n % 7), Value: noise(n, bounds.RecordValueMax/3)}})
		runtime.Gosched()
	}
	await(t, "the finding", func() bool { return found.Load() > 0 && !e.Rest() })
	if value, _, err := e.Get(keyOf(199 % 7)); err != nil || len(value) != bounds.RecordValueMax/3 {
		t.Errorf("%d bytes, %v", len(value), err)
	}
	if found.Load() > 10 {
		t.Errorf("the compaction was tried %d times", found.Load())
	}
}
