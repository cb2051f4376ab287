package fitz

import (
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// outage is what a client has reported since it lost its session, or began to wait for its first. It belongs to
// the goroutine that connects.
type outage struct {
	began      time.Duration
	attempts   uint64 // that have failed
	rejection  string // the text of the latest one
	reported   bool
	reportedAt time.Duration
}

// reportFailedAttempt logs a new rejection at once, and any other failure once the outage is long.
func (c *engine) reportFailedAttempt(err error) {
	o, now := &c.outage, c.clock.Now()
	o.attempts++
	var e Event
	switch {
	case CodeOf(err) == sdk.CodeAuthRejected && err.Error() != o.rejection:
		o.rejection = err.Error()
		e = Event{Name: sdk.EventAuthRejected, Err: err}
	case now-o.began < sdk.DefaultOutageLogAfter, o.reported && now-o.reportedAt < sdk.DefaultOutageLogInterval:
		return
	default:
		e = Event{Name: sdk.EventConnectionOutage, Count: o.attempts, Err: err}
	}
	o.reported, o.reportedAt = true, now
	c.alert(e, "server", c.server)
}

// reportRestored logs the end of an outage that was logged.
func (c *engine) reportRestored() {
	if o := &c.outage; o.reported {
		c.alert(Event{Name: sdk.EventConnectionRestored}, "server", c.server,
			"outage", (c.clock.Now() - o.began).Round(time.Millisecond))
	}
}

// isLockout reports whether an attempt to connect has failed as every later one would: a fixed JWT has expired.
func (c *engine) isLockout(err error) bool {
	return c.options.fixedToken && CodeOf(err) == sdk.CodeAuthRejected &&
		CodeOf(errors.Unwrap(err)) == sdk.CodeTokenExpired
}

// reportLockout logs why the client stops, because a program may wait for nothing that fails.
func (c *engine) reportLockout(rejection error) {
	c.enqueueAlert(notable{
		Event:   Event{Name: sdk.EventAuthRejected, Err: rejection},
		message: "the JWT has expired and cannot be renewed; the client is closed", details: []any{"server", c.server},
	}, true)
}

// lockOut closes the client for good, unless the program is already closing it.
func (c *engine) lockOut(rejection error) {
	rejection = in(sdk.OpConnect, c.server, rejection)
	c.mu.Lock()
	if c.closed == nil {
		c.lockout.Store(local(sdk.CodeConnClosed, "the client is closed because its JWT has expired", rejection))
	}
	c.mu.Unlock()
	c.beginClose()
}

// closeError returns the conn.closed that the calls of a closing client fail with. After a lockout it wraps the
// rejection.
func (c *engine) closeError() error {
	if err := c.lockout.Load(); err != nil {
		return err
	}
	return errClosed
}

// closeReason returns why the client closes: the rejection after a lockout, and otherwise errClosed.
func (c *engine) closeReason() error {
	if err := c.lockout.Load(); err != nil {
		return err.Err
	}
	return errClosed
}
