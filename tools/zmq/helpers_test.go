package zmq_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/zmq"
	"github.com/fitzwire/fitz/tools/zmq/internal/leak"
	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

func TestMain(m *testing.M) { leak.Main(m) }

const (
	anyPort = "tcp://127.0.0.1:*"
	// nowhere is an endpoint at which nothing can listen.
	nowhere = "ipc:///dev/null/nowhere"
	// patience ends a test that would otherwise hang.
	patience = time.Minute
)

func within(t testing.TB, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}

func patient(t testing.TB) context.Context { return within(t, patience) }

// briefly is the context of a call that must wait.
func briefly(t testing.TB) context.Context { return within(t, 10*time.Millisecond) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func is(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

// eventually polls for a state that depends on the kernel or on another process, and has no event.
func eventually(t testing.TB, what string, reached func() bool) {
	t.Helper()
	poll := time.NewTicker(2 * time.Millisecond)
	defer poll.Stop()
	for start := time.Now(); !reached(); <-poll.C {
		if time.Since(start) > patience {
			t.Fatalf("never reached: %s", what)
		}
	}
}

func message(frames ...string) (m zmq.Message) {
	for _, frame := range frames {
		m = append(m, []byte(frame))
	}
	return m
}

func same(t testing.TB, got, want zmq.Message) {
	t.Helper()
	if !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("received %.40q, want %.40q", got, want)
	}
}

// numbered returns a message in the form of libzmq.Socket.SendNumbered.
func numbered(number, size int) zmq.Message {
	text := strconv.Itoa(number)
	return message(text + strings.Repeat(" ", max(0, size-len(text))))
}

func inOrder(t testing.TB, numbers []int) {
	t.Helper()
	for i, number := range numbers {
		equal(t, "the next message's number", number, i)
	}
}

// ipcEndpoint returns a path that is short enough for a socket, which that of t.TempDir may not be.
func ipcEndpoint(t testing.TB) string {
	dir, err := os.MkdirTemp("", "zmq")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return "ipc://" + filepath.Join(dir, "s")
}

// socket is one of ours that records its events, with methods that end the test at an error.
type socket struct {
	*zmq.Socket
	t testing.TB

	mu      sync.Mutex
	events  []zmq.Event // that were not awaited
	arrived chan struct{}
}

func open(t testing.TB, socketType zmq.Type, options zmq.Options) *socket {
	t.Helper()
	s := &socket{t: t, arrived: make(chan struct{}, 1)}
	options.OnEvent = func(e zmq.Event) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.events = append(s.events, e)
		select {
		case s.arrived <- struct{}{}:
		default:
		}
	}
	if options.ReconnectIvl == 0 {
		options.ReconnectIvl = 5 * time.Millisecond
	}
	if options.Linger == 0 {
		options.Linger = 10 * time.Millisecond
	}
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	var err error
	s.Socket, err = new(zmq.Context).Socket(socketType, options)
	check(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// await removes and returns the first event of a kind, whose error is cause unless that is nil.
func (s *socket) await(kind zmq.EventKind, cause error) zmq.Event {
	s.t.Helper()
	for ctx := patient(s.t); ; {
		s.mu.Lock()
		i := slices.IndexFunc(s.events, func(e zmq.Event) bool {
			return e.Kind == kind && (cause == nil || errors.Is(e.Err, cause))
		})
		if i >= 0 {
			defer s.mu.Unlock()
			found := s.events[i]
			s.events = slices.Delete(s.events, i, i+1)
			return found
		}
		seen := fmt.Sprint(s.events[:min(10, len(s.events))])
		s.mu.Unlock()
		select {
		case <-s.arrived:
		case <-ctx.Done():
			s.t.Fatalf("no event %s with %v, only %s", kind, cause, seen)
		}
	}
}

// never fails the test if the socket has had an event of a kind.
func (s *socket) never(kind zmq.EventKind) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.events, func(e zmq.Event) bool { return e.Kind == kind }); i >= 0 {
		s.t.Fatal(s.events[i])
	}
}

func (s *socket) bind(endpoint string) string {
	s.t.Helper()
	bound, err := s.Bind(endpoint)
	check(s.t, err)
	return bound
}

// join connects, and waits until the connection is ready.
func (s *socket) join(endpoint string) *socket {
	s.t.Helper()
	check(s.t, s.Connect(endpoint))
	s.await(zmq.Connected, nil)
	return s
}

func (s *socket) send(frames ...string) {
	s.t.Helper()
	check(s.t, s.Send(patient(s.t), message(frames...)))
}

func (s *socket) recv() zmq.Message {
	s.t.Helper()
	m, err := s.Recv(patient(s.t))
	check(s.t, err)
	return m
}

func (s *socket) expect(frames ...string) {
	s.t.Helper()
	same(s.t, s.recv(), message(frames...))
}

func (s *socket) expectNothing() {
	s.t.Helper()
	_, err := s.Recv(briefly(s.t))
	is(s.t, err, context.DeadlineExceeded)
}

func (s *socket) awaitStats(what string, reached func(zmq.Stats) bool) {
	s.t.Helper()
	eventually(s.t, what, func() bool { return reached(s.Stats()) })
}

func (s *socket) awaitUnread(count int) {
	s.t.Helper()
	s.awaitStats("unread messages", func(stats zmq.Stats) bool { return stats.RecvMessages >= count })
}

// dial returns a plain connection to an endpoint.
func dial(t testing.TB, endpoint string) net.Conn {
	t.Helper()
	network, address, _ := strings.Cut(strings.Replace(endpoint, "ipc:", "unix:", 1), "://")
	conn, err := net.Dial(network, address)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	check(t, conn.SetDeadline(time.Now().Add(patience)))
	return conn
}

// bare is a connection that reads and writes only when the test does.
type bare struct {
	*zmtp.Conn
	t   testing.TB
	raw net.Conn
}

func handshake(t testing.TB, raw net.Conn, config zmtp.Config) bare {
	t.Helper()
	conn, err := zmtp.Handshake(patient(t), raw, config)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	return bare{conn, t, raw}
}

func dialBare(t testing.TB, endpoint string, socketType zmq.Type) bare {
	t.Helper()
	return handshake(t, dial(t, endpoint), zmtp.Config{Type: socketType})
}

func (b bare) send(frames ...string) {
	b.t.Helper()
	check(b.t, errors.Join(b.WriteMessage(message(frames...)...), b.Flush()))
}

func (b bare) expect(frames ...string) {
	b.t.Helper()
	m, err := b.ReadMessage(zmtp.NoLimit)
	check(b.t, err)
	same(b.t, m, message(frames...))
}
