package clustertest

import (
	"sync"
	"time"
)

// resumeWithin is the longest pause of the writes while a majority is healthy. It covers a failover, the 5 s after which
// the clients leave a silent node, and their backoff.
const resumeWithin = 15 * time.Second

// watchPauses measures the longest time without an acknowledged write, until the returned function is called. It counts
// the ticks that it receives, so the time for which an overloaded machine stalls the test itself is left out.
func (w *workload) watchPauses() (longest func() time.Duration) {
	const tick = 20 * time.Millisecond
	stop, result := make(chan struct{}), make(chan time.Duration, 1)
	go func() {
		ticker := time.NewTicker(tick)
		defer ticker.Stop()
		var pause, most time.Duration
		for seen := w.written.Load(); ; {
			select {
			case <-ticker.C:
			case <-stop:
				result <- most
				return
			}
			pause += tick
			if written := w.written.Load(); written != seen || w.paused.Load() {
				seen, pause = written, 0
			}
			most = max(most, pause)
		}
	}()
	longest = sync.OnceValue(func() time.Duration {
		close(stop)
		return <-result
	})
	w.t.Cleanup(func() { longest() })
	return longest
}
