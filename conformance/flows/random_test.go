package flows

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

var seedCount = flag.Uint64("seeds", 1, "how many seeds of random flows run in each SDK, from FITZ_TEST_SEED on")

// The flows of one seed. The interrupted ones each occupy one of the workers' 64 slots until the last kill.
const (
	sagaCount        = 20
	earlyCount       = 15 // also survive the broker's kill
	unchangedCount   = 25
	suspendedCount   = 10 // are changed while they wait
	interruptedCount = 10 // are changed while a function runs
)

// Under kills, an unchanged handler completes with the effects of one path, and no saga both ships and refunds. A
// changed handler has no effect before it stops, and completes likewise after a rollback.
func TestRandomFlowsSurviveKills(t *testing.T) {
	start := chooseSeed()
	eachSDK(t, func(t *testing.T, s sdk) {
		for i := range *seedCount {
			t.Run(fmt.Sprint("FITZ_TEST_SEED=", start+i), func(t *testing.T) { testSeed(t, s, start+i) })
		}
	})
}

// chooseSeed returns FITZ_TEST_SEED, or else a random one.
func chooseSeed() uint64 {
	if seed, err := strconv.ParseUint(os.Getenv("FITZ_TEST_SEED"), 10, 64); err == nil && seed != 0 {
		return seed
	}
	return 1 + rand.Uint64N(1<<32)
}

func testSeed(t *testing.T, s sdk, seed uint64) {
	x, dice := startSite(t, s, withoutStays...), rand.New(rand.NewPCG(seed, 0))
	var carriers []*carrier
	var flows []*randomFlow
	add := func(count int, timers bool, send func(*author) *randomFlow) {
		for range count {
			flows = append(flows, send(newAuthor(t, x, dice.Uint64(), timers)))
		}
	}
	// The flows ask over 400 questions before any of them needs the test, so they are still running at each kill.
	asked := 0
	afterQuestions := func(least int) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		asked += least + dice.IntN(least)
		check(t, x.until(ctx, func(questions int) bool { return questions >= asked }))
	}

	for range sagaCount {
		carriers = append(carriers, startSaga(t, x, dice.IntN(6)))
	}
	add(earlyCount, false, sendUnchanged)
	kills := [2]func(){x.startWorker(t), x.startWorker(t)}
	afterQuestions(35)
	check(t, x.broker.Kill())
	check(t, x.broker.Restart(t.Context()))
	flows[0].await(func(fitz.QueueJobRecord) bool { return true }) // the test's client has reconnected

	add(unchangedCount, true, sendUnchanged)
	add(suspendedCount, true, sendSuspended)
	for i := range kills {
		afterQuestions(80)
		kills[i]()
		kills[i] = x.startWorker(t)
	}

	// These come last, because a worker runs only one job that has survived two kills, and they run until the next.
	add(interruptedCount, true, sendInterrupted)
	for _, f := range flows[len(flows)-interruptedCount:] {
		f.awaitCall("deploy")
	}
	kills[0]()
	kills[1]()
	x.startWorker(t)

	var running sync.WaitGroup
	for i, f := range flows {
		running.Go(func() { t.Run(fmt.Sprint("flow ", i), f.test) })
	}
	running.Wait()
	checkSagas(t, carriers)
}

// randomFlow is a job with a random handler.
type randomFlow struct {
	*job
	author       *author
	sent         chan struct{} // closed once job is set
	passed, rest []statement   // the code before and from the point at which a deploy finds the job

	suspended, interrupted bool // how a deploy finds the job, if one does
	deployed               sync.Once
	change                 string
	changedAt              int // how many calls precede the deploy
}

func sendUnchanged(a *author) *randomFlow {
	return (&randomFlow{author: a}).send(nap("nap"))
}

func sendSuspended(a *author) *randomFlow {
	return (&randomFlow{author: a, suspended: true}).send(wait("deploy"))
}

func sendInterrupted(a *author) *randomFlow {
	f := &randomFlow{author: a, interrupted: true}
	a.script["deploy"] = func(c call) answer {
		if c.number == 1 {
			<-f.sent
			f.deployChange()
		}
		return hangOnce(c)
	}
	return f.send(step("deploy"))
}

