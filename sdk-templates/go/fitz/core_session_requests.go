package fitz

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// errOver is the error of a request that was not sent because its session has ended.
var errOver error = local(sdk.CodeHandleStale, "the session has ended", nil)

// isUnsent reports whether a request failed because its session ended before it was sent, so that another session can
// have it.
func isUnsent(err error) bool { return CodeOf(err) == sdk.CodeHandleStale }

// call sends a request and returns the value of its last reply, a refusal included. When ctx ends, its error is
// returned at once; the request is then cancelled if it can be, and its last reply comes late.
func (s *session) call(ctx context.Context, r *request) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	limit, sent, err := s.trySubmit(r, r.wait+s.engine.options.limits.RequestTimeout)
	defer limit.timer.Stop()
	if !sent {
		err = s.submit(ctx, r, limit.overdue)
	}
	if err != nil {
		return nil, err
	}
	return s.await(ctx, r, limit.overdue)
}

// trySubmit starts the timeout of a request, and sends the request if it is small and a slot is free. Otherwise sent is
// false, and the request is left to submit.
//
// The system clock's timer is set after the write, while the broker works. Any other clock may be advanced as soon as
// the request is seen, so its timer is set first.
func (s *session) trySubmit(r *request, d time.Duration) (limit timeout, sent bool, err error) {
	clock := s.engine.clock
	_, system := clock.(systemClock)
	if !system {
		limit = newTimeout(clock, d)
	}
	sent = !r.large() && s.trySlot(r)
	if sent {
		err = s.dispatch(r)
	}
	if system {
		limit = newTimeout(clock, d)
	}
	return limit, sent, err
}

// submit sends a request as soon as it may be in flight and, if it is large, the window has room. A TAKE or FETCH that
// may wait does not count as in flight from then on (W-57).
func (s *session) submit(ctx context.Context, r *request, overdue <-chan struct{}) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.slot(ctx, r, overdue); err != nil {
		return err
	}
	if r.large() && r.slots == s.slots {
		r.answer = make(chan answer, 1)
		return s.submitLarge(ctx, r, overdue)
	}
	return s.dispatch(r)
}

// dispatch sends a request that has its slot and does not wait for the window. It never blocks.
func (s *session) dispatch(r *request) error {
	r.answer = make(chan answer, 1)
	now := s.engine.clock.Now()
	s.endIfSilent(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	r.direct = s.canWriteDirectly() && !r.large()
	message, err := s.register(r, now)
	if err != nil || r.polls() {
		s.vacate(r)
	}
	switch {
	case err != nil:
	case r.direct:
		_ = s.transmit([][]byte{message}) // when it fails, the reader finds out why
	default:
		s.enqueue(message)
	}
	return err
}

// large reports whether a request counts for the window.
func (r *request) large() bool { return len(r.value) > bounds.SDKSmallRequestBytes }

// polls reports whether a request is a long poll, which may wait in the broker.
func (r *request) polls() bool {
	return r.wait > 0 && (r.parks || r.typ.WaitsForData())
}

// await returns the last reply of a request that was sent, or gives the request up.
func (s *session) await(ctx context.Context, r *request, overdue <-chan struct{}) (_ []byte, err error) {
	select {
	case a := <-r.answer:
		return a.reply, a.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-overdue:
		if more := s.extraTime(r); more > 0 {
			overdue, stop := after(s.engine.clock, more)
			defer stop()
			return s.await(ctx, r, overdue)
		}
		err = local(sdk.CodeRequestTimeout, "no reply in time", nil)
	}
	if s.giveUp(r) {
		return nil, err
	}
	a := <-r.answer // the reply was faster
	return a.reply, a.err
}

// extraTime returns, once, how much longer an overdue request may take because the broker has parked it.
func (s *session) extraTime(r *request) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !r.parked || r.extended {
		return 0
	}
	r.extended = true
	return s.engine.writerWait()
}

