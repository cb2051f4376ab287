package fitz

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// QueueHandler handles one message. When it returns nil the message is completed. An error or a panic is logged and
// uses an attempt: the message is redelivered after the broker's backoff, with the error as its LastError. To choose
// another outcome, call Retry, Reject or Snooze on the message.
//
// ctx is cancelled when the consumer is closed, at ConsumeOptions.Timeout, when the job is cancelled, purged or
// suspended, and before the reservation can have expired.
//
// A lost connection cancels it only during about the handler's first second; after that, the handler outlasts
// reconnects and broker restarts. Once cancelled, the handler must return: it occupies a slot until it does.
//
// Once ctx is cancelled, nil completes the message only if the handler cannot have noticed: it never called ctx.Done,
// as most functions that take a context do, and got no error from ctx.Err. Otherwise the message is redelivered. A
// handler that has finished its work anyway says so with the message's Complete or Commit.
//
// Until the job has an outcome, a send with ctx, the job's queue and its unique key fails with job.own_key, because it
// would store nothing. Send the successor in the message's Commit.
type QueueHandler func(ctx context.Context, message *QueueMessage) error

// QueueConsumer hands the messages of a selector to a handler, in every session of its client, until it is drained or
// closed. All methods may be called from any goroutine.
type QueueConsumer struct {
	engine   *engine
	set      *consumerSet
	selector string
	handler  QueueHandler
	options  ConsumeOptions
	observer sdk.JobObserver // nil for most consumers

	bodyEncoder sdk.BodyEncoder // of the typed handle that has started it, or nil

	serving     context.Context // ends when it takes nothing more; its cause is why
	stopServing context.CancelCauseFunc
	life        context.Context // of its requests
	end         context.CancelFunc
	requests    sync.WaitGroup // goroutines that wait for a reply
	wake        chan struct{}  // holds something when run may have work
	done        chan struct{}  // closed when the consumer has ended

	// mu guards the rest, and all jobs and outcomes. Nothing waits or calls the program while it is held. It may be
	// held while taking the client's lock, but not a session's.
	mu sync.Mutex
	intake
	handlers
	renewal
	outcomes
	watchdog
	logged    logLimiter
	warned    []string // names and kinds of the events that are emitted only once
	failure   error    // that has stopped the consumer
	timers    []Timer  // that limit the end of the consumer
	abandoned bool     // handlers are no longer waited for
	ended     bool
}

// Consume starts a consumer of the queues that match a selector such as queue://acme/jobs/*, and returns when the
// broker has answered its first request. A message can come more than once, with the same id.
func (q *QueueClient) Consume(
	ctx context.Context, selector string, handler QueueHandler, o *ConsumeOptions,
) (*QueueConsumer, error) {
	k, err := q.newConsumer(ctx, selector, handler, o)
	if err != nil {
		return nil, err
	}
	if _, err := k.start(ctx); err != nil {
		return nil, err
	}
	if sdk.ChecksConsumer(ctx) {
		k.whileServing(func() { serviceOf[*StreamClient](q.engine).checkConsumer(k) })
	}
	return k, nil
}

// newConsumer checks the arguments of Consume, and returns a consumer that has not started.
func (q *QueueClient) newConsumer(
	ctx context.Context, selector string, handler QueueHandler, o *ConsumeOptions,
) (*QueueConsumer, error) {
	options, err := o.complete()
	k := &QueueConsumer{
		engine: q.engine, set: q.consumers, selector: selector, handler: handler, options: options,
		observer: sdk.JobObserverOf(ctx), wake: make(chan struct{}, 1), done: make(chan struct{}),
		bodyEncoder: sdk.BodyEncoderOf(ctx),
		intake:      intake{taking: true},
		handlers:    handlers{running: map[*job]struct{}{}},
		renewal:     renewal{reviewAt: never, reservation: options.Reservation},
		outcomes:    outcomes{unanswered: map[*outcome]struct{}{}},
	}
	if handler == nil {
		err = errors.New("a consumer needs a handler")
	}
	if err != nil {
		return nil, in(sdk.OpQueueReceive, selector, invalid(err))
	}
	terms := k.terms(k.options.Concurrency+k.options.Prefetch, 0)
	if _, err := terms.request(); err != nil {
		return nil, err
	}
	return k, nil
}

// start runs the consumer, and returns it when the broker has answered its first request.
func (k *QueueConsumer) start(ctx context.Context) (*QueueConsumer, error) {
	first := k.terms(k.options.Concurrency+k.options.Prefetch, 0)
	k.serving, k.stopServing = context.WithCancelCause(inBackground(context.Background()))
	k.life, k.end = context.WithCancel(inBackground(context.Background()))
	if !k.set.add(k) {
		return nil, in(sdk.OpQueueReceive, k.selector, k.engine.closeError())
	}
	if err := k.takeFirst(inBackground(ctx), first); err != nil {
		return nil, in(sdk.OpQueueReceive, k.selector, err)
	}
	return k, nil
}

// run sends outcomes and TAKEs, in that order, until the consumer has stopped and holds nothing.
func (k *QueueConsumer) run() {
	c := k.engine
	for closed := c.life.Done(); ; {
		s := c.live()
		k.mu.Lock()
		if c.life.Err() != nil {
			k.failOutcomes(k.allUnanswered(), c.closeError())
		}
		batches, count := k.nextBatches(s), k.nextTake(s)
		terms := k.terms(count, longestWait)
		k.checkParted()
		k.ended = k.serving.Err() != nil && !k.taking && len(k.unanswered) == 0 && (len(k.running) == 0 || k.abandoned)
		ended := k.ended
		k.mu.Unlock()
		if ended {
			break
		}
		for _, b := range batches {
			k.send(s, b)
		}
		if count > 0 {
			k.requests.Go(func() { k.takeMore(s, terms) })
		}
		select {
		case <-k.wake:
		case <-closed:
			closed = nil
			k.end()
		}
	}
	k.end()
	k.requests.Wait()
	k.set.remove(k)
	k.mu.Lock()
	for _, t := range k.timers {
		t.Stop()
	}
	k.disarm()
	k.mu.Unlock()
	close(k.done)
}

