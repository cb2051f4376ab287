package fitzwatermill

import (
	"cmp"
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const followerNackDelay = bounds.QueueBackoffFirstMs * time.Millisecond

// follow starts a subscription without a group. The result delivers records until ctx is cancelled or reading fails.
func (s *subscription) follow(ctx context.Context) (run func() error, err error) {
	// Locate fixes the start before Subscribe returns, and reports a missing grant there.
	end, err := s.client.Stream().Locate(ctx, s.stream, nil)
	if err != nil {
		return nil, err
	}
	var options fitz.ReadOptions
	if s.config.FromEnd {
		options.From, options.DataID = end.Position, end.DataID
	}
	return func() error {
		for record, err := range s.client.Stream().Follow(s.stream, &options).All(ctx) {
			if ctx.Err() != nil {
				break
			}
			if err != nil {
				return err
			}
			if m, err := decode(record); err != nil {
				s.log.Error("Skipping a message that cannot be read", err, nil)
			} else {
				s.deliverUntilAcked(ctx, m)
			}
		}
		return nil
	}, nil
}

// deliverUntilAcked repeats a message after each Nack, until it is acknowledged or ctx is cancelled.
func (s *subscription) deliverUntilAcked(ctx context.Context, m *message.Message) {
	for s.deliver(ctx, m) == nacked {
		select {
		case <-time.After(cmp.Or(s.config.NackDelay, followerNackDelay)):
		case <-ctx.Done():
		}
	}
}