// writerWait is how long a write waits in the broker for another writer of its route.
func (c *engine) writerWait() time.Duration {
	return min(c.options.limits.RequestTimeout, bounds.WriterWaitMsMax*time.Millisecond)
}

// slot waits until another request may be in flight. The queue is bounded but for the requests that keep and free
// leases and reservations: they are no more than there are of those, and none may be left out.
func (s *session) slot(ctx context.Context, r *request, overdue <-chan struct{}) error {
	if s.trySlot(r) {
		return nil
	}
	wait := func() error { return s.awaitSlot(ctx, r, overdue) }
	if r.slots != s.slots {
		return wait()
	}
	err := s.engine.whileQueued(len(r.value), r.forgetValue, wait)
	if err == nil && r.draft != nil {
		r.value = r.draft.encoded()
	}
	return err
}

// awaitSlot takes a slot after the requests that came earlier.
func (s *session) awaitSlot(ctx context.Context, r *request, overdue <-chan struct{}) error {
	select {
	case r.slots <- struct{}{}:
		return nil
	case <-s.done:
		return errOver
	case <-ctx.Done():
		return ctx.Err()
	case <-overdue:
		return local(sdk.CodeRequestTimeout, "too many requests are awaiting a reply", nil).but(sdk.OutcomeRejected)
	}
}

// trySlot chooses where a request counts as in flight, and takes a slot there if one is free.
func (s *session) trySlot(r *request) bool {
	r.slots = s.slots
	if r.typ.Priority() {
		r.slots = s.keeping
	}
	select {
	case r.slots <- struct{}{}:
		return true
	default:
		return false
	}
}

// post sends a request. The lock is held.
func (s *session) post(r *request) error {
	message, err := s.register(r, s.engine.clock.Now())
	if err == nil {
		s.enqueue(message)
	}
	return err
}

// register makes a request pending, and returns the transport message that must be sent next. The lock is held.
func (s *session) register(r *request, now time.Duration) ([]byte, error) {
	if r.writeBy != 0 && now > r.writeBy {
		return nil, errLate
	}
	s.label++
	message := appendLabel(make([]byte, 0, len(r.value)+requestOverhead), s.label)
	message = appendRecord(message, r.typ, r.value)
	if err := s.accepts(message); err != nil {
		return nil, err
	}
	if r.large() {
		s.window.requested += int64(len(message)) + bounds.SDKPublishOverhead
	}
	r.label, r.sent, r.mark = s.label, now, s.window.requested
	s.pending[r.label] = r
	return message, nil
}

// appendLabel appends the record that gives a request its correlation ID.
func appendLabel(dst []byte, label uint64) []byte {
	return codec.AppendU64(codec.AppendRecordHeader(dst, uint16(wire.TypeCorrelate), labelBytes), label)
}

// accepts returns why a transport message cannot be sent. The lock is held.
func (s *session) accepts(message []byte) error {
	if s.err != nil {
		return errOver
	}
	if max := s.hello.Lifecycle.MaxFrameBytes; max > 0 && uint64(len(message)) > uint64(max) {
		return invalid(fmt.Errorf("request: %d bytes, but at most %d bytes fit (the broker's frame_recv_max)", len(message), max))
	}
	return nil
}

// labelBytes is the size of a correlation ID.
const labelBytes = 8

// requestOverhead is more than the bytes that post adds to the value of a request.
const requestOverhead = 32

// valueMax returns a size of a request's value that the broker of the session accepts.
func (s *session) valueMax() int {
	if frame := s.hello.Lifecycle.MaxFrameBytes; frame > 0 && frame < bounds.RecordValueMax+requestOverhead {
		return int(frame) - requestOverhead
	}
	return bounds.RecordValueMax
}

