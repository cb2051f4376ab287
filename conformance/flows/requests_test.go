package flows

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// A resumed flow reads its finished steps in pages, so its requests do not grow with each round.
func TestPollingTakesAFewRequestsARound(t *testing.T) {
	const rounds, requestsMax = 60, 12
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s, withoutStays...)
		x.startWorker(t)
		before := x.requests(t)
		j := x.start(t, nil, slices.Repeat([]Op{step("look"), nap("pause")}, rounds)...)
		r, err := x.queue.Wait(t.Context(), orders, j.id, patience, nil)
		check(t, err)
		equal(t, r.State, fitz.QueueJobStateCompleted)
		equal(t, j.runCount() > rounds/2, true) // on a busy machine, a nap can be over before it suspends the job
		each := (x.requests(t) - before) / rounds
		t.Logf("%.1f requests a round", each)
		if each < 1 || each > requestsMax {
			t.Errorf("want 1 to %d", requestsMax)
		}
	})
}

// withoutStays are the arguments of a broker that makes a new run follow every suspension.
var withoutStays = []string{"--limit", "queue_stay_steps_min=100000"}

// A round of a long loop replays nothing, and a drain or a cancel still reaches it.
func TestLongLoopStaysInItsWorker(t *testing.T) {
	const rounds = 60
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s, "--limit", "queue_stay_steps_min=4", "--limit", "queue_stay_ms=60000")
		x.startWorker(t)
		loop := slices.Repeat([]Op{step("look"), nap("pause")}, rounds)
		j := x.start(t, nil, append(loop, wait("go"), step("went"), guard(wait("never")).catch(step("close")))...)
		j.waitsFor("go")
		j.signal("go", "on")
		j.waitsFor("never")
		if runs := j.runCount(); runs > 5 {
			t.Errorf("%d rounds took %d runs", rounds, runs)
		}
		check(t, x.worker.Signal(syscall.SIGTERM))
		_, _ = x.worker.Wait() // it has exited either way
		x.startWorker(t)
		j.cancel()
		equal(t, j.end().State, fitz.QueueJobStateCancelled)
		equal(t, fmt.Sprint(j.callsOf("look"), j.callsOf("went"), j.callsOf("close")), fmt.Sprint(rounds, 1, 1))
	})
}

// A replay does not ask for the results of each earlier round.
func TestReplayReadsResultsTogether(t *testing.T) {
	const rounds = 30
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s, withoutStays...)
		x.startWorker(t)
		_, child := x.add(nil)
		var loop []Op
		for i := range rounds {
			name := fmt.Sprint("tool-", i)
			loop = append(loop, send(name, child), wait(name), results(name))
		}
		j := x.start(t, nil, append(loop, Op{Op: "sleep", Name: "pause"}.within(time.Hour), step("last"))...)
		j.waitsFor("pause")
		before := x.requests(t)
		j.endWait()
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, strings.Count(j.lastTrace(), "=completed"), rounds)
		if used := x.requests(t) - before; used >= rounds {
			t.Errorf("the replay of %d rounds took %.0f requests", rounds, used)
		}
	})
}

// The values of concurrent steps do not wait for each other's fsync. All functions return at once.
func TestConcurrentStepsShareFsyncs(t *testing.T) {
	const steps = 100
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		var each []Op
		for i := range steps {
			each = append(each, step(fmt.Sprint("item-", i)))
		}
		var begun atomic.Int32
		var before atomic.Int64
		allBegun := make(chan struct{})
		j := x.send(t, 0, func(c call) answer {
			if begun.Add(1) == steps {
				before.Store(int64(x.metric(t, fsyncCounter)))
				close(allBegun)
			}
			<-allBegun
			return succeed(c)
		}, scope(all(each...)))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		if used := int64(x.metric(t, fsyncCounter)) - before.Load(); used >= steps {
			t.Errorf("%d values took %d fsyncs", steps, used)
		}
	})
}

var (
	requestCounter = regexp.MustCompile(`(?m)^fitz_queue_requests_total\S* (\S+)$`)
	fsyncCounter   = regexp.MustCompile(`(?m)^fitz_storage_flush_seconds_count\S* (\S+)$`)
)

// requests returns how many requests the queue has had.
func (x *site) requests(t *testing.T) float64 { return x.metric(t, requestCounter) }

// metric returns the sum of the broker's series that a pattern matches.
func (x *site) metric(t *testing.T, series *regexp.Regexp) (total float64) {
	response, err := http.Get("http://" + x.broker.Address(brokerproc.Admin) + "/metrics")
	check(t, err)
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	check(t, err)
	for _, match := range series.FindAllSubmatch(metrics, -1) {
		count, err := strconv.ParseFloat(string(match[1]), 64)
		check(t, err)
		total += count
	}
	return total
}
