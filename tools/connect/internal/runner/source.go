package runner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// accepted is a batch that the broker has accepted, and that waits for the sync.
type accepted struct {
	messages []kind.Message
	dead     int // of them
}

// sourcePump moves the messages of one connection into the queue. One goroutine receives and enqueues, while another
// syncs and then acknowledges, so that the source never hears of a message that a crash could still lose.
type sourcePump struct {
	*connector
	source   kind.Source
	inFlight atomic.Int64
	freed    chan struct{} // signals that inFlight has fallen
	accepted chan accepted
}

// pumpSource returns nil when idle has ended and every message in flight is acknowledged.
func (c *connector) pumpSource(ctx, idle context.Context, source kind.Source) error {
	p := &sourcePump{connector: c, source: source, freed: make(chan struct{}, 1), accepted: make(chan accepted, c.def.InFlight)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var others sync.WaitGroup
	var ackErr error
	others.Go(func() { c.measureSource(ctx, source) })
	others.Go(func() {
		defer cancel()
		ackErr = p.acknowledge(ctx)
	})
	receiving, stop := both(ctx, idle)
	defer stop()
	err := p.receive(ctx, receiving)
	close(p.accepted)
	others.Wait()
	if err == nil || errors.Is(err, context.Canceled) && ackErr != nil {
		return ackErr
	}
	return err
}

// receive enqueues batches until receiving ends or something fails.
func (p *sourcePump) receive(ctx, receiving context.Context) error {
	for receiving.Err() == nil {
		free := p.def.InFlight - int(p.inFlight.Load())
		if free <= 0 {
			select {
			case <-p.freed:
			case <-receiving.Done():
			}
			continue
		}
		batch, err := p.source.Receive(receiving, free)
		if err != nil && receiving.Err() != nil {
			break
		}
		if err != nil {
			return err
		}
		if err := p.store(ctx, receiving, batch); err != nil {
			return err
		}
	}
	return nil
}

// store enqueues a batch. While the queue is full it keeps the connection and retries, because a new connection would
// lose an at-most-once source's messages, and count against the delivery limit of a RabbitMQ queue.
func (p *sourcePump) store(ctx, receiving context.Context, batch []kind.Message) error {
	most := len(batch) // a request is stored whole or not at all, so a queue may never have room for all of them
	for delay, waited := (backoff{}), false; ; waited = true {
		// After a failure the beginning of the batch is still acknowledged, or every retry would enqueue it again.
		done, err := p.enqueue(ctx, batch[:min(most, len(batch))])
		if len(done.messages) > 0 {
			p.inFlight.Add(int64(len(done.messages)))
			p.accepted <- done
			batch, delay = batch[len(done.messages):], backoff{}
		}
		if err == nil && len(batch) > 0 {
			continue
		}
		if err == nil && waited {
			p.report.update(func(s *adminapi.Connector) { s.State, s.Reason = connectors.Running, "" })
			remote.Signal(p.report.changed)
		}
		if !errors.Is(err, fitz.ErrQueueFull) || receiving.Err() != nil {
			return err
		}
		most = 1
		p.log.Warn("the queue is full", "error", p.loggable(err))
		p.report.retried.Add(1)
		reason := p.File.Public(err.Error())
		p.report.update(func(s *adminapi.Connector) { s.State, s.Reason = connectors.Retrying, reason })
		remote.Signal(p.report.changed)
		delay.wait(receiving)
	}
}

// acknowledge syncs and then acknowledges, each once for all batches that have gathered.
func (p *sourcePump) acknowledge(ctx context.Context) error {
	for all := range p.accepted {
		all.messages = slices.Clip(all.messages) // the rest of its batch may still be in use
		for range len(p.accepted) {
			next := <-p.accepted
			all.messages, all.dead = append(all.messages, next.messages...), all.dead+next.dead
		}
		if err := p.sync(ctx); err != nil {
			return err
		}
		p.report.moved.Add(uint64(len(all.messages) - all.dead))
		p.report.dead.Add(uint64(all.dead))
		acking, cancel := context.WithTimeout(ctx, foreignTimeout)
		err := p.source.Ack(acking, all.messages)
		cancel()
		if err != nil {
			return err
		}
		p.inFlight.Add(-int64(len(all.messages)))
		remote.Signal(p.freed)
	}
	return nil
}
