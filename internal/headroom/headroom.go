// Package headroom makes garbage collections rarer in a busy broker whose heap is small.
//
// Go collects whenever the heap has doubled. With a few megabytes of live data, a busy broker does so
// dozens of times a second, and pays a collection's fixed cost each time. A constant higher GOGC would
// also multiply a large heap, and a ballast would let an idle broker grow. So GOGC is raised only while
// collections are frequent, and only as far as it takes to allocate growthBytes between two of them.
// GOMEMLIMIT still applies.
package headroom

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// growthBytes is how far a small heap may grow between two collections.
	growthBytes = 16 << 20

	defaultPercent = 100
	// percentMax keeps Go's least heap goal, which is 4 MiB for each 100 percent, within growthBytes.
	percentMax = 100 * growthBytes / (4 << 20)

	// A broker is busy after busyStreak collections that each came within busyGap of the previous one.
	// It is idle again after idleGap without any.
	busyStreak = 8
	busyGap    = 250 * time.Millisecond
	idleGap    = 5 * time.Second
)

// Manage adjusts GOGC for the life of the process, unless the environment sets it. Only a main function
// may call it: a library must not change the runtime of its host.
func Manage() {
	if os.Getenv("GOGC") != "" {
		return
	}
	collected := make(chan struct{}, 1)
	signalCollections(collected)
	m := manager{collected: collected, liveBytes: liveBytes, setPercent: debug.SetGCPercent, shrink: debug.FreeOSMemory}
	go m.run()
}

// signalCollections sends after each garbage collection, without blocking.
func signalCollections(collected chan<- struct{}) {
	garbage := new(*byte) // a small object without a pointer could share its block with a live one
	runtime.AddCleanup(garbage, func(collected chan<- struct{}) {
		signalCollections(collected)
		select {
		case collected <- struct{}{}:
		default:
		}
	}, collected)
}

// liveBytes returns the size of which GOGC is a percentage.
func liveBytes() (sum uint64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"},
	}
	metrics.Read(samples)
	for _, s := range samples {
		sum += s.Value.Uint64()
	}
	return sum
}

// percentFor returns the GOGC of a busy broker. It moves in steps, because each change stops the world.
func percentFor(live uint64) int {
	const step = 50
	percent := int(100 * growthBytes / max(live, 1))
	return min(max(percent/step*step, defaultPercent), percentMax)
}

type manager struct {
	collected  <-chan struct{}
	liveBytes  func() uint64
	setPercent func(int) int
	shrink     func() // collects, and returns free memory to the OS
}

// run returns when collected is closed.
func (m manager) run() {
	var last time.Time
	streak := 0
	for range m.collected {
		if time.Since(last) > busyGap {
			streak = 0
		}
		last = time.Now()
		streak++
		if streak >= busyStreak {
			m.raiseWhileBusy()
		}
	}
}

// raiseWhileBusy returns with the default restored, once the heap is large or the broker is idle.
func (m manager) raiseWhileBusy() {
	current := defaultPercent
	for {
		if percent := percentFor(m.liveBytes()); percent != current {
			m.setPercent(percent)
			current = percent
		}
		if current == defaultPercent {
			return
		}
		if !m.awaitCollection() {
			m.setPercent(defaultPercent)
			m.shrink()
			return
		}
	}
}

// awaitCollection reports whether a collection ends within idleGap.
func (m manager) awaitCollection() bool {
	select {
	case _, open := <-m.collected:
		return open
	case <-time.After(idleGap):
		return false
	}
}
