//go:build unix

package queue_test

import (
	"fmt"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// BenchmarkSleeping compares jobs that sleep for 300 days with jobs that are delayed so long: a million
// with -full. It reports their heap without the store, their charge, and the timers and CPU time of their
// first week. Run it with -benchtime 1x.
func BenchmarkSleeping(b *testing.B) {
	const batch, length = 250, 300 * day
	b.Run("delayed", func(b *testing.B) {
		entries := make([]entry, batch)
		for i := range entries {
			entries[i] = delayedBy(millis(length), entry{})
		}
		measureIdleJobs(b, batch, func(s session) { s.send(entries...) })
	})
	b.Run("sleeping", func(b *testing.B) {
		measureIdleJobs(b, batch, func(s session) {
			var taken wire.QueueTakeReply
			s.send(make([]entry, batch)...)
			equal(b, s.Call(wire.TypeQueueTake, taking(batch, 0), &taken), 0)
			s.w.many(batch, func(i int) *request {
				return s.Send(wire.TypeQueueAwaitStep, sleepRequest(taken.Deliveries[i], "cool-off", length))
			})
		})
	})
}

// BenchmarkSend reports the CPU time of a send to a queue that is far from every limit.
func BenchmarkSend(b *testing.B) {
	s, cpuBefore := inMemory(b, nil).session(), processCPU(b)
	for b.Loop() {
		s.enqueue(jobs, "order")
	}
	b.ReportMetric(float64((processCPU(b)-cpuBefore).Nanoseconds())/float64(b.N), "cpu-ns/send")
}

// BenchmarkTenSteps reports the CPU time and the fsyncs of a flow with ten steps, with and without their entries.
func BenchmarkTenSteps(b *testing.B) {
	for _, journal := range []bool{false, true} {
		b.Run(fmt.Sprint("journal=", journal), func(b *testing.B) {
			w := newWorld(b, nil)
			s, cpuBefore := w.journaler(), processCPU(b)
			for b.Loop() {
				s.send(entry{})
				d := s.take(1, "")[0]
				s.runSteps(d, 10, journal)
				s.settle(outcome(d, complete, ""))
			}
			b.ReportMetric(float64((processCPU(b)-cpuBefore).Microseconds())/float64(b.N), "cpu-µs/flow")
			b.ReportMetric(w.Metric("fitz_storage_flush_seconds")/float64(b.N), "fsyncs/flow")
		})
	}
}

func measureIdleJobs(b *testing.B, batch int, add func(session)) {
	count := size(10_000, 1_000_000)
	for b.Loop() {
		w := inMemory(b, func(l *bounds.Limits) {
			l.QueueDepthMax, l.QueueBytesMax, l.QueueIndexBytesMax, l.StorageMemoryBytesMax = 2_000_000, 4<<30, 4<<30, 4<<30
		})
		s, heapBefore := w.controlling(), heap()
		for range count / batch {
			add(s)
		}
		w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.DeleteRange, Key: []byte{0}, Value: []byte{0xff}}}})
		equal(b, w.Store.Flush(), nil)
		w.Advance(time.Minute)
		b.ReportMetric(float64(heap()-heapBefore)/float64(count), "B/job")
		b.ReportMetric(float64(w.indexUse())/float64(count), "charged-B/job")

		debug.FreeOSMemory() // or the runtime would do that during the week
		timers, cpuBefore := 0, processCPU(b)
		for left := 7 * day; ; timers++ {
			next, pending := w.Clock.Next()
			if !pending || next > left {
				w.Advance(left)
				break
			}
			w.Advance(next)
			left -= next
		}
		b.ReportMetric(float64((processCPU(b) - cpuBefore).Microseconds()), "cpu-µs/week")
		b.ReportMetric(float64(timers), "timers/week")
		info := w.info()
		equal(b, info.Delayed+info.Blocked, uint64(count))
		w.Close()
	}
}

func processCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	equal(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage), nil)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
