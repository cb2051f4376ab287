package runner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// portGrace is how long a port stays open without the lease. A runner that cannot reach the broker does not learn of
// a successor, which may need the address or the load balancer's traffic.
const portGrace = time.Minute

// port is the SourceSpec of a source that listens. The first connection opens its address, which then outlasts
// connections and leases, so that senders are held through a broker restart. It closes when the connector stops or is
// drained, when another runner has the lease, and after portGrace without the lease.
type port struct {
	kind.SourceSpec
	listener   kind.Listener
	clock      clock.Clock
	log        *slog.Logger
	rejections *rejections

	mu     sync.Mutex
	open   kind.Port   // nil while it is closed
	expiry clock.Timer // nil while the runner has the lease
}

func newPort(spec kind.SourceSpec, listener kind.Listener, c clock.Clock, log *slog.Logger) *port {
	return &port{SourceSpec: spec, listener: listener, clock: c, log: log, rejections: &rejections{clock: c, log: log}}
}

// Open returns a connection to the port, and opens the port if it is closed.
func (p *port) Open(_ context.Context, e *kind.Endpoint) (kind.Source, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == nil {
		open, err := p.listener.Listen(e, p.rejections.note)
		if err != nil {
			return nil, err
		}
		p.open = open
	}
	return p.open.Source(), nil
}

func (p *port) isOpen() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.open != nil
}

// keep cancels the expiry, because the runner has the lease.
func (p *port) keep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.expiry != nil {
		p.expiry.Stop()
		p.expiry = nil
	}
}

// expire closes the port after portGrace, unless keep is called first.
func (p *port) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	var expiry clock.Timer
	expiry = p.clock.AfterFunc(portGrace, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.expiry == expiry && p.open != nil {
			p.log.Warn("port closed: the broker is still away", "after", portGrace)
			p.open.Close()
			p.open = nil
		}
	})
	p.expiry = expiry
}

// take returns the open port, which the caller must close, or nil.
func (p *port) take() kind.Port {
	p.keep()
	p.mu.Lock()
	defer p.mu.Unlock()
	open := p.open
	p.open = nil
	return open
}

func (p *port) close() {
	if open := p.take(); open != nil {
		open.Close()
	}
}

// handOver frees the address for the runner that has the lease, and then stores the requests that the port still holds.
// That needs no lease, because runners share no position in a source that listens.
func (c *connector) handOver() {
	open := c.port.take()
	if open == nil {
		return
	}
	defer open.Close()
	c.log.Info("port closed: another runner has the connector")
	if !open.Release() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), DrainTimeout)
	defer cancel()
	source := open.Source()
	defer source.Close()
	_, err := c.checkQueue(ctx, source.Proof())
	if err == nil {
		err = c.pumpSource(ctx, ctx, source)
	}
	if !errors.Is(err, kind.ErrClosed) {
		c.log.Warn("held requests are not stored, and get 503", "error", c.loggable(cmp.Or(err, ctx.Err())))
	}
}
