package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file asks package admission for the room of a flow's request, and carries out the answer.

// verdict is what the limits say about a need.
type verdict struct {
	limit   string           // the name of one without room, or empty
	root    *backlog.Job     // the first job of the flow
	rank    admission.Rank   // with which the flow goes beyond the spare of a limit; otherwise Other
	shared  bool             // that limit is common to all families
	booking admission.Amount // for the need's values
}

// checkRoom changes nothing. ahead requests like this one precede it.
func (f *family) checkRoom(j *backlog.Job, k admission.Kind, n *backlog.Need, ahead int64) (v verdict) {
	v.root = f.Flows.Root(j)
	booked := f.Jobs.BookedBy(v.root.ID)
	own := f.Flows.HeldBy(v.root).Plus(booked)
	expected := int64(n.Values) * j.Queue.ExpectedValue()
	gauges := f.gauges(make([]gauge, 0, mostGauges), n, expected)
	v.booking = bookingOf(gauges, n.Values, expected, own, n.Amount)
	needed := n.Plus(v.booking).Times(ahead + 1)
	for i := range gauges {
		g := &gauges[i]
		need := needed.In(g.unit)
		if g.Common(need) {
			continue
		}
		rank := f.rankOf(v.root, ahead > 0)
		asker := admission.Flow{Own: min(own.In(g.unit), g.Held), Started: f.hasStarted(j), Rank: f.rankAt(g, rank)}
		if g.unit == admission.Stored { // its own bookings may be its whole spare, and must not keep out its children
			b := booked.In(g.unit)
			asker.Own, g.Used, g.Held = asker.Own-b, g.Used-b, g.Held-b
		}
		g.grantFiles(own.Files)
		if k == admission.Unasked { // no flow has booked the files of such values
			g.grantFiles(f.Flows.Held().Files)
		}
		if !admission.Admit(k, need, asker, g.Limit) {
			v.limit = g.name
			return v
		}
		v.rank, v.shared = rank, v.shared || g.shared && asker.Rank == admission.Largest
	}
	return v
}

// hasStarted reports whether a job is part of a flow that holds room, or keeps one from ending.
func (f *family) hasStarted(j *backlog.Job) bool {
	return j.Depth() > 0 || f.Flows.Node(j.ID) != nil || f.Flows.HasEntries(j.ID) || j == f.leaders.blocker
}

// claimRoom rejects a request for a job's step if there is no room for it. A running job then waits for room instead
// of failing. measureStorage precedes a need that stores.
func (f *family) claimRoom(j *backlog.Job, step string, k admission.Kind, n backlog.Need) *domain.Rejection {
	return f.applyVerdict(j, step, n, f.checkRoom(j, k, &n, 0))
}

// applyVerdict is the part of claimRoom that follows the question to the limits.
func (f *family) applyVerdict(j *backlog.Job, step string, n backlog.Need, v verdict) (rejection *domain.Rejection) {
	if rejection = f.rejectionOf(&v, &n); rejection != nil {
		n.Values += len(j.Run().Bookings) // the next run books them again
		j.Note(func(run *backlog.Run) {
			run.Shortage = &backlog.Shortage{Need: n, Step: step, Limit: v.limit, Cause: rejection.Text}
		})
	} else {
		f.promote(&v)
		if n.Values > 0 {
			j.Book(backlog.Booking{Step: step, Flow: v.root.ID, Amount: v.booking})
			f.ReportIndex()
		}
		if earlier := j.Run().Shortage; earlier != nil && earlier.Step == step {
			j.Note(func(run *backlog.Run) { run.Shortage = nil })
		}
	}
	if j.State() == backlog.Reserved {
		f.Jobs.LeaveRoomLine(j)
	}
	j.NoteProgress()
	return rejection
}

