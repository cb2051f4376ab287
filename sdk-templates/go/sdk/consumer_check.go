package sdk

import "context"

type consumerCheckKey struct{}

// WithConsumerCheck returns a context for Consume, whose worker then reports if no stream consumer feeds its queue. It
// serves the typed handles.
func WithConsumerCheck(ctx context.Context) context.Context {
	return context.WithValue(ctx, consumerCheckKey{}, true)
}

// ChecksConsumer reports whether a context comes from WithConsumerCheck.
func ChecksConsumer(ctx context.Context) bool { return ctx.Value(consumerCheckKey{}) != nil }
