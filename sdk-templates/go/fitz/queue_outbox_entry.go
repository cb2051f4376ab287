package fitz

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// PutEntry is Put for a message with headers or other options. Options that contradict each other fail with
// config.invalid. RunAt is compared with the client's time of day.
func (b *Outbox) PutEntry(ctx context.Context, entry QueueEntry) (uint64, error) {
	e := encoder{op: outboxOperation, route: b.route}
	encoded := entry.encode(&e)
	e.check(checkJobOptions(&encoded, b.engine.options.wall))
	if _, unnamed := entry.Headers[""]; unnamed {
		e.check(errors.New("the name of a header must not be empty"))
	}
	if e.err != nil {
		return 0, e.err
	}
	if err := b.engine.checkOwnKey(ctx, b.route, encoded); err != nil {
		return 0, in(outboxOperation.Name, b.route, err)
	}
	return b.putEntry(ctx, encoded)
}

// checkJobOptions reports options that the codec accepts and the broker would reject, which would end an outbox (Q-65,
//
func checkJobOptions(e *wire.QueueEntry, wall func() time.Time) error {
	delayMs := int64(e.Delay)*int64(secondMs) + int64(e.DelayFraction)
	lifetimeMs := int64(e.ExpiresAfter)*int64(secondMs) + int64(e.ExpiresAfterFraction)
	switch {
	case lifetimeMs > 0 && lifetimeMs <= delayMs:
		return errors.New("expires_after must be longer than the delay")
	case e.Replace && e.Unique == "":
		return errors.New("replace needs a unique key")
	case !e.HasRunAt:
		return nil
	case delayMs > 0:
		return errors.New("run_at cannot be combined with a delay")
	}
	switch aheadMs := int64(min(e.RunAt, math.MaxInt64)) - wall().UnixMilli(); {
	case aheadMs/int64(secondMs) > bounds.QueueDelaySecsMax:
		return fmt.Errorf("run_at must be at most %d s ahead (queue_delay_secs_max)", bounds.QueueDelaySecsMax)
	case lifetimeMs > 0 && lifetimeMs <= aheadMs:
		return errors.New("expires_after counts from sending, and must end after run_at")
	}
	return nil
}
