package fitz

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// session is one negotiated session with a broker: its requests, registrations and leases end with it (W-35). It ends
// once and is never opened again.
type session struct {
	client    *Client
	transport transport
	token     string
	hello     wire.ServerHello
	heartbeat time.Duration // 0: no silence ends the session
	done      chan struct{} // closed at the end
	wake      chan struct{} // holds something when there is something to write
	slots     chan struct{} // holds something for every request in flight
	keeping   chan struct{} // the same for those that keep and free something, which wait for no other (W-57)
	leaving   chan wire.Goaway

	taking     context.Context // ends when consumers reserve nothing more in it
	stopTaking context.CancelFunc

	mu            sync.Mutex
	err           error // why it has ended
	goaway        wire.Code
	out           [][]byte
	label         uint64
	pending       map[uint64]*request // by label, until the last reply
	givenUp       int                 // of them
	idle          chan struct{}       // closed when all is quiet; nil: not waited for
	answered      time.Duration       // when the latest message was sent that the broker has surely received
	pinged        time.Duration       // when the last PING was sent
	nonce         uint64              // of it
	keeper        Timer
	window        window
	registrations map[string]*registration // by selector
	watched       map[registrationID]*registration
	leases        map[*held]struct{}
	calls         map[uuid]*outgoing
	workers       map[uint64]*enlistment // by label
	invocations   map[uuid]*RPCRequest
	transactions  int // that are open
}

// request is a request of a session.
type request struct {
	typ   wire.MessageType
	value []byte
	wait  time.Duration // how long the broker may hold the last reply back, besides the request timeout
	// queued reports whether another reply follows this one. A request with it is cancelled when it is given up.
	queued func(reply []byte) bool
	// arrived is called with the last reply in the goroutine that reads, before anything that came later is looked at;
	// late means that the request was given up. It must not wait.
	arrived func(reply []byte, late bool)

	label   uint64
	sent    time.Duration
	slots   chan struct{} // where it counts as in flight
	waiting bool          // a first reply has said that another one follows
	late    bool          // it was given up
	answer  chan answer   // nil: nothing waits for it
}

type answer struct {
	reply []byte
	err   error
}

// wanted are the capabilities that the SDK needs.
const wanted = wire.CapCorrelation | wire.CapLifecycle | wire.CapLiveInventory

// openSession sends the first transport message, which holds CONNECT and directly behind it CLIENT_HELLO, and reads the
// answer (W-31). On an error nothing of the session is left.
func (c *Client) openSession(t transport, token string) (*session, error) {
	s := &session{
		client: c, transport: t, token: token, done: make(chan struct{}), wake: make(chan struct{}, 1),
		slots:   make(chan struct{}, c.options.limits.InFlight),
		keeping: make(chan struct{}, c.options.limits.InFlight), leaving: make(chan wire.Goaway, 1),
		pending: map[uint64]*request{}, registrations: map[string]*registration{},
		watched: map[registrationID]*registration{}, leases: map[*held]struct{}{}, answered: c.clock.Now(),
		calls: map[uuid]*outgoing{}, workers: map[uint64]*enlistment{}, invocations: map[uuid]*RPCRequest{},
		window: window{turn: make(chan struct{}, 1)},
	}
	s.taking, s.stopTaking = context.WithCancel(context.Background())
	connect, err := (&wire.Connect{Token: token}).AppendValue(nil)
	if err != nil {
		return nil, invalid(err)
	}
	message := appendControl(appendRecord(nil, wire.TypeConnect, connect), wire.TypeClientHello, &wire.ClientHello{
		Capabilities: wanted | wire.CapScheduleJobs | wire.CapSlowHandlers,
		SDKName:      sdk.Scheme + "/go", SDKVersion: wire.SpecVersion,
		SpecFingerprint: wire.SpecFingerprint,
	})
	_ = t.write([][]byte{message}) // when it fails, the reader finds out why
	received, err := t.read()
	if err == nil {
		err = codec.CheckRecords(received, bounds.RecordsPerFrameMax)
	}
	if err != nil {
		const causes = "a listener with TLS, no broker behind a proxy, another service at this port, " +
			"or a broker older than this SDK"
		return nil, fmt.Errorf(causes+": %w", err)
	}
	record, rest, _ := codec.NextRecord(received) // was checked
	if err := s.greeted(wire.MessageType(record.Type), record.Value); err != nil {
		return nil, err
	}
	return s, s.handle(rest)
}

