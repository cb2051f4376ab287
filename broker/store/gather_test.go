package store_test

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

const slowSync = time.Millisecond

// slowSyncs is an engine that keeps nothing, and whose fsync takes slowSync.
type slowSyncs struct {
	store.Engine
	slow             atomic.Bool
	fastEvery, syncs int // every so many fsyncs take a tenth; with 0, none does
}

func (e *slowSyncs) Apply(batches []store.Batch, flush bool) error {
	if !e.slow.Load() {
		return e.Engine.Apply(batches, flush)
	}
	took := slowSync
	if e.syncs++; e.fastEvery > 0 && e.syncs%e.fastEvery == 0 {
		took /= 10
	}
	time.Sleep(took)
	return nil
}

// onSlowDisk runs a load in virtual time. write returns how long a change took to be synced.
func onSlowDisk(t *testing.T, load func(t *testing.T, write func() time.Duration)) {
	onDiskThatIsFastEvery(t, 0, load)
}

func onDiskThatIsFastEvery(t *testing.T, syncs int, load func(t *testing.T, write func() time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		limits, engine := bounds.Default(), &slowSyncs{Engine: store.Memory(bounds.StorageMemoryBytesMax), fastEvery: syncs}
		s := store.New(&limits, clock.NewManual(time.Now()), metrics.NewStorage(nil), func(err error) { panic(err) })
		defer s.Close()
		if err := s.Open(engine); err != nil {
			t.Fatal(err)
		}
		engine.slow.Store(true)
		load(t, func() time.Duration {
			began, done := time.Now(), make(chan struct{})
			s.Submit(store.Change{Batch: store.Batch{{Key: []byte("k")}}, Done: func() { close(done) }})
			<-done
			return time.Since(began)
		})
	})
}

// cycleOfWriters returns the mean time between two writes of a writer. One client makes all writes,
// and needs the time each for every one.
func cycleOfWriters(write func() time.Duration, writers, rounds int, each time.Duration) time.Duration {
	began, client := time.Now(), make(chan struct{}, 1)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for range rounds {
				client <- struct{}{}
				time.Sleep(each)
				<-client
				write()
			}
		})
	}
	all.Wait()
	return time.Since(began) / time.Duration(rounds)
}

// Without a wait, the first to return starts an fsync alone, and a cycle takes two fsyncs.
func TestWritersThatReturnAtOnceShareOneFsync(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, write func() time.Duration) {
		if cycle := cycleOfWriters(write, 16, 600, 13*time.Microsecond); cycle > slowSync*14/10 {
			t.Errorf("a cycle takes %v", cycle)
		}
	})
}

// Waiting for all would add an fsync to each cycle, during which the client had nothing to do.
func TestSlowClientStaysBusyDuringFsyncs(t *testing.T) {
	const each = 67 * time.Microsecond
	for _, writers := range []int{28, 48} { // only the rate shows that waiting for the first does not pay
		onSlowDisk(t, func(t *testing.T, write func() time.Duration) {
			plain := max(time.Duration(writers)*each, 2*slowSync)
			if cycle := cycleOfWriters(write, writers, 1600, each); cycle > plain*110/100 {
				t.Errorf("a cycle of %d writers takes %v, and %v without waits", writers, cycle, plain)
			}
		})
	}
}

func TestLoneWriterNeverWaits(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, write func() time.Duration) {
		for i := range 200 {
			if took := write(); took != slowSync {
				t.Fatalf("write %d took %v", i, took)
			}
		}
	})
}

func TestWriterThatStaysAloneIsDelayedOnce(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, write func() time.Duration) {
		cycleOfWriters(write, 16, 100, 13*time.Microsecond)
		if took := write(); took <= slowSync || took > 3*slowSync {
			t.Errorf("the first write, which waits for the others, took %v", took)
		}
		if took := write(); took != slowSync {
			t.Errorf("the second write took %v", took)
		}
	})
}

// On a fast disk the flusher often waits for a core, which it cannot tell from a slow fsync.
func TestNoWriterWaitsOnADiskThatIsSometimesFast(t *testing.T) {
	for rounds := 100; rounds < 104; rounds++ { // so that some loads end with a slow fsync
		onDiskThatIsFastEvery(t, 16, func(t *testing.T, write func() time.Duration) {
			cycleOfWriters(write, 16, rounds, 13*time.Microsecond)
			if took := write(); took > slowSync {
				t.Errorf("after %d rounds a write waited for the others, and took %v", rounds, took)
			}
		})
	}
}

// Without waits, a write takes the rest of one fsync and its own.
func TestOpenLoadKeepsItsTail(t *testing.T) {
	for _, perSync := range []float64{6, 12, 24} {
		onSlowDisk(t, func(t *testing.T, write func() time.Duration) {
			random, times := rand.New(rand.NewPCG(1, 2)), make([]time.Duration, int(2500*perSync))
			var all sync.WaitGroup
			for i := range times {
				time.Sleep(time.Duration(random.ExpFloat64() * float64(slowSync) / perSync))
				all.Go(func() { times[i] = write() })
			}
			all.Wait()
			slices.Sort(times)
			if p99 := times[len(times)*99/100]; p99 > 2*slowSync*105/100 {
				t.Errorf("with %v writes in the time of an fsync, p99 is %v", perSync, p99)
			}
		})
	}
}
