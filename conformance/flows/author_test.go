package flows

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// author writes a random handler that the scope must accept, and scripts the functions of its steps. All its choices
// come from one seed. A step that succeeds or fails may do the opposite when it is called again, so a replay that
// calls too much takes another path.
type author struct {
	*rand.Rand
	t    *testing.T
	site *site
	// timers allows statements whose outcome only an entry records. A broker's crash may lose the latest entries.
	timers bool

	script behaviours
	losers map[string]bool // steps whose result the handler may never look at
	unique int
}

func newAuthor(t *testing.T, x *site, seed uint64, timers bool) *author {
	return &author{
		Rand: rand.New(rand.NewPCG(seed, 0)), t: t, site: x, timers: timers,
		script: behaviours{}, losers: map[string]bool{},
	}
}

// statement is a piece of a handler that needs no other.
type statement []Op

// name returns a name that nothing else has, as concurrent steps need.
func (a *author) name() string {
	a.unique++
	return fmt.Sprint("s", a.unique)
}

func (a *author) step(behave func(call) answer) Op {
	name := a.name()
	a.script[name] = behave
	return step(name)
}

// sure is a step that succeeds, at times only in its second try.
func (a *author) sure() Op {
	if a.IntN(8) == 0 {
		return a.step(failTimes(1))
	}
	return a.step(succeed)
}

// risky is a step with one try, whose calls succeed or fail as the bits of a random number say.
func (a *author) risky() Op {
	outcomes := a.Uint64()
	return a.step(func(c call) answer {
		if outcomes>>(c.number%64)&1 == 1 {
			return fail(c)
		}
		return succeed(c)
	}).tries(1)
}

func (a *author) loser(o Op) Op {
	a.losers[o.Name] = true
	return o
}

// shortTime is on either side of flow_prompt_time.
func (a *author) shortTime() time.Duration { return time.Duration(100+a.IntN(300)) * time.Millisecond }

// statements returns one to three, which nest up to a depth.
func (a *author) statements(depth int) (list []statement) {
	for range 1 + a.IntN(3) {
		list = append(list, a.statement(depth))
	}
	return list
}

func (a *author) block(depth int) []Op { return slices.Concat(a.statements(depth)...) }

func (a *author) statement(depth int) statement {
	kinds := []func() statement{a.sequence, a.loop, a.children, a.pool}
	if a.timers {
		kinds = append(kinds, a.decidedRace, a.timer)
	}
	if a.site.sdk.ordered { // among threads, the OS decides a tie, and the error that several branches fail with
		kinds = append(kinds, a.tiedRace, a.undo)
	}
	if depth > 0 {
		saga := func() statement {
			return statement{try(append([]Op{a.risky()}, a.block(depth-1)...)...).catch(a.block(depth - 1)...)}
		}
		kinds = append(kinds, saga, saga)
	}
	return kinds[a.IntN(len(kinds))]()
}

func (a *author) sequence() statement { return statement{a.sure(), a.sure()} }

// loop repeats a name, and may sleep in each round.
func (a *author) loop() statement {
	round := statement{try(a.risky()), nap("nap")}
	return slices.Repeat(round[:1+a.IntN(2)], 2+a.IntN(2))
}

func (a *author) children() statement {
	name := a.name()
	return statement{send(name, a.site.child(succeed)), first(name, name+" never"), results(name), a.sure()}
}

// pool has branches that undo their own failures, some of them behind a limiter's pause or a semaphore.
func (a *author) pool() statement {
	pool := Op{Op: "all", Limit: []int{0, 0, 2}[a.IntN(3)]}
	for range 2 + a.IntN(3) {
		branch := []Op{try(a.risky()).catch(a.sure())}
		switch a.IntN(4) {
		case 0:
			branch = append(branch, a.sure())
		case 1:
			branch = slices.Insert(branch, 0, pause(a.shortTime()))
		}
		pool.Branches = append(pool.Branches, branch)
	}
	return statement{pool}
}

// undo catches the failure of either of two concurrent steps.
func (a *author) undo() statement {
	return statement{try(all(a.loser(a.risky()), a.loser(a.risky()))).catch(a.sure())}
}

func (a *author) tiedRace() statement {
	runner := func() Op { return a.loser(a.risky()) }
	return statement{try(race(runner(), runner(), runner()).then(a.sure(), a.sure(), a.sure())).catch(a.sure())}
}

// decidedRace is won by a step that answers once its rival runs. The rival answers when the handler has acted on that.
func (a *author) decidedRace() statement {
	afterRival, rivalRuns := gate(a.t)
	afterPayment, paid := gate(a.t)
	runners := []Op{a.step(afterRival), a.loser(a.step(opening(rivalRuns, afterPayment)))}
	payments := []Op{a.step(opening(paid, succeed)), a.step(succeed)}
	if a.IntN(2) == 0 {
		slices.Reverse(runners)
		slices.Reverse(payments)
	}
	return statement{race(runners...).then(payments...)}
}

// timer limits a step with the language's own means. A step that is too slow answers when the handler has refunded it.
func (a *author) timer() statement {
	shipping, refunding, limit := succeed, succeed, time.Minute
	if a.IntN(3) > 0 {
		slow, open := gate(a.t)
		shipping, refunding, limit = slow, opening(open, succeed), a.shortTime()
	}
	ship, confirm, refund := a.loser(a.step(shipping)), a.step(succeed), a.step(refunding)
	if cancelling := a.IntN(2) == 0; cancelling && a.site.sdk.cancels {
		return statement{ship.cancelAfter(limit).catch(refund)}
	}
	return statement{race(ship, pause(limit)).then(confirm, refund)}
}

// change returns other code for statements that a job has passed, and says what it has changed.
func (a *author) change(passed []statement, history []call) (ops []Op, what string) {
	at, others := a.IntN(len(passed)), slices.Clone(passed)
	switch a.IntN(4) {
	case 0:
		at = a.IntN(len(passed) + 1)
		return slices.Concat(slices.Insert(others, at, statement{step("new")})...), fmt.Sprint("a step before statement ", at)
	case 1:
		return slices.Concat(slices.Delete(others, at, at+1)...), fmt.Sprint("no statement ", at)
	case 2:
		others[at] = statement{try(all(step("left"), step("right"))).catch(step("new"))}
		return slices.Concat(others...), fmt.Sprint("another branch for statement ", at)
	}
	var called []string
	for _, c := range history {
		if !a.losers[c.Step] {
			called = append(called, c.Step)
		}
	}
	slices.Sort(called)
	called = slices.Compact(called)
	name := called[a.IntN(len(called))]
	return rename(slices.Concat(passed...), name), "another name for " + name
}

// rename returns a copy of a program in which a step is called new.
func rename(ops []Op, name string) []Op {
	inEach := func(lists [][]Op) (renamed [][]Op) {
		for _, list := range lists {
			renamed = append(renamed, rename(list, name))
		}
		return renamed
	}
	ops = slices.Clone(ops)
	for i, o := range ops {
		if o.Name == name {
			o.Name = "new"
		}
		o.Body, o.Catch, o.Branches, o.Then = rename(o.Body, name), rename(o.Catch, name), inEach(o.Branches), inEach(o.Then)
		ops[i] = o
	}
	return ops
}
