package backlogtest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/e2e/scrape"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

var full = flag.Bool("full", false, "use the sizes of real machines")

func size(small, large int) int {
	if *full {
		return large
	}
	return small
}

const (
	mib    = 1 << 20
	secret = "the secret of the backlog tests, which is long enough"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machine is a broker with so much memory. No test may create a container, so the broker gets the GOMEMLIMIT that it
// would derive from one, and the test checks its peak.
type machine struct {
	*brokerproc.Broker
	t         *testing.T
	memoryMiB int
}

func startMachine(t *testing.T, memoryMiB, tenants int, args ...string) *machine {
	program, err := testtool.Build("broker/cmd/fitzd")
	check(t, err)
	var families []string
	for n := 1; n <= tenants; n++ {
		families = append(families, fmt.Sprintf("t%d: %d", n, n))
	}
	b, err := brokerproc.Start(t.Context(), brokerproc.Options{
		Command: []string{program}, Args: args,
		Env: []string{fmt.Sprint("GOMEMLIMIT=", memoryMiB*mib/10*9)}, StartTimeout: 10 * time.Minute,
		Tokens: fmt.Sprintf("hmac_secret: %q\nfamilies: %d\nfamily_map: {%s}\n", secret, tenants, strings.Join(families, ", ")),
	})
	check(t, err)
	t.Cleanup(b.Close)
	if !strings.Contains(b.Output(), "limits derived") {
		t.Errorf("the start has not logged its limits:\n%s", b.Output())
	}
	return &machine{b, t, memoryMiB}
}

// tenant connects as the tenant with a number.
func (m *machine) tenant(n int) *fitz.Client {
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: "test", Audience: []string{"fitz"}, Expires: time.Now().Add(24 * time.Hour), Family: fmt.Sprint("t", n),
		Permissions: []string{"queue://**#*"},
	})
	check(m.t, err)
	client, err := fitz.Connect(m.t.Context(), "fitz://"+m.Address(brokerproc.TokenTCP), fitz.WithToken(token))
	check(m.t, err)
	m.t.Cleanup(func() { client.Close() })
	return client
}

// checkPeak reports the most memory that the running process has had, and fails if the machine lacks it.
func (m *machine) checkPeak(when string) {
	m.t.Helper()
	pid, err := m.PID()
	check(m.t, err)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	check(m.t, err)
	field := func(name string) int {
		kib, err := strconv.Atoi(string(regexp.MustCompile(name + `:\s*(\d+)`).FindSubmatch(status)[1]))
		check(m.t, err)
		return kib
	}
	kib := field("VmHWM") - field("RssFile") // the kernel drops the program's code before it kills it
	m.t.Logf("%s: a peak of %d of %d MiB, and an index of %.0f MiB", when, kib/1024, m.memoryMiB, m.metric("fitz_queue_index_bytes")/mib)
	if kib/1024 > m.memoryMiB {
		m.t.Error("the machine would have killed the broker")
	}
}

func (m *machine) metric(name string) float64 {
	sums, err := scrape.Sums(m.t.Context(), m.Address(brokerproc.Admin), name)
	check(m.t, err)
	return sums[name]
}

// crash kills the broker and starts it again.
func (m *machine) crash() {
	check(m.t, m.Kill())
	began := time.Now()
	check(m.t, m.Restart(m.t.Context()))
	m.t.Logf("the restart took %v", time.Since(began).Round(time.Millisecond))
}

// fill sends batches of a size until the queue is full or has so many jobs, and returns how many it has sent.
func fill(t *testing.T, client *fitz.Client, route string, batch, most int, entry func(i int) fitz.QueueEntry) (sent int) {
	t.Helper()
	entries := make([]fitz.QueueEntry, batch)
	for ; sent < most; sent += batch {
		for i := range entries {
			entries[i] = entry(sent + i)
		}
		_, err := client.Queue().SendMany(t.Context(), route, entries, nil)
		if fitz.CodeOf(err) == fitz.CodeQueueFull {
			break
		}
		check(t, err)
	}
	return sent
}

// drain runs a handler until it has succeeded for so many jobs, and returns how often it has run. It fails if none runs for a minute.
func drain(
	t *testing.T, client *fitz.Client, selector string, jobs int, handler func(context.Context, *fitz.QueueMessage) error,
) int {
	t.Helper()
	var finished, runs atomic.Int64
	done := make(chan struct{})
	_, err := client.Queue().Consume(t.Context(), selector, func(ctx context.Context, m *fitz.QueueMessage) error {
		runs.Add(1)
		err := handler(ctx, m)
		if err == nil && finished.Add(1) == int64(jobs) {
			close(done)
		}
		return err
	}, &fitz.ConsumeOptions{Concurrency: 512})
	check(t, err)
	for before := int64(-1); ; before = runs.Load() {
		select {
		case <-done:
			return int(runs.Load())
		case <-time.After(time.Minute):
		}
		if runs.Load() == before {
			t.Fatalf("%d of %d jobs have finished", finished.Load(), jobs)
		}
	}
}
