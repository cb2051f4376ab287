package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func onAccount(body string) entry { return intoGroup("account", plain(body)[0]) }

// startWith takes a job, and suspends it until its children have ended. It returns the id of the first.
func (s stepper) startWith(body string, children ...entry) uint64 {
	s.w.t.Helper()
	d := s.take(9, body)[0]
	first := s.sendBatch(batchUnder(d.MessageID, "pack", children...)).FirstID
	s.await(d, "pack", untimed, "suspended")
	return first
}

func (s stepper) decline(body string) {
	s.w.t.Helper()
	s.settle(outcome(s.take(1, body)[0], reject, "declined"))
	s.w.Settle()
}

// declinedFlow returns a queue with hold_on_dead and the dead flow 1. Its dead child 2 holds its sibling 3 and the
// unrelated job 4, "ship".
func declinedFlow(t *testing.T) (world, stepper) {
	w := newWorld(t, nil)
	s := w.stating()
	s.configure(holdOnDead)
	s.send(unique("pay1", "k"))
	s.startWith("pay1", onAccount("card1"), onAccount("receipt1"))
	s.send(onAccount("ship"))
	s.decline("card1")
	w.statesFrom(1, "dead dead blocked blocked")
	return w, s
}

func TestCorrectionCancelsTheUnfinishedJobsOfADeadFlow(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stating()
	s.send(unique("pay", "k"))
	s.startWith("pay", plain("middle")[0], plain("running")[0], delayedBy(hourMs, plain("later")[0]))
	d := s.take(9, "middle running")
	grandchildren := s.fanOut(d[0], "card", "receipt")
	s.settle(outcome(grandchildren[0], reject, "declined"), outcome(grandchildren[1], release, ""))
	w.Settle()
	w.statesFrom(1, "dead dead running delayed dead ready")
	equal(t, s.cancel(s.send(unique("plain", "k"))), 0)
	w.statesFrom(1, "dead dead running delayed dead ready")
	s.send(replacing("new", "k"))
	w.Settle()
	for range 2 {
		w.statesFrom(1, "dead dead unknown unknown dead unknown")
		s = s.restart()
	}
	equal(t, s.drain(), "new")
}

func TestFlowIsRepairedAfterItsCorrectionIsCancelled(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stating()
	s.send(unique("pay", "k"))
	s.startWith("pay", plain("card", "receipt")...)
	s.decline("card")
	s.decline("receipt")
	equal(t, s.cancel(s.send(replacing("new", "k"))), 0)
	equal(t, s.retryDead(2), 0)
	s = s.restart()
	equal(t, s.retryDead(3), 0)
	equal(t, s.drain(), "card receipt pay")
	s.hasNoSteps()
}

//
func TestKeepDeadSparesAFlowUntilItsCorrectionHasEnded(t *testing.T) {
	w, s := declinedFlow(t)
	s.configure(settings{KeepDead: hourMs, HasKeepDead: true})
	s.send(replacing("pay2", "k"))
	w.Advance(2 * time.Hour)
	w.statesFrom(1, "dead dead unknown blocked ready")
	s.startWith("pay2", onAccount("card2"))
	equal(t, s.drain(), "card2 pay2 ship")
	w.Advance(time.Minute)
	w.statesFrom(1, "unknown unknown")
}

func TestCorrectionEndsAFlowWhoseDeathIsNotDurable(t *testing.T) {
	for operations := range 8 {
		t.Run(fmt.Sprint("cut after ", operations), func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.stating()
			s.send(unique("pay", "k"))
			d := s.take(9, "pay")[0]
			s.sendBatch(batchUnder(d.MessageID, "pack", plain("card")...))
			w.Stall()
			s.beginSettle(outcome(d, reject, "declined"))
			sent := s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, replacing("new", "k")))
			w.CutAfter(operations)
			w.Resume()
			stored := sent.Result(nil) == 0
			w.PowerCut(0)
			w.Settle()
			if ran := w.stating().drain(); stored || ran != "card" && ran != "pay card" {
				equal(t, ran, "new")
			}
		})
	}
}

func TestLargeFlowIsEndedAcrossACrash(t *testing.T) {
	for _, operations := range []int{3, 5, 7, 9, 11} {
		t.Run(fmt.Sprint("cut after ", operations), func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.stating()
			s.send(unique("pay", "k"))
			d := s.take(9, "pay")[0]
			for step := range 5 {
				s.sendBatch(batchUnder(d.MessageID, fmt.Sprint(step), plain(make([]string, bounds.StorageSliceMax/2)...)...))
			}
			s.settle(outcome(d, reject, "declined"))
			w.CutAfter(operations)
			s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, replacing("new", "k")))
			w.Settle()
			w.PowerCut(0)
			w.Settle()
			want := uint64(1)
			if w.stating().byKey("k").ID == d.MessageID { // the correction is lost
				want = 5 * bounds.StorageSliceMax / 2
			}
			equal(t, w.info().Ready, want)
		})
	}
}

