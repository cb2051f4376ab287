package fitz

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// engine is the connection of a client. It keeps a session open, hands that to calls, and tells its services what
// happens to sessions. It knows no domain.
type engine struct {
	options *options
	key     uint64 // tells the broker which sessions are this client's (N-18)
	clock   Clock
	status  *feed[ConnStatus]
	events  chan notable
	alerts  pendingAlerts

	services  []service
	receivers receivers // of all services
	// leave finishes the work of a session that has got GOAWAY, and returns why the session ends.
	leave func(*session, wire.Goaway) error
	// barrier is a request that changes nothing, and whose reply confirms all earlier messages.
	barrier step
	// beginClose starts what Close does, and does not wait.
	beginClose func()

	life  context.Context // of everything in the background
	stop  context.CancelCauseFunc
	tasks sync.WaitGroup // none begins after the end of life
	ended chan struct{}  // closed when nothing of the client is left

	addresses []address
	server    string  // the addresses in errors and telemetry
	reached   *target // of the latest session

	asking   chan struct{} // holds something while the source of tokens runs
	token    string        // the last one
	again    bool          // it is sent once more
	refusals int           // of tokens in a row

	outage  outage
	lockout atomic.Pointer[Error] // see closeError

	mu           sync.Mutex
	current      *session // for new calls; nil while there is none
	latest       *session // also while it takes no new calls
	changed      chan struct{}
	closed       error // why no new call begins any more
	waiting      int   // requests that wait to be sent
	waitingBytes int64

	unknownRecords atomic.Uint64
	lateReplies    atomic.Uint64
}

// newClientKey draws a number that no other client can guess.
func newClientKey() uint64 {
	var key [8]byte
	_, _ = rand.Read(key[:]) // it never fails
	return binary.BigEndian.Uint64(key[:])
}

// newEngine returns an engine that is not connected. Its services, leave, barrier and beginClose must be set
// before connect.
func newEngine(o *options, at []address) *engine {
	c := &engine{
		options: o, addresses: at, server: describe(at), clock: o.clock, key: newClientKey(),
		events:  make(chan notable, bounds.SDKEventsMax),
		status:  newFeed(o.limits.StatusEvents, ConnStatus{State: sdk.ConnConnecting}),
		ended:   make(chan struct{}),
		asking:  make(chan struct{}, 1),
		changed: make(chan struct{}),
		alerts:  pendingAlerts{fell: make(chan struct{}, 1)},
	}
	c.life, c.stop = context.WithCancelCause(context.Background())
	return c
}

// connect opens the first session, and starts keeping one open. After an error the engine has ended.
func (c *engine) connect(ctx context.Context) error {
	c.checkServiceName()
	go c.report()
	c.outage = outage{began: c.clock.Now()}
	s, err := c.dial(ctx)
	if err != nil && c.options.wait && CodeOf(err) != sdk.CodeConfigInvalid && !c.isLockout(err) && ctx.Err() == nil {
		c.reportFailedAttempt(err)
		s, err = c.redial(ctx, err, 0)
	}
	if err != nil {
		if c.options.wait && c.isLockout(err) {
			c.reportLockout(err)
		}
		c.stop(err)
		c.flushAlerts(c.options.limits.CloseTimeout / 8)
		close(c.ended)
		return err
	}
	c.open(s)
	c.background(func() { c.run(s) })
	return nil
}

// failoverSession is how long a session with a new broker lifetime must last to reset the backoff. A broker that
// crashes sooner is not hammered (W-27).
const failoverSession = time.Second

// run keeps a session until Close, or until a fixed JWT has expired.
func (c *engine) run(s *session) {
	failures := 0 // to keep one
	previous := s.lifetime()
	for {
		opened := c.clock.Now()
		reason := c.stay(s)
		c.outage = outage{began: c.clock.Now()}
		c.lose(s, reason)
		lasted := c.clock.Now() - opened
		if lasted >= sdk.DefaultReconnectBackoffReset || s.lifetime() != previous && lasted >= failoverSession {
			failures = 0
		}
		previous = s.lifetime()
		var err error
		if s, err = c.redial(c.life, reason, failures); err != nil {
			if c.isLockout(err) {
				c.reportLockout(err)
				c.lockOut(err)
			}
			return
		}
		failures++
		c.open(s)
	}
}

