package clustertest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// narrowLink limits the bandwidth from the other nodes to one node. It listens at the node's listed address.
type narrowLink struct {
	bytesPerSecond int
	passed         atomic.Int64 // bytes
	ended          atomic.Int64 // connections

	mu   sync.Mutex
	free time.Time // when the bytes so far have passed
}

// linkChunk is what one connection sends before the others get their turn.
const linkChunk = 16 << 10

// startBehindNarrowLink starts a stopped node. remove stops it again, and frees its address.
func (c *cluster) startBehindNarrowLink(n *localcluster.Node, bytesPerSecond int) (link *narrowLink, remove func()) {
	c.t.Helper()
	var listener net.Listener
	c.await(func() (err error) { // a process that is being started can hold the address for a moment
		listener, err = net.Listen("tcp", n.Address(localcluster.PortLink))
		return err
	})
	link, hidden := &narrowLink{bytesPerSecond: bytesPerSecond}, n.Address(localcluster.PortHiddenLink)
	go func() {
		for from, err := listener.Accept(); err == nil; from, err = listener.Accept() {
			go link.forward(from, hidden)
		}
	}()
	c.t.Cleanup(func() { _ = listener.Close() })
	n.Args = []string{"--cluster-listen", hidden}
	must(c.t, n.Start())
	return link, func() {
		n.Kill()
		n.Args = nil
		must(c.t, listener.Close())
	}
}

func (l *narrowLink) forward(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return // the node does not listen yet
	}
	defer l.ended.Add(1)
	defer to.Close()
	go func() {
		_, _ = io.Copy(from, to)
		_ = from.Close()
	}()
	for chunk := make([]byte, linkChunk); err == nil; {
		var size int
		if size, err = from.Read(chunk); size > 0 {
			<-time.After(l.reserve(size))
			_, err = to.Write(chunk[:size])
		}
	}
}

// reserve counts bytes, and returns when they have passed.
func (l *narrowLink) reserve(size int) time.Duration {
	l.passed.Add(int64(size))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = time.Now().Add(max(time.Until(l.free), 0) + time.Duration(size)*time.Second/time.Duration(l.bytesPerSecond))
	return time.Until(l.free)
}

func TestCatchUpOverANarrowLinkSendsLittleMoreThanIsMissing(t *testing.T) {
	t.Parallel()
	const valueBytes = 60_000
	values, bytesPerSecond := 100, 2_000_000
	if *full {
		values, bytesPerSecond = 200, 500_000
	}
	missing := int64(values * valueBytes)
	c := newCluster(t, 3)
	c.found()
	// Bytes in flight are rightly sent again after an election or a lost link, so such a round is repeated.
	c.await(func() error {
		leader := c.whole()
		before, err := leader.Status(t.Context())
		must(t, err)
		behind, other := c.Others(leader)[0], c.Others(leader)[1]
		behind.Kill()
		client, value := c.connect(leader.URL()), make([]byte, valueBytes)
		for i := range values {
			c.await(func() error { return client.KV().Put(t.Context(), markRoute, fmt.Sprint(i), value, nil) })
		}
		must(t, client.Close())

		link, remove := c.startBehindNarrowLink(behind, bytesPerSecond)
		defer remove()
		c.await(func() error { return behind.Ready(t.Context()) })
		if passed := link.passed.Load(); passed < missing {
			t.Fatalf("the node is ready after %d of %d bytes", passed, missing)
		}
		ended := link.ended.Load()
		other.Kill()
		c.mark(leader, "after") // it needs the node, and follows all that was sent before
		after, err := leader.Status(t.Context())
		must(t, err)
		passed := link.passed.Load()
		t.Logf("%d bytes were missing, and %d were sent", missing, passed)
		switch {
		case passed <= missing*3/2:
		case after.Term != before.Term || ended > 0:
			return errors.New("every catch-up was disturbed by an election or a lost link, and sent too much")
		default:
			t.Error("that is more than 1.5 times as much")
		}
		return nil
	})
}
