package flows

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// blockedUntil is a function that succeeds once a channel is closed.
func blockedUntil(released <-chan struct{}) func(call) answer {
	return func(c call) answer {
		<-released
		return succeed(c)
	}
}

func (j *job) cancel() {
	j.t.Helper()
	check(j.t, j.site.queue.Cancel(j.t.Context(), orders, j.id, &fitz.QueueCancelOptions{Graceful: true}))
}

func TestGracefulCancel(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		closeBox := step("close").shielded()
		t.Run("a running step", func(t *testing.T) {
			j := x.start(t, behaviours{"think": hang}, guard(step("open"), step("think"), step("tool")).catch(closeBox).rethrow())
			j.awaitCall("think")
			j.cancel()
			j.cancel()
			j.endsCancelled("open think close", "open=open1, cancelled")
		})
		t.Run("a wait, and a clean-up that waits", func(t *testing.T) {
			j := x.start(t, nil, guard(step("open"), wait("approval"), step("tool")).catch(step("notify"), nap("grace"), step("close")))
			j.waitsFor("approval")
			j.cancel()
			j.endsCancelled("open notify close", "open=open1, cancelled, notify=notify1")
		})
		t.Run("first", func(t *testing.T) {
			j := x.start(t, nil, guard(first("yes", "no"), step("tool")).catch(closeBox))
			j.waitsFor("first:no")
			j.cancel()
			j.endsCancelled("close", "cancelled")
		})
		t.Run("no clean-up", func(t *testing.T) {
			j := x.start(t, behaviours{"think": hang}, step("think"), step("tool"))
			j.awaitCall("think")
			j.cancel()
			j.endsCancelled("think", "")
		})
		for name, next := range map[string]Op{"step": step("tool"), "send": send("pack", x.child(succeed)), "wait": wait("go")} {
			t.Run("a shielded step, and then a "+name, func(t *testing.T) {
				released := make(chan struct{})
				j := x.start(t, behaviours{"refund": blockedUntil(released)}, guard(step("refund").shielded(), next).catch(closeBox))
				j.awaitCall("refund")
				j.cancel()
				close(released)
				j.endsCancelled("refund close", "refund=refund1, cancelled")
			})
		}
		t.Run("only shielded steps", func(t *testing.T) {
			released := make(chan struct{})
			j := x.start(t, behaviours{"refund": blockedUntil(released)}, step("refund").shielded(), closeBox)
			j.awaitCall("refund")
			j.cancel()
			close(released)
			j.completes("refund close", "refund=refund1")
		})
		t.Run("concurrent steps", func(t *testing.T) {
			j := x.start(t, behaviours{"a": hang, "b": hang}, guard(all(step("a"), step("b"))).catch(nap("grace"), closeBox).rethrow())
			j.awaitCall("a")
			j.awaitCall("b")
			j.cancel()
			equal(t, j.end().State, fitz.QueueJobStateCancelled)
			equal(t, fmt.Sprint(j.callsOf("a"), j.callsOf("b"), j.callsOf("close")), "1 1 1")
		})
		t.Run("a wait beside a running step", func(t *testing.T) {
			running := make(chan struct{})
			thinks := func(c call) answer {
				close(running)
				return hang(c)
			}
			branches := allOf([]Op{step("think")}, []Op{step("ask"), wait("approval"), step("tool")})
			j := x.start(t, behaviours{"think": thinks, "ask": blockedUntil(running)}, guard(branches).catch(closeBox).rethrow())
			j.await(func(fitz.QueueJobRecord) bool { return j.steps() != "" })
			j.cancel()
			equal(t, j.end().State, fitz.QueueJobStateCancelled)
			equal(t, fmt.Sprint(j.callsOf("think"), j.callsOf("tool"), j.callsOf("close")), "1 0 1")
		})
		t.Run("children first", func(t *testing.T) {
			child, body := x.add(behaviours{"work": hang}.answer, scope(guard(step("work")).catch(nap("grace"), step("undo"))))
			parentAfterChild := func(c call) answer { return answer{Value: fmt.Sprint(child.callsOf("undo"))} }
			j := x.start(t, behaviours{"close": parentAfterChild},
				guard(send("pack", body), wait("pack"), step("ship")).catch(step("close"), step("report")))
			(&job{record: child, t: t, site: x}).awaitCall("work")
			j.cancel()
			j.endsCancelled("close report", "cancelled, close=1")
		})
		t.Run("a clean-up that fails", func(t *testing.T) {
			once := func(c call) answer { return answer{Error: map[int]string{1: "403"}[c.number], Final: c.number == 1} }
			j := x.start(t, behaviours{"close": once}, guard(step("open"), wait("go")).catch(closeBox).rethrow())
			j.waitsFor("go")
			j.cancel()
			j.dies("403")
			check(t, x.queue.RetryDead(t.Context(), orders, j.id, nil))
			j.endsCancelled("open close close", "open=open1, cancelled")
		})
	})
}

