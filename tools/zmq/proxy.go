package zmq

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// Proxy forwards messages between two sockets, in each direction that their types allow, until ctx ends or a socket
// is closed or fails with ErrAbandoned. It returns that cause, and closes neither socket. The usual pairs are ROUTER
// and DEALER, XSUB and XPUB, and PULL and PUSH. REQ and REP are not supported.
//
// It holds one message for each direction, and waits where Send waits. A message that a socket rejects is counted in
// that socket's Drops.Unforwarded, so that no peer can stop the proxy. So is the message in hand when Proxy returns.
func Proxy(ctx context.Context, front, back *Socket) error {
	a, b := front.config.Type, back.config.Type
	forth, backwards := forwardable(a, b), forwardable(b, a)
	if !forth && !backwards {
		return fmt.Errorf("%w: Proxy cannot forward between %s and %s", ErrUnsupported, a, b)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var directions sync.WaitGroup
	if forth {
		directions.Go(func() { stop(forward(ctx, front, back)) })
	}
	if backwards && front != back {
		directions.Go(func() { stop(forward(ctx, back, front)) })
	}
	// A direction that waits for one socket would not notice that the other is closed.
	select {
	case <-front.closing:
	case <-back.closing:
	case <-ctx.Done():
	}
	stop(ErrClosed)
	directions.Wait()
	return context.Cause(ctx)
}

func forwardable(from, to Type) bool {
	alternates := from == Req || from == Rep || to == Req || to == Rep
	return !alternates && from != Push && from != Pub && to != Pull && to != Sub
}

func forward(ctx context.Context, from, to *Socket) error {
	for {
		m, err := from.Recv(ctx)
		if err != nil {
			return err
		}
		if err = to.sendOwned(ctx, m); err != nil {
			to.mu.Lock()
			to.drop("Unforwarded", &to.dropped.Unforwarded, 1, err)
			to.mu.Unlock()
		}
		if errors.Is(err, ErrClosed) || errors.Is(err, ErrAbandoned) {
			return err
		}
	}
}
