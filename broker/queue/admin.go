package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/view"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// operator serves the queue's paths of the admin API. Package view has those that only read.
type operator struct {
	view.Admin[*family]
	domain *Domain
}

// Admin returns the handler of the queue's paths of the admin API.
func (d *Domain) Admin() admindispatch.QueueHandler { return d.operator() }

func (d *Domain) operator() operator { return operator{view.Admin[*family]{View: d.View}, d} }

// QueueConfigure changes a policy. An empty parameter may be an unset variable, so "none" removes the stream of endings.
func (o operator) QueueConfigure(ctx context.Context, p *admindispatch.QueueConfigure) (adminapi.Changed, error) {
	req := p.Request
	if _, err := rows.ParseEndings(req.Endings); req.Endings == "none" {
		req.Endings = ""
	} else if req.HasEndings && err != nil {
		return adminapi.Changed{}, invalid("endings", "endings must be a route such as stream://realm/area/resource, or none")
	}
	if req == (wire.QueueConfigureRequest{}) {
		return adminapi.Changed{}, invalid("policy", "give at least one setting")
	}
	return policyAnswer(o.domain.act(ctx, p.Family, configuring(p.Route, &req)))
}

// QueuePause pauses a queue or a group.
func (o operator) QueuePause(ctx context.Context, p *admindispatch.QueuePause) (adminapi.Changed, error) {
	return policyAnswer(o.domain.act(ctx, p.Family, pausing(p.Route, p.Group, domain.Ms(int64(p.DurationMs)))))
}

// QueueResume ends the pauses of a queue or a group.
func (o operator) QueueResume(ctx context.Context, p *admindispatch.QueueResume) (adminapi.Changed, error) {
	return policyAnswer(o.domain.act(ctx, p.Family, unpausing(p.Route, p.Group)))
}

// policyAnswer returns the answer to one of those three. Only an invalid request is the caller's fault; any
// other rejection may be transient.
func policyAnswer(rejection *domain.Rejection, err error) (adminapi.Changed, error) {
	switch {
	case err != nil:
		return adminapi.Changed{}, err
	case rejection == nil:
		return adminapi.Changed{Count: 1}, nil
	case rejection.Code == wire.CodeQueueBadRequest:
		return adminapi.Changed{}, invalid("policy", rejection.Text)
	}
	return adminapi.Changed{}, errors.New(rejection.Text)
}

// The HTTP statuses of rejections. A domain does not import net/http.
const statusBadRequest, statusConflict = 400, 409

func invalid(name, text string) error {
	return &admindispatch.Rejection{Status: statusBadRequest, Code: name + ".invalid", Err: errors.New(text)}
}

// QueueSend stores an operator's job as a client's is stored, and returns once it is durable.
func (o operator) QueueSend(ctx context.Context, p *admindispatch.QueueSend) (adminapi.Changed, error) {
	job, err := parseJob(p.Route, p.Body, o.domain.Limits)
	if err != nil {
		return adminapi.Changed{}, invalid("job", err.Error())
	}
	if last := o.domain.Store.Families(); p.Family > last { // no worker could ever receive the job
		return adminapi.Changed{}, invalid("family", fmt.Sprintf("family must be from 1 to %d (the setting families)", last))
	}
	if reason := o.domain.Store.For(p.Family).Refusal(store.Adding); reason != "" {
		return adminapi.Changed{}, errors.New(reason)
	}
	var s sent
	rejection, err := o.domain.act(ctx, p.Family, sending(p.Route, job, dedup.Use{}, &s))
	switch {
	case err != nil:
		return adminapi.Changed{}, err
	case rejection != nil && rejection.Code == wire.CodeQueueBadRequest:
		return adminapi.Changed{}, invalid("job", rejection.Text)
	case rejection != nil:
		return adminapi.Changed{}, errors.New(rejection.Text)
	}
	size := uint64(len(job.value) - int(job.options.HeaderBytes))
	return adminapi.Changed{Count: s.stored, Bytes: s.stored * size, ID: strconv.FormatUint(s.OnlyID(), 10)}, nil
}

