package e2e_test

import (
	"crypto/rand"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const deep = 1_000_000

var roomForDeep = []string{"--limit", "queue_bytes_max=1073741824"}

func randomJob() wire.QueueEnqueueRequest {
	body := make([]byte, 100)
	_, _ = rand.Read(body) // never fails
	return wire.QueueEnqueueRequest{Route: jobQueue, Body: body}
}

// filledQueue starts a broker on a directory, with that many messages.
func filledQueue(b *testing.B, dir string, n int) *broker.Broker {
	server := startWith(b, dir, nil, roomForDeep...)
	c := connectTCP(b, server)
	for ; n > 0; n -= 250 {
		var frames []byte
		for range 250 {
			job := randomJob()
			frames = append(frames, c.Framed(rawclient.Encode(b, wire.TypeQueueEnqueue, &job))...)
		}
		c.Raw(frames)
		for range 250 {
			expectSuccess(b, c, wire.TypeQueueEnqueue)
		}
	}
	_ = c.Conn.Close()
	return server
}

// processorTime returns what reads the seconds of processor time of this process.
func processorTime(b *testing.B) func() float64 {
	idle := start(b)
	return func() float64 { return sum(b, idle, "process_cpu_seconds_total") }
}

func percentile(times []time.Duration, rank int) float64 {
	slices.Sort(times)
	return float64(times[(len(times)-1)*rank/100]) / float64(time.Microsecond)
}

// BenchmarkQueueRestart is the time from the start to the first message of a million. The floor opens the directory and reads their keys.
func BenchmarkQueueRestart(b *testing.B) {
	dir, cpu := b.TempDir(), processorTime(b)
	filledQueue(b, dir, deep).Close()
	var slowest, floor time.Duration
	var busiest float64
	for b.Loop() {
		began, used := time.Now(), cpu()
		server := startWith(b, dir, nil, roomForDeep...)
		c := connectTCP(b, server)
		c.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
		expectMessage(b, c, 0)
		slowest, busiest = max(slowest, time.Since(began)), max(busiest, cpu()-used)
		_ = c.Conn.Close()
		server.Close()

		began = time.Now()
		limits, keys := bounds.Default(), 0
		engine, err := disk.Open(disk.Options{Dir: dir, Limits: &limits, Fail: func(err error) { panic(err) }})
		if err != nil {
			b.Fatal(err)
		}
		err = engine.Scan([]byte{byte(store.QueueMessages)}, []byte{byte(store.QueueMessages) + 1}, false, func(_, _ []byte) bool { keys++; return true })
		if floor = max(floor, time.Since(began)); err != nil || keys != deep || engine.Close() != nil {
			b.Fatal(keys, err)
		}
	}
	b.ReportMetric(slowest.Seconds(), "s")
	b.ReportMetric(busiest, "cpu-s")
	b.ReportMetric(floor.Seconds(), "floor-s")
}

// BenchmarkReserveAtDepth is the median of RESERVE in a queue that keeps a million messages. The floor keeps a thousand, and is asked in turn.
func BenchmarkReserveAtDepth(b *testing.B) {
	var clients [2]*rawclient.Client
	var times [2][]time.Duration
	for i, n := range []int{deep, 1000} {
		clients[i] = connectTCP(b, filledQueue(b, b.TempDir(), n))
	}
	for b.Loop() {
		for n := range 2 * 2000 {
			c, began := clients[n%2], time.Now()
			c.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
			m := expectMessage(b, c, 0)
			times[n%2] = append(times[n%2], time.Since(began))
			c.Request(0, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: jobQueue, MessageID: m.MessageID, Token: m.Token})
			expectSuccess(b, c, wire.TypeQueueComplete)
			enqueueCopies(b, c, 1, randomJob())
		}
	}
	b.ReportMetric(percentile(times[0], 50), "µs")
	b.ReportMetric(percentile(times[1], 50), "floor-µs")
	b.ReportMetric(percentile(times[0], 50)/percentile(times[1], 50), "x-floor")
}

// heldClock is the clock of the process, which a benchmark holds while it prepares. Its timers go on, and so call early.
type heldClock struct {
	clock.Clock
	mu      sync.Mutex
	now     clock.Instant
	running time.Time // since when; zero while it is held
}

// set holds the clock at a time, or lets it run from there.
func (c *heldClock) set(now time.Duration, run bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now, c.running = clock.Instant(now), (time.Time{}); run {
		c.running = time.Now()
	}
}

func (c *heldClock) Now() clock.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running.IsZero() {
		return c.now
	}
	return c.now.Add(time.Since(c.running))
}

