package runner

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// Status returns the status of a connector that waits for a runner, with the counts of its last status. d is nil for
// an invalid definition.
func Status(name string, d *config.Definition, last adminapi.Connector) adminapi.Connector {
	s := adminapi.Connector{
		Name: name, State: connectors.Waiting, LagPrecision: connectors.LagUnknown,
		Moved: last.Moved, Dead: last.Dead, Retried: last.Retried, Rejected: last.Rejected,
	}
	if d != nil {
		s.Role, s.Kind, s.Endpoint, s.Queue = d.Role, d.Kind, d.Endpoint, d.Queue
	}
	return s
}

// Encode returns the KV value of a status as of this moment.
func Encode(s adminapi.Connector) []byte {
	s.UpdatedAt = time.Now().UTC().Format(connectors.TimeLayout)
	value, _ := json.Marshal(connectors.Limited(s)) // strings and numbers always can be
	return value
}

// report is the status of a connector while this runner holds its lease. Any goroutine may use it.
type report struct {
	moved, dead, retried atomic.Uint64
	changed              chan struct{} // signals a new state
	rejections           *rejections   // nil unless the connector listens

	mu     sync.Mutex
	status adminapi.Connector
}

func newReport(s adminapi.Connector, runner string) *report {
	s.State, s.Runner = connectors.Connecting, runner
	r := &report{status: s, changed: make(chan struct{}, 1)}
	r.moved.Store(s.Moved)
	r.dead.Store(s.Dead)
	r.retried.Store(s.Retried)
	return r
}

func (r *report) update(change func(*adminapi.Connector)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.status)
}

// enter sets the state. Only a running connector has a guarantee.
func (r *report) enter(state, reason string, g *config.Guarantee) {
	r.update(func(s *adminapi.Connector) {
		s.State, s.Reason = state, reason
		g.Describe(s)
	})
	remote.Signal(r.changed)
}

func (r *report) setLag(lag uint64, precision string) {
	r.update(func(s *adminapi.Connector) { s.Lag, s.LagPrecision = lag, precision })
}

func (r *report) snapshot() adminapi.Connector {
	r.mu.Lock()
	defer r.mu.Unlock()
	var rejection string
	if r.rejections != nil {
		var count uint64
		count, rejection = r.rejections.take()
		r.status.Rejected += count
	}
	s := r.status
	if s.State == connectors.Running && s.Reason == "" {
		s.Reason = rejection
	}
	s.Moved, s.Dead, s.Retried = r.moved.Load(), r.dead.Load(), r.retried.Load()
	return s
}

// write stores the status, unless the lease has passed to another runner or to the command that removes the connector.
func (r *report) write(ctx context.Context, client *fitz.Client, lease *fitz.Lease) error {
	s := r.snapshot()
	_, err := client.Commit(ctx, new(fitz.Commit).Fence(lease).Put(connectors.Statuses, s.Name, Encode(s), nil))
	return err
}

// keepReporting writes the status at every change of state and at regular intervals, until ctx ends.
func (c *connector) keepReporting(ctx context.Context, lease *fitz.Lease) {
	for {
		c.endpoint.Latest() // so that a changed file is loaded, or reported, before a connection needs it
		if c.port != nil {
			c.port.rejections.logDue()
		}
		if err := c.report.write(ctx, c.client, lease); err != nil && ctx.Err() == nil {
			c.log.Warn("cannot write the status", "error", c.loggable(err))
		}
		select {
		case <-ctx.Done():
			return
		case <-c.report.changed:
		case <-time.After(connectors.ReportEvery):
		}
	}
}
