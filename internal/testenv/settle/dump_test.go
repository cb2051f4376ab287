package settle

import (
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// The race lasts a few instructions, so a run meets it only by chance: about once in 10,000 rounds on two cores.
func TestDumpDoesNotWaitForABlockingRead(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = w.Close(), r.Close() }()
	r.Fd() // makes reads block their thread, as they do on Windows
	var read atomic.Int64
	go func() {
		for buf := make([]byte, 1); ; read.Add(1) {
			if _, err := r.Read(buf); err != nil {
				return
			}
		}
	}()
	buffer := make([]byte, 1)
	for round, start := int64(0), time.Now(); time.Since(start) < stallLimit; round++ {
		began := time.Now()
		if _, err := w.Write(buffer); err != nil {
			t.Fatal(err)
		}
		for spins := 0; spins < 20_000 && read.Load() <= round; spins++ { // until the next read is about to begin
		}
		for range round % 300 { // varies the instant
			read.Load()
		}
		dumpStacks(buffer)
		if took := time.Since(began); took > 30*time.Second {
			t.Fatalf("round %d took %v", round, took)
		}
	}
}
