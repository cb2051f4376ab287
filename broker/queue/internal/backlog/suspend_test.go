package backlog

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/route"
)

// flowJob describes a job of a flow in the queue q.
type flowJob struct {
	group string
	depth uint8
	delay time.Duration
	after []*Job
	allow bool
}

func (x *fixture) queue() *Queue {
	r, _ := domain.RouteOf(&route.Queue, "r/a/q")
	return x.Open(r)
}

func (x *fixture) sendInFlow(f flowJob) *Job {
	x.lastID++
	d := withExtras(&rows.Details{DelayMs: f.delay.Milliseconds()}, rows.Extras{Group: f.group})
	q, j := x.queue(), &Job{Details: d, ID: x.lastID, DueMs: rows.DueMs(x.clock.Wall(), f.delay)}
	j.At = x.clock.Now().Add(f.delay)
	j.SetDepth(f.depth)
	if j.Chained() {
		q.Arrange(j, Arrival{})
	}
	if f.after != nil {
		j.WaitAfter("after", f.after, f.allow, f.after[0].ID)
	}
	q.Add(j)
	q.Publish(j.ID, j, 1)
	return j
}

func (x *fixture) suspend(j *Job) { x.Suspend(j, j.Awaiting("step"), clock.Never) }

func (x *fixture) configure(p fieldset.PolicySettings) {
	x.queue().SetPolicy(rows.Policy{PolicySettings: p})
}

func TestSuspendedJobFreesItsSlotAndKeepsItsGroup(t *testing.T) {
	x := newFixture(t)
	x.configure(fieldset.PolicySettings{Concurrency: 1})
	first := x.sendInFlow(flowJob{group: "g"})
	second := x.sendInFlow(flowJob{group: "g"})
	x.sendInFlow(flowJob{})
	x.sendInFlow(flowJob{})
	x.take(1)
	x.suspend(first)
	x.take(3)
	if by := second.Blocker(); by.Job != first || by.Cause != BehindSuspended {
		t.Errorf("the second job waits for %+v", by)
	}
	x.Resume(first)
	x.configure(fieldset.PolicySettings{})
	x.take(1, 4)
}

func TestSuspendedJobKeepsItsTimerWithANewPriority(t *testing.T) {
	x := newFixture(t)
	j, wake := x.sendInFlow(flowJob{}), x.clock.Now().Add(time.Hour)
	x.suspend(j)
	if x.wheel.Len() != 0 {
		t.Error("a job without a deadline has a timer")
	}
	x.WakeAt(j, wake)
	x.SetPriority(&store.Batch{}, j, 3)
	x.take()
	if j.At != wake || x.wheel.Len() != 1 {
		t.Errorf("%d timers at %v, want one at %v", x.wheel.Len(), j.At, wake)
	}
}

func TestAgeOfAResumedJobExcludesItsSuspension(t *testing.T) {
	x := newFixture(t)
	j := x.sendInFlow(flowJob{group: "g"})
	x.suspend(j)
	x.clock.Advance(time.Hour)
	x.Resume(j)
	if now := x.clock.Wall().UnixMilli(); j.FirstDueMs() != now || j.WaitingSinceMs() != now {
		t.Errorf("it waits since %d and %d, want %d", j.FirstDueMs(), j.WaitingSinceMs(), now)
	}
}

func TestLoadedAndRetriedJobsStillAwaitTheirStep(t *testing.T) {
	x, mirror := newFixture(t), newFixture(t)
	j := x.sendInFlow(flowJob{})
	x.suspend(j)
	loaded := mirror.Load(j.Row(Ready, j.Details), 0, x.clock.Wall())
	x.Move(j, Dead)
	x.Revive(j)
	if loaded.State() != Suspended || j.State() != Suspended {
		t.Errorf("the states are %d and %d", loaded.State(), j.State())
	}
}

