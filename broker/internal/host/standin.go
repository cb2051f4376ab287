package host

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// standInTimeout is how long a probe may take.
const standInTimeout = 5 * time.Second

// StandIn answers the probes on the admin listeners while the start waits for the secret store. A
// supervisor that restarted the broker would send a rejected secret ID again, until the store locks
// the role for all nodes.
//
// The host takes over its sockets, and stops it only when the admin interface begins to serve, so
// that no probe fails in between. The methods of a nil StandIn do nothing.
type StandIn struct {
	server  *http.Server
	serving sync.WaitGroup
	stopped sync.Once
	open    atomic.Int64 // connections
	sockets []*net.TCPListener
	// unclaimed are the sockets that the host has not taken, by the name of their listener.
	unclaimed map[string][]net.Listener
}

// OpenStandIn binds the admin listeners and answers their probes. It skips an address that cannot be
// bound, which the host then reports or waits for. Close must follow a success.
func OpenStandIn(ctx context.Context, c *config.Config, log *slog.Logger) (*StandIn, error) {
	secure, err := standInTLS()
	if err != nil {
		return nil, err
	}
	s := &StandIn{unclaimed: map[string][]net.Listener{}}
	s.server = &http.Server{
		Handler: standInPages(), ReadTimeout: standInTimeout, WriteTimeout: standInTimeout, ConnState: s.limitConnections,
		MaxHeaderBytes: int(c.Limits.HTTPHeaderBytesMax), ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	s.server.SetKeepAlivesEnabled(false)
	for _, l := range c.Listeners {
		if l.Transport != config.TransportAdmin {
			continue
		}
		sockets, err := listenAt(ctx, l, listenTCP)
		if err != nil {
			continue
		}
		s.unclaimed[l.Name] = sockets
		for _, socket := range sockets {
			tcp := socket.(*net.TCPListener)
			s.sockets = append(s.sockets, tcp)
			var listener net.Listener = borrowed{tcp}
			if l.TLS != nil {
				listener = tls.NewListener(listener, secure)
			}
			s.serving.Go(func() { _ = s.server.Serve(listener) }) // it fails when stop closes it
		}
	}
	return s, nil
}

// standInPages answers only the probes, because the admin tokens may be in the store.
func standInPages() http.Handler {
	probes := admin.Probes(func() string { return adminapi.StatusStateStarting })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if probe := probes[r.URL.Path]; probe != nil {
			probe.ServeHTTP(w, r)
			return
		}
		http.Error(w, "the broker is starting, and may be waiting for its secret store; see its log", http.StatusServiceUnavailable)
	})
}

// standInTLS makes a self-signed certificate, because the listener's own may be in the store. Probes
// do not verify it.
func standInTLS() (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "fitzd waits for its secret store"}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12}, err
}

func (s *StandIn) limitConnections(nc net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		open := s.open.Add(1)
		if open > bounds.AdminConnectionsMax {
			_ = nc.Close()
		}
	case http.StateClosed:
		s.open.Add(-1)
	}
}

// borrowed is a socket whose Close ends a waiting Accept and leaves the socket open.
type borrowed struct{ *net.TCPListener }

func (b borrowed) Close() error { return b.SetDeadline(time.Unix(1, 0)) }

// take passes the sockets of a listener to the host, or returns nil.
func (s *StandIn) take(l config.Listener) []net.Listener {
	if s == nil {
		return nil
	}
	sockets := s.unclaimed[l.Name]
	delete(s.unclaimed, l.Name)
	return sockets
}

// stop ends the accepting. Probes in flight are answered, and new connections wait in the kernel.
func (s *StandIn) stop() {
	if s == nil {
		return
	}
	s.stopped.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), adminGrace)
		defer cancel()
		if s.server.Shutdown(ctx) != nil {
			_ = s.server.Close()
		}
		s.serving.Wait()
		for _, socket := range s.sockets {
			_ = socket.SetDeadline(time.Time{}) // it fails only if the host has closed the socket
		}
	})
}

// Close stops the stand-in, and closes the sockets that the host has not taken.
func (s *StandIn) Close() {
	if s == nil {
		return
	}
	s.stop()
	for _, sockets := range s.unclaimed {
		for _, socket := range sockets {
			_ = socket.Close()
		}
	}
}
