package broker_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// retryClock hands the timers of the retries to the test.
type retryClock struct {
	*clock.Manual
	armed chan time.Duration
}

func (c retryClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	timer := c.Manual.AfterFunc(d, f)
	select {
	case c.armed <- d:
	default: // a timer of a connection, which nobody waits for
	}
	return timer
}

// starting is a broker whose Start has not returned, with an admin and a WebSocket listener that are known beforehand.
type starting struct {
	clock            retryClock
	log              *brokertest.Output
	admin, webSocket string
	cancel           context.CancelFunc
	done             chan error
	broker           *broker.Broker // once done
}

func beginStart(t *testing.T, c *config.Config, options ...broker.Option) *starting {
	t.Helper()
	manual := clock.NewManual(time.Unix(1_700_000_000, 0))
	s := &starting{clock: retryClock{manual, make(chan time.Duration, 1)}, log: &brokertest.Output{}, done: make(chan error, 1)}
	for transport, address := range map[string]*string{config.TransportAdmin: &s.admin, config.TransportWebSocket: &s.webSocket} {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		*address = socket.Addr().String()
		options = append(options, broker.WithListener(config.Listener{Transport: transport, Host: "127.0.0.1"}, socket))
	}
	options = append(options, broker.WithClock(s.clock), broker.WithLog(slog.New(slog.NewTextHandler(s.log, nil))))
	ctx, cancel := context.WithCancel(t.Context())
	s.cancel = cancel
	go func() {
		var err error
		s.broker, err = broker.Start(ctx, c, options...)
		s.done <- err
	}()
	return s
}

// retrying waits until an attempt has failed, and returns the pause before the next one.
func (s *starting) retrying(t *testing.T) time.Duration {
	t.Helper()
	select {
	case pause := <-s.clock.armed:
		return pause
	case err := <-s.done:
		t.Fatalf("the start ended: %v", err)
		return 0
	}
}

// probes checks all probes at both listeners.
func (s *starting) probes(t *testing.T, ready int) {
	t.Helper()
	for path, want := range map[string]int{"/healthz": http.StatusOK, "/livez": http.StatusOK, "/readyz": ready, "/startupz": ready} {
		for _, at := range []string{s.admin, s.webSocket} {
			if status, body := brokertest.Get(t, at, path, ""); status != want {
				t.Errorf("%s%s: %d %q, want %d", at, path, status, body, want)
			}
		}
	}
}

func (s *starting) started(t *testing.T) {
	t.Helper()
	if err := <-s.done; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.broker.Close)
}

func TestIssuerThatIsAwayAtTheStartIsRetried(t *testing.T) {
	public := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public().(ed25519.PublicKey)
	var back atomic.Bool
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !back.Load() {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
	}))
	defer issuer.Close()
	c := brokertest.Load(t, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--auth", "token", "--family", "dev=1", "--jwks", "i="+issuer.URL)
	if err := broker.Check(c); err == nil || !strings.Contains(err.Error(), `jwks of issuer "i"`) {
		t.Errorf("the check does not report the issuer: %v", err)
	}

	s := beginStart(t, c)
	pause := s.retrying(t)
	for range 7 {
		s.clock.Advance(pause)
		next := s.retrying(t)
		if next != min(2*pause, 5*time.Second) {
			t.Errorf("a pause of %v follows one of %v", next, pause)
		}
		pause = next
	}
	s.probes(t, http.StatusServiceUnavailable)
	if log := s.log.String(); strings.Count(log, "not ready, retrying") != 1 || !strings.Contains(log, issuer.URL) {
		t.Errorf("log: %s", log)
	}
	back.Store(true)
	s.clock.Advance(pause)
	s.started(t)
	s.probes(t, http.StatusOK)
}

