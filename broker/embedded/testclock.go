//go:build testclock

package embedded

import (
	"context"

	"github.com/fitzwire/fitz/broker"
)

// StartWith is Start for the conformance suite, which replaces the broker's clock and inspects its state.
func StartWith(ctx context.Context, o Options, more ...broker.Option) (*Hub, *broker.Broker, error) {
	h, err := start(ctx, o, more...)
	if err != nil {
		return nil, nil, err
	}
	return h, h.broker, nil
}
