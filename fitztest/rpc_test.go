package fitztest_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const service = "rpc://acme/service"

// serving returns a caller for a worker that runs one handler at a time.
func serving(t *testing.T, handler fitz.RPCHandler) *fitz.RPCClient {
	b := fitztest.Start(t, fitztest.WithLimits(func(l *bounds.Limits) { l.SessionRPCBytesMax = 2 * bounds.SDKAnswerBytesMax }))
	if _, err := b.Holder().RPC().Serve(t.Context(), service, handler, &fitz.ServeOptions{Concurrency: 1}); err != nil {
		t.Fatal(err)
	}
	return b.Holder().RPC()
}

// P-42, with frames that are sent side by side.
func TestAnswersAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, frames = 1<<16 - bounds.SDKFrameOverhead, bounds.SDKAnswerBytesMax >> 16
		c := serving(t, func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
			var senders sync.WaitGroup
			for range frames - 1 {
				senders.Go(func() { _ = r.Send(make([]byte, size)) })
			}
			senders.Wait()
			return make([]byte, size+len(r.Body)), nil
		})
		if answer, err := c.Call(t.Context(), service, nil, nil); err != nil || len(answer) != size*frames {
			t.Errorf("%d bytes, %v", len(answer), err)
		}
		if _, err := c.Call(t.Context(), service, []byte{1}, nil); !isCode(err, fitz.CodeRequestOverload) || fitz.OutcomeOf(err) != fitz.OutcomeUnknown {
			t.Errorf("one byte more: %v", err)
		}
	})
}

// P-41, P-45: the deadline of a context is the budget, and a cancelled handler keeps its place until it ends, however it does.
func TestHandlerThatEndsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serving(t, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
			if r.Budget == 20*time.Second {
				<-ctx.Done()
				time.Sleep(time.Second)
				runtime.Goexit()
			}
			return nil, nil
		})
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second-time.Microsecond)
		defer cancel()
		if _, err := c.Call(ctx, service, nil, nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if _, err := c.Call(t.Context(), service, nil, nil); err != nil || time.Since(start).Round(time.Second) != 21*time.Second {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

func TestLeavingAStreamEndsItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error)
		c := serving(t, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
			_ = r.Send(nil)
			<-ctx.Done()
			ended <- r.Send(nil)
			return nil, nil
		})
		start := time.Now()
		for range c.Stream(t.Context(), service, nil, nil) {
			break
		}
		if err := <-ended; !errors.Is(err, context.Canceled) || time.Since(start) > 0 {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

// P-32: the call that waits behind a handler which ignores its cancellation is served when that has ended.
func TestStuckHandlerFailsNoOtherCall(t *testing.T) {
	const grace = bounds.RPCCancelGraceMs * time.Millisecond
	for stuck, served := range map[time.Duration]time.Duration{grace + 3*time.Second: grace + 3*time.Second, 50 * time.Second: 50 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := serving(t, func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
				time.Sleep(time.Duration(len(r.Body)) * stuck)
				return nil, nil
			})
			start := time.Now()
			_, _ = c.Call(t.Context(), service, []byte{1}, &fitz.CallOptions{Timeout: time.Millisecond})
			if _, err := c.Call(t.Context(), service, nil, &fitz.CallOptions{Timeout: time.Minute}); err != nil || time.Since(start).Round(time.Second) != served {
				t.Errorf("after %v: %v", time.Since(start), err)
			}
			time.Sleep(stuck)
		})
	}
}

// N-12: those that wait for the window get it in their order.
func TestWindowIsFirstInFirstOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const senders = 40
		b := fitztest.Start(t)
		c := b.Connect()
		sub, err := b.Holder().Notice().Subscribe(t.Context(), "notice://a", nil)
		if err != nil {
			t.Fatal(err)
		}
		barriers := b.Network().Hold(once(toClient(wire.TypeNoticeUnsubscribe)))
		for i := range senders {
			go func() { _ = c.Notice().Publish(t.Context(), "notice://a", make([]byte, 60_000+i)) }()
			synctest.Wait()
		}
		barriers.Release()
		for i := range senders {
			if n, err := sub.Next(t.Context()); err != nil || len(n.Body) != 60_000+i {
				t.Fatalf("notice %d has %d bytes, %v", i, len(n.Body), err)
			}
		}
	})
}

func TestHandlerClosesItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, closed := fitztest.Start(t).Connect(), make(chan error)
		_, err := c.RPC().Serve(t.Context(), service, func(context.Context, *fitz.RPCRequest) ([]byte, error) {
			closed <- c.Close()
			return nil, nil
		}, nil)
		if _, lost := c.RPC().Call(t.Context(), service, nil, nil); err != nil || lost == nil || <-closed != nil {
			t.Errorf("the client is %s; %v, %v", c.Status().State, err, lost)
		}
	})
}