func TestChildrenInCrossedGroupsOvertakeTheParents(t *testing.T) {
	x := newFixture(t)
	a, b := x.sendInFlow(flowJob{group: "a"}), x.sendInFlow(flowJob{group: "b"})
	x.take(1, 2)
	x.sendInFlow(flowJob{group: "b", depth: 1})
	x.sendInFlow(flowJob{group: "a", depth: 1})
	x.take()
	x.suspend(a)
	x.suspend(b)
	x.take(4, 3)
}

func TestChildDisplacesAReadyJob(t *testing.T) {
	x := newFixture(t)
	x.sendInFlow(flowJob{group: "g"})
	child := x.sendInFlow(flowJob{group: "g", depth: 1})
	x.take(2)
	x.Move(child, Gone)
	x.take(1)
}

func TestJobWithAfterKeepsItsPlace(t *testing.T) {
	x := newFixture(t)
	second := x.sendInFlow(flowJob{group: "g", after: []*Job{x.sendInFlow(flowJob{})}})
	x.sendInFlow(flowJob{group: "g"})
	x.take(1)
	x.Resume(second)
	x.take(2)
}

func TestClockThatIsSetBackPutsNoJobAheadOfThoseItWaitsFor(t *testing.T) {
	x := newFixture(t)
	x.sendInFlow(flowJob{group: "g"})
	x.clock.Advance(time.Minute)
	child := x.sendInFlow(flowJob{group: "g", depth: 1})
	x.clock.SetWall(x.clock.Wall().Add(-time.Minute))
	sibling := x.sendInFlow(flowJob{group: "g", depth: 1})
	last := x.sendInFlow(flowJob{group: "h", depth: 1, after: []*Job{sibling}})
	if !aheadInChain(child, sibling) || !aheadInChain(sibling, last) {
		t.Errorf("they join at %d, %d and %d", child.JoinMs(), sibling.JoinMs(), last.JoinMs())
	}
}

func TestJobAfterADelayedOneStandsAside(t *testing.T) {
	x := newFixture(t)
	first := x.sendInFlow(flowJob{group: "g", delay: time.Second})
	second := x.sendInFlow(flowJob{after: []*Job{first}})
	third := x.sendInFlow(flowJob{group: "g", after: []*Job{second}})
	if n := x.queue().JobsAround("g").Len(); n != 2 {
		t.Errorf("%d jobs are found by their group, want 2", n)
	}
	x.Reschedule(&store.Batch{}, first, time.Hour)
	x.clock.Advance(time.Hour)
	x.EndDelay(first)
	x.take(1)
	x.Move(first, Gone)
	x.sendInFlow(flowJob{group: "g"})
	x.Resume(third)
	x.take(3)
}

func TestDeadLetterHoldsLaterJobsButNotThoseThatWaitForIt(t *testing.T) {
	for name, flow := range map[string]func(*fixture) (waiting, dead *Job){
		"parent": func(x *fixture) (*Job, *Job) {
			parent := x.sendInFlow(flowJob{group: "g"})
			x.suspend(parent)
			return parent, x.sendInFlow(flowJob{group: "g", depth: 1})
		},
		"after": func(x *fixture) (*Job, *Job) {
			first := x.sendInFlow(flowJob{group: "g"})
			return x.sendInFlow(flowJob{group: "g", after: []*Job{first}, allow: true}), first
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			x.queue().SetPolicy(rows.Policy{PolicySettings: fieldset.PolicySettings{HoldOnDead: true}})
			waiting, dead := flow(x)
			x.sendInFlow(flowJob{group: "g"})
			x.Move(dead, Dead)
			x.Resume(waiting)
			x.take(waiting.ID)
			x.Move(waiting, Gone)
			x.take()
			x.Move(dead, Gone)
			x.take(3)
		})
	}
}

func TestDeadParentDoesNotHoldItsChildren(t *testing.T) {
	x := newFixture(t)
	x.queue().SetPolicy(rows.Policy{PolicySettings: fieldset.PolicySettings{HoldOnDead: true}})
	x.Move(x.sendInFlow(flowJob{group: "g"}), Dead)
	x.sendInFlow(flowJob{group: "g", depth: 1})
	x.take(2)
}
