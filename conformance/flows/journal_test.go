package flows

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	names "github.com/fitzwire/fitz/generated/go/sdk"
)

//
func TestJournal(t *testing.T) {
	testRules(t, slices.Concat(journalRules, strayChanges(), declaredChanges()))
}

// beforeTheWait returns a program that runs some ops, waits for the signal go, and ends.
func beforeTheWait(ops ...Op) []Op { return slices.Concat(ops, []Op{wait("go"), step("end")}) }

// startAndDeploy runs a job with old code until it waits for the signal go, and wakes it with new code.
func (x *site) startAndDeploy(t *testing.T, b behaviours, old, deployed []Op) *job {
	t.Helper()
	j := x.start(t, b, old...)
	j.waitsFor("go")
	j.deploy(deployed...)
	j.signal("go", "")
	return j
}

// strayChanges are deploys that do not say what they mean. Each stops its job, which a rollback continues.
func strayChanges() (list []rule) {
	old := beforeTheWait(step("charge"), try(step("ship")).catch(step("refund")))
	add := func(name string, named []string, reason string, deployed ...Op) {
		list = append(list, rule{"it stops " + name, nil, func(t *testing.T, x *site) {
			j := x.startAndDeploy(t, behaviours{"ship": failForGood}, old, deployed)
			if text := j.diverges(named...); !strings.Contains(text, reason) {
				t.Errorf("the error %q lacks %q", text, reason)
			}
			equal(t, j.await(isDiverged).Attempts, 0)
			equal(t, j.effects(), "charge ship refund")

			j.deploy(old...)
			j.runNow(nil)
			j.completes("charge ship refund end", "charge=charge1, caught ship: no such address, refund=refund1, go=")
		}})
	}
	charge, saga := old[0], old[1]
	add("a renamed step", []string{"charge", "pay"}, "", beforeTheWait(step("pay"), saga)...)
	add("an added step", []string{"go", "scan"}, "", beforeTheWait(charge, saga, step("scan"))...)
	add("an added send", []string{"go", "pack"}, "", beforeTheWait(charge, saga, send("pack"))...)
	add("an added wait", []string{"go", "review"}, "", beforeTheWait(charge, saga, wait("review"))...)
	add("a removed step", []string{"charge", "end"}, "", beforeTheWait(saga)...)
	add("another fallback", []string{"refund", "credit"}, "", beforeTheWait(charge, try(step("ship")).catch(step("credit")))...)
	add("a return before the wait", []string{"go"}, "", charge, saga)
	add("a failure that was caught before", []string{"refund"}, "no such address", beforeTheWait(charge, step("ship"))...)
	return list
}

// declaredChanges are deploys that a waiting job follows at once. A sleep after the wait has it replay the new code too.
func declaredChanges() (list []rule) {
	program := func(ops ...Op) []Op { return slices.Concat(ops, []Op{wait("go"), nap("nap"), step("end")}) }
	add := func(name string, old, deployed []Op, effects, trace string) {
		list = append(list, rule{"it continues " + name, nil, func(t *testing.T, x *site) {
			j := x.start(t, nil, old...)
			j.waitsFor("go")
			runs := j.runCount()
			j.deploy(deployed...)
			j.signal("go", "")
			j.completes(effects, trace)
			if more := j.runCount() - runs; more > 2 {
				t.Errorf("the new code has run %d times, but only its sleep should have ended a run", more)
			}
		}})
	}
	const soon = 20 * time.Millisecond
	charge, mail, scan := step("charge"), step("mail"), patched("scan", step("scan"))

	add("past a patch", program(charge, mail), program(charge, scan, mail),
		"charge mail end", "charge=charge1, scan unpatched, mail=mail1, go=")
	add("past a patch directly before its wait", program(charge), program(charge, scan),
		"charge end", "charge=charge1, scan unpatched, go=")
	add("through a patch after its wait", program(charge), []Op{charge, wait("go"), scan, nap("nap"), step("end")},
		"charge scan end", "charge=charge1, go=, scan patched, scan=scan1")
	twice := []Op{scan, charge, wait("go"), patched("scan", step("report")), nap("nap"), step("end")}
	add("past both places of a patch", program(charge), twice,
		"charge end", "scan unpatched, charge=charge1, go=, scan unpatched")
	add("through both places of a patch that it began with", twice, twice,
		"scan charge report end", "scan patched, scan=scan1, charge=charge1, go=, scan patched, report=report1")

	add("with an added step", program(charge, mail), program(charge, step("scan").added(), mail),
		"charge mail scan end", "charge=charge1, scan=scan1, mail=mail1, go=")
	add("with a step after its wait", program(charge), []Op{charge, wait("go"), mail, nap("nap"), step("end")},
		"charge mail end", "charge=charge1, go=, mail=mail1")
	add("with reordered steps", program(charge, mail), program(mail, charge),
		"charge mail end", "mail=mail1, charge=charge1, go=")

	add("without a step", program(mail, charge), program(removed("mail"), charge), "mail charge end", "charge=charge1, go=")
	add("without the first use of a name", program(mail, mail), program(removed("mail"), mail), "mail mail end", "mail=mail2, go=")
	add("without a patch", program(scan, charge), program(removed("patch:scan"), step("scan"), charge),
		"scan charge end", "scan=scan1, charge=charge1, go=")
	for _, c := range []struct {
		what, name string
		calls      []Op
	}{
		{"a sleep", "rest", []Op{nap("rest")}},
		{"a wait", "review", []Op{wait("review").within(soon)}},
		{"a first", "first:no", []Op{first("yes", "no").within(soon)}},
		{"a send and its wait", "pack", []Op{send("pack"), wait("pack")}},
	} {
		add("without "+c.what, program(append(c.calls, charge)...), program(removed(c.name), charge), "charge end", "charge=charge1, go=")
	}
	add("without the wait of a send", program(send("pack"), wait("pack"), charge), program(send("pack"), removed("pack"), charge),
		"charge end", "charge=charge1, go=")
	return list
}

