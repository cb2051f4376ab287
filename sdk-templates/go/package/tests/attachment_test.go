package tests

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const fileQueue = "queue://r/a/files"

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func TestLargestBodyPassesACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, body := t.Context(), connect(t, fitztest.Start(t)), randomBytes(fitz.DefaultBodyMax)
		_, err := c.RPC().Serve(ctx, "rpc://r/echo", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) { return r.Body, nil }, nil)
		must(t, err)
		answer, err := c.RPC().Call(ctx, "rpc://r/echo", body, nil)
		if err != nil || !bytes.Equal(answer, body) {
			t.Fatal(len(answer), err)
		}
	})
}

// A truncated gzip stream or HTTP body fails with io.ErrUnexpectedEOF, which io.ReadFull also uses for a plain end.
func TestTruncatedSourceIsNoEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		for _, size := range []int{0, 10, bounds.AttachmentBlockBytes, bounds.AttachmentBlockBytes + 10} {
			source := io.MultiReader(bytes.NewReader(make([]byte, size)), iotest.ErrReader(io.ErrUnexpectedEOF))
			_, err := c.Upload(t.Context(), fileQueue, source)
			wantCode(t, err, fitz.ErrAttachmentAborted)
			wantCode(t, err, io.ErrUnexpectedEOF)
		}
	})
}

// More copies than slots, each of which needs a download and an upload at once.
func TestTransfersThatFeedEachOtherDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, data := t.Context(), randomBytes(5*bounds.AttachmentBlockBytes)
		c := connect(t, fitztest.Start(t), fitz.WithLimits(fitz.Limits{Transfers: 1}))
		original, err := c.Upload(ctx, fileQueue, iotest.DataErrReader(bytes.NewReader(data)))
		must(t, err)
		var copies sync.WaitGroup
		for range 3 {
			r, w := io.Pipe()
			copies.Go(func() { w.CloseWithError(c.Download(ctx, original, w)) })
			copies.Go(func() {
				var got bytes.Buffer
				copied, err := c.Upload(ctx, fileQueue, r)
				if err = errors.Join(err, c.Download(ctx, copied, &got)); err != nil || !bytes.Equal(got.Bytes(), data) {
					t.Error(got.Len(), err)
				}
			})
		}
		copies.Wait()
	})
}

func TestCallFreesItsSlotOnceItsBodyIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, body := t.Context(), randomBytes(100_000)
		rpc := connect(t, fitztest.Start(t), fitz.WithLimits(fitz.Limits{Transfers: 1})).RPC()
		_, err := rpc.Serve(ctx, "rpc://r/inner", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) { return r.Body, nil }, nil)
		must(t, err)
		_, err = rpc.Serve(ctx, "rpc://r/outer", func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
			return rpc.Call(ctx, "rpc://r/inner", r.Body, nil)
		}, nil)
		must(t, err)
		if answer, err := rpc.Call(ctx, "rpc://r/outer", body, nil); err != nil || !bytes.Equal(answer, body) {
			t.Fatal(len(answer), err)
		}
	})
}

func TestReceiveReleasesWhatItCannotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fit = bounds.SDKBodyHeldBytesMax / fitz.DefaultBodyMax
		ctx, queue, body := t.Context(), connect(t, fitztest.Start(t)).Queue(), make([]byte, fitz.DefaultBodyMax)
		for i := range fit + 1 {
			if i == fit {
				body = body[:100_000]
			}
			_, err := queue.Send(ctx, fileQueue, body, nil)
			must(t, err)
		}
		for _, want := range []int{fit, 1} {
			messages, err := queue.Receive(ctx, fileQueue, &fitz.ReceiveOptions{Count: 10, Wait: time.Second})
			if err != nil || len(messages) != want || messages[0].Attempt != 1 || len(messages[want-1].Body) == 0 {
				t.Fatal(len(messages), err)
			}
		}
	})
}

func TestDrainWaitsForARunningUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		r, w := io.Pipe()
		uploaded, drained := make(chan error, 1), make(chan error, 1)
		go func() {
			_, err := c.Upload(t.Context(), fileQueue, r)
			uploaded <- err
		}()
		synctest.Wait()
		go func() { drained <- c.Drain(t.Context()) }()
		synctest.Wait()
		_, err := c.Upload(t.Context(), fileQueue, bytes.NewReader(nil))
		wantCode(t, err, fitz.ErrConnClosed)
		must(t, w.Close())
		must(t, <-uploaded)
		must(t, <-drained)
	})
}

func TestOutboxCountsWhatItAbandons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		ctx, c := t.Context(), connect(t, b)
		drained := c.Queue().Outbox(fileQueue, &fitz.OutboxOptions{Full: fitz.OutboxFullDrop, MaxMessages: 2})
		closed := c.Queue().Outbox(fileQueue, nil)
		b.Stop()
		synctest.Wait()
		for range 3 {
			_, err := drained.Put(ctx, []byte("a"))
			must(t, err)
		}
		number, err := closed.Put(ctx, []byte("b"))
		must(t, err)
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if got := drained.Drain(limited); got != (fitz.OutboxCounts{Unsent: 2, Dropped: 1}) {
			t.Errorf("%+v", got)
		}
		wantAbandoned(t, c.Close(), 1)
		wantCode(t, closed.Wait(ctx, number, fitz.LevelStored), fitz.ErrConnClosed)
		if s := c.Stats(); s.OutboxUnsent != 3 || s.OutboxDropped != 1 || s.OutboxUnknown != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestOutboxAndAttachmentsOutlastARestartOfTheKit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t, fitztest.WithPersistentData())
		ctx, c, large := t.Context(), connect(t, b), randomBytes(100_000)
		box := c.Queue().Outbox(fileQueue, nil)
		for range 2 {
			number, err := box.Put(ctx, large)
			must(t, err)
			must(t, box.Wait(ctx, number, fitz.LevelStored))
			b.Restart()
			synctest.Wait()
		}
		messages, err := c.Queue().Receive(ctx, fileQueue, &fitz.ReceiveOptions{Count: 3})
		if err != nil || len(messages) != 2 || !bytes.Equal(messages[0].Body, large) || !bytes.Equal(messages[1].Body, large) {
			t.Fatal(len(messages), err)
		}
	})
}
