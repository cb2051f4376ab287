package fitz

import (
	"context"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// link has a client's second sessions, which carry only blocks, so that renewals and small requests never queue behind
// them (T-40).
type link struct {
	baseService

	mu    sync.Mutex
	lanes []*lane       // only the first is used, except over QUIC
	users int           // transfers
	idle  chan struct{} // closed when there is no transfer; nil: not waited for
	slots [slotUses][contents]*slots
}

// lane is one second session, which is opened on first use and closed when idle. The link's lock guards it.
type lane struct {
	session   *session
	dial      *linkDial     // in progress
	users     int           // transfers
	idleSince time.Duration // when the last of them ended
	wake      chan struct{} // holds something when the session's watcher should look again
}

func (c *engine) link() *link { return serviceOf[*link](c) }

// linkDial is one attempt to open a second session, which the transfers of its lane share.
type linkDial struct {
	done    chan struct{}
	session *session
	err     error
}

// join counts a transfer, which keeps a session open until part.
func (l *link) join(t *transfer) {
	overQUIC := t.engine.overQUIC()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users++
	if !overQUIC { // there a transfer that still waits for its slot must not occupy a stream
		l.enterLane(t, l.firstLane())
	}
}

func (l *link) part(t *transfer, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaveLane(t, now)
	t.parted = true
	l.users--
	if l.users == 0 && l.idle != nil {
		close(l.idle)
		l.idle = nil
	}
}

// overQUIC reports whether the latest main session is a QUIC stream.
func (c *engine) overQUIC() bool { return c.latestSession().quicStream() != nil }

// firstLane returns the lane that all transfers share without QUIC. The lock is held.
func (l *link) firstLane() *lane {
	if len(l.lanes) == 0 {
		l.lanes = append(l.lanes, &lane{})
	}
	return l.lanes[0]
}

// freeLane returns a lane without transfers, or at the limit the one with the fewest (T-55). The lock is held.
func (l *link) freeLane() *lane {
	best := l.firstLane()
	for _, other := range l.lanes {
		if other.users < best.users {
			best = other
		}
	}
	if best.users > 0 && len(l.lanes) < bounds.SDKQUICTransferStreamsMax {
		best = &lane{}
		l.lanes = append(l.lanes, best)
	}
	return best
}

// enterLane and leaveLane count a transfer in a lane. The lock is held.
func (l *link) enterLane(t *transfer, to *lane) {
	t.lane = to
	to.users++
}

func (l *link) leaveLane(t *transfer, now time.Duration) {
	from := t.lane
	if from == nil {
		return
	}
	t.lane = nil
	from.users--
	if from.users == 0 {
		from.idleSince = now
		notify(from.wake)
	}
}

// laneFor returns the lane of a transfer that connects, or nil if it is closed. The main session may have changed its
// transport since the last time. The lock is held.
func (l *link) laneFor(t *transfer, overQUIC bool, now time.Duration) *lane {
	switch {
	case t.parted:
	case overQUIC && (t.lane == nil || t.lane.users > 1):
		l.leaveLane(t, now)
		l.enterLane(t, l.freeLane())
	case !overQUIC && t.lane != l.firstLane():
		l.leaveLane(t, now)
		l.enterLane(t, l.firstLane())
	}
	return t.lane
}

// share returns how many blocks one transfer may leave unanswered. All transfers together keep to two full windows,
// which limits the client's memory and the replies that the broker must queue.
func (l *link) share() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(2*bounds.AttachmentWindowMax/max(l.users, 1), bounds.AttachmentWindowMax)
}

// awaitIdle waits until no transfer runs, or ctx ends.
func (l *link) awaitIdle(ctx context.Context) {
	l.mu.Lock()
	if l.users > 0 && l.idle == nil {
		l.idle = make(chan struct{})
	}
	idle := l.idle
	l.mu.Unlock()
	if idle != nil {
		select {
		case <-idle:
		case <-ctx.Done():
		}
	}
}

// opening ends the second sessions if the first one has reached another broker lifetime. After a failover the old
// broker may be silent, and its transfers are over.
func (l *link) opening(first *session, _ bool) {
	var sessions []*session
	l.mu.Lock()
	for _, each := range l.lanes {
		sessions = append(sessions, each.session)
	}
	l.mu.Unlock()
	for _, s := range sessions {
		if s != nil && s.lifetime() != first.lifetime() {
			s.end(local(sdk.CodeConnLost, "the broker was replaced", nil))
		}
	}
}

