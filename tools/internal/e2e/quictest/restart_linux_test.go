package quictest

import (
	"context"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// L-03. Nothing tells a QUIC client that the broker was killed, so it trusts its lease until its heartbeat times out
// after 25 s. The SDK retries an acquire that is withheld.
func TestLeaseIsWithheldAfterACrashButNotAfterAShutdown(t *testing.T) {
	r := newRig(t, 1)
	n := r.Nodes[0]
	startAndAcquire := func(scheme string, patience time.Duration) (*fitz.Client, error) {
		c := r.connect(r.url(scheme, r.startSingle()))
		ctx, cancel := context.WithTimeout(r.ctx, patience)
		defer cancel()
		_, err := c.Lease().Acquire(ctx, "lease://acme/crash/a", time.Hour, nil)
		return c, err
	}
	holder, err := startAndAcquire("quic", time.Minute)
	r.must(err)
	r.must(holder.Close())
	r.must(n.Stop(r.ctx))

	if holder, err = startAndAcquire("quic", 15*time.Second); err != nil {
		t.Fatalf("after a shutdown: %v", err)
	}
	r.must(holder.KV().Put(r.ctx, "kv://acme/crash/a", "key", nil, nil)) // its fsync follows that of the horizon
	n.Kill()

	if _, err = startAndAcquire("fitzs", time.Second); err == nil {
		t.Fatal("after a crash the lease has two holders")
	}
}
