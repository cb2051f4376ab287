package fitz

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// CallOptions are the options of a call. Nil and the zero value mean the defaults.
type CallOptions struct {
	// Timeout limits the whole call, as does the deadline of its context. With neither, Call has the request timeout,
	// and a Stream lasts while frames keep coming. The broker allows at most its rpc_deadline_ms.
	Timeout time.Duration

	// Upload is sent as the call's attachment, at the pace at which the worker reads it. Only workers that serve with
	// Attachments get such a call. If the call ends early, a Read that is in progress may finish after it has returned.
	Upload io.Reader
	// Download receives the attachments of the answer, in order. Without it, a worker that sends one fails the call.
	//
	// A call with Upload or Download has no default timeout. It fails when nothing moves for the broker's rpc_timeout_ms.
	Download io.Writer

	// Headers are strings that the handler gets with the call: at most 32 (rpc_headers_max), of 8 KiB in all.
	Headers *Headers
}

// streams reports whether the call may have an attachment in either direction.
func (o *CallOptions) streams() bool { return o.Upload != nil || o.Download != nil }

// frame is a part of an answer.
type frame struct {
	body  []byte
	files payloads
}

func (f frame) piped() bool { return f.files != payloads{} }

// outgoing is a call of this client. It belongs to the lock of its session.
type outgoing struct {
	id         uuid
	joined     bool          // frames are not taken before the end, unless one has a pipe
	wake       chan struct{} // holds something when there is something to take
	sequence   uint64
	frames     []frame
	piped      int    // of them, that have a pipe
	fetched    uint64 // bytes of large bodies in a joined call; it belongs to the caller's goroutine
	unread     int    // bytes, as P-42 counts them
	over       bool
	err        error // behind the frames
	turnedAway bool  // the broker has rejected it after GOAWAY, so it may be resent (P-43)
}

// Call returns the answer of one worker of the route, all its frames joined. The end of ctx cancels the call.
//
// It fails with rpc.route_not_registered when there is no worker, and with rpc.backend_error when the handler has
// failed. A worker may have run the call unless OutcomeOf is OutcomeRejected. The client resends a call only if a
// draining broker has rejected it.
func (r *RPCClient) Call(ctx context.Context, route string, body []byte, o *CallOptions) (answer []byte, err error) {
	err = r.run(ctx, route, body, o, true, func(frame []byte) bool {
		if answer != nil {
			frame = append(answer, frame...)
		}
		answer = frame
		return true
	})
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// Stream is Call with the frames as they come; an error comes once and last. Every loop over the result is one call,
// and leaving the loop cancels it.
//
// Nothing slows the worker down. A loop that cannot keep up fails with request.overload, and the broker fails a call
// whose connection is too slow for the frames.
func (r *RPCClient) Stream(ctx context.Context, route string, body []byte, o *CallOptions) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if err := r.run(ctx, route, body, o, false, func(frame []byte) bool { return yield(frame, nil) }); err != nil {
			yield(nil, err)
		}
	}
}

var (
	errCallLate = local(sdk.CodeRequestTimeout, "no reply in time", nil)
	errNoRPC    = local(sdk.CodeConnUnsupported, "the broker does not support RPC cancellation", nil)
)

// run makes a call and yields its frames (P-40, P-41).
func (r *RPCClient) run(
	ctx context.Context, route string, body []byte, o *CallOptions, joined bool, yield func([]byte) bool,
) (err error) {
	c, op := r.engine, &sdk.RPCCallOperation
	ctx, done := c.begin(ctx, op, route)
	defer func() {
		err = in(op.Name, route, err)
		done(err)
	}()
	o = cmp.Or(o, &CallOptions{})
	timed, due, cancel, err := c.limit(ctx, o.Timeout, joined && !o.streams())
	if err != nil {
		return err
	}
	defer cancel()
	m := &wire.RPCCallRequest{Route: route, Body: body}
	if o.Headers != nil {
		m.Headers, m.HasHeaders = listHeaders[wire.RPCHeader](*o.Headers)
		if err := checkCallHeaders(m.Headers); err != nil {
			return invalid(err)
		}
	}
	var added []header
	if c.injects() {
		added = c.injected(ctx)
	}
	var pipes callPipes
	defer pipes.close()
	if o.streams() || len(body) > smallBody {
		err = pipes.open(timed, c, m, o)
	}
	for err == nil {
		var s *session
		call := &outgoing{joined: joined, wake: make(chan struct{}, 1)}
		if s, err = r.send(timed, call, m, added, due); err != nil {
			break
		}
		if m.HasFiles {
			pipes.start(timed, s, call)
		}
		ended := s.receive(ctx, timed, route, call, o.Download, yield)
		if !call.turnedAway || m.HasFiles { // a pipe cannot be written again
			return ended
		}
		select {
		case <-s.done:
		case <-timed.Done(): // send reports it
		}
	}
	if isContext(err) && ctx.Err() == nil {
		return errCallLate.but(sdk.OutcomeRejected)
	}
	return err
}

