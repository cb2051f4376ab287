package view

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/flowmap"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// surveyFlow examines the flow of a job, and releases the lock after each batch.
func (v *View[F]) surveyFlow(ctx context.Context, number uint32, from flowmap.Link) (*flowmap.Survey, flowSource, error) {
	survey, source := flowmap.Begin(from), flowSource{failed: map[string]*rows.Record{}}
	err := inBatches(ctx, v, number, nil, func(f *state.Family) (none []adminapi.Changed, more bool) {
		source.family = f
		return nil, survey.Advance(source, bounds.StorageSliceMax)
	})
	return survey, source, err
}

// QueueFlow describes the flow that a job belongs to. It includes the value or all jobs of one of the
// job's steps, if the request names one.
func (v Admin[F]) QueueFlow(ctx context.Context, p *admindispatch.QueueFlow) (adminapi.Flow, error) {
	number, r, id, step := p.Family, p.Route, p.ID, p.Step
	chosen := flowmap.Link{Ref: flowmap.Ref{Path: r.Path(), ID: id}, Step: step}
	if job, err := v.job(number, r, id); err == nil && job.HistoryKept {
		return v.keptFlow(ctx, p, chosen)
	}
	survey, source, err := v.surveyFlow(ctx, number, chosen)
	if err != nil {
		return adminapi.Flow{}, err
	}
	if source.family == nil {
		return v.loneJob(number, r, id)
	}
	picture := survey.Picture()
	if picture.JobCount == 1 && picture.Jobs[0].State == adminapi.FlowJobStateUnknown {
		return v.loneJob(number, r, id)
	}
	for i, job := range picture.Jobs {
		picture.Jobs[i].LastError = source.lastError(job.ID)
		if p.Values && job.ID == strconv.FormatUint(id, 10) {
			if err := source.addValues(ctx, chosen.Ref, job.Steps); err != nil {
				return picture, err
			}
		}
	}
	row, err := source.readValue(chosen)
	addChosenValue(&picture, source.family, &row)
	return picture, err
}

func addChosenValue(picture *adminapi.Flow, f *state.Family, row *rows.Step) {
	if row.Failed {
		picture.Failure = failureText(row)
	} else {
		picture.Value = base64.StdEncoding.EncodeToString(startOf(f, row.Content(), bounds.QueueResultBytesMax))
		picture.ValueSize = uint64(row.Content().Size())
	}
}

// loneJob describes a job that is in no flow, or whose flow has ended.
func (v *View[F]) loneJob(number uint32, r pattern.Route, id uint64) (adminapi.Flow, error) {
	job, err := v.recentJob(number, r, id)
	picture := adminapi.Flow{JobCount: 1, Jobs: []adminapi.FlowJob{{
		Route: r.Text(), ID: job.ID, State: job.State, Attempts: job.Attempts, Steps: []adminapi.FlowStep{},
		CancelRequested: job.CancelRequested, Restarts: job.Restarts,
	}}}
	switch job.State {
	case adminapi.QueueJobStateCompleted:
		picture.Completed = 1
	case adminapi.QueueJobStateDead:
		picture.Dead, picture.Jobs[0].LastError = 1, job.LastError
	case adminapi.QueueJobStateDelayed:
		picture.Jobs[0].Diverged = slices.ContainsFunc(job.Waits, func(w adminapi.JobWait) bool { return w.Cause == "diverged" })
		if picture.Jobs[0].Diverged || slices.ContainsFunc(job.Waits, func(w adminapi.JobWait) bool { return w.Cause == "backoff" }) {
			picture.Failing, picture.Jobs[0].Failing, picture.Jobs[0].LastError = 1, true, job.LastError
		}
	}
	return picture, err
}

// FlowBreakers returns the dead letters that break the flow of a job, as sets of IDs by the routes of their queues.
func (v Admin[F]) FlowBreakers(ctx context.Context, number uint32, r pattern.Route, id uint64) (map[string]map[uint64]bool, error) {
	survey, _, err := v.surveyFlow(ctx, number, flowmap.Link{Ref: flowmap.Ref{Path: r.Path(), ID: id}})
	if err != nil {
		return nil, err
	}
	return survey.Retryable(), nil
}

