// Package processors gives a broker on one CPU a second Go processor while its store works in the background.
//
// Go preempts a goroutine only after 10 ms, and a busy processor polls the network just as rarely. With one processor, requests
// therefore queue behind Pebble's flushes and compactions. With two, the kernel shares the CPU between two threads, and prefers the
// one that has just woken up. At other times a second processor only costs: every lone request wakes a thread for it.
//
// Go itself never goes below two for a CPU quota. It picks one only if the machine or the affinity mask has a single CPU.
package processors

import (
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
)

// whileWorking is the least GOMAXPROCS during background work.
const whileWorking = 2

var (
	jobs    atomic.Int64             // flushes and compactions that are running
	changed = make(chan struct{}, 1) // wakes the goroutine of Manage
)

// BeginWork notes the start of a flush or compaction. It never blocks, and has no effect without Manage.
func BeginWork() { count(1) }

// EndWork notes the end of what BeginWork has noted.
func EndWork() { count(-1) }

func count(delta int64) {
	jobs.Add(delta)
	select {
	case changed <- struct{}{}:
	default:
	}
}

// Manage adjusts GOMAXPROCS for the life of the process, unless the environment sets it. Only a main function may call it: a library
// must not change the runtime of its host.
func Manage() {
	if isSetting(os.Getenv("GOMAXPROCS")) {
		return
	}
	m := manager{maxProcs: runtime.GOMAXPROCS, restoreDefault: runtime.SetDefaultGOMAXPROCS}
	go func() { // a change waits for a running garbage collection, which the store must not do under its lock
		for range changed {
			m.adjust(jobs.Load() > 0)
		}
	}()
}

// isSetting reports whether the runtime takes a value of GOMAXPROCS, rather than ignoring it.
func isSetting(value string) bool {
	n, err := strconv.ParseInt(value, 10, 32)
	return err == nil && n > 0
}

// manager overrides Go's default as briefly as possible, because an override turns off Go's automatic updates.
type manager struct {
	maxProcs       func(int) int
	restoreDefault func()
	overridden     bool
}

func (m *manager) adjust(working bool) {
	switch {
	case working && m.maxProcs(0) < whileWorking:
		m.maxProcs(whileWorking)
		m.overridden = true
	case !working && m.overridden:
		m.restoreDefault()
		m.overridden = false
	}
}
