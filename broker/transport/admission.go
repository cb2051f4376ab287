package transport

import (
	"container/list"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Slots counts connections against connections_max (W-38). Listeners that share it stop accepting while it is full, so that
// further connections wait in the backlog of the system.
type Slots struct {
	mu      sync.Mutex
	max     int
	used    int
	changed *sync.Cond
	// Full, when set before the first connection, is called each time the last slot is taken. It must not block.
	Full func()
	// Unread, when set before the first connection, is called for each connection that is reset because its peer did not take what it
	// was sent. It must not block.
	Unread func()
	// Addresses, when set before the first connection, limits the connections of each remote address.
	Addresses *Addresses
	// accepting holds the listeners that wait in Accept; they are called back when the last slot is taken.
	accepting map[*Listener]struct{}
	// unread holds the connections that are closed and whose peers may still take what they were sent, with the timers that reset them.
	unread map[*Accepted]clock.Timer
	ended  bool
}

// NewSlots returns limit free slots.
func NewSlots(limit int) *Slots {
	s := &Slots{max: limit, accepting: make(map[*Listener]struct{}), unread: make(map[*Accepted]clock.Timer)}
	s.changed = sync.NewCond(&s.mu)
	return s
}

// Used returns the number of connections.
func (s *Slots) Used() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// await waits until a slot is free and notes that l goes on to accept. False: l was closed.
func (s *Slots) await(l *Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.used >= s.max && !l.closed {
		s.changed.Wait()
	}
	if l.closed {
		return false
	}
	l.wake(time.Time{})
	s.accepting[l] = struct{}{}
	return true
}

// take gets a slot for a connection that l has accepted. It waits in the rare case that two listeners have accepted for one
// slot: the connection is then kept unread, as if it were in the backlog. False: l was closed.
func (s *Slots) take(l *Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.accepting, l)
	for s.used >= s.max && !l.closed {
		s.changed.Wait()
	}
	if l.closed && s.used >= s.max {
		return false
	}
	s.use()
	return true
}

// tryTake gets a slot without waiting. False: none is free.
func (s *Slots) tryTake() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used >= s.max {
		return false
	}
	s.use()
	return true
}

// use counts one more connection. The lock is held.
func (s *Slots) use() {
	s.used++
	if s.used >= s.max {
		for other := range s.accepting {
			other.wake(longAgo)
		}
		if s.Full != nil {
			s.Full()
		}
	}
}

// stopped notes that l does not wait in Accept any more.
func (s *Slots) stopped(l *Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.accepting, l)
}

func (s *Slots) put() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used--
	s.changed.Broadcast()
}

// full reports whether no slot is free.
func (s *Slots) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used >= s.max
}

// unreadWait is how long a peer may take what it was sent after the close.
const unreadWait = bounds.CloseUnreadMs * time.Millisecond

// awaitReader leaves a closed connection its slot until unreadWait is over, and then resets it: without that the system keeps the bytes that the
// peer does not take for minutes, and nothing counts them. False: End was called.
func (s *Slots) awaitReader(a *Accepted) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return false
	}
	s.unread[a] = a.Entry.set.clock.AfterFunc(unreadWait, func() {
		if s.forget(a) == nil {
			return
		}
		if s.Unread != nil {
			s.Unread()
		}
		_ = a.discard()
		a.Entry.Release()
	})
	return true
}

// gone ends the wait of awaitReader: the peer has closed.
func (s *Slots) gone(a *Accepted) {
	timer := s.forget(a)
	if timer == nil {
		return
	}
	timer.Stop()
	_ = a.raw.Close()
	a.Entry.Release()
}

// forget ends the wait for a connection and returns its timer, nil when it had ended already.
func (s *Slots) forget(a *Accepted) clock.Timer {
	s.mu.Lock()
	defer s.mu.Unlock()
	timer := s.unread[a]
	delete(s.unread, a)
	return timer
}