func addSuspended(to *adminapi.SuspendedJobs, waits flow.Waits) {
	to.Jobs += uint64(waits.Jobs)
	to.Time += uint64(waits.Deadline)
	to.Signal += uint64(waits.Signal)
}

// flowSource is the flowmap.Source of a family's index.
type flowSource struct {
	family *state.Family
	failed map[string]*rows.Record // the examined jobs with a last error, by ID
}

// node returns nil for a job that is in no flow, or in another queue.
func (x flowSource) node(ref flowmap.Ref) *flow.Node {
	if n := x.family.Flows.Node(ref.ID); n != nil && n.Path() == ref.Path {
		return n
	}
	return nil
}

func surveyRef(n *flow.Node) flowmap.Ref { return flowmap.Ref{Path: n.Path(), ID: n.ID} }

// Job is part of flowmap.Source.
func (x flowSource) Job(ref flowmap.Ref) (job adminapi.FlowJob, namedBy []flowmap.Link) {
	job = adminapi.FlowJob{Route: rows.RouteText(ref.Path), ID: strconv.FormatUint(ref.ID, 10), State: adminapi.FlowJobStateUnknown}
	n := x.node(ref)
	if n == nil {
		return job, nil
	}
	job.State = n.State().String()
	if j := n.Job; j != nil {
		job.Diverged = j.Diverged() && j.State() == backlog.Delayed
		job.Attempts, job.AwaitedStep, job.Failing = j.Attempts, j.Awaits(), j.Failing() || job.Diverged
		job.CancelRequested, job.Restarts = j.CancelRequested(), j.Restarts()
		if j.ReasonBytes > 0 || j.Cause != 0 {
			x.failed[job.ID] = j.Record()
		}
	}
	for _, s := range n.Steps() {
		step := adminStep(s.Describe(x.family.Clock.Now()), s.Children)
		job.Steps = append(job.Steps, step)
		// Once its step is repaired, a job that is still dead needs a retry of its own.
		if step.Name == job.AwaitedStep && step.State == adminapi.FlowStepStateBroken {
			job.DiedOfStep = n.Job.State() == backlog.Dead && n.Job.Extras().DeadOfStep
		}
	}
	for _, s := range n.NamedBy() {
		namedBy = append(namedBy, flowmap.Link{Ref: surveyRef(s.Owner), Step: s.Name})
	}
	return job, namedBy
}

func adminStep(s wire.QueueStep, children bool) adminapi.FlowStep {
	step := adminapi.FlowStep{
		Name: s.Name, HasValue: s.HasValue, Children: children, AllowFailure: s.AllowFailure,
		State: s.State.String(), TimedOut: s.TimedOut && !s.HasFailure && !s.Cancelled,
		HasFailure: s.HasFailure, Cancelled: s.Cancelled, Any: s.Any,
		JobCount: s.Jobs, Completed: s.Completed, Failed: s.Failed, CreatedAt: domain.FormatMs(int64(s.CreatedAt)),
	}
	if s.HasDeadline {
		step.Deadline = domain.FormatMs(int64(s.Deadline))
	}
	if s.HasDoneAt {
		step.DoneAt = domain.FormatMs(int64(s.DoneAt))
	}
	return step
}

// Members is part of flowmap.Source.
func (x flowSource) Members(l flowmap.Link) (members []flowmap.Member) {
	s := x.node(l.Ref).Step(l.Step)
	if s == nil {
		return nil
	}
	for _, n := range s.Jobs() {
		failed := n.State() == wire.QueueJobStateDead || n.State() == wire.QueueJobStateCancelled
		members = append(members, flowmap.Member{Ref: surveyRef(n), Failed: failed})
	}
	return members
}

// lastError reads the error of an examined job, without the lock. A corrupt one must not hide the flow.
func (x flowSource) lastError(id string) string {
	if x.failed[id] == nil {
		return ""
	}
	record, err := x.family.Stored.WithLastError(x.failed[id])
	if err != nil {
		return rows.Unreadable.String()
	}
	return record.LastError
}