// fits reports whether the broker of the session accepts a request of that size.
func (s *session) fits(typ wire.MessageType, value []byte) bool {
	size := codec.RecordHeaderSize(uint16(wire.TypeCorrelate)) + labelBytes + codec.RecordHeaderSize(uint16(typ)) + len(value)
	frame := s.hello.Lifecycle.MaxFrameBytes
	return frame == 0 || size <= int(frame)
}

// hasEnded reports whether the session has ended.
func (s *session) hasEnded() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// endReason returns why the session has ended, or nil.
func (s *session) endReason() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// giveUp leaves a request to its last reply. False: that has arrived.
func (s *session) giveUp(r *request) bool {
	s.mu.Lock()
	if s.pending[r.label] != r {
		s.mu.Unlock()
		return false
	}
	r.late = true
	s.givenUp++
	// Beyond one window of abandoned requests the slot stays taken, or their replies could pile up without limit.
	if r.slots != s.slots || s.givenUp <= cap(s.slots) {
		s.vacate(r)
	}
	s.settle()
	if r.queued != nil || r.typ.WaitsForWriter() || r.typ.WaitsForData() || r.parks {
		s.enqueue(appendControl(nil, wire.TypeCancel, &wire.Cancel{CorrelationID: r.label}))
	}
	tooMany := s.givenUp > bounds.SDKCancelledMax
	s.mu.Unlock()
	if tooMany {
		s.end(local(sdk.CodeConnLost, "too many cancelled requests await a reply", nil))
	}
	return true
}

// vacate makes room for another request in flight. The lock is held.
func (s *session) vacate(r *request) {
	if r.slots != nil {
		<-r.slots
	}
	r.slots, r.parked = nil, false
	s.settle()
}

