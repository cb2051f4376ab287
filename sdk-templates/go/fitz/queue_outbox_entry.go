//go:build withmethods

package fitz

import (
	"context"
	"errors"
)

// PutEntry is Put for a message with headers or other options.
func (b *Outbox) PutEntry(ctx context.Context, entry QueueEntry) (uint64, error) {
	e := encoder{op: outboxOperation, route: b.route}
	encoded := entry.encode(&e)
	if entry.ExpiresAfter != 0 && entry.ExpiresAfter <= entry.Delay { // the broker's rejection would end the outbox
		e.check(errors.New("expires_after must be longer than the delay"))
	}
	if _, unnamed := entry.Headers[""]; unnamed {
		e.check(errors.New("the name of a header must not be empty"))
	}
	if e.err != nil {
		return 0, e.err
	}
	return b.putEntry(ctx, encoded)
}
