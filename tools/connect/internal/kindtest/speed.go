//go:build unix

package kindtest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
)

// InFlight is the window of a measured connector, and of each of its ends alone.
const InFlight = 256

// Body is the body of every measured message.
var Body = []byte(strings.Repeat("message ", 32))

var scale = flag.Float64("scale", 1, "factor on the number of messages in the benchmarks")

// System is a foreign server whose connectors are measured. Its functions use the client library directly, with
// InFlight messages in flight, and end the benchmark at an error. Each measurement has a new name for its stream,
// topic or queue.
type System struct {
	Kind         string
	Endpoint     string // without the kind
	SinkEndpoint string // if it differs
	Source, Sink string // their settings, in which NAME stands for the name
	Messages     int    // of the larger run
	Keyed        bool   // also measure the source with suppressed duplicates

	// Create prepares a name for a backlog. If it is nil, the system has none, and a producer and a consumer run at the
	// same time.
	Create  func(name string)
	Produce func(name string, n int)
	// Subscribe returns a function that consumes and acknowledges n messages, and then disconnects.
	Subscribe func(name string) (consume func(n int))
}

// Measure prints a row of the table for each role of a system.
func Measure(b *testing.B, s System) {
	if runtime.GOOS != "linux" {
		b.Skip("left out: the peak memory of a process is read from /proc")
	}
	m := &measurement{System: s, b: b}
	n := max(InFlight, int(float64(s.Messages)**scale))
	m.foreignAlone(n / 5) // warms up the server
	produce, consume := m.foreignAlone(n)
	send, keyed, receive := m.fitzAlone(n)
	m.row("source", n, consume, send, func(n int) (float64, int) { return m.source(n, "") })
	if s.Keyed {
		const suppressed = "\nrequire: {duplicates: suppressed}"
		m.row("source, suppressed", n/4, consume, keyed, func(n int) (float64, int) { return m.source(n, suppressed) })
	}
	m.row("sink", n, produce, receive, m.sink)
}

type measurement struct {
	System
	b     *testing.B
	names int
}

func (m *measurement) row(role string, n int, foreign, fitz float64, run func(n int) (rate float64, peakKiB int)) {
	_, small := run(n / 5)
	rate, large := run(n)
	fmt.Printf("\n| %-28s | %8d | %15.0f | %12.0f | %11.0f | %5.2f | %10.1f | %10.1f |\n",
		m.Kind+" "+role, n, foreign, fitz, rate, rate/min(foreign, fitz), float64(small)/1024, float64(large)/1024)
}

func (m *measurement) newName() string {
	m.names++
	name := "bench" + strconv.Itoa(m.names)
	if m.Create != nil {
		m.Create(name)
	}
	return name
}

// rateOf returns the messages per second of a function that moves n of them.
func rateOf(n int, move func()) float64 {
	start := time.Now()
	move()
	return float64(n) / time.Since(start).Seconds()
}

// together runs two functions at the same time.
func together(background, foreground func()) {
	var running sync.WaitGroup
	running.Go(background)
	foreground()
	running.Wait()
}

// Parallel makes n calls, of which width run at a time.
func Parallel(t testing.TB, n, width int, call func(i int) error) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range width {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && !t.Failed(); i = int(next.Add(1)) - 1 {
				if err := call(i); err != nil {
					t.Error(err)
				}
			}
		})
	}
	workers.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// Arrivals counts the messages that a callback has seen.
type Arrivals struct {
	count, wanted atomic.Int64
	reached       chan struct{}
}

// NewArrivals returns a count of zero.
func NewArrivals() *Arrivals { return &Arrivals{reached: make(chan struct{})} }

// Add counts a message.
func (a *Arrivals) Add() {
	if a.count.Add(1) == a.wanted.Load() {
		close(a.reached)
	}
}

// Await waits until the count is n. It can be called once.
func (a *Arrivals) Await(t testing.TB, n int) {
	a.wanted.Store(int64(n))
	if a.count.Load() >= int64(n) {
		return
	}
	select {
	case <-a.reached:
	case <-Context(t).Done():
		t.Fatalf("%d of %d messages have arrived", a.count.Load(), n)
	}
}

func (m *measurement) foreignAlone(n int) (produce, consume float64) {
	name := m.newName()
	if m.Create != nil {
		produce = rateOf(n, func() { m.Produce(name, n) })
		return produce, rateOf(n, func() { m.Subscribe(name)(n) })
	}
	read := m.Subscribe(name)
	produce = rateOf(n, func() { together(func() { m.Produce(name, n) }, func() { read(n) }) })
	return produce, produce
}

