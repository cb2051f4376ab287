package fitz

import (
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// listSteps reads the job's steps when the scope opens. Unlike QueueClient.Steps, it fetches no large value.
func (f *Flow) listSteps() error {
	e := encoder{op: &sdk.QueueStepsOperation, route: f.job.route}
	steps := paged(&e, func(cursor string, resumed bool) (listingPage[wire.QueueStep, string], error) {
		request := wire.QueueStepsRequest{
			Route: f.job.route, MessageID: f.job.id, After: cursor, HasAfter: resumed,
			ScopeToken: f.job.token, HasScopeToken: true,
		}
		var r wire.QueueStepsReply
		err := f.queue.ask(f.ctx, &e, &request, &r)
		return listingPage[wire.QueueStep, string]{items: r.Steps, more: r.HasNext, next: r.Next, hasNext: r.HasNext}, err
	})
	for step, err := range steps {
		if err != nil {
			return f.fail("", err)
		}
		f.listed[step.Name] = step
		f.positions[step.Name] = len(f.listed)
		if !step.HasFailure {
			f.lastUnfailed = len(f.listed)
		}
	}
	return nil
}

// fetchListed returns a listed step with its value. The listing does not keep a large one.
func (f *Flow) fetchListed(name string) (QueueStep, error) {
	step := f.listed[name]
	value := valueFields{&step.Value, &step.ValueFile, &step.HasValueFile}
	if err := f.job.consumer.engine.fetchValue(f.ctx, f.job.route, value); err != nil {
		return QueueStep{}, f.failToRead(name, err)
	}
	step.HasValue = step.HasValue || step.HasValueFile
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