// Wall begins two seconds before a minute.
func (c *heldClock) Wall() time.Time { return time.Unix(1_800_000_000-2, int64(c.Now())) }

// BenchmarkDelaysOfOneSecond is how late a watcher hears of the latest of 100,000 delays that end in one second. The floor is the latest
// wake-up of a goroutine that sleeps meanwhile.
func BenchmarkDelaysOfOneSecond(b *testing.B) {
	const steps, each, delay = 1000, 100, 3
	var latest, floor time.Duration
	var busiest float64
	cpu := processorTime(b)
	for b.Loop() {
		now := &heldClock{Clock: clock.System()}
		server := startWith(b, b.TempDir(), []broker.Option{broker.WithClock(now)})
		c := connectTCP(b, server)
		for step := range time.Duration(steps) {
			now.set(step*time.Millisecond, false)
			enqueueCopies(b, c, each, wire.QueueEnqueueRequest{Route: jobQueue, Delay: delay, HasDelay: true})
		}
		c.Request(0, wire.TypeQueueSubscribe, &wire.QueueSubscribeRequest{Pattern: jobQueue})
		expectSuccess(b, c, wire.TypeQueueSubscribe)
		used := cpu()
		now.set(steps*time.Millisecond, true)
		var sleeper sync.WaitGroup
		sleeper.Go(func() {
			for at := clock.Instant(delay * time.Second); at.Sub(0) < (delay+1)*time.Second; at = at.Add(10 * time.Millisecond) {
				time.Sleep(at.Sub(now.Now()))
				floor = max(floor, now.Now().Sub(at))
			}
		})
		for hint := (wire.QueueNotify{}); hint.Ready < steps*each; {
			due := clock.Instant(delay*time.Second + time.Duration(hint.Ready/each)*time.Millisecond)
			if err := hint.DecodeValue(c.Expect(0, wire.TypeQueueNotify)); err != nil {
				b.Fatal(err)
			}
			latest = max(latest, now.Now().Sub(due))
		}
		sleeper.Wait()
		busiest = max(busiest, cpu()-used)
		_ = c.Conn.Close()
		server.Close()
	}
	b.ReportMetric(latest.Seconds()*1000, "ms-late")
	b.ReportMetric(floor.Seconds()*1000, "floor-ms-late")
	b.ReportMetric(busiest, "cpu-s")
}

// BenchmarkFullMinute is the time from the minute until a subscriber has the occurrences of a full family, and that of an ACQUIRE with its
// RELEASE meanwhile. The floor is the same pair in the second before.
func BenchmarkFullMinute(b *testing.B) {
	const minute = clock.Instant(2 * time.Second)
	n, cpu := int(bounds.Default().SchedulesPerFamilyMax), processorTime(b)
	var latest time.Duration
	var before, during []time.Duration
	var busiest float64
	for b.Loop() {
		now := &heldClock{Clock: clock.System()}
		server := startWith(b, b.TempDir(), []broker.Option{broker.WithClock(now)})
		c, holder := connectTCP(b, server), connectTCP(b, server)
		defineEachMinute(b, c, n, make([]byte, 32))
		c.Patience = 10 * time.Second // a lost occurrence ends the benchmark
		now.set(0, true)
		heard := make(chan error, 1)
		go func() {
			var err error
			for i := 0; i < n && err == nil; i++ {
				_, err = c.Read()
			}
			latest = max(latest, now.Now().Sub(minute))
			heard <- err
		}()
		pair := func() time.Duration {
			time.Sleep(200 * time.Microsecond) // the holder must not fill the machine itself
			return latencies(b, holder, 1)[0]
		}
		for time.Sleep(time.Second); now.Now() < minute; {
			before = append(before, pair())
		}
		used := cpu()
		for len(heard) == 0 {
			during = append(during, pair())
		}
		if err := <-heard; err != nil {
			b.Fatalf("%v occurrences are lost: %v", sum(b, server, "fitz_schedule_notify_dropped_total"), err)
		}
		busiest = max(busiest, cpu()-used)
		_, _ = c.Conn.Close(), holder.Conn.Close()
		server.Close()
	}
	b.ReportMetric(latest.Seconds(), "s")
	b.ReportMetric(busiest, "cpu-s")
	b.ReportMetric(percentile(during, 50), "lease-p50-µs")
	b.ReportMetric(percentile(before, 50), "floor-p50-µs")
	b.ReportMetric(percentile(during, 99), "lease-p99-µs")
	b.ReportMetric(percentile(before, 99), "floor-p99-µs")
}