var journalRules = []rule{
	{"a new job stores nothing for a removed call", nil, func(t *testing.T, x *site) {
		j := x.start(t, nil, beforeTheWait(removed("mail"), step("charge"))...)
		j.waitsFor("go")
		equal(t, j.steps(), `charge="charge1" go`)
		j.signal("go", "")
		j.completes("charge end", "charge=charge1, go=")
	}},
	{"a corrected deploy continues a diverged job without an operator", nil, func(t *testing.T, x *site) {
		j := x.startAndDeploy(t, nil, beforeTheWait(step("charge")), []Op{step("charge")})
		j.diverges("go")
		j.deploy(step("charge"), removed("go"), step("end"))
		j.completes("charge end", "charge=charge1")
	}},
	{"a diverged job continues unchecked once its journal is forgotten", nil, func(t *testing.T, x *site) {
		j := x.startAndDeploy(t, nil, beforeTheWait(step("charge"), step("mail")), beforeTheWait(step("pay"), step("mail")))
		j.diverges("charge", "pay")
		j.runNow(&fitz.QueueRescheduleOptions{ForgetJournal: true})
		j.completes("charge mail pay end", "pay=pay1, mail=mail1, go=")
	}},
	{"a suspended job still waits once its journal is forgotten", nil, func(t *testing.T, x *site) {
		j := x.start(t, nil, beforeTheWait(step("charge"))...)
		j.waitsFor("go")
		check(t, x.queue.Reschedule(t.Context(), orders, j.id, &fitz.QueueRescheduleOptions{ForgetJournal: true}))
		j.deploy(beforeTheWait(step("charge"), step("scan"))...)
		j.signal("go", "yes")
		j.completes("charge scan end", "charge=charge1, scan=scan1, go=yes")
	}},
	{"a removed pool stops the threads behind its wait", nil, func(t *testing.T, x *site) {
		testRemovedPool(t, x, nil, "go", func(j *job) { j.signal("go", "") })
	}},
	{"a removed pool stops them too if it came after the send of that wait", nil, func(t *testing.T, x *site) {
		packing, open := gate(t)
		testRemovedPool(t, x, []Op{send("pack", x.child(packing))}, "pack", func(*job) { open() })
	}},
	{"a timer that has beaten a step does so in every run", nil, func(t *testing.T, x *site) {
		ship, open := gate(t)
		timed := race(step("ship"), pause(3*time.Second)).then(step("confirm"), step("refund"))
		j := x.start(t, behaviours{"ship": ship, "refund": opening(open, succeed)}, timed, nap("nap"), step("end"))
		j.completes("ship refund end", "won 1, refund=refund1")
	}},
	{"a branch that has become slower than the patience only delays its job", nil, func(t *testing.T, x *site) {
		j := x.start(t, behaviours{"b": failTimes(1)}, all(step("a"), step("b").tries(1)))
		j.dies(`"b"`)
		slow := pause(names.DefaultFlowPatience + time.Second)
		j.retryWith(allOf([]Op{slow, step("a")}, []Op{step("b")}), step("end"))
		for j.await(isDiverged).FinishedAt.IsZero() && j.runCount() < 10 {
			j.runNow(nil)
		}
		j.endsWithBoth()
		equal(t, j.callsOf("b"), 2)
	}},
	{"a blocked event loop only delays its job", nil, func(t *testing.T, x *site) {
		x = startSite(t, x.sdk)
		x.startWorker(t)
		both := all(step("a"), step("b"))
		j := x.start(t, behaviours{"b": failTimes(1)}, all(step("a"), step("b").tries(1)))
		j.dies(`"b"`)
		block := pause(names.DefaultFlowPatience + 200*time.Millisecond).blocking()
		j.retryWith(allOf([]Op{pause(100 * time.Millisecond), block, step("a")}, []Op{step("b")}), step("end"))

		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		check(t, x.until(ctx, func(int) bool { return j.runCount() > 1 }))
		j.setProgram(scope(both, step("end"))) // the block may cost the reservation, and does not recur
		j.endsWithBoth()
	}},
	{"a killed worker's calls count although they have no value", nil, testKilledCalls},
}