// End closes the connections that are kept for peers that have not taken everything, and keeps none from now on. The system goes on sending.
func (s *Slots) End() {
	s.mu.Lock()
	kept := s.unread
	s.unread, s.ended = nil, true
	s.mu.Unlock()
	for a, timer := range kept {
		timer.Stop()
		_ = a.raw.Close()
		a.Entry.Release()
	}
}

// Bounds for which a connection without a complete first record gives way, as bounds.yaml names them.
const (
	BoundConnections = "connections_max"
	BoundPreauth     = "preauth_sessions_max"
	BoundPerAddress  = "preauth_per_address_max"
)

// preauthGrace is the time that every connection has for its first record, whatever the bounds.
const preauthGrace = bounds.PreauthGraceMs * time.Millisecond

// Preauth keeps the connections without a complete first record (W-38). For preauth_grace_ms a connection is only counted. After that it is
// one of at most preauth_sessions_max, and preauth_per_address_max of its remote address, and the oldest gives way. So thousands of
// clients that come at once through one address are served, while peers that stay silent cannot take the places of others.
type Preauth struct {
	mu        sync.Mutex
	max       int
	maxEach   int
	fresh     *list.List                // of *Entry in their grace, oldest first
	all       *list.List                // of *Entry whose grace is over, oldest first
	addresses map[netip.Addr]*list.List // the same by address; no empty lists
	armed     bool                      // a timer waits for the end of the first grace
	wanted    *Slots                    // were full when no connection could give way; else nil
	changed   func(n int)
	clock     clock.Clock
	// Grace is preauth_grace_ms. It is changed before the first connection; without one the bounds apply at once.
	Grace time.Duration
	// Evicted, when set before the first connection, is called with the name of the bound for which a connection has to give way. It
	// must not block.
	Evicted func(bound string)
}

// NewPreauth returns an empty set whose entries get their time from c. changed, when not nil, gets the number of
// connections; it must not block.
func NewPreauth(c clock.Clock, limit, perAddress int, changed func(n int)) *Preauth {
	return &Preauth{clock: c, max: limit, maxEach: perAddress, fresh: list.New(), all: list.New(), addresses: make(map[netip.Addr]*list.List),
		changed: changed, Grace: preauthGrace}
}

// Len returns the number of connections in the set.
func (p *Preauth) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fresh.Len() + p.all.Len()
}

// Entry is the place of one connection in the set.
type Entry struct {
	// Since is when the connection was accepted (W-30).
	Since   clock.Instant
	set     *Preauth
	address netip.Addr
	inFresh *list.Element // nil once the grace is over or the entry has left
	inAll   *list.Element // nil before that and once the entry has left
	inOwn   *list.Element
	evicted bool
	evict   func()
	slots   *Slots                 // of the connection
	holders atomic.Int32           // who needs the slot: the connection, and what outlasts it
	release atomic.Pointer[func()] // of OnRelease

	// SignIns identifies the credentials whose sign-in on this HTTP connection is audited. It belongs to the current request.
	SignIns map[[32]byte]struct{}
}

// Keep makes the slot of the connection outlast it, until Release. It is called before the connection is closed.
func (e *Entry) Keep() { e.holders.Add(1) }

// Release ends what Keep began. The last holder frees the slot.
func (e *Entry) Release() {
	if e.holders.Add(-1) == 0 {
		e.released()
		e.slots.Addresses.release(e.address)
		e.slots.put()
	}
}

// OnRelease has f called once, just before the slot is freed, or at once if it is free already.
func (e *Entry) OnRelease(f func()) {
	e.release.Store(&f)
	if e.holders.Load() == 0 {
		e.released()
	}
}

// Reuse prepares a kept-alive HTTP connection for its next session. It calls the function of OnRelease
// early, and restarts the time for the first record if an earlier session has had one.
func (e *Entry) Reuse() {
	e.released()
	e.set.mu.Lock()
	defer e.set.mu.Unlock()
	if e.inFresh == nil && e.inAll == nil {
		e.Since = e.set.clock.Now()
	}
}

func (e *Entry) released() {
	if f := e.release.Swap(nil); f != nil {
		(*f)()
	}
}

