package fitz

import (
	"context"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// link is a client's second session, which carries only blocks, so that renewals and small requests never queue behind
// them (T-40). It is opened on first use and closed when idle.
type link struct {
	baseService

	mu        sync.Mutex
	session   *session
	dial      *linkDial     // in progress
	users     int           // transfers
	idleSince time.Duration // when the last of them ended
	idle      chan struct{} // closed when there is no transfer; nil: not waited for
	wake      chan struct{} // holds something when the session's watcher should look again
	slots     [slotUses][contents]*slots
}

func (c *engine) link() *link { return serviceOf[*link](c) }

// linkDial is one attempt to open the second session, which all transfers share.
type linkDial struct {
	done    chan struct{}
	session *session
	err     error
}

// join counts a transfer, which keeps the session open until part.
func (l *link) join() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users++
}

func (l *link) part(now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users--
	if l.users > 0 {
		return
	}
	l.idleSince = now
	notify(l.wake)
	if l.idle != nil {
		close(l.idle)
		l.idle = nil
	}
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

// opening ends the session if the first one has reached another broker lifetime. After a failover the old broker may be
// silent, and its transfers are over.
func (l *link) opening(first *session, _ bool) {
	l.mu.Lock()
	s := l.session
	l.mu.Unlock()
	if s != nil && s.lifetime() != first.lifetime() {
		s.end(local(sdk.CodeConnLost, "the broker was replaced", nil))
	}
}

// linkSession returns the second session, after one attempt to open it if there is none.
func (c *engine) linkSession(ctx context.Context) (*session, error) {
	l := c.link()
	l.mu.Lock()
	s, dial := l.session, l.dial
	if s != nil && !s.hasEnded() {
		l.mu.Unlock()
		return s, nil
	}
	starts := dial == nil
	if starts {
		dial = &linkDial{done: make(chan struct{})}
		l.dial = dial
	}
	l.mu.Unlock()
	if starts {
		c.background(func() { c.runLink(dial) })
	}
	select {
	case <-dial.done:
		return dial.session, dial.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-c.life.Done():
		return nil, errClosed
	}
}

// runLink opens the second session, and closes it when it is not needed any more.
func (c *engine) runLink(dial *linkDial) {
	l, wake := c.link(), make(chan struct{}, 1)
	s, issuer, err := c.dialLink()
	l.mu.Lock()
	l.session, l.dial, l.wake = s, nil, wake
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
		left, retired := l.retire(s, c.clock.Now()-patience)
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
func (l *link) retire(s *session, cutoff time.Duration) (left time.Duration, retired bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users > 0 {
		return never, false
	}
	if l.idleSince > cutoff {
		return l.idleSince - cutoff, false
	}
	if l.session == s {
		l.session = nil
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
	r.preferred = &c.latestSession().target
	if r.token, issuer, err = c.linkCredential(ctx); err == nil {
		s, err = r.run(ctx)
	}
	if issuer != nil && CodeOf(err) == sdk.CodeAuthRejected {
		err = errTicketEnded
	}
	switch code := CodeOf(err); {
	case err == nil:
	case c.life.Err() != nil:
		return nil, nil, errClosed
	case code == sdk.CodeConfigInvalid, code == sdk.CodeAuthRejected, code == sdk.CodeConnUnsupported:
		return nil, nil, err
	default:
		return nil, nil, guarded(sdk.CodeConnRefused, err, r.token)
	}
	if err := s.require(wire.CapTransfer); err != nil {
		s.transport.close()
		return nil, nil, err
	}
	s.second = true
	s.start()
	return s, issuer, nil
}
