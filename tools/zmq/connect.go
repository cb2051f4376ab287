package zmq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// Connect adds the peer at tcp://HOST:PORT or ipc://PATH, and returns at once. The socket dials in the background, and
// again whenever the connection ends, unless the peer has rejected its credentials. The peer's queues exist from now
// on, and survive those redials.
func (s *Socket) Connect(endpoint string) error {
	at, err := parseEndpoint(endpoint, false)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrClosed
	case s.dialled[endpoint] != nil:
		return fmt.Errorf("%w %q: the socket is connected to it already", ErrEndpoint, endpoint)
	}
	p, err := s.addPeer(endpoint)
	if err != nil {
		return err
	}
	p.dialled, s.abandoned = true, nil
	s.dialled[endpoint] = p
	s.addTarget(p)
	s.running.Go(func() { s.redial(p, at) })
	return nil
}

// Disconnect removes the peer that Connect has added with the same string. The peer has Linger to read its messages,
// in the background. What it has sent can still be received, as far as it enters the incoming queue in that time.
func (s *Socket) Disconnect(endpoint string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.dialled[endpoint]
	switch {
	case s.closed:
		return ErrClosed
	case p == nil:
		return fmt.Errorf("%w %q: the socket is not connected to it", ErrEndpoint, endpoint)
	}
	delete(s.dialled, endpoint)
	s.retire(p)
	return nil
}

// redial keeps a connection to the peer until it is retired.
func (s *Socket) redial(p *peer, at address) {
	dial := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, at.network, at.name)
	}
	var err error
	for abandon := false; !abandon && p.life.Err() == nil; {
		err = s.converse(p, dial)
		abandon = errors.Is(err, zmtp.ErrRejected) || s.options.ReconnectIvl == forever
		if !abandon {
			s.pause(p)
		}
	}
	s.mu.Lock()
	abandoned := !p.retired
	if abandoned {
		p.retired = true
		delete(s.dialled, p.endpoint)
	}
	if abandoned && len(s.dialled)+len(s.listeners) == 0 {
		s.abandoned = fmt.Errorf("%w, %s: %w", ErrAbandoned, p.endpoint, err)
		s.senders.wake()
		s.receivers.wake()
	}
	s.finish(p, err)
	s.mu.Unlock()
	if abandoned {
		s.report(Event{Kind: Abandoned, Endpoint: p.endpoint, Err: err})
	}
}

// pause waits before the next dial.
func (s *Socket) pause(p *peer) {
	s.mu.Lock()
	s.stopIfDone(p)
	s.mu.Unlock()
	select {
	case <-time.After(s.options.ReconnectIvl):
	case <-p.life.Done():
	}
}
