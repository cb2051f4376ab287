package disk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestCompactionsWaitOnlyWhileGenerationsFill(t *testing.T) {
	write := func(e *engine, ops ...store.Op) {
		if err := e.Apply([]store.Batch{ops}, true); err != nil {
			panic(err)
		}
		synctest.Wait()
	}
	fill := func(e *engine) { write(e, body(1, 1), body(1, 2), body(1, 3)) }
	trickle := func(e *engine, d time.Duration) {
		for range d / (deferralPause / 2) {
			<-time.After(deferralPause / 2)
			write(e)
		}
	}
	for name, end := range map[string]func(*engine){
		"enough drains": fill,
		"a pause":       func(*engine) { <-time.After(3 * deferralPause) },
		"its time":      func(e *engine) { trickle(e, deferralMax) },
		"lack of space": func(e *engine) { e.Rest() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limits := bounds.Default()
				limits.StorageMemtableBytes = 1 << 16
				e := must(Open(Options{Dir: "data", Limits: &limits, FS: vfs.NewMem(), Fail: func(err error) { panic(err) }})).(*engine)
				defer e.Close()
				expectDepth := func(want int32) {
					t.Helper()
					trickle(e, time.Second)
					if depth := e.db.Metrics().Levels[0].Sublevels; depth != want {
						t.Fatalf("level 0 is %d deep, want %d", depth, want)
					}
				}
				for range deferredDrains - 1 {
					fill(e)
				}
				expectDepth(deferredDrains - 1)
				end(e)
				expectDepth(0)
			})
		})
	}
}
