package fitz

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// OutboxFull is what Put does when an outbox is full.
type OutboxFull string

// The values of OutboxFull.
const (
	// OutboxFullBlock waits until there is room, or the context ends.
	OutboxFullBlock OutboxFull = "block"
	// OutboxFullFail fails with request.overload.
	OutboxFullFail OutboxFull = "fail"
	// OutboxFullDrop discards the new message, and counts it.
	OutboxFullDrop OutboxFull = "drop"
)

// OutboxInDoubt is what an outbox does with messages that may be stored, once the broker cannot recognise a repeat.
type OutboxInDoubt string

// The values of OutboxInDoubt.
const (
	// OutboxInDoubtResend sends them again, so they may be stored twice, with different IDs.
	OutboxInDoubtResend OutboxInDoubt = "resend"
	// OutboxInDoubtDrop abandons them and counts them as unknown, so they may be lost.
	OutboxInDoubtDrop OutboxInDoubt = "drop"
)

// OutboxCounts says what became of the messages that were put into an outbox.
type OutboxCounts struct {
	Stored   uint64 // reached the level stored or replicated
	Accepted uint64 // reached the level accepted, in an outbox of that level
	Unknown  uint64 // were sent, and may or may not be in the queue
	Unsent   uint64 // are certainly not in the queue
	Dropped  uint64 // were discarded because the outbox was full
	Resent   uint64 // were sent again after a long outage, and may be in the queue twice; they also count above
}

// Outbox sends messages to one queue in the background, in order and without duplicates, also across reconnects and
// broker restarts. It holds each message in memory until that has reached the outbox's level. All methods may be called
// from any goroutine.
//
// After an outage of about two minutes (queue_key_ms) the broker cannot recognise a repeated message. The outbox then
// resends the messages that were in flight, which can duplicate them (see OutboxOptions.InDoubt). A permanent error,
// such as queue.unauthorized, ends the outbox. Resent and abandoned messages are logged, and Client.Close fails with
// outbox.abandoned for the abandoned ones that no Drain has counted.
type Outbox struct {
	engine  *engine
	set     *outboxSet
	route   string
	options OutboxOptions
	level   wire.CommitLevel

	mu sync.Mutex
	outboxSender
	loose    []wire.QueueEntry // held messages that are in no batch yet
	bytes    int64             // of all held messages
	put      uint64            // the number of the latest message
	gone     uint64            // the number up to which no message is held
	accepted uint64            // the number up to which the broker has answered
	unknown  [2]uint64         // the first and last number that the running outbox has counted as unknown
	doubted  uint64            // the last number that may have been stored under an earlier key, or when the outbox ended
	logged   logLimiter
	counts   OutboxCounts
	draining bool
	untold   uint64        // messages that it has abandoned at its end, and that no Drain has counted
	err      error         // why the outbox has ended
	changed  chan struct{} // closed when any of this changes; nil: not waited for
}

var (
	outboxOperation = sdk.QueueEnqueueBatchOperation.Named(sdk.OpQueueOutbox)

	errOutboxDrained error = local(sdk.CodeHandleStale, "the outbox was drained", nil)
	errOutageTooLong error = local(sdk.CodeConnLost, "the outage was too long to learn whether the message was stored", nil)
)

// Outbox returns an outbox for a queue. Nothing is sent, and an empty outbox holds no resources. An invalid route or
// option fails every Put with config.invalid.
func (q *QueueClient) Outbox(route string, o *OutboxOptions) *Outbox {
	options, err := o.complete()
	b := &Outbox{engine: q.engine, set: q.outboxes, route: route, options: options, level: numbersOfLevel[options.Level]}
	if err = cmp.Or(outboxOperation.Check(route), err); err != nil {
		b.err = in(outboxOperation.Name, route, invalid(err))
	}
	return b
}

