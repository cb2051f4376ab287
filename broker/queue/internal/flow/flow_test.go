package flow

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	parents, children = "r/a/parents", "r/a/children" // paths of queues

	open, done, broken = wire.QueueStepStateOpen, wire.QueueStepStateDone, wire.QueueStepStateBroken
)

// fixture stands for the family, which changes jobs and then tells the index.
type fixture struct {
	*Index
	t      *testing.T
	clock  *clock.Manual
	wheel  *timer.Wheel
	jobs   *backlog.Backlog
	batch  store.Batch // every write so far
	lastID uint64
}

func newFixture(t *testing.T) *fixture {
	x := &fixture{t: t, clock: clock.NewManual(time.Unix(1000, 0)), wheel: &timer.Wheel{}}
	env := backlog.Env{Limits: &bounds.Limits{}, Clock: x.clock, HighestID: func() uint64 { return x.lastID }}
	x.jobs = backlog.New(1, env, x.wheel)
	x.Index = New(1, x.jobs)
	return x
}

func (x *fixture) send(path string) *backlog.Job {
	x.lastID++
	r, _ := domain.RouteOf(&route.Queue, path)
	j, q := &backlog.Job{Details: &rows.Details{}, ID: x.lastID}, x.jobs.Open(r)
	q.Add(j)
	j.Save(&x.batch, backlog.Ready, j.Details)
	q.Publish(j.ID, j, 1)
	return j
}

func stepJobs(jobs ...*backlog.Job) (named []rows.StepJob) {
	for _, j := range jobs {
		named = append(named, rows.StepJob{Path: j.Queue.Route.Path(), ID: j.ID})
	}
	return named
}

// publish makes the write of a step durable.
func (x *fixture) publish(s *Step) *Step {
	x.Publish(s)
	return s
}

func (x *fixture) suspend(j *backlog.Job, step string) {
	d := j.Awaiting(step)
	j.Save(&x.batch, backlog.Ready, d)
	x.jobs.Suspend(j, d, clock.Never)
	x.Observe(j)
}

// awaitJobs makes a job wait for others. They are its children, unless the step is After.
func (x *fixture) awaitJobs(j *backlog.Job, step string, allowFailure bool, jobs ...*backlog.Job) *Step {
	s := x.SetJobs(&x.batch, j, step, stepJobs(jobs...), step != After, allowFailure)
	x.suspend(j, step)
	return x.publish(s)
}

func (x *fixture) awaitSignal(j *backlog.Job, step string) *Step {
	s := x.Expect(&x.batch, j, step)
	x.suspend(j, step)
	return x.publish(s)
}

func (x *fixture) sleep(j *backlog.Job, step string, timeout time.Duration) *Step {
	s := x.SetDeadline(&x.batch, j, step, timeout)
	x.suspend(j, step)
	return x.publish(s)
}

func (x *fixture) signal(j *backlog.Job, step, value string) *Step {
	return x.publish(x.SetValue(&x.batch, j, step, rows.Value{Inline: []byte(value)}))
}

func (x *fixture) complete(j *backlog.Job) {
	x.Complete(&x.batch, j, rows.Value{Inline: []byte("result")})
	x.remove(j)
}

// remove makes the removal of a job durable. Without an outcome, that cancels it.
func (x *fixture) remove(j *backlog.Job) {
	j.Erase(&x.batch, false)
	x.jobs.Move(j, backlog.Gone)
	x.Removed(j)
}

func (x *fixture) reject(j *backlog.Job) { x.die(j, false) }

func (x *fixture) die(j *backlog.Job, ofStep bool) {
	d, extras := *j.Details, *j.Extras()
	extras.DeadOfStep = ofStep
	d.SetExtras(extras)
	j.Save(&x.batch, backlog.Dead, &d)
	x.jobs.Return(j, backlog.Dead, &d, 0)
	x.Observe(j)
}

func (x *fixture) requeue(j *backlog.Job) {
	j.StartRevival(&x.batch)
	x.jobs.Revive(j)
	x.Observe(j)
}

// advance moves the clock, and fires the timers of jobs.
func (x *fixture) advance(d time.Duration) {
	x.clock.Advance(d)
	for item := range x.wheel.Expired(x.clock.Now(), 100) {
		if j, ok := item.(*backlog.Job); ok {
			x.jobs.EndDelay(j)
			x.Observe(j)
		}
	}
}

// task is a chore with the id of its job.
type task struct {
	chore Chore
	id    uint64
}

