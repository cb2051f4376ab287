//go:build unix

package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"time"
)

// cpuTimes is how long the threads of a process have run, and how long they were runnable but had no core.
type cpuTimes struct{ ran, waited time.Duration }

// readCPUTimes sums the scheduler's statistics of a process in Linux's /proc. They are zero on other systems, where
// starvation therefore excuses nothing.
func readCPUTimes(proc fs.FS, pid int) (sum cpuTimes) {
	files, _ := fs.Glob(proc, path.Join(strconv.Itoa(pid), "task/*/schedstat")) // fails only for a malformed pattern
	for _, file := range files {
		text, err := fs.ReadFile(proc, file)
		if err != nil {
			continue // the thread has exited
		}
		var thread cpuTimes
		if _, err := fmt.Sscan(string(text), &thread.ran, &thread.waited); err == nil {
			sum.ran += thread.ran
			sum.waited += thread.waited
		}
	}
	return sum
}

// starvedSince reports whether the process waited for a core for over half of the interval, and over twice as long as it
// ran. The soak and the broker alone make each other wait only about as long as they run.
func (c cpuTimes) starvedSince(before cpuTimes, interval time.Duration) bool {
	return c.waited-before.waited > max(interval/2, 2*(c.ran-before.ran))
}

// watchStarvation records when other programs keep the broker or the soak from running, until ctx is cancelled. A
// starved soak also resumes a stopped broker late.
func (l *lifetime) watchStarvation(ctx context.Context) {
	proc, pid := os.DirFS("/proc"), l.broker.cmd.Process.Pid
	read := func() (broker, own cpuTimes, at time.Time) {
		return readCPUTimes(proc, pid), readCPUTimes(proc, os.Getpid()), time.Now()
	}
	broker, own, at := read()
	for sleep(ctx, starvationInterval) == nil {
		brokerBefore, ownBefore, before := broker, own, at
		broker, own, at = read()
		if interval := at.Sub(before); broker.starvedSince(brokerBefore, interval) || own.starvedSince(ownBefore, interval) {
			l.starved.mark()
			l.starvedFor += interval
		}
	}
}

// starvationInterval is well below the shortest command deadline, so that starvation is recorded before its errors arrive.
const starvationInterval = 200 * time.Millisecond
