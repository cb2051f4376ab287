package backlogtest

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const orders = "queue://acme/jobs/orders"

// kinds make the jobs that take the most memory in some way.
var kinds = []func(i int) fitz.QueueEntry{
	func(i int) fitz.QueueEntry {
		return fitz.QueueEntry{Group: fmt.Sprintf("%0100d", i), Unique: fmt.Sprintf("%0100d", i)}
	},
	func(int) fitz.QueueEntry { return fitz.QueueEntry{Body: make([]byte, 100)} },
	func(i int) fitz.QueueEntry { return fitz.QueueEntry{Unique: fmt.Sprint("order-", i)} },
	func(i int) fitz.QueueEntry { return fitz.QueueEntry{Group: fmt.Sprint("customer-", i/5)} },
	func(i int) fitz.QueueEntry { return fitz.QueueEntry{Delay: time.Second, Priority: int32(i % 5)} },
	func(int) fitz.QueueEntry {
		return fitz.QueueEntry{KeepFinished: new(time.Hour), Headers: map[string]string{"trace": "0123456789abcdef"}}
	},
}

//
func TestSmallMachineSurvivesTenTenantsThatFillIt(t *testing.T) {
	const tenants, batch = 10, 100
	m, sent := startMachine(t, size(160, 512), tenants), map[int]int{}
	for n := 1; n <= tenants; n++ {
		client := m.tenant(n)
		sent[n] = fill(t, client, orders, batch, math.MaxInt, kinds[(n-1)%len(kinds)])
		if sent[n] == 0 {
			t.Errorf("tenant %d has no room", n)
		}
		client.Close()
	}
	t.Logf("the tenants have sent %v", sent)
	m.checkPeak("full")
	m.crash()
	purged, err := m.tenant(1).Queue().Purge(t.Context(), orders, nil)
	if err != nil || purged != uint64(sent[1]) {
		t.Fatalf("%d of %d jobs are purged: %v", purged, sent[1], err)
	}
	for n := 2; n <= tenants; n++ {
		drain(t, m.tenant(n), orders, sent[n], func(context.Context, *fitz.QueueMessage) error { return nil })
	}
	m.checkPeak("drained")
}

//
func TestOneQueueOfALargeMachineTakesMoreThanAMillionJobs(t *testing.T) {
	jobs := size(1_010_000, 10_000_000)
	m := startMachine(t, 8192, 1)
	client := m.tenant(1)
	if sent := fill(t, client, orders, 1000, jobs, func(int) fitz.QueueEntry { return fitz.QueueEntry{Body: []byte("0123456789abcdef")} }); sent != jobs {
		t.Fatalf("the queue is full at %d jobs", sent)
	}
	client.Close()
	m.checkPeak("sent")
	m.crash()
	info, err := m.tenant(1).Queue().Info(t.Context(), orders, nil)
	if err != nil || info.Ready != uint64(jobs) {
		t.Errorf("%d jobs are ready: %v", info.Ready, err)
	}
	m.checkPeak("restarted")
}

// the orders fill most of the budget, so that the flows would use up the rest long before the first one wakes.
func TestBacklogOfFlowsFinishes(t *testing.T) {
	flows, steps := size(2000, 50_000), 10 // broker/queue has the test with a million, which needs no SDK
	m := startMachine(t, 512, 1, "--limit", fmt.Sprint("queue_index_total_bytes_max=", 850*flows))
	client := m.tenant(1)
	order := func(i int) fitz.QueueEntry { return fitz.QueueEntry{Unique: fmt.Sprint("order-", i), MaxAttempts: 1} }
	if sent := fill(t, client, orders, 500, flows, order); sent != flows {
		t.Fatalf("the queue is full at %d orders", sent)
	}
	var effects atomic.Int64
	effect := func(context.Context) error {
		effects.Add(1)
		return nil
	}
	runs := drain(t, client, orders, flows, func(ctx context.Context, job *fitz.QueueMessage) error {
		return job.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) (err error) {
			for step := 0; step < steps && err == nil; step++ {
				if err = flow.Step(ctx, fmt.Sprint("step-", step), effect, nil); err == nil && step == steps/2 {
					err = flow.Sleep(ctx, "cool-off", time.Duration(size(3, 45))*time.Second)
				}
			}
			return err
		})
	})
	t.Logf("%d flows have finished in %d runs", flows, runs)
	if runs > 5*flows {
		t.Error("the workers have spun on jobs without room")
	}
	if effects.Load() != int64(flows*steps) {
		t.Errorf("%d flows have had %d effects", flows, effects.Load())
	}
	m.checkPeak("finished")
}
