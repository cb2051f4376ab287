package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func needAIO(t *testing.T) *aio {
	a := new(aio)
	t.Cleanup(a.close)
	if a.open(); a.signal == nil {
		t.Skip("the system has no asynchronous calls")
	}
	return a
}

func openEngine(t *testing.T, files vfs.FS) *engine {
	limits := bounds.Default()
	e := must(Open(Options{Dir: t.TempDir(), Limits: &limits, FS: files, Fail: func(err error) { panic(err) }}))
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return e.(*engine)
}

func flush(t *testing.T, e *engine, changes int) {
	t.Helper()
	batch := store.Batch{{Verb: store.Set, Key: []byte("key"), Value: make([]byte, 5000)}}
	if err := e.Apply(slices.Repeat([]store.Batch{batch}, changes), true); err != nil {
		t.Fatal(err)
	}
}

// unwritten returns how many pages of a file have not reached the disk, or 0 where the system does not say.
func unwritten(name string) uint64 {
	f := must(os.Open(name))
	defer f.Close()
	var pages unix.Cachestat_t
	_ = unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &pages, 0)
	return pages.Dirty + pages.Writeback
}

// ST-03 on the file system of the machine, which the simulated power cuts do not reach.
func TestFlushLeavesNoPageUnwritten(t *testing.T) {
	needAIO(t)
	probe := filepath.Join(t.TempDir(), "probe")
	if err := os.WriteFile(probe, []byte{1}, 0o600); err != nil || unwritten(probe) == 0 {
		t.Skip("the system does not count the unwritten pages of this directory")
	}
	for _, refused := range []bool{false, true} {
		e := openEngine(t, nil)
		if refused {
			e.aio.close()
		}
		for range 40 { // beyond a step of zeros
			flush(t, e, 2)
			if n := unwritten(e.files(".log")[0]); n > 0 || e.Stats().FlushBlocking != refused {
				t.Fatalf("refused %t: %d pages are not written, %+v", refused, n, e.Stats())
			}
		}
	}
}

func TestSingleChangeIsFlushedByItsThread(t *testing.T) {
	e := openEngine(t, nil)
	if flush(t, e, 1); e.aio.tried || e.Stats().FlushBlocking || unwritten(e.files(".log")[0]) > 0 {
		t.Errorf("asynchronous %t, %+v", e.aio.tried, e.Stats())
	}
}

func TestOtherFileSystemSeesEveryFlush(t *testing.T) {
	flushes := 0
	e := openEngine(t, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && filepath.Ext(op.Path) == ".log" {
			flushes++
		}
		return nil
	})))
	before := flushes
	if flush(t, e, 2); flushes != before+1 {
		t.Errorf("it has seen %d", flushes-before)
	}
}

// ST-05. No flush fails without privileges, but a write to a broken pipe does, and its result comes the same way.
func TestFailureIsReported(t *testing.T) {
	const iocbWrite = 1 // IOCB_CMD_PWRITE
	a := needAIO(t)
	r, w, err := os.Pipe()
	if err != nil || r.Close() != nil {
		t.Fatal("no pipe:", err)
	}
	defer w.Close()
	request := iocb{opcode: iocbWrite, fd: uint32(w.Fd()), buffer: uint64(uintptr(unsafe.Pointer(&tallyKey[0]))), length: 1}
	if begun, err := a.do(request); !begun || !errors.Is(err, unix.EPIPE) {
		t.Errorf("got %t, %v", begun, err)
	}
}

// The poller may wake without an end. A request that waits for a pipe ends only when the test says so.
func TestSignalAloneIsNoEnd(t *testing.T) {
	const iocbPoll = 5 // IOCB_CMD_POLL
	a, ended := needAIO(t), make(chan error, 1)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	go func() {
		_, err := a.do(iocb{opcode: iocbPoll, fd: uint32(r.Fd()), buffer: unix.POLLIN})
		ended <- err
	}()
	for range 10_000 { // nothing shows that one was noticed
		must(a.signal.Write(binary.NativeEndian.AppendUint64(nil, 1)))
		runtime.Gosched()
	}
	early := len(ended) > 0
	if err := errors.Join(w.Close(), <-ended); early || err != nil {
		t.Errorf("ended early %t, %v", early, err)
	}
}

// ST-05: a flush that was begun and has failed ends the process, and is not made again the other way.
func TestFailedFlushIsFinal(t *testing.T) {
	var failed error
	files := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData {
			t.Error("the flush is made again")
		}
		return nil
	}))
	g := guarded{FS: files, fail: func(err error) { failed = err }, flushAsync: func(vfs.File) (bool, error) { return true, unix.EIO }}
	if err := must(g.Create("1.log", vfs.WriteCategoryUnspecified)).SyncData(); !errors.Is(failed, unix.EIO) || err != failed {
		t.Errorf("the process ends with %v, and Pebble gets %v", failed, err)
	}
}

func TestRefusedFlushIsNotBegun(t *testing.T) {
	a, null, plain := needAIO(t), must(os.Open(os.DevNull)), must(os.Create(filepath.Join(t.TempDir(), "plain")))
	defer null.Close()
	defer plain.Close()
	for _, f := range []*os.File{null, plain, null, plain} {
		if begun, err := a.syncData(f.Fd()); begun != (f == plain) || err != nil {
			t.Errorf("%s: got %t, %v", f.Name(), begun, err)
		}
	}
}