func TestCleanUpSurvivesKills(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		kill := x.startWorker(t)
		hangsOnce := func(c call) answer {
			if c.number == 1 {
				return hang(c)
			}
			return succeed(c)
		}
		j := x.start(t, behaviours{"think": hang, "close": hangsOnce}, guard(step("open"), step("think")).catch(step("close")).rethrow())
		j.awaitCall("think")
		j.cancel()
		j.awaitCall("close")
		kill()
		x.startWorker(t)
		j.endsCancelled("open think close close", "open=open1, cancelled")
	})
}

func TestRestart(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		t.Run("a signal during the charge reaches the next month", func(t *testing.T) {
			february, body := x.add(succeed, scope(wait("stop"), step("charge")))
			released := make(chan struct{})
			j := x.start(t, behaviours{"charge": blockedUntil(released)}, nap("stop"), step("charge"), restart(body), step("never"))
			j.awaitCall("charge")
			j.signal("stop", "now")
			close(released)
			j.completes("charge", "")
			equal(t, february.effects()+": "+february.lastTrace(), "charge: stop=now")
		})
		t.Run("unfinished children", func(t *testing.T) {
			_, child := x.add(succeed, scope(wait("never")))
			x.start(t, nil, send("pack", child), restart("next")).dies("pack")
		})
		t.Run("an unreached call", func(t *testing.T) {
			j := x.start(t, nil, step("charge"), wait("go"))
			j.waitsFor("go")
			j.deploy(restart("next"))
			j.signal("go", "on")
			j.diverges("charge")
		})
	})
}

func TestClock(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		start, now := time.Now(), Op{Op: "now"}
		past, later := start.Add(-time.Hour), start.AddDate(30, 0, 0)
		j := x.start(t, nil, now, step("a"), Op{Op: "sleep", Name: "past"}.until(past), first("x", "y").until(past),
			wait("due").until(later), now, step("b"))
		j.waitsFor("due")
		check(t, x.queue.Reschedule(t.Context(), orders, j.id, &fitz.QueueRescheduleOptions{EndWait: true, AdvanceClock: true}))
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		trace := strings.Split(j.lastTrace(), ", ")
		equal(t, strings.Join(trace[1:4], ", "), "a=a1, first timed out, due timed out")
		for at, earliest := range map[int]time.Time{0: start, 4: later} {
			ms, err := strconv.ParseInt(strings.TrimPrefix(trace[at], "now="), 10, 64)
			check(t, err)
			if ms < earliest.UnixMilli() || ms > earliest.Add(patience).UnixMilli() {
				t.Errorf("now is %v, and not just after %v", time.UnixMilli(ms), earliest)
			}
		}
	})
}

// A stopping worker stores the running step's value, and leaves the rest of a long loop to another.
func TestWorkerHandsOverAtSIGTERM(t *testing.T) {
	const turns = 200
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		old := x.worker
		var loop []Op
		for range turns {
			loop = append(loop, step("turn"))
		}
		stop := func(c call) answer {
			if c.number == 3 {
				check(t, old.Signal(syscall.SIGTERM))
			}
			return succeed(c)
		}
		j := x.send(t, 1, stop, scope(loop...))
		state, err := old.Wait()
		check(t, err)
		if begun := j.callsOf("turn"); !state.Success() || begun == turns {
			t.Errorf("the worker has ended with %v after %d steps", state, begun)
		}
		x.startWorker(t)
		equal(t, j.end().State, fitz.QueueJobStateCompleted)
		equal(t, j.callsOf("turn"), turns)
	})
}