// greeted reads the first record of the broker: a hello, or the reason why there is none (W-34).
func (s *session) greeted(typ wire.MessageType, value []byte) error {
	switch typ {
	case wire.TypeServerHello:
		if err := s.hello.DecodeValue(value); err != nil {
			return violation("hello", err)
		}
	case wire.TypeGoaway:
		var m wire.Goaway
		if err := m.DecodeValue(value); err != nil {
			return violation("goaway", err)
		}
		cause := refused(typ, wire.Refusal{Code: m.Code, HasCode: true, Message: hide(m.Reason, s.token)})
		e := local(sdk.CodeAuthRejected, cause.Text, cause)
		e.Retry = cause.Retry
		return e
	default:
		return violation("the first record is neither a hello nor a rejection", nil)
	}
	if missing := wanted &^ s.hello.Capabilities; missing != 0 {
		return local(sdk.CodeConnUnsupported, "the broker lacks "+missing.Names()[0]+", which this SDK needs", nil)
	}
	s.heartbeat = time.Duration(s.hello.Lifecycle.HeartbeatMs) * time.Millisecond
	return nil
}

// start begins to read and to write.
func (s *session) start() {
	s.client.background(s.readLoop)
	s.client.background(s.writeLoop)
	s.keep()
}

// lifetime returns the identity of the broker process.
func (s *session) lifetime() string { return hex.EncodeToString(s.hello.Lifecycle.BrokerLifetimeID[:]) }

func appendRecord(dst []byte, typ wire.MessageType, value []byte) []byte {
	return codec.AppendRecord(dst, uint16(typ), value)
}

// appendControl appends a record that can always be written: its fields are numbers, or were checked.
func appendControl(dst []byte, typ wire.MessageType, m sdk.Message) []byte {
	value, _ := m.AppendValue(nil)
	return appendRecord(dst, typ, value)
}

// Requests.

// errOver is the error of a request that was not sent because its session has ended.
var errOver error = local(sdk.CodeHandleStale, "the session has ended", nil)

// isUnsent reports whether a request failed because its session ended before it was sent, so that another session can
// have it.
func isUnsent(err error) bool { return CodeOf(err) == sdk.CodeHandleStale }

// call sends a request and returns the value of its last reply, a refusal included. When ctx ends, its error is
// returned at once; the request is then cancelled if it can be, and its last reply comes late.
func (s *session) call(ctx context.Context, r *request) ([]byte, error) {
	limits := &s.client.options.limits
	overdue, stop := after(s.client.clock, r.wait+limits.RequestTimeout)
	defer stop()
	if err := s.submit(ctx, r, overdue); err != nil {
		return nil, err
	}
	return s.await(ctx, r, overdue)
}

// submit sends a request as soon as it may be in flight. A TAKE that may wait does not count from then on (W-57).
func (s *session) submit(ctx context.Context, r *request, overdue <-chan struct{}) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.slot(ctx, r, overdue); err != nil {
		return err
	}
	r.answer = make(chan answer, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.post(r)
	if err != nil || r.typ == wire.TypeQueueTake && r.wait > 0 {
		s.vacate(r)
	}
	return err
}

// await returns the last reply of a request that was sent, or gives the request up.
func (s *session) await(ctx context.Context, r *request, overdue <-chan struct{}) (_ []byte, err error) {
	select {
	case a := <-r.answer:
		return a.reply, a.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-overdue:
		err = local(sdk.CodeRequestTimeout, "no reply in time", nil)
	}
	if s.giveUp(r) {
		return nil, err
	}
	a := <-r.answer // the reply was faster
	return a.reply, a.err
}

