package zmq

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"
)

// acceptPause is the time between two attempts to accept, while the process has no file descriptor left.
const acceptPause = 100 * time.Millisecond

type listener struct {
	net.Listener
	endpoint string
}

// Bind listens at tcp://HOST:PORT or ipc://PATH, and returns the endpoint with its real address. The host * means all
// IPv4 interfaces, and the port * any free port. A socket file at which nothing listens is replaced.
func (s *Socket) Bind(endpoint string) (string, error) {
	at, err := parseEndpoint(endpoint, true)
	if err != nil {
		return "", err
	}
	opened, err := listen(at, s.options.Backlog)
	if err != nil {
		return "", fmt.Errorf("binding %s: %w", endpoint, err)
	}
	l := &listener{opened, endpointOf(opened)}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		l.Close()
		return "", ErrClosed
	}
	if old := s.listeners[l.endpoint]; old != nil { // its file was removed, and the path is now that of l
		if file, ok := old.Listener.(*net.UnixListener); ok {
			file.SetUnlinkOnClose(false)
		}
		old.Close()
	}
	s.listeners[l.endpoint], s.abandoned = l, nil
	s.running.Go(func() { s.acceptAll(l) })
	return l.endpoint, nil
}

// Unbind stops listening at an endpoint that Bind has returned. The peers that came through it have Linger to read
// their messages, in the background. What they have sent can still be received, as far as it enters the incoming
// queues in that time.
func (s *Socket) Unbind(endpoint string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.listeners[endpoint]
	switch {
	case s.closed:
		return ErrClosed
	case l == nil:
		return fmt.Errorf("%w %q: it is not a result of this socket's Bind", ErrEndpoint, endpoint)
	}
	delete(s.listeners, endpoint)
	for p := range s.peers {
		if !p.dialled && p.endpoint == endpoint {
			s.retire(p)
		}
	}
	return l.Close()
}

func listen(at address, backlog int) (net.Listener, error) {
	l, err := net.Listen(at.network, at.name)
	if err != nil && at.network == "unix" && isStale(at.name) && os.Remove(at.name) == nil {
		l, err = net.Listen(at.network, at.name)
	}
	if err != nil {
		return nil, err
	}
	if err := setBacklog(l.(syscall.Conn), backlog); err != nil {
		l.Close()
		return nil, fmt.Errorf("setting Backlog: %w", err)
	}
	return l, nil
}

// isStale reports whether path is a socket file that a process has left behind.
func isStale(path string) bool {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != fs.ModeSocket {
		return false
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

func (s *Socket) acceptAll(l *listener) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.report(Event{Kind: Failed, Endpoint: l.endpoint, Err: err})
			time.Sleep(acceptPause)
		} else if err := s.admit(l, conn); err != nil {
			conn.Close()
			s.report(Event{Kind: Failed, Endpoint: l.endpoint, Address: remoteAddress(conn), Err: err})
		}
	}
}

// admit gives an accepted connection its slot and its goroutine.
func (s *Socket) admit(l *listener, conn net.Conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listeners[l.endpoint] != l {
		return ErrClosed
	}
	p, err := s.addPeer(l.endpoint)
	if err != nil {
		return err
	}
	s.running.Go(func() {
		err := s.converse(p, func(context.Context) (net.Conn, error) { return conn, nil })
		s.mu.Lock()
		defer s.mu.Unlock()
		s.finish(p, err)
	})
	return nil
}
