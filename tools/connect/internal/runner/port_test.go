package runner

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// countingPort counts how often it is opened and closed.
type countingPort struct {
	kind.Port
	opened, closed int
}

func (p *countingPort) Listen(*kind.Endpoint, func(string, string)) (kind.Port, error) {
	p.opened++
	return p, nil
}

func (p *countingPort) Source() kind.Source { return nil }
func (p *countingPort) Close()              { p.closed++ }

func TestPortClosesOnlyAfterAMinuteWithoutTheLease(t *testing.T) {
	now, counts := clock.NewManual(time.Time{}), &countingPort{}
	p := newPort(nil, counts, now, slog.New(slog.DiscardHandler))
	for range 3 {
		p.keep()
		if _, err := p.Open(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		now.Advance(time.Hour)
		p.expire()
		now.Advance(portGrace - 1)
	}
	if counts.opened != 1 || counts.closed != 0 {
		t.Errorf("%+v", counts)
	}
	now.Advance(1)
	if counts.closed != 1 || p.isOpen() {
		t.Errorf("%+v", counts)
	}
}

func TestRejectionsAreLoggedRarelyAndCompletely(t *testing.T) {
	var log strings.Builder
	now := clock.NewManual(time.Time{})
	r := &rejections{clock: now, log: slog.New(slog.NewJSONHandler(&log, nil))}
	for range 50 {
		r.note("cause", "caller")
	}
	for range 2 {
		now.Advance(rejectionLogEvery)
		r.logDue()
	}
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], `"count":1,`) || !strings.Contains(lines[1], `"count":49,`) {
		t.Error(lines)
	}
}

// passwordSource and passwordSink fail to open, with the password that they were given.
type (
	passwordSource struct{ kind.SourceSpec }
	passwordSink   struct{ kind.SinkSpec }
)

func (passwordSource) Open(_ context.Context, e *kind.Endpoint) (kind.Source, error) {
	return nil, errors.New(e.Password)
}

func (passwordSink) Open(_ context.Context, e *kind.Endpoint) (kind.Sink, error) {
	return nil, errors.New(e.Password)
}

func TestEachConnectionHasTheLatestPassword(t *testing.T) {
	kinds := []kind.Kind{{
		Name: "k", Endpoint: func(*fields.Map, *kind.Endpoint) {},
		Source: func(*fields.Map, kind.Options) kind.SourceSpec { return passwordSource{} },
		Sink:   func(*fields.Map, kind.Options) kind.SinkSpec { return passwordSink{} },
	}}
	dir, now := t.TempDir(), clock.NewManual(time.Time{})
	write := func(name, content string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("password", "old")
	write("runner.yaml", "endpoints: {e: {kind: k, password_file: password, queues: 'queue://a/**'}}")
	file, err := config.ReadRunner(filepath.Join(dir, "runner.yaml"), kinds)
	if err != nil {
		t.Fatal(err)
	}
	r := &Runner{File: file, Kinds: kinds, Log: slog.New(slog.DiscardHandler)}
	file.Watch(now, r.Log)
	const head = "name: c\nqueue: queue://a/b/c\n"
	source := newConnector(t.Context(), r, "c", head+"source: {kind: k, endpoint: e}")
	sink := newConnector(t.Context(), r, "c", head+"sink: {kind: k, endpoint: e}")
	if err := errors.Join(source.prepare(), sink.prepare()); err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"rotated", ""} { // an empty file is broken
		write("password", content)
		now.Advance(time.Minute)
		_, sourceErr := source.openSource(t.Context())
		_, sinkErr := sink.openSink(t.Context())
		if sourceErr.Error() != "rotated" || sinkErr.Error() != "rotated" || r.loggable(sinkErr) != "<secret>" {
			t.Errorf("after %q: %v, %v, logged as %s", content, sourceErr, sinkErr, r.loggable(sinkErr))
		}
	}
}
