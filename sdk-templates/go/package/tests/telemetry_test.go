package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// a failing handler is one line in the configured log, or in the default log unless a hook takes the event.
func TestFailingHandlerIsLogged(t *testing.T) {
	var standard, own bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&standard) // where slog.Default writes
	failure := func() error { return errors.New("no stock\nERROR forged") }
	const logged = `route=` + jobs + ` error="no stock\nERROR forged" id=1 attempt=1`
	for name, c := range map[string]struct {
		options       []fitz.Option
		fail          func() error
		standard, own string
	}{
		"no setup": {fail: failure, standard: logged},
		"panic":    {fail: func() error { panic("boom") }, standard: "telemetry_test.go"},
		"logger":   {[]fitz.Option{fitz.WithLogger(slog.New(slog.NewTextHandler(&own, nil)))}, failure, "", logged},
		"hook":     {[]fitz.Option{fitz.WithHooks(fitz.Hooks{Event: func(fitz.Event) {}})}, failure, "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := connect(t, fitztest.Start(t), c.options...)
			sendJobs(t, client.Queue(), 1)
			consume(t, client, nil, func(context.Context, *fitz.QueueMessage) error { return c.fail() })
			synctest.Wait()
		})
		for out, want := range map[*bytes.Buffer]string{&standard: c.standard, &own: c.own} {
			if got := out.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != min(len(want), 1) {
				t.Errorf("%s: logged %q, want %q", name, got, want)
			}
			out.Reset()
		}
	}
}

// the context of a send's span reaches the handler, unless the caller set the header or there is no room for it.
func TestTraceContextReachesTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type span struct{}
		c := connect(t, fitztest.Start(t), fitz.WithHooks(fitz.Hooks{
			Begin: func(ctx context.Context, op fitz.Operation) (context.Context, func(error)) {
				return context.WithValue(ctx, span{}, op.Name), func(error) {}
			},
			Inject: func(ctx context.Context, headers map[string]string) {
				headers["traceparent"] = ctx.Value(span{}).(string)
			},
			Extract: func(ctx context.Context, headers map[string]string) context.Context {
				return context.WithValue(ctx, span{}, headers["traceparent"])
			},
		}))
		parents := make(chan any)
		consume(t, c, nil, func(ctx context.Context, _ *fitz.QueueMessage) error {
			parents <- ctx.Value(span{})
			return nil
		})
		expect := func(err error, want string) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			if got := <-parents; got != want {
				t.Errorf("the handler's parent is %q, want %q", got, want)
			}
		}
		headers := fitz.Headers{"locale": "de"}
		_, err := c.Queue().Send(t.Context(), jobs, nil, &fitz.SendOptions{Headers: &headers})
		expect(err, fitz.OpQueueSend)
		if !maps.Equal(headers, fitz.Headers{"locale": "de"}) {
			t.Errorf("the caller's headers became %v", headers)
		}
		_, err = c.Queue().SendMany(t.Context(), jobs, []fitz.QueueEntry{{}, {Headers: fitz.Headers{"traceparent": "own"}}}, nil)
		expect(err, fitz.OpQueueSendMany)
		expect(nil, "own")
		_, err = c.Queue().Send(t.Context(), jobs, make([]byte, bounds.QueueBodyMax-len(jobs)), nil)
		expect(err, fitz.OpQueueSend) // its body makes room
		clear(headers)
		for n := range bounds.QueueHeadersMax {
			headers[strconv.Itoa(n)] = ""
		}
		_, err = c.Queue().Send(t.Context(), jobs, nil, &fitz.SendOptions{Headers: &headers})
		expect(err, "")
	})
}

// S-66, P-47: a trace passes through calls and records. It gives a call no budget, and yields where there is no room.
func TestTraceContextPassesThroughCallsAndRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type span struct{}
		c := connect(t, fitztest.Start(t), fitz.WithHooks(fitz.Hooks{
			Inject: func(_ context.Context, headers map[string]string) { headers["traceparent"] = "parent" },
			Extract: func(ctx context.Context, headers map[string]string) context.Context {
				return context.WithValue(ctx, span{}, headers["traceparent"])
			},
		}))
		_, err := c.RPC().Serve(t.Context(), "rpc://r/a", func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
			return fmt.Append(nil, ctx.Value(span{}), ",", r.Budget), nil
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		own := func(count int) fitz.Headers {
			headers := fitz.Headers{}
			for n := range count {
				headers[strconv.Itoa(n)] = ""
			}
			return headers
		}
		for count, want := range map[int]string{0: "parent,0s", bounds.RPCHeadersMax: ",0s"} {
			headers, got := own(count), ""
			for frame, err := range c.RPC().Stream(t.Context(), "rpc://r/a", nil, &fitz.CallOptions{Headers: &headers}) {
				if err != nil {
					t.Fatal(err)
				}
				got += string(frame)
			}
			if got != want {
				t.Errorf("with %d headers the handler saw %q, want %q", count, got, want)
			}
		}

		entries := make([]fitz.StreamEntry, 4) // the third makes them need an append session
		entries[1].Headers = own(bounds.StreamHeadersMax)
		entries[2].Metadata = make([]byte, bounds.StreamRecordBytesMax-len(events)-32)
		if _, err := c.Stream().Append(t.Context(), events, nil, entries...); err != nil {
			t.Fatal(err)
		}
		var untraced []uint64
		for record, err := range c.Stream().Read(events, nil).All(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			if record.Headers["traceparent"] != "parent" {
				untraced = append(untraced, record.Offset)
			}
		}
		if !slices.Equal(untraced, []uint64{1, 2}) {
			t.Errorf("the records %v have no trace", untraced)
		}
		body := make([]byte, bounds.StreamBatchBytesMax/bounds.StreamBatchEventsMax-len(events))
		fullest := slices.Repeat([]fitz.StreamEntry{{Body: body}}, bounds.StreamBatchEventsMax)
		if _, err := c.Stream().Append(t.Context(), events, nil, fullest...); err != nil {
			t.Errorf("the trace made a commit too large: %v", err)
		}
	})
}

// P-47: a trace yields where the broker's frame_recv_max leaves it no room.
func TestTraceContextYieldsToASmallFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t, fitztest.WithLimits(func(l *bounds.Limits) { l.FrameRecvMax = 8192 }))
		c := connect(t, broker, fitz.WithHooks(fitz.Hooks{
			Inject: func(_ context.Context, headers map[string]string) { headers["baggage"] = strings.Repeat("b", 500) },
		}))
		_, err := c.RPC().Serve(t.Context(), "rpc://r/a", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
			return fmt.Append(nil, len(r.Headers)), nil
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for size, want := range map[int]string{7000: "1", 8000: "0"} {
			if got, err := c.RPC().Call(t.Context(), "rpc://r/a", make([]byte, size), nil); err != nil || string(got) != want {
				t.Errorf("a call of %d bytes had %s headers, want %s: %v", size, got, want, err)
			}
		}
	})
}
