package fitz

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// QueueHandler handles one message. When it returns nil the message is completed. After an error or a panic the
// message is delivered again, after a delay that grows with its failures.
//
// ctx ends when the session ends, when the consumer is closed, and before the reservation can have expired. The
// handler must then return: it counts as running until it does.
type QueueHandler func(ctx context.Context, message *QueueMessage) error

// ConsumeOptions are the options of a consumer. Nil and zero fields mean the defaults.
type ConsumeOptions struct {
	Concurrency int           // handlers that run at a time, up to queue_batch_max; further messages wait in the broker
	Reservation time.Duration // for which a message is reserved, again and again while its handler runs
}

// complete returns the options with the defaults filled in.
func (o *ConsumeOptions) complete() ConsumeOptions {
	o = cmp.Or(o, &ConsumeOptions{})
	return ConsumeOptions{
		Concurrency: cmp.Or(o.Concurrency, sdk.DefaultQueueConcurrency),
		Reservation: cmp.Or(o.Reservation, sdk.DefaultQueueReservation),
	}
}

// QueueConsumer hands the messages of a selector to a handler, in every session of its client, until it is drained or
// closed. All methods may be called from any goroutine.
type QueueConsumer struct {
	client   *Client
	selector string
	handler  QueueHandler
	options  ConsumeOptions
	life     context.Context // of the handlers
	close    context.CancelFunc
	serving  context.Context // ends when it reserves nothing more; its cause is why
	stop     context.CancelCauseFunc
	running  atomic.Int64  // messages that are not completed or given back yet, and one for the loop that reserves
	wake     chan struct{} // holds something when they have become fewer
	idle     chan struct{} // closed when there are none
	done     chan struct{} // closed when the consumer has ended

	mu       sync.Mutex
	failures map[uint64]int // by message
}

// delivery is a message in the hands of a consumer, as its session knows it.
type delivery struct {
	cancel context.CancelFunc // of its handler
	done   chan struct{}      // closed when it is completed or given back
}

// Consume starts a consumer of the queues that match a selector such as queue://acme/jobs/*, and returns when the
// broker has answered its first request. A message can come more than once, with the same id.
func (q *QueueClient) Consume(
	ctx context.Context, selector string, handler QueueHandler, o *ConsumeOptions,
) (*QueueConsumer, error) {
	c := q.client
	if handler == nil {
		return nil, in(sdk.OpQueueReceive, selector, local(sdk.CodeConfigInvalid, "a consumer needs a handler", nil))
	}
	k := &QueueConsumer{
		client: c, selector: selector, handler: handler, options: o.complete(),
		wake: make(chan struct{}, 1), idle: make(chan struct{}), done: make(chan struct{}), failures: map[uint64]int{},
	}
	terms := &ReceiveOptions{Count: k.options.Concurrency, Reservation: k.options.Reservation}
	first, err := q.Receive(ctx, selector, terms)
	if err != nil {
		return nil, err
	}
	k.life, k.close = context.WithCancel(c.life)
	k.serving, k.stop = context.WithCancelCause(k.life)
	if !c.background(func() { k.run(first) }) {
		return nil, in(sdk.OpQueueReceive, selector, errClosed)
	}
	return k, nil
}

// run reserves until the consumer is stopped, and then waits for the handlers.
func (k *QueueConsumer) run(messages []*QueueMessage) {
	c := k.client
	k.running.Add(1)
	for failures := 0; ; {
		for _, m := range messages {
			k.start(m)
		}
		if k.serving.Err() != nil {
			break
		}
		var err error
		switch messages, err = k.reserve(); {
		case err == nil:
			failures = 0
		case isUnsent(err) || isContext(err):
		case passes(err) || CodeOf(err) == sdk.CodeQueueUnauthorized || CodeOf(err) == sdk.CodeQueueBadRequest:
			c.event(Event{Name: sdk.EventQueueRequestFailed, Route: k.selector, Err: err})
			_ = sleep(k.serving, c.clock, c.delay(sdk.DefaultGapBackoff, failures)) // the loop sees its end
			failures++
		default:
			k.stop(err)
		}
	}
	k.leave()
	c.outwait(k.idle)
	k.close()
	close(k.done)
}

// reserve waits until a handler is free and there is a session, and sends one RESERVE.
func (k *QueueConsumer) reserve() ([]*QueueMessage, error) {
	free := func() int { return k.options.Concurrency - int(k.running.Load()-1) }
	for free() == 0 && k.serving.Err() == nil {
		select {
		case <-k.wake:
		case <-k.serving.Done():
		}
	}
	s := k.client.awaitSession(k.serving)
	if s == nil {
		return nil, k.serving.Err()
	}
	if s.taking.Err() != nil {
		select {
		case <-s.done:
		case <-k.serving.Done():
		}
		return nil, errOver
	}
	ctx, cancel := context.WithCancel(k.serving)
	defer cancel()
	defer context.AfterFunc(s.taking, cancel)()
	return s.reserve(ctx, k.selector, ReceiveOptions{free(), longestWait, k.options.Reservation})
}

