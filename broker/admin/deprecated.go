package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file keeps the exported names of earlier releases working. The broker uses none of them.

// JobControl is what the interface needs for the policies, groups and records of queues.
//
// Deprecated: Use Options.Queue.
type JobControl struct {
	SetPolicy  func(ctx context.Context, family uint32, queue pattern.Route, change wire.QueueConfigureRequest) error
	HeldGroups func(family uint32, queue pattern.Route, limit int) ([]adminapi.HeldGroup, error)
	Job        func(family uint32, queue pattern.Route, id uint64) (adminapi.QueueJob, error)
	// RecentJob is Job that also knows the latest endings without a record.
	RecentJob func(family uint32, queue pattern.Route, id uint64) (adminapi.QueueJob, error)
	// Finished yields the records with an ID below before, highest first.
	Finished func(ctx context.Context, family uint32, queue pattern.Route, before uint64,
		yield func(adminapi.QueueJob) bool) error
	// CancelAndFree and PurgeAndFree replace Data.Cancel and Data.Purge for requests with free_slots.
	CancelAndFree DeadChange
	PurgeAndFree  func(ctx context.Context, family uint32, queue pattern.Route) (adminapi.Changed, error)
}

// Steering is what the interface needs for a queue in trouble. An empty group stands for the whole queue.
//
// Deprecated: Use Options.Queue.
type Steering struct {
	RunNow, MakeDead WaitingChange
	FreeSlots        DeadChange
	// Pause lasts until Resume if its length is 0.
	Pause         func(ctx context.Context, family uint32, queue pattern.Route, group string, length time.Duration) error
	Resume        func(ctx context.Context, family uint32, queue pattern.Route, group string) error
	StoppedGroups func(family uint32, queue pattern.Route, limit int) ([]adminapi.StoppedGroup, error)
	SearchDead    func(ctx context.Context, family uint32, queue pattern.Route, text string, after uint64,
		limit int) (adminapi.DeadSearch, error)
}

// WaitingChange changes waiting jobs. With ids=all, it changes those that are backed off.
//
// Deprecated: Use Options.Queue.
type WaitingChange struct {
	Chosen    DeadChange
	BackedOff func(ctx context.Context, family uint32, queue pattern.Route) (adminapi.Changed, error)
}

// Flows is what the interface needs for the flow that a job belongs to.
//
// Deprecated: Use Options.Queue.
type Flows struct {
	// Show includes a step of the job in full, unless step is empty.
	Show   func(ctx context.Context, family uint32, queue pattern.Route, id uint64, step string) (adminapi.Flow, error)
	Retry  func(ctx context.Context, family uint32, queue pattern.Route, id uint64) (adminapi.Changed, error)
	Signal func(ctx context.Context, family uint32, queue pattern.Route, id uint64, step string, value []byte, replace bool) error
}

// DeadChange changes the chosen messages of a queue.
//
// Deprecated: Use Options.Queue.
type DeadChange func(ctx context.Context, family uint32, queue pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error)

// DeadLetterLister is a Lister of dead letters. For one whose large body is wanted and readable,
// yield also gets what writes the body.
//
// Deprecated: Use Options.Queue.
type DeadLetterLister func(
	ctx context.Context, family uint32, selector pattern.Selector, wanted func(id uint64) bool,
	yield func(letter adminapi.DeadLetter, body func(io.Writer) error) bool,
) error

// InvalidPolicy marks an error of SetPolicy as the caller's, so that it is answered with 400.
//
// Deprecated: Use admindispatch.Rejection.
func InvalidPolicy(err error) error { return invalid("policy", err) }

// RejectedSignal marks an error of Signal that the job or step causes, so that it is answered with 409.
//
// Deprecated: Use admindispatch.Rejection.
func RejectedSignal(err error) error { return &rejection{http.StatusConflict, "signal.rejected", err} }

// queueFunctions serves the queue's paths from those functions, for a program that sets no Options.Queue.
type queueFunctions struct{ Options }

func (f queueFunctions) Queues(ctx context.Context, p *admindispatch.Queues, yield func(adminapi.Queue) bool) error {
	return f.Data.Queues(ctx, p.Family, p.Selector, func(q adminapi.Queue) bool {
		return p.HasAfter && q.Route <= p.After.Text() || yield(q)
	})
}