// fill stores n messages in the rig's queue, in two batches at a time.
func (m *measurement) fill(rig *connecttest.Rig, n int) {
	const size = InFlight / 2
	entries := slices.Repeat([]fitz.QueueEntry{{Body: Body}}, size)
	Parallel(m.b, (n+size-1)/size, 2, func(i int) error {
		_, err := rig.Client.Queue().SendMany(m.b.Context(), connecttest.Queue, entries[:min(size, n-i*size)], nil)
		return err
	})
}

func (m *measurement) fitzAlone(n int) (send, keyed, receive float64) {
	rig, ctx := connecttest.NewRig(m.b, "{}"), Context(m.b)
	defer rig.Broker.Kill()
	defer rig.Client.Close()
	send = rateOf(n, func() { m.fill(rig, n) })
	receive = rateOf(n, func() {
		handled := NewArrivals()
		consumer, err := rig.Client.Queue().Consume(ctx, connecttest.Queue,
			func(context.Context, *fitz.QueueMessage) error {
				handled.Add()
				return nil
			}, &fitz.ConsumeOptions{Concurrency: InFlight, Prefetch: InFlight})
		Check(m.b, err)
		handled.Await(m.b, n)
		Check(m.b, consumer.Drain(ctx))
	})
	if m.Keyed {
		keyed = rateOf(n, func() {
			Parallel(m.b, n, InFlight, func(i int) error {
				_, err := rig.Client.Queue().Send(ctx, connecttest.Queue, Body, &fitz.SendOptions{Key: strconv.Itoa(i)})
				return err
			})
		})
	}
	return send, keyed, receive
}

// newRig returns a broker with the definition of a role, and no runner yet.
func (m *measurement) newRig(endpoint, role, settings, name, more string) *connecttest.Rig {
	rig := connecttest.NewRig(m.b, fmt.Sprintf("{kind: %s, %s}", m.Kind, endpoint))
	rig.Apply(fmt.Sprintf("%s: {kind: %s, endpoint: e, %s}\nlimits: {in_flight: %d}%s",
		role, m.Kind, strings.ReplaceAll(settings, "NAME", name), InFlight, more))
	return rig
}

func (m *measurement) source(n int, require string) (rate float64, peakKiB int) {
	name := m.newName()
	rig := m.newRig(m.Endpoint, "source", m.Source, name, require)
	if m.Create != nil {
		m.Produce(name, n)
		return m.run(rig, n, func() {})
	}
	return m.run(rig, n, func() {
		rig.AwaitState(connectors.Running)
		m.Produce(name, n)
	})
}

func (m *measurement) sink(n int) (rate float64, peakKiB int) {
	name := m.newName()
	rig := m.newRig(cmp.Or(m.SinkEndpoint, m.Endpoint), "sink", m.Sink, name, "")
	m.fill(rig, n)
	if m.Create != nil {
		return m.run(rig, n, func() {})
	}
	consume := m.Subscribe(name)
	return m.run(rig, n, func() { consume(n) })
}

// run starts a runner, and times it from the last look at which it had moved nothing until it has moved n messages.
func (m *measurement) run(rig *connecttest.Rig, n int, meanwhile func()) (rate float64, peakKiB int) {
	defer rig.Broker.Kill()
	defer rig.Client.Close()
	start := time.Now()
	runner := rig.StartRunner()
	defer runner.Kill()
	together(meanwhile, func() {
		rig.Await(fmt.Sprint(n, " moved messages"), func() bool {
			asked := time.Now()
			count := moved(rig.Metrics)
			if count == 0 {
				start = asked
			}
			return count >= n || m.b.Failed()
		})
		rate = float64(n) / time.Since(start).Seconds()
	})
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", runner.Pid()))
	Check(m.b, err)
	return rate, numberIn(status, peakPattern)
}

var (
	movedPattern = regexp.MustCompile(`fitz_connect_moved_total\{.*\} (\S+)`)
	peakPattern  = regexp.MustCompile(`VmHWM:\s*(\d+)`)
)

// scraper asks for no compression, which would cost the runner time and memory.
var scraper = &http.Client{Transport: &http.Transport{DisableCompression: true}}

// moved returns a runner's count of moved messages, which is 0 until it serves its metrics.
func moved(address string) int {
	response, err := scraper.Get("http://" + address + "/metrics")
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the next look has the whole text
	return numberIn(text, movedPattern)
}

func numberIn(text []byte, pattern *regexp.Regexp) int {
	match := pattern.FindSubmatch(text)
	if match == nil {
		return 0
	}
	number, _ := strconv.ParseFloat(string(match[1]), 64)
	return int(number)
}