// Put copies a message into the outbox and returns its number, which counts from 1. It does not wait for the broker.
// If the outbox is full, Put blocks, fails or returns 0, as OutboxOptions.Full says.
func (b *Outbox) Put(ctx context.Context, body []byte) (uint64, error) {
	return b.putEntry(ctx, wire.QueueEntry{Body: body})
}

func (b *Outbox) putEntry(ctx context.Context, entry wire.QueueEntry) (_ uint64, err error) {
	ctx, done := b.engine.beginMoving(ctx, outboxOperation, b.route, b.engine.counted(1))
	defer func() {
		err = in(outboxOperation.Name, b.route, err)
		done(err)
	}()
	if err := b.checkEntry(entry); err != nil {
		return 0, err
	}
	entry = b.traced(ctx, entry)
	size := heldBytes(entry)
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		if err := cmp.Or(b.checkOpen(), ctx.Err()); err != nil {
			return 0, err
		}
		if held := b.put - b.gone; held == 0 || held < uint64(b.options.MaxMessages) && b.bytes+size <= b.options.MaxBytes {
			break
		}
		switch b.options.Full {
		case OutboxFullFail:
			return 0, local(sdk.CodeRequestOverload, "the outbox is full", nil)
		case OutboxFullDrop:
			b.counts.Dropped++
			b.set.dropped.Add(1)
			return 0, nil
		}
		b.awaitChange(ctx)
	}
	if err := b.start(); err != nil {
		return 0, err
	}
	b.loose, b.bytes = append(b.loose, sdk.CloneEntry(&entry)), b.bytes+size
	b.put++
	return b.put, nil
}

// traced returns an entry with the headers of Hooks.Inject, or unchanged if they do not fit.
func (b *Outbox) traced(ctx context.Context, entry wire.QueueEntry) wire.QueueEntry {
	if b.engine.options.hooks.Inject == nil {
		return entry
	}
	traced := entry
	traced.Headers = mergeHeaders(entry.Headers, b.engine.injected(ctx))
	traced.HasHeaders = len(traced.Headers) > 0
	if b.checkEntry(traced) != nil {
		return entry
	}
	return traced
}

// checkEntry reports why a message could never be sent.
func (b *Outbox) checkEntry(entry wire.QueueEntry) error {
	s := b.engine.latestSession()
	if err := checkLaterFields(entry); err != nil {
		return invalid(err)
	}
	if err := s.require(sdk.EntryNeeds(&entry)); err != nil {
		return err
	}
	if sdk.EntrySize(&entry) > b.room(s.valueMax()) && !b.travelsInBlocks(entry) {
		return invalid(fmt.Errorf("a message of %d bytes does not fit the broker's frame_recv_max", heldBytes(entry)))
	}
	if len(entry.Body) > smallBody {
		if err := b.engine.checkBodySize(entry.Body); err != nil && b.travelsInBlocks(entry) {
			return err
		}
	}
	entry.Body = nil
	if _, err := entry.AppendValue(make([]byte, 0, 64)); err != nil {
		return invalid(err)
	}
	return nil
}

// checkOpen reports why the outbox takes no message. The lock is held.
func (b *Outbox) checkOpen() error {
	if b.err == nil && b.draining {
		return errOutboxDrained
	}
	return cmp.Or(b.err, b.set.checkOpen())
}

func heldBytes(entry wire.QueueEntry) int64 { return int64(sdk.EntryBytes(&entry)) }

// awaitChange releases the lock until the outbox changes or ctx ends.
func (b *Outbox) awaitChange(ctx context.Context) {
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	changed := b.changed
	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-changed:
	case <-ctx.Done():
	}
}

