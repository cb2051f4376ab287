//go:build unix

// Package kindtest tests a kind without a runner, and measures its speed with one.
package kindtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// patience ends a test that would otherwise hang.
const patience = 2 * time.Minute

// Context returns the context for a test's calls.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// Check ends the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Fails checks that err contains want, and is no rejection of a message.
func Fails(t testing.TB, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, kind.ErrRejected) {
		t.Errorf("got the error %v, want one with %q that is no rejection", err, want)
	}
}

// Rejects checks that err makes a message a dead letter, and contains want.
func Rejects(t testing.TB, err error, want string) {
	t.Helper()
	if !errors.Is(err, kind.ErrRejected) || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want a rejection with %q", err, want)
	}
}

// Write creates a file in a directory, and returns its path.
func Write(t testing.TB, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	Check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// Direct opens the sources and sinks of a kind. Settings are YAML, such as "stream: s, field: f".
type Direct struct {
	Kind     kind.Kind
	Endpoint string
	Envelope bool
	Tenant   string // the identity of a source that is kind.Positioned; by default "tenant"
}

// MessageBytes is the limit on the messages of a Direct.
const MessageBytes = 64 << 10

func (d Direct) read(t testing.TB, settings string, read func(*fields.Map, kind.Options)) (*kind.Endpoint, error) {
	f, err := fields.Parse([]byte("{"+settings+"}"), "")
	if err != nil {
		return nil, err
	}
	read(f, kind.Options{Name: "c", InFlight: 16, MessageBytes: MessageBytes, Envelope: d.Envelope})
	if err := f.Err(); err != nil {
		return nil, err
	}
	file := fmt.Sprintf("endpoints: {e: {kind: %s, queues: %q, %s}}", d.Kind.Name, connecttest.Queue, d.Endpoint)
	runner, err := config.ReadRunner(connecttest.File(t, file), []kind.Kind{d.Kind})
	if err != nil {
		return nil, err
	}
	return &runner.Endpoints["e"].Endpoint, nil
}

// closingSource and closingSink can be closed by a test, and again at its end.
type (
	closingSource struct {
		kind.Source
		close func() error
	}
	closingSink struct {
		kind.Sink
		close func() error
	}
)

func (c closingSource) Close() error { return c.close() }
func (c closingSink) Close() error   { return c.close() }

// OpenSource opens a source, which is closed at the end of the test.
func (d Direct) OpenSource(t testing.TB, settings string) (kind.Source, error) {
	var spec kind.SourceSpec
	e, err := d.read(t, settings, func(f *fields.Map, o kind.Options) { spec = d.Kind.Source(f, o) })
	if err != nil {
		return nil, err
	}
	if positioned, ok := spec.(kind.Positioned); ok {
		spec = positioned.For(cmp.Or(d.Tenant, "tenant"))
	}
	ctx, cancel := context.WithCancel(Context(t))
	defer cancel()
	source, err := spec.Open(ctx, e)
	if err != nil {
		return nil, err
	}
	source = closingSource{source, sync.OnceValue(source.Close)}
	t.Cleanup(func() { source.Close() })
	return source, nil
}

// OpenSink opens a sink, which is closed at the end of the test.
func (d Direct) OpenSink(t testing.TB, settings string) (kind.Sink, error) {
	var spec kind.SinkSpec
	e, err := d.read(t, settings, func(f *fields.Map, o kind.Options) { spec = d.Kind.Sink(f, o) })
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(Context(t))
	defer cancel()
	sink, err := spec.Open(ctx, e)
	if err != nil {
		return nil, err
	}
	sink = closingSink{sink, sync.OnceValue(sink.Close)}
	t.Cleanup(func() { sink.Close() })
	return sink, nil
}

// Source is OpenSource for a source that must open.
func (d Direct) Source(t testing.TB, settings string) kind.Source {
	t.Helper()
	source, err := d.OpenSource(t, settings)
	Check(t, err)
	return source
}

// Sink is OpenSink for a sink that must open.
func (d Direct) Sink(t testing.TB, settings string) kind.Sink {
	t.Helper()
	sink, err := d.OpenSink(t, settings)
	Check(t, err)
	return sink
}

// SourceFails checks that a source does not open, with an error that contains want.
func (d Direct) SourceFails(t testing.TB, settings, want string) {
	t.Helper()
	_, err := d.OpenSource(t, settings)
	Fails(t, err, want)
}

// SinkFails checks that a sink does not open, with an error that contains want.
func (d Direct) SinkFails(t testing.TB, settings, want string) {
	t.Helper()
	_, err := d.OpenSink(t, settings)
	Fails(t, err, want)
}

// Receive returns the next n messages of a source.
func Receive(t testing.TB, source kind.Source, n int) (all []kind.Message) {
	t.Helper()
	for ctx := Context(t); len(all) < n; {
		batch, err := source.Receive(ctx, n-len(all))
		Check(t, err)
		if len(batch) == 0 || len(all)+len(batch) > n {
			t.Fatalf("Receive returned %d messages with a limit of %d", len(batch), n-len(all))
		}
		all = append(all, batch...)
	}
	return all
}

// Expect receives messages with these bodies, in this order.
func Expect(t testing.TB, source kind.Source, bodies ...string) []kind.Message {
	t.Helper()
	all := Receive(t, source, len(bodies))
	var got []string
	for _, m := range all {
		Check(t, m.Problem)
		got = append(got, string(m.Body))
	}
	if !slices.Equal(got, bodies) {
		t.Fatalf("received %.100q, want %.100q", got, bodies)
	}
	return all
}

// Ends checks that a source's next Receive fails, before the test's patience ends.
func Ends(t testing.TB, source kind.Source) {
	t.Helper()
	ctx := Context(t)
	if batch, err := source.Receive(ctx, 1); err == nil || ctx.Err() != nil {
		t.Fatalf("Receive returned %d messages and %v, want the end of the connection", len(batch), err)
	}
}

// Eventually repeats a call until it succeeds, for a server that has no event for a change.
func Eventually(t testing.TB, call func(context.Context) error) {
	t.Helper()
	ctx := Context(t)
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for err := call(ctx); err != nil; err = call(ctx) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			t.Fatal(err)
		}
	}
}

// AwaitLag waits until a source reports this lag.
func AwaitLag(t testing.TB, source kind.Source, want int64) {
	t.Helper()
	Eventually(t, func(ctx context.Context) error {
		lag, err := source.Lag(ctx)
		Check(t, err)
		if lag != want {
			return fmt.Errorf("the lag is %d, want %d", lag, want)
		}
		return nil
	})
}

// Send sends messages with these bodies, one after the other. Each body is also its message's id.
func Send(t testing.TB, sink kind.Sink, bodies ...string) {
	t.Helper()
	for _, body := range bodies {
		Check(t, sink.Send(Context(t), kind.Message{ID: body, Body: []byte(body)}))
	}
}

// Bodies collects the bodies that a subscriber has seen. It is safe for concurrent use.
type Bodies struct {
	mu  sync.Mutex
	all [][]byte
}

// Add records a body.
func (b *Bodies) Add(body []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all = append(b.all, body)
}

// All returns the bodies so far. It fits Trial.Arrived.
func (b *Bodies) All(context.Context) ([][]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.all), nil
}
