package webhook

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// holdTimeout is how long a request waits for its message to be stored. Few senders wait longer.
const holdTimeout = 30 * time.Second

type sourceSpec struct {
	kind.Options
	clock       clock.Clock
	connections int // of the address at most, if this source is the first there
}

func readSource(_ *fields.Map, o kind.Options) kind.SourceSpec {
	return sourceSpec{o, clock.System(), connectionsMax}
}

func (sourceSpec) Claim() kind.Proof {
	return kind.Proof{
		Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed, Assumes: "the sender repeats a request until it gets 2xx",
	}
}

// Open is for a caller without a runner. The port closes with the source, and only the senders learn of rejections.
func (spec sourceSpec) Open(_ context.Context, e *kind.Endpoint) (kind.Source, error) {
	p, err := spec.Listen(e, func(_, _ string) {})
	if err != nil {
		return nil, err
	}
	return source{port: p.(*port), ownsPort: true}, nil
}

func (spec sourceSpec) Listen(e *kind.Endpoint, rejected func(cause, caller string)) (kind.Port, error) {
	p := &port{
		sourceSpec: spec, settings: e.Extra.(*settings), endpoint: e, rejected: rejected,
		memory: newMemory(spec.InFlight, spec.MessageBytes), changed: make(chan struct{}, 1), closed: make(chan struct{}),
	}
	if p.listen == "" {
		return nil, errors.New("the endpoint has no listen address, so it cannot be a source")
	}
	var err error
	if p.listener, err = attach(p); err != nil {
		return nil, err
	}
	return p, nil
}

// port holds each request of one path open until its message is acknowledged. A message that one connection has
// received and not acknowledged is received again by the next.
type port struct {
	sourceSpec
	*settings // at the start: secrets come from the latest endpoint
	endpoint  *kind.Endpoint
	rejected  func(cause, caller string)
	listener  *listener
	memory    *memory
	changed   chan struct{} // wakes Receive
	closed    chan struct{}

	mu       sync.Mutex
	queued   []*held // oldest first
	received []*held // and not acknowledged, oldest first
	serving  int     // requests that have no answer yet
	released bool
}

// held is a request whose message waits to be stored.
type held struct {
	message kind.Message
	share   *share
	stored  chan bool // gets the outcome once
	expired bool      // after holdTimeout, while a connection has it
}

// hold queues a message, and returns whether it was stored in time. The port releases the share.
func (p *port) hold(m kind.Message, s *share) (stored bool) {
	h := &held{message: m, share: s, stored: make(chan bool, 1)}
	p.mu.Lock()
	p.queued = append(p.queued, h)
	timer := p.clock.AfterFunc(holdTimeout, func() { p.expire(h) })
	p.mu.Unlock()
	defer timer.Stop()
	remote.Signal(p.changed)
	select {
	case stored = <-h.stored:
		return stored
	case <-p.closed:
		return len(h.stored) > 0 && <-h.stored
	}
}

// expire answers a request that has waited too long. Its message keeps its memory while a connection has it.
func (p *port) expire(h *held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.queued, h); i >= 0 {
		p.queued = slices.Delete(p.queued, i, i+1)
		p.memory.release(h.share)
	} else if !slices.Contains(p.received, h) {
		return
	}
	h.expired = true
	h.stored <- false
}

// count changes the number of requests that have no answer yet.
func (p *port) count(change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.serving += change
	if p.released {
		remote.Signal(p.changed)
	}
}

func (p *port) Source() kind.Source { return source{port: p} }

func (p *port) Release() (holding bool) {
	p.listener.detach(p)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.released = true
	remote.Signal(p.changed)
	return p.serving > 0
}

func (p *port) Close() {
	p.Release()
	close(p.closed)
	p.listener.leave()
}

// source is one connection to a port.
type source struct {
	*port
	ownsPort bool
}

func (s source) Proof() kind.Proof { return s.Claim() }

func (s source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	for {
		if batch, err := s.take(limit); len(batch) > 0 || err != nil {
			return batch, err
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s source) take(limit int) ([]kind.Message, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.released && s.serving == 0 {
		return nil, kind.ErrClosed
	}
	batch := make([]kind.Message, min(limit, len(s.queued)))
	for i := range batch {
		batch[i] = s.queued[i].message
	}
	s.received = append(s.received, s.queued[:len(batch)]...)
	s.queued = slices.Delete(s.queued, 0, len(batch))
	return batch, nil
}

func (s source) Ack(_ context.Context, batch []kind.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.received[:len(batch)] {
		s.memory.release(h.share)
		if !h.expired {
			h.stored <- true
		}
	}
	s.received = slices.Delete(s.received, 0, len(batch))
	return nil
}

// Lag returns the requests that wait for their answer.
func (s source) Lag(context.Context) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(s.serving), nil
}

// Close queues the unacknowledged messages again, unless their senders have been told to repeat them.
func (s source) Close() error {
	s.mu.Lock()
	var again []*held
	for _, h := range s.received {
		if h.expired {
			s.memory.release(h.share)
		} else {
			again = append(again, h)
		}
	}
	s.queued, s.received = append(again, s.queued...), nil
	s.mu.Unlock()
	if s.ownsPort {
		s.port.Close()
	}
	return nil
}