func TestAddressThatIsNotUpIsRetried(t *testing.T) {
	var errno atomic.Uintptr
	failing := broker.WithBindErrors(func(string) syscall.Errno { return syscall.Errno(errno.Load()) })
	begin := func(t *testing.T) (*starting, time.Duration) {
		errno.Store(uintptr(syscall.EADDRNOTAVAIL))
		s := beginStart(t, brokertest.Load(t, "--tcp", "127.0.0.1:0", "--http", "localhost:0", "--admin", "127.0.0.1:0"), failing)
		return s, s.retrying(t)
	}

	t.Run("until it is up", func(t *testing.T) {
		s, pause := begin(t)
		// A client that comes early is held, not rejected.
		early, err := net.Dial("tcp", s.webSocket)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = early.Close() }()
		fmt.Fprint(early, "GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
		s.probes(t, http.StatusServiceUnavailable)
		if _, status := brokertest.Get(t, s.admin, "/v1/status", ""); !strings.Contains(status, `"starting"`) {
			t.Errorf("status %s", status)
		}
		errno.Store(0)
		s.clock.Advance(pause)
		s.started(t)
		if response := rawclient.New(t, early).Response(); response.StatusCode != http.StatusSwitchingProtocols {
			t.Errorf("the early client gets %s", response.Status)
		}
		for _, transport := range rawclient.Transports {
			rawclient.Dial(t, transport, brokertest.Address(s.broker, transport)).Connect()
		}
		if status, _ := brokertest.Get(t, s.broker.Addresses()["admin"], "/readyz", ""); status != http.StatusOK {
			t.Errorf("the late admin listener answers %d", status)
		}
	})
	t.Run("until it turns out to be taken", func(t *testing.T) {
		s, pause := begin(t)
		errno.Store(uintptr(syscall.EADDRINUSE))
		s.clock.Advance(pause)
		if err := <-s.done; err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("error %v", err)
		}
	})
	t.Run("until the start is cancelled", func(t *testing.T) {
		s, _ := begin(t)
		s.cancel()
		if err := <-s.done; !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
	})
}

// closeCounter counts how often a listener is closed.
type closeCounter struct {
	net.Listener
	closes atomic.Int32
}

func (l *closeCounter) Close() error {
	l.closes.Add(1)
	return l.Listener.Close()
}

func TestFailedStartClosesAGivenListenerOnce(t *testing.T) {
	for name, failing := range map[string]broker.Option{
		"before it listens": broker.WithRandom(strings.NewReader("")),
		"at the store":      broker.WithDisk(func() (store.Engine, error) { return nil, errors.New("no disk") }),
	} {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		given := &closeCounter{Listener: socket}
		c := brokertest.Load(t, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off")
		c.Storage = config.StorageLocal
		tcp := config.Listener{Transport: config.TransportTCP, Host: "127.0.0.1"}
		_, err = broker.Start(t.Context(), c, broker.WithListener(tcp, given), failing)
		if closes := given.closes.Load(); err == nil || closes != 1 {
			t.Errorf("%s: closed %d times, error %v", name, closes, err)
		}
	}
}

func TestClientsWaitForThePreparation(t *testing.T) {
	c, memory := &config.Config{Limits: bounds.Default()}, transport.NewMemory()
	served, finish := make(chan error, 1), make(chan struct{})
	clients, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	door := &firstAccept{Listener: clients}
	s := beginStart(t, c, broker.WithListener(c.MemoryListener(), door),
		broker.WithPreparation(c.ContractListener(), memory, func(ctx context.Context) error {
			conn, err := memory.Dial(ctx, "", "") // returns once it is accepted
			if err == nil {
				err = conn.Close()
			}
			served <- err
			<-finish
			return nil
		}))
	if err := <-served; err != nil {
		t.Error(err)
	}
	s.probes(t, http.StatusServiceUnavailable)
	if door.called.Load() {
		t.Error("the broker accepts clients during its preparation")
	}
	close(finish)
	s.started(t)
	s.probes(t, http.StatusOK)
}

// firstAccept records that the broker has begun to accept.
type firstAccept struct {
	net.Listener
	called atomic.Bool
}

func (l *firstAccept) Accept() (net.Conn, error) {
	l.called.Store(true)
	return l.Listener.Accept()
}
