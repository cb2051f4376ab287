package domain

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const frameFault = "lost: the domain's handler has failed"

// infinite is a message beyond the limits of its fields.
type infinite struct{}

func (infinite) AppendValue([]byte) ([]byte, error) { return nil, errors.New("not finite") }

func TestBugInACommandFailsOnlyItsRequests(t *testing.T) {
	for name, c := range map[string]struct {
		logged string
		bug    func(*rigState) Result
	}{
		"panic":      {"panic: oops", func(*rigState) Result { panic("oops") }},
		"reply":      {"not finite", func(*rigState) Result { return Reply(infinite{}) }},
		"push":       {"not finite", func(*rigState) Result { return Reply(say("ok")).Notify(at("x"), infinite{}) }},
		"short push": {"not a push", func(*rigState) Result { return Reply(say("ok")).Notify(at("x"), say("")) }},
		"no result":  {"neither a reply nor", func(*rigState) Result { return Result{} }},
		"invalid route": {"the zero Route", func(s *rigState) Result {
			s.words.Put(at("*"), "lost")
			return Reply(say("ok"))
		}},
		"parked": {"panic: oops", func(s *rigState) Result {
			s.Wait(time.Minute, codeOwn)
			panic("oops")
		}},
		"own waiter": {"not finite", func(s *rigState) Result {
			w, result := s.Wait(time.Minute, codeOwn)
			w.Reply(infinite{})
			return result
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			subscriber, waiter, caller := r.subscriber(), r.connect().wait(time.Minute, "woken"), r.connect()
			caller.do(func(s *rigState) Result {
				s.words.Put(at("x"), "new")
				s.Notify(at("x"), push("new"))
				s.wake()
				return c.bug(s)
			}).settled().expect(frameFault)
			r.advance(time.Hour)
			waiter.expect(frameFault)
			subscriber.expect()
			caller.get("x").expect("<>")
			r.restart()
			r.connect().get("x").expect("<>")
			if !strings.Contains(r.log.String(), c.logged) {
				t.Errorf("the log lacks %q: %s", c.logged, r.log.String())
			}
		})
	}
}

func TestOutputThatIsTooLargeSaysSo(t *testing.T) {
	push := &wire.ScheduleNotify{ConcreteRoute: "kv://r/a/x", Payload: make([]byte, bounds.RecordValueMax)}
	page := &wire.ScheduleListReply{Entries: make([]wire.ScheduleEntry, bounds.ScheduleListPageMax+1)}
	for name, c := range map[string]struct {
		lost    wire.Code
		result  Result
		code    string
		exceeds string
	}{
		"reply":             {0, Reply(page), "too large", "(schedule_list_page_max)"},
		"push":              {0, Reply(say("ok")).Notify(at("x"), push), "too large", "(record_value_max)"},
		"the domain's code": {codeLost, Reply(page), "lost", "(schedule_list_page_max)"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.core.traits.Lost = c.lost
			subscriber, caller := r.subscriber(), r.connect()
			got := caller.do(func(s *rigState) Result {
				s.words.Put(at("x"), "new")
				return c.result
			}).settled().take()
			if len(got) != 1 || !strings.HasPrefix(got[0], c.code+": "+textTooLarge) || !strings.HasSuffix(got[0], c.exceeds) {
				t.Errorf("got %q", got)
			}
			subscriber.expect()
			caller.get("x").expect("<>")
		})
	}
}

func TestPanicInACallbackIsUndoneAndLoggedWithItsPlace(t *testing.T) {
	r := newRig(t)
	c := r.connect()
	for range 2 {
		c.do(func(s *rigState) Result {
			return s.outcome(s.After(time.Second, func() {
				s.words.Put(at("x"), "new")
				panic("oops")
			}))
		}).expect("ok")
	}
	r.advance(time.Minute)
	c.get("x").settled().expect("<>")
	if log := r.log.String(); strings.Count(log, "panic: oops") != 1 || !strings.Contains(log, "kit_fault_test.go") {
		t.Errorf("want one line with the stack: %s", log)
	}
}

func TestStateIsMadeAgainAfterAPanic(t *testing.T) {
	r := newRig(t)
	working := r.newState
	r.newState = func(*Kit) *rigState { panic("oops") }
	r.connect().do(func(*rigState) Result { return Reply(say("ok")) }).expect(frameFault)
	r.newState = working
	r.connect().get("x").expect("<>")
}

func TestPanicOutsideACommandLeavesExactlyOneAnswer(t *testing.T) {
	call := peer.Call{Type: wire.TypeScheduleCancel, Label: 1} // a client's first
	for want, before := range map[string]func(*client){
		frameFault: func(*client) {},
		"ok":       func(c *client) { c.put("x", "a") },
		"own: no":  func(c *client) { c.rig.ReplyDispatchError(c, call, codeOwn, "no") },
	} {
		r := newRig(t)
		c := r.connect()
		Contain(r, c, call, func() {
			before(c)
			panic("oops")
		})
		c.get("y").settled().expect(want, "<>")
		if log := r.log.String(); !strings.Contains(log, "panic: oops") || len(r.handling.byCall) > 0 {
			t.Errorf("%d requests are still tracked, and the log is %s", len(r.handling.byCall), log)
		}
	}
}

func TestPanicInUsageIsLogged(t *testing.T) {
	r := newRig(t)
	r.newState = func(*Kit) *rigState { return &rigState{} } // its embedded kit is nil
	c, ok := r.connect(), func(*rigState) Result { return Reply(say("ok")) }
	c.do(ok)
	r.Usage(1, func(string, int64, int64) {})
	c.do(ok).expect("ok", "ok")
	if !strings.Contains(r.log.String(), "nil pointer") {
		t.Errorf("the log lacks the cause: %s", &r.log)
	}
}

func TestBlockedHandlerIsLoggedWithItsPlace(t *testing.T) {
	r := newRig(t)
	block := func() { r.clock.Advance(rigDeadline) }
	c := r.connect().do(func(s *rigState) Result {
		block()
		return s.outcome(s.After(time.Second, block))
	})
	r.advance(time.Minute)
	c.get("x").expect("ok", "<>")
	r.advance(time.Minute)
	if log := r.log.String(); strings.Count(log, "is blocked") != 2 || !strings.Contains(log, "kit_fault_test.go") {
		t.Errorf("want a line with the stack for the command, and one for the timer: %s", log)
	}
}