// stay waits until the session has ended or is to be left, and returns why.
func (c *engine) stay(s *session) error {
	select {
	case m := <-s.leaving:
		return c.leave(s, m)
	case <-s.done:
		return s.err
	case <-c.life.Done():
		return c.closeError()
	}
}

// until waits for something, at most for d and as long as the session lives. The error is why it does not.
func (c *engine) until(s *session, happened <-chan struct{}, d time.Duration) error {
	late, stop := after(c.clock, d)
	defer stop()
	select {
	case <-happened:
		return nil
	case <-late:
		return nil
	case <-s.done:
		return s.err
	case <-c.life.Done():
		return c.closeError()
	}
}

// open makes a session the current one.
func (c *engine) open(s *session) {
	previous := c.latestSession()
	restarted := previous != nil && previous.lifetime() != s.lifetime()
	for _, v := range c.services {
		v.opening(s, restarted)
	}
	c.use(s)
	for _, v := range c.services {
		v.opened(s)
	}
	now, _ := c.status.latest()
	c.event(Event{Name: sdk.EventConnected, Count: now.Sessions})
	c.reportRestored()
}

// lose ends a session, and with it everything that belongs to it.
func (c *engine) lose(s *session, reason error) {
	c.use(nil)
	if c.life.Err() == nil {
		c.setStatus(func(now *ConnStatus) {
			*now = ConnStatus{State: sdk.ConnReconnecting, Reason: reason, Sessions: now.Sessions}
		})
	}
	s.leave(reason)
	c.event(Event{Name: sdk.EventConnectionLost, Err: reason})
}

// use gives new calls a session, or none.
func (c *engine) use(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Under the same lock, so that no call succeeds in a session that the status does not show yet.
	if now, _ := c.status.latest(); s != nil && now.State != sdk.ConnClosed {
		c.status.put(ConnStatus{State: sdk.ConnReady, Sessions: now.Sessions + 1, BrokerLifetime: s.lifetime()})
	}
	c.current = s
	if s != nil {
		c.latest = s
	}
	c.wake()
}

// wake lets calls that wait for a session look again. The lock is held.
func (c *engine) wake() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// redial opens a session after a failure, however many attempts it takes. The error is that of ctx, or a lockout.
func (c *engine) redial(ctx context.Context, reason error, failures int) (*session, error) {
	for ; ; failures++ {
		if err := sleep(ctx, c.clock, min(c.redialDelay(reason, failures), c.redialCap())); err != nil {
			return nil, err
		}
		s, err := c.dial(ctx)
		if err == nil || ctx.Err() != nil {
			return s, err
		}
		reason = err
		c.event(Event{Name: sdk.EventConnectFailed, Err: reason, Count: uint64(failures + 1)})
		if c.isLockout(reason) {
			return nil, reason
		}
		c.reportFailedAttempt(reason)
		c.setStatus(func(now *ConnStatus) { now.Reason = reason })
	}
}

// redialDelay is the time until the next attempt to connect. After a refused token it is longer: keys rotate, clocks
// heal and permissions are granted, but not at once.
func (c *engine) redialDelay(reason error, attempt int) time.Duration {
	if CodeOf(reason) == sdk.CodeAuthRejected {
		return c.delay(sdk.DefaultTokenBackoff, c.refusals-1)
	}
	return c.delay(sdk.DefaultReconnectBackoff, attempt)
}

// redialCap is the longest delay, so that the backoff does not sleep past the deadline of a held key (K-39).
func (c *engine) redialCap() time.Duration {
	left := never
	for _, v := range c.services {
		left = min(left, v.timeLeft())
	}
	return max(left/sdk.DefaultRedialFraction, sdk.DefaultRedialMin)
}

