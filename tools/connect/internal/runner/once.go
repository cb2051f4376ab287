package runner

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// moveOnce moves a message to an at-most-once sink. It removes the message from the queue first, so that no crash can
// send it twice. From then on only the runner has it: if it has certainly not arrived, a copy goes to the end of the
// queue, and if that is unknown, to the connector's dead letters.
func (p *sinkPump) moveOnce(ctx context.Context, m *fitz.QueueMessage, j *heldJob, out kind.Message) error {
	original := p.readOriginal(ctx, m) // while the job exists, and before the wait, which hides the round trip
	if j.windowAhead != nil {          // a crash loses what has left the queue: one window at most
		p.await(j.windowAhead)
	}
	if !p.connected() || ctx.Err() != nil {
		return release(ctx)
	}
	lasting := context.WithoutCancel(ctx) // each request ends at the client's request timeout
	_, err := m.Commit(lasting, new(fitz.Commit))
	if err != nil && fitz.OutcomeOf(err) == fitz.OutcomeRejected {
		p.halt(err)
		return release(ctx)
	}
	if err == nil {
		err = p.syncs.join(func() error { return p.sync(lasting) })
	}
	if err != nil {
		p.halt(err)
		p.keepAsDeadLetter(lasting, m, out, fmt.Errorf("not sent, and it may also still be in its queue: %w", err))
		return release(ctx)
	}
	result, err := p.deliver(ctx, m.ID, out, j.begun)
	p.jobs.pass(&j.turn)
	switch {
	case result == taken:
	case result == unknown:
		if ctx.Err() != nil {
			err = errors.New("the runner has shut down or lost the connector")
		}
		p.keepAsDeadLetter(lasting, m, out, fmt.Errorf("it may or may not have arrived: %w", err))
	case result == failed: // a copy has no count of attempts, so a message that always fails would circle for ever
		p.keepAsDeadLetter(lasting, m, out, err)
	default:
		p.returnCopy(lasting, m, original, out)
	}
	return nil
}

// keepAsDeadLetter makes a dead letter of a message that has already left its queue.
func (p *sinkPump) keepAsDeadLetter(ctx context.Context, m *fitz.QueueMessage, out kind.Message, problem error) {
	addHeaders(&out, m.Headers, func(string) bool { return true })
	if err := p.deadLetter(ctx, out, problem); err != nil {
		p.log.Error("message lost: cannot store its dead letter", "id", m.ID, "error", p.loggable(errors.Join(problem, err)))
		return
	}
	p.report.dead.Add(1)
}
