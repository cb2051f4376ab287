package overlay

import (
	"bytes"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
)

// The overlay is compared with Pebble in package store.

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// site is an overlay above tables in memory.
type site struct {
	store.Engine
	overlay       *Overlay
	files         vfs.FS
	written, last uint64
	committed     []store.Op
	stalls        int
	resume        chan struct{} // if not nil, a commit waits for it
	beforeRead    func()        // if not nil, it runs before the next scanner or snapshot
}

const generationBytes = 16 << 10

func newSite(t *testing.T) *site {
	s := &site{Engine: store.Memory(1 << 30), files: vfs.NewMem()}
	s.overlay, _ = s.open(s.files)
	check(s.overlay.Start())
	t.Cleanup(func() { check(s.overlay.Close()) })
	return s
}

func (s *site) open(files vfs.FS) (*Overlay, Recovery) {
	o, found, err := Open(Options{
		FS: files, Tables: s, GenerationBytes: generationBytes, RangeDelay: time.Second, Stalled: func() { s.stalls++ }, Fail: check,
	}, s.last)
	check(err)
	return o, found
}

func (s *site) Snapshot() store.Source {
	if before := s.beforeRead; before != nil {
		s.beforeRead = nil
		before()
	}
	return s.Engine.Snapshot()
}

func (s *site) Scanner(_, _ []byte) (Scanner, error) { return s.Snapshot(), nil }
func (s *site) BeginDrain(bool)                      {}
func (s *site) EndDrain() error                      { return nil }

func (s *site) Commit(step Step) error {
	if s.resume != nil {
		<-s.resume
	}
	var batch store.Batch
	for op := range step.Ops {
		batch = append(batch, store.Op{Verb: op.Verb, Key: bytes.Clone(op.Key), Value: bytes.Clone(op.Value)})
	}
	s.committed, s.last = append(s.committed, batch...), max(s.last, step.Last)
	return s.Apply([]store.Batch{batch}, false)
}

func (s *site) write(sync bool, ops ...store.Op) {
	s.written++
	check(s.overlay.Apply(s.written, []store.Batch{ops}, sync))
}

func key(n uint64) []byte { return store.QueueBodies.At(1, "", n) }

func set(n uint64, size int) store.Op {
	return store.Op{Key: key(n), Value: bytes.Repeat([]byte{byte(n) | 1}, size)}
}

func remove(n uint64) store.Op { return store.Op{Verb: store.Delete, Key: key(n)} }

func expectKeys(t *testing.T, from store.Source, want ...uint64) {
	t.Helper()
	var got []uint64
	check(from.Scan(key(0), key(1<<32), false, func(k, _ []byte) bool {
		n, _ := store.Split(k).Number()
		got = append(got, n)
		return true
	}))
	if !slices.Equal(got, want) {
		t.Fatalf("the keys are %v, want %v", got, want)
	}
}

func TestFinishedJobsNeverReachTheTables(t *testing.T) {
	s := newSite(t)
	s.write(true, set(0, 10))
	<-s.overlay.Drain()
	for n := range uint64(30) {
		s.write(true, set(n+1, 10), remove(n))
		expectKeys(t, s.overlay, n+1)
	}
	<-s.overlay.Drain()
	expectKeys(t, s.Engine, 30)
	if len(s.committed) != 3 {
		t.Errorf("the tables got %v, want only the first job, its delete and the last job", s.committed)
	}
}

func TestWritesWaitForASlowDrainAndReadsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.resume = make(chan struct{})
		go func() {
			for n := range uint64(6) {
				s.write(true, set(n, generationBytes))
			}
		}()
		synctest.Wait()
		expectKeys(t, s.overlay, 0, 1)
		if s.stalls != 1 {
			t.Errorf("%d stalls are counted", s.stalls)
		}
		close(s.resume)
		synctest.Wait()
		expectKeys(t, s.Engine, 0, 1, 2, 3, 4, 5)
		if files, _ := s.overlay.LogUsage(); files != 2 || len(must(s.files.List(""))) != 2 {
			t.Errorf("%d logs are counted, and %v exist", files, must(s.files.List("")))
		}
	})
}

func TestDeletedRangeReachesTheTablesWithoutFurtherWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.write(true, set(1, generationBytes))
		s.write(true, store.Op{Verb: store.DeleteRange, Key: key(0), Value: key(9)})
		<-time.After(time.Second)
		synctest.Wait()
		expectKeys(t, s.Engine)
	})
}

func TestSnapshotKeepsNoDrainedGenerationInMemory(t *testing.T) {
	s := newSite(t)
	s.write(true, set(1, 4000))
	snapshot, memory := s.overlay.Snapshot(), weak.Make(&s.overlay.active().index.history[0][0])
	for n := range uint64(2) {
		s.write(true, remove(1), set(2+n, 10))
		<-s.overlay.Drain()
	}
	runtime.GC()
	if memory.Value() != nil {
		t.Error("the first write is still in memory")
	}
	expectKeys(t, snapshot, 1)
	check(snapshot.Close())
}

func TestReadThatADrainOvertakesSeesOneMoment(t *testing.T) {
	for _, read := range []func(*Overlay) store.Source{(*Overlay).Snapshot, func(o *Overlay) store.Source { return o }} {
		s := newSite(t)
		s.write(true, set(1, 10))
		s.beforeRead = func() {
			s.write(true, remove(1), set(2, 10))
			<-s.overlay.Drain()
		}
		expectKeys(t, read(s.overlay), 2)
	}
}

func TestLogOfAHugeWriteIsNotKept(t *testing.T) {
	s := newSite(t)
	s.write(true, set(1, 2*bufferBytes))
	<-s.overlay.Drain()
	if _, size := s.overlay.LogUsage(); size > 0 || len(must(s.files.List(""))) > 0 {
		t.Errorf("%d bytes are left in %v", size, must(s.files.List("")))
	}
}
