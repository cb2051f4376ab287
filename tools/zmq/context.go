package zmq

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// Context creates sockets, counts them and closes them together. The zero value is ready for use.
type Context struct {
	// MaxSockets is how many sockets may be open at once. The default is 1,023, and a negative value means no limit.
	// Set it before the first call.
	MaxSockets int

	mu      sync.Mutex
	sockets map[*Socket]struct{}
	closed  bool
}

// Socket creates a socket, which has no peer until Bind or Connect.
func (z *Context) Socket(t Type, options Options) (*Socket, error) {
	s := &Socket{
		owner: z, options: options.withDefaults(), closing: make(chan struct{}),
		listeners: map[string]*listener{}, dialled: map[string]*peer{}, peers: map[*peer]struct{}{},
		warned: map[string]time.Time{}, patient: options.Linger == 0 && t != Req,
	}
	s.config = zmtp.Config{Type: t, RoutingID: s.options.RoutingID, Security: options.Security}
	if err := errors.Join(s.config.Validate(), options.validate(t)); err != nil {
		return nil, err
	}
	s.pattern, s.close = newPattern(s), sync.OnceValue(s.shutDown)

	z.mu.Lock()
	defer z.mu.Unlock()
	if z.closed {
		return nil, ErrClosed
	}
	if most := limit(z.MaxSockets, DefaultMaxSockets, math.MaxInt); len(z.sockets) >= most {
		return nil, fmt.Errorf("%w: MaxSockets is %d", ErrTooManySockets, most)
	}
	if z.sockets == nil {
		z.sockets = map[*Socket]struct{}{}
	}
	z.sockets[s] = struct{}{}
	return s, nil
}

// Close closes all open sockets at the same time, and returns their errors. The Context creates no more sockets.
func (z *Context) Close() error {
	z.mu.Lock()
	z.closed = true
	sockets := slices.Collect(maps.Keys(z.sockets))
	z.mu.Unlock()

	failures := make([]error, len(sockets))
	var closing sync.WaitGroup
	for i, s := range sockets {
		closing.Go(func() { failures[i] = s.Close() })
	}
	closing.Wait()
	return errors.Join(failures...)
}

func (z *Context) forget(s *Socket) {
	z.mu.Lock()
	defer z.mu.Unlock()
	delete(z.sockets, s)
}
