package backlog

import (
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/route"
)

type fixture struct {
	*Backlog
	t      *testing.T
	clock  *clock.Manual
	lastID uint64
}

func newFixture(t *testing.T) *fixture {
	x := &fixture{t: t, clock: clock.NewManual(time.Unix(1000, 0))}
	env := Env{Limits: &bounds.Limits{}, Clock: x.clock, HighestID: func() uint64 { return x.lastID }}
	x.Backlog = New(1, env, &timer.Wheel{})
	return x
}

func (x *fixture) send(queue string, priority int8, extras rows.Extras) *Job {
	d := rows.Details{Priority: priority}
	d.SetExtras(extras)
	x.lastID++
	r, _ := domain.RouteOf(&route.Queue, "r/a/"+queue)
	j, q := &Job{Details: rows.Share(d), ID: x.lastID}, x.Open(r)
	q.Add(j)
	q.Publish(j.ID, j, 1)
	return j
}

// take reserves all that a wildcard worker can get, and compares the ids.
func (x *fixture) take(want ...uint64) {
	x.t.Helper()
	sel, _ := route.Queue.ParseSelector("queue://r/a/*")
	var got []uint64
	for q := x.NextReady(sel, domain.Inline); q != nil; q = x.NextReady(sel, domain.Inline) {
		j := q.FirstReady(domain.Inline)
		x.Reserve(j, 1, j.ID, outcome.EndsWithSettle, x.clock.Now(), time.Minute)
		q.Rotate(domain.Inline)
		got = append(got, j.ID)
	}
	if !slices.Equal(got, want) {
		x.t.Errorf("took %v, want %v", got, want)
	}
}

func TestPriorityPrecedesPosition(t *testing.T) {
	x := newFixture(t)
	requeued := x.send("q", 0, rows.Extras{})
	x.take(1)
	for _, priority := range []int8{-1, 0, 5} {
		x.send("q", priority, rows.Extras{})
	}
	x.Return(requeued, Ready, x.Requeued(requeued.Details, 0), 0)
	x.send("q", 0, rows.Extras{})
	x.take(4, 3, 1, 5, 2)
}

func TestQueuesServeAWildcardInTurn(t *testing.T) {
	x := newFixture(t)
	for _, queue := range []string{"a", "a", "a", "b", "b"} {
		x.send(queue, 0, rows.Extras{})
	}
	x.take(1, 4, 2, 5, 3)
}

func TestJobHoldsItsGroupUntilItIsGone(t *testing.T) {
	x := newFixture(t)
	first := x.send("q", 0, rows.Extras{Group: "g"})
	x.send("q", 9, rows.Extras{Group: "g"})
	x.send("q", 0, rows.Extras{Group: "h"})
	x.take(1, 3)
	x.Return(first, Delayed, x.Requeued(first.Details, time.Second), x.clock.Now().Add(time.Second))
	x.take()
	x.EndDelay(first)
	x.take(1)
	for _, state := range []State{Stub, Completing} {
		x.Move(first, state)
		x.take()
	}
	x.Move(first, Gone)
	x.take(2)
}

func TestSuccessorWaitsForTheOwnerOfItsUniqueKey(t *testing.T) {
	x := newFixture(t)
	first := x.send("q", 0, rows.Extras{Unique: "u"})
	x.take(1)
	x.send("q", 0, rows.Extras{Unique: "u"})
	x.take()
	if !x.Decide(first, outcome.Event{Kind: outcome.Retried}).Cancel {
		t.Error("a job with a successor is retried")
	}
	x.Move(first, Gone)
	x.take(2)
}

func TestConcurrencyCountsReservations(t *testing.T) {
	x := newFixture(t)
	first := x.send("q", 0, rows.Extras{})
	x.send("q", 0, rows.Extras{})
	first.Queue.SetPolicy(rows.Policy{PolicySettings: fieldset.PolicySettings{Concurrency: 1}})
	x.take(1)
	x.Move(first, Completing)
	x.take(2)
}

func TestLastOfSeveralLossesIsNotAlone(t *testing.T) {
	x := newFixture(t)
	x.AddHolder(1, &Holder{})
	jobs := []*Job{x.send("q", 0, rows.Extras{}), x.send("q", 0, rows.Extras{})}
	x.take(1, 2)
	for _, j := range jobs {
		if blame := x.AssignBlame(j); blame != Shared {
			t.Errorf("job %d has the blame %d", j.ID, blame)
		}
		x.Move(j, Gone)
	}
	alone := x.send("q", 0, rows.Extras{})
	x.take(3)
	if blame := x.AssignBlame(alone); blame != Alone {
		t.Errorf("the only job has the blame %d", blame)
	}
}

func TestLoadedRowTakesTheSameRoomAndLeavesNothing(t *testing.T) {
	x, mirror := newFixture(t), newFixture(t)
	j := x.send("q", 1, rows.Extras{Group: "g", Unique: "u"})
	loaded := mirror.Load(j.Row(Ready, j.Details), 0, x.clock.Wall())
	if *mirror.Totals() != *x.Totals() {
		t.Errorf("loaded %+v, want %+v", mirror.Totals(), x.Totals())
	}
	mirror.Move(loaded, Gone)
	mirror.DropIfIdle(loaded.Queue)
	if mirror.Totals().Bytes != 0 || mirror.wheel.Len()+len(mirror.wildcards)+len(loaded.Queue.chains.unique) != 0 {
		t.Errorf("%+v is left", mirror.Backlog)
	}
}