// Add puts a connection into the set. evict is called, from another goroutine and without locks, when it has to give way.
func (p *Preauth) Add(remote net.Addr, evict func()) *Entry {
	e := &Entry{Since: p.clock.Now(), set: p, address: addressOf(remote), evict: evict}
	e.holders.Store(1)
	p.mu.Lock()
	e.inFresh = p.fresh.PushBack(e)
	if p.Grace > 0 {
		p.arm(e.Since.Add(p.Grace))
	}
	p.tell()
	p.mu.Unlock()
	if p.Grace == 0 {
		p.age()
	}
	return e
}

// arm has age called at an instant, unless that is due already. The lock is held.
func (p *Preauth) arm(at clock.Instant) {
	if !p.armed {
		p.armed = true
		clock.At(p.clock, at, p.age)
	}
}

// age applies the bounds to the connections whose grace is over.
func (p *Preauth) age() {
	var ends []func()
	p.mu.Lock()
	p.armed = false
	for first := p.fresh.Front(); first != nil; first = p.fresh.Front() {
		e := first.Value.(*Entry)
		if end := e.Since.Add(p.Grace); p.clock.Now() < end {
			p.arm(end)
			break
		}
		p.fresh.Remove(first)
		e.inFresh = nil
		ends = append(ends, p.bound(e)...)
	}
	if p.wanted != nil && len(ends) == 0 && p.all.Len() > 0 && p.wanted.full() {
		ends = append(ends, p.evict(p.all, BoundConnections))
	}
	if p.all.Len() > 0 || len(ends) > 0 {
		p.wanted = nil
	}
	p.tell()
	p.mu.Unlock()
	for _, end := range ends {
		end()
	}
}

// bound counts e for the bounds and returns what ends the connection that gives way for it, if one has to. The lock is held.
func (p *Preauth) bound(e *Entry) (ends []func()) {
	switch own := p.addresses[e.address]; {
	case own != nil && own.Len() >= p.maxEach:
		ends = append(ends, p.evict(own, BoundPerAddress))
	case p.all.Len() >= p.max:
		ends = append(ends, p.evict(p.all, BoundPreauth))
	}
	own := p.addresses[e.address]
	if own == nil {
		own = list.New()
		p.addresses[e.address] = own
	}
	e.inAll, e.inOwn = p.all.PushBack(e), own.PushBack(e)
	return ends
}

// evict takes the oldest of a list out of the set and returns what ends it. The lock is held.
func (p *Preauth) evict(from *list.List, bound string) func() {
	oldest := from.Front().Value.(*Entry)
	p.remove(oldest)
	oldest.evicted = true
	if p.Evicted != nil {
		p.Evicted(bound)
	}
	return oldest.evict
}

// makeRoom ends the oldest connection whose grace is over, now or as soon as there is one, because s is full.
func (p *Preauth) makeRoom(s *Slots) {
	p.mu.Lock()
	if p.all.Len() == 0 {
		p.wanted = s
		p.mu.Unlock()
		return
	}
	end := p.evict(p.all, BoundConnections)
	p.tell()
	p.mu.Unlock()
	end()
}

// Leave takes the connection out of the set: its first record is complete, or it ended. It may be called more than once.
func (e *Entry) Leave() {
	e.set.mu.Lock()
	defer e.set.mu.Unlock()
	if e.inFresh != nil || e.inAll != nil {
		e.set.remove(e)
		e.set.tell()
	}
}

// Hand replaces what is called when the connection has to give way. False: it has given way already.
func (e *Entry) Hand(evict func()) bool {
	e.set.mu.Lock()
	defer e.set.mu.Unlock()
	e.evict = evict
	return !e.evicted
}

// remove takes e out of its lists. The lock is held.
func (p *Preauth) remove(e *Entry) {
	if e.inFresh != nil {
		p.fresh.Remove(e.inFresh)
		e.inFresh = nil
		return
	}
	p.all.Remove(e.inAll)
	own := p.addresses[e.address]
	own.Remove(e.inOwn)
	e.inAll, e.inOwn = nil, nil
	if own.Len() == 0 {
		delete(p.addresses, e.address)
	}
}