func (queueFunctions) QueueDemand(context.Context, *admindispatch.QueueDemand) (adminapi.QueueDemand, error) {
	return adminapi.QueueDemand{}, errNeedsQueue
}

func (queueFunctions) QueueSend(context.Context, *admindispatch.QueueSend) (adminapi.Changed, error) {
	return adminapi.Changed{}, errNeedsQueue
}

// errNeedsQueue answers the paths that have no function.
var errNeedsQueue = &rejection{http.StatusNotFound, "path.unknown", errors.New("this path needs Options.Queue")}

func (f queueFunctions) DeadLetters(
	ctx context.Context, p *admindispatch.DeadLetters, yield func(adminapi.DeadLetter, func(io.Writer) error) bool,
) error {
	return f.Data.DeadLetters(ctx, p.Family, p.Selector, p.LargeBodies.Has, yield)
}

func (f queueFunctions) QueueMessages(
	ctx context.Context, p *admindispatch.QueueMessages, yield func(adminapi.QueueMessage) bool,
) error {
	return f.Messages(ctx, p.Family, p.Route, p.State, p.After, orAll(p.MaxBytes), yield)
}

func (f queueFunctions) QueueFinished(
	ctx context.Context, p *admindispatch.QueueFinished, yield func(adminapi.QueueJob) bool,
) error {
	before := uint64(math.MaxUint64)
	if p.HasBefore {
		before = max(p.Before, 1)
	}
	return f.Jobs.Finished(ctx, p.Family, p.Route, before, func(job adminapi.QueueJob) bool {
		return yield(cutResult(job, orAll(p.MaxBytes)))
	})
}

func (f queueFunctions) QueueGroups(
	_ context.Context, p *admindispatch.QueueGroups, yield func(adminapi.HeldGroup) bool,
) error {
	groups, err := f.Jobs.HeldGroups(p.Family, p.Route, min(orAll(p.Limit), bounds.AdminPageItemsMax)+1)
	slices.Values(groups)(yield)
	return err
}

func (f queueFunctions) QueueStoppedGroups(
	_ context.Context, p *admindispatch.QueueStoppedGroups, yield func(adminapi.StoppedGroup) bool,
) error {
	groups, err := f.Steering.StoppedGroups(p.Family, p.Route, min(orAll(p.Limit), bounds.AdminPageItemsMax)+1)
	slices.Values(groups)(yield)
	return err
}

// QueueLargestGroups fails, because the deprecated options have no function for it.
func (queueFunctions) QueueLargestGroups(context.Context, *admindispatch.QueueLargestGroups, func(adminapi.LargeGroup) bool) error {
	return errors.New("the largest groups need Options.Queue")
}

// QueueRerun fails, because the deprecated options have no function for it.
func (queueFunctions) QueueRerun(context.Context, *admindispatch.QueueRerun) (adminapi.Changed, error) {
	return adminapi.Changed{}, errors.New("running a job again needs Options.Queue")
}

// QueueFailures fails, because the deprecated options have no function for it.
func (queueFunctions) QueueFailures(context.Context, *admindispatch.QueueFailures) (adminapi.JobFailures, error) {
	return adminapi.JobFailures{}, errors.New("the failures of a job need Options.Queue")
}

func (f queueFunctions) QueueJob(_ context.Context, p *admindispatch.QueueJob) (adminapi.QueueJob, error) {
	lookUp := f.Jobs.Job
	if p.Recent {
		lookUp = f.Jobs.RecentJob
	}
	job, err := lookUp(p.Family, p.Route, p.ID)
	return cutResult(job, math.MaxInt32), err
}

func (f queueFunctions) QueueFlow(ctx context.Context, p *admindispatch.QueueFlow) (adminapi.Flow, error) {
	return f.Flows.Show(ctx, p.Family, p.Route, p.ID, p.Step)
}

func (queueFunctions) QueueSearch(context.Context, *admindispatch.QueueSearch) (adminapi.QueueSearch, error) {
	return adminapi.QueueSearch{}, &rejection{http.StatusNotFound, "path.unknown", errors.New("this path needs Options.Queue")}
}

func (f queueFunctions) DeadSearch(ctx context.Context, p *admindispatch.DeadSearch) (adminapi.DeadSearch, error) {
	return f.Steering.SearchDead(ctx, p.Family, p.Route, p.Text, p.After, min(orAll(p.Limit), bounds.AdminPageItemsMax))
}