// delay returns the delay before an attempt, counted from 0. Half of it is random.
func (c *engine) delay(b sdk.Backoff, attempt int) time.Duration {
	delay := float64(b.First)
	for range attempt {
		if delay *= b.Factor; delay >= float64(b.Cap) {
			break
		}
	}
	delay = min(delay, float64(b.Cap))
	return time.Duration(delay/2 + c.options.random()*delay/2)
}

// background runs a task that Close waits for. False: the client has ended, and f is not called.
func (c *engine) background(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return false
	}
	c.tasks.Go(f)
	return true
}

// ready returns the session for new calls, or waits for one, at most for the request timeout behind that wait. bytes is
// the size of the request.
func (c *engine) ready(ctx context.Context, bytes int, wait time.Duration) (*session, error) {
	return c.readyWithin(ctx, bytes, c.readyLimit(wait))
}

// readyLimit returns how long a request with that wait may be without a session.
func (c *engine) readyLimit(wait time.Duration) time.Duration {
	return min(wait, math.MaxInt64/2) + c.options.limits.RequestTimeout
}

// readyWithin is ready with the whole time limit.
func (c *engine) readyWithin(ctx context.Context, bytes int, limit time.Duration) (*session, error) {
	return c.readyExcept(ctx, bytes, limit, func(*session) bool { return false })
}

// readyExcept is readyWithin for a call that cannot use every session. It waits for the successor of an unfit one.
func (c *engine) readyExcept(ctx context.Context, bytes int, limit time.Duration, unfit func(*session) bool) (*session, error) {
	usable := func() (*session, <-chan struct{}, error) {
		s, changed, err := c.usable()
		if s != nil && unfit(s) {
			s = nil
		}
		return s, changed, err
	}
	s, changed, err := usable()
	if s != nil || err != nil {
		return s, err
	}
	leave, err := c.queue(bytes)
	if err != nil {
		return nil, err
	}
	defer leave()
	overdue, stop := after(c.clock, limit)
	defer stop()
	for s == nil && err == nil {
		select {
		case <-changed:
			s, changed, err = usable()
		case <-ctx.Done():
			err = ctx.Err()
		case <-overdue:
			err = local(sdk.CodeRequestTimeout, "no session", nil).but(sdk.OutcomeRejected)
		}
	}
	return s, err
}

// closingMark is the key of a context value. It marks requests that a closing client still sends.
type closingMark struct{}

func sendsWhileClosing(ctx context.Context) bool { return ctx.Value(closingMark{}) != nil }

