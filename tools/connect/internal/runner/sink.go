package runner

import (
	"context"
	"errors"
	"sync"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

var (
	// errRestart halts a pump whose connection goes on with another: after a probe, or after a long wait.
	errRestart = errors.New("the pump is to be restarted")
	// errFailures is part of the reason of a sink that has stopped without a denial.
	errFailures = errors.New("messages in a row have failed")
)

// sinkPump moves messages from the queue to one connection, until it halts. It then lets running sends finish, and
// returns the other messages to their places in the queue.
//
// While the server seems to reject everything, the pump is a probe: it sends one message at a time, and halts when one
// has passed.
type sinkPump struct {
	*connector
	sink  kind.Sink
	once  bool // the sink proves only at_most_once
	jobs  heldJobs
	syncs sharedSync

	sending context.Context // ends when no further send may start
	halt    context.CancelCauseFunc

	probed map[uint64]bool // the messages that a probe has tried; nil for an ordinary pump
}

// runSink returns nil when idle has ended and every message in flight is settled. It calls running whenever the server
// is not known to reject messages.
func (c *connector) runSink(ctx, idle context.Context, sink kind.Sink, running func()) error {
	if c.peer == nil {
		c.peer = newPeer(c.def.InFlight, c.def.Failures)
	}
	for {
		if !c.awaitPause(idle) {
			return nil
		}
		p := &sinkPump{connector: c, sink: sink, once: sink.Proof().Delivery == kind.AtMostOnce}
		p.jobs.bodyMax = c.queuedBytesMax()
		if p.once {
			p.jobs.window = c.def.InFlight
		}
		if why := c.peer.rejects(); why != nil {
			p.probed = map[uint64]bool{}
			c.report.enter(connectors.Stopped, c.File.Public(why.Error()), nil)
		} else {
			running()
		}
		if err := p.run(ctx, idle); err != errRestart || idle.Err() != nil {
			return err
		}
	}
}

func (p *sinkPump) run(ctx, idle context.Context) error {
	p.sending, p.halt = context.WithCancelCause(ctx)
	defer p.halt(nil)
	defer context.AfterFunc(p.sink.Life(), func() { p.connected() })()
	if errors.Is(p.peer.rejects(), errFailures) {
		var watching sync.WaitGroup
		watching.Go(p.endProbeWhenEmpty)
		defer watching.Wait()
		defer p.halt(nil)
	}
	// A silent runner keeps its messages no longer than its lease. There is no prefetch, because a message that the
	// consumer releases from its buffer can be overtaken.
	o := &fitz.ConsumeOptions{Concurrency: p.held(), Reservation: LeaseTTL, Attachments: true}
	o.CompleteOnReturn = true // handle returns nil only after the acknowledgement, so a redelivery would be a duplicate
	consumer, err := p.client.Queue().Consume(sdk.WithJobObserver(idle, &p.jobs), p.def.Queue, p.handle, o)
	if err != nil {
		return err
	}
	taking, cancel := both(p.sending, idle)
	defer cancel()
	err = consumer.Wait(taking)
	if p.once && idle.Err() != nil { // what has left the queue cannot return to its place, so it is still sent
		err = consumer.Drain(p.sending)
	} else if idle.Err() != nil {
		err = nil
	}
	if p.sending.Err() != nil {
		err = context.Cause(p.sending)
	}
	p.halt(nil)
	_ = consumer.Drain(p.sending) // it stops taking, and returns at once because that context has ended
	p.peer.awaitIdle(ctx)
	_ = consumer.Close()                    // it releases the messages that wait, and cannot fail
	_ = consumer.Wait(context.Background()) // for the handlers; its error is in err
	return err
}

// endProbeWhenEmpty lets a sink run again once an operator has removed the messages that failed.
func (p *sinkPump) endProbeWhenEmpty() {
	for pause(p.sending, connectors.ReportEvery); p.sending.Err() == nil; pause(p.sending, connectors.ReportEvery) {
		if s := p.report.snapshot(); s.Lag == 0 && s.LagPrecision == connectors.LagExact {
			_ = p.peer.reject(nil)
			p.halt(errRestart)
		}
	}
}

// held returns how many messages the pump takes from the queue. A second window waits behind the first, so that no send
// waits for the broker. A patient sink has none: it would wait for minutes where no pause, expiry or priority applies.
func (p *sinkPump) held() int {
	if p.probed != nil {
		return 1
	}
	if p.def.Patience() > 0 {
		return min(p.def.InFlight, bounds.QueueBatchMax)
	}
	return min(2*p.def.InFlight, bounds.QueueBatchMax)
}

// handle moves one message. A nil result completes it, and so follows the foreign acknowledgement.
func (p *sinkPump) handle(ctx context.Context, m *fitz.QueueMessage) error {
	var out kind.Message
	j := p.jobs.of(m)
	err := p.admitUnread(j.unfetched)
	if err == nil {
		out, err = p.outgoing(ctx, m)
	}
	switch {
	case errors.Is(err, errOversize):
		p.halt(err)
		return release(ctx)
	case err != nil:
		p.jobs.pass(&j.turn)
		return p.fail(ctx, m, err)
	case p.probed[m.ID]: // the probe has been through the whole queue
		p.halt(p.peer.rejects())
	}
	key := ""
	if !p.def.Unordered && m.Attempt == 1 { // a retried message has lost its place, and need not hold up others
		key = p.sink.OrderKey(out)
	}
	turn := p.jobs.join(&j.turn, key)
	out.OnPlaced = func() { p.jobs.pass(&j.turn) }
	if p.once {
		return p.moveOnce(ctx, m, j, out)
	}
	result, err := p.deliver(ctx, m.ID, out, turn)
	p.jobs.pass(&j.turn)
	switch result {
	case taken:
		return nil
	case failed:
		return p.fail(ctx, m, err)
	case postponed:
		return m.Snooze(context.WithoutCancel(ctx), 0)
	}
	return release(ctx)
}

// release ends a handler whose pump has halted. The message of a cancelled handler keeps its place, and uses no attempt.
func release(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// fail settles a message that has failed for a reason of its own.
func (p *sinkPump) fail(ctx context.Context, m *fitz.QueueMessage, problem error) error {
	if !errors.Is(problem, kind.ErrRejected) {
		return errors.New(asHeader(p.noteRetry(problem)))
	}
	p.log.Warn("dead letter", "id", m.ID, "reason", p.loggable(problem))
	p.report.dead.Add(1) // the consumer delivers the outcome even if ctx ends
	return m.Reject(context.WithoutCancel(ctx), asHeader(p.File.Public(problem.Error())))
}

// noteRetry counts a failed send, and returns its public reason.
func (p *sinkPump) noteRetry(problem error) string {
	reason := p.File.Public(problem.Error())
	p.report.retried.Add(1)
	p.report.update(func(s *adminapi.Connector) {
		if s.State == connectors.Running {
			s.Reason = "last retry: " + reason
		}
	})
	return reason
}
