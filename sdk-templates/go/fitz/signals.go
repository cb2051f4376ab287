package fitz

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// slowDrain is how long RunUntilSignal drains before it logs what it waits for.
const slowDrain = 5 * time.Second

// RunUntilSignal lets the client's consumers, RPC workers and outboxes run until the process gets SIGTERM, Ctrl-C or, on
// Windows, Ctrl-Break, or until ctx ends. It then drains the client, which lets running handlers finish, and returns nil,
// or outbox.abandoned as Close does. A second signal closes the client at once. It logs a warning if no consumer or RPC
// worker is running when it is called.
//
// Unlike Drain, it lets no further step of a flow begin. Running steps finish and store their values, and the job is
// then released to another worker without using an attempt. A job that has an expiry or was replaced finishes
// its run.
//
// If a consumer has stopped with an error, or the client is closed, it drains the rest and returns that error, which
// is auth.rejected if the token of WithToken has expired. When it returns, the client is closed and the signals have
// their previous effect.
func (c *Client) RunUntilSignal(ctx context.Context) error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM) // Go reports Ctrl-Break as os.Interrupt
	defer signal.Stop(signals)
	received, healthy := 0, c.queues.consumers.healthy
	if !c.serving() && healthy.Err() == nil {
		c.visibleLog().Warn("waiting for a signal, but no consumer or RPC worker is running")
	}
	select {
	case <-signals:
		received++
	case <-ctx.Done():
	case <-healthy.Done():
	}
	failure := context.Cause(healthy)
	c.queues.consumers.setStopping()

	draining, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	slow, disarm := after(c.clock, slowDrain)
	defer disarm()
	go func() {
		defer stop()
		for received < 2 {
			select {
			case <-signals:
				received++
			case <-slow:
				slow = nil
				c.logSlowDrain()
			case <-draining.Done():
				return
			}
		}
	}()
	err := c.drain(draining, true)
	if isContext(err) {
		err = c.Close() // which Drain has begun, and not waited for
	}
	if cause := context.Cause(healthy); cause != errClosed { // a consumer may also fail during the drain
		failure = cause
	}
	if failure != nil && CodeOf(err) == CodeOutboxAbandoned {
		return errors.Join(failure, err)
	}
	return cmp.Or(failure, err)
}

// serving reports whether a consumer or an RPC worker is running.
func (c *Client) serving() bool {
	for range c.rpc.workers.Range {
		return true
	}
	return len(c.queues.consumers.all()) > 0
}

// logSlowDrain logs the unfinished work, because a supervisor may soon kill the process.
func (c *Client) logSlowDrain() {
	held := uint64(0)
	for key := range c.queues.outboxes.holding.Range {
		b := key.(*Outbox)
		b.mu.Lock()
		held += b.put - b.gone
		b.mu.Unlock()
	}
	c.visibleLog().Warn("still draining; a second signal closes",
		"busy_consumers", len(c.queues.consumers.all()), "outbox_messages", held, "connection", c.Status().State)
}
