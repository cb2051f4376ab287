package fitz

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// outboxSender is the part of an outbox that gets its messages to the broker. It sends buffered batches
// under one idempotency key, so the broker drops repeats and rejects gaps, and then confirms them with one SYNC.
type outboxSender struct {
	stop     context.CancelFunc // of its goroutine; nil while that does not run
	key      string
	sequence uint64         // of the first batch
	batches  []*outboxBatch // oldest first; the doubtful ones precede the others

	confirmedAt time.Duration // when a batch last reached the level
	advanced    bool          // the round has confirmed or halved a batch; only the goroutine uses it
}

// outboxBatch is the messages of one sequence number. They never change while the broker may have them.
type outboxBatch struct {
	entries  []wire.QueueEntry
	last     uint64        // the number of its last message
	doubtful bool          // the broker may have stored it under the current key
	sentAt   time.Duration // when it became doubtful
}

// keyLife is how long the broker is relied on to remember a key, with time for a request to arrive.
const keyLife = (bounds.QueueKeyMs - bounds.SDKRequestTimeoutMs) * time.Millisecond

// keyIdle is how long a key may be unused. An older one could expire during a short outage.
const keyIdle = bounds.QueueKeyMs / 4 * time.Millisecond

// errKeyExpired stands for the gap that a broker cannot report, because every unknown key accepts the sequence 0.
var errKeyExpired = ownRefusal(wire.CodeQueueSequenceGap, "the key may have expired")

// start makes sure that the sending goroutine runs. The lock is held.
func (b *Outbox) start() error {
	if b.stop != nil {
		return nil
	}
	c := b.engine
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.set.shut || c.closed != nil {
		return c.closeError()
	}
	if b.key == "" {
		b.key = rand.Text()
	}
	ctx, stop := context.WithCancel(context.WithValue(inBackground(c.life), closingMark{}, true))
	b.stop = stop
	b.set.holding.Store(b, nil)
	c.tasks.Go(func() { b.run(ctx) })
	return nil
}

// run sends round after round, until the outbox is empty or has ended.
func (b *Outbox) run(ctx context.Context) {
	c := b.engine
	for failures := 0; ; {
		err := c.closeError()
		if s := c.awaitSession(ctx); s != nil {
			err = b.round(ctx, s)
		}
		if ctx.Err() != nil {
			err = c.closeError()
		}
		if b.advanced {
			failures, b.advanced = 0, false
		}
		transient := isTransientForOutbox(err)
		if !b.finishRound(err, transient) {
			return
		}
		if !transient {
			failures = 0
			continue
		}
		if failures > 0 {
			b.reportRetry(err)
		}
		_ = sleep(ctx, c.clock, c.delay(sdk.DefaultRetryBackoff, failures)) // the next round sees what has ended
		failures++
	}
}

// reportRetry reports a repeated failure, such as a full queue. The event has no count, because nothing is abandoned.
func (b *Outbox) reportRetry(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.engine.alertLimited(&b.logged, Event{Name: sdk.EventQueueRequestFailed, Route: b.route, Err: err})
}

func isTransientForOutbox(err error) bool {
	switch CodeOf(err) {
	case sdk.CodeQueueBackendError, sdk.CodeCommitBackendError, sdk.CodeAttachmentBackendError,
		sdk.CodeAttachmentNotFound, sdk.CodeRequestOverload:
		return true
	case sdk.CodeConnUnsupported:
		return false
	}
	return passes(err) || isUnsent(err)
}

// finishRound acts on the result of a round, and reports whether another must follow.
func (b *Outbox) finishRound(err error, transient bool) (more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil, transient, b.err != nil:
	case CodeOf(err) == sdk.CodeQueueSequenceGap:
		b.changeKey()
	default:
		if err != b.engine.closeError() {
			b.engine.event(Event{Name: sdk.EventQueueRequestFailed, Route: b.route, Count: b.put - b.gone, Err: err})
		}
		b.end(err)
	}
	if b.err == nil && b.put > b.gone {
		return true
	}
	b.stop()
	b.stop = nil
	b.set.holding.Delete(b)
	return false
}