// slot waits until another request may be in flight. The queue is bounded but for the requests that keep and free
// leases and reservations: they are no more than there are of those, and none may be left out.
func (s *session) slot(ctx context.Context, r *request, overdue <-chan struct{}) error {
	r.slots = s.slots
	switch r.typ {
	case wire.TypeLeaseRenew, wire.TypeLeaseRelease, wire.TypeQueueExtend, wire.TypeQueueComplete,
		wire.TypeQueueKeep, wire.TypeQueueSettle:
		r.slots = s.keeping
	}
	select {
	case r.slots <- struct{}{}:
		return nil
	default:
	}
	if r.slots == s.slots {
		leave, err := s.client.queue(len(r.value))
		if err != nil {
			return err
		}
		defer leave()
	}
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

// post sends a request. The lock is held.
func (s *session) post(r *request) error {
	s.label++
	message := appendRecord(appendControl(nil, wire.TypeCorrelate, &wire.Correlate{ID: s.label}), r.typ, r.value)
	if err := s.accepts(message); err != nil {
		return err
	}
	r.label, r.sent = s.label, s.client.clock.Now()
	s.pending[r.label] = r
	s.enqueue(message)
	return nil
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

// requestOverhead is more than the bytes that post adds to the value of a request.
const requestOverhead = 32

// valueMax returns a size of a request's value that the broker of the session accepts.
func (s *session) valueMax() int {
	if frame := s.hello.Lifecycle.MaxFrameBytes; frame > 0 && frame < bounds.RecordValueMax+requestOverhead {
		return int(frame) - requestOverhead
	}
	return bounds.RecordValueMax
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

// giveUp leaves a request to its last reply. False: that has arrived.
func (s *session) giveUp(r *request) bool {
	s.mu.Lock()
	if s.pending[r.label] != r {
		s.mu.Unlock()
		return false
	}
	r.late = true
	s.givenUp++
	s.vacate(r)
	if r.queued != nil || r.typ == wire.TypeQueueTake {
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
		r.slots = nil
		s.settle()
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
		s.client.lateReplies.Add(1) // W-58
		return nil
	}
	s.answered = max(s.answered, r.sent)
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
		s.client.lateReplies.Add(1)
	}
	late := r.late
	s.mu.Unlock()
	if r.arrived != nil {
		r.arrived(value, late)
	}
	if !late && r.answer != nil {
		r.answer <- answer{reply: slices.Clone(value)}
	}
	return nil
}

// settle wakes who waits for the last answer. There may always be a renewal, and a line may be long: neither counts. The lock is held.
func (s *session) settle() {
	if s.idle == nil || len(s.calls) > 0 || s.transactions > 0 {
		return
	}
	for _, r := range s.pending {
		if r.slots != nil && r.typ != wire.TypeLeaseRenew {
			return
		}
	}
	close(s.idle)
	s.idle = nil
}

// quiet returns a channel that is closed as soon as no transaction is open and no call waits for an answer, renewals,
// acquires in line and parked TAKEs left out.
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

// require fails with conn.unsupported unless the broker has all the capabilities.
func (s *session) require(capabilities wire.Capabilities) error {
	if missing := capabilities &^ s.hello.Capabilities; missing != 0 {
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
	value, err := request.AppendValue(nil)
	if err != nil {
		return nil, in(op.Name, route, invalid(err))
	}
	return value, nil
}

// Reading and writing.

func (s *session) readLoop() {
	for {
		message, err := s.transport.read()
		if err == nil {
			// all boundaries before the first record (W-03)
			err = codec.CheckRecords(message, bounds.RecordsPerFrameMax)
			if err != nil {
				err = violation("a transport message", err)
			}
		}
		if err == nil {
			err = s.handle(message)
		}
		if err != nil {
			s.end(s.lost(err))
			return
		}
	}
}

// lost is why a session has ended because of err.
func (s *session) lost(err error) error {
	if e, ok := err.(*Error); ok {
		return e
	}
	return guarded(sdk.CodeConnLost, err, s.token)
}

// handle acts on checked records.
func (s *session) handle(records []byte) error {
	for len(records) > 0 {
		record, rest, _ := codec.NextRecord(records)
		label := uint64(0)
		if wire.MessageType(record.Type) == wire.TypeCorrelated {
			var m wire.CorrelatedView
			if err := m.DecodeValue(record.Value); err != nil || len(rest) == 0 {
				return violation("a label", err)
			}
			label = m.ID
			record, rest, _ = codec.NextRecord(rest)
		}
		if err := s.handleRecord(label, wire.MessageType(record.Type), record.Value); err != nil {
			return err
		}
		records = rest
	}
	return nil
}

func (s *session) handleRecord(label uint64, typ wire.MessageType, value []byte) error {
	info, _ := wire.LookupMessage(typ) // without a class when it is unknown or reserved
	if info.Class == 0 {
		s.client.unknownRecords.Add(1) // W-05
		return nil
	}
	if label != 0 {
		return s.replied(label, typ, value)
	}
	switch typ {
	case wire.TypePing:
		var m wire.PingView
		if err := m.DecodeValue(value); err != nil {
			return violation("ping", err)
		}
		return s.pong(m.Nonce)
	case wire.TypePong:
		var m wire.PongView
		if err := m.DecodeValue(value); err != nil {
			return violation("pong", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if m.Nonce == s.nonce { // others are ignored (W-65)
			s.answered = max(s.answered, s.pinged)
		}
		return nil
	case wire.TypeCancelled: // what became of the request is in its reply
		return nil
	case wire.TypeGoaway:
		var m wire.Goaway
		if err := m.DecodeValue(value); err != nil {
			return violation("goaway", err)
		}
		s.mu.Lock()
		s.goaway = m.Code
		s.mu.Unlock()
		select {
		case s.leaving <- m:
		default: // announced before
		}
		return nil
	case wire.TypeNoticePublish:
		return s.client.notice.refused(value)
	case wire.TypeRPCInvoke:
		return s.invoked(value)
	case wire.TypeRPCResponse:
		return s.responded(value)
	case wire.TypeRPCLifecycle:
		return s.signalled(value)
	case wire.TypeSubEnded:
		return s.registrationEnded(value)
	}
	if info.Class == wire.Push {
		return s.pushed(typ, value)
	}
	return violation("a record that only a client may send, or an uncorrelated reply", nil)
}

// backlogMax is how many messages may wait to be written when a PING is answered: a peer that asks and never reads is
// left.
const backlogMax = 4096

func (s *session) pong(nonce uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.out) >= backlogMax {
		return violation("pings whose answers are not read", nil)
	}
	s.enqueue(appendControl(nil, wire.TypePong, &wire.Pong{Nonce: nonce}))
	return nil
}

// enqueue hands a transport message to the writer. The lock is held.
func (s *session) enqueue(message []byte) {
	s.out = append(s.out, message)
	notify(s.wake)
}

// notify puts something into a channel of capacity 1 unless there is something.
func notify(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// writeLoop writes as many messages at a time as there are. When that fails the reader finds out why, or the broker is
// silent.
func (s *session) writeLoop() {
	for {
		select {
		case <-s.wake:
		case <-s.done:
			return
		}
		s.mu.Lock()
		messages := s.out
		s.out = nil
		s.mu.Unlock()
		if s.transport.write(messages) != nil {
			return
		}
	}
}

// silence is how many heartbeats may pass without an answer.
const silence = float64(bounds.SDKPeerTimeoutMs) / float64(bounds.HeartbeatMs)

// look ends a session in which nothing was answered for so long that the broker may have ended it, however much it
// still sends (W-66).
func (s *session) look() {
	s.mu.Lock()
	silent := s.err == nil && s.heartbeat > 0 && s.client.clock.Now() >= s.silentAt()
	s.mu.Unlock()
	if silent {
		s.end(local(sdk.CodeConnLost, "the broker does not answer", nil))
	}
}

func (s *session) silentAt() time.Duration {
	return s.answered + time.Duration(silence*float64(s.heartbeat))
}

// keep sends PING when nothing of the last heartbeat was answered. It is called again when the next PING or the end of
// the session is due.
func (s *session) keep() {
	s.look()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heartbeat == 0 || s.err != nil {
		return
	}
	now := s.client.clock.Now()
	due := max(s.answered, s.pinged) + s.heartbeat
	if now >= due {
		s.nonce++
		s.pinged, due = now, now+s.heartbeat
		s.enqueue(appendControl(nil, wire.TypePing, &wire.Ping{Nonce: s.nonce}))
	}
	s.keeper = s.client.clock.AfterFunc(max(min(due, s.silentAt())-now, 0), s.keep)
}

// end ends the session once. Everything that belongs to it is over before end waits for anything.
func (s *session) end(reason error) {
	if s.over(reason) {
		s.transport.close()
	}
}

// leave is end in order: the broker learns of it at once, as far as the close timeout allows.
func (s *session) leave(reason error) {
	if s.over(reason) {
		late := s.client.clock.AfterFunc(s.client.options.limits.CloseTimeout/4, s.transport.close)
		s.transport.leave()
		late.Stop()
		s.transport.close()
	}
}

// over ends everything that belongs to the session. False: it has ended before.
func (s *session) over(reason error) bool {
	s.mu.Lock()
	if s.err != nil {
		s.mu.Unlock()
		return false
	}
	s.err = reason
	if s.keeper != nil {
		s.keeper.Stop()
	}
	pending, registrations, leases, goaway := s.pending, s.registrations, s.leases, s.goaway
	s.pending, s.givenUp, s.registrations, s.watched, s.leases = nil, 0, nil, nil, nil
	s.endCalls()
	s.settle()
	s.client.notice.sessionEnded(&s.window)
	close(s.done)
	s.mu.Unlock()
	s.client.reviewConsumers()
	why, ended := LeaseLostReason(sdk.LeaseLostDisconnected), SubscriptionLostReason(sdk.SubscriptionLostDisconnected)
	switch {
	case reason == errClosed:
		why, ended = sdk.LeaseLostClientClosed, sdk.SubscriptionLostClientClosed
	case goaway == wire.CodeGoawayShutdown:
		why = sdk.LeaseLostBrokerRestarted
	}
	for l := range leases {
		l.lose(why, reason)
	}
	for _, r := range registrations {
		for _, w := range r.watchers {
			if w.active {
				w.ended(&SubscriptionLost{Selector: r.selector, Reason: ended, Err: reason})
			}
		}
	}
	for _, r := range pending {
		if !r.late && r.answer != nil {
			r.answer <- answer{err: afterSending(reason)}
		}
	}
	return true
}

// afterSending is the end of a session as the error of something that it has sent.
func afterSending(reason error) error {
	if e, ok := reason.(*Error); ok {
		return e.but(sdk.OutcomeUnknown)
	}
	return reason
}
