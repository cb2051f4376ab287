// Package tests shows that the generated Go SDK works, against the broker in memory of fitztest and against peers whose answers a test writes.
package tests

import (
	"errors"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const route = "lease://r/a/k"

// place is where a client connects to: a broker or a peer.
type place interface {
	URL() string
	Options() []fitz.Option
}

// connect opens a client of the test. Its delays are three quarters of the nominal ones.
func connect(t testing.TB, at place, more ...fitz.Option) *fitz.Client {
	t.Helper()
	options := append(at.Options(), fitz.WithRandom(func() float64 { return 0.5 }))
	c, err := fitz.Connect(t.Context(), at.URL(), append(options, more...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return c
}

func acquire(t testing.TB, c *fitz.Client, route string, ttl time.Duration) *fitz.Lease {
	t.Helper()
	lease, err := c.Lease().Acquire(t.Context(), route, ttl, nil)
	if err != nil {
		t.Fatal(err)
	}
	return lease
}

func wantCode(t testing.TB, err error, sentinel error) {
	t.Helper()
	if !errors.Is(err, sentinel) {
		t.Fatalf("%v, want %v", err, sentinel)
	}
}

// ignore returns the error of a call, without its result.
func ignore(_ any, err error) error { return err }
