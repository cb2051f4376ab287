package flows

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// This file has the two long-lived flows that the tests of kills share: an agent and a subscription.

// agentProgram opens a box, runs the ops that a deploy has added, and thinks for some rounds. It then waits until it is
// cancelled, and closes the box.
func agentProgram(rounds int, added ...Op) Op {
	loop := slices.Repeat([]Op{step("think"), nap("pause")}, rounds)
	return guard(slices.Concat([]Op{step("open")}, added, loop, []Op{wait("never")})...).catch(step("close").shielded()).rethrow()
}

// hasCleanedUp checks that an agent ends as cancelled, closes its box if it has begun, and does not think after that.
func (j *job) hasCleanedUp() {
	j.t.Helper()
	r := j.await(func(fitz.QueueJobRecord) bool { return false })
	_, cleanUp, closed := strings.Cut(j.effects(), "close")
	if r.State != fitz.QueueJobStateCancelled || !closed && j.effects() != "" || strings.Contains(cleanUp, "think") {
		j.t.Errorf("an agent is %s with the error %q, after %q", r.State, r.LastError, j.effects())
	}
}

// subscription is a job that restarts for each of its months.
type subscription struct {
	*job
	months []*month
}

// month is one generation of a subscription.
type month struct {
	*record
	due  Op   // the wait before its charge
	next []Op // the restart, unless it is the last
}

func (m *month) program(before []Op, after ...Op) []Op {
	return slices.Concat(before, []Op{m.due, step("charge")}, after, m.next)
}

// subscribe sends a subscription. plan returns each month's wait, and what its functions do.
func (x *site) subscribe(t *testing.T, months int, plan func(month int) (Op, behaviours)) *subscription {
	s := &subscription{months: make([]*month, months)}
	var next []Op
	for i := range slices.Backward(s.months) {
		due, b := plan(i)
		m := &month{due: due, next: next}
		var body string
		m.record, body = x.add(b.answer, scope(m.program(nil)...))
		s.months[i], next = m, []Op{restart(body)}
	}
	s.job = x.start(t, nil, next...)
	return s
}

// addSteps deploys code with more ops at the start and at the end of each month.
func (s *subscription) addSteps(before []Op, after ...Op) {
	for _, m := range s.months {
		m.deploy(m.program(before, after...)...)
	}
}

// hasBilled checks that a subscription completes and has charged every month. Each kill may repeat one charge.
func (s *subscription) hasBilled(kills int) {
	s.t.Helper()
	if r := s.end(); r.State != fitz.QueueJobStateCompleted {
		s.t.Errorf("a subscription is %s with the error %q", r.State, r.LastError)
	}
	repeated := 0
	for i, m := range s.months {
		if m.callsOf("charge") == 0 {
			s.t.Errorf("month %d was not charged", i)
		}
		repeated += max(m.callsOf("charge")-1, 0)
	}
	if repeated > kills {
		s.t.Errorf("%d kills have repeated %d charges", kills, repeated)
	}
}

// awaitWorld returns once a condition on the calls of functions is true.
func (x *site) awaitWorld(t *testing.T, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, x.until(ctx, func(int) bool { return done() }))
}
