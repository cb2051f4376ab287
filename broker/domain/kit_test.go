package domain

import (
	"maps"
	"testing"
	"time"
)

// expectUsage compares the limits that family 1 uses, apart from subscriptions.
func (r *rig) expectUsage(want map[string]int64) {
	r.t.Helper()
	got := map[string]int64{}
	r.Usage(1, func(name string, used, _ int64) {
		if used > 0 && name != "subs_per_family_max" {
			got[name] += used
		}
	})
	if !maps.Equal(got, want) {
		r.t.Errorf("usage %v, want %v", got, want)
	}
}

func TestWaitEndsAtItsAnswerDeadlineCancelOrDisconnect(t *testing.T) {
	r := newRig(t)
	watcher := r.subscriber()
	late, cancelled, closed := r.connect().wait(time.Minute, "a"), r.connect().wait(time.Hour, "b"), r.connect().wait(time.Hour, "c")
	patient := r.connect().wait(time.Hour, "d").wait(time.Hour, "e")
	r.advance(time.Minute - 1)
	late.expect()
	r.advance(1)
	late.expect("own: the wait has timed out")
	if !r.Cancel(cancelled, cancelled.last) || r.Cancel(cancelled, cancelled.last) || r.Cancel(late, late.last) {
		t.Error("exactly the first CANCEL must find a waiter")
	}
	cancelled.expect("cancelled")
	r.Disconnect(closed)
	watcher.expect("push a left", "push b left", "push c left")

	watcher.do((*rigState).wake).do((*rigState).wake).do((*rigState).wake).expect("ok", "ok", "nobody")
	r.advance(time.Hour)
	patient.expect("d", "e")
	closed.expect()
	watcher.expect()
	r.expectUsage(nil)
	if left := r.Mailbox(1).Family.state.queue.byPath; len(left) > 0 || patient.executing != 0 {
		t.Errorf("the queues %v and %d executing requests are left", left, patient.executing)
	}
}

func TestWaitersAreLimited(t *testing.T) {
	r := newRig(t)
	r.limits.DomainWaitersMax, r.limits.DomainWaitersPerSessionMax = 2, 1
	r.connect().wait(0, "a").expect("own: the wait has timed out")
	first := r.connect().wait(time.Hour, "b").wait(time.Hour, "c")
	first.expect("busy: the session has reached domain_waiters_per_session_max")
	r.connect().wait(time.Hour, "d").expect()
	r.connect().wait(time.Hour, "e").expect("busy: the tenant has reached domain_waiters_max")
	stranger := r.connect()
	stranger.family = 2
	stranger.wait(time.Hour, "f").expect()
	r.expectUsage(map[string]int64{"domain_waiters_max": 2})
	first.do((*rigState).wake).wait(time.Hour, "g").expect("ok", "b")
}

func TestRequestIsAnsweredOnceWhateverItsCommandReturns(t *testing.T) {
	r := newRig(t)
	c := r.connect().do(func(s *rigState) Result {
		s.Wait(time.Second, codeOwn)
		return Fail(codeOwn, "instead")
	}).do(func(s *rigState) Result {
		w, result := s.Wait(time.Second, codeOwn)
		if !w.Fail(codeOwn, "first") || w.Reply(say("second")) {
			t.Error("exactly the first answer must count")
		}
		return result
	})
	r.advance(time.Hour)
	c.expect("own: instead", "own: first")
}

func TestTimersFireOnceUnlessStoppedAndAreLimited(t *testing.T) {
	r := newRig(t)
	r.limits.DomainTimersMax = 2
	c := r.subscriber()
	var stopped Callbacks
	c.do(func(s *rigState) Result {
		return s.outcome(nil, stopped.Add(s.After(time.Second, func() { t.Error("a stopped timer has fired") })))
	})
	start := func(s *rigState) Result {
		return s.outcome(s.After(time.Minute, func() { s.Notify(at("x"), push("rings")) }))
	}
	c.do(start).do(start).expect("ok", "ok", "busy: the tenant has reached domain_timers_max")
	c.do(func(s *rigState) Result {
		stopped.Stop()
		return start(s)
	})
	r.advance(time.Minute - 1)
	c.expect("ok")
	r.advance(1)
	c.expect("push rings", "push rings")
	r.expectUsage(nil)
}

func TestCloseHooksGrantNothingToTheClosedSession(t *testing.T) {
	r := newRig(t)
	r.limits.DomainCloseHooksMax, r.limits.DomainCloseHooksPerSessionMax = 2, 1
	hook := func(c *client) func(*rigState) Result {
		return func(s *rigState) Result { return s.outcome(s.OnClose(c, func() { s.wake() })) }
	}
	holder, next, third := r.connect().wait(time.Hour, "a"), r.connect().wait(time.Hour, "b"), r.connect().wait(time.Hour, "c")
	holder.do(func(s *rigState) Result {
		stopped, err := s.OnClose(holder, func() { t.Error("a stopped hook has run") })
		if !stopped.Stop() || stopped.Stop() {
			t.Error("exactly the first Stop must count")
		}
		return s.outcome(nil, err)
	})
	holder.do(hook(holder)).do(hook(holder)).expect("ok", "ok", "busy: the session has reached domain_close_hooks_per")
	next.do(hook(next)).expect("ok")
	third.do(hook(third)).expect("busy: the tenant has reached domain_close_hooks_max")
	r.Disconnect(holder)
	r.CloseSession(holder)
	holder.expect()
	next.expect("b")
	third.do(hook(holder)).do(hook(third)).expect("busy: the session is closed", "ok")
}

func TestMembersKeepNothingOfAnEmptyRoute(t *testing.T) {
	var m Members[int, string]
	m.Delete(at("x"), 1)
	m.Put(at("x"), 1, "a")
	m.Put(at("x"), 2, "b")
	m.Put(at("y"), 1, "c")
	m.Delete(at("y"), 1)
	_, found := m.Get(at("y"), 1)
	if got := maps.Collect(m.All(at("x"))); found || len(m.byPath) != 1 || !maps.Equal(got, map[int]string{1: "a", 2: "b"}) {
		t.Errorf("got %v", m.byPath)
	}
}
