package zmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// peer is the two queues for one accepted connection, or for all connections to one endpoint of Connect. The socket's
// lock guards it, and the functions of this file need that lock.
type peer struct {
	endpoint string
	dialled  bool
	life     context.Context // its end closes the connection, and stops the redials
	stop     context.CancelCauseFunc

	link    *link // the connection that takes messages, or nil
	in, out queue
	stale   int     // how many messages at the front of in are from earlier connections
	routeID string  // its key in a ROUTER's table
	remote  Type    // of a REQ socket's peer, in its latest connection
	reader  waiters // the reading goroutine, while in is full

	retired  bool        // it takes no more messages, and stops once it has read those in out
	linger   *time.Timer // stops a retired peer
	finished bool        // its goroutines have ended, and only in remains
}

// addPeer takes a slot of MaxPeers.
func (s *Socket) addPeer(endpoint string) (*peer, error) {
	if len(s.peers) >= s.options.MaxPeers {
		return nil, fmt.Errorf("%w: MaxPeers is %d", ErrTooManyPeers, s.options.MaxPeers)
	}
	if err := s.pattern.vacancy(); err != nil {
		return nil, err
	}
	p := &peer{endpoint: endpoint}
	p.in.limit = load{s.options.RcvHWM, s.options.QueueBytes}
	p.out.limit = load{s.options.SndHWM, s.options.QueueBytes}
	p.life, p.stop = context.WithCancelCause(context.Background())
	s.peers[p] = struct{}{}
	return p, nil
}

// finish drops what a peer without goroutines has not been sent. The peer keeps its slot while it has unread messages.
func (s *Socket) finish(p *peer, cause error) {
	if stopped := context.Cause(p.life); cause == nil {
		cause = stopped
	} else if stopped == ErrLinger && !errors.Is(cause, ErrLinger) {
		cause = fmt.Errorf("%w: %w", ErrLinger, cause)
	}
	s.dropUnsent(p.out.clear(), p, cause)
	s.removeTarget(p)
	s.pattern.forget(p)
	s.pattern.exhausted(p, cause)
	p.stop(ErrClosed)
	if p.linger != nil {
		p.linger.Stop()
	}
	p.finished = true
	s.releaseIfDrained(p)
}

func (s *Socket) releaseIfDrained(p *peer) {
	if p.finished && p.in.used.messages == 0 {
		delete(s.peers, p)
	}
}

func (s *Socket) addTarget(p *peer) {
	s.targets = append(s.targets, p)
	s.senders.wake()
}

func (s *Socket) removeTarget(p *peer) {
	if i := slices.Index(s.targets, p); i >= 0 {
		s.targets = slices.Delete(s.targets, i, i+1)
		if i < s.nextTurn {
			s.nextTurn--
		}
	}
}

// enqueue adds a message to a peer's outgoing queue, which must not be full.
func (p *peer) enqueue(m Message, charge int64) {
	p.out.push(m, charge)
	if p.link != nil && p.out.waiting.size == 1 {
		p.link.writer.wake()
	}
}

// offer enqueues a message, or drops it if the peer's queue is full.
func (s *Socket) offer(p *peer, m Message, charge int64) {
	if p.out.full() {
		s.drop("Full", &s.dropped.Full, 1, ErrFull)
		return
	}
	p.enqueue(m, charge)
}

// balance enqueues a message for the next peer in turn that has room, or returns errWait.
func (s *Socket) balance(m Message) (*peer, error) {
	charge, err := s.measure(m)
	if err != nil {
		return nil, err
	}
	for range s.targets {
		if s.nextTurn >= len(s.targets) {
			s.nextTurn = 0
		}
		p := s.targets[s.nextTurn]
		s.nextTurn++
		if !p.out.full() {
			p.enqueue(m, charge)
			return p, nil
		}
	}
	return nil, errWait
}

// store adds a message to a peer's incoming queue.
func (s *Socket) store(p *peer, m Message) {
	if p.in.used.messages == 0 {
		s.readable.push(p)
		s.receivers.wake()
	}
	p.in.push(m, m.charge())
}

// next takes a message from the peer whose turn it is, or returns errWait. It also returns the connection from which
// the message came, if that still takes messages.
func (s *Socket) next() (m Message, from *link, err error) {
	if s.readable.size == 0 {
		return nil, nil, errWait
	}
	p := s.readable.pop()
	m = p.in.pop()
	if p.stale > 0 {
		p.stale--
	} else {
		from = p.link
	}
	if p.in.used.messages > 0 {
		s.readable.push(p)
	}
	if p.in.halfEmpty() {
		p.reader.wake()
	}
	s.releaseIfDrained(p)
	return m, from, nil
}
