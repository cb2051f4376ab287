//go:build unix

package main

import (
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// scenario is one thing that goes wrong.
type scenario struct {
	name      string
	fault     func(context.Context, *fleet) error // returns when it is over; nil: nothing does
	early     bool                                // it comes while clients connect, not when all are ready
	keys      bool                                // the broker verifies tokens with a key set, not with a secret
	unreadLog bool                                // the reader of the broker's log ends with the first line
}

var scenarios = []scenario{
	{name: "calm"},
	{name: "log", unreadLog: true},
	{name: "pause", fault: pause, early: true},
	{name: "kill-1s", fault: kill(time.Second)},
	{name: "kill-5s", fault: kill(5 * time.Second)},
	{name: "kill-40s", fault: kill(40 * time.Second)},
	{name: "secret", fault: newSecret},
	{name: "keys", fault: newKeys, keys: true},
	{name: "clock", fault: clockAhead},
	{name: "hole", fault: hole},
	{name: "hole-kill", fault: holeAndKill},
}

// kill ends the broker and starts it again after that time.
func kill(down time.Duration) func(context.Context, *fleet) error {
	return func(ctx context.Context, f *fleet) error { return f.restart(ctx, down) }
}

// pause stops the broker while clients connect.
func pause(ctx context.Context, f *fleet) error {
	f.await(ctx, patience, func() bool { return f.ready() > 0 })
	if err := f.broker.Pause(); err != nil {
		return err
	}
	f.pass(ctx, 1500*time.Millisecond)
	f.calm = now()
	return f.broker.Continue()
}

// Times of the scenarios about tokens.
const (
	down    = time.Second     // of the broker, after which every client shows its token again
	refused = 2 * time.Second // from then on
)

// newSecret gives the broker another secret, and the clients a token for it only later.
func newSecret(ctx context.Context, f *fleet) error {
	return f.rotate(ctx, f.issuer.publish, func() error { return f.issuer.newToken(time.Time{}) })
}

// newKeys gives the clients a token of another key, and the broker that key only later.
func newKeys(ctx context.Context, f *fleet) error {
	return f.rotate(ctx, func() error { return f.issuer.newToken(time.Time{}) }, f.issuer.publish)
}

// rotate makes another secret or key, which one side gets before the clients connect again, and the other side later.
func (f *fleet) rotate(ctx context.Context, early, late func() error) error {
	if err := errors.Join(f.issuer.renew(), early(), f.restart(ctx, down)); err != nil {
		return err
	}
	f.pass(ctx, refused)
	f.calm = now()
	return late()
}

// clockAhead gives the clients a token of an issuer whose clock is 2 s further ahead than the broker allows.
func clockAhead(ctx context.Context, f *fleet) error {
	if err := f.issuer.newToken(time.Now().Add(down + refused + bounds.TokenNbfLeewayMs*time.Millisecond)); err != nil {
		return err
	}
	return f.restart(ctx, down)
}

// hole makes the connections of one worker a black hole: they stay open, and nothing comes through.
func hole(_ context.Context, f *fleet) error {
	f.blackHole()
	return nil
}

// holeAndKill restarts the broker besides: holders that are cut off know nothing of it.
func holeAndKill(ctx context.Context, f *fleet) error {
	if err := hole(ctx, f); err != nil {
		return err
	}
	return f.restart(ctx, down)
}
