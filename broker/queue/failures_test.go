package queue_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// worker returns a session with a service name.
func (w world) worker(service string) session {
	s := w.session()
	s.From = peer.Origin{Service: service, Address: "192.0.2.1:7"}
	return s
}

// next takes one job, whatever its attempt.
func (s session) next() delivery {
	var reply wire.QueueTakeReply
	equal(s.w.t, s.Call(wire.TypeQueueTake, taking(1, 0), &reply), 0)
	return reply.Deliveries[0]
}

// traced returns an outcome without a backoff, whose causes and trace follow from its reason.
func traced(d delivery, o wire.QueueOutcome, reason string) settlement {
	x := outcome(d, o, reason)
	x.Causes, x.HasCauses, x.Trace, x.HasTrace, x.HasDelay = "cause of "+reason, true, "trace of "+reason, true, o == again
	return x
}

func (w world) failuresOf(id uint64) ([]wire.QueueJobFailure, wire.Code) {
	var reply wire.QueueFailuresReply
	code := w.session().Call(wire.TypeQueueFailures, &wire.QueueFailuresRequest{Route: jobs, MessageID: id}, &reply)
	return reply.Failures, code
}

// hasFailed checks a job's failures, each as attempt, service and reason.
func (w world) hasFailed(id uint64, want ...string) {
	w.t.Helper()
	failures, code := w.failuresOf(id)
	equal(w.t, code, 0)
	var got []string
	for _, f := range failures {
		got = append(got, fmt.Sprintf("%d %s: %s", f.Attempt, f.Service, f.Reason))
	}
	equal(w.t, strings.Join(got, ", "), strings.Join(want, ", "))
}

//
func TestCaughtStepFailureKeepsItsTrace(t *testing.T) {
	for _, kept := range []bool{false, true} {
		w, s, d := startFlow(t, nil)
		if kept {
			s.keep(d, 30)
		}
		equal(t, s.Call(wire.TypeQueueFailStep, &wire.QueueFailStepRequest{
			Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: "ship", Trace: "at ship", HasTrace: true,
			Failure: wire.QueueStepFailure{Reason: strings.Repeat("é", bounds.QueueReasonBytesMax/2)},
		}, nil), 0)
		w.PowerCut(0)
		failures, _ := w.failuresOf(d.MessageID)
		equal(t, len(failures), 1)
		equal(t, failures[0].Trace, "at ship")
		equal(t, failures[0].Reason, `step "ship" failed: `+strings.Repeat("é", 502))
		w.Check()

		s = w.stepper()
		equal(t, s.record(d.MessageID).Attempts, 0)
		equal(t, s.beginForce(d.MessageID).Result(nil), 0)
		w.hasRowsIn("")
	}
}

//
func TestCaughtStepFailuresAreLogged(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.stepper()
	s.send(plain("order")...)
	d := s.next()
	for i := range bounds.QueueDeadLoggedMax + 2 {
		s.failStep(d, fmt.Sprint("ship", i), "")
	}
	w.Advance(time.Second)
	equal(t, strings.Count(log.String(), `msg="failed step" family=1 route=`+jobs+" id=1"), bounds.QueueDeadLoggedMax)
	equal(t, strings.Contains(log.String(), "Error: ship0 is down"), true)
	equal(t, strings.Contains(log.String(), `msg="more failed steps" family=1 count=2`), true)
}

// storedFailures returns the number and the bytes of the rows.
func (w world) storedFailures() (count, bytes int) {
	w.Settle()
	equal(w.t, w.Store.Flush(), nil)
	equal(w.t, w.Store.Each(store.QueueFailures, func(_ store.Key, value []byte) bool {
		count, bytes = count+1, bytes+len(value)
		return true
	}), nil)
	return count, bytes
}

func (w world) hasNoFailures() {
	w.t.Helper()
	count, _ := w.storedFailures()
	equal(w.t, count, 0)
}

//
func TestJobKeepsItsFirstAndLatestFailures(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueAttemptsMax = 0 })
	s := w.worker("mailer")
	id := s.send(plain("a")...)
	w.hasFailed(id)
	var all []string
	for n := 1; n <= 300; n++ { // beyond what the count's byte can hold
		s.settle(traced(s.next(), again, fmt.Sprint("error ", n)))
		all = append(all, fmt.Sprintf("%d mailer: error %d", n, n))
		w.hasFailed(id, append(all[:1:1], all[max(1, n-4):]...)...)
	}
	s.settle(traced(s.next(), reject, "declined"))
	w.Restart(0)
	w.Check()
	equal(t, w.stating().retryDead(id), 0)
	s = w.worker("new mailer")
	s.settle(traced(s.next(), again, "later"))
	w.hasFailed(id, all[0], all[298], all[299], "301 mailer: declined", "1 new mailer: later")

	failures, _ := w.failuresOf(id)
	equal(t, failures[4], wire.QueueJobFailure{
		FailedAt: uint64(w.Clock.Wall().UnixMilli()), Attempt: 1, Service: "new mailer", Address: "192.0.2.1:7",
		Reason: "later", Causes: "cause of later", Trace: "trace of later",
	})
	equal(t, w.get(id).LastError, "later")

	s.settle(outcome(s.next(), complete, ""))
	_, code := w.failuresOf(id)
	equal(t, code, wire.CodeQueueMessageNotFound)
	w.hasNoFailures()
}

