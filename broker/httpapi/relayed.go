package httpapi

import (
	"bufio"
	"io"
	"iter"
	"math"
	"net/http"
	"sync"
)

// Relayed follows the requests and responses of a plaintext connection that a follower relays, so that the
// follower can answer when the leader fails (CL-11). It only looks at the bytes, so the leader can be of any
// release. It implements transport.RelayObserver, and is safe for concurrent use.
//
// It stops following at a WebSocket upgrade, a pipelined request or anything malformed. Such a connection is
// reset, like one whose response has begun.
type Relayed struct {
	server *Server

	mu                  sync.Mutex
	requests, responses *tap          // nil once it has stopped following
	pending             *http.Request // whose response is not complete; its body is not kept
	responding          bool          // a part of that response has been passed on
	served              bool          // a response is complete
}

// Follow begins to follow a connection from its first byte. Close must follow.
func (s *Server) Follow() *Relayed {
	c := &Relayed{server: s}
	headBytes := s.Limits.HTTPHeaderBytesMax + headSlack
	c.requests, c.responses = newTap(headBytes, c.readRequest), newTap(headBytes, c.readResponse)
	return c
}

// headSlack is how far a head that package http accepts can exceed the limit, because that reads ahead.
const headSlack = 4096

// FromClient takes the client's next bytes, before the leader gets them.
func (c *Relayed) FromClient(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests != nil && !c.requests.feed(p) {
		c.stop()
	}
}

// FromLeader takes the leader's next bytes, before the client gets them.
func (c *Relayed) FromLeader(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.responses != nil && !c.responses.feed(p) {
		c.stop()
	}
}

// Close stops following. It does not close the connection.
func (c *Relayed) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop()
}

func (c *Relayed) stop() {
	if c.requests != nil {
		c.requests.stop()
		c.responses.stop()
		c.requests, c.responses = nil, nil
	}
}

// unanswered returns the request that awaits its response, or nil. free reports whether a response may be written.
func (c *Relayed) unanswered() (r *http.Request, free bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending, c.requests != nil && !c.responding
}

func (c *Relayed) readRequest(t *tap) (ok bool) {
	r, err := http.ReadRequest(t.in)
	if err != nil || c.pending != nil || !Serves(r) {
		return false
	}
	c.pending = r
	return t.skip(r.Body)
}

func (c *Relayed) readResponse(t *tap) (ok bool) {
	if _, err := t.in.Peek(1); err != nil || c.pending == nil {
		return false
	}
	c.responding = true
	response, err := http.ReadResponse(t.in, c.pending)
	if err != nil || !t.skip(response.Body) {
		return false
	}
	c.responding = false
	if response.StatusCode != http.StatusContinue {
		c.pending, c.served = nil, true
	}
	return true
}

// tap runs a parser that reads, such as those of package http, as a coroutine of the code that has the bytes.
type tap struct {
	in   *bufio.Reader
	head io.LimitedReader // below in; it limits a message's head

	fed   []byte
	yield func(struct{}) bool
	next  func() (struct{}, bool)
	stop  func()
}

// tapBuffer is small because every relayed connection has two. A line of a head may be longer.
const tapBuffer = 1024

// newTap returns a tap that calls readMessage until it fails.
func newTap(headBytes int64, readMessage func(*tap) (ok bool)) *tap {
	t := &tap{}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.yield, t.head.R, t.in = yield, t, bufio.NewReaderSize(&t.head, tapBuffer)
		for t.head.N = headBytes; readMessage(t); {
			t.head.N = headBytes
		}
	})
	return t
}

// feed returns when the parser has used all of p. It reports false if the parser has failed.
func (t *tap) feed(p []byte) (ok bool) {
	t.fed = p
	_, ok = t.next()
	return ok
}

// Read suspends the parser until it is fed. It never returns io.EOF, so a body without a length never ends.
func (t *tap) Read(p []byte) (int, error) {
	for len(t.fed) == 0 {
		if !t.yield(struct{}{}) {
			return 0, io.ErrClosedPipe
		}
	}
	n := copy(p, t.fed)
	t.fed = t.fed[n:]
	return n, nil
}

// skip reads a message's body to its end.
func (t *tap) skip(body io.Reader) (ok bool) {
	t.head.N = math.MaxInt64
	_, err := io.Copy(io.Discard, body)
	return err == nil
}