// linkSession returns a transfer's second session, after one attempt to open it if there is none.
func (c *engine) linkSession(ctx context.Context, t *transfer) (*session, error) {
	l, overQUIC, now := c.link(), c.overQUIC(), c.clock.Now()
	l.mu.Lock()
	own := l.laneFor(t, overQUIC, now)
	if own == nil {
		l.mu.Unlock()
		return nil, context.Canceled
	}
	s, dial := own.session, own.dial
	if s != nil && !s.hasEnded() {
		l.mu.Unlock()
		return s, nil
	}
	starts := dial == nil
	if starts {
		dial = &linkDial{done: make(chan struct{})}
		own.dial = dial
	}
	l.mu.Unlock()
	if starts {
		c.background(func() { c.runLink(own, dial) })
	}
	select {
	case <-dial.done:
		return dial.session, dial.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-c.life.Done():
		return nil, c.closeError()
	}
}

// runLink opens a lane's second session, and closes it when it is not needed any more.
func (c *engine) runLink(own *lane, dial *linkDial) {
	l, wake := c.link(), make(chan struct{}, 1)
	s, issuer, err := c.dialLink()
	l.mu.Lock()
	own.session, own.dial, own.wake = s, nil, wake
	l.mu.Unlock()
	dial.session, dial.err = s, err
	close(dial.done)
	if err != nil {
		return
	}
	defer s.leave(errClosed)
	patience := bounds.SDKTransferIdleMs * time.Millisecond
	var ticketEnded <-chan struct{}
	if issuer != nil {
		ticketEnded = issuer.done
	}
	for !s.hasEnded() && c.life.Err() == nil {
		left, retired := l.retire(own, s, c.clock.Now()-patience)
		if retired {
			return
		}
		var due <-chan struct{}
		stop := func() bool { return false }
		if left != never {
			due, stop = after(c.clock, left)
		}
		select {
		case <-s.leaving: // the broker waits for this session before it exits
			patience = 0
		case <-ticketEnded:
			ticketEnded = nil
			// The broker may notice the loss much later, and would then close this session under the pipes of new calls.
			if !issuer.leftInOrder() && c.life.Err() == nil {
				s.end(local(sdk.CodeConnLost, "the main session was lost", nil))
			}
		case <-wake:
		case <-due:
		case <-s.done:
		case <-c.life.Done():
		}
		stop()
	}
}

// retire takes a session out of use if it has been idle since the cutoff. Otherwise it returns how much longer it must
// stay idle, which is never while a transfer runs.
func (l *link) retire(own *lane, s *session, cutoff time.Duration) (left time.Duration, retired bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own.users > 0 {
		return never, false
	}
	if own.idleSince > cutoff {
		return own.idleSince - cutoff, false
	}
	if own.session == s {
		own.session = nil
	}
	return 0, true
}

// dialLink makes one attempt to open the second session, first at the target of the first session. issuer is the session
// whose ticket it has presented, or nil.
func (c *engine) dialLink() (s, issuer *session, err error) {
	ctx, cancel := withTimeout(c.life, c.clock, c.options.limits.ConnectTimeout, errLate)
	defer cancel()
	r, err := c.newRace()
	if err != nil {
		return nil, nil, err
	}
	main := c.latestSession()
	r.preferred, r.beside = &main.target, main.quicStream()
	if r.token, issuer, err = c.linkCredential(ctx); err == nil {
		s, err = r.run(ctx)
	}
	if issuer != nil && CodeOf(err) == sdk.CodeAuthRejected {
		err = errTicketEnded
	}
	switch code := CodeOf(err); {
	case err == nil:
	case c.life.Err() != nil:
		return nil, nil, c.closeError()
	case code == sdk.CodeConfigInvalid, code == sdk.CodeAuthRejected, code == sdk.CodeConnUnsupported:
		return nil, nil, err
	default:
		return nil, nil, guarded(sdk.CodeConnRefused, err, r.token)
	}
	s.second = true
	s.start()
	return s, issuer, nil
}
