package flows

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	names "github.com/fitzwire/fitz/generated/go/sdk"
)

const week = 7 * 24 * time.Hour

// rule is one test of the scope. It applies to every SDK, unless needs says otherwise.
type rule struct {
	name  string
	needs func(sdk) bool
	test  func(*testing.T, *site)
}

func ordered(s sdk) bool { return s.ordered }
func cancels(s sdk) bool { return s.cancels }

//
func TestScope(t *testing.T) { testRules(t, append(rules, rejections()...)) }

func testRules(t *testing.T, list []rule) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		var running sync.WaitGroup // the rules mostly wait, so they all run at once
		for _, r := range list {
			if r.needs == nil || r.needs(s) {
				running.Go(func() { t.Run(r.name, func(t *testing.T) { r.test(t, x) }) })
			}
		}
		running.Wait()
	})
}

// failTimes fails for the first calls.
func failTimes(n int) func(call) answer {
	return func(c call) answer {
		if c.number <= n {
			return fail(c)
		}
		return succeed(c)
	}
}

func failForGood(call) answer { return answer{Error: "no such address", Final: true} }

// hang returns only when the function is cancelled.
func hang(c call) answer {
	<-c.cancelled
	return fail(c)
}

// hangOnce makes a step slow: it succeeds only after its first try has timed out.
func hangOnce(c call) answer {
	if c.number == 1 {
		return hang(c)
	}
	return succeed(c)
}

// gate holds a function back until it is opened.
func gate(t *testing.T) (behave func(call) answer, open func()) {
	opened, open := context.WithCancel(t.Context())
	return func(c call) answer {
		select {
		case <-opened.Done():
		case <-c.cancelled:
		}
		return succeed(c)
	}, open
}

// opening opens a gate when the function is called.
func opening(open func(), behave func(call) answer) func(call) answer {
	return func(c call) answer {
		open()
		return behave(c)
	}
}