func (p *Preauth) tell() {
	if p.changed != nil {
		p.changed(p.fresh.Len() + p.all.Len())
	}
}

// addressOf returns the address without port and zone. Connections without one share the zero address.
func addressOf(remote net.Addr) netip.Addr {
	if ip, ok := remote.(interface{ AddrPort() netip.AddrPort }); ok { // TCP or UDP
		return ip.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// Accepted is a connection that has a slot and, until it leaves, a place in the set of connections without a first record.
//
// Existing clients take an orderly end before the first answer for a refused token, and end for good (C-26). So until something is sent, an
// HTTP upgrade not counted, or the sending side is ended on purpose, the system is asked to reset the connection, however it is closed: it does so
// when the broker is killed too.
type Accepted struct {
	net.Conn
	Entry  *Entry
	stream *stream  // below TLS
	raw    net.Conn // below that
	slots  *Slots
	mu     sync.Mutex // held while the connection is closed or moved
	closed bool
	err    error
	heard  func(begin []byte) // gets what comes first, once; may be nil
	limit  clock.Timer        // closes the connection while it is not a session yet; nil when nothing does
	sent   atomic.Bool        // something was written, or will be: the system ends the connection in order
	stuck  atomic.Bool        // the socket did not take all of the last write
	over   atomic.Bool        // the peer has ended the connection, or it is broken
	answer *replacement       // see ReplaceAnswer; may be nil
}

type replacement struct{ old, new string }

// ReplaceAnswer writes new instead, if the first write is exactly old, which must not be
// longer. Call it before any write.
func (a *Accepted) ReplaceAnswer(old, new string) { a.answer = &replacement{old, new} }

// Raw returns the connection as its listener accepted it.
func (a *Accepted) Raw() net.Conn { return a.raw }

// Read is part of net.Conn. Like every connection it has one reader at a time.
func (a *Accepted) Read(p []byte) (int, error) {
	n, err := a.Conn.Read(p)
	if a.heard != nil && n > 0 {
		a.heard(p[:n])
		a.heard = nil
	}
	if err != nil && !isTimeout(err) {
		a.over.Store(true)
	}
	return n, err
}

// Write is part of net.Conn.
func (a *Accepted) Write(p []byte) (int, error) {
	if r := a.answer; r != nil {
		a.answer = nil
		if string(p) == r.old {
			n, err := a.Write([]byte(r.new))
			return min(n, len(p)), err
		}
	}
	a.orderly()
	n, err := a.Conn.Write(p)
	a.stuck.Store(err != nil && isTimeout(err))
	return n, err
}

// tryWrite returns how much the socket takes at once. With TLS that is not known, and so nothing.
func (a *Accepted) tryWrite(p []byte) (int, error) {
	if a.Conn != net.Conn(a.stream) {
		return 0, nil
	}
	a.orderly()
	n, err := a.stream.direct.Load().write(p)
	if n == len(p) {
		a.stuck.Store(false)
	}
	return n, err
}

// orderly makes the system end the connection in order from now on.
func (a *Accepted) orderly() {
	if !a.sent.Swap(true) {
		setLinger(a.raw, -1)
	}
}

// abrupt makes the system end the connection with a reset until something is sent.
func (a *Accepted) abrupt() {
	a.sent.Store(false)
	setLinger(a.raw, 0)
}

// Limit closes the connection after d unless Unlimit is called before. It is called once, before the connection is used.
func (a *Accepted) Limit(d time.Duration) {
	a.limit = a.Entry.set.clock.AfterFunc(d, a.Reset)
}

// Unlimit undoes Limit. It may be called more than once.
func (a *Accepted) Unlimit() {
	if a.limit != nil {
		a.limit.Stop()
	}
}

// Close closes the connection and frees its slot. It may be called more than once.
func (a *Accepted) Close() error {
	switch {
	case a.stuck.Load():
		a.CloseUnread()
	case !a.sent.Load():
		a.Reset()
	}
	a.end(a.Conn.Close)
	return a.err
}

// Reset closes the connection so that the peer cannot take it for an orderly end, and does not wait for anything. Where the peer has
// not taken what it was sent, it is CloseUnread; where the peer has ended the connection already, nothing is left to reset.
func (a *Accepted) Reset() {
	switch {
	case a.stuck.Load():
		a.CloseUnread()
	case a.over.Load():
		a.orderly()
		a.end(a.raw.Close)
	default:
		a.end(a.discard)
	}
}

// CloseUnread ends the sending side behind what was sent. The peer has close_unread_ms to take that; then the connection is reset, and only
// then its slot is free.
func (a *Accepted) CloseUnread() {
	a.once(func() {
		a.Entry.Leave()
		if half, ok := a.raw.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil && a.slots.awaitReader(a) {
			return
		}
		a.err = a.raw.Close()
		a.Entry.Release()
	})
}

// unreadBytes is how much is read off from a peer after CloseUnread. Whoever sends more is reset in its time.
const unreadBytes = 1 << 20

// await reads on after CloseUnread, until the connection is gone, and reports whether the peer has closed. One that did not take everything
// may have ended only its sending side: it keeps its slot until the reset.
func (a *Accepted) await() bool {
	_ = a.raw.SetReadDeadline(time.Time{}) // fails only when the connection is closed, which the read reports too
	buf := GetBuffer(smallestBuffer)
	defer PutBuffer(buf)
	for left := unreadBytes; left > 0; {
		n, err := a.raw.Read(buf)
		left -= n
		if err == nil {
			continue
		}
		if PeerClosed(err) && (err != io.EOF || !a.stuck.Load()) {
			a.slots.gone(a)
		}
		return PeerClosed(err)
	}
	return false
}

// once calls the first function that closes the connection, and no other.
func (a *Accepted) once(closing func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.closed {
		a.closed = true
		closing()
	}
}

// Move makes the connection count for other slots and another set, as if it was accepted now. It is called before the connection is a
// session. False: no slot is free, or the connection is closed; it then counts where it did.
func (a *Accepted) Move(slots *Slots, preauth *Preauth) bool {
	a.mu.Lock()
	if a.closed || !slots.Addresses.take(a.Entry.address) {
		a.mu.Unlock()
		return false
	}
	if !slots.tryTake() {
		slots.Addresses.release(a.Entry.address)
		a.mu.Unlock()
		return false
	}
	a.Entry.Leave()
	a.Entry.Release()
	a.enter(slots, preauth)
	a.mu.Unlock()
	a.makeRoom()
	return true
}

// enter notes the slot that was taken for the connection, and puts it into the set.
func (a *Accepted) enter(slots *Slots, preauth *Preauth) {
	a.slots = slots
	a.Entry = preauth.Add(a.raw.RemoteAddr(), a.Reset)
	a.Entry.slots = slots
}

// makeRoom lets a connection without a first record give way when the last slot is taken.
func (a *Accepted) makeRoom() {
	if a.slots.full() {
		a.Entry.set.makeRoom(a.slots)
	}
}

// end closes the connection with a function, once.
func (a *Accepted) end(closing func() error) {
	a.once(func() {
		a.err = closing()
		a.Entry.Leave()
		a.Entry.Release()
	})
}

// discard closes the connection with a reset: the system drops what it has not sent.
func (a *Accepted) discard() error { return discard(a.raw) }

func discard(nc net.Conn) error {
	setLinger(nc, 0)
	return nc.Close()
}

// setLinger chooses how the system ends a connection: 0 is a reset, -1 an end in order.
func setLinger(nc net.Conn, seconds int) {
	if tcp, ok := nc.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(seconds) // fails only when the connection is closed
	}
}

// CloseWrite ends the sending side.
func (a *Accepted) CloseWrite() error {
	a.orderly()
	return closeWrite(a.Conn)
}

// upgraded reports that the connection does not speak HTTP any more: Close ends it at once, and no record was sent.
func (a *Accepted) upgraded() {
	a.abrupt()
	if secure, ok := a.Conn.(*tlsConn); ok {
		secure.notify.Store(false)
	}
}

// Listener accepts connections within Slots and enters them into Preauth. It is a net.Listener, so that an HTTP server can use
// it; what Accept returns is an *Accepted.
type Listener struct {
	net.Listener
	slots   *Slots
	preauth *Preauth
	failed  func(err error)
	secure  *TLS // nil: connections are plain
	// Mistaken, when set, is called with the address of a peer that begins with a handshake of TLS on a plain listener. It is set before the first Accept.
	Mistaken func(remote net.Addr)
	closed   bool // guarded by slots.mu
	ended    chan struct{}
	once     sync.Once
}

// Listen wraps an open listener. failed, when not nil, gets errors after which accepting goes on.
func Listen(inner net.Listener, slots *Slots, preauth *Preauth, failed func(err error)) *Listener {
	return &Listener{Listener: inner, slots: slots, preauth: preauth, failed: failed, ended: make(chan struct{})}
}

// Secure makes every connection one over TLS. It is called before the first Accept.
func (l *Listener) Secure(t *TLS) { l.secure = t }

// Pauses between attempts to accept after the system had no room, such as too few descriptors.
const (
	acceptPause    = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// Accept is part of net.Listener. After Close it returns net.ErrClosed.
func (l *Listener) Accept() (net.Conn, error) {
	pause := acceptPause
	for {
		if !l.slots.await(l) {
			return nil, net.ErrClosed
		}
		nc, err := l.Listener.Accept()
		if err == nil && l.slots.Addresses.take(addressOf(nc.RemoteAddr())) {
			return l.admit(nc)
		}
		l.slots.stopped(l)
		switch {
		case err == nil:
			_ = discard(nc) // its address is at the limit; a reset, so that the client reconnects later (C-26)
			continue
		case errors.Is(err, net.ErrClosed):
			return nil, net.ErrClosed
		case isTimeout(err): // the last slot was taken through another listener
			continue
		}
		if l.failed != nil {
			l.failed(err)
		}
		select {
		case <-l.ended:
			return nil, net.ErrClosed
		case <-time.After(pause): // real time: it is the system that has to recover
			pause = min(2*pause, acceptPauseMax)
		}
	}
}

func (l *Listener) admit(nc net.Conn) (net.Conn, error) {
	if !l.slots.take(l) {
		l.slots.Addresses.release(addressOf(nc.RemoteAddr()))
		_ = discard(nc) // W-37
		return nil, net.ErrClosed
	}
	if tcp, ok := nc.(*net.TCPConn); ok {
		// W-11. They fail only on a connection that is gone, which the first read reports.
		_ = tcp.SetNoDelay(true)
		_ = tcp.SetKeepAlive(true)
	}
	below := &stream{Conn: nc}
	a := &Accepted{Conn: below, stream: below, raw: nc}
	a.abrupt()
	switch {
	case l.secure != nil:
		a.Conn = l.secure.secure(below)
	case l.Mistaken != nil:
		a.heard = func(begin []byte) {
			if beginsTLS(begin) {
				l.Mistaken(nc.RemoteAddr())
			}
		}
	}
	a.enter(l.slots, l.preauth)
	a.makeRoom()
	return a, nil
}

// Close stops accepting. Connections that were accepted stay open.
func (l *Listener) Close() error {
	l.slots.mu.Lock()
	l.closed = true
	l.slots.changed.Broadcast()
	l.slots.mu.Unlock()
	l.once.Do(func() { close(l.ended) })
	return l.Listener.Close()
}

// wake ends a waiting Accept, or lets later ones wait again.
func (l *Listener) wake(deadline time.Time) {
	if d, ok := l.Listener.(interface{ SetDeadline(time.Time) error }); ok {
		_ = d.SetDeadline(deadline)
	}
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}
