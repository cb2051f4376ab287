package matching

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// session has what a matcher uses of a session.
type session struct {
	peer.Session
	x         *fixture
	number    uint64
	congested bool
}

func (s *session) Number() uint64  { return s.number }
func (s *session) Congested() bool { return s.congested }

func (s *session) Park(call peer.Call) peer.Call {
	call.Parked = true
	return call
}

func (s *session) Reply(peer.Call, []byte) bool {
	s.x.note("%d gets nothing", s.number)
	return true
}

type fixture struct {
	*Matcher
	t      *testing.T
	clock  *clock.Manual
	lastID uint64
	events []string
}

func newFixture(t *testing.T) *fixture {
	x, wheel := &fixture{t: t, clock: clock.NewManual(time.Unix(1000, 0))}, &timer.Wheel{}
	limits := &bounds.Limits{
		QueueReservationsPerSessionMax: 9, QueueParkedPerSessionMax: 1, QueueWaitersPerQueueMax: 9,
		QueueWildcardQueuesMax: 9, CommandDeadlineQueueMs: 1000,
	}
	jobs := backlog.New(1, backlog.Env{Limits: limits, Clock: x.clock}, wheel)
	x.Matcher = New(Env{
		Limits: limits, Clock: x.clock, Wheel: wheel, Jobs: jobs, Announce: func() {},
		ReplyError: func(s peer.Session, _ peer.Call, _ wire.Code, text string) { x.note("%d: %s", s.Number(), text) },
		Abandon:    func(j *backlog.Job, _ bool) { jobs.Return(j, backlog.Ready, j.Details, 0) },
		Stranded:   func(q *backlog.Queue, _ domain.Payload) { x.note("%s is stranded", q.Route.Path()) },
		Deliver: func(r *Request, _ *backlog.Queue, _ time.Duration) bool {
			q := jobs.NextReady(r.Selector(), r.Takes)
			if q != nil {
				j := q.FirstReady(r.Takes)
				jobs.Reserve(j, r.Worker.Session.Number(), 1, 0, x.clock.Now(), time.Hour)
				x.note("%d gets job %d", j.Holder(), j.ID)
			}
			return q != nil
		},
	})
	return x
}

func (x *fixture) note(format string, args ...any) {
	x.events = append(x.events, fmt.Sprintf(format, args...))
}

func (x *fixture) expect(want ...string) {
	x.t.Helper()
	if !slices.Equal(x.events, want) {
		x.t.Errorf("got %q, want %q", x.events, want)
	}
	x.events = nil
}

func (x *fixture) worker(number uint64) *Worker { return x.Worker(&session{x: x, number: number}) }

func (x *fixture) ask(w *Worker, queue string, label uint64) {
	sel, _ := route.Queue.ParseSelector("queue://r/a/" + queue)
	(&Request{Worker: w, Call: peer.Call{Label: label}, Wait: time.Minute}).Start(sel)
}

func (x *fixture) store(d rows.Details) *backlog.Job {
	x.lastID++
	r, _ := domain.RouteOf(&route.Queue, "r/a/q")
	j := &backlog.Job{Details: &d, ID: x.lastID}
	x.env.Jobs.Open(r).Add(j)
	return j
}

func (x *fixture) publish(j *backlog.Job) {
	j.Queue.Publish(j.ID, j, 1)
	x.Serve(j.Queue)
	x.WatchLanes()
}

func (x *fixture) pass(d time.Duration) {
	x.clock.Advance(d)
	for item := range x.env.Wheel.Expired(x.clock.Now(), 100) {
		item.(timer.Task).Expire()
	}
	x.Attend()
}

func TestParkedRequestsAreServedInOrder(t *testing.T) {
	x := newFixture(t)
	for i, queue := range []string{"other", "*", "q", "*"} {
		x.ask(x.worker(uint64(i+1)), queue, 1)
	}
	for range 3 {
		x.publish(x.store(rows.Details{}))
	}
	x.pass(time.Minute)
	x.expect("2 gets job 1", "3 gets job 2", "4 gets job 3", "1 gets nothing")
}

func TestCongestedWorkerIsPassedUntilItHasRoom(t *testing.T) {
	x := newFixture(t)
	slow := &session{x: x, number: 1, congested: true}
	x.ask(x.Worker(slow), "q", 1)
	x.ask(x.worker(2), "q", 1)
	x.publish(x.store(rows.Details{}))
	x.publish(x.store(rows.Details{}))
	x.expect("2 gets job 1")
	slow.congested = false
	x.pass(bounds.QueueParkedRetryMs * time.Millisecond)
	x.expect("1 gets job 2")
}

func TestRequestWaitsForItsSessionsSend(t *testing.T) {
	x := newFixture(t)
	w, j := x.worker(1), x.store(rows.Details{})
	w.BeginSend(j)
	x.ask(w, "q", 1)
	x.publish(j)
	x.expect()
	w.EndSend(j)
	x.expect("1 gets job 1")
}

func TestOnlyCorrelatedRequestsOvertake(t *testing.T) {
	x := newFixture(t)
	w := x.worker(1)
	x.publish(x.store(rows.Details{}))
	x.ask(w, "other", 0)
	x.ask(w, "q", 0)
	x.expect()
	x.ask(w, "q", 7)
	x.ask(w, "q", 8)
	x.expect("1 gets job 1", "1: queue_parked_per_session_max is reached")
}

func TestEndedWorkerLeavesNothing(t *testing.T) {
	x := newFixture(t)
	w, j := x.worker(1), x.store(rows.Details{})
	x.publish(j)
	x.ask(w, "q", 1)
	x.ask(w, "q", 2)
	w.End()
	if j.State() != backlog.Ready || x.Parked() > 0 || x.Awaits("r/a/q") || len(x.Workers())+x.env.Wheel.Len() > 0 {
		t.Errorf("the job's state is %d, and %+v is left", j.State(), x.Matcher)
	}
}

func TestLaneIsStrandedAfterTwoChecks(t *testing.T) {
	x := newFixture(t)
	x.ask(x.worker(1), "q", 1)
	x.publish(x.store(rows.Details{Attached: true}))
	x.pass(strandedCheck)
	x.expect()
	x.pass(strandedCheck)
	x.pass(strandedCheck)
	x.expect("r/a/q is stranded")
}
