package fitz

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// listSteps reads the job's steps when the scope opens. Unlike QueueClient.Steps, it fetches no large value.
func (f *Flow) listSteps() error {
	e := encoder{op: &sdk.QueueStepsOperation, route: f.job.route}
	var extraPatience uint64
	steps := paged(&e, func(cursor string, resumed bool) (listingPage[wire.QueueStep, string], error) {
		request := wire.QueueStepsRequest{
			Route: f.job.route, MessageID: f.job.id, After: cursor, HasAfter: resumed,
			ScopeToken: f.job.token, HasScopeToken: true,
		}
		var r wire.QueueStepsReply
		err := f.queue.ask(f.ctx, &e, &request, &r)
		extraPatience = max(extraPatience, r.ExtraPatience)
		f.generation = cmp.Or(f.generation, r.Generation)
		return listingPage[wire.QueueStep, string]{items: r.Steps, more: r.HasNext, next: r.Next, hasNext: r.HasNext}, err
	})
	for step, err := range steps {
		if CodeOf(err) == sdk.CodeQueueInflightExpired { // the job has restarted in another run
			err = f.job.loseReservation(e.op, "the flow", err)
		}
		if err != nil {
			return f.fail("", err)
		}
		f.gate.update(func() {
			f.order.ranks++
			f.listed[step.Name], f.positions[step.Name] = step, f.order.ranks
			f.journal.load(&step)
		})
	}
	f.gate.update(func() {
		f.order.extraPatience = time.Duration(min(extraPatience, bounds.QueueRetryDelayMsMax)) * time.Millisecond
		f.order.progressAt = f.order.now()
		f.journal.open(f.order.progressAt)
	})
	return nil
}

// withValue returns a step after fetching its value, if that is large. The listing does not keep such a value.
func (f *Flow) withValue(step wire.QueueStep) (QueueStep, error) {
	if !step.HasValueFile {
		return _decodeQueueStep(step), nil
	}
	f.beginWork()
	defer f.endWork()
	value := valueFields{&step.Value, &step.ValueFile, &step.HasValueFile}
	if err := f.job.consumer.engine.fetchValue(f.ctx, f.job.route, value); err != nil {
		return QueueStep{}, f.failToRead(step.Name, err)
	}
	step.HasValue = true
	return _decodeQueueStep(step), nil
}

// failToRead is fail for a request whose reply may name a large value.
func (f *Flow) failToRead(step string, err error) error {
	if !isFailedFetch(err) {
		return f.fail(step, err)
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if first := f.checkEnd(); first != nil {
		return first
	}
	f.job.noteFailedFetch(step, err)
	f.end(err)
	return err
}