var rules = []rule{
	{"a saga refunds and does not ship", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"ship": failTimes(3)}, step("charge"), try(step("ship")).catch(step("refund")).rethrow())
		j.dies(`"ship"`, "503", names.MessageFlowStoredFailure)
		equal(t, j.effects(), "charge ship ship ship refund")
		equal(t, j.steps(), `charge="charge1" ship!503 refund="refund1"`)
	}},
	{"a refund waits for a charge that still runs", nil, func(t *testing.T, x *site) {
		ship, open := gate(t)
		b := behaviours{
			"charge": func(c call) answer {
				open()
				return hangOnce(c)
			},
			"ship": func(c call) answer {
				ship(c)
				return failForGood(c)
			},
		}
		charge := step("charge").tries(2).within(3 * time.Second)
		j := x.start(t, b, all(charge, try(step("ship")).catch(step("refund"))), nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, strings.Replace(j.effects(), "ship ", "", 1), "charge charge refund end")
	}},
	{"a failure waits for a branch with further steps", ordered, func(t *testing.T, x *site) {
		b := behaviours{"reserve": hangOnce, "ship": failForGood}
		pay := Op{Op: "all", Branches: [][]Op{
			{step("reserve").tries(2).within(3 * time.Second), step("charge"), step("receipt")},
			{try(step("ship")).catch(step("refund"))},
		}}
		j := x.start(t, b, pay, nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, strings.Replace(j.effects(), "ship ", "", 1), "reserve reserve charge receipt refund end")
	}},
	{"branches that all fail each get their fallback", nil, func(t *testing.T, x *site) {
		b := behaviours{"a": failForGood, "b": failForGood, "c": failForGood}
		branch := func(name string) Op { return try(step(name)).catch(step(name + "2")) }
		j := x.start(t, b, all(branch("a"), branch("b"), branch("c")), nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, fmt.Sprint(slices.Sorted(strings.FieldsSeq(j.effects()))), "[a a2 b b2 c c2 end]")
	}},
	{"a fallback is taken in every run", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"a": failTimes(1)}, try(step("a").tries(1)).catch(step("b")), nap("nap"), step("end"))
		j.completes("a b end", "caught a: 503, b=b1")
	}},
	{"a failure is stored before a wait", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"a": failTimes(1)}, try(step("a").tries(1)), nap("nap"), step("end"))
		j.completes("a end", "caught a: 503")
	}},
	{"a failure is stored at the end of the scope", nil, func(t *testing.T, x *site) {
		b := behaviours{"a": failTimes(1)}
		j := x.send(t, 0, b.answer, scope(try(step("a").tries(1))), scope(step("late")))
		j.dies(names.MessageFlowOpenedTwice)
		equal(t, j.steps(), "a!503")
	}},
	{"a failure that escapes is retried", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"ship": failTimes(3)}, step("charge"), step("ship"), step("end"))
		j.completes("charge ship ship ship ship end", "charge=charge1, ship=ship4")
		equal(t, j.runCount(), 2)
	}},
	{"a final error makes a dead letter and is not stored", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"ship": failForGood}, step("ship"))
		j.dies(`"ship"`, "no such address")
		equal(t, j.effects()+j.steps(), "ship")
	}},
	{"a step that has used its own attempts makes a dead letter", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"ship": fail}, step("ship").tries(2))
		j.dies(`"ship"`, "503")
		equal(t, j.effects()+j.steps(), "ship ship")
	}},
	{"a step has no more tries than its job has attempts", nil, func(t *testing.T, x *site) {
		j := x.send(t, 1, fail, scope(step("ship")))
		j.dies("503")
		equal(t, j.effects(), "ship")
	}},
	{"a suspension resets the attempts", nil, func(t *testing.T, x *site) {
		b := behaviours{"jan": failTimes(2), "feb": failTimes(2)}
		j := x.send(t, 2, b.answer, scope(step("jan"), nap("month"), step("feb"), step("end")))
		j.completes("jan jan jan feb feb feb end", "jan=jan3, feb=feb3")
	}},
	{"a timeout cancels each try", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"ship": hang}, try(step("ship").tries(2).within(3*time.Second)), nap("nap"), step("end"))
		j.completes("ship ship end", "caught ship: timed out")
	}},
	{"no try follows a function that still runs", func(s sdk) bool { return s.name != "rust" }, func(t *testing.T, x *site) {
		never, _ := gate(t)
		ship := step("ship").within(3 * time.Second)
		ship.Stubborn = true
		x.start(t, behaviours{"ship": never}, try(ship), nap("nap"), step("end")).completes("ship end", "caught ship: still running")
	}},
	{"a cancelled step is cancelled in every run", cancels, func(t *testing.T, x *site) {
		ship := step("ship").cancelAfter(4 * time.Second).catch(step("refund"))
		j := x.start(t, behaviours{"ship": hang}, ship, wait("go"), step("end"))
		j.waitsFor("go")
		equal(t, j.steps(), `refund="refund1" go`)
		j.signal("go", "")
		j.completes("ship refund end", "ship=cancelled, refund=refund1, go=")
		equal(t, j.runCount(), 2)
	}},
	{"repeated names are counted", nil, func(t *testing.T, x *site) {
		j := x.start(t, nil, step("mail"), nap("nap"), step("mail"), nap("nap"), step("mail"), wait("go"), step("end"))
		j.waitsFor("go")
		equal(t, j.steps(), `mail="mail1" nap mail#2="mail2" nap#2 mail#3="mail3" go`)
		j.signal("go", "")
		j.completes("mail mail mail end", "mail=mail1, mail=mail2, mail=mail3, go=")
	}},
	{"each wait gets its own signal", nil, func(t *testing.T, x *site) {
		paid := wait("paid").within(week)
		j := x.start(t, nil, paid, paid, paid, step("end"))
		j.waitsFor("paid")
		j.endWait()
		j.waitsFor("paid#2")
		j.signal("paid", `"in JSON"`)
		j.signal("paid", "as text")
		j.completes("end", "paid timed out, paid=in JSON, paid=as text")
	}},
	{"first takes one signal and leaves the others", nil, func(t *testing.T, x *site) {
		answer := first("rejected", "approved").within(week)
		j := x.start(t, nil, answer, answer, answer, wait("approved"), step("end"))
		j.waitsFor("first:approved")
		j.signal("rejected", "1st")
		j.waitsFor("first:approved#2")
		j.endWait()
		j.waitsFor("first:approved#3")
		j.signal("rejected", "2nd")
		j.signal("approved", "3rd")
		j.completes("end", "rejected=1st, first timed out, rejected=2nd, approved=3rd")
	}},
	{"first takes the child that ends first", nil, func(t *testing.T, x *site) {
		slow, open := gate(t)
		j := x.start(t, nil, send("a", x.child(slow)), send("b", x.child(succeed)), first("a", "b"), results("b"), wait("a"), step("end"))
		j.waitsFor("a")
		open()
		j.completes("end", "b=, b=completed, a=")
	}},
	{"children are sent once in each round", nil, func(t *testing.T, x *site) {
		allowing := send("pack", x.child(succeed), x.child(failForGood))
		allowing.AllowFailure = true
		j := x.start(t, nil, allowing, wait("pack"), results("pack"), send("pack"), wait("pack"), results("pack"), nap("nap"), step("end"))
		j.completes("end", "pack=, pack=completed,dead, pack=, pack=")
	}},
	{"a retry does not continue with some of the children", nil, func(t *testing.T, x *site) {
		pack := send("pack", x.child(succeed), x.child(succeed))
		looping := pack
		looping.OneByOne = true
		j := x.start(t, nil, looping, wait("pack"), step("end"))
		j.dies("already has other jobs")
		j.retryWith(pack, wait("pack"), step("end"))
		j.dies(`"pack"`, names.MessageFlowSentInPart)
		j.retryWith(removed("pack"), send("rest", pack.Children[1]), wait("rest"), step("end"))
		j.completes("end", "rest=")
	}},
	{"a wait lets a running step finish", ordered, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"mail": failTimes(1)}, all(step("mail"), nap("nap")), step("end"))
		j.completes("mail mail end", "mail=mail2")
	}},
	{"a failure during a wait is stored", ordered, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"mail": failTimes(1)}, all(try(step("mail").tries(1)), nap("nap")), step("end"))
		j.completes("mail end", "caught mail: 503")
	}},
	{"a race keeps its winner", nil, func(t *testing.T, x *site) {
		slow, open := gate(t)
		hotels := race(step("a"), step("b")).then(step("pay a"), step("pay b"))
		j := x.start(t, behaviours{"a": slow, "pay b": opening(open, succeed)}, hotels, nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, j.lastTrace(), "won 1, b=b1, pay b=pay b1")
		equal(t, j.callsOf("pay a"), 0)
	}},
	{"a race keeps a winner that has failed", ordered, func(t *testing.T, x *site) {
		slow := step("a").tries(1).within(3 * time.Second)
		b := behaviours{"a": hang, "b": failForGood}
		j := x.start(t, b, step("start"), try(race(slow, step("b"))), step("book"), nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, j.lastTrace(), "start=start1, caught b: no such address, book=book1")
	}},
	{"a race is won by a slow value before a failure, and its loser delays nothing", nil, func(t *testing.T, x *site) {
		loser, open := gate(t)
		b := behaviours{"a": failForGood, "b": hangOnce, "c": loser, "book": opening(open, succeed)}
		slow := step("b").tries(2).within(3 * time.Second)
		j := x.start(t, b, race(step("a"), slow, step("c")), step("book"), nap("nap"), step("end"))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, j.lastTrace(), "won 1, b=b2, book=book1")
	}},
	{"tied races keep their winners", ordered, func(t *testing.T, x *site) {
		var jobs []*job
		for range 20 {
			jobs = append(jobs, x.start(t, nil, race(step("a"), step("b"), step("c")), step("book"), nap("nap"), step("end")))
		}
		for _, j := range jobs {
			equal(t, j.end().State, fitz.QueueJobStateCompleted)
		}
	}},
	{"a full queue starts no compensation and uses no attempt", nil, func(t *testing.T, x *site) {
		const room = 4096
		x = startSite(t, x.sdk, "--limit", fmt.Sprint("queue_bytes_max=", room))
		for range 2 {
			_, err := x.queue.Send(t.Context(), children, nil, nil)
			check(t, err)
		}
		holders, err := x.queue.Receive(t.Context(), children, &fitz.ReceiveOptions{Count: 2, Reservation: time.Hour})
		check(t, err)
		equal(t, len(holders), 2)
		for _, m := range holders { // these two continue beyond the spare, so any other flow must wait
			_, err = x.queue.SetStep(t.Context(), children, m.ID, "held", make([]byte, 2*room), nil)
			check(t, err)
		}
		x.startWorker(t)
		j := x.send(t, 1, succeed, scope(try(send("pack", x.child(succeed))).catch(step("refund")), wait("pack"), step("end")))
		r := j.await(func(r fitz.QueueJobRecord) bool { return r.State == fitz.QueueJobStateDelayed })
		equal(t, fmt.Sprint(r.State, " ", r.Attempts), "delayed 0")
		for _, m := range holders {
			check(t, m.Complete(t.Context()))
		}
		j.completes("end", "pack=")
	}},
}