// round sends the held messages in one session up to the first error, and forgets those that then reach the level.
func (b *Outbox) round(ctx context.Context, s *session) (err error) {
	b.mu.Lock()
	if doubtful, _ := b.doubtful(); doubtful == 0 && b.sequence > 0 && b.engine.clock.Now()-b.confirmedAt > keyIdle {
		b.changeKey()
	}
	b.formBatches(s.valueMax())
	batches, key, sequence := b.batches, b.key, b.sequence
	b.mu.Unlock()
	accepted := 0
	for _, batch := range batches {
		if err = b.send(ctx, s, batch, key, sequence+uint64(accepted)); err != nil {
			break
		}
		accepted++
	}
	if accepted > 0 && b.level != wire.CommitLevelAccepted {
		if err := s.Exchange(ctx, syncOperation, "", &wire.CommitSyncRequest{Level: b.level}, &wire.CommitSyncReply{}); err != nil {
			return err
		}
	}
	b.confirm(accepted)
	return err
}

// room returns how many bytes of entries fit a request of valueMax bytes.
func (b *Outbox) room(valueMax int) int {
	const options = 4 + bounds.QueueKeyBytesMax + 8 + 2 // key, sequence and buffered
	return valueMax - wire.QueueEnqueueBatchRequestMinSize - len(b.route) - options
}

// travelsInBlocks reports whether an entry may be too large for a request of its own.
func (b *Outbox) travelsInBlocks(entry wire.QueueEntry) bool {
	return sdk.EntrySize(&entry) > b.room(bounds.RecordValueMax)
}

// formBatches puts the loose messages into batches. A message that fits no request is a batch of its own. The lock is
// held.
func (b *Outbox) formBatches(valueMax int) {
	for len(b.loose) > 0 {
		count, room := 1, b.room(valueMax)-sdk.EntrySize(&b.loose[0])
		for count < min(len(b.loose), bounds.QueueBatchMax) && sdk.EntrySize(&b.loose[count]) <= room {
			room -= sdk.EntrySize(&b.loose[count])
			count++
		}
		entries := slices.Clone(b.loose[:count])
		b.loose = b.loose[count:]
		b.batches = append(b.batches, &outboxBatch{entries: entries, last: b.put - uint64(len(b.loose))})
	}
	b.loose = nil
}

// send sends one batch and waits until the broker has accepted it.
func (b *Outbox) send(ctx context.Context, s *session, batch *outboxBatch, key string, sequence uint64) error {
	m := &wire.QueueEnqueueBatchRequest{
		Route: b.route, Entries: batch.entries, Key: key, HasKey: true, Sequence: sequence, HasSequence: true,
		Buffered: true, HasBuffered: true,
	}
	if err := s.require(sdk.QueueEnqueueBatchOperation.NeedsOf(m)); err != nil {
		return err
	}
	d, err := b.engine.draftBatch(ctx, outboxOperation, m)
	if err != nil {
		return err
	}
	wasDoubtful, err := b.doubt(batch, sequence)
	if err != nil {
		return err
	}
	err = s.exchange(ctx, &request{typ: outboxOperation.Type, value: d.value}, &wire.QueueEnqueueBatchReply{})
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.err != nil:
	case err == nil:
		b.accepted = max(b.accepted, batch.last)
		b.announce()
	case isUnsent(err), OutcomeOf(err) == sdk.OutcomeRejected:
		batch.doubtful = wasDoubtful
		// The broker checks the limits named queue_... after the key, so only they prove that it lacks the batch.
		if CodeOf(err) == sdk.CodeQueueFull && (!wasDoubtful || strings.HasPrefix(meaningOf(err).Text, "queue_")) {
			b.halve(batch)
		}
	}
	return err
}