// awaitSession waits for a session, however long that takes. Nil: ctx has ended, as it must with the client.
func (c *engine) awaitSession(ctx context.Context) *session {
	for ctx.Err() == nil {
		s, changed, closed := c.usable()
		if closed != nil && sendsWhileClosing(ctx) {
			s = c.live()
		}
		if s != nil {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// queue takes a place among the requests that wait to be sent.
func (c *engine) queue(bytes int) (leave func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limits := &c.options.limits
	if c.waiting >= limits.Queue || c.waitingBytes+int64(bytes) > limits.QueueBytes {
		return nil, errQueueFull
	}
	c.waiting++
	c.waitingBytes += int64(bytes)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.waiting--
		c.waitingBytes -= int64(bytes)
	}, nil
}

// usable returns the session for new calls. The channel is closed as soon as there may be another.
func (c *engine) usable() (s *session, changed <-chan struct{}, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil || c.current == nil || c.current.hasEnded() {
		return nil, c.changed, c.closed
	}
	return c.current, c.changed, nil
}

// live returns the latest session unless it has ended, also while it takes no new calls.
func (c *engine) live() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest.hasEnded() {
		return nil
	}
	return c.latest
}

func (c *engine) latestSession() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// anySession is whatever session a client has.
type anySession struct{ engine *engine }

// Exchange implements sdk.Caller.
func (a anySession) Exchange(
	ctx context.Context, op *sdk.Operation, route string, message sdk.Message, reply sdk.Reply,
) error {
	return a.engine.exchange(ctx, op, route, message, reply, 0)
}

// exchange sends a request, which the broker may hold for wait, and reads its reply. An operation that changes nothing
// is tried again when it fails for a reason that passes (errors.md section 2).
func (c *engine) exchange(
	ctx context.Context, op *sdk.Operation, route string, message sdk.Message, reply sdk.Reply, wait time.Duration,
) error {
	if op.Shortened != nil && wait > 0 {
		return c.outlast(ctx, op, route, message, reply, wait)
	}
	d, err := newDraft(op, route, message)
	if err != nil {
		return err
	}
	for attempt := 0; ; {
		s, err := c.ready(ctx, d.size, 0)
		if err == nil && op.Needs != nil {
			err = s.require(op.Needs(message))
		}
		if err == nil {
			r := d.request(op.Type)
			r.wait, r.parks = min(wait, math.MaxInt64/2), wait > 0
			err = s.exchange(ctx, r, reply)
		}
		if isUnsent(err) {
			continue
		}
		retry := RetryOf(err)
		attempt++
		if retry != sdk.RetryBackoff && retry != sdk.RetryReconnect || !op.ReadOnly ||
			attempt >= sdk.DefaultRetryAttempts {
			return in(op.Name, route, err)
		}
		if err := c.pause(ctx, c.delay(sdk.DefaultRetryBackoff, attempt-1)); err != nil {
			return in(op.Name, route, err)
		}
	}
}

// ask is an operation of one request, in whatever session the client has.
func (c *engine) ask(ctx context.Context, op *sdk.Operation, route string, m sdk.Message, reply sdk.Reply) error {
	return c.poll(ctx, op, route, m, reply, 0)
}

// poll is ask for a request that waits in the broker, at most for wait.
func (c *engine) poll(
	ctx context.Context, op *sdk.Operation, route string, m sdk.Message, reply sdk.Reply, wait time.Duration,
) error {
	ctx, done := c.begin(ctx, op, route)
	err := c.exchange(ctx, op, route, m, reply, wait)
	done(err)
	return err
}

func (c *engine) askVia(
	ctx context.Context, via sdk.Caller, op *sdk.Operation, route string, m sdk.Message, reply sdk.Reply,
) error {
	ctx, done := c.begin(ctx, op, route)
	err := via.Exchange(ctx, op, route, m, reply)
	done(err)
	return err
}

// persist repeats a read for as long as it fails for a reason that passes (K-34, S-62). A mistake of the broker does
// not pass.
func persist[T any](ctx context.Context, c *engine, read func() (T, error)) (T, error) {
	for attempt := 0; ; attempt++ {
		result, err := read()
		if !passes(err) || CodeOf(err) == sdk.CodeProtocolViolation {
			return result, err
		}
		if err := c.pause(ctx, c.delay(sdk.DefaultGapBackoff, attempt)); err != nil {
			return result, err
		}
	}
}

// pause waits until d has passed, unless ctx or the client ends before.
func (c *engine) pause(ctx context.Context, d time.Duration) error {
	passed, stop := after(c.clock, d)
	defer stop()
	select {
	case <-passed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.life.Done():
		return c.closeError()
	}
}

// errClosed is what everything fails with after the program has called Close. Return it through closeError.
var errClosed = local(sdk.CodeConnClosed, "the client was closed", nil)

// refuse lets no new call begin, and returns the latest session.
func (c *engine) refuse() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = c.closeError()
	c.wake()
	return c.latest
}

// terminate ends the session and everything in the background, waits for that, and reports the client as closed.
func (c *engine) terminate() {
	c.mu.Lock()
	c.stop(c.closeError())
	c.mu.Unlock()
	c.tasks.Wait()
	c.flushAlerts(c.options.limits.CloseTimeout / 8)
	c.setStatus(func(now *ConnStatus) {
		*now = ConnStatus{State: sdk.ConnClosed, Reason: c.closeReason(), Sessions: now.Sessions}
	})
	close(c.ended)
}
