package tests

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// Programs may compare these with ==, which the key of a map requires too.
var (
	_ map[fitz.PeekOptions]bool
	_ map[fitz.QueueConfigureOptions]bool
)

// apiCall is one run of a handler that calls a customer's API.
type apiCall struct {
	at  time.Duration
	job byte
}

// 50 customers get 2 jobs a second each. One answers with a 429 and is left alone for 10 s, while the
// others continue. That takes one policy, and one call in the handler.
func TestOneCustomerPausesAfterA429WhileTheOthersContinue(t *testing.T) {
	const customers, jobsEach, limited, limitedJob, pause = 50, 30, "customer-7", 4, 10 * time.Second
	synctest.Test(t, func(t *testing.T) {
		ctx, b := t.Context(), fitztest.Start(t)
		q := connect(t, b).Queue()
		must(t, q.Configure(ctx, jobs, &fitz.QueueConfigureOptions{GroupRate: new(uint32(2))}))
		for customer := range customers {
			entries := make([]fitz.QueueEntry, jobsEach)
			for i := range entries {
				entries[i] = fitz.QueueEntry{Body: []byte{byte(i)}, Group: fmt.Sprint("customer-", customer), MaxAttempts: 1}
			}
			_, err := q.SendMany(ctx, jobs, entries, nil)
			must(t, err)
		}

		var mu sync.Mutex
		start, calls := time.Now(), map[string][]apiCall{}
		gets429 := func(m *fitz.QueueMessage) bool {
			mu.Lock()
			defer mu.Unlock()
			calls[m.Group] = append(calls[m.Group], apiCall{time.Since(start), m.Body[0]})
			return m.Group == limited && len(calls[limited]) == limitedJob+1
		}
		handler := func(ctx context.Context, m *fitz.QueueMessage) error {
			if gets429(m) {
				return m.Pause(ctx, pause, nil)
			}
			return nil
		}
		for range 3 {
			_, err := connect(t, b).Queue().Consume(ctx, jobs, handler, &fitz.ConsumeOptions{Concurrency: 4})
			must(t, err)
		}
		time.Sleep(time.Minute) // virtual

		if info, err := q.Info(ctx, jobs, nil); err != nil || info.Ready+info.Delayed+info.Blocked+info.Running+info.Dead > 0 {
			t.Fatalf("jobs are left: %+v, %v", info, err)
		}
		mu.Lock()
		defer mu.Unlock()
		if len(calls) != customers {
			t.Fatalf("%d customers were called", len(calls))
		}
		for customer, made := range calls {
			if customer != limited {
				wantTwoJobsASecond(t, customer, made, 0, jobsEach, 0)
				continue
			}
			wantTwoJobsASecond(t, customer, made[:limitedJob+1], 0, limitedJob+1, 0)
			wantTwoJobsASecond(t, customer, made[limitedJob+1:], limitedJob, jobsEach, made[limitedJob].at+pause)
		}
	})
}

// wantTwoJobsASecond checks that the jobs from first to before end ran once and in order, starting at a time, and that
// the rate was neither exceeded nor wasted.
func wantTwoJobsASecond(t *testing.T, customer string, calls []apiCall, first, end int, from time.Duration) {
	t.Helper()
	if len(calls) != end-first {
		t.Fatalf("%s: %d calls, want %d: %v", customer, len(calls), end-first, calls)
	}
	const interval = time.Second / 2
	for i, call := range calls {
		switch {
		case int(call.job) != first+i:
			t.Fatalf("%s: job %d ran instead of %d", customer, call.job, first+i)
		case call.at < from || call.at > from+time.Duration(i+1)*interval:
			t.Fatalf("%s: job %d ran at %v, as call %d from %v", customer, call.job, call.at, i, from)
		case i >= 2 && call.at-calls[i-2].at < time.Second:
			t.Fatalf("%s: three calls from %v to %v", customer, calls[i-2].at, call.at)
		}
	}
}

// what a typed handler returns after its pause neither completes the job nor becomes its result.
func TestTypedHandlerPausesAndItsJobIsFoundByKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, start := t.Context(), time.Now()
		q := typed.NewResultQueue[int, string](connect(t, fitztest.Start(t)), jobs)
		id, err := q.Send(ctx, 1, &fitz.SendOptions{Unique: "order-1"})
		must(t, err)
		_, err = q.Consume(ctx, func(ctx context.Context, _ int, m *fitz.QueueMessage) (string, error) {
			if time.Since(start) == 0 {
				return "early", m.Pause(ctx, time.Second, nil)
			}
			return m.Unique, nil
		}, nil)
		must(t, err)
		synctest.Wait()
		if job, err := q.GetUnique(ctx, "order-1", nil); err != nil || job.ID != id || job.State != fitz.QueueJobStateReady {
			t.Fatalf("during the pause: %+v, %v", job, err)
		}
		if job, err := q.Wait(ctx, id, time.Minute, nil); err != nil || job.Result == nil || *job.Result != "order-1" {
			t.Fatalf("after the pause: %+v, %v", job, err)
		}
	})
}

//
func TestTypedQueueRetriesAndDropsTheDeadLetterThatHoldsAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, client := t.Context(), connect(t, fitztest.Start(t))
		must(t, client.Queue().Configure(ctx, jobs, &fitz.QueueConfigureOptions{HoldOnDead: new(true)}))
		q := typed.NewResultQueue[string, string](client, jobs)
		pay, err := q.Send(ctx, "pay", &fitz.SendOptions{Group: "order-1"})
		must(t, err)
		ship, err := q.Send(ctx, "ship", &fitz.SendOptions{Group: "order-1"})
		must(t, err)
		must(t, client.Queue().DeadLetter(ctx, jobs, pay, nil))
		job, err := q.Get(ctx, ship, nil)
		if err != nil || len(job.Waits) != 1 || job.Waits[0].Cause != "dead_letter" || *job.Waits[0].HeldBy != pay {
			t.Fatalf("behind the dead letter: %+v, %v", job, err)
		}
		must(t, q.RetryDead(ctx, pay, nil))
		if err := q.DropDead(ctx, pay, nil); fitz.CodeOf(err) != fitz.CodeQueueMessageNotDead {
			t.Fatalf("dropping the retried job: %v", err)
		}
		must(t, client.Queue().DeadLetter(ctx, jobs, pay, nil))
		must(t, typed.NewQueue[string](client, jobs).DropDead(ctx, pay, nil))
		if err := q.RetryDead(ctx, pay, nil); fitz.CodeOf(err) != fitz.CodeQueueMessageNotFound {
			t.Fatalf("retrying the dropped job: %v", err)
		}
	})
}
