package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// connector is one version of a definition in one runner.
type connector struct {
	*Runner
	name, text string
	log        *slog.Logger
	// wanted ends when the connector is to be drained.
	wanted context.Context
	drain  context.CancelFunc

	def      *config.Definition // nil if the text is invalid
	endpoint *kind.Endpoint
	port     *port       // nil unless the source listens
	kept     *keptSource // nil unless the source is a kind.Finisher, and connected
	client   *fitz.Client
	report   *report
	level    kind.Level // that the queue reaches in the current connection
	peer     *peer      // of a sink, from its first connection on
	busy     busyStatus
}

func newConnector(ctx context.Context, r *Runner, name, text string) *connector {
	c := &connector{Runner: r, name: name, text: text, log: r.Log.With("connector", name)}
	c.wanted, c.drain = context.WithCancel(ctx)
	return c
}

// run competes for the connector's lease until it is drained.
func (c *connector) run() {
	defer c.drain()
	unfit := c.prepare()
	if unfit != nil {
		c.log.Warn("this runner cannot run the connector", "error", c.loggable(unfit))
	}
	limits := fitz.Limits{}
	if unfit == nil { // an envelope is larger than its message
		limits.BodyMax = max(fitz.DefaultBodyMax, 2*int64(c.def.MessageBytes))
	}
	c.client = c.connect(limits)
	if c.client == nil {
		return
	}
	defer c.client.Close()
	if c.port != nil {
		defer c.port.close()
	}
	defer c.finishKept(context.Background())
	for delay := (backoff{}); c.wanted.Err() == nil; {
		var err error
		if unfit != nil {
			err = c.decline(unfit)
		} else {
			err = c.compete()
		}
		switch {
		case c.wanted.Err() != nil:
		case err == nil || errors.Is(err, fitz.ErrLeaseTimeout):
			delay = backoff{}
			pause(c.wanted, backoffFirst)
		default:
			c.log.Warn("cannot take the connector", "error", c.loggable(err))
			delay.wait(c.wanted)
		}
	}
}

// connect returns the connector's client, or nil once the connector is drained. It retries every error, such as a
// rejected JWT, because nothing else would start the connector again.
func (c *connector) connect(limits fitz.Limits) *fitz.Client {
	for delay := (backoff{}); c.wanted.Err() == nil; delay.wait(c.wanted) {
		client, err := c.Connect(c.wanted, fitz.WithWaitForBroker(), fitz.WithOwnerID(c.id), fitz.WithLimits(limits),
			fitz.WithLogger(slog.New(slog.DiscardHandler)))
		if err == nil {
			return client
		}
		if c.wanted.Err() == nil {
			c.log.Error("cannot connect to the broker", "error", c.loggable(err))
		}
	}
	return nil
}

// prepare reads the definition, and returns why this runner cannot run it.
func (c *connector) prepare() (err error) {
	if c.def, err = config.ParseDefinition([]byte(c.text), c.Kinds); err != nil {
		return fmt.Errorf("invalid definition: %w", err)
	}
	if c.def.Name != c.name {
		return fmt.Errorf("invalid definition: its name is %s", c.def.Name)
	}
	if c.endpoint, err = c.File.Endpoint(c.def); err != nil {
		return err
	}
	if listener, listens := c.def.Source.(kind.Listener); listens {
		c.port = newPort(c.def.Source, listener, clock.System(), c.log)
		c.def.Source = c.port
	}
	return nil
}

// decline reports why this runner cannot run the connector, unless another runner has it. It releases the lease at
// once, because a runner with another file may be able to.
func (c *connector) decline(why error) error {
	defer pause(c.wanted, 2*connectors.ReportEvery)
	lease, acquired, err := c.client.Lease().TryAcquire(c.wanted, connectors.Lease(c.name), LeaseTTL, nil)
	if !acquired {
		return err
	}
	defer lease.Release(context.Background())
	if current, err := c.takeOver(c.wanted); !current {
		return err
	}
	c.report.enter(connectors.Stopped, c.File.Public(why.Error()), nil)
	return c.report.write(c.wanted, c.client, lease)
}

// compete waits for the lease, and runs the connector until the lease is lost or the connector is drained.
func (c *connector) compete() error {
	lease, err := c.acquire()
	if err != nil {
		return err
	}
	defer lease.Release(context.Background())
	held, release := lease.Context(context.Background())
	defer release()
	if current, err := c.takeOver(held); !current {
		return err
	}
	c.log.Info("connector taken")
	if c.port != nil {
		c.port.keep()
		defer c.port.expire()
	}
	c.track(c.name, c.report)
	defer c.untrack(c.name, c.report)

	drainTimeout := DrainTimeout + c.def.Patience()
	work, abandon := context.WithCancel(held)
	defer context.AfterFunc(c.wanted, func() {
		c.log.Info("connector draining")
		pause(work, drainTimeout)
		abandon()
	})()
	var reporting sync.WaitGroup
	reporting.Go(func() { c.keepReporting(work, lease) })
	if c.def.Role == config.Sink {
		reporting.Go(func() { c.measureQueue(work) })
	}
	c.reconnect(work)
	if held.Err() == nil {
		c.finishKept(work)
	} else if c.kept != nil && !c.kept.Exclusive() {
		c.closeKept(errLeaseLost)
	}
	timedOut := work.Err() != nil
	abandon()
	reporting.Wait()
	if err := lease.Err(); err != nil {
		c.log.Warn("connector lost", "error", c.loggable(err))
		return nil
	}
	if c.port != nil { // before the lease passes to a runner that needs the address
		c.port.close()
	}
	reason := ""
	if timedOut {
		reason = fmt.Sprintf("messages were still in flight after %v, and are left to be redelivered", drainTimeout)
	}
	c.report.enter(connectors.Drained, reason, nil)
	final := c.report.snapshot()
	c.log.Info("connector drained", "moved", final.Moved, "dead", final.Dead, "complete", !timedOut)
	return c.report.write(held, c.client, lease)
}

// acquire waits for the lease. If another runner has it, an open port is handed over first, and a kept connection is
// finished.
func (c *connector) acquire() (*fitz.Lease, error) {
	if c.kept != nil || c.port != nil && c.port.isOpen() {
		lease, acquired, err := c.client.Lease().TryAcquire(c.wanted, connectors.Lease(c.name), LeaseTTL, nil)
		if acquired || err != nil {
			return lease, err
		}
		holder, err := c.client.Lease().Query(c.wanted, connectors.Lease(c.name))
		if err != nil {
			return nil, err
		}
		if !holder.Held || holder.OwnerID == c.id { // the broker has not noticed yet that the last connection is lost
			return nil, fitz.ErrLeaseTimeout
		}
		if c.kept != nil {
			c.finishKept(context.Background())
		} else {
			c.handOver()
		}
	}
	return c.client.Lease().Acquire(c.wanted, connectors.Lease(c.name), LeaseTTL, nil)
}

// takeOver continues the counts of the last runner. It returns false if the definition has changed meanwhile.
func (c *connector) takeOver(ctx context.Context) (current bool, err error) {
	text, _, err := c.client.KV().Get(ctx, connectors.Definitions, c.name)
	if err != nil || string(text) != c.text {
		return false, err
	}
	last, _, err := c.client.KV().Get(ctx, connectors.Statuses, c.name)
	if err != nil {
		return false, err
	}
	c.report = newReport(Status(c.name, c.def, connectors.Read(c.name, last, time.Now())), c.id)
	if c.port != nil {
		c.report.rejections = c.port.rejections
	}
	return true, nil
}
