package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// bursting returns a group rate with a burst, under which a group's jobs run side by side.
func bursting(rate uint32, period time.Duration, burst uint32) settings {
	c := perGroup(rate, period)
	c.GroupBurst, c.HasGroupBurst, c.GroupConcurrency, c.HasGroupConcurrency = burst, true, 9, true
	return c
}

//
func TestGroupBurstIsNeitherExceededNorLostByANewLifetime(t *testing.T) {
	w := newWorld(t, nil)
	w.session().configure(bursting(24, day, 3))
	w.session().send(grouped("a1", "a2", "a3", "a4", "a5")...)
	w.session().finishAll(1, "a1")
	w.PowerCut(0)
	w.session().finishAll(9, "a2 a3")
	storetest.TakeOver(w.World, w.follow())
	w.opensAfter(time.Hour, "a4")
	w.session().send(grouped("b1", "b2", "b3", "b4")...)
	w.session().finishAll(9, "b1 b2 b3")
	w.Advance(day)
	w.session().finishAll(9, "a5 b4")
	w.Advance(time.Hour + timerSlack)
	equal(t, w.throttleRows(), 0)
}

//
func TestGroupBurstRefillsAfterARestoreOrWithoutARow(t *testing.T) {
	for _, period := range []time.Duration{time.Second, time.Hour} {
		w := newWorld(t, nil)
		w.session().configure(bursting(1, period, 3))
		if period == time.Hour {
			w.Store.Submit(store.Change{Batch: store.Restored(w.Clock.Wall())})
		}
		w.session().send(grouped("a1", "a2")...)
		w.PowerCut(0)
		w.opensAfter(period, "a1")
		w.Advance(3 * period)
		w.session().send(grouped("a3", "a4", "a5")...)
		w.session().finishAll(9, "a2 a3 a4")
	}
}

//
func TestGroupBurstFollowsItsPolicy(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	equal(t, s.tryConfigure(settings{GroupBurst: 2, HasGroupBurst: true}), wire.CodeQueueBadRequest)
	equal(t, s.tryConfigure(bursting(1, day, bounds.QueueRateMax)), wire.CodeQueueBadRequest)
	s.configure(bursting(1, day, 2))
	s.send(grouped("a1", "a2", "a3")...)
	s.settle(notStarted(outcome(s.take(1, "a1")[0], release, "")))
	s.finishAll(9, "a1 a2")
	s.configure(bursting(1, day, 40_000)) // which grants a used bucket no token
	s.take(9, "")
	s.send(grouped("b1", "b2", "b3")...)
	s.finishAll(9, "b1 b2 b3")
	s.configure(settings{HasGroupRate: true}) // which would be invalid if it left the burst
	w.Advance(timerSlack)
	s.finishAll(9, "a3")
}