//
func TestLossIsAFailureOfItsWorker(t *testing.T) {
	w := newWorld(t, nil)
	id := w.session().send(plain("a")...)
	crashed := w.worker("crashed")
	crashed.next()
	crashed.end()
	w.hasFailed(id, "1 crashed: the worker's session ended")

	killed := w.worker("killed")
	killed.keep(killed.next(), 5)
	killed.end()
	w.Advance(time.Minute)
	w.hasFailed(id, "1 crashed: the worker's session ended", "2 killed: the reservation expired")
}

//
func TestOnlyAFailedAttemptIsAFailure(t *testing.T) {
	w := newWorld(t, nil)
	s := w.worker("mailer")
	id := s.send(plain("a")...)
	s.settle(outcome(s.next(), release, ""))
	s.settle(after(time.Second, outcome(s.next(), snooze, "")))
	w.hasFailed(id)

	w.Advance(time.Second)
	w.Fill(true)
	w.Advance(time.Second) // so that the broker measures the disk
	s.settle(traced(s.next(), again, "in full storage"))
	w.hasFailed(id)
	equal(t, w.Metric("fitz_queue_failures_dropped_total"), 1)
	w.hasNoFailures()
}

//
func TestNoFailureOutlivesItsJob(t *testing.T) {
	for name, remove := range map[string]func(s stepper, d delivery){
		"cancelled": func(s stepper, d delivery) {
			s.settle(traced(d, again, "no"))
			equal(t, s.cancel(d.MessageID), 0)
		},
		"dropped": func(s stepper, d delivery) {
			s.settle(traced(d, reject, "no"))
			equal(t, s.dropDead(d.MessageID), 0)
		},
		"purged": func(s stepper, d delivery) {
			s.settle(traced(d, again, "no"))
			equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
		},
		"completed before its failure is durable": func(s stepper, d delivery) {
			s.settle(traced(d, again, "no"), outcome(d, complete, ""))
		},
	} {
		for earlier := range 3 {
			t.Run(fmt.Sprint(name, " after ", earlier), func(t *testing.T) {
				w := newWorld(t, nil)
				s := w.stating()
				s.send(keptFor(60_000, plain("a")[0]))
				for range earlier {
					s.settle(traced(s.next(), again, "earlier"))
				}
				remove(s, s.next())
				w.hasNoFailures()
			})
		}
	}
}

// failAll fails so many new jobs once, each with the largest trace, and returns the first ID.
func (s session) failAll(count int) (first uint64) {
	for i := range count {
		id := s.send(plain("a")...)
		if i == 0 {
			first = id
		}
		x := traced(s.next(), reject, "down")
		x.Trace = noise(id, bounds.QueueTraceBytesMax)
		s.settle(x)
		s.w.Advance(time.Millisecond)
	}
	return first
}

// failIn sends a job to a queue that has no ready job, rejects it with a trace, and returns its ID.
func (s session) failIn(route, trace string) (id uint64) {
	id = s.enqueue(route, "a")
	var taken wire.QueueTakeReply
	equal(s.w.t, s.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 9, Batch: 1}, &taken), 0)
	x := traced(taken.Deliveries[0], reject, "down")
	x.Trace = trace
	equal(s.w.t, s.Call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []settlement{x}}, nil), 0)
	return id
}

// noise returns a text that compresses badly.
func noise(seed uint64, size int) string {
	text := make([]byte, size)
	for i := range text {
		seed = seed*6364136223846793005 + 1442695040888963407
		text[i] = '!' + byte(seed>>58)
	}
	return string(text)
}