// doChores carries out all chores, and compares them.
func (x *fixture) doChores(want ...task) {
	x.t.Helper()
	var got []task
	for x.HasChores() && len(got) <= len(want) {
		chore, n, s := x.TakeChore()
		switch chore {
		case None:
			continue
		case Bury:
			x.die(n.Job, s != nil)
		case Revive:
			x.requeue(n.Job)
		case CloseAfter:
			x.Publish(x.Close(&x.batch, s))
		case DeleteStep:
			x.DeleteStep(&x.batch, s)
		case DeleteOutcome:
			x.DeleteOutcome(&x.batch, n)
		}
		got = append(got, task{chore, n.ID})
	}
	if !slices.Equal(got, want) {
		x.t.Errorf("the chores are %v, want %v", got, want)
	}
}

func (x *fixture) expectJob(j *backlog.Job, want backlog.State) {
	x.t.Helper()
	if j.State() != want {
		x.t.Errorf("job %d has the state %d, want %d", j.ID, j.State(), want)
	}
}

func (x *fixture) expectStep(s *Step, want wire.QueueStepState, wantTimedOut bool) {
	x.t.Helper()
	if state, timedOut := s.State(x.clock.Now()); state != want || timedOut != wantTimedOut {
		x.t.Errorf("step %s is %v with the timeout %t, want %v and %t", s.Name, state, timedOut, want, wantTimedOut)
	}
}

func (x *fixture) expectEmpty() {
	x.t.Helper()
	if steps, outcomes := x.Counts(); steps != 0 || outcomes != 0 || x.Bytes() != 0 || x.AllWaits() != (Waits{}) {
		x.t.Errorf("%d steps, %d outcomes, %d bytes and %+v are left", steps, outcomes, x.Bytes(), x.AllWaits())
	}
	for id := range x.lastID {
		if x.Node(id+1) != nil {
			x.t.Errorf("job %d still has a node", id+1)
		}
	}
}

func TestStateOfAStepFollowsItsJobs(t *testing.T) {
	type end = func(*fixture, *backlog.Job)
	run := func(*fixture, *backlog.Job) {}
	complete, reject, cancel := (*fixture).complete, (*fixture).reject, (*fixture).remove
	for name, c := range map[string]struct {
		ends                       []end
		allowFailure, needsClosing bool
		state                      wire.QueueStepState
		completed, failed          uint32
	}{
		"empty batch":          {state: done},
		"one runs":             {ends: []end{complete, run}, state: open, completed: 1},
		"all completed":        {ends: []end{complete, complete}, state: done, completed: 2},
		"one is dead":          {ends: []end{reject, run}, state: broken, failed: 1},
		"one is cancelled":     {ends: []end{complete, cancel}, state: broken, completed: 1, failed: 1},
		"allowed and one runs": {ends: []end{reject, run}, allowFailure: true, state: open, failed: 1},
		"allowed and all ended": {
			ends: []end{reject, cancel, complete}, allowFailure: true,
			state: done, completed: 1, failed: 2, needsClosing: true,
		},
	} {
		x := newFixture(t)
		var jobs []*backlog.Job
		for range c.ends {
			jobs = append(jobs, x.send(children))
		}
		s := x.awaitJobs(x.send(parents), "s", c.allowFailure, jobs...)
		for i, end := range c.ends {
			end(x, jobs[i])
		}
		want := wire.QueueStep{
			Name: "s", State: c.state, Awaited: c.state != done, AllowFailure: c.allowFailure,
			Jobs: uint32(len(jobs)), Completed: c.completed, Failed: c.failed,
		}
		want.Closed = c.state == done && !c.needsClosing
		want.HasClosed, want.CreatedAt, want.HasCreatedAt = want.Closed, uint64(s.CreatedMs), true
		if got := s.Describe(0); !reflect.DeepEqual(got, want) || s.NeedsClosing(0) != c.needsClosing || !s.HasJobs() {
			t.Errorf("%s: %+v needs closing: %t, want %+v", name, got, s.NeedsClosing(0), want)
		}
	}
}

func TestParentResumesWhenItsLastChildIsDurablyCompleted(t *testing.T) {
	x := newFixture(t)
	parent, first, last := x.send(parents), x.send(children), x.send(children)
	s := x.awaitJobs(parent, "s", false, first, last)
	x.complete(first)
	x.Complete(&x.batch, last, rows.Value{})
	x.Observe(last)
	x.expectJob(parent, backlog.Suspended)
	if s.JobState(0) != wire.QueueJobStateCompleted || s.JobState(1) != wire.QueueJobStateReady {
		t.Errorf("the children are %v and %v", s.JobState(0), s.JobState(1))
	}
	x.remove(last)
	x.expectJob(parent, backlog.Ready)
	x.doChores()
}

