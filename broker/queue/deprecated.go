package queue

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file keeps the exported names of earlier releases working. The broker uses none of them.

// CanControl reports whether the data format allows job control.
//
// Deprecated: Use Stores.
func (d *Domain) CanControl() bool { return d.Stores(wire.CapJobControl) }

// HasJobEndings reports whether the data format allows the capability job_endings.
//
// Deprecated: Use Stores.
func (d *Domain) HasJobEndings() bool { return d.Stores(wire.CapJobEndings) }

// CanSteer reports whether the data format allows job steering.
//
// Deprecated: Use Stores.
func (d *Domain) CanSteer() bool { return d.Stores(wire.CapJobSteering) }

// HasFlows reports whether the data format allows flows.
//
// Deprecated: Use Stores.
func (d *Domain) HasFlows() bool { return d.Stores(wire.CapFlows) }

// Controlled reports whether the job has an option that an older data format cannot store.
//
// Deprecated: The domain checks this when the job is sent.
func (j *Job) Controlled() bool { return j.needs() != 0 }

// Retry makes the chosen dead letters ready again.
//
// Deprecated: Use Admin.
func (d *Domain) Retry(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, retrying(chosen, !chosen(0))) // no job has the id 0, so only "all" has it
}

// DropDead removes the chosen dead letters.
//
// Deprecated: Use Admin.
func (d *Domain) DropDead(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, dropping(chosen))
}

// PurgeAll removes all jobs and records.
//
// Deprecated: Use Admin.
func (d *Domain) PurgeAll(ctx context.Context, number uint32, r pattern.Route) (adminapi.Changed, error) {
	return d.change(ctx, number, r, purging(false))
}

// PurgeAndFree is PurgeAll that leaves no slot held.
//
// Deprecated: Use Admin.
func PurgeAndFree(ctx context.Context, d *Domain, number uint32, r pattern.Route) (adminapi.Changed, error) {
	return d.change(ctx, number, r, purging(true))
}

// CancelWaiting removes the chosen jobs that wait.
//
// Deprecated: Use Admin.
func (d *Domain) CancelWaiting(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, cancelling(chosen, false))
}

// CancelAndFree is CancelWaiting that also frees held slots.
//
// Deprecated: Use Admin.
func CancelAndFree(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, cancelling(chosen, true))
}

// RunNow makes the chosen delayed jobs due.
//
// Deprecated: Use Admin.
func RunNow(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, d.runningNow(chosen))
}

// RunBackedOff makes the backed-off jobs of a group due, or for "" those of the queue.
//
// Deprecated: Use Admin.
func RunBackedOff(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, group string,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, d.runningBackedOff(group))
}

// MakeDead makes dead letters of the chosen waiting jobs.
//
// Deprecated: Use Admin.
func MakeDead(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, d.burying(chosen))
}

// MakeBackedOffDead makes dead letters of the jobs of RunBackedOff that have failed.
//
// Deprecated: Use Admin.
func MakeBackedOffDead(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, group string,
) (adminapi.Changed, error) {
	return d.change(ctx, number, r, d.buryingBackedOff(group))
}

// CancelJobsOfGroup removes the waiting jobs of a group.
//
// Deprecated: Use CancelGroup.
func CancelJobsOfGroup(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, group string,
) (adminapi.Changed, error) {
	if group == "" {
		return adminapi.Changed{}, PolicyError("group must not be empty")
	}
	return d.change(ctx, number, r, cancellingByName(false, false).within(group))
}

// FreeSlots frees the chosen held slots.
//
// Deprecated: Use Admin.
func FreeSlots(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (adminapi.Changed, error) {
	return d.freeSlots(ctx, number, r, chosen)
}

// RetryFlow retries the dead letters that break the flow of a job.
//
// Deprecated: Use Admin.
func RetryFlow(ctx context.Context, d *Domain, number uint32, r pattern.Route, id uint64) (adminapi.Changed, error) {
	return d.operator().QueueFlowRetry(ctx, &admindispatch.QueueFlowRetry{Family: number, Route: r, ID: id})
}

// PolicyError is a change of a policy that is invalid. Other errors of SetPolicy may be transient.
//
// Deprecated: The methods of Admin return an admindispatch.Rejection.
type PolicyError string

func (e PolicyError) Error() string { return string(e) }

func policyError(rejection *domain.Rejection, err error) error {
	if rejection != nil && rejection.Code == wire.CodeQueueBadRequest {
		return PolicyError(rejection.Text)
	}
	_, err = policyAnswer(rejection, err)
	return err
}

// SetPolicy changes a policy. It ignores the route in the request.
//
// Deprecated: Use Admin.
func (d *Domain) SetPolicy(ctx context.Context, number uint32, r pattern.Route, req wire.QueueConfigureRequest) error {
	return policyError(d.act(ctx, number, configuring(r, &req)))
}

// PauseFor pauses a queue or a group. A length of 0 lasts until EndPause.
//
// Deprecated: Use Admin.
func PauseFor(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, group string, length time.Duration,
) error {
	switch {
	case length < 0 || length.Milliseconds() > bounds.QueuePauseMsMax:
		return PolicyError("the duration must be " + pauseRange)
	case len(group) > bounds.QueueGroupBytesMax || !utf8.ValidString(group):
		return PolicyError(fmt.Sprintf("group must be UTF-8 of at most %d bytes", bounds.QueueGroupBytesMax))
	}
	return policyError(d.act(ctx, number, pausing(r, group, length)))
}

// EndPause ends the pauses of a queue or a group.
//
// Deprecated: Use Admin.
func EndPause(ctx context.Context, d *Domain, number uint32, r pattern.Route, group string) error {
	return policyError(d.act(ctx, number, unpausing(r, group)))
}

// StepError is why Signal has changed nothing, with the code that SET_STEP would give.
//
// Deprecated: The methods of Admin return an admindispatch.Rejection.
type StepError struct {
	Code wire.Code
	Text string
}

func (e *StepError) Error() string { return e.Text }

// Signal gives a step its value, or with replace overwrites it. stored is false if the step was already done.
//
// Deprecated: Use Admin.
func Signal(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, id uint64, name string, value []byte, replace bool,
) (stored bool, err error) {
	var rejection *domain.Rejection
	switch {
	case !rows.ValidStepName(name):
		rejection = badRequest("name must be UTF-8 of 1 to queue_step_name_bytes_max (%d) bytes", bounds.QueueStepNameBytesMax)
	case len(value) > bounds.QueueResultBytesMax:
		rejection = badRequest("the value exceeds queue_result_bytes_max (%d)", bounds.QueueResultBytesMax)
	default:
		p := admindispatch.QueueSignal{Family: number, Route: r, ID: id, Step: name, Replace: replace, Body: value}
		stored, rejection, err = d.operator().signal(ctx, &p)
	}
	if rejection != nil {
		return false, &StepError{rejection.Code, rejection.Text}
	}
	return stored, err
}

// Queues lists the selected queues.
//
// Deprecated: Use Admin.
func (d *Domain) Queues(
	ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Queue) bool,
) error {
	return d.operator().Queues(ctx, &admindispatch.Queues{Family: number, Selector: sel}, yield)
}

