// Package sdklog selects the SDK's log records that a command-line program shows.
package sdklog

import (
	"context"
	"log/slog"
)

// Filter is a log handler that passes on warnings and errors, except those whose error the program reports itself. The
// SDK derives no loggers, so With and WithGroup need not keep the filter.
type Filter struct {
	slog.Handler
	// Reported tells whether the program ends with this error, and prints it then.
	Reported func(error) bool
}

// Enabled is part of slog.Handler.
func (f Filter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && f.Handler.Enabled(ctx, level)
}

// Handle is part of slog.Handler.
func (f Filter) Handle(ctx context.Context, r slog.Record) error {
	for attr := range r.Attrs {
		if err, ok := attr.Value.Any().(error); ok && f.Reported(err) {
			return nil
		}
	}
	return f.Handler.Handle(ctx, r)
}