func TestSignalWakesOnlyWhenEveryWriteOfItsStepIsDurable(t *testing.T) {
	x := newFixture(t)
	j := x.send(parents)
	s := x.Expect(&x.batch, j, "s")
	x.suspend(j, "s")
	x.signal(j, "other", "v")
	x.SetValue(&x.batch, j, "s", rows.Value{Inline: []byte("v")})
	x.expectStep(s, done, false)
	x.Publish(s)
	x.expectJob(j, backlog.Suspended)
	x.Publish(s)
	x.expectJob(j, backlog.Ready)
}

func TestSignalMayPrecedeItsWait(t *testing.T) {
	x := newFixture(t)
	j := x.send(parents)
	x.signal(j, "s", "v")
	x.suspend(j, "s")
	x.expectJob(j, backlog.Ready)
}

func TestStepTimesOutAtItsDeadline(t *testing.T) {
	x := newFixture(t)
	j := x.send(parents)
	s := x.sleep(j, "s", time.Minute)
	x.advance(time.Minute - time.Millisecond)
	x.expectStep(s, open, false)
	x.expectJob(j, backlog.Suspended)
	x.advance(time.Millisecond)
	x.expectStep(s, done, true)
	x.expectJob(j, backlog.Ready)
	if !s.NeedsClosing(x.clock.Now()) {
		t.Error("the step needs no closing")
	}
	x.signal(j, "s", "late") // it is not closed, so no handler has seen the timeout
	x.expectStep(s, done, false)
}

func TestClosedStepKeepsWhatItsHandlerHasSeen(t *testing.T) {
	x := newFixture(t)
	parent, dead, slow := x.send(parents), x.send(children), x.send(children)
	s := x.awaitJobs(parent, "s", true, dead, slow)
	x.sleep(parent, "s", time.Minute)
	x.reject(dead)
	x.advance(time.Minute)
	x.Publish(x.Close(&x.batch, s))
	x.requeue(dead)
	x.complete(dead)
	x.complete(slow)
	for _, s := range []*Step{s, x.restart(0).Node(parent.ID).Step("s")} {
		x.expectStep(s, done, true)
		got := s.Describe(x.clock.Now())
		if s.JobState(0) != wire.QueueJobStateDead || s.JobState(1) != wire.QueueJobStateReady ||
			got.Completed != 0 || got.Failed != 1 || s.NeedsClosing(x.clock.Now()) {
			t.Errorf("%+v has the jobs %v and %v", got, s.JobState(0), s.JobState(1))
		}
	}
}

func TestCulpritIsTheFirstDeadJobUnlessOneIsCancelled(t *testing.T) {
	x := newFixture(t)
	a, b, c := x.send(children), x.send(children), x.send(children)
	s := x.awaitJobs(x.send(parents), "s", false, a, b, c)
	x.reject(b)
	x.reject(a)
	first := s.Culprit().ID
	x.remove(c)
	if first != a.ID || s.Culprit().ID != c.ID {
		t.Errorf("the culprits are %d and then %d", first, s.Culprit().ID)
	}
}

func TestDeathAndItsRepairSpreadToAllAncestors(t *testing.T) {
	x := newFixture(t)
	root, middle, leaf := x.send(parents), x.send(children), x.send(children)
	x.awaitJobs(root, "s", false, middle)
	x.awaitJobs(middle, "s", false, leaf)
	x.reject(leaf)
	x.doChores(task{Bury, middle.ID}, task{Bury, root.ID})
	x.requeue(leaf)
	x.doChores(task{Revive, middle.ID}, task{Revive, root.ID})
	x.complete(leaf)
	x.expectJob(middle, backlog.Ready)
	x.expectJob(root, backlog.Suspended)
}

func TestOnlyAJobThatDiedOfItsStepIsRevived(t *testing.T) {
	x := newFixture(t)
	parent, child := x.send(parents), x.send(children)
	x.awaitJobs(parent, "s", false, child)
	x.reject(parent)
	x.reject(child)
	x.requeue(child)
	x.doChores()
}

func TestJobThatTwoStepsNameBreaksBothAndTheOldestIsBuriedFirst(t *testing.T) {
	x := newFixture(t)
	named, older, newer := x.send(children), x.send(parents), x.send(parents)
	x.awaitJobs(newer, After, false, named)
	x.awaitJobs(older, After, false, named)
	x.remove(named)
	x.doChores(task{Bury, older.ID}, task{Bury, newer.ID})
}

func TestRequestOvertakesAChore(t *testing.T) {
	x := newFixture(t)
	parent, child := x.send(parents), x.send(children)
	x.awaitJobs(parent, "s", false, child)
	x.reject(child)
	parent.Erase(&x.batch, false)
	if chore, n, _ := x.TakeChore(); chore != None || n.ID != parent.ID {
		t.Errorf("job %d has the chore %d", n.ID, chore)
	}
}