func (f queueFunctions) QueueConfigure(ctx context.Context, p *admindispatch.QueueConfigure) (adminapi.Changed, error) {
	req := p.Request
	if req.Endings == "none" {
		req.Endings = ""
	} else if _, err := route.Stream.ParseRoute(req.Endings); req.HasEndings && err != nil {
		return adminapi.Changed{}, invalid("endings", err)
	}
	return changedOne(f.Jobs.SetPolicy(ctx, p.Family, p.Route, req))
}

func (f queueFunctions) QueuePause(ctx context.Context, p *admindispatch.QueuePause) (adminapi.Changed, error) {
	return changedOne(f.Steering.Pause(ctx, p.Family, p.Route, p.Group, time.Duration(p.DurationMs)*time.Millisecond))
}

func (f queueFunctions) QueueResume(ctx context.Context, p *admindispatch.QueueResume) (adminapi.Changed, error) {
	return changedOne(f.Steering.Resume(ctx, p.Family, p.Route, p.Group))
}

func (f queueFunctions) QueueCancel(ctx context.Context, p *admindispatch.QueueCancel) (adminapi.Changed, error) {
	if p.FreeSlots {
		return f.Jobs.CancelAndFree(ctx, p.Family, p.Route, p.Ids.Has)
	}
	return f.Cancel(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) QueuePurge(ctx context.Context, p *admindispatch.QueuePurge) (adminapi.Changed, error) {
	if p.FreeSlots {
		return f.Jobs.PurgeAndFree(ctx, p.Family, p.Route)
	}
	return f.Purge(ctx, p.Family, p.Route)
}

func (f queueFunctions) QueueRunNow(ctx context.Context, p *admindispatch.QueueRunNow) (adminapi.Changed, error) {
	if p.Ids.All {
		return f.Steering.RunNow.BackedOff(ctx, p.Family, p.Route)
	}
	return f.Steering.RunNow.Chosen(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) DeadAdd(ctx context.Context, p *admindispatch.DeadAdd) (adminapi.Changed, error) {
	if p.Ids.All {
		return f.Steering.MakeDead.BackedOff(ctx, p.Family, p.Route)
	}
	return f.Steering.MakeDead.Chosen(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) QueueFreeSlots(ctx context.Context, p *admindispatch.QueueFreeSlots) (adminapi.Changed, error) {
	return f.Steering.FreeSlots(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) DeadRetry(ctx context.Context, p *admindispatch.DeadRetry) (adminapi.Changed, error) {
	if p.SkipSuperseded {
		return adminapi.Changed{}, invalid("query", errors.New("skip_superseded needs Options.Queue"))
	}
	return f.RetryDead(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) DeadDrop(ctx context.Context, p *admindispatch.DeadDrop) (adminapi.Changed, error) {
	return f.DropDead(ctx, p.Family, p.Route, p.Ids.Has)
}

func (f queueFunctions) QueueFlowRetry(ctx context.Context, p *admindispatch.QueueFlowRetry) (adminapi.Changed, error) {
	return f.Flows.Retry(ctx, p.Family, p.Route, p.ID)
}

func (f queueFunctions) QueueSignal(ctx context.Context, p *admindispatch.QueueSignal) (adminapi.Changed, error) {
	if err := f.Flows.Signal(ctx, p.Family, p.Route, p.ID, p.Step, p.Body, p.Replace); err != nil {
		return adminapi.Changed{}, err
	}
	return adminapi.Changed{Count: 1, Bytes: uint64(len(p.Body))}, nil
}

// orAll returns an optional limit, which is 0 if it is absent.
func orAll(limit uint32) int { return int(min(cmp.Or(limit, math.MaxInt32), math.MaxInt32)) }

// cutResult returns a job with the size of its result, and at most maxBytes of it.
func cutResult(job adminapi.QueueJob, maxBytes int) adminapi.QueueJob {
	result, _ := base64.StdEncoding.DecodeString(job.Result) // the queue domain has encoded it
	job.ResultSize = uint64(len(result))
	job.Result = base64.StdEncoding.EncodeToString(result[:min(len(result), maxBytes)])
	return job
}

// changedOne returns the answer to a change that counts no jobs.
func changedOne(err error) (adminapi.Changed, error) {
	if err != nil {
		return adminapi.Changed{}, err
	}
	return adminapi.Changed{Count: 1}, nil
}