// parked frees the slot of a write that waits in the broker, so that it cannot block the writer that it waits for.
func (s *session) parked(value []byte) error {
	var m wire.ParkedView
	if err := m.DecodeValue(value); err != nil {
		return violation("parked", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.pending[m.CorrelationID]
	if r == nil {
		return nil
	}
	r.waited = true
	if r.typ.WaitsForWriter() && r.slots != nil {
		<-r.slots
		r.slots, r.parked = nil, !r.late
		s.received(r)
	}
	return nil
}

// wasParked reports whether the broker has sent PARKED for a request.
func (s *session) wasParked(r *request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return r.waited
}

// received notes that the broker has read a request, which frees the window up to it. The lock is held.
func (s *session) received(r *request) {
	s.noteAnswer(r.sent)
	if r.typ.MayOvertake() {
		return // the broker may have executed it ahead of earlier requests
	}
	if w := &s.window; r.mark > w.received {
		w.received = r.mark
		notify(w.room)
	}
}

// replied hands a reply to its request.
func (s *session) replied(label uint64, typ wire.MessageType, value []byte) error {
	s.mu.Lock()
	r := s.pending[label]
	if r == nil || r.typ != typ {
		s.mu.Unlock()
		if r != nil {
			return violation("a reply to another request", nil)
		}
		s.engine.lateReplies.Add(1) // W-58
		return nil
	}
	s.received(r)
	if r.arrived != nil { // a drain must not end the session between a reply and its effect
		s.unfinished++
		defer s.count(-1)
	}
	s.vacate(r)
	if r.queued != nil && r.queued(value) {
		again := r.waiting
		r.waiting = true
		s.mu.Unlock()
		if again {
			return violation("a third reply", nil)
		}
		return nil
	}
	delete(s.pending, label)
	if r.late {
		s.givenUp--
		if !s.second {
			s.engine.lateReplies.Add(1)
		}
	}
	if r.successes != nil {
		if _, rejected := wire.DecodeRefusal(value); !rejected {
			r.successes.Add(1)
		}
	}
	late, alone := r.late, s.wasAlone(r)
	s.mu.Unlock()
	if r.arrived != nil {
		r.arrived(value, late)
	}
	if !late && r.answer != nil {
		r.answer <- answer{reply: append(r.into[:0], value...)}
		if alone {
			runtime.Gosched() // the next read would find nothing, so the caller need not wait for that system call
		}
	}
	return nil
}

// settle wakes who waits for the last answer. There may always be a renewal, and a line may be long: neither
// counts. The lock is held.
func (s *session) settle() {
	if s.idle == nil || s.unfinished > 0 {
		return
	}
	for _, v := range s.engine.services {
		if v.busy(s) {
			return
		}
	}
	for _, r := range s.pending {
		if r.parked || r.slots != nil && !r.late && r.typ.DelaysDrain() {
			return
		}
	}
	close(s.idle)
	s.idle = nil
}

// quiet returns a channel that is closed as soon as no transaction is open and no call waits for an answer, renewals,
// acquires in line and parked TAKEs and FETCHes left out.
func (s *session) quiet() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idle == nil {
		s.idle = make(chan struct{})
	}
	idle := s.idle
	s.settle()
	return idle
}

// Exchange implements sdk.Caller: an operation in this session and no other.
func (s *session) Exchange(
	ctx context.Context, op *sdk.Operation, route string, message sdk.Message, reply sdk.Reply,
) error {
	value, err := encode(op, route, message)
	if err == nil {
		err = s.exchange(ctx, &request{typ: op.Type, value: value}, reply)
	}
	return in(op.Name, route, err)
}

// exchange sends a request and reads its last reply.
func (s *session) exchange(ctx context.Context, r *request, reply sdk.Reply) error {
	value, err := s.call(ctx, r)
	if err != nil {
		return err
	}
	return s.decode(r.typ, value, reply)
}

// has reports whether the broker has a capability.
func (s *session) has(capability wire.Capabilities) bool {
	return s.hello.AllCapabilities()&capability != 0
}

// require fails with conn.unsupported unless the broker has all the capabilities.
func (s *session) require(capabilities wire.Capabilities) error {
	if missing := capabilities &^ s.hello.AllCapabilities(); missing != 0 {
		return local(sdk.CodeConnUnsupported, "the broker lacks the capability "+strings.Join(missing.Names(), ", "), nil)
	}
	return nil
}

// decode reads a last reply. One that is neither a success nor a refusal ends the session.
func (s *session) decode(typ wire.MessageType, value []byte, reply sdk.Reply) error {
	if refusal, ok := wire.DecodeRefusal(value); ok {
		return refused(typ, refusal)
	}
	if err := reply.DecodeValue(value); err != nil {
		e := violation("reply", err)
		s.end(e)
		return e
	}
	return nil
}

// encode checks the route of a request and makes its value.
func encode(op *sdk.Operation, route string, request sdk.Message) ([]byte, error) {
	if err := op.Check(route); err != nil {
		return nil, in(op.Name, route, invalid(err))
	}
	const usual = 192 // bytes, so that the value of a small request is allocated once
	value, err := request.AppendValue(make([]byte, 0, usual))
	if err != nil {
		return nil, in(op.Name, route, invalid(err))
	}
	return value, nil
}

// count changes the number of unfinished things that a drain waits for.
func (s *session) count(change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfinished += change
	s.settle()
}

// step is a request that is not encoded yet, with the place for its reply.
type step struct {
	typ     wire.MessageType
	message sdk.Message
	reply   sdk.Reply
}

// insist sends a request that frees something and that no caller waits for, again after a delay when the broker could
// not execute it.
func (s *session) insist(what step, attempt int) {
	value, _ := what.message.AppendValue(nil) // numbers, and a route that was sent or received before
	r := &request{typ: what.typ, value: value, arrived: func(reply []byte, _ bool) {
		if refusal, ok := wire.DecodeRefusal(reply); ok && passes(refused(what.typ, refusal)) {
			c := s.engine
			c.background(func() {
				_ = c.until(s, nil, c.delay(sdk.DefaultRetryBackoff, attempt)) // an ended session takes no request
				s.insist(what, attempt+1)
			})
		}
	}}
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.post(r) // the end of the session frees it, too
}