// testRemovedPool removes a pool between some ops and a wait, while the job waits. Another pool follows the wait.
func testRemovedPool(t *testing.T, x *site, before []Op, awaited string, wake func(*job)) {
	rest := []Op{wait(awaited), all(step("c"), step("d"))}
	old := slices.Concat(before, []Op{all(step("a"), step("b"))}, rest)
	j := x.start(t, nil, old...)
	j.waitsFor(awaited)
	j.deploy(slices.Concat(before, rest)...)
	wake(j)
	j.diverges()
	equal(t, j.callsOf("c")+j.callsOf("d"), 0)

	j.deploy(old...)
	j.runNow(nil)
	equal(t, j.end().State, fitz.QueueJobStateCompleted)
	equal(t, j.callsOf("c")+j.callsOf("d"), 2)
}

// endsWithBoth checks that a job completes with the first value of the step a, and a value of b.
func (j *job) endsWithBoth() {
	j.t.Helper()
	equal(j.t, j.end().State, fitz.QueueJobStateCompleted)
	equal(j.t, j.callsOf("a"), 1)
	if trace := j.lastTrace(); !strings.HasPrefix(trace, "a=a1, b=b") {
		j.t.Errorf("the last run has seen %q", trace)
	}
}

// testKilledCalls kills one worker inside a function of each of three jobs.
func testKilledCalls(t *testing.T, x *site) {
	x = startSite(t, x.sdk)
	kill := x.startWorker(t)
	trip := func(hotel ...Op) []Op {
		return []Op{try(allOf(hotel, []Op{step("car")})).catch(step("undo")), nap("nap"), step("end")}
	}
	pool := x.start(t, behaviours{"hotel": hangOnce, "car": failForGood}, trip(step("hotel"))...)
	fallback := x.start(t, behaviours{"a": failTimes(1), "b": hangOnce}, try(step("a").tries(1)).catch(step("b")), step("end"))
	renamed := x.start(t, behaviours{"charge": hangOnce}, step("charge"), step("end"))
	pool.awaitCall("hotel")
	fallback.awaitCall("b")
	renamed.awaitCall("charge")
	kill()

	pool.setProgram(scope(trip(pause(time.Second), step("hotel"))...)) // as behind a limiter, whose delay differs between runs
	renamed.deploy(step("pay"), step("end"))
	x.startWorker(t)

	renamed.diverges("charge", "pay")
	x.log.awaitLine(t, names.MessageFlowDiverged)
	renamed.deploy(step("charge"), step("end"))
	renamed.runNow(nil)
	renamed.completes("charge charge end", "charge=charge2")

	fallback.completes("a b b end", "caught a: 503, b=b2")

	equal(t, pool.end().State, fitz.QueueJobStateCompleted)
	equal(t, strings.ReplaceAll(pool.effects(), "car ", ""), "hotel hotel undo end")
}
