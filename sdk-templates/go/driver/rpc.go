package driver

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func bytesOf(body []byte) result { return result{"bytes": hex.EncodeToString(body)} }

func (a *args) calling() *fitz.CallOptions {
	return &fitz.CallOptions{Timeout: a.TimeoutMs.duration(), Headers: (*fitz.Headers)(&a.Headers)}
}

func callWorker(ctx context.Context, c *call, x *fitz.Client) (_ result, err error) {
	o := c.Args.calling()
	if c.Args.Source != "" {
		if o.Upload, err = c.reader(ctx); err != nil {
			return nil, err
		}
	}
	var downloaded bytes.Buffer
	if c.Args.Download {
		o.Download = &downloaded
	}
	answer, err := x.RPC().Call(ctx, c.Args.Route, c.Args.Bytes, o)
	out := bytesOf(answer)
	if c.Args.Download {
		out["downloaded"] = hex.EncodeToString(downloaded.Bytes())
	}
	return out, err
}

func streamAnswer(_ context.Context, c *call, x *fitz.Client) (result, error) {
	readSubscription(c, func(ctx context.Context) iter.Seq2[[]byte, error] {
		return x.RPC().Stream(ctx, c.Args.Route, c.Args.Bytes, c.Args.calling())
	}, bytesOf)
	return nil, nil
}

// worker is one whose handlers do what the runner asks for.
type worker struct {
	*fitz.RPCWorker
	count    atomic.Uint64
	handlers sync.Map // *handler by its number
}

type handler struct {
	request *fitz.RPCRequest
	end     chan *args
}

func serve(ctx context.Context, c *call, x *fitz.Client) (_ result, err error) {
	w := &worker{}
	w.RPCWorker, err = x.RPC().Serve(ctx, c.Args.Selector, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		id, h := w.count.Add(1), &handler{r, make(chan *args, 1)}
		w.handlers.Store(id, h)
		defer w.handlers.Delete(id)
		event := result{"request": id, "route": r.Route, "bytes": hex.EncodeToString(r.Body), "headers": shownHeaders(r.Headers)}
		if r.Budget > 0 {
			event["budget_ms"] = r.Budget.Milliseconds()
		}
		c.emit(c.As, "rpc.request", attached(event, r.Attachment))
		select {
		case a := <-h.end:
			return a.ending()
		case <-ctx.Done():
			c.emit(c.As, "rpc.cancelled", result{"request": id})
			return nil, ctx.Err()
		}
	}, c.options.(*fitz.ServeOptions))
	if err == nil {
		c.keep(w)
	}
	return nil, err
}

func (a *args) ending() ([]byte, error) {
	switch {
	case a.Crash:
		panic("as the runner asked")
	case a.Fail != "":
		return nil, errors.New(a.Fail)
	}
	return a.Bytes, nil
}

// handling is a command for one handler of a worker.
func handling(do func(*handler, context.Context, *call) error) func(context.Context, *call, *worker) (result, error) {
	return func(ctx context.Context, c *call, w *worker) (result, error) {
		h, ok := w.handlers.Load(c.Args.Request)
		if !ok {
			return nil, mistake("no such handler runs: %d", c.Args.Request)
		}
		return nil, do(h.(*handler), ctx, c)
	}
}

func (h *handler) send(_ context.Context, c *call) error { return h.request.Send(c.Args.Bytes) }

func (h *handler) upload(ctx context.Context, c *call) error {
	from, err := c.reader(ctx)
	if err != nil {
		return err
	}
	return h.request.Upload(from)
}

func (h *handler) finish(_ context.Context, c *call) error {
	h.end <- &c.Args
	return nil
}
