package fitz

import (
	"iter"
	"maps"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// childrenOf yields the jobs of a step that a wait has taken. A replay reads those of many steps at once.
func (f *Flow) childrenOf(step string) iter.Seq2[QueueStepJob, error] {
	return sequence(func(yield func(QueueStepJob) bool) error {
		jobs, found, err := f.replayedChildren(step)
		if err != nil {
			return err
		}
		if found {
			for _, job := range jobs {
				if !yield(_decodeQueueStepJob(job)) {
					break
				}
			}
			return nil
		}
		for job, err := range f.queue.StepJobs(f.ctx, f.job.route, f.job.id, step, nil) {
			if err != nil || !yield(job) {
				return err
			}
		}
		return nil
	})
}

// replayedChildren returns the jobs of a step that was closed when the scope opened, if STEP_RESULTS has them.
func (f *Flow) replayedChildren(step string) (jobs []wire.QueueStepJob, found bool, err error) {
	if !f.listed[step].Closed {
		return nil, false, nil
	}
	take := func() {
		jobs, found = f.readAhead[step]
		delete(f.readAhead, step)
	}
	f.gate.update(take)
	if !found {
		err = f.readResultsFrom(step)
		f.gate.update(take)
	}
	return jobs, found, err
}

// readResultsFrom keeps the jobs of a step and of those after it. It keeps none if the broker lacks that request.
func (f *Flow) readResultsFrom(step string) error {
	j, op := f.job, &sdk.QueueStepResultsOperation
	e := j.consumer.engine
	if !e.latestSession().has(wire.CapFlowJournal) {
		return nil
	}
	var reply wire.QueueStepResultsReply
	err := e.ask(f.ctx, op, j.route, &wire.QueueStepResultsRequest{Route: j.route, MessageID: j.id, Name: step}, &reply)
	if CodeOf(err) == sdk.CodeConnUnsupported { // the session has changed meanwhile
		return nil
	}
	if err != nil {
		return err
	}
	read, jobs := make(map[string][]wire.QueueStepJob, len(reply.Steps)), reply.Jobs
	for _, listed := range reply.Steps {
		if uint64(listed.Jobs) > uint64(len(jobs)) {
			return in(op.Name, j.route, violation("a step has more jobs than the reply", nil))
		}
		read[listed.Name], jobs = jobs[:listed.Jobs], jobs[listed.Jobs:]
	}
	f.gate.update(func() {
		if f.readAhead == nil {
			f.readAhead = map[string][]wire.QueueStepJob{}
		}
		maps.Copy(f.readAhead, read)
	})
	return nil
}
