package tests

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stoppingBroker returns a client, and a function that sends it GOAWAY and returns how long it stays in its session.
func stoppingBroker(t *testing.T) (c *fitz.Client, stop func() time.Duration) {
	s := fitztest.NewPeer(t, fitztest.Script{Answer: (&registry{}).handle})
	c = connect(t, s)
	return c, func() time.Duration {
		synctest.Wait()
		began := time.Now()
		s.Last().Push(wire.TypeGoaway, &wire.Goaway{GraceMs: 25_000, Code: wire.CodeGoawayShutdown})
		for status := range c.StatusChanges(t.Context()) {
			if status.State == fitz.ConnReconnecting {
				break
			}
		}
		return time.Since(began)
	}
}

// L-109
func TestGoawayWaitsForTheReleaseOfAWatchedLease(t *testing.T) {
	for cleanup, want := range map[time.Duration]time.Duration{3 * time.Second: 3 * time.Second, time.Minute: 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c, stop := stoppingBroker(t)
			lease, unwatched := acquire(t, c, route, time.Hour), acquire(t, c, route+"-unwatched", time.Hour)
			released := make(chan error)
			go func() {
				<-lease.Done()
				time.Sleep(cleanup)
				released <- lease.Release(t.Context())
			}()
			if stayed := stop(); stayed != want {
				t.Errorf("the client has stayed for %v, want %v", stayed, want)
			}
			if err := <-released; err != nil {
				t.Error(err)
			}
			wantCode(t, unwatched.Err(), fitz.ErrLeaseLost)
		})
	}
}

// L-109: the next session waits for the work, so the work must not wait for that session.
func TestAcquireOfCancelledWorkFailsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, stop := stoppingBroker(t)
		inner := make(chan error, 1)
		go c.Lease().Run(t.Context(), route, time.Hour, nil, func(ctx context.Context, _ *fitz.Lease) error {
			<-ctx.Done()
			_, err := c.Lease().Acquire(context.WithoutCancel(ctx), route+"-inner", time.Hour, nil)
			inner <- err
			return nil
		})
		if stayed := stop(); stayed != 0 {
			t.Errorf("the client has stayed for %v", stayed)
		}
		if err := <-inner; !errors.Is(err, fitz.ErrConnGoaway) {
			t.Errorf("the inner acquire has returned %v", err)
		}
	})
}
