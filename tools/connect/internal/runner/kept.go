package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const (
	// caughtUp is how long a finishing source must have waited for messages in all, to show that its server has no
	// backlog. catchUpMax limits the time for that, and leaves the rest of DrainTimeout for the connection's buffers.
	caughtUp   = 250 * time.Millisecond
	catchUpMax = 5 * time.Second
	// finishSilence is how long a server may neither send nor end the connection after Finish.
	finishSilence = 2 * time.Second
)

var errLeaseLost = errors.New("the runner has lost the connector, and closes its connection without reading the rest")

// keptSource is a connection that holds messages which nobody else has. It outlasts the failures of the queue, and an
// exclusive one also the lease, so that a broker restart loses only the messages in flight.
type keptSource struct {
	kind.Finisher
	ended bool           // Receive has failed, so the connection is empty
	next  []kind.Message // the result of the next Receive, if it was taken ahead

	mu       sync.Mutex
	inFlight []kind.Message

	finishBy time.Time     // when Finish is called at the latest; zero while the source is not finishing
	waited   time.Duration // in Receive, while finishing
	finished bool          // Finish was called
	doubt    error         // why the server may have dropped messages at the end
}

func (k *keptSource) Receive(ctx context.Context, limit int) (batch []kind.Message, err error) {
	switch {
	case k.next != nil:
		batch, k.next = k.next, nil
		return batch, nil
	case k.finishBy.IsZero():
		batch, err = k.Finisher.Receive(ctx, limit)
	default:
		batch, err = k.receiveRest(ctx, limit)
	}
	k.ended = err != nil && ctx.Err() == nil
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inFlight = append(k.inFlight, batch...)
	return batch, err
}

// receiveRest calls Finish only when the server's backlog is read, because a server drops what it has queued for a
// connection that ends.
func (k *keptSource) receiveRest(ctx context.Context, limit int) ([]kind.Message, error) {
	for {
		if !k.finished && (k.waited >= caughtUp || time.Now().After(k.finishBy)) {
			if k.waited < caughtUp {
				k.doubt = fmt.Errorf("the server still had a backlog after %v, and may have dropped it", catchUpMax)
			}
			k.finished = true
			k.Finish()
		}
		patience := caughtUp
		if k.finished {
			patience = finishSilence
		}
		began := time.Now()
		waiting, cancel := context.WithTimeout(ctx, patience)
		batch, err := k.Finisher.Receive(waiting, limit)
		silent := err != nil && waiting.Err() != nil && ctx.Err() == nil
		cancel()
		k.waited += time.Since(began)
		if !silent {
			if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, kind.ErrClosed) {
				k.doubt = err
			}
			return batch, err
		}
		if k.finished {
			k.doubt = fmt.Errorf("the server has not confirmed the end of the connection within %v", finishSilence)
			return nil, k.doubt
		}
	}
}

func (k *keptSource) Ack(ctx context.Context, batch []kind.Message) error {
	k.mu.Lock()
	k.inFlight = slices.Delete(k.inFlight, 0, len(batch))
	k.mu.Unlock()
	return k.Finisher.Ack(ctx, batch)
}

// pumpKept is pumpSource for the kept connection. It abandons the messages that a failure leaves in flight, because the
// queue may have them, and an at-most-once source must not repeat them.
func (c *connector) pumpKept(ctx, idle context.Context) error {
	k := c.kept
	err := c.pumpSource(ctx, idle, k)
	if count := len(k.inFlight); count > 0 {
		c.log.Warn("messages may be lost", "count", count, "error", c.loggable(cmp.Or(err, context.Canceled)))
		_ = k.Ack(ctx, slices.Clone(k.inFlight)) // it only frees their memory
	}
	return err
}

// finishKept stores the rest of the kept connection's messages, if there is one, and closes it.
func (c *connector) finishKept(ctx context.Context) {
	k := c.kept
	if k == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, DrainTimeout)
	defer cancel()
	k.finishBy = time.Now().Add(catchUpMax)
	var err error
	k.next, err = k.Receive(ctx, 1) // first, so that an empty connection needs no broker
	for delay := (backoff{}); !k.ended && ctx.Err() == nil; {
		if _, err = c.checkQueue(ctx, k.Proof()); err == nil {
			err = c.pumpKept(ctx, ctx)
		}
		if errors.Is(err, errOversize) { // the definition says to stop there
			break
		}
		if !k.ended {
			delay.wait(ctx)
		}
	}
	if k.ended {
		c.closeKept(k.doubt)
	} else {
		c.closeKept(fmt.Errorf("the connection was not read to its end: %w", cmp.Or(err, ctx.Err())))
	}
}

// closeKept closes the kept connection, and reports the loss unless that is nil.
func (c *connector) closeKept(loss error) {
	if loss != nil {
		c.log.Warn("messages may be lost", "error", c.loggable(loss))
	}
	c.kept.Close()
	c.kept = nil
}
