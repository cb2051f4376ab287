package cluster_test

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
)

// network is TCP in memory, on the time of a synctest bubble. Each connection has delays of its own,
// so messages on different ones overtake each other. A reset loses what is on its way.
type network struct {
	mu           sync.Mutex
	random       *rand.Rand
	delay        time.Duration // the longest
	listeners    map[string]*listener
	conns        map[*conn]bool
	blocked      map[[2]string]bool // from one host to another
	clogged      bool               // connections for appends deliver nothing
	filesClogged bool               // those for files
	dials        chan struct{}      // closed when a blocked dial should look again

	rates    map[string]int          // bytes a second on each link between that node and another
	busy     map[[2]string]time.Time // until when a link with a rate is in use
	appended map[string]int          // bytes that were sent to each node on connections for appends

	zone    map[string]netip.Addr // DNS
	dnsTime time.Duration         // of a lookup
}

const shortDelay = 2 * time.Millisecond

func newNetwork(seed uint64) *network {
	return &network{
		random: rand.New(rand.NewPCG(seed, 1)), delay: shortDelay, dials: make(chan struct{}),
		listeners: map[string]*listener{}, conns: map[*conn]bool{}, blocked: map[[2]string]bool{},
		rates: map[string]int{}, busy: map[[2]string]time.Time{}, appended: map[string]int{},
	}
}

// host is one process on a machine with a name. It implements cluster.Network.
type host struct {
	*network
	name         string
	frozen, dead bool
}

// change makes a change under the lock, and lets everything that waits look again.
func (n *network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	for c := range n.conns {
		c.wake()
	}
	close(n.dials)
	n.dials = make(chan struct{})
}

// await waits until ready is true, and returns with the lock held. False: ctx has ended.
func (n *network) await(ctx context.Context, ready func() bool) bool {
	n.mu.Lock()
	for !ready() {
		changed := n.dials
		n.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
		n.mu.Lock()
	}
	return true
}

// running waits while the process is frozen.
func (h *host) running() {
	h.await(context.Background(), func() bool { return !h.frozen || h.dead })
	h.mu.Unlock()
}

// die ends the process. Its peers get a reset if the OS survives, and otherwise hear nothing.
func (h *host) die(osSurvives bool) {
	h.change(func() {
		h.dead = true
		for c := range h.conns {
			if c.host == h && osSurvives {
				c.abort()
			}
		}
	})
}

// resetSome resets each connection between nodes with a probability.
func (n *network) resetSome(probability float64) {
	n.change(func() {
		for c := range n.conns {
			if c.betweenNodes && n.random.Float64() < probability {
				c.in, c.unread = nil, 0
				c.abort()
				c.peer.abort()
			}
		}
	})
}

