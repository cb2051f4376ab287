package fitz

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// slotUse and content select one of the counts that Limits.Transfers limits (T-54). Uses are separate because a transfer
// often feeds another, and must not hold the slot that the other one waits for.
type slotUse int

const (
	uploadSlot slotUse = iota
	downloadSlot
	callSlot
	slotUses
)

// content is what a transfer carries. The program sets the pace of an attachment, so a body must not wait behind one.
type content int

const (
	bodyContent content = iota
	attachmentContent
	contents

	valueContent // of a step, a signal or a result; it takes the slot of a body
)

var (
	slotUseNames = [slotUses]string{"uploads of", "downloads of", "calls with"}
	contentNames = [contents]string{"large bodies", "attachments"}
)

// slots limits the transfers of one kind.
type slots struct {
	held  chan struct{}
	moved atomic.Int64 // when a slot was last taken, or a block of a holder was answered
}

func (p *slots) noteProgress(now time.Duration) { p.moved.Store(int64(now)) }

func (p *slots) release() { <-p.held }

func (c *engine) slotsFor(use slotUse, what content) *slots {
	l := c.link()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slots[use][what] == nil {
		l.slots[use][what] = &slots{held: make(chan struct{}, c.options.limits.Transfers)}
	}
	return l.slots[use][what]
}

// takeSlot waits until another transfer of a kind may run. It fails if the running ones stand still for a request
// timeout, because they may be waiting for its caller.
func (c *engine) takeSlot(ctx context.Context, use slotUse, what content) (*slots, error) {
	if what == valueContent {
		what = bodyContent
	}
	p := c.slotsFor(use, what)
	select {
	case p.held <- struct{}{}:
	default:
		stalled, stop := c.watchProgress(p)
		defer stop()
		select {
		case p.held <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-c.life.Done():
			return nil, c.closeError()
		case <-stalled:
			text := fmt.Sprintf("all %d slots for %s %s (sdk_attachments_max) are taken, and no block has moved for %v",
				cap(p.held), slotUseNames[use], contentNames[what], c.options.limits.RequestTimeout)
			return nil, local(sdk.CodeRequestOverload, text, nil)
		}
	}
	p.noteProgress(c.clock.Now())
	return p, nil
}

// watchProgress returns a channel that is closed after a request timeout without progress. A goroutine does the timing,
// so that the waiter keeps its position in the wait queue.
func (c *engine) watchProgress(p *slots) (stalled <-chan struct{}, stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	start, passed := c.clock.Now(), make(chan struct{})
	go func() {
		for {
			left := c.options.limits.RequestTimeout - (c.clock.Now() - max(start, time.Duration(p.moved.Load())))
			if left <= 0 {
				close(passed)
				return
			}
			if sleep(ctx, c.clock, left) != nil {
				return
			}
		}
	}()
	return passed, stop
}
