package fitz

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// RPCHandler serves one call. What it returns is the last frame of the answer. The text of its error reaches the
// caller as rpc.backend_error; a panic ends the call in the same way.
//
// ctx ends when the call is cancelled or past its deadline, or the session or the worker ends. The handler should then
// return. Until it does, it occupies one slot of the worker's concurrency.
type RPCHandler func(ctx context.Context, request *RPCRequest) ([]byte, error)

// RPCRequest is a call as its handler sees it.
type RPCRequest struct {
	Route  string
	Body   []byte
	Budget time.Duration // time that was left when the broker passed the call on; 0: the caller has set no limit

	// Headers are those of CallOptions.Headers and of the caller's telemetry hook. They are empty if there are none.
	Headers map[string]string

	// Attachment is nil unless the caller sends one, which needs ServeOptions.Attachments. The handler reads it once
	// with Client.Download, while the caller is still writing.
	Attachment *Attachment

	largeBody *Attachment // fetched into Body before the handler starts
	session   *session
	id        uuid
	ctx       context.Context
	cancel    context.CancelFunc
	processed func(error)     // of Hooks.Process, or nil
	hooked    context.Context // what the handler has got, for the log; nil until then

	sending  chan struct{} // holds something while a frame is sent, and for good behind the last one
	sequence uint64
}

// RPCWorker serves the calls of a pattern, in every session of its client, until it is drained or closed. All methods
// may be called from any goroutine.
type RPCWorker struct {
	engine  *engine
	rpc     *RPCClient
	pattern string
	value   []byte // of its 300
	handler RPCHandler
	options ServeOptions
	life    context.Context // of the handlers
	close   context.CancelFunc
	serving context.Context // ends when it takes no new calls
	stop    context.CancelFunc
	done    chan struct{} // closed when the last handler has ended after that

	mu     sync.Mutex
	latest *enlistment
}

// enlistment is the registration of a worker in one session. It belongs to the lock of that.
type enlistment struct {
	worker    *RPCWorker
	session   *session
	label     uint64        // of its 300, with which the ids of its calls begin (P-10)
	running   int           // handlers
	withdrawn bool          // its 301 is sent
	closed    bool          // no call comes any more: that is answered, or the session has ended
	idle      chan struct{} // closed when no handler runs after that
}

// Serve registers a handler for the routes that match a pattern such as rpc://acme/images/**, and returns when the
// broker has confirmed that. Calls are spread evenly over all workers that match, whatever their patterns.
func (r *RPCClient) Serve(
	ctx context.Context, pattern string, handler RPCHandler, o *ServeOptions,
) (_ *RPCWorker, err error) {
	c := r.engine
	op := sdk.RPCSubscribeWorkerOperation
	op.Name = sdk.OpRPCServe
	ctx, done := c.begin(ctx, &op, pattern)
	defer func() {
		err = in(op.Name, pattern, err)
		done(err)
	}()
	options, err := o.complete()
	if handler == nil {
		err = errors.New("a worker needs a handler")
	}
	if err != nil {
		return nil, invalid(err)
	}
	w := &RPCWorker{
		engine: c, rpc: r, pattern: pattern, handler: handler, options: options, done: make(chan struct{}),
	}
	if w.value, err = encode(&op, pattern, &wire.RPCSubscribeWorkerRequest{
		Pattern: pattern, MaxConcurrent: uint32(options.Concurrency), HasExt: true, Ext: wire.RPCWorkerExt{Cancellation: true},
		Attachments: options.Attachments, HasAttachments: options.Attachments,
	}); err != nil {
		return nil, err
	}
	w.life, w.close = context.WithCancel(c.life)
	w.serving, w.stop = context.WithCancel(w.life)
	if err = w.start(ctx); err != nil {
		_ = w.Close()
		close(w.done)
		return nil, err
	}
	if w.serving.Err() != nil { // a drain has withdrawn the worker meanwhile, and finishes the calls that it already has
		return nil, c.closeError()
	}
	return w, nil
}

