package driver

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func syncWrites(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return nil, x.Sync(ctx, c.Args.Level)
}

func openOutbox(_ context.Context, c *call, x *fitz.Client) (result, error) {
	c.keep(x.Queue().Outbox(c.Args.Route, c.options.(*fitz.OutboxOptions)))
	return nil, nil
}

func putMessage(ctx context.Context, c *call, b *fitz.Outbox) (result, error) {
	a := &c.Args
	if a.DelayMs == 0 && a.ExpiresAfterMs == 0 && a.MaxAttempts == 0 && a.Headers == nil && a.Options == nil {
		number, err := b.Put(ctx, a.Bytes)
		return result{"number": number}, err
	}
	entry, err := a.entry()
	if err != nil {
		return nil, err
	}
	number, err := b.PutEntry(ctx, entry)
	return result{"number": number}, err
}

func awaitLevel(ctx context.Context, c *call, b *fitz.Outbox) (result, error) {
	return nil, b.Wait(ctx, uint64(c.Args.Number), c.Args.Level)
}

func drainOutbox(ctx context.Context, c *call, b *fitz.Outbox) (result, error) {
	if timeout := c.Args.TimeoutMs.duration(); timeout > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return fields(b.Drain(ctx)), nil
}
