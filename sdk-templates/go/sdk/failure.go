package sdk

import "context"

type failureKey struct{}

// WithFailure returns a context for a handler's Retry or Reject, which then sends the causes and the trace of err. It
// serves the typed handles and the command line.
func WithFailure(ctx context.Context, err error) context.Context {
	return context.WithValue(ctx, failureKey{}, err)
}

// FailureOf returns the error of WithFailure, or nil.
func FailureOf(ctx context.Context) error {
	err, _ := ctx.Value(failureKey{}).(error)
	return err
}