type listener struct {
	host    *host
	backlog chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (h *host) Listen(_ context.Context, address string) (net.Listener, error) {
	l := &listener{host: h, backlog: make(chan net.Conn, 1024), closed: make(chan struct{})}
	h.change(func() { h.listeners[address] = l })
	return l, nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.host.mu.Lock()
	defer l.host.mu.Unlock()
	l.once.Do(func() { close(l.closed) })
	for {
		select {
		case c := <-l.backlog:
			c.(*conn).abort()
		default:
			return nil
		}
	}
}

func (l *listener) open() bool {
	select {
	case <-l.closed:
		return false
	default:
		return !l.host.dead
	}
}

func (h *host) Dial(ctx context.Context, address string) (net.Conn, error) {
	if !h.await(ctx, func() bool {
		l := h.listeners[address]
		return l == nil || h.dead || !h.frozen && !h.blocked[[2]string{h.name, l.host.name}] && !h.blocked[[2]string{l.host.name, h.name}]
	}) {
		return nil, ctx.Err()
	}
	defer h.mu.Unlock()
	l := h.listeners[address]
	if l == nil || !l.open() || h.dead {
		return nil, syscall.ECONNREFUSED
	}
	near, far := h.newConn(), l.host.newConn()
	near.peer, far.peer, near.betweenNodes = far, near, len(h.name) == 1
	l.backlog <- far
	return near, nil
}

func (h *host) Lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	h.mu.Lock()
	ip, found := h.zone[name]
	takes := h.dnsTime
	h.mu.Unlock()
	select {
	case <-time.After(takes):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if !found {
		return nil, &net.DNSError{Err: "no such host", Name: name}
	}
	return []netip.Addr{ip}, nil
}

type segment struct {
	bytes []byte
	end   error // instead of bytes
	at    time.Time
}

type conn struct {
	*host
	peer         *conn
	betweenNodes bool
	kind         link.Kind // of the hello that it has sent
	in           []segment
	unread       int // bytes of in
	changed      chan struct{}
	deadline     time.Time
	abrupt       bool
	ended        bool // its sending side
	closed       bool
}

func (h *host) newConn() *conn {
	c := &conn{host: h, changed: make(chan struct{}, 1)}
	h.conns[c] = true
	return c
}

func (c *conn) wake() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

func (c *conn) send(s segment) {
	s.at = time.Now().Add(time.Duration(c.random.Int64N(int64(c.delay))))
	c.peer.in = append(c.peer.in, s)
	c.peer.unread += len(s.bytes)
	c.peer.wake()
}

func (c *conn) abort() {
	c.ended = true
	c.send(segment{end: syscall.ECONNRESET})
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		n, wait, err := c.tryRead(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		timer := time.NewTimer(wait)
		select {
		case <-c.changed:
		case <-timer.C:
		}
		timer.Stop()
	}
}

func (c *conn) tryRead(p []byte) (n int, wait time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait = time.Hour
	switch {
	case c.closed || c.dead:
		return 0, 0, net.ErrClosed
	case c.frozen:
		return 0, wait, nil
	case !c.deadline.IsZero():
		if wait = time.Until(c.deadline); wait <= 0 {
			return 0, 0, os.ErrDeadlineExceeded
		}
	}
	if len(c.in) == 0 || c.blocked[[2]string{c.peer.name, c.name}] ||
		c.clogged && c.peer.kind == link.Appends || c.filesClogged && c.peer.kind == link.Files {
		return 0, wait, nil
	}
	next := &c.in[0]
	if early := time.Until(next.at); early > 0 {
		return 0, min(wait, early), nil
	}
	n, err = copy(p, next.bytes), next.end
	c.unread -= n
	if next.bytes = next.bytes[n:]; len(next.bytes) == 0 && err == nil {
		c.in = c.in[1:]
	}
	return n, 0, err
}

// packetBytes is how much a connection sends at a time on a link with a rate, which the connections share.
const packetBytes = 16 << 10

// socketBytes is what the kernels buffer of a snapshot. Other connections have no limit.
const socketBytes = 6 << 20

// awaitRoom blocks at a full buffer until a third of it is free, as Linux does.
func (c *conn) awaitRoom() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for limit := socketBytes; c.kind == link.Snapshot && c.peer.unread > limit && !c.closed && !c.dead; limit = socketBytes * 2 / 3 {
		c.mu.Unlock()
		pass(10 * time.Millisecond)
		c.mu.Lock()
	}
}

func (c *conn) Write(p []byte) (written int, err error) {
	c.awaitRoom()
	for {
		size, takes := c.reserve(len(p) - written)
		if takes > 0 {
			pass(takes)
		}
		n, err := c.writePacket(p[written:][:size])
		if written += n; err != nil || written == len(p) {
			return written, err
		}
	}
}

// reserve returns how many of so many bytes the link takes next, and when it will have carried them.
func (c *conn) reserve(bytes int) (size int, takes time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	rate, link := max(c.rates[c.name], c.rates[c.peer.name]), [2]string{c.name, c.peer.name}
	if rate == 0 || !c.betweenNodes && !c.peer.betweenNodes {
		return bytes, 0
	}
	size = min(bytes, packetBytes)
	takes = max(time.Until(c.busy[link]), 0) + time.Duration(size)*time.Second/time.Duration(rate)
	c.busy[link] = time.Now().Add(takes)
	return size, takes
}

func (c *conn) writePacket(p []byte) (int, error) {
	c.running()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.dead {
		return 0, net.ErrClosed
	}
	if c.ended {
		return 0, syscall.EPIPE
	}
	if len(p) > 0 {
		if bytes.HasPrefix(p, []byte("fitz node")) {
			_, rest, _ := strings.Cut(string(p), `"kind":"`)
			kind, _, _ := strings.Cut(rest, `"`)
			c.kind = link.Kind(kind)
		}
		c.send(segment{bytes: append([]byte(nil), p...)})
	}
	if c.kind == link.Appends {
		c.appended[c.peer.name] += len(p)
	}
	return len(p), nil
}

func (c *conn) CloseWrite() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended && !c.dead {
		c.ended = true
		c.send(segment{end: io.EOF})
	}
	return nil
}

func (c *conn) Close() error {
	c.mu.Lock()
	if c.abrupt && !c.closed && !c.dead {
		c.abort()
	}
	c.closed = true
	delete(c.conns, c)
	c.wake()
	c.mu.Unlock()
	return c.CloseWrite()
}

func (c *conn) SetLinger(seconds int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abrupt = seconds == 0
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	c.wake()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error  { return c.SetReadDeadline(t) }
func (*conn) SetWriteDeadline(time.Time) error { return nil } // only a snapshot waits, and sets none
func (*conn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*conn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