// rejections are programs that could not be replayed. Each is in a try, which must not reach its step.
func rejections() (list []rule) {
	add := func(name string, needs func(sdk) bool, message string, ops ...Op) {
		list = append(list, rule{"it rejects " + name, needs, func(t *testing.T, x *site) {
			j := x.start(t, nil, try(ops...).catch(step("refund")))
			j.dies(message)
			equal(t, strings.Contains(j.effects(), "refund"), false)
		}})
	}
	nested, forgetful := step("outer"), send("pack")
	nested.Body, forgetful.ForgetParent = []Op{step("inner")}, true
	add("a race of waits", ordered, names.MessageFlowDuringWait, race(wait("approved"), wait("rejected")))
	add("a step during a wait", ordered, names.MessageFlowDuringWait, all(wait("approved"), step("mail")))
	add("a step after a race with a sleep", ordered, names.MessageFlowDuringWait, race(step("ship"), nap("limit")), step("mail"))
	add("an end after a race with a sleep", ordered, names.MessageFlowUnfinishedWait, race(step("ship"), nap("limit")))
	add("two running steps of one name", ordered, names.MessageFlowRunningTwice, all(step("mail"), step("mail")))
	add("a name that two threads use", func(s sdk) bool { return !s.ordered }, names.MessageFlowUnorderedRepeat,
		step("mail"), all(step("mail")))
	add("a step inside a step", nil, names.MessageFlowInsideStep, nested)
	add("a name like a counted one", nil, names.MessageFlowNameTaken, step("mail#2"), step("mail"), step("mail"))
	add("a wait with the name of a step", nil, names.MessageFlowOtherKind, step("approval"), wait("approval"))
	add("first with the name of a step", nil, names.MessageFlowOtherKind, step("approval"), first("approval", "x"))
	add("a step with the name of a wait", nil, names.MessageFlowOtherKind, nap("poll"), step("poll"))
	add("a second send before the wait", nil, names.MessageFlowSentTwice, send("pack"), send("pack"))
	add("a send without the parent", nil, names.MessageFlowSentNothing, forgetful)
	add("a second wait for children", nil, names.MessageFlowWaitedTwice, send("pack"), wait("pack"), wait("pack"))
	add("first for children that a wait has taken", nil, names.MessageFlowWaitedTwice, send("pack"), wait("pack"), first("pack", "x"))
	add("results before the wait", nil, names.MessageFlowResultsTooEarly, send("pack"), results("pack"))
	add("a wait with the name of a removed one", nil, names.MessageFlowWaitAfterRemoved, removed("approval"), wait("approval"))
	add("a second scope", nil, names.MessageFlowOpenedTwice, scope(step("mail")))
	add("a name that is too long", nil, "", step(strings.Repeat("n", 129)))
	return list
}
