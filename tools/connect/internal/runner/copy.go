package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

var errExpired = errors.New("not sent, and expired before it could return to its queue")

// original is the record of a job that an at-most-once sink removes from its queue. It has the options that a delivery
// lacks.
type original struct {
	fitz.QueueJobRecord
	unread error // why there is no record, for example a broker without job_control
}

// readOriginal asks the broker for a job's record. A failure does not hold up the job, which rarely needs a copy.
func (p *sinkPump) readOriginal(ctx context.Context, m *fitz.QueueMessage) original {
	record, err := p.client.Queue().Get(ctx, m.Route, m.ID, nil)
	return original{record, err}
}

// copyOptions returns the options of a copy that is sent now, or errExpired. The copy has no unique key: a newer job
// may have taken it, and the broker would then drop the copy as a duplicate.
func (o original) copyOptions(now time.Time) (fitz.SendOptions, error) {
	options := fitz.SendOptions{Priority: o.Priority, Group: o.Group}
	if o.MaxAttempts > 0 {
		options.MaxAttempts = o.MaxAttempts - min(o.Attempts, o.MaxAttempts-1)
	}
	if !o.ExpiresAt.IsZero() {
		// Rounded down, so that repeated copies do not extend the job's life.
		options.ExpiresAfter = o.ExpiresAt.Sub(now).Truncate(time.Millisecond)
		if options.ExpiresAfter <= 0 {
			return options, errExpired
		}
	}
	return options, nil
}

// returnCopy adds a message that was not sent to its queue again.
func (p *sinkPump) returnCopy(ctx context.Context, m *fitz.QueueMessage, o original, out kind.Message) {
	options, err := o.copyOptions(time.Now())
	if err != nil {
		p.keepAsDeadLetter(ctx, m, out, err)
		return
	}
	headers := fitz.Headers(m.Headers)
	options.Headers, options.Key = &headers, out.ID
	if err := p.send(ctx, p.def.Queue, m.Body, options); err != nil {
		p.keepAsDeadLetter(ctx, m, out, fmt.Errorf("not sent, and not returned to its queue: %w", err))
		return
	}
	if o.unread != nil {
		p.log.Warn("message not sent: its copy in the queue has no expiry, group, priority or max_attempts",
			"id", m.ID, "error", p.loggable(o.unread))
		return
	}
	p.log.Warn("message not sent: a copy is at the end of its queue", "id", m.ID)
}
