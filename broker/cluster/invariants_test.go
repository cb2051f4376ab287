package cluster_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// These tests check invariants of spec/invariants.yaml on a payload's longest way: the Go SDK, a follower's
// relay and the leader. In the bubble, a transfer that waits for the wrong thing runs out of time at once.

const echoRoute = "rpc://test/sim/echo/run"

// serveEcho answers each call with its attachment, block by block.
func (w *world) serveEcho(c *fitz.Client) {
	_, err := c.RPC().Serve(background, echoRoute, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		from, to := io.Pipe()
		defer from.Close()
		go func() { _ = to.CloseWithError(c.Download(ctx, *r.Attachment, to)) }()
		return nil, r.Upload(from)
	}, &fitz.ServeOptions{Attachments: true, Concurrency: 16})
	w.must(err)
}

// Invariant 2. The caller has no next block until the previous one has been to the worker and back.
func TestPayloadIsReadBeforeItIsWrittenToItsEnd(t *testing.T) {
	inCluster(t, func(w *world) {
		follower := w.others(w.awaitLeader())[0]
		w.serveEcho(w.connect("worker", follower))
		upload, source := io.Pipe()
		sink, download := io.Pipe()
		caller, ctx := w.connect("caller", follower), w.within(10*time.Second)
		context.AfterFunc(ctx, func() { _, _ = upload.CloseWithError(ctx.Err()), download.CloseWithError(ctx.Err()) })
		go func() {
			_, err := caller.RPC().Call(ctx, echoRoute, nil, &fitz.CallOptions{Upload: upload, Download: download})
			_ = download.CloseWithError(err)
		}()
		for _, name := range []string{"first", "second", "third"} {
			sent, got := payload(name, block), make([]byte, block)
			_, err := source.Write(sent)
			w.must(err)
			if _, err := io.ReadFull(sink, got); err != nil || !bytes.Equal(got, sent) {
				w.Fatalf("the %s block has not come back: %v", name, err)
			}
		}
		w.must(source.Close())
		if rest, err := io.ReadAll(sink); err != nil || len(rest) > 0 {
			w.Fatalf("the call ends with %d further bytes and %v", len(rest), err)
		}
	})
}

// stalled is a sink that takes nothing until its context ends.
type stalled struct{ ctx context.Context }

func (s stalled) Write([]byte) (int, error) {
	<-s.ctx.Done()
	return 0, s.ctx.Err()
}

// Invariant 4. One client has stalled transfers of every kind, and does everything else as fast as ever.
func TestStalledTransfersHoldUpNothingElse(t *testing.T) {
	inCluster(t, func(w *world) {
		file, c := w.putFile("key", 10*block), w.connect("client", w.others(w.awaitLeader())[0])
		w.serveEcho(c)
		lease, err := c.Lease().Acquire(background, contested, 4*time.Second, nil)
		w.must(err)

		ctx, cancel := context.WithCancel(background)
		var stalling sync.WaitGroup
		defer stalling.Wait()
		defer cancel()
		stall := func(transfer func() error) {
			stalling.Go(func() {
				if err := transfer(); ctx.Err() == nil {
					w.Errorf("a stalled transfer has ended: %v", err)
				}
			})
		}
		for range 3 {
			stall(func() error { return c.Download(ctx, file.Attachment, stalled{ctx}) })
			stall(func() error {
				_, err := c.RPC().Call(ctx, echoRoute, nil, &fitz.CallOptions{Upload: bytes.NewReader(make([]byte, 200*block)), Download: stalled{ctx}})
				return err
			})
			source, _ := w.openUpload(c)
			defer source.Close()
			_, err := source.Write(make([]byte, block))
			w.must(err)
		}
		pass(10 * time.Second)

		began := time.Now()
		w.must(lease.Extend(background, 4*time.Second))
		other := w.upload(c, payload("other", 3*block))
		var downloaded, echoed bytes.Buffer
		if err := c.Download(w.within(time.Minute), other.Attachment, &downloaded); err != nil || !bytes.Equal(downloaded.Bytes(), other.data) {
			w.Fatalf("a download waits for the stalled transfers, or differs: %d bytes, %v", downloaded.Len(), err)
		}
		_, err = c.RPC().Call(w.within(time.Minute), echoRoute, nil, &fitz.CallOptions{Upload: bytes.NewReader(other.data), Download: &echoed})
		if took := time.Since(began); err != nil || !bytes.Equal(echoed.Bytes(), other.data) || took > time.Second {
			w.Fatalf("after %v a call has %d bytes and the error %v", took, echoed.Len(), err)
		}
	})
}

// tapped is a client's connection that keeps what is sent.
type tapped struct {
	net.Conn
	mu     sync.Mutex
	sent   []byte
	closed bool
}

func (c *tapped) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.sent = append(c.sent, p...)
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *tapped) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	return c.Conn.Close()
}

// transferTypes returns the types of the attachment domain that were sent, in the order of their numbers.
func (c *tapped) transferTypes() (types []wire.MessageType, closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for rest := c.sent; len(rest) > 0; {
		size := binary.BigEndian.Uint32(rest)
		for records := rest[4:][:size]; len(records) > 0; {
			typ, header := wire.MessageType(records[0]), 1
			if typ == 0xff {
				typ, header = wire.MessageType(binary.BigEndian.Uint16(records[1:])), 3
			}
			if typ >= wire.TypeAttachmentCreate && typ <= wire.TypeAttachmentDrop {
				types = append(types, typ)
			}
			records = records[header+2+int(binary.BigEndian.Uint16(records[header:])):]
		}
		rest = rest[4+size:]
	}
	return slices.Compact(slices.Sorted(slices.Values(types))), c.closed
}

// Invariant 6.
func TestTransferIsControlledInItsOwnSessionWhichDoesNotLast(t *testing.T) {
	inCluster(t, func(w *world) {
		h, dialled := &host{network: w.net, name: "client"}, make(chan *tapped, 8)
		c, err := fitz.Connect(background, "fitz://"+clientAddress(w.others(w.awaitLeader())[0].listed),
			fitz.WithClock(trueClock{time.Now()}), fitz.WithLogger(slog.New(slog.DiscardHandler)),
			fitz.WithDialer(func(ctx context.Context, _, address string) (net.Conn, error) {
				nc, err := h.Dial(ctx, address)
				tap := &tapped{Conn: nc}
				dialled <- tap
				return tap, err
			}))
		w.must(err)
		w.clients = append(w.clients, c)
		if pass(time.Second); len(dialled) != 1 {
			w.Fatalf("without a transfer the client has %d connections", len(dialled))
		}

		w.must(w.download(c, w.upload(c, payload("file", block))))
		source, result := w.openUpload(c)
		_, err = source.Write(make([]byte, block))
		w.must(err)
		pass(time.Second)
		w.must(source.CloseWithError(io.ErrNoProgress))
		w.expectCode(<-result, fitz.CodeAttachmentAborted)
		if pass(bounds.SDKTransferIdleMs*time.Millisecond + time.Second); len(dialled) != 2 {
			w.Fatalf("the client has made %d connections", len(dialled))
		}

		if types, closed := (<-dialled).transferTypes(); len(types) > 0 || closed {
			w.Errorf("the first session has carried %v; closed: %v", types, closed)
		}
		all := []wire.MessageType{wire.TypeAttachmentCreate, wire.TypeAttachmentWrite, wire.TypeAttachmentRead, wire.TypeAttachmentDrop}
		if types, closed := (<-dialled).transferTypes(); !slices.Equal(types, all) || !closed {
			w.Errorf("the second session has carried %v; closed: %v", types, closed)
		}
	})
}