// whileServing runs a task that the consumer's end waits for. The task must return once the consumer takes nothing more.
func (k *QueueConsumer) whileServing(task func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.ended {
		k.requests.Go(task)
	}
}

// later calls f with the lock when d has passed, unless the consumer ends first. The lock is held.
func (k *QueueConsumer) later(d time.Duration, f func()) {
	if k.ended {
		return
	}
	k.timers = append(k.timers, k.engine.clock.AfterFunc(d, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		f()
		notify(k.wake)
	}))
}

// stop lets the consumer take nothing more, and releases its buffer. Wait returns the first cause.
func (k *QueueConsumer) stop(cause error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stopLocked(cause)
}

func (k *QueueConsumer) stopLocked(cause error) {
	if k.serving.Err() == nil {
		k.stopServing(cause)
		k.limitOutcomes(k.allUnanswered())
		k.releaseBuffer(0)
		notify(k.wake)
	}
}

// fail stops the consumer with an error, and reports it. The lock is held.
func (k *QueueConsumer) fail(err error) {
	k.stopLocked(err)
	if k.failure != nil || CodeOf(err) == sdk.CodeConnClosed {
		return
	}
	k.failure = in(sdk.OpQueueReceive, k.selector, err)
	k.alert(Event{Name: sdk.EventQueueConsumerFailed, Route: k.selector, Err: k.failure})
	k.set.setUnhealthy(k.failure)
}

// alert emits an event with a rate-limited log record. The lock is held.
func (k *QueueConsumer) alert(e Event, details ...any) {
	k.engine.alertLimited(&k.logged, e, details...)
}

// close stops the consumer and cancels its handlers.
func (k *QueueConsumer) close(cause error) {
	k.stop(cause)
	k.mu.Lock()
	defer k.mu.Unlock()
	for j := range k.running {
		j.cancel(cause)
		j.closed = true
	}
}

// closeWithClient closes the consumer. A stuck handler must not keep the client from closing, so after a quarter of the
// close timeout its message is released.
func (k *QueueConsumer) closeWithClient() {
	k.close(k.engine.closeError())
	k.mu.Lock()
	defer k.mu.Unlock()
	k.later(k.engine.options.limits.CloseTimeout/4, func() {
		k.abandoned = true
		for j := range k.running {
			k.settleCancelled(j)
		}
	})
}

// Wait returns when the consumer and its handlers have ended: nil after Drain or Close, conn.closed when the client was
// closed, auth.rejected when the token of WithToken has expired, or the error that has stopped the consumer. With
// consumer.stuck, the handlers still run. When ctx ends first, its error is returned.
func (k *QueueConsumer) Wait(ctx context.Context) error {
	select {
	case <-k.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	err := cmp.Or(k.failure, context.Cause(k.serving))
	if err == context.Canceled {
		return nil
	}
	if CodeOf(err) == sdk.CodeConnClosed {
		err = k.engine.closeReason()
	}
	return in(sdk.OpQueueReceive, k.selector, err)
}

// Drain stops the consumer gracefully: it reserves nothing more, its handlers finish, and the broker confirms their
// outcomes. It then returns like Wait. When ctx ends first, the handlers continue until Close.
func (k *QueueConsumer) Drain(ctx context.Context) error {
	k.stop(nil)
	return k.Wait(ctx)
}

// Close ends the consumer at once: its handlers are cancelled, and their messages are released without using an
// attempt. It is idempotent, and does not wait for the handlers.
func (k *QueueConsumer) Close() error {
	k.close(nil)
	return nil
}

// consumerSet is the consumers of one client.
type consumerSet struct {
	engine  *engine
	running []*QueueConsumer // replaced, never changed; it belongs to the engine's lock

	healthy      context.Context // ends when a consumer fails or the client closes; its cause is why
	setUnhealthy context.CancelCauseFunc

	stopping    context.Context // ends when the process is about to exit, so that flows are left to other workers
	setStopping context.CancelFunc

	// stays counts the waits in flight that offer to stay. Like long polls they take no slot of the session, so they
	// need a limit of their own.
	stays atomic.Int64
}

func newConsumerSet(c *engine) *consumerSet {
	set := &consumerSet{engine: c}
	set.healthy, set.setUnhealthy = context.WithCancelCause(context.Background())
	set.stopping, set.setStopping = context.WithCancel(context.Background())
	return set
}

// add starts a consumer's goroutine. It returns false if the client is closing.
func (set *consumerSet) add(k *QueueConsumer) bool {
	c := set.engine
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return false
	}
	set.running = append(slices.Clip(set.running), k)
	c.tasks.Go(k.run)
	return true
}

func (set *consumerSet) remove(k *QueueConsumer) {
	set.engine.mu.Lock()
	defer set.engine.mu.Unlock()
	set.running = slices.DeleteFunc(slices.Clone(set.running), func(other *QueueConsumer) bool { return other == k })
}

// all returns the consumers that have not ended.
func (set *consumerSet) all() []*QueueConsumer {
	set.engine.mu.Lock()
	defer set.engine.mu.Unlock()
	return set.running
}

// review tells the consumers that a session has begun or ended.
func (set *consumerSet) review() {
	for _, k := range set.all() {
		k.lockAndReview()
	}
}
