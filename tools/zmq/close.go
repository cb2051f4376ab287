package zmq

import (
	"fmt"
	"time"
)

// Close stops the socket, and makes waiting calls return ErrClosed. It sends the queued messages, half-closes each
// connection, and waits until the peer has read everything and closed its end, for at most Linger. It returns
// ErrMessagesLost if it cannot confirm that, also for a peer that Disconnect, Unbind or the event Abandoned has removed
// earlier, and logs that error too. Unread incoming messages are discarded and counted.
//
// When Close returns, the socket has no goroutines. Later calls return the same result.
func (s *Socket) Close() error { return s.close() }

func (s *Socket) shutDown() error {
	s.mu.Lock()
	s.closed = true
	close(s.closing)
	for _, l := range s.listeners {
		l.Close()
	}
	clear(s.listeners)
	clear(s.dialled)
	s.readable = ring[*peer]{}
	for p := range s.peers {
		s.dropped.Unread += uint64(p.in.clear())
		p.reader.wake()
		s.retire(p)
		s.stopIfDone(p) // also if it was retired earlier, and only had messages to deliver
		s.releaseIfDrained(p)
	}
	s.senders.wake()
	s.receivers.wake()
	s.mu.Unlock()

	s.running.Wait()
	s.owner.forget(s)
	if s.loss != nil { // a deferred Close discards its error
		s.warn("zmq: messages may be lost", "error", s.loss)
	}
	return s.loss
}

// retire gives a peer no more messages, and Linger to read those that it has. It needs the lock, as do the functions
// below.
func (s *Socket) retire(p *peer) {
	if p.retired || p.finished {
		return
	}
	p.retired = true
	s.removeTarget(p)
	s.stopIfDone(p)
	began := time.Now()
	p.linger = time.AfterFunc(s.options.Linger, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.patient && p.link != nil && time.Since(began) < connectedLinger {
			p.linger.Reset(s.options.Linger)
		} else {
			p.stop(ErrLinger)
		}
	})
	if p.link != nil {
		p.link.writer.wake()
	}
}

// stopIfDone stops a retired peer for which no message is queued or on its way.
func (s *Socket) stopIfDone(p *peer) {
	receives := !s.closed && s.config.Type != Push && s.config.Type != Pub
	if p.retired && p.out.used.messages == 0 && (p.link == nil || !p.link.used && !receives) {
		p.stop(ErrClosed)
	}
}

// dropUnsent counts messages that a peer will not get.
func (s *Socket) dropUnsent(count int, p *peer, cause error) {
	if count > 0 {
		s.drop("Unsent", &s.dropped.Unsent, count, cause)
		s.noteLoss(p, fmt.Errorf("%d were not sent: %w", count, cause))
	}
}

// noteLoss records the first reason for which Close fails. Peers that come and go by themselves are not among them.
func (s *Socket) noteLoss(p *peer, cause error) {
	if p.retired && s.loss == nil {
		s.loss = fmt.Errorf("%w at %s: %w", ErrMessagesLost, p.endpoint, cause)
	}
}
