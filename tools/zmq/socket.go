// Package zmq is a ZeroMQ library in pure Go, in which no peer can make memory grow without limit. It has the eleven
// stable socket types over tcp and ipc, and the mechanisms NULL, PLAIN and CURVE. README.md states the limits, and
// compares each option with libzmq's.
//
// A socket has two queues for each peer, which are limited in messages and in bytes. Each connection has a goroutine
// that reads and one that writes. One lock per socket guards all queues, and is never held during I/O or a callback.
// A socket type is a pattern, which decides under that lock which queue a message enters.
//
// Goroutines may share a socket.
package zmq

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// Type is a socket type.
type Type = zmtp.SocketType

// The socket types.
const (
	Push   = zmtp.Push
	Pull   = zmtp.Pull
	Pub    = zmtp.Pub
	Sub    = zmtp.Sub
	XPub   = zmtp.XPub
	XSub   = zmtp.XSub
	Req    = zmtp.Req
	Rep    = zmtp.Rep
	Dealer = zmtp.Dealer
	Router = zmtp.Router
	Pair   = zmtp.Pair
)

// Message is the frames of one message. It has at least one, which may be empty.
type Message [][]byte

// charge returns the bytes that a message counts for in a queue.
func (m Message) charge() int64 {
	total := int64(len(m)) * zmtp.FrameOverhead
	for _, frame := range m {
		total += int64(len(frame))
	}
	return total
}

// clone returns a copy that shares no memory with m.
func (m Message) clone() Message {
	frames := make(Message, len(m))
	for i, frame := range m {
		frames[i] = bytes.Clone(frame)
	}
	return frames
}

// Socket exchanges messages with any number of peers. Context.Socket creates one.
type Socket struct {
	owner   *Context
	options Options // with the defaults filled in
	patient bool    // Linger is the default, which a connected peer may exceed
	config  zmtp.Config
	running sync.WaitGroup // the goroutines of listeners and peers
	close   func() error
	closing chan struct{} // closed when Close begins

	mu        sync.Mutex
	pattern   pattern
	closed    bool
	listeners map[string]*listener
	dialled   map[string]*peer
	peers     map[*peer]struct{} // all that count for MaxPeers
	targets   []*peer            // those that take messages
	nextTurn  int                // the index in targets at which a balanced send starts
	readable  ring[*peer]        // those with unread messages, in the order of their turns
	senders   waiters
	receivers waiters
	dropped   Drops
	loss      error                // why Close may have lost messages
	abandoned error                // why the socket has no endpoint left, or nil
	warned    map[string]time.Time // when each kind of warning was last logged
}

// Send queues a copy of a message, so the caller may reuse its memory.
//
// PUSH, DEALER, REQ and PAIR wait until a peer's queue has room. The other types never wait: they drop the message for
// a peer whose queue is full, and count that. A call that fails or is cancelled has queued nothing.
func (s *Socket) Send(ctx context.Context, m Message) error { return s.sendOwned(ctx, m.clone()) }

// sendOwned queues the message itself.
func (s *Socket) sendOwned(ctx context.Context, m Message) error {
	if len(m) == 0 {
		return fmt.Errorf("%w: it has no frame", ErrInvalidMessage)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.closed {
		err := s.abandoned
		if err == nil {
			err = s.pattern.send(m)
		}
		if err != errWait {
			s.senders.wake()
			return err
		}
		if err := s.senders.wait(ctx, &s.mu); err != nil {
			return err
		}
	}
	s.senders.wake()
	return ErrClosed
}

// Recv waits for the next message, which is then the caller's. Peers take turns. A call that fails or is cancelled
// has taken nothing. A peer's failure goes to Options.OnEvent, and is an error of Recv only if no message can
// arrive any more: see ErrNoReply and ErrAbandoned.
func (s *Socket) Recv(ctx context.Context) (Message, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := ctx.Err()
	for err == nil && !s.closed {
		m, failure := s.pattern.recv()
		if failure == errWait && s.abandoned != nil {
			failure = s.abandoned
		}
		if failure != errWait {
			s.receivers.wake()
			return m, failure
		}
		err = s.receivers.wait(ctx, &s.mu)
	}
	if err != nil {
		s.pattern.recvCancelled()
		return nil, err
	}
	s.receivers.wake()
	return nil, ErrClosed
}

// measure returns the charge of a message as it goes on the wire, or ErrTooLarge.
func (s *Socket) measure(m Message) (charge int64, err error) {
	charge = m.charge()
	if size := charge - zmtp.FrameOverhead; size > s.options.MaxMsgSize {
		return 0, fmt.Errorf("%w: the message counts as %d bytes, and MaxMsgSize is %d",
			ErrTooLarge, size, s.options.MaxMsgSize)
	}
	return charge, nil
}