// Agents that are cancelled at any moment close their boxes, and subscriptions bill every month, although their runs stay
// through waits, their workers and the broker are killed, and a deploy adds steps.
func TestLongLivesSurviveKillsAndCancels(t *testing.T) {
	const agentCount, subscriptionCount, rounds, months = 12, 4, 6, 6
	const deployAt, brokerKillAt, kills = 2, 4, 2 // the first two count cancels
	const waitingMonth = 2
	audit := patched("audit", step("audit"))
	meter := step("meter").added().shielded() // so that it runs even if a kill has lost the entries after it
	seed := chooseSeed()
	eachSDK(t, func(t *testing.T, s sdk) {
		t.Log("FITZ_TEST_SEED", seed)
		x, dice := startSite(t, s, "--limit", "queue_stay_steps_min=2"), rand.New(rand.NewPCG(seed, 0))
		kill := x.startWorker(t)
		waiting := x.subscribe(t, months, func(month int) (Op, behaviours) { // so that the deploy surely meets a month
			if month == waitingMonth {
				return wait("renewal"), nil
			}
			return nap("due"), nil
		})
		waiting.waitsFor("renewal")
		kill()

		var agents []*job
		for range agentCount {
			agents = append(agents, x.start(t, nil, agentProgram(rounds)))
		}
		subscriptions := []*subscription{waiting}
		for range subscriptionCount {
			subscriptions = append(subscriptions, x.subscribe(t, months, func(int) (Op, behaviours) { return nap("due"), nil }))
		}
		kill = x.startWorker(t)
		for i, agent := range agents {
			thoughts := dice.IntN(rounds + 1)
			x.awaitWorld(t, func() bool { return agent.callsOf("think") >= min(thoughts, i) })
			agent.cancel()
			switch i {
			case deployAt:
				kill()
				for _, j := range agents {
					j.deploy(agentProgram(rounds, audit, meter))
				}
				for _, j := range subscriptions {
					j.addSteps([]Op{audit, meter}, step("receipt"))
				}
				x.startWorker(t)
				waiting.signal("renewal", "")
			case brokerKillAt:
				check(t, x.broker.Kill())
				check(t, x.broker.Restart(t.Context()))
				agent.await(func(fitz.QueueJobRecord) bool { return true }) // the test's client has reconnected
			}
		}

		for i, j := range agents {
			j.hasCleanedUp()
			_, afterThought, thought := strings.Cut(j.effects(), "think")
			if strings.Contains(afterThought, "audit") || i > deployAt && thought && j.callsOf("meter") == 0 {
				t.Errorf("agent %d has followed the deploy with %q", i, j.effects())
			}
		}
		for _, j := range subscriptions {
			j.hasBilled(kills)
			for i, month := range j.months {
				if effects := distinctEffects(month.record); !slices.Contains(monthsAroundADeploy, effects) {
					t.Errorf("month %d has followed the deploy with %q", i, effects)
				}
			}
		}
		equal(t, distinctEffects(waiting.months[waitingMonth-1].record), "charge")
		equal(t, distinctEffects(waiting.months[waitingMonth].record), "meter charge receipt")
		equal(t, distinctEffects(waiting.months[waitingMonth+1].record), "audit meter charge receipt")
	})
}

// monthsAroundADeploy are the effects of a month that ends before that deploy, meets it after or before its charge, or
// begins after it.
var monthsAroundADeploy = []string{"charge", "charge meter receipt", "meter charge receipt", "audit meter charge receipt"}

// distinctEffects returns the names of the functions that were called, in the order of their first calls.
func distinctEffects(r *record) string {
	var names []string
	for _, c := range r.history() {
		if !slices.Contains(names, c.Step) {
			names = append(names, c.Step)
		}
	}
	return strings.Join(names, " ")
}

// A cancel that no call has got yet does not cut short the replay in which a deploy has added a step.
func TestPendingCancelMeetsAnAddedStep(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		kill := x.startWorker(t)
		program := func(added ...Op) Op {
			return guard(slices.Concat(added, []Op{wait("go"), step("think")})...).catch(step("close").shielded()).rethrow()
		}
		j := x.start(t, nil, program())
		j.waitsFor("go")
		kill()
		j.signal("go", "")
		j.cancel()
		j.deploy(program(step("meter").added()))
		x.startWorker(t)
		if r := j.await(isDiverged); isDiverged(r) {
			t.Fatal(r.LastError)
		}
		j.endsCancelled("meter close", "meter=meter1, go=, cancelled")
	})
}