//
func TestNoJobOfAnEndedFlowIsDeliveredBeforeItsCancellation(t *testing.T) {
	for name, end := range map[string]func(stepper, delivery){
		"dead":    func(s stepper, d delivery) { s.settle(outcome(d, reject, "declined")) },
		"waiting": func(s stepper, d delivery) { s.await(d, "0", untimed, "suspended") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.stating()
			s.send(unique("pay", "k"))
			d := s.take(9, "pay")[0]
			for step := range 12 {
				s.sendBatch(batchUnder(d.MessageID, fmt.Sprint(step), plain(make([]string, bounds.StorageSliceMax/2)...)...))
			}
			end(s, d)
			s.configure(settings{Paused: true, HasPaused: true})
			parked := w.stating().request(wire.TypeQueueTake, taking(9, 30))
			w.Stall()
			s.request(wire.TypeQueueEnqueueBatch, batchOf("", 0, replacing("new", "k")))
			s.request(wire.TypeQueueUnpause, &wire.QueueUnpauseRequest{Route: jobs})
			w.Resume()
			w.Settle()
			var reply wire.QueueTakeReply
			equal(t, parked.Result(&reply), 0)
			for _, x := range reply.Deliveries {
				equal(t, string(x.Body), "new")
			}
			equal(t, w.info().Ready+w.info().Running+w.info().Delayed, 1)
		})
	}
}

func TestChildOfACorrectionTakesThePlaceOfTheDeadChild(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts ", restarts), func(t *testing.T) {
			w, s := declinedFlow(t)
			next := func() {
				w.Settle()
				if restarts {
					s.restart()
					s = w.stating()
				}
				equal(t, w.Queue().Verify(), nil)
			}
			s.send(replacing("pay2", "k"))
			next()
			s.startWith("pay2", onAccount("card2"), onAccount("receipt2"))
			next()
			s.decline("card2")
			next()
			equal(t, s.drain(), "") // it holds its own sibling
			s.send(replacing("pay3", "k"))
			s.decline("pay3") // before it has a step
			s.send(replacing("pay4", "k"))
			next()
			s.startWith("pay4", onAccount("card4"), onAccount("receipt4"))
			next()
			s.finishAll(9, "card4")
			s.finishAll(9, "receipt4")
			next()
			d := s.take(9, "pay4")[0]
			w.Stall()
			completion := s.beginSettle(outcome(d, complete, ""))
			w.Settle()
			equal(t, s.record(4).State, wire.QueueJobStateBlocked)
			w.Resume()
			equal(t, completion.Result(nil), 0)
			next()
			w.statesFrom(1, "dead dead unknown ready")
			equal(t, s.drain(), "ship")
		})
	}
}

func TestChildOfAPlainSendStaysHeld(t *testing.T) {
	_, s := declinedFlow(t)
	s.send(replacing("pay2", "k"))
	s.decline("pay2")
	s.send(unique("deliver", "k"))
	s.waitsFor(s.startWith("deliver", onAccount("parcel")), "dead_letter#2")
}

func TestDeeperDeadLetterDoesNotHoldTheCorrection(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stating()
	s.configure(holdOnDead)
	s.send(unique("pay1", "k"))
	s.startWith("pay1", plain("middle")...)
	s.startWith("middle", onAccount("card1"))
	s.decline("card1")
	s.send(onAccount("ship"), replacing("pay2", "k"))
	s.startWith("pay2", onAccount("card2"))
	equal(t, s.drain(), "card2 pay2 ship")
}

func TestChildThatCannotRunYetLeavesItsPlaceToItsSiblings(t *testing.T) {
	w, s := declinedFlow(t)
	id := s.send(replacing("pay2", "k"))
	d := s.take(9, "pay2")[0]
	part := func(e entry, earlier ...uint32) wire.CommitPart {
		p := partUnder(id, "pack", partAfter(string(e.Body), earlier...))
		p.Send.Group, p.Send.HasGroup, p.Send.Delay, p.Send.HasDelay = e.Group, true, e.Delay, e.HasDelay
		return p
	}
	s.commit(part(delayedBy(hourMs, onAccount("reminder"))), part(intoGroup("other", plain("check")[0])),
		part(onAccount("receipt"), 1), part(onAccount("card")))
	s.await(d, "pack", untimed, "suspended")
	s = s.restart()
	s.finishAll(9, "check card")
	equal(t, s.drain(), "receipt")
	w.Advance(time.Hour + time.Second)
	equal(t, s.drain(), "reminder pay2 ship")
}
