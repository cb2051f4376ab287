package remote

import (
	"context"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Call is one Send of a batch.
type Call[T any] struct {
	Item   T
	Result chan<- error // takes one value without blocking
}

// Batcher gathers a sink's concurrent sends in their order, so that they share a round trip. The sink's writer reads
// it with Take, and answers each call or ends the connection.
type Batcher[T any] chan Call[T]

// Send queues the item of a message, and waits for its result. It fails with the cause of life, or when ctx ends.
func (b Batcher[T]) Send(ctx, life context.Context, m kind.Message, item T) error {
	result := make(chan error, 1)
	calls := b
	select {
	case calls <- Call[T]{item, result}: // the usual case, which is cheaper than the select below
		m.Placed()
		calls = nil
	default:
	}
	for ; ; calls = nil {
		select {
		case calls <- Call[T]{item, result}:
			m.Placed()
		case err := <-result:
			return err
		case <-life.Done():
			if len(result) > 0 {
				return <-result
			}
			return context.Cause(life)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Unsent returns an error if the connection has ended before a send. The error is marked, so that the runner keeps the
// message of an at-most-once sink.
func Unsent(life context.Context) error {
	if life.Err() == nil {
		return nil
	}
	return kind.Busy(context.Cause(life), 0)
}