// tracedCall returns the transport message of a call with the headers of Hooks.Inject, or nil if there are none or they
// do not fit (P-47).
func (s *session) tracedCall(m wire.RPCCallRequest, added []header) []byte {
	if len(added) == 0 {
		return nil
	}
	limit := bounds.RPCRequestBodyMax - len(m.Route)
	m.Headers, m.HasHeaders = mergeWithin(m.Headers, added, len(m.Body), limit, checkCallHeaders)
	m.HasExt = m.HasExt || m.HasHeaders
	message, err := encodeCall(&m)
	if err != nil || len(message)-codec.RecordHeaderSize(uint16(wire.TypeRPCCall)) > s.valueMax() {
		return nil
	}
	return message
}

// encodeCall returns the transport message of a call.
func encodeCall(m *wire.RPCCallRequest) ([]byte, error) {
	const extensions = 96 // bytes of the budget and the files, at most
	size := wire.RPCCallRequestMinSize + len(m.Route) + len(m.Body) + headersSize(m.Headers) + extensions
	return encodeRecord(wire.TypeRPCCall, m, size)
}

// sessionFor returns the session for a call. A call that must wait for one is validated first, so that an invalid one
// fails at once.
func (c *engine) sessionFor(ctx context.Context, m *wire.RPCCallRequest) (*session, error) {
	op := &sdk.RPCCallOperation
	if s, _, _ := c.usable(); s != nil && op.Check(m.Route) == nil {
		return s, nil
	}
	value, err := encode(op, m.Route, m)
	if err != nil {
		return nil, err
	}
	return c.ready(ctx, len(value), 0)
}

// checkCallHeaders reports headers that exceed the limits of a call.
func checkCallHeaders(headers []wire.RPCHeader) error {
	_, err := (&wire.RPCCallRequest{HasExt: true, Headers: headers, HasHeaders: true}).AppendValue(nil)
	return err
}

// receive yields the frames of a call that was sent, and ends it. timed is ctx with the call's timeout.
func (s *session) receive(
	ctx, timed context.Context, route string, call *outgoing, sink io.Writer, yield func([]byte) bool,
) error {
	defer func() { s.abandon(call, ctx.Err()) }()
	defer context.AfterFunc(timed, func() { s.abandon(call, cmp.Or[error](ctx.Err(), errCallLate)) })()
	for {
		f, more, err := s.nextFrame(call)
		if !more || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if f.piped() {
			f.body, err = s.engine.readFrame(timed, route, call, f, sink)
		}
		switch {
		case err != nil && timed.Err() != nil:
			return cmp.Or[error](ctx.Err(), errCallLate)
		case err != nil:
			return s.failCall(call, err)
		case f.piped() && len(f.body) == 0: // it only carried an attachment
		case !yield(f.body):
			return nil
		}
	}
}

// limit returns the context of a call, and when that ends by the clock of the client.
func (c *engine) limit(
	ctx context.Context, timeout time.Duration, needed bool,
) (_ context.Context, due time.Duration, cancel func(), _ error) {
	if timeout < 0 {
		return nil, 0, nil, local(sdk.CodeConfigInvalid, "the timeout is negative", nil)
	}
	due, cancel = never, func() {}
	if left, ok := timeLeft(ctx); ok {
		due = c.clock.Now() + min(left, never/2)
	} else if needed && timeout == 0 {
		timeout = c.options.limits.RequestTimeout
	}
	if timeout > 0 {
		due = min(due, c.clock.Now()+min(timeout, never/2))
		ctx, cancel = withTimeout(ctx, c.clock, timeout, errLate)
	}
	return ctx, due, cancel, nil
}