// start registers for the first time (P-44).
func (w *RPCWorker) start(ctx context.Context) (err error) {
	c := w.engine
	if _, taken := w.rpc.workers.LoadOrStore(w.pattern, w); taken {
		return local(sdk.CodeConfigInvalid, "the client already serves this pattern", nil)
	}
	var s *session
	for err = errOver; isUnsent(err); {
		if s, err = c.ready(ctx, 0, 0); err == nil {
			err = w.register(ctx, s)
		}
	}
	if err == nil && !c.background(func() { w.keep(s) }) {
		return c.closeError()
	}
	return err
}

// register sends 300 and waits for its reply. After a failure nothing stays registered.
func (w *RPCWorker) register(ctx context.Context, s *session) error {
	if !s.servesCalls() {
		return errNoRPC
	}
	r := &request{typ: wire.TypeRPCSubscribeWorker, value: w.value, answer: make(chan answer, 1)}
	e, err := w.enlist(s, r)
	if err != nil {
		return err
	}
	overdue, stop := after(w.engine.clock, w.engine.options.limits.RequestTimeout)
	defer stop()
	value, err := s.await(ctx, r, overdue)
	if err == nil {
		err = s.decode(r.typ, value, &wire.RPCSubscribeWorkerReply{})
	}
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		e.withdraw()
	}
	return err
}

// enlist sends a 300. It waits for no slot, so that no 301 of the worker can overtake it.
func (w *RPCWorker) enlist(s *session, r *request) (*enlistment, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.serving.Err() != nil {
		return nil, w.engine.closeError()
	}
	if err := s.post(r); err != nil {
		return nil, err
	}
	w.latest = &enlistment{worker: w, session: s, label: r.label, idle: make(chan struct{})}
	s.rpc().workers[r.label] = w.latest
	s.listeners++
	return w.latest, nil
}

// withdraw sends 301, once. Calls may come until its reply. The lock of the session is held.
func (e *enlistment) withdraw() {
	if e.withdrawn {
		return
	}
	s := e.session
	e.withdrawn = true
	value, _ := (&wire.RPCUnsubscribeWorkerRequest{Pattern: e.worker.pattern}).AppendValue(nil) // it was sent before
	// It fails only in a session that has ended, which has closed the enlistment.
	_ = s.post(&request{typ: wire.TypeRPCUnsubscribeWorker, value: value, arrived: func([]byte, bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		e.close()
	}})
}

// close notes that no call comes any more. The lock of the session is held.
func (e *enlistment) close() {
	e.closed = true
	e.settle()
}

func (e *enlistment) settle() {
	if s := e.session; e.closed && e.running == 0 && s.rpc().workers[e.label] != nil {
		delete(s.rpc().workers, e.label)
		s.listeners--
		close(e.idle)
	}
}

// finishServing lets a session get no more calls, and waits for their handlers, until it is overdue or has ended.
func (s *session) finishServing(overdue <-chan struct{}) {
	s.mu.Lock()
	var running []chan struct{}
	for _, e := range s.rpc().workers {
		e.withdraw()
		running = append(running, e.idle)
	}
	s.mu.Unlock()
	for _, ended := range running {
		select {
		case <-ended:
		case <-overdue:
		case <-s.done:
		case <-s.engine.life.Done():
		}
	}
}

// keep registers in every new session, and at the end waits for the handlers (P-46).
func (w *RPCWorker) keep(s *session) {
	for s != nil {
		select {
		case <-s.done:
			s = w.restore()
		case <-w.serving.Done():
			s = nil
		}
	}
	e := w.leave()
	w.engine.outwait(e.idle)
	_ = e.session.confirm(w.life, &e.session.window.sent, nil) // the process may end now
	w.close()
	close(w.done)
}

// outwait waits for the end of handlers. One that is stuck must not keep the client from closing.
func (c *engine) outwait(ended <-chan struct{}) {
	select {
	case <-ended:
	case <-c.life.Done():
		late, stop := after(c.clock, c.options.limits.CloseTimeout/4)
		defer stop()
		select {
		case <-ended:
		case <-late:
		}
	}
}

// restore returns the session in which the worker is registered again, or nil when it stops first.
func (w *RPCWorker) restore() *session {
	c := w.engine
	grace, stop := after(c.clock, bounds.RPCCancelGraceMs*time.Millisecond)
	select {
	case <-w.latest.idle: // only this goroutine changes latest
	case <-grace: // a handler that is stuck must not end the worker
	case <-w.serving.Done():
	}
	stop()
	for attempt := 0; ; attempt++ {
		s := c.awaitSession(w.serving)
		if s == nil {
			return nil
		}
		err := w.register(w.serving, s)
		if err == nil || w.serving.Err() != nil {
			return s
		}
		c.event(Event{Name: sdk.EventRPCRestoreFailed, Route: w.pattern, Err: err})
		_ = c.until(s, w.serving.Done(), c.delay(sdk.DefaultGapBackoff, attempt)) // awaitSession sees what has ended
	}
}

