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

// The job's handler goes on after the crash, so a second run would overlap it and the jobs behind it.
func TestGroupWaitsForTheHandlerOfACrashedBroker(t *testing.T) {
	const ordered, plain = "queue://acme/crash/ordered", "queue://acme/crash/plain"
	r := newRig(t, 1)
	producer := r.connect(r.url("quic", r.startSingle()))
	queues := producer.Queue()
	for route, group := range map[string]string{ordered: "a", plain: ""} {
		_, err := queues.Send(r.ctx, route, nil, &fitz.SendOptions{Group: group})
		r.must(err)
	}
	r.must(producer.Close())
	r.must(r.Nodes[0].Stop(r.ctx))

	info, err := r.connect(r.url("fitzs", r.startSingle())).Queue().Info(r.ctx, ordered, nil)
	if r.must(err); info.Gate != fitz.QueueGateOpen {
		t.Errorf("after a shutdown %s has the gate %q", ordered, info.Gate)
	}
	r.Nodes[0].Kill()

	queues = r.connect(r.url("fitzs", r.startSingle())).Queue()
	for route, want := range map[string]bool{ordered: true, plain: false} {
		info, err := queues.Info(r.ctx, route, nil)
		if r.must(err); (info.Gate == fitz.QueueGateFailover) != want {
			t.Errorf("after a crash %s has the gate %q", route, info.Gate)
		}
	}
}
