package fitz

import (
	"context"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// acquireMany acquires n routes for a minute each.
func acquireMany(t *testing.T, c *Client, n int) []*Lease {
	leases := make([]*Lease, n)
	for i := range leases {
		var err error
		if leases[i], err = c.Lease().Acquire(t.Context(), "lease://a/b/"+strconv.Itoa(i), time.Minute, nil); err != nil {
			t.Fatal(err)
		}
	}
	return leases
}

func TestLeaseHasNoGoroutineBetweenRenewals(t *testing.T) {
	const count = 100
	inBubble(t, func(t *testing.T, _ *fitztest.Broker, c *Client) {
		before := runtime.NumGoroutine()
		leases := acquireMany(t, c, count)
		<-time.After(2 * time.Minute)
		synctest.Wait()
		if more := runtime.NumGoroutine() - before; more > count/2 {
			t.Errorf("%d goroutines for %d leases", more, count)
		}
		for _, l := range leases {
			if err := l.Err(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// The first renewal waits for its turn, and so sets no timer itself. The loss is signalled all the same (L-96).
func TestLeaseIsLostAtItsDeadlineWhileItsRenewalWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *fitztest.Broker, c *Client) {
		began := time.Now()
		l := acquireMany(t, c, 1)[0]
		l.turn <- struct{}{}
		select {
		case <-l.Done():
		case <-time.After(time.Minute):
		}
		if took := time.Since(began); took != expiry(0, time.Minute) {
			t.Errorf("lost after %v", took)
		}
	})
}

// With one slot, the first release is sent by its caller and the second has to wait. Both continue without their
// callers, and keep their keys until they are answered (L-99).
func TestReleaseContinuesAfterItsCallerIsCancelled(t *testing.T) {
	inBubble(t, func(t *testing.T, b *fitztest.Broker, c *Client) {
		leases := acquireMany(t, c, 2)
		replies := b.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseRelease})
		for _, l := range leases {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := l.Release(ctx); err != context.DeadlineExceeded {
				t.Errorf("Release: %v", err)
			}
			cancel()
			if _, ok, err := c.Lease().TryAcquire(t.Context(), l.Route(), time.Minute, nil); ok || err != nil {
				t.Errorf("before the reply: %v, %v", ok, err)
			}
		}
		replies.Remove()
		synctest.Wait()
		if left := b.Held("lease://a/b/*"); len(left) != 0 {
			t.Errorf("left in the broker: %+v", left)
		}
		for _, l := range leases {
			if _, ok, err := c.Lease().TryAcquire(t.Context(), l.Route(), time.Minute, nil); !ok {
				t.Errorf("after the reply: %v", err)
			}
		}
	}, WithLimits(Limits{InFlight: 1}))
}

func TestUnansweredReleaseFailsAtTheEarlierTimeout(t *testing.T) {
	for _, requestTimeout := range []time.Duration{time.Second, time.Minute} {
		failed := make(chan struct{}, 1)
		hooks := Hooks{Event: func(e Event) {
			if e.Name == sdk.EventLeaseReleaseFailed {
				notify(failed)
			}
		}}
		inBubble(t, func(t *testing.T, b *fitztest.Broker, c *Client) {
			l := acquireMany(t, c, 1)[0]
			defer b.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseRelease}).Remove()
			began := time.Now()
			err := l.Release(t.Context())
			if CodeOf(err) != sdk.CodeRequestTimeout || OutcomeOf(err) != sdk.OutcomeUnknown {
				t.Errorf("Release: %v", err)
			}
			if took := time.Since(began); took != min(requestTimeout, sdk.DefaultReleaseTimeout) {
				t.Errorf("Release took %v with a request timeout of %v", took, requestTimeout)
			}
			synctest.Wait()
			if len(failed) == 0 {
				t.Error("the failure was not reported")
			}
		}, WithLimits(Limits{RequestTimeout: requestTimeout}), WithHooks(hooks))
	}
}
