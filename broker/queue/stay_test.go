package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s stepper) beginStay(d delivery, name string, timeout time.Duration) *request {
	r := s.request(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Timeout: millis(timeout), HasTimeout: true,
		ResetAttempts: true, HasResetAttempts: true, Stay: millis(time.Minute), HasStay: true,
	})
	s.w.Settle()
	return r
}

func (w world) answered(r *request, want string) {
	w.t.Helper()
	w.Settle()
	equal(w.t, r.Answered(), true)
	var reply wire.QueueAwaitStepReply
	equal(w.t, r.Result(&reply), 0)
	equal(w.t, fmt.Sprintf("%v %q %t", reply.State, reply.Value, reply.Stayed), want)
}

// startLongFlow returns a world in which the job "order" has been replayed, so that its run may stay.
func startLongFlow(t *testing.T) (world, stepper, delivery) {
	w, s, d := startJournal(t, func(l *bounds.Limits) { l.QueueStayStepsMin = 1 })
	w.answered(s.beginStay(d, "first", time.Millisecond), `suspended "" false`)
	w.Advance(timerSlack + time.Millisecond)
	return w, s, s.next()
}

//
func TestRunStaysThroughAShortWait(t *testing.T) {
	w, s, d := startLongFlow(t)
	id := d.MessageID
	other := w.session().request(wire.TypeQueueTake, taking(1, 20))
	nap := s.beginStay(d, "nap", 100*time.Millisecond)
	equal(t, nap.Answered(), false)
	equal(t, fmt.Sprint(s.record(id).State, " ", s.record(id).AwaitedStep), "blocked nap")
	w.Advance(100*time.Millisecond + timerSlack)
	w.answered(nap, `timed_out "" true`)
	equal(t, s.listed(id, "nap").Closed, true)

	wait := s.beginStay(d, "approval", day)
	s.keep(d, 60)
	s.signal(id, "approval", "yes", "", "approval false")
	w.answered(wait, `done "yes" true`)
	equal(t, other.Answered(), false)
	s = s.restart() // the KEEP has passed to the new reservation
	w.Advance(20 * time.Second)
	s.take(1, "")
	s.settle(outcome(d, complete, ""))
	s.hasNoSteps()
}

//
func TestShortSleepOfAStayEndsOnTime(t *testing.T) {
	w, s, d := startLongFlow(t)
	for _, name := range []string{"one", "two", "three"} {
		nap := s.beginStay(d, name, 3*time.Millisecond)
		w.Advance(2 * time.Millisecond)
		equal(t, nap.Answered(), false)
		w.Advance(time.Millisecond)
		w.answered(nap, `timed_out "" true`)
	}
}

//
func TestStayEnds(t *testing.T) {
	for name, end := range map[string]func(stepper, delivery){
		"after its time":       func(s stepper, _ delivery) { s.w.Advance(time.Second + timerSlack) },
		"for another job":      func(s stepper, _ delivery) { s.send(plain("other")...) },
		"at a cancel":          func(s stepper, d delivery) { s.cancelJob(d.MessageID) },
		"at a graceful cancel": func(s stepper, d delivery) { s.cancelGracefully(d.MessageID) },
		"at a resend":          func(s stepper, d delivery) { s.await(d, "approval", day, "suspended") },
		"at an outcome":        func(s stepper, d delivery) { s.stale(outcome(d, release, "")) },
		"at a pause": func(s stepper, d delivery) {
			s.pause(true)
			s.signal(d.MessageID, "approval", "yes", "", "approval false")
		},
		"without a token of the rate": func(s stepper, d delivery) {
			s.configure(settings{Rate: 1, HasRate: true, RatePeriod: millis(time.Hour), HasRatePeriod: true})
			s.request(wire.TypeQueueTake, taking(1, 20))
			s.send(plain("takes the token")...)
			s.signal(d.MessageID, "approval", "yes", "", "approval false")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s, d := startLongFlow(t)
			wait := s.beginStay(d, "approval", day)
			equal(t, wait.Answered(), false)
			end(s, d)
			w.answered(wait, `suspended "" false`)
			equal(t, s.beginKeep(d, 10).Result(nil) != 0, true)
		})
	}
}

//
func TestRunDoesNotStayWhileAnotherJobIsReady(t *testing.T) {
	w, s, d := startLongFlow(t)
	s.send(plain("other")...)
	w.answered(s.beginStay(d, "nap", time.Millisecond), `suspended "" false`)
}

//
func TestLostStayFreesItsJob(t *testing.T) {
	w, s, d := startLongFlow(t)
	s.beginStay(d, "approval", day)
	s.signal(d.MessageID, "approval", "yes", "", "approval false")
	equal(t, s.beginAwait(d, "approval", day).Result(nil), wire.CodeQueueInflightExpired)
	d = s.take(1, "order")[0]

	s.beginStay(d, "second", day)
	s.end()
	s = w.journaler()
	s.signal(d.MessageID, "second", "yes", "", "second false")
	s.take(1, "order")
}
