//go:build unix

package tests

import (
	"context"
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// awaited is a context that tells when it is first waited for. RunUntilSignal listens for signals by then.
type awaited struct {
	context.Context
	tell func()
}

func (a awaited) Done() <-chan struct{} {
	a.tell()
	return a.Context.Done()
}

// the first signal lets a job finish, and a second one releases it. On Windows, Go reports Ctrl-Break as SIGINT.
func TestSignalsDrainAndThenClose(t *testing.T) {
	for _, signals := range [][]syscall.Signal{{syscall.SIGTERM}, {syscall.SIGINT}, {syscall.SIGTERM, syscall.SIGINT}} {
		broker := fitztest.Start(t)
		c, network := connect(t, broker, discardLog, fitz.WithClock(fitztest.NewClock())), broker.Network()
		sendJobs(t, c.Queue(), 1)
		finish, listening, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
		started := make(chan struct{}, 1)
		consume(t, c, &fitz.ConsumeOptions{Concurrency: 2}, func(ctx context.Context, _ *fitz.QueueMessage) error {
			started <- struct{}{}
			select {
			case <-finish:
			case <-ctx.Done():
			}
			return nil
		})
		tell := sync.OnceFunc(func() { close(listening) })
		go func() { ended <- c.RunUntilSignal(awaited{t.Context(), tell}) }()
		<-listening
		<-started
		must(t, network.Await(t.Context(), fitztest.ToBroker, wire.TypeQueueTake, 2))
		must(t, syscall.Kill(os.Getpid(), signals[0]))
		must(t, network.Await(t.Context(), fitztest.ToBroker, wire.TypeCancel, 1)) // the drain has begun
		left := 0
		if len(signals) > 1 {
			left = 1
			must(t, syscall.Kill(os.Getpid(), signals[1]))
		} else {
			close(finish)
		}
		must(t, <-ended)
		wantJobs(t, connect(t, broker), left)
	}
}