// rejectionOf returns why a need gets no room, or nil. A store that takes no writes at all has none.
func (f *family) rejectionOf(v *verdict, n *backlog.Need) *domain.Rejection {
	if v.limit != "" {
		return f.noRoom(v.limit, n.Path)
	}
	if reason := f.writeRefusal(n); reason != "" {
		return reject(wire.CodeQueueFull, reason)
	}
	return nil
}

// stepNeed returns the need of a step without a value or jobs.
func (f *family) stepNeed(j *backlog.Job, name string) backlog.Need {
	return backlog.Need{Path: j.Queue.Route.Path(), Amount: admission.Amount{Index: f.Flows.Node(j.ID).Charge(name)}}
}

// beginStep handles the read that precedes a step's function. It books the room for the value or rejects the read,
// because a value that could not be stored would make every retry repeat the function's effect.
func (f *family) beginStep(j *backlog.Job, name string) *domain.Rejection {
	if j.State() != backlog.Reserved || f.Flows.Node(j.ID).Step(name) != nil {
		return nil
	}
	if rejection := f.checkNewStep(j, name, 0); rejection != nil {
		// Concurrent steps are all rejected, and the handler may fail with the error of any.
		j.Note(func(run *backlog.Run) { run.Fatal = f.textTooManySteps(j) })
		return rejection
	}
	if j.Extras().Unique != "" {
		j.Note(func(run *backlog.Run) { run.Stepping = true })
	}
	if j.HasBooked(name) { // the function may be running already
		j.NoteProgress()
		return nil
	}
	n := f.stepNeed(j, name)
	n.Stores, n.Values = true, 1
	return f.claimRoom(j, name, admission.Work, n)
}

// claimValueRoom is claimRoom for a value or a failure. It replaces the step's booking. A step's entry proves that it
// was admitted, even if its reservation has ended since.
func (f *family) claimValueRoom(j *backlog.Job, name string, valueBytes int) *domain.Rejection {
	n := f.stepNeed(j, name)
	n.Rows, n.Stores = int64(valueBytes), true
	if j.Unbook(name) || f.Flows.HasCall(j.ID, name) {
		return f.applyVerdict(j, name, n, verdict{}) // its work is done, so no limit is asked
	}
	return f.claimRoom(j, name, admission.Unasked, n)
}

// claimSignalRoom is claimValueRoom for a value that comes from outside the job's handler. A signal for which the job
// does not wait yet gets only the room that all flows share, because the flow does not need it to continue.
func (f *family) claimSignalRoom(j *backlog.Job, name string, valueBytes int) *domain.Rejection {
	awaited := f.Flows.Node(j.ID).Step(j.Awaits())
	if awaited != nil && (awaited.Name == name || slices.Contains(awaited.Links().Any, name)) {
		return f.claimValueRoom(j, name, valueBytes)
	}
	n := f.stepNeed(j, name)
	n.Rows, n.Stores = int64(valueBytes), true
	var v verdict
	for _, g := range f.gauges(make([]gauge, 0, mostGauges), &n, 0) {
		if !g.Common(n.In(g.unit)) {
			v.limit = g.name
		}
	}
	return f.rejectionOf(&v, &n)
}

// claimResultRoom precedes the delivery of a job. If a step needs its result, it returns the booking for that, or makes
// the job wait for room. A result that is no larger than its job needs none, because it takes the job's place.
func (f *family) claimResultRoom(j *backlog.Job) (b backlog.Booking, admitted bool) {
	if !f.isNamed(j) || j.Queue.ExpectedValue() <= j.Charge() {
		return b, true
	}
	n := backlog.Need{Stores: true, Values: 1}
	v := f.checkRoom(j, admission.Work, &n, 0)
	if v.limit != "" {
		f.attempts.publish(f.awaitRoom(j, &backlog.Shortage{Need: n, Limit: v.limit, Cause: f.noRoom(v.limit, "").Text}))
		return b, false
	}
	f.promote(&v)
	f.Jobs.NoteDelivery(j)
	return backlog.Booking{Flow: v.root.ID, Amount: v.booking}, true
}