// QueueSignal gives a step its value, or with Replace overwrites it.
func (o operator) QueueSignal(ctx context.Context, p *admindispatch.QueueSignal) (adminapi.Changed, error) {
	text := "the step already has a value, or has timed out"
	switch stored, rejection, err := o.signal(ctx, p); {
	case err != nil:
		return adminapi.Changed{}, err
	case stored:
		return adminapi.Changed{Count: 1, Bytes: uint64(len(p.Body))}, nil
	case rejection != nil && rejection.Code == wire.CodeQueueFull:
		return adminapi.Changed{}, errors.New(rejection.Text)
	case rejection != nil:
		text = rejection.Text
	}
	return adminapi.Changed{}, &admindispatch.Rejection{Status: statusConflict, Code: "signal.rejected", Err: errors.New(text)}
}

// signal reports whether it has stored the value. If the step was already done, it returns once that is durable.
func (o operator) signal(ctx context.Context, p *admindispatch.QueueSignal) (stored bool, rejection *domain.Rejection, err error) {
	measureStorage(o.domain, p.Family)
	rejection, err = o.domain.act(ctx, p.Family, func(f *family) (change, *domain.Rejection) {
		j := f.Jobs.Find(p.Route, p.ID)
		if j == nil || j.Erased() {
			return change{}, reject(wire.CodeQueueMessageNotFound, wire.TextMessageNotFound)
		}
		source := firstValue
		if p.Replace {
			source = correctedValue
		}
		c, done, rejection := f.setValue(j, p.Step, rows.Value{Inline: p.Body}, source)
		stored = done == nil && rejection == nil
		return c, rejection
	})
	return stored, rejection, err
}

// QueueCancel removes waiting jobs.
func (o operator) QueueCancel(ctx context.Context, p *admindispatch.QueueCancel) (adminapi.Changed, error) {
	return o.domain.change(ctx, p.Family, p.Route, cancelling(p.Ids.Has, p.FreeSlots))
}

// QueuePurge removes all jobs and records.
func (o operator) QueuePurge(ctx context.Context, p *admindispatch.QueuePurge) (adminapi.Changed, error) {
	return o.domain.change(ctx, p.Family, p.Route, purging(p.FreeSlots))
}

// DeadRetry makes dead letters ready again.
func (o operator) DeadRetry(ctx context.Context, p *admindispatch.DeadRetry) (adminapi.Changed, error) {
	retry := retrying(p.Ids.Has, !p.Ids.All)
	retry.skipsSuperseded = p.SkipSuperseded
	return o.domain.change(ctx, p.Family, p.Route, retry)
}

// DeadDrop removes dead letters.
func (o operator) DeadDrop(ctx context.Context, p *admindispatch.DeadDrop) (adminapi.Changed, error) {
	return o.domain.change(ctx, p.Family, p.Route, dropping(p.Ids.Has))
}

// QueueRunNow ends the delay of jobs. "all" chooses only backed-off jobs, so that jobs sent for later stay delayed.
func (o operator) QueueRunNow(ctx context.Context, p *admindispatch.QueueRunNow) (adminapi.Changed, error) {
	if p.Ids.All {
		return o.domain.change(ctx, p.Family, p.Route, o.domain.runningBackedOff(""))
	}
	return o.domain.change(ctx, p.Family, p.Route, o.domain.runningNow(p.Ids.Has))
}

// DeadAdd makes dead letters of waiting jobs. "all" chooses only those that have failed and are backed off.
func (o operator) DeadAdd(ctx context.Context, p *admindispatch.DeadAdd) (adminapi.Changed, error) {
	if p.Ids.All {
		return o.domain.change(ctx, p.Family, p.Route, o.domain.buryingBackedOff(""))
	}
	return o.domain.change(ctx, p.Family, p.Route, o.domain.burying(p.Ids.Has))
}

