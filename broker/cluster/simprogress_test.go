package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"
)

// resumeTime is how soon a healthy majority must accept a write, whatever has happened before and
// whatever is wrong with the other nodes. A leader with slow fsyncs needs several of them to take over.
const resumeTime = 15 * time.Second

// healthy reports whether a node runs without a fault of its own. A node that was wiped may have no
// vote yet. The network's lock is held.
func (w *world) healthy(n *node) (healthy bool) {
	n.disk.set(func(d *disk) { healthy = d.hung == nil && d.free == diskBytes/2 && d.syncTime == fastSync })
	return healthy && n != w.wiped && !n.host.frozen && !n.clock.stalled && w.net.rates[n.name] == 0
}

// healthyMajority returns a majority of healthy nodes with good links between them, or nil.
func (w *world) healthyMajority() []*node {
	w.net.mu.Lock()
	defer w.net.mu.Unlock()
	if w.net.clogged || w.net.filesClogged || w.net.delay != shortDelay {
		return nil
	}
	healthy := slices.DeleteFunc(w.running(), func(n *node) bool { return !w.healthy(n) })
	for set := range uint(1) << len(healthy) {
		var nodes []*node
		connected := true
		for i, n := range healthy {
			if set>>i&1 == 0 {
				continue
			}
			for _, other := range nodes {
				connected = connected && !w.net.blocked[[2]string{n.name, other.name}] && !w.net.blocked[[2]string{other.name, n.name}]
			}
			nodes = append(nodes, n)
		}
		if connected && bits.OnesCount(set) > len(w.names)/2 {
			return nodes
		}
	}
	return nil
}

// expectWrite checks that one of the nodes accepts a write in time. It keeps starting new clients, so
// that it does not measure their backoff.
func (w *world) expectWrite(limit time.Duration, nodes ...*node) {
	w.Helper()
	began := time.Now()
	ctx, finish := context.WithCancelCause(w.within(limit))
	written := errors.New("written")
	for attempt := 0; ctx.Err() == nil; attempt++ {
		n := nodes[attempt%len(nodes)]
		w.probes.Go(func() {
			c, err := w.connectWithin(ctx, "probe", n)
			if err != nil {
				return
			}
			defer c.Close()
			if c.KV().Put(ctx, keyspace, "probe", nil, nil) == nil {
				finish(written)
			}
		})
		select {
		case <-ctx.Done():
		case <-time.After(250 * time.Millisecond):
		}
	}
	if finish(nil); !errors.Is(context.Cause(ctx), written) {
		for _, n := range w.running() {
			w.Logf("%+v", n.Describe())
		}
		w.Fatalf("no write was accepted for %v", limit)
	}
	w.Logf("a write was accepted after %v", time.Since(began).Round(time.Millisecond))
}

// expectCatchUpOnce kills a follower, and writes so many megabytes. After restart has started the
// node, it must catch up on at most 1.5 times those bytes.
func (w *world) expectCatchUpOnce(behind *node, megabytes int, restart func()) {
	w.Helper()
	w.kill(behind)
	leader, missing := w.awaitLeader(), megabytes*1_000_000
	w.fillKeyspace(leader, missing)
	target := leader.Describe().Applied
	w.net.change(func() { clear(w.net.appended) })
	restart()
	for deadline := time.Now().Add(10 * time.Minute); behind.Describe().Applied < target; pass(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			w.Fatalf("the node has not caught up: %+v", behind.Describe())
		}
	}
	pass(10 * time.Second) // copies would follow the original
	var sent int
	w.net.change(func() { sent = w.net.appended[behind.name] })
	if w.Logf("%d bytes were sent for %d", sent, missing); sent < missing || sent > missing*3/2 {
		w.Fatal("catch-up was not sent once")
	}
}

// fillKeyspace writes that many bytes of values through a node.
func (w *world) fillKeyspace(through *node, size int) {
	w.Helper()
	const valueBytes = 50_000
	c := w.connect("filler", through)
	for i := range size / valueBytes {
		w.must(c.KV().Put(background, keyspace, fmt.Sprint("filler", i), make([]byte, valueBytes), nil))
	}
	w.must(c.Close())
}