// send writes a handler around an op, and sends its job.
func (f *randomFlow) send(middle Op) *randomFlow {
	a := f.author
	f.sent = make(chan struct{})
	f.passed = append([]statement{{a.sure()}}, a.statements(2)...)
	f.rest = slices.Concat([]statement{{middle}}, a.statements(1), []statement{{nap("last"), step("end")}})
	f.job = a.site.send(a.t, 0, a.script.answer, f.program())
	close(f.sent)
	return f
}

func (f *randomFlow) program() Op { return scope(slices.Concat(slices.Concat(f.passed, f.rest)...)...) }

func (f *randomFlow) deployChange() {
	f.deployed.Do(func() {
		history := slices.DeleteFunc(f.history(), func(c call) bool { return c.Step == "deploy" })
		ops, what := f.author.change(f.passed, history)
		f.change, f.changedAt = what, len(f.ownEffects())
		f.setProgram(scope(append(ops, slices.Concat(f.rest...)...)...))
	})
}

// ownEffects returns the calls apart from those of losers, which may arrive while their run is already further on.
func (f *randomFlow) ownEffects() []call {
	return slices.DeleteFunc(f.history(), func(c call) bool { return f.author.losers[c.Step] })
}

func (f *randomFlow) test(t *testing.T) {
	f.t = t
	defer func() {
		if t.Failed() {
			program, _ := json.Marshal(f.program())
			t.Logf("job %d has called %q in %d runs\nits program is %s\nthe change is %q", f.id, f.effects(), f.runCount(), program, f.change)
		}
	}()
	if f.suspended {
		f.waitsFor("deploy")
		f.deployChange()
		f.signal("deploy", "")
	}
	if f.suspended || f.interrupted {
		f.deployChange() // waits for an interrupted job's own call
		f.diverges()
		if effects := f.ownEffects(); len(effects) > f.changedAt {
			t.Fatalf("the changed handler has called %q", effects[f.changedAt].Step)
		}
		f.setProgram(f.program())
		f.runNow(nil)
	}
	if r := f.end(); r.State != fitz.QueueJobStateCompleted {
		t.Fatalf("the job is %s with the error %q", r.State, r.LastError)
	}
	f.checkEffects()
}

// resultsOf counts the results of a step in a trace.
func resultsOf(step string, trace []string) (count int) {
	for _, entry := range trace {
		entry = strings.TrimPrefix(entry, "caught ")
		if end := strings.IndexAny(entry, "=:#"); end >= 0 && entry[:end] == step {
			count++
		}
	}
	return count
}

// checkEffects checks that every call lies on the path of the last run, and that none has come after the handler had
// acted on its step's result.
func (f *randomFlow) checkEffects() {
	history := f.history()
	end := slices.IndexFunc(history, func(c call) bool { return c.Step == "end" })
	if end < 0 {
		f.t.Fatal("the job has completed without its last step")
	}
	for i, c := range history {
		use := 1 + resultsOf(c.Step, c.Trace)
		if resultsOf(c.Step, history[end].Trace) < use && c.Step != "end" && !f.author.losers[c.Step] {
			f.t.Errorf("use %d of %q has had an effect, but the last run has seen %q", use, c.Step, history[end].Trace)
		}
		for _, earlier := range history[:i] {
			if resultsOf(c.Step, earlier.Trace) >= use {
				f.t.Fatalf("use %d of %q was called after %q had been called with %q", use, c.Step, earlier.Step, earlier.Trace)
			}
		}
	}
}

// carrier fails a number of times, and then ships.
type carrier struct {
	*job
	failures int
}

func startSaga(t *testing.T, x *site, failures int) *carrier {
	saga := []Op{step("charge"), try(step("ship")).catch(step("refund")), nap("nap"), step("end")}
	return &carrier{x.start(t, behaviours{"ship": failTimes(failures)}, saga...), failures}
}

func checkSagas(t *testing.T, carriers []*carrier) {
	for _, c := range carriers {
		equal(t, c.end().State, fitz.QueueJobStateCompleted)
		if shipped, refunded := c.callsOf("ship") > c.failures, c.callsOf("refund") > 0; shipped == refunded {
			t.Errorf("job %d: shipped and refunded are both %t, after %q", c.id, shipped, c.effects())
		}
	}
}
