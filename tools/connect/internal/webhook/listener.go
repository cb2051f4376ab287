package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

const (
	connectionsMax = 2048
	headerBytesMax = 16 << 10
	headerTimeout  = 10 * time.Second
	idleTimeout    = 30 * time.Second
	closeTimeout   = 2 * time.Second
)

// listener serves the sources that share one address, each on its own path.
type listener struct {
	address string
	tls     *tls.Config
	server  *http.Server
	sources map[string]*source // by path
}

// listeners has the open listeners by address. Its lock also guards their sources.
var listeners = struct {
	sync.RWMutex
	open map[string]*listener
}{open: map[string]*listener{}}

// attach serves a source, and opens its address if it is the first there.
func attach(s *source) (*listener, error) {
	listeners.Lock()
	defer listeners.Unlock()
	l := listeners.open[s.listen]
	switch {
	case l == nil:
		l = &listener{address: s.listen, tls: s.endpoint.TLS, sources: map[string]*source{}}
		if err := l.open(); err != nil {
			return nil, err
		}
		listeners.open[s.listen] = l
	case l.sources[s.path] != nil:
		return nil, errors.New("another connector already serves this endpoint's address and path")
	case !sameTLS(l.tls, s.endpoint.TLS):
		return nil, errors.New("another endpoint listens on this address with other certificates")
	}
	l.sources[s.path] = s
	return l, nil
}

func sameTLS(a, b *tls.Config) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.RootCAs.Equal(b.RootCAs) && slices.EqualFunc(a.Certificates[0].Certificate, b.Certificates[0].Certificate, bytes.Equal)
}

func (l *listener) open() error {
	socket, err := net.Listen("tcp", l.address)
	if err != nil {
		return err
	}
	socket = netutil.LimitListener(socket, connectionsMax)
	if l.tls != nil {
		c := l.tls.Clone()
		if c.RootCAs != nil {
			c.ClientCAs, c.ClientAuth = c.RootCAs, tls.RequireAndVerifyClientCert
		}
		socket = tls.NewListener(socket, c)
	}
	l.server = &http.Server{
		Handler: l, MaxHeaderBytes: headerBytesMax, ReadTimeout: headerTimeout, IdleTimeout: idleTimeout,
		WriteTimeout: 3 * bodyTimeout,
		ErrorLog:     log.New(io.Discard, "", 0), // strangers must not write to the log
	}
	go l.server.Serve(socket)
	return nil
}

// detach stops serving a source, and closes the address if it was the last there.
func (l *listener) detach(s *source) {
	listeners.Lock()
	delete(l.sources, s.path)
	last := len(l.sources) == 0
	if last {
		delete(listeners.open, l.address)
	}
	listeners.Unlock()
	if last {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_ = l.server.Shutdown(ctx) // it lets the last answers leave, and Close ends whatever remains
		_ = l.server.Close()
	}
}

func (l *listener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	listeners.RLock()
	s := l.sources[r.URL.Path]
	listeners.RUnlock()
	if s == nil { // not 404, on which a sender would give up while its connector reconnects
		unavailable(w, "no connector is running for this path")
		return
	}
	s.serve(w, r)
}

func unavailable(w http.ResponseWriter, why string) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, why, http.StatusServiceUnavailable)
}
