package kind

import (
	"context"
	"errors"
)

// ErrClosed is the error of Gather when the connection has ended.
var ErrClosed = errors.New("the connection is closed")

// Gather implements Source.Receive for a channel that has no other reader. It fails when closed is closed, which may be
// nil.
func Gather(ctx context.Context, messages <-chan Message, closed <-chan struct{}, limit int) ([]Message, error) {
	select {
	case first := <-messages:
		batch := make([]Message, min(limit, 1+len(messages)))
		batch[0] = first
		for i := 1; i < len(batch); i++ {
			batch[i] = <-messages
		}
		return batch, nil
	case <-closed:
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
