package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// work stands for a process that runs for d, unless its context kills it.
func work(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return errors.New("signal: killed")
	}
}

func TestTimeoutsOfRowsAndBuilds(t *testing.T) {
	const never = 1000 * time.Hour
	for name, c := range map[string]struct {
		build, want time.Duration
		failure     string
	}{
		"long builds leave the row its own time": {2 * benchTimeout, 5 * benchTimeout, "not finished after 15m0s"},
		"a build hangs":                          {never, time.Minute + buildTimeout, "a build has not finished after 1h0m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				err := withBench(t.Context(), new(options), func(b *bench) error {
					for range 2 {
						if err := work(b.ctx, time.Minute); err != nil {
							return err
						}
						if err := b.build(func(ctx context.Context) error { return work(ctx, c.build) }); err != nil {
							return err
						}
					}
					return work(b.ctx, never)
				})
				if took := time.Since(began); took != c.want {
					t.Errorf("the row ended after %v, want %v", took, c.want)
				}
				if err == nil || err.Error() != c.failure {
					t.Errorf("the row ended with %v, want %s", err, c.failure)
				}
			})
		})
	}
}