// announce wakes the callers of awaitChange. The lock is held.
func (b *Outbox) announce() {
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

// Wait returns when the message with a number has reached a level, which must not be above the outbox's. It fails with
// conn.lost and the outcome unknown if the outbox may have counted the message as unknown, with request.overload for
// the number 0, and with the outbox's error if that has ended first.
func (b *Outbox) Wait(ctx context.Context, number uint64, level Level) (err error) {
	ctx, done := b.engine.begin(ctx, outboxOperation, b.route)
	defer func() {
		err = in(outboxOperation.Name, b.route, err)
		done(err)
	}()
	b.mu.Lock()
	defer b.mu.Unlock()
	switch wanted, known := numbersOfLevel[level]; {
	case !known || wanted > b.level:
		return invalid(fmt.Errorf("the level must be %s or a weaker one, not %q", b.options.Level, level))
	case number > b.put:
		return invalid(fmt.Errorf("the outbox has no message %d", number))
	case number == 0:
		return local(sdk.CodeRequestOverload, "the message was dropped", nil)
	}
	for {
		switch {
		case number >= b.unknown[0] && number <= b.unknown[1]:
			return errOutageTooLong
		case number <= b.gone, level == LevelAccepted && number <= b.accepted:
			return nil
		case b.err != nil && number <= b.doubted:
			return afterSending(b.err)
		case b.err != nil || ctx.Err() != nil:
			return cmp.Or(b.err, ctx.Err())
		}
		b.awaitChange(ctx)
	}
}

// Drain lets the outbox take no more messages, waits until it is empty, and returns its counts. When ctx ends first,
// it abandons the remaining messages and counts them as unknown or unsent. The caller must check the counts, because
// Client.Close does not report these messages.
func (b *Outbox) Drain(ctx context.Context) OutboxCounts {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.draining = true
	b.set.untold.Add(-b.untold)
	b.untold = 0
	b.announce()
	b.awaitEmpty(ctx)
	b.end(errOutboxDrained)
	return b.counts
}

// awaitEmpty waits until the outbox holds nothing, or ctx ends. The lock is held.
func (b *Outbox) awaitEmpty(ctx context.Context) {
	for b.err == nil && b.put > b.gone && ctx.Err() == nil {
		b.awaitChange(ctx)
	}
}

// outboxSet is the outboxes of one client.
type outboxSet struct {
	engine  *engine
	holding sync.Map // *Outbox of those that hold messages
	shut    bool     // the client drains, so that no outbox takes a message; it belongs to the engine's lock

	unknown, unsent, dropped atomic.Uint64 // messages that all outboxes have abandoned

	untold atomic.Uint64 // the sum of Outbox.untold
	told   atomic.Bool   // a Close has reported it
}

// abandonedError returns the error of a closed client whose outboxes have lost messages. Only the first caller gets it
//
func (set *outboxSet) abandonedError() error {
	count := set.untold.Load()
	if set.told.Swap(true) || count == 0 {
		return nil
	}
	text := fmt.Sprintf("outboxes have abandoned %d messages that may not be stored", count)
	if count == 1 {
		text = "an outbox has abandoned 1 message that may not be stored"
	}
	return in(sdk.OpClose, "", local(sdk.CodeOutboxAbandoned, text, nil))
}

// checkOpen reports that the client is draining or closed.
func (set *outboxSet) checkOpen() error {
	c := set.engine
	c.mu.Lock()
	defer c.mu.Unlock()
	if set.shut {
		return c.closeError()
	}
	return c.closed
}

// flush waits until all outboxes of a closing client are empty, its session has ended, or it is too late.
func (set *outboxSet) flush(s *session, late <-chan struct{}) {
	c := set.engine
	ctx, cancel := context.WithCancel(c.life)
	defer cancel()
	c.background(func() {
		defer cancel()
		select {
		case <-s.done:
		case <-late:
		case <-ctx.Done():
		}
	})
	set.drain(ctx)
}

// drain lets no outbox take a message, and waits until all are empty or ctx ends.
func (set *outboxSet) drain(ctx context.Context) {
	set.engine.mu.Lock()
	set.shut = true
	set.engine.mu.Unlock()
	for key := range set.holding.Range {
		b := key.(*Outbox)
		b.mu.Lock()
		b.announce()
		b.awaitEmpty(ctx)
		b.mu.Unlock()
	}
}
