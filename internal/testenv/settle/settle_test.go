package settle

import (
	"context"
	"errors"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
)

// Bytes that have arrived count, however late the runtime asks for them.
func TestWaitCountsWhatHasArrived(t *testing.T) {
	near, far := connect(t)
	var read atomic.Int64
	go func() {
		buf := make([]byte, 1)
		for {
			if _, err := far.Read(buf); err != nil {
				return
			}
			read.Add(1)
		}
	}()
	for n := range int64(200) {
		if _, err := near.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		if err := Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := read.Load(); got != n+1 {
			t.Fatalf("settled with %d of %d bytes read", got, n+1)
		}
	}
}

// A goroutine that waits for the garbage collector is parked, but has not finished.
func TestWaitOutlastsHandoversAndCollections(t *testing.T) {
	for range 20 {
		var done atomic.Bool
		var relay func(left int)
		relay = func(left int) {
			if left%50 == 0 {
				runtime.GC()
			}
			if left == 0 {
				done.Store(true)
			} else {
				go relay(left - 1)
			}
		}
		go relay(100)
		if err := Wait(t.Context()); err != nil || !done.Load() {
			t.Fatalf("done: %v, error: %v", done.Load(), err)
		}
	}
}

func TestOnlyKnownWaitsAreIdle(t *testing.T) {
	for stack, want := range map[string]bool{
		"[select, 2 minutes]:\nmain.f()":                    true,
		"[GC assist wait]:\nmain.f()":                       false,
		"[semacquire]:\nmain.f()":                           false,
		"[semacquire]:\ninternal/poll.runtime_Semacquire()": true,
		"[syscall]:\nmain.f()":                              false,
		"[syscall]:\nmain.read()":                           true,
		"[runnable]:\nmain.read()":                          false,
	} {
		if got := isIdle([]byte("goroutine 7 "+stack), []string{"main.read("}); got != want {
			t.Errorf("%q: idle is %v", stack, got)
		}
	}
}

func TestWaitEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func connect(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}
