package cluster_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// mutedConn discards what is written while muted is set.
type mutedConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutedConn) Write(p []byte) (int, error) {
	if c.muted.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

//
func TestLargeResultSurvivesAHandoverBeforeItsCompletion(t *testing.T) {
	for name, successorHasFile := range map[string]bool{"the successor has the file": true, "only others have it": false} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) { w.completeAcrossHandover(successorHasFile) })
		})
	}
}

// completeAcrossHandover lets a worker upload its result to one leader, and complete its job at the next.
func (w *world) completeAcrossHandover(successorHasFile bool) {
	const route = "queue://test/sim/invoices"
	old, result := w.awaitLeader(), payload("invoice", 3*block+1)
	successor := w.others(old)[0]
	var muted, cutOff atomic.Bool
	var dials, runs atomic.Int32
	dial := w.dialer("worker")
	worker, err := connectBy(background, "worker", func(ctx context.Context, network, address string) (net.Conn, error) {
		if cutOff.Load() {
			return nil, net.ErrClosed
		}
		c, err := dial(ctx, network, address)
		if err == nil && dials.Add(1) == 1 { // the upload has a connection of its own
			c = mutedConn{c, &muted}
		}
		return c, err
	}, old)
	w.must(err)
	defer worker.Close()
	if !successorHasFile {
		successor.disk.set(func(d *disk) { d.free = bounds.StorageReserveBytes*3/4 - 1 }) // so that it takes no block
	}
	sent, err := worker.Queue().Send(background, route, nil, nil)
	w.must(err)
	_, err = worker.Queue().Consume(background, route, func(_ context.Context, m *fitz.QueueMessage) error {
		runs.Add(1)
		muted.Store(true)
		return m.SetResult(result)
	}, nil)
	w.must(err)
	w.await("the upload", func() bool { return len(old.disk.shelf.names()) > 0 })
	pass(time.Second)
	if has := len(successor.disk.shelf.names()) > 0; has != successorHasFile {
		w.Fatalf("whether the successor has the file is %v", has)
	}

	cutOff.Store(true)
	w.heal()
	w.handOver(successor)
	pass(bounds.AttachmentIdleMs * time.Millisecond / 3) // each follower sweeps in that time
	cutOff.Store(false)
	record, err := w.connect("reader", successor).Queue().Wait(background, route, sent, time.Minute, nil)
	w.must(err)
	if runs.Load() != 1 || !bytes.Equal(record.Result, result) {
		w.Fatalf("the handler has run %d times, and the result has %d bytes", runs.Load(), len(record.Result))
	}
}