func TestAfterWithAllowedFailuresIsClosedBeforeItsJobRuns(t *testing.T) {
	x := newFixture(t)
	first, second := x.send(parents), x.send(parents)
	s := x.awaitJobs(second, After, true, first)
	x.reject(first)
	x.expectJob(second, backlog.Suspended)
	x.doChores(task{CloseAfter, second.ID})
	x.expectJob(second, backlog.Ready)
	x.requeue(first)
	x.expectStep(s, done, false)
}

func TestOutcomeHasAResultOnlyIfAStepNamesItsJob(t *testing.T) {
	x := newFixture(t)
	parent, child, plain := x.send(parents), x.send(children), x.send(children)
	x.awaitJobs(parent, "s", false, child)
	got := map[uint64]string{}
	for _, j := range []*backlog.Job{child, parent, plain} {
		var batch store.Batch
		x.Complete(&batch, j, rows.Value{Inline: []byte("result")})
		for _, op := range batch {
			row, _ := rows.DecodeOutcome(store.Split(op.Key), op.Value)
			got[row.ID] = string(row.Result)
		}
	}
	if !maps.Equal(got, map[uint64]string{parent.ID: "", child.ID: "result"}) {
		t.Errorf("the outcomes are %v", got)
	}
}

func TestFinishedFlowLeavesNoRowsAndNoCharge(t *testing.T) {
	x := newFixture(t)
	parent, child := x.send(parents), x.send(children)
	x.signal(parent, "value", "v")
	x.awaitJobs(parent, "jobs", false, child)
	x.signal(child, "value", "v")
	x.complete(child)
	x.doChores(task{DeleteStep, child.ID}) // its outcome stays for its parent
	x.complete(parent)
	x.doChores(
		task{DeleteStep, parent.ID}, task{DeleteStep, parent.ID},
		task{DeleteOutcome, parent.ID}, task{DeleteOutcome, child.ID},
	)
	x.expectEmpty()
	if left := x.stored(store.QueueSteps, store.QueueOutcomes); len(left) > 0 {
		t.Errorf("%d rows are left, the first with the key %q", len(left), left[0].Key)
	}
}

func TestStepsAreChargedToTheQueueOfTheirJob(t *testing.T) {
	x := newFixture(t)
	j := x.send(parents)
	expect := func(charge, valueBytes int64) {
		t.Helper()
		if x.Bytes() != charge || x.IndexBytesOf(parents) != charge || x.IndexBytesOf(children) != 0 ||
			x.ValueBytesOf(parents) != valueBytes || x.Node(j.ID).ValueBytes() != valueBytes {
			t.Errorf("%d bytes, of which the queue has %d, and %d of values, want %d and %d",
				x.Bytes(), x.IndexBytesOf(parents), x.ValueBytesOf(parents), charge, valueBytes)
		}
	}
	charge := UnitCharge + PackedCharge("first")
	x.signal(j, "first", "12345")
	expect(charge, 5)
	charge += x.Node(j.ID).Charge("first")
	x.signal(j, "first", "123")
	expect(charge, 3)
	charge += x.Node(j.ID).Charge("jobs") + 2*UnitCharge
	x.awaitJobs(j, "jobs", false, x.send(children), x.send(children))
	expect(charge, 3)
	x.remove(j)
	_, _, latest := x.TakeChore()
	x.DeleteStep(&x.batch, latest)
	expect(UnitCharge+PackedCharge("first"), 3)
	x.doChores(task{DeleteStep, j.ID})
	expect(0, 0)
	x.expectEmpty()
}

func TestWaitsAreCountedByWhatEndsThem(t *testing.T) {
	x := newFixture(t)
	parent, child, sleeper := x.send(parents), x.send(children), x.send(parents)
	expect := func(ofParents, all Waits) {
		t.Helper()
		if x.Waits(parents) != ofParents || x.AllWaits() != all {
			t.Errorf("%+v of %+v, want %+v of %+v", x.Waits(parents), x.AllWaits(), ofParents, all)
		}
	}
	x.awaitJobs(parent, "s", false, child)
	x.sleep(parent, "s", time.Hour)
	x.awaitSignal(child, "s")
	x.sleep(sleeper, "s", time.Minute)
	expect(Waits{Jobs: 1, Deadline: 1}, Waits{Jobs: 1, Deadline: 1, Signal: 1})
	x.advance(time.Minute)
	x.signal(child, "s", "v")
	expect(Waits{Jobs: 1}, Waits{Jobs: 1})
	x.remove(parent)
	expect(Waits{}, Waits{})
}
