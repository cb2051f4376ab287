package runner

import (
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// reconnect makes one connection after the other, with backoff, until the connector is drained or ctx ends.
func (c *connector) reconnect(ctx context.Context) {
	idle, cancel := both(ctx, c.wanted)
	defer cancel()
	for delay := (backoff{}); idle.Err() == nil; {
		began, moved := time.Now(), c.report.moved.Load()
		err := c.connectOnce(ctx, idle)
		if idle.Err() != nil {
			return
		}
		var refusal config.Refusal
		oversize := errors.Is(err, errOversize)
		if oversize || errors.As(err, &refusal) || errors.Is(err, kind.ErrDenied) {
			c.log.Error("connector stopped", "error", c.loggable(err))
			if c.port != nil { // senders must not wait for a connector that takes nothing
				c.port.close()
			}
			c.report.enter(connectors.Stopped, c.File.Public(err.Error()), nil)
		} else {
			c.log.Warn("connection failed", "error", c.loggable(err))
			c.report.retried.Add(1)
			c.report.enter(connectors.Retrying, c.File.Public(err.Error()), nil)
		}
		if oversize { // the same message would come again
			<-idle.Done()
		}
		if c.report.moved.Load() > moved || time.Since(began) > 2*foreignTimeout {
			delay = backoff{}
		}
		delay.wait(idle)
	}
}

// connectOnce opens a connection, checks what it proves, and moves messages. When idle ends, it finishes the messages
// in flight and returns. When ctx ends, it abandons them.
func (c *connector) connectOnce(ctx, idle context.Context) (err error) {
	opening, cancel := context.WithTimeout(idle, foreignTimeout)
	defer cancel()
	queue, err := c.checkQueue(opening, c.def.Claim()) // first, because opening an at-most-once source takes messages
	if err != nil {
		return err
	}
	var achieved config.Guarantee
	logged := false
	running := func() {
		attributes := []any{"guarantee", achieved.String()}
		if achieved.Assumes = c.File.Public(achieved.Assumes); achieved.Assumes != "" {
			attributes = append(attributes, "assumes", achieved.Assumes)
		}
		if !logged || c.report.snapshot().State != connectors.Retrying { // not after each pause of a busy server
			logged = true
			c.log.Info("connector running", attributes...)
		}
		c.report.enter(connectors.Running, "", &achieved)
	}
	if c.def.Role == config.Sink {
		sink, err := c.openSink(opening)
		if err != nil {
			return err
		}
		defer c.closeSink(sink)
		if achieved, err = c.def.Achieved(sink.Proof(), queue); err != nil {
			return err
		}
		return c.runSink(ctx, idle, sink, running)
	}
	if err := c.rejectDeadLetters(opening); err != nil {
		return err
	}
	source, err := c.openSource(opening)
	if err != nil {
		return err
	}
	defer c.releaseSource(source)
	if achieved, err = c.def.Achieved(source.Proof(), queue); err != nil {
		return err
	}
	running()
	if resumer, ok := source.(kind.Resumer); ok && c.report.moved.Load() > 0 {
		resumer.Resume()
	}
	if c.kept != nil {
		return c.pumpKept(ctx, idle)
	}
	return c.pumpSource(ctx, idle, source)
}

// checkQueue asks what the queue proves, and sets the connector's level. It fails if the queue and
// the foreign side cannot give the required guarantee.
func (c *connector) checkQueue(ctx context.Context, foreign kind.Proof) (config.Queue, error) {
	queue, err := ProveQueue(ctx, c.client, c.def)
	if err != nil {
		return queue, err
	}
	c.level = queue.Level
	_, err = c.def.Achieved(foreign, queue)
	return queue, err
}

// openSource returns the kept connection, or connects with the endpoint's latest secrets and certificates.
func (c *connector) openSource(ctx context.Context) (kind.Source, error) {
	if c.kept != nil {
		return c.kept, nil
	}
	spec := c.def.Source
	if positioned, ok := spec.(kind.Positioned); ok {
		identity, err := tenantIdentity(ctx, c.client)
		if err != nil {
			return nil, err
		}
		spec = positioned.For(identity)
	}
	source, err := spec.Open(ctx, c.endpoint.Latest())
	if finisher, ok := source.(kind.Finisher); ok && err == nil {
		c.kept = &keptSource{Finisher: finisher}
	}
	return source, err
}

// releaseSource closes a connection, unless it is kept and may still hold messages.
func (c *connector) releaseSource(source kind.Source) {
	if c.kept == nil {
		source.Close()
	} else if c.kept.ended {
		c.closeKept(nil)
	}
}

// openSink connects with the endpoint's latest secrets and certificates.
func (c *connector) openSink(ctx context.Context) (kind.Sink, error) {
	return c.def.Sink.Open(ctx, c.endpoint.Latest())
}

// closeSink reports if an at-most-once sink cannot tell that its last messages have arrived.
func (c *connector) closeSink(sink kind.Sink) {
	if err := sink.Close(); err != nil && sink.Proof().Delivery == kind.AtMostOnce {
		c.log.Warn("messages may be lost", "error", c.loggable(err))
	}
}
