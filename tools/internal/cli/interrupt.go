package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/job"
)

// Every calls f after each interval until ctx is cancelled, and then returns nil. If f fails, it
// returns that error.
func Every(ctx context.Context, interval time.Duration, f func() error) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if err := f(); err != nil {
			return err
		}
	}
}

// SignalPatience limits how long an interrupted command waits for something that cannot be
// cancelled, such as a write to a pipe that nobody reads. A second signal ends the wait.
const SignalPatience = bounds.SDKCloseTimeoutMs * time.Millisecond

// UnlessSignal runs f with a context that the first signal cancels. After a signal it waits up to
// SignalPatience for f, and returns a silent Failure with the exit code of a program that the
// signal has killed.
func UnlessSignal[T any](ctx context.Context, signals <-chan os.Signal, f func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := f(ctx)
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case s := <-signals:
		cancel()
		var r result
		select {
		case r = <-done: // at once, or as soon as the broker has reported what became of the request
		case <-signals:
		case <-time.After(SignalPatience):
		}
		return r.value, &Failure{Code: ExitSignal + job.SignalNumber(s), Silent: true}
	}
}

// untilInterrupted is like Interruptible for a command whose usual end is an interruption.
func (a *App) untilInterrupted(f func(context.Context) error) error {
	err := a.Interruptible(f)
	if f := (*Failure)(nil); errors.As(err, &f) && f.Silent {
		return nil
	}
	return err
}

// Interruptible runs f with a context that SIGINT and SIGTERM cancel. See UnlessSignal for the
// result.
func (a *App) Interruptible(f func(context.Context) error) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	_, err := UnlessSignal(a.Ctx, signals, func(ctx context.Context) (struct{}, error) { return struct{}{}, f(ctx) })
	return err
}
