package runner

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// syncedUpTo is the result of a sync, with the writes that it covers.
type syncedUpTo struct {
	error
	writes int64
}

func TestSharedSyncCoversEachCallersWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sharedSync
		var writes atomic.Int64
		var handlers sync.WaitGroup
		for i := range 1000 {
			handlers.Go(func() {
				<-time.After(time.Duration(i/50) * time.Millisecond)
				own := writes.Add(1)
				err := s.join(func() error {
					result := syncedUpTo{errServer, writes.Load()}
					<-time.After(5 * time.Millisecond)
					return result
				})
				if synced, _ := errors.AsType[syncedUpTo](err); synced.writes < own {
					t.Errorf("write %d has the result of a sync up to %d", own, synced.writes)
				}
			})
		}
		handlers.Wait()
	})
}