// QueueFlowRetry retries the dead letters that break the flow of a job. The broker then requeues the jobs that died of
// them.
func (o operator) QueueFlowRetry(ctx context.Context, p *admindispatch.QueueFlowRetry) (total adminapi.Changed, _ error) {
	if err := o.domain.Available(store.Removing); err != nil {
		return total, err
	}
	causes, err := o.FlowBreakers(ctx, p.Family, p.Route, p.ID)
	if err != nil {
		return total, err
	}
	for _, text := range slices.Sorted(maps.Keys(causes)) {
		queue, err := route.Queue.ParseRoute(text)
		if err != nil {
			return total, err
		}
		changed, err := o.domain.change(ctx, p.Family, queue, retrying(func(id uint64) bool { return causes[text][id] }, true))
		addChanged(&total, changed)
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

// QueueFlowCancel requests a graceful cancel of a job.
func (o operator) QueueFlowCancel(ctx context.Context, p *admindispatch.QueueFlowCancel) (adminapi.Changed, error) {
	changed := adminapi.Changed{Count: 1}
	rejection, err := o.domain.act(ctx, p.Family, func(f *family) (change, *domain.Rejection) {
		j := f.Jobs.Find(p.Route, p.ID)
		if j == nil || j.Erased() {
			return change{}, reject(wire.CodeQueueMessageNotFound, wire.TextMessageNotFound)
		}
		changed.Bytes = j.BodySize()
		return f.cancelGracefully(j)
	})
	switch {
	case err != nil:
		return adminapi.Changed{}, err
	case rejection == nil:
		return changed, nil
	case rejection.Code == wire.CodeQueueFull:
		return adminapi.Changed{}, errors.New(rejection.Text)
	}
	return adminapi.Changed{}, &admindispatch.Rejection{Status: statusConflict, Code: "cancel.rejected", Err: errors.New(rejection.Text)}
}

// QueueFreeSlots frees held slots.
func (o operator) QueueFreeSlots(ctx context.Context, p *admindispatch.QueueFreeSlots) (adminapi.Changed, error) {
	return o.domain.freeSlots(ctx, p.Family, p.Route, p.Ids.Has)
}

// freeSlots lets the chosen reservations expire now, if their job is cancelled or their worker's session
// has ended. Unlike cancelling, it removes no job.
func (d *Domain) freeSlots(
	ctx context.Context, number uint32, r pattern.Route, chosen func(id uint64) bool,
) (total adminapi.Changed, err error) {
	if err := d.Available(store.Removing); err != nil {
		return total, err
	}
	var from uint64
	count := func(*backlog.Job) bool {
		total.Count++
		return true
	}
	err = domain.Slices(ctx, d.Durable, number, count, func(f *family) (held []*backlog.Job, more bool) {
		held, from = heldFrom(f.Jobs.Queue(r.Path()), from, chosen)
		for _, j := range held {
			f.attempts.expire(j)
		}
		f.announce()
		return held, from != 0
	})
	if err != nil {
		return total, err
	}
	return total, d.Store.Flush()
}

// heldFrom returns the chosen jobs with a held slot in one slice of a queue, which may be nil. The next
// slice begins at next, unless that is 0.
func heldFrom(q *backlog.Queue, from uint64, chosen func(id uint64) bool) (held []*backlog.Job, next uint64) {
	if q == nil {
		return nil, 0
	}
	if slots, _ := q.HeldSlots(); slots == 0 {
		return nil, 0
	}
	seen := 0
	q.Jobs().Ascend(from, func(id uint64, j *backlog.Job) bool {
		if seen == bounds.StorageSliceMax {
			next = id
			return false
		}
		seen++
		if (j.State() == backlog.Stub || j.Unattended()) && chosen(id) {
			held = append(held, j)
		}
		return true
	})
	return held, next
}

// QueueRerun is Rerun for an operator.
func (o operator) QueueRerun(ctx context.Context, p *admindispatch.QueueRerun) (changed adminapi.Changed, err error) {
	d, key := o.domain, dedup.Use{Name: p.Key}
	if reason := d.Store.For(p.Family).Refusal(store.Adding); reason != "" {
		return changed, errors.New(reason)
	}
	job, unavailable, err := d.Mailbox(p.Family).Family.copyOfFinished(p.Route, p.ID)
	if err != nil {
		return changed, err
	}
	var s sent
	rejection, err := d.act(ctx, p.Family, func(f *family) (change, *domain.Rejection) {
		if unavailable != nil && !f.checkIdempotency(p.Route, key).Resent {
			return change{}, unavailable
		}
		return sending(p.Route, job, key, &s)(f)
	})
	switch {
	case err != nil:
		return changed, err
	case rejection == nil:
		size := uint64(len(job.value)-int(job.options.HeaderBytes)) + job.files.Body.Size
		return adminapi.Changed{Count: s.stored, Bytes: s.stored * size, ID: strconv.FormatUint(s.OnlyID(), 10)}, nil
	case rejection.Code == wire.CodeQueueFull:
		return changed, errors.New(rejection.Text)
	}
	return changed, &admindispatch.Rejection{Status: statusConflict, Code: "rerun.rejected", Err: errors.New(rejection.Text)}
}