// halve splits a batch that may never fit its queue. Later batches move up by one sequence number. The lock is held.
func (b *Outbox) halve(batch *outboxBatch) {
	half := len(batch.entries) / 2
	if half == 0 {
		return
	}
	rest := *batch
	rest.entries = slices.Clone(batch.entries[half:])
	batch.entries, batch.last = batch.entries[:half], batch.last-uint64(len(rest.entries))
	b.batches = slices.Insert(b.batches, slices.Index(b.batches, batch)+1, &rest)
	b.advanced = true
}

// doubt notes that a batch is about to be sent, and returns whether an earlier attempt may have stored it.
func (b *Outbox) doubt(batch *outboxBatch, sequence uint64) (was bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.engine.clock.Now()
	if !batch.doubtful {
		batch.doubtful, batch.sentAt = true, now
		return false, b.err
	}
	if sequence == 0 && now-batch.sentAt > keyLife {
		return true, errKeyExpired
	}
	return true, b.err
}

// confirm forgets the oldest batches, which have reached the outbox's level.
func (b *Outbox) confirm(batches int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err != nil || batches == 0 {
		return
	}
	b.confirmedAt, b.advanced = b.engine.clock.Now(), true
	if count := b.forget(batches); b.level == wire.CommitLevelAccepted {
		b.counts.Accepted += count
	} else {
		b.counts.Stored += count
	}
	b.sequence += uint64(batches)
}

// forget removes the oldest batches, and returns the number of their messages. The lock is held.
func (b *Outbox) forget(batches int) uint64 {
	before := b.gone
	for _, batch := range b.batches[:batches] {
		for _, entry := range batch.entries {
			b.bytes -= heldBytes(entry)
		}
		b.gone = batch.last
	}
	b.batches = slices.Clone(b.batches[batches:])
	b.announce()
	return b.gone - before
}

// doubtful returns how many batches the broker may have stored, and the number of their last message. The lock is held.
func (b *Outbox) doubtful() (batches int, last uint64) {
	last = b.gone
	for ; batches < len(b.batches) && b.batches[batches].doubtful; batches++ {
		last = b.batches[batches].last
	}
	return batches, last
}

// changeKey replaces a key that the broker has forgotten, or soon will. Sending a doubtful batch under a new key could
// store it twice, so those are reported, and resent or abandoned. The lock is held.
func (b *Outbox) changeKey() {
	switch batches, last := b.doubtful(); {
	case batches == 0:
	case b.options.InDoubt == OutboxInDoubtResend:
		for _, batch := range b.batches[:batches] {
			batch.doubtful = false
		}
		b.doubted = max(b.doubted, last)
		b.counts.Resent += last - b.gone
		b.engine.alertLimited(&b.logged, Event{Name: sdk.EventOutboxResent, Route: b.route, Count: last - b.gone})
	default:
		if b.unknown[0] == 0 {
			b.unknown[0] = b.gone + 1
		}
		b.unknown[1] = last
		b.abandon(b.forget(batches), 0, errOutageTooLong)
	}
	b.key, b.sequence = rand.Text(), 0
}

// end abandons all held messages, unless the outbox has ended before. The lock is held.
func (b *Outbox) end(why error) {
	if b.err != nil {
		return
	}
	_, last := b.doubtful()
	b.doubted = max(b.doubted, last)
	b.abandon(b.doubted-b.gone, b.put-b.doubted, why)
	if !b.draining { // otherwise Drain returns the counts
		b.untold = b.put - b.gone
		b.set.untold.Add(b.untold)
	}
	b.err, b.batches, b.loose = why, nil, nil
	if b.stop != nil {
		b.stop()
	}
	b.announce()
}

// abandon counts and reports messages that the outbox will not send again. The lock is held.
func (b *Outbox) abandon(unknown, unsent uint64, why error) {
	if unknown+unsent == 0 {
		return
	}
	e := Event{Name: sdk.EventOutboxAbandoned, Route: b.route, Count: unknown + unsent, Err: why}
	b.engine.alert(e, "unknown", unknown, "unsent", unsent)
	b.counts.Unknown += unknown
	b.counts.Unsent += unsent
	b.set.unknown.Add(unknown)
	b.set.unsent.Add(unsent)
}
