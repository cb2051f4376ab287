package flow

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// stored returns the rows that the writes have left in some tables, in the order of a start.
func (x *fixture) stored(tables ...store.Table) (ops []store.Op) {
	latest := map[string]store.Op{}
	for _, op := range x.batch {
		latest[string(op.Key)] = op
	}
	for _, table := range tables {
		for _, key := range slices.Sorted(maps.Keys(latest)) {
			if op := latest[key]; op.Verb == store.Set && store.Table(key[0]) == table {
				ops = append(ops, op)
			}
		}
	}
	return ops
}

// follow applies writes as a start or a follower does.
func (x *fixture) follow(ops []store.Op) {
	now, wall := x.clock.Now(), x.clock.Wall()
	for _, op := range ops {
		k, deleted, valid := store.Split(op.Key), op.Verb == store.Delete, true
		id, _ := k.Number()
		switch table := store.Table(op.Key[0]); {
		case table == store.QueueSteps && deleted:
			ref, _ := rows.DecodeStepRef(k)
			x.ForgetStep(ref)
		case table == store.QueueSteps:
			var row rows.Step
			row, valid = rows.DecodeStep(k, op.Value)
			x.LoadStep(&row, now, wall)
		case table == store.QueueOutcomes && deleted:
			x.ForgetOutcome(id)
		case table == store.QueueOutcomes:
			var row rows.Outcome
			row, valid = rows.DecodeOutcome(k, op.Value)
			x.LoadOutcome(&row)
		case table == store.QueueMessages:
			if old := x.jobs.Queue(k.Name).Find(id); old != nil {
				x.jobs.Move(old, backlog.Gone)
			}
			var j *backlog.Job
			if !deleted {
				var row rows.Job
				row, valid = rows.DecodeJob(k, op.Value)
				j, x.lastID = x.jobs.Load(row, now, wall), max(x.lastID, id)
			}
			x.LoadJob(id, j)
		}
		if !valid {
			x.t.Fatalf("the row %q is invalid", op.Key)
		}
	}
}

// restart loads the rows into a new index, whose wall clock differs by a duration.
func (x *fixture) restart(after time.Duration) *fixture {
	loaded := newFixture(x.t)
	loaded.clock.SetWall(x.clock.Wall().Add(after))
	loaded.follow(x.stored(store.QueueMessages, store.QueueOutcomes, store.QueueSteps))
	return loaded
}

// expectSame compares what two indexes show.
func (x *fixture) expectSame(original *fixture) {
	x.t.Helper()
	show := func(x *fixture) string {
		var out strings.Builder
		steps, outcomes := x.Counts()
		fmt.Fprintln(&out, steps, outcomes, x.Bytes(), x.ValueBytesOf(parents), x.AllWaits(), x.HasChores())
		for id := range original.lastID {
			n := x.Node(id + 1)
			if n != nil {
				fmt.Fprintln(&out, n.ID, n.Path(), n.State(), n.ResultBytes(), len(n.NamedBy()))
			}
			for _, s := range n.Steps() {
				fmt.Fprintf(&out, "\t%+v\n", s.Describe(x.clock.Now()))
			}
		}
		return out.String()
	}
	if got, want := show(x), show(original); got != want {
		x.t.Fatalf("the index has\n%swant\n%s", got, want)
	}
}

// A step's row follows those of all jobs and outcomes. No other order matters.
func TestRowsLoadInAnyOrder(t *testing.T) {
	x := newFixture(t)
	parent, completed, dead, cancelled := x.send(parents), x.send(children), x.send(children), x.send(children)
	sleeper, woken := x.send(children), x.send(parents)
	x.signal(parent, "z", "first")
	x.signal(parent, "a", "second")
	x.awaitJobs(parent, "m", true, completed, dead, cancelled, sleeper)
	x.awaitJobs(woken, After, false, completed)
	x.sleep(sleeper, "s", time.Minute)
	x.complete(completed)
	x.reject(dead)
	x.remove(cancelled)
	jobs, steps := x.stored(store.QueueMessages, store.QueueOutcomes), x.stored(store.QueueSteps)
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		loaded := newFixture(t)
		for _, ops := range [][]store.Op{jobs, steps} {
			random.Shuffle(len(ops), func(a, b int) { ops[a], ops[b] = ops[b], ops[a] })
			loaded.follow(ops)
		}
		loaded.expectSame(x)
	}
}

func TestFollowerHasTheLeadersIndexAfterEachChange(t *testing.T) {
	x, follower := newFixture(t), newFixture(t)
	parent, child := x.send(parents), x.send(children)
	for _, change := range []func(){
		func() { x.awaitSignal(parent, "signal") },
		func() { x.signal(parent, "signal", "v") },
		func() { x.awaitJobs(parent, "jobs", false, child) },
		func() { x.reject(child) },
		func() { x.doChores(task{Bury, parent.ID}) },
		func() { x.requeue(child) },
		func() { x.doChores(task{Revive, parent.ID}) },
		func() { x.complete(child) },
		func() { x.remove(parent) },
		func() {
			x.doChores(task{DeleteStep, parent.ID}, task{DeleteStep, parent.ID}, task{DeleteOutcome, child.ID})
		},
	} {
		change()
		follower.follow(x.batch)
		x.batch = nil
		follower.expectSame(x)
	}
	follower.expectEmpty()
}

func TestLoadedStepWaitsForTheRestOfItsTimeoutAndNeverLonger(t *testing.T) {
	for after, rest := range map[time.Duration]time.Duration{
		20 * time.Second: 40 * time.Second, time.Hour: 0, -time.Hour: time.Minute,
	} {
		x := newFixture(t)
		x.sleep(x.send(parents), "s", time.Minute)
		x = x.restart(after)
		j := x.Node(1).Job
		if rest > 0 {
			x.advance(rest - time.Millisecond)
			x.expectJob(j, backlog.Suspended)
			x.advance(time.Millisecond)
		}
		x.expectJob(j, backlog.Ready)
	}
}

func TestRestartFindsTheChoresAgain(t *testing.T) {
	x := newFixture(t)
	parent, child, finished := x.send(parents), x.send(children), x.send(parents)
	x.awaitJobs(parent, "s", false, child)
	x.remove(child)
	x.signal(finished, "s", "v")
	x.complete(finished)
	x.restart(0).doChores(task{Bury, parent.ID}, task{DeleteStep, finished.ID}, task{DeleteOutcome, finished.ID})
}

func TestJobWhoseStepIsLostIsBuried(t *testing.T) {
	x, loaded := newFixture(t), newFixture(t)
	x.awaitSignal(x.send(parents), "s")
	loaded.follow(x.stored(store.QueueMessages))
	loaded.doChores(task{Bury, 1})
}