// leave lets no new call come, and returns the last registration, if there was one.
func (w *RPCWorker) leave() *enlistment {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stop()
	if e := w.latest; e != nil {
		e.session.mu.Lock()
		e.withdraw()
		e.session.mu.Unlock()
	}
	w.rpc.workers.CompareAndDelete(w.pattern, w)
	return w.latest
}

// Drain stops the worker gracefully: it gets no new calls, and those that it has are finished. When ctx ends first its
// error is returned, and the handlers continue until Close.
func (w *RPCWorker) Drain(ctx context.Context) error {
	w.leave()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends the worker at once: its handlers are cancelled, and their calls fail with rpc.worker_not_found. It is
// idempotent, and does not wait for the handlers.
func (w *RPCWorker) Close() error {
	w.leave()
	w.close()
	return nil
}

// Pattern returns the text that is served.
func (w *RPCWorker) Pattern() string { return w.pattern }

// drain ends the workers of the client and waits for their handlers, until ctx ends.
func (r *RPCClient) drain(ctx context.Context) {
	for _, w := range r.workers.Range {
		w.(*RPCWorker).leave()
	}
	r.engine.latestSession().finishServing(ctx.Done())
}

// closeWorkers closes the workers of a session, also those that drain.
func (s *session) closeWorkers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.rpc().workers {
		e.withdraw()
		e.worker.close()
	}
}