// start hands a message to a goroutine of its own, unless the session is being left.
func (k *QueueConsumer) start(m *QueueMessage) {
	s := m.session
	ctx, cancel := context.WithCancel(k.life)
	d := &delivery{cancel, make(chan struct{})}
	s.mu.Lock()
	if s.deliveries[d] = struct{}{}; s.err != nil || s.taking.Err() != nil {
		cancel()
	}
	s.mu.Unlock()
	m.consumed = true
	k.running.Add(1)
	go func() {
		defer func() {
			cancel()
			s.mu.Lock()
			delete(s.deliveries, d)
			s.mu.Unlock()
			close(d.done)
			k.leave()
		}()
		k.handle(ctx, cancel, m)
	}()
}

// leave counts the end of something that was running.
func (k *QueueConsumer) leave() {
	if k.running.Add(-1) == 0 {
		close(k.idle)
	}
	notify(k.wake)
}

// handle runs the handler while the message is kept, and acts on its result, however the handler ends.
func (k *QueueConsumer) handle(ctx context.Context, cancel context.CancelFunc, m *QueueMessage) {
	c := k.client
	wanted := func() bool { return ctx.Err() == nil && k.serving.Err() == nil }
	// The RESERVE may have waited, and when it was served is not known.
	if wanted() && c.clock.Now() >= k.due(m) && k.renew(ctx, m) != nil {
		cancel()
	}
	if !wanted() || c.clock.Now() >= expiry(m.sent, k.options.Reservation) {
		m.giveBack()
		return
	}
	var keeper sync.WaitGroup
	keeper.Go(func() { k.keep(ctx, cancel, m) })
	err := errCrashed
	defer func() {
		c.logCrash(m.Route, recover())
		cancelled := ctx.Err() != nil
		cancel()
		keeper.Wait() // none of its EXTENDs may follow the last one
		k.finish(m, err, cancelled)
	}()
	err = k.handler(ctx, m)
}

// due returns when a reservation is to be extended.
func (k *QueueConsumer) due(m *QueueMessage) time.Duration {
	return m.sent + k.options.Reservation/sdk.DefaultRenewFraction
}

// renew extends a reservation once.
func (k *QueueConsumer) renew(ctx context.Context, m *QueueMessage) error {
	sent := k.client.clock.Now()
	err := m.extend(ctx, k.options.Reservation)
	if err == nil {
		m.sent = sent
	}
	k.report(m, err)
	return err
}

// keep extends a reservation until ctx ends, and cancels that before the reservation can have expired.
func (k *QueueConsumer) keep(ctx context.Context, cancel context.CancelFunc, m *QueueMessage) {
	c := k.client
	for ctx.Err() == nil {
		deadline := c.clock.AfterFunc(max(expiry(m.sent, k.options.Reservation)-c.clock.Now(), 0), cancel)
		for wait, failures := k.due(m)-c.clock.Now(), 0; sleep(ctx, c.clock, max(wait, 0)) == nil; failures++ {
			err := k.renew(ctx, m)
			if err == nil {
				break
			}
			if !passes(err) {
				cancel()
			}
			wait = c.delay(sdk.DefaultRetryBackoff, failures)
		}
		deadline.Stop()
	}
}

// finish completes a message, or lets it come again.
func (k *QueueConsumer) finish(m *QueueMessage, err error, cancelled bool) {
	c := k.client
	if err != nil && cancelled { // no failure of the message
		m.giveBack()
		return
	}
	failures := k.count(m.ID, err != nil)
	if err == nil {
		k.report(m, m.complete(c.life))
		return
	}
	c.event(Event{Name: sdk.EventQueueHandlerFailed, Route: m.Route, Err: err})
	delay := c.delay(sdk.DefaultRedeliveryBackoff, failures)
	k.report(m, m.extend(c.life, (delay+time.Second-1).Truncate(time.Second)))
}

// count notes how a message was handled, and returns how often it has failed before.
func (k *QueueConsumer) count(id uint64, failed bool) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.failures[id]
	delete(k.failures, id)
	if failed {
		for other := range k.failures {
			if len(k.failures) < bounds.SDKQueueFailuresMax {
				break
			}
			delete(k.failures, other)
		}
		k.failures[id] = before + 1
	}
	return before
}

// report makes an event of the failure of a request.
func (k *QueueConsumer) report(m *QueueMessage, err error) {
	if err != nil && !isContext(err) {
		k.client.event(Event{Name: sdk.EventQueueRequestFailed, Route: m.Route, Err: err})
	}
}

// Wait returns when the consumer and its handlers have ended: nil after Drain or Close, conn.closed when the client was
// closed, or the refusal that has ended the consumer. When ctx ends first, its error is returned.
func (k *QueueConsumer) Wait(ctx context.Context) error {
	select {
	case <-k.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := context.Cause(k.serving); err != context.Canceled {
		return in(sdk.OpQueueReceive, k.selector, err)
	}
	return nil
}

// Drain ends the consumer in order: it reserves nothing more, and its handlers finish. It then returns like
// Wait. When ctx ends first, the handlers go on until Close.
func (k *QueueConsumer) Drain(ctx context.Context) error {
	k.stop(nil)
	return k.Wait(ctx)
}

// Close ends the consumer at once: its handlers are cancelled, and their messages are given back. It is idempotent,
// and does not wait for the handlers.
func (k *QueueConsumer) Close() error {
	k.close()
	return nil
}
