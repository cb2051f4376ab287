package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	_ "github.com/fitzwire/fitz/generated/go/fitzquic" // for quic:// addresses
)

// Task is what a command does with a connected client. It releases whatever it holds in the broker
// before it returns.
type Task func(context.Context, *fitz.Client) error

// connected returns a function that runs a task with a client of its own.
func (a *App) connected(t Task) func(context.Context) error {
	return func(ctx context.Context) error {
		client, err := a.Connect(ctx, append([]fitz.Option{fitz.WithLogger(slog.New(a.SDKLog()))}, a.ClientOptions...)...)
		if err != nil {
			return err
		}
		defer func() { _ = client.Close() }()
		return t(ctx, client)
	}
}

// RunRead connects, runs a task with a context that an interrupt cancels, and closes the client.
func (a *App) RunRead(t Task) error { return a.Interruptible(a.connected(t)) }

// RunChange is like RunRead for a task that changes something. If the task fails and the change may
// have happened, the exit code is ExitLost.
func (a *App) RunChange(t Task) error {
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error { return ByOutcome(t(ctx, client)) })
}

// RunFollow is like RunRead for a task that prints count items. If count is 0, the task runs until
// it is interrupted, which is then a success.
func (a *App) RunFollow(count uint, t Task) error {
	if count > 0 {
		return a.RunRead(t) // fewer items than were asked for are no success
	}
	return a.untilInterrupted(a.connected(t))
}

// Connect opens a client with the global flags and further options, and checks that its session is
// in the command's tenant. The caller closes it.
func (a *App) Connect(ctx context.Context, more ...fitz.Option) (*fitz.Client, error) {
	client, err := a.dial(ctx, more...)
	if err != nil {
		return nil, err
	}
	if err := a.checkSession(ctx, client); err != nil {
		_ = client.Close() // it has sent no request
		return nil, err
	}
	return client, nil
}

// dial is like Connect, without the check of the tenant.
func (a *App) dial(ctx context.Context, more ...fitz.Option) (*fitz.Client, error) {
	options, err := a.Options()
	if err != nil {
		return nil, err
	}
	if strings.Contains(strings.ToLower(a.URL), "quic://") {
		// quic-go would warn on every run that the kernel's default UDP buffers are small.
		_ = os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true") // the name is valid
	}
	client, err := fitz.Connect(ctx, a.URL, append(options, more...)...)
	if errors.Is(err, fitz.ErrAuthRejected) && a.security.TokenFile == "" && a.Getenv(fitz.EnvToken) == "" {
		if strings.Contains(err.Error(), "no principal matches") { // the transport has proved who the client is
			return nil, fmt.Errorf("%w (add it to the broker's --principals-file)", err)
		}
		return nil, fmt.Errorf("%w (the broker requires a JWT: see --token-file)", err)
	}
	return client, err
}
