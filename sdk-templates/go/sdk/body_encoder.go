package sdk

import "context"

// BodyEncoder turns the value with which a flow restarts into its job's new body.
type BodyEncoder func(value any) ([]byte, error)

type bodyEncoderKey struct{}

// WithBodyEncoder returns a context for Consume, whose flows then restart with encoder. It serves the typed handles.
func WithBodyEncoder(ctx context.Context, encoder BodyEncoder) context.Context {
	return context.WithValue(ctx, bodyEncoderKey{}, encoder)
}

// BodyEncoderOf returns the BodyEncoder of a context, or nil.
func BodyEncoderOf(ctx context.Context) BodyEncoder {
	encoder, _ := ctx.Value(bodyEncoderKey{}).(BodyEncoder)
	return encoder
}