// invoked starts the handler for a 302.
func (s *session) invoked(value []byte) error {
	var m wire.RPCInvoke
	if err := m.DecodeValue(value); err != nil {
		return violation("a call", err)
	}
	r := &RPCRequest{Route: m.Route, Body: m.Body, session: s, id: m.CallID, sending: make(chan struct{}, 1)}
	r.Headers = mapHeaders(m.Headers)
	files := payloadsOf(m.Files, 0)
	r.largeBody, r.Attachment = files.body, files.attachment
	// Headers follow the budget, so a call with headers has the largest one in place of none (P-28).
	if m.HasExt && (!m.HasHeaders || m.Ext.Budget != bounds.RPCBudgetMsMax) {
		r.Budget = time.Duration(max(m.Ext.Budget, 1)) * time.Millisecond
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rpc().invocations[r.id] != nil {
		return violation("a duplicate id of a running call", nil)
	}
	e := s.rpc().workers[binary.BigEndian.Uint64(r.id[:])]
	if e == nil || e.closed || e.worker.life.Err() != nil || e.running == e.worker.options.Concurrency {
		if len(s.out) >= backlogMax {
			return violation("calls whose refusals are not read", nil)
		}
		r.finish(wire.AppendCoded(nil, wire.CodeRPCBackpressure, "the worker is not accepting calls"))
		return nil
	}
	w := e.worker
	e.running++
	s.talkers++
	r.ctx, r.cancel = context.WithCancel(w.life)
	s.rpc().invocations[r.id] = r
	go w.handle(e, r)
	return nil
}

// signalled acts on a 305. What became of a cancellation is of no interest (P-41).
func (s *session) signalled(value []byte) error {
	var m wire.RPCLifecycleView
	if err := m.DecodeValue(value); err != nil {
		return violation("a signal of a call", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.rpc().invocations[m.Signal.Stop.CallID]; r != nil && m.Signal.Kind == wire.RPCSignalKindStop {
		r.cancel()
	}
	return nil
}

var errCrashed = errors.New("the handler crashed")

// logCrash logs the panic of a handler, if there was one.
func (c *engine) logCrash(route string, cause any) {
	if cause != nil {
		c.options.log.Error(errCrashed.Error(), "route", route, "panic", cause, "stack", string(debug.Stack()))
	}
}

// handle runs the handler and ends its call, however the handler ends (P-45).
func (w *RPCWorker) handle(e *enlistment, r *RPCRequest) {
	result, err := []byte(nil), errCrashed
	defer func() {
		cause := recover()
		w.engine.logCrash(r.Route, cause)
		r.endProcess(err, cause)
		frames := w.ending(r, result, err)
		r.cancel()
		r.sending <- struct{}{}
		r.session.mu.Lock()
		defer r.session.mu.Unlock()
		r.finish(frames...)
		e.running--
		r.session.talkers--
		e.settle()
	}()
	result, err = r.serve(w.handler)
}

// endProcess tells Hooks.Process how the handler has ended. Unlike the caller, the hook learns the cause of a panic.
func (r *RPCRequest) endProcess(err error, panicked any) {
	if r.processed == nil {
		return
	}
	if panicked != nil {
		err = fmt.Errorf("%w: %v", errCrashed, panicked)
	}
	r.processed(err)
}

// ending returns the frames for what a handler has returned.
func (w *RPCWorker) ending(r *RPCRequest, result []byte, err error) [][]byte {
	if r.ctx.Err() != nil {
		return [][]byte{wire.AppendCoded(nil, wire.CodeRPCWorkerNotFound, "the handler was cancelled")}
	}
	if most := r.session.frameBodyMax(); err == nil && len(result) > most {
		err = fmt.Errorf("the result has %d bytes, and a frame at most %d", len(result), most)
	}
	if err != nil {
		w.engine.emit(notable{Event: Event{Name: sdk.EventRPCHandlerFailed, Route: r.Route, Err: err}, ctx: r.hooked})
		return [][]byte{wire.AppendCoded(nil, wire.CodeRPCBackendError, fmt.Sprint(err))} // which survives a nil pointer
	}
	if _, ambiguous := failure(result); ambiguous {
		return [][]byte{result, nil}
	}
	return [][]byte{result}
}

// frameBodyMax is the largest body of a 303 that the broker of the session accepts.
func (s *session) frameBodyMax() int {
	head := codec.RecordHeaderSize(uint16(wire.TypeRPCResponse)) + wire.RPCResponseMinSize
	largest := uint32(head + bounds.RPCResponseBodyMax)
	return int(min(cmp.Or(s.hello.Lifecycle.MaxFrameBytes, largest), largest)) - head
}

// encodeFrame returns the transport message of a frame of an answer.
func encodeFrame(m *wire.RPCResponse) ([]byte, error) {
	return encodeRecord(wire.TypeRPCResponse, m, wire.RPCResponseMinSize+len(m.Body))
}

// finish sends the last frames and 304 (P-38). The lock of the session is held.
func (r *RPCRequest) finish(frames ...[]byte) {
	s := r.session
	if s.err != nil {
		return
	}
	for i, body := range frames {
		frame := wire.RPCResponse{CallID: r.id, Sequence: r.sequence + uint64(i), Last: i == len(frames)-1, Body: body}
		message, _ := encodeFrame(&frame) // its size was checked
		s.charge(message)
	}
	done := wire.RPCNote{Kind: wire.RPCNoteKindDone, Done: wire.RPCNoteDone{CallID: r.id}}
	s.enqueue(appendControl(nil, wire.TypeRPCCancel, &wire.RPCCancel{Note: done}))
	delete(s.rpc().invocations, r.id)
}

// Send sends a frame of the answer ahead of the result. It waits while the broker cannot keep up, but never for the
// caller. The body is copied. Once the context of the handler has ended, Send returns the error of that.
//
// A body above 64 KiB is the exception: Send returns when the caller has read it.
func (r *RPCRequest) Send(body []byte) error {
	if needsPipe(body) {
		return r.sendPipe(r.ctx, body, nil)
	}
	return r.sendFrame(wire.RPCResponse{Body: body})
}

func (r *RPCRequest) sendFrame(m wire.RPCResponse) error {
	select {
	case r.sending <- struct{}{}:
		defer func() { <-r.sending }()
	case <-r.ctx.Done():
	}
	if r.ctx.Err() != nil {
		return r.ctx.Err()
	}
	m.CallID, m.Sequence = r.id, r.sequence
	message, err := encodeFrame(&m)
	if err != nil {
		return in(sdk.OpRPCSend, r.Route, invalid(err))
	}
	return in(sdk.OpRPCSend, r.Route, r.session.send(r.ctx, message, func() { r.sequence++ }))
}