// send hands a call to a session, and returns that. added are the headers of Hooks.Inject.
func (r *RPCClient) send(
	ctx context.Context, call *outgoing, m *wire.RPCCallRequest, added []header, due time.Duration,
) (*session, error) {
	c := r.engine
	m.HasExt = due != never || m.HasAttachments || m.HasFiles || m.HasHeaders
	for ctx.Err() == nil {
		s, err := c.sessionFor(ctx, m)
		if err != nil {
			return nil, err
		}
		if !s.servesCalls() {
			return nil, errNoRPC
		}
		binary.BigEndian.PutUint64(call.id[:], s.hello.Lifecycle.SessionIncarnation)
		binary.BigEndian.PutUint64(call.id[8:], r.calls.Add(1))
		now := c.clock.Now()
		s.endIfSilent(now)
		left := min(max(due-now, 0), bounds.RPCBudgetMsMax*time.Millisecond)
		m.CallID, m.Ext.Budget = call.id, uint32((left + time.Millisecond - 1).Milliseconds())
		message := s.tracedCall(*m, added)
		if message == nil {
			if message, err = encodeCall(m); err != nil {
				return nil, invalid(err)
			}
		}
		err = s.send(ctx, message, func() { s.beginCall(call) })
		if err == nil || !isUnsent(err) {
			return s, err
		}
	}
	return nil, ctx.Err()
}

func (s *session) servesCalls() bool { return s.hello.Capabilities&wire.CapRPCCancellation != 0 }

// nextFrame waits for a frame. Behind the last one more is false, and the error is that of the call.
func (s *session) nextFrame(call *outgoing) (f frame, more bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !call.over && (call.joined && call.piped == 0 || len(call.frames) == 0) {
		s.mu.Unlock()
		<-call.wake
		s.mu.Lock()
	}
	if len(call.frames) == 0 {
		return f, false, call.err
	}
	f, call.frames[0], call.frames = call.frames[0], frame{}, call.frames[1:]
	if f.piped() {
		call.piped--
	}
	if !call.joined {
		call.unread -= len(f.body) + bounds.SDKFrameOverhead
	}
	return f, true, nil
}

// abandon cancels a call, unless it is over.
func (s *session) abandon(call *outgoing, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !call.over {
		s.cancelCall(call, why)
	}
}

// cancelCall ends a call and tells the broker. The lock is held.
func (s *session) cancelCall(call *outgoing, why error) {
	m := wire.RPCCancel{Note: wire.RPCNote{Kind: wire.RPCNoteKindGiveUp}}
	m.Note.GiveUp = wire.RPCNoteGiveUp{CallID: call.id, Reason: wire.RPCCallerReasonRequested}
	if why == errCallLate || errors.Is(why, context.DeadlineExceeded) {
		m.Note.GiveUp.Reason = wire.RPCCallerReasonDeadline
	}
	s.enqueue(appendControl(nil, wire.TypeRPCCancel, &m))
	s.endCall(call, why)
}

// beginCall notes that a call was sent. The lock is held.
func (s *session) beginCall(call *outgoing) {
	s.rpc().calls[call.id] = call
	s.listeners++
	s.talkers++
}

// endCall ends a call behind the frames that it has. The lock is held.
func (s *session) endCall(call *outgoing, err error) {
	call.over, call.err = true, err
	delete(s.rpc().calls, call.id)
	s.listeners--
	s.talkers--
	notify(call.wake)
	s.settle()
}

// responded hands a 303 to its call.
func (s *session) responded(value []byte) error {
	var m wire.RPCResponseView
	if err := m.DecodeValue(value); err != nil {
		return violation("a frame of an answer", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	call, size := s.rpc().calls[m.CallID], len(m.Body)+bounds.SDKFrameOverhead
	switch refusal, failed := failure(m.Body); {
	case call == nil: // it was cancelled
	case m.Last && failed:
		call.turnedAway = refusal.Code == wire.CodeRPCBackpressure && call.sequence == 0 && s.goaway != 0
		s.endCall(call, refused(wire.TypeRPCCall, refusal))
	case m.Sequence != call.sequence:
		return violation("a response frame is out of sequence", nil)
	case m.Last && len(m.Body) == 0 && !m.HasFiles:
		s.endCall(call, nil)
	case call.unread+size > bounds.SDKAnswerBytesMax:
		s.cancelCall(call, local(sdk.CodeRequestOverload, "too much of the response is unread", nil).but(sdk.OutcomeUnknown))
	default:
		call.sequence++
		f := frame{body: slices.Clone(m.Body)}
		if m.HasFiles {
			f.files = payloadsOf(m.Files.Owned(), 0)
		}
		if f.piped() {
			call.piped++
		}
		call.frames, call.unread = append(call.frames, f), call.unread+size
		if notify(call.wake); m.Last {
			s.endCall(call, nil)
		}
	}
	return nil
}

// failure reports whether the body of a last frame means that the call has failed (P-11).
func failure(body []byte) (wire.Refusal, bool) {
	refusal, ok := wire.DecodeRefusal(body)
	info, _ := refusal.Code.Info()
	return refusal, ok && body[0] == codedStatus && info.Domain == sdk.RPCCallOperation.Domain
}

// codedStatus is the first byte of a coded envelope.
var codedStatus = wire.AppendCoded(nil, 0, "")[0]
