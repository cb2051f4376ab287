package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// suspendAll sends jobs, and suspends each of them for a minute.
func (s stepper) suspendAll(entries ...entry) {
	s.w.t.Helper()
	s.send(entries...)
	for _, e := range entries {
		s.await(s.take(1, string(e.Body))[0], "nap", time.Minute, "suspended")
		s.w.Advance(time.Second)
	}
}

//
func TestWokenJobsGoAheadOfTheBacklog(t *testing.T) {
	for name, restarts := range map[string]bool{"running": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			s := newWorld(t, nil).stepper()
			s.suspendAll(plain("w1", "w2", "w3", "w4", "w5", "w6", "w7")...)
			s.send(plain("n1", "n2", "n3", "n4")...)
			s.w.Advance(time.Minute)
			if restarts {
				s = s.restart()
			}
			s.take(2, "w1 w2")
			s.take(9, "w3 n1 w4 w5 w6 n2 w7 n3 n4")
			equal(t, s.w.Queue().Verify(), nil)
		})
	}
}

func TestWokenJobOfAGroupGoesAheadOfTheBacklog(t *testing.T) {
	s := newWorld(t, nil).stepper()
	s.suspendAll(grouped("a1")...)
	s.send(plain("n1", "n2")...)
	s.send(grouped("a2")...)
	s.w.Advance(time.Minute)
	s.take(9, "a1 n1 n2")
}

func TestWokenJobYieldsToAHigherPriorityWhichTakesNoTurnFromOthers(t *testing.T) {
	s := newWorld(t, nil).stepper()
	s.suspendAll(plain("w1", "w2", "w3", "w4")...)
	s.send(plain("n1")...)
	s.w.Advance(time.Minute)
	s.take(2, "w1 w2")
	s.send(entry{Body: []byte("urgent"), Priority: 1, HasPriority: true})
	s.take(9, "urgent w3 n1 w4")
}

func TestWokenJobKeepsItsPlaceWhenReleasedAndGoesLastWhenSnoozed(t *testing.T) {
	s := newWorld(t, nil).stepper()
	s.suspendAll(plain("woken")...)
	s.send(plain("n1", "n2")...)
	s.w.Advance(time.Minute)
	s.settle(outcome(s.take(1, "woken")[0], release, ""))
	snoozed := outcome(s.take(1, "woken")[0], wire.QueueOutcomeSnooze, "")
	snoozed.Delay, snoozed.HasDelay = 1000, true
	s.settle(snoozed)
	s.w.Advance(2 * time.Second)
	s.take(9, "n1 n2 woken")
}
