package queue_test

import (
	"errors"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func (w world) demands(selector string, want uint64) {
	w.t.Helper()
	p := admindispatch.QueueDemand{Family: 1, Selector: selectorOf(selector)}
	equal(w.t, must(w.Queue().Admin().QueueDemand(w.t.Context(), &p)).Demand, want)
}

func TestDemandIsTheRunningAndReadyJobsOfASelector(t *testing.T) {
	w := inMemory(t, nil)
	w.demands(every, 0)
	s := w.controlling()
	s.send(plain("a", "b", "c")...)
	s.enqueue(mail, "d")
	w.demands(jobs, 3)
	w.demands(every, 4)
	w.demands("queue://r/a/unused", 0)
	taken := s.take(2, "a b")
	w.demands(jobs, 3)
	s.settle(outcome(taken[0], complete, ""))
	equal(t, s.makeDead(taken[1].MessageID+1, "by hand"), 0)
	w.demands(jobs, 1)
}

func TestDemandOfAPausedQueueIsItsRunningJobs(t *testing.T) {
	w := inMemory(t, nil)
	s := w.steerer()
	s.send(plain("a", "b", "c")...)
	running := s.take(1, "a")
	equal(t, s.pauseFor("", 5*time.Second), 0)
	w.demands(jobs, 1)
	s.settle(outcome(running[0], complete, ""))
	w.demands(jobs, 0)
	w.Advance(6 * time.Second)
	w.demands(jobs, 2)
}

func TestDemandLeavesOutJobsThatWait(t *testing.T) {
	w := inMemory(t, nil)
	s := w.steerer()
	s.send(delayedBy(5000, plain("later")[0]))
	w.demands(jobs, 0)
	s.send(grouped("a1", "a2", "a3", "b1")...)
	w.demands(jobs, 2)
	equal(t, s.pauseFor("b", time.Hour), 0)
	w.demands(jobs, 1)
	w.Advance(6 * time.Second) // without any worker
	w.demands(jobs, 2)
}

func TestDemandStaysWithinTheConcurrency(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	s.configure(settings{Concurrency: 2, HasConcurrency: true})
	s.send(plain("a", "b", "c", "d", "e")...)
	w.demands(jobs, 2)
	s.take(2, "a b")
	w.demands(jobs, 2)
	s.configure(settings{Concurrency: 1, HasConcurrency: true})
	w.demands(jobs, 2)
}

func TestDemandStaysWithinTheRateAndAboveZero(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	s.configure(settings{Rate: 1, HasRate: true, RatePeriod: 60_000, HasRatePeriod: true})
	s.send(plain("a", "b", "c", "d", "e", "f")...)
	s.settle(outcome(s.take(1, "a")[0], complete, ""))
	w.demands(jobs, 1) // although no token is left
	s.configure(settings{Rate: 180, HasRate: true})
	w.demands(jobs, 3)
	s.configure(settings{Burst: 4, HasBurst: true})
	w.demands(jobs, 4)
}

func TestDemandCountsMoreQueuesThanOneBatch(t *testing.T) {
	const queues = 2*bounds.StorageSliceMax + 1
	w := inMemory(t, nil)
	s := w.session()
	w.many(queues, func(i int) *request { return s.offer(numbered(i), "a", 0) })
	w.demands(every, queues)
}

func TestDemandOfAnUnknownTenantIsAnError(t *testing.T) {
	w := world{storetest.New(t, storetest.Options{Memory: true, Families: 2}), t}
	ask := func(family uint32) error {
		_, err := w.Queue().Admin().QueueDemand(t.Context(), &admindispatch.QueueDemand{Family: family, Selector: selectorOf(every)})
		return err
	}
	equal(t, ask(2), nil)
	rejection, rejected := errors.AsType[*admindispatch.Rejection](ask(3))
	equal(t, rejected && rejection.Status == 404, true)
}
