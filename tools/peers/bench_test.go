package main

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestRowTimeoutExcludesBuildsAndNamesItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const build = 2 * benchTimeout
		began := time.Now()
		err := withBench(t.Context(), new(options), func(b *bench) error {
			if err := b.untimed(func() error {
				time.Sleep(build) // in virtual time
				return b.ctx.Err()
			}); err != nil {
				return err
			}
			<-b.ctx.Done()
			return errors.New("signal: killed")
		})
		if took := time.Since(began); took != build+benchTimeout {
			t.Errorf("the row ended after %v", took)
		}
		if err == nil || err.Error() != "not finished after 15m0s" {
			t.Errorf("the row ended with %v", err)
		}
	})
}