// Messages lists the jobs with an ID above after, with the first maxBytes of each body. An empty state lists all.
//
// Deprecated: Use Admin.
func (d *Domain) Messages(
	ctx context.Context, number uint32, r pattern.Route, state string, after uint64, maxBytes int,
	yield func(adminapi.QueueMessage) bool,
) error {
	p := admindispatch.QueueMessages{
		Family: number, Route: r, State: state, After: after, MaxBytes: uint32(min(maxBytes, math.MaxInt32)), HasMaxBytes: true,
	}
	return d.operator().QueueMessages(ctx, &p, yield)
}

// DeadLetters lists dead letters without their large bodies.
//
// Deprecated: Use Admin.
func (d *Domain) DeadLetters(
	ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.DeadLetter) bool,
) error {
	p := admindispatch.DeadLetters{Family: number, Selector: sel}
	return d.operator().DeadLetters(ctx, &p, func(item adminapi.DeadLetter, _ func(io.Writer) error) bool { return yield(item) })
}

// DeadLettersWithBodies lists dead letters, and for a wanted large body also a function that writes it.
//
// Deprecated: Use Admin.
func (d *Domain) DeadLettersWithBodies(
	ctx context.Context, number uint32, sel pattern.Selector, wanted func(id uint64) bool,
	yield func(item adminapi.DeadLetter, largeBody func(io.Writer) error) bool,
) error {
	return d.operator().ListDeadLetters(ctx, number, sel, wanted, yield)
}

// SearchDead returns the dead letters of one page that contain a text.
//
// Deprecated: Use Admin.
func SearchDead(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, text string, after uint64, limit int,
) (adminapi.DeadSearch, error) {
	size := uint32(max(1, min(limit, bounds.AdminPageItemsMax)))
	return d.operator().DeadSearch(ctx, &admindispatch.DeadSearch{Family: number, Route: r, Text: text, After: after, Limit: size})
}

// Job returns the record of a job.
//
// Deprecated: Use Admin.
func (d *Domain) Job(number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	return d.operator().QueueJob(context.Background(), &admindispatch.QueueJob{Family: number, Route: r, ID: id})
}

// RecentJob is Job that also knows the latest endings of jobs without a record.
//
// Deprecated: Use Admin.
func RecentJob(d *Domain, number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	return d.operator().QueueJob(context.Background(), &admindispatch.QueueJob{Family: number, Route: r, ID: id, Recent: true})
}

// Finished lists the records with an ID below before, or all for 0, by falling ID.
//
// Deprecated: Use Admin.
func (d *Domain) Finished(
	ctx context.Context, number uint32, r pattern.Route, before uint64, yield func(adminapi.QueueJob) bool,
) error {
	p := admindispatch.QueueFinished{Family: number, Route: r, Before: before, HasBefore: before > 0}
	return d.operator().QueueFinished(ctx, &p, yield)
}

// FlowOf describes the flow that a job belongs to.
//
// Deprecated: Use Admin.
func FlowOf(
	ctx context.Context, d *Domain, number uint32, r pattern.Route, id uint64, step string,
) (adminapi.Flow, error) {
	return d.operator().QueueFlow(ctx, &admindispatch.QueueFlow{Family: number, Route: r, ID: id, Step: step})
}

// ListStoppedGroups returns at most limit groups that a dead letter holds or that are paused.
//
// Deprecated: Use Admin.
func ListStoppedGroups(d *Domain, number uint32, r pattern.Route, limit int) ([]adminapi.StoppedGroup, error) {
	return d.operator().ListStoppedGroups(number, r, limit)
}

// StalledQueues describes the queues whose jobs have waited for queue_stall_ms.
//
// Deprecated: Use the method.
func StalledQueues(d *Domain) []Stalled {
	return d.StalledQueues()
}

// GappedQueues describes the queues with a recent gap in their endings.
//
// Deprecated: Use the method.
func GappedQueues(d *Domain) []Gapped {
	return d.GappedQueues()
}

// FirstUnfinished returns when the oldest unfinished job was sent, and its headers.
//
// Deprecated: Use the method.
func FirstUnfinished(d *Domain, number uint32, r pattern.Route) (sentMs int64, headers []wire.QueueHeader) {
	return d.FirstUnfinished(number, r)
}
