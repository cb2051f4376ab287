package fitz

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

const (
	heldKeyLost     = "held key was lost"
	consumerMissing = "no stream consumer feeds this queue, so no job will come; run fitz contract apply"
	stepOverdue     = "step still runs, but its job no longer waits for it; it may run again"
)

// alertRecords describes the log records of alerts: events that are logged even if the program has set no logger.
var alertRecords = map[string]struct {
	level   slog.Level
	message string
}{
	sdk.EventQueueHandlerFailed:      {slog.LevelError, sdk.EventQueueHandlerFailed},
	sdk.EventQueueHandlerInterrupted: {slog.LevelWarn, "queue handler was interrupted; its job is not completed"},
	sdk.EventQueueStalled:            {slog.LevelWarn, "queue consumer stalled; raising its reservation"},
	sdk.EventQueueStuck:              {slog.LevelError, "queue consumer is stuck: every handler is overdue"},
	sdk.EventQueueConsumerFailed:     {slog.LevelError, "queue consumer stopped"},
	sdk.EventQueueRequestFailed:      {slog.LevelWarn, "queue request failed"},
	sdk.EventQueueStepOverdue:        {slog.LevelWarn, stepOverdue},
	sdk.EventStreamConsumerMissing:   {slog.LevelWarn, consumerMissing},
	sdk.EventTokenRefreshFailed:      {slog.LevelWarn, "the token was not refreshed, so the broker will end the session"},
	sdk.EventAuthRejected:            {slog.LevelError, "the broker rejected the JWT; retrying"},
	sdk.EventConnectionOutage:        {slog.LevelWarn, "no connection to the broker; retrying"},
	sdk.EventConnectionRestored:      {slog.LevelWarn, "connected to the broker again"},
	sdk.EventNoticeRejected:          {slog.LevelWarn, "the broker rejected a notice"},
	sdk.EventLeaseLost:               {slog.LevelWarn, heldKeyLost}, // a lease's loss is no alert
	sdk.EventKVKeyPermanent:          {slog.LevelWarn, "key is permanent: nobody can hold it until it is deleted"},
	sdk.EventOutboxResent:            {slog.LevelWarn, "outbox resends messages that may already be stored"},
	sdk.EventOutboxAbandoned:         {slog.LevelError, "outbox abandoned messages"},
}

// pendingAlerts counts the alerts that have not reached the log and the hook yet.
type pendingAlerts struct {
	count atomic.Int64
	fell  chan struct{} // holds something after the count has fallen
}

func (p *pendingAlerts) done() {
	p.count.Add(-1)
	notify(p.fell)
}

// alert emits an event with a visible log record. It never waits.
func (c *engine) alert(e Event, details ...any) {
	c.enqueueAlert(notable{Event: e, details: details}, e.Name == sdk.EventOutboxAbandoned || e.Name == sdk.EventLeaseLost)
}

// alertIn is alert for a log record that belongs to a handler's context.
func (c *engine) alertIn(ctx context.Context, e Event, details ...any) {
	c.enqueueAlert(notable{Event: e, ctx: ctx, details: details}, false)
}

// enqueueAlert hands an alert to the goroutine that reports. A full queue drops it, unless it is the only trace of a loss.
func (c *engine) enqueueAlert(n notable, onlyTrace bool) {
	n.alert = true
	c.alerts.count.Add(1)
	select {
	case c.events <- n:
		return
	default:
	}
	if !onlyTrace {
		c.alerts.done()
		return
	}
	go func() {
		select {
		case c.events <- n:
		case <-c.ended:
		}
	}()
}

// logLimiter has the rate limits of one consumer, outbox or NoticeClient, by event name. It belongs to its owner's lock.
type logLimiter map[string]logWindow

type logWindow struct {
	until   time.Duration
	omitted int
}

// alertLimited is alert with at most one log record of a kind per queue_log_interval. The hook gets every event.
func (c *engine) alertLimited(l *logLimiter, e Event, details ...any) {
	if *l == nil {
		*l = logLimiter{}
	}
	now := c.clock.Now()
	w, found := (*l)[e.Name]
	if found && now < w.until {
		w.omitted++
		(*l)[e.Name] = w
		c.event(e)
		return
	}
	if w.omitted > 0 {
		details = append(details, "omitted", w.omitted)
	}
	(*l)[e.Name] = logWindow{until: now + sdk.DefaultQueueLogInterval}
	c.alert(e, details...)
}

func (c *engine) logAlert(e notable) {
	var attributes []any
	if e.Route != "" {
		attributes = append(attributes, "route", e.Route)
	}
	if e.Count > 0 {
		attributes = append(attributes, "count", e.Count)
	}
	if e.Err != nil {
		attributes = append(attributes, "error", e.Err)
	}
	record := alertRecords[e.Name]
	message := cmp.Or(e.message, record.message)
	c.visibleLog().Log(e.logContext(), record.level, message, append(attributes, e.details...)...)
}

// flushAlerts waits at most for d until all alerts are reported, because a program may exit right after Close.
func (c *engine) flushAlerts(d time.Duration) {
	late, stop := after(c.clock, d)
	defer stop()
	for c.alerts.count.Load() > 0 {
		select {
		case <-c.alerts.fell:
		case <-late:
			return
		}
	}
}