//
func TestOutageStaysWithinTheLimitOfFailures(t *testing.T) {
	const limit, count = 128 << 10, 200 // their traces exceed the quota
	for name, options := range map[string]storetest.Options{
		"setting":         {Limits: func(l *bounds.Limits) { l.QueueFailureBytesMax = limit }},
		"quota":           {Quotas: store.Quotas{1: 8 * limit}},
		"quota in memory": {Memory: true, Quotas: store.Quotas{1: 8 * limit}},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{storetest.New(t, options), t}
			first := w.worker("mailer").failAll(count)
			stored, bytes := w.storedFailures()
			if bytes > limit || bytes < limit/2 {
				t.Fatalf("the failures take %d bytes, and the limit is %d", bytes, limit)
			}
			equal(t, int(w.Metric("fitz_queue_failures_dropped_total")), count-stored)
			if usage := w.Store.For(1).Usage(); usage > 8*limit/4 {
				t.Fatalf("the family uses %d bytes of its quota", usage)
			}
			w.hasFailed(first)
			equal(t, w.get(first).LastError, "down")
			w.hasFailed(first+count-1, "1 mailer: down")
			w.Check()
		})
	}
}

//
func TestOutageLeavesTheFailuresOfOtherQueues(t *testing.T) {
	const payments = "queue://r/a/payments"
	w := newWorld(t, func(l *bounds.Limits) { l.QueueFailureBytesMax = 128 << 10 })
	s := w.worker("mailer")
	id := s.failIn(payments, "at pay")

	w.hasFailed(s.failAll(100))
	var reply wire.QueueFailuresReply
	equal(t, s.Call(wire.TypeQueueFailures, &wire.QueueFailuresRequest{Route: payments, MessageID: id}, &reply), 0)
	equal(t, len(reply.Failures), 1)
}

//
func TestOutageInManyQueuesKeepsTheNewestFailures(t *testing.T) {
	const limit = 256 << 10 // which is about 30 failures
	for name, queues := range map[string]int{"less than one failure fits a queue's share": 40, "less than two fit": 14} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(l *bounds.Limits) { l.QueueFailureBytesMax = limit })
			s := w.worker("mailer")
			var asked []*wire.QueueFailuresRequest
			for w.Metric("fitz_queue_failures_dropped_total") == 0 && len(asked) < 100 {
				route := fmt.Sprintf("queue://r/a/%02d", len(asked)*3%queues) // so that the order of names is not that of ages
				id := s.failIn(route, noise(1, bounds.QueueTraceBytesMax))
				asked = append(asked, &wire.QueueFailuresRequest{Route: route, MessageID: id})
				w.Advance(time.Millisecond)
			}
			stored, bytes := w.storedFailures()
			if bytes > limit/4*3 || bytes < limit/4*3-2*bounds.QueueTraceBytesMax {
				t.Fatalf("%d of %d failures are left, with %d bytes of %d", stored, len(asked), bytes, limit)
			}
			equal(t, int(w.Metric("fitz_queue_failures_dropped_total")), len(asked)-stored)
			for i, request := range asked {
				var reply wire.QueueFailuresReply
				equal(t, s.Call(wire.TypeQueueFailures, request, &reply), 0)
				equal(t, len(reply.Failures) == 1, i >= len(asked)-stored)
			}
			w.Check()
		})
	}
}

//
func TestLoweredLimitOfFailuresAppliesToMoreQueuesThanOneSlice(t *testing.T) {
	const queues, limit = bounds.StorageSliceMax + 50, 4 << 10
	w := newWorld(t, nil)
	s := w.worker("mailer")
	for i := range queues {
		s.failIn(fmt.Sprint("queue://r/a/", i), "at ship")
	}
	w.Limits.QueueFailureBytesMax = limit
	w.Restart(0)
	id := w.worker("mailer").failIn(jobs, "at ship")
	w.Advance(time.Millisecond)
	stored, bytes := w.storedFailures()
	if stored < 10 || bytes > limit/4*3 {
		t.Fatalf("%d failures are left, with %d bytes of %d", stored, bytes, limit)
	}
	w.hasFailed(id, "1 mailer: down")
}

//
func TestLoweredLimitOfFailuresAppliesAtTheNextFailure(t *testing.T) {
	w := newWorld(t, nil)
	w.worker("mailer").failAll(10)
	w.Limits.QueueFailureBytesMax = 0
	w.Restart(0)
	w.worker("mailer").failAll(1)
	w.hasNoFailures()
}

//
func TestSalvageKeepsTheFailuresOfKeptJobs(t *testing.T) {
	w := newWorld(t, nil)
	first := w.worker("mailer").failAll(3)
	var damage store.Batch
	damage.Set(append(store.QueueFailures.At(1, routeOf(jobs).Path(), first), 0), []byte("garbage"))
	damage.Delete(store.QueueBodies.At(1, "", first+1))
	equal(t, len(w.Repair(damage)), 2)
	w.Check()
	w.hasFailed(first)
	w.hasFailed(first+2, "1 mailer: down")
	stored, _ := w.storedFailures()
	equal(t, stored, 1)
}
