package fitz

import (
	"context"
	"encoding/hex"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// session is one negotiated session with a broker: its requests, registrations and leases end with it (W-35). It ends
// once and is never opened again.
type session struct {
	engine    *engine
	transport transport
	buffered  bool // see transport.buffered
	target    target
	second    bool // it carries the blocks of transfers, and counts in no statistic
	token     string
	refresh   tokenRefresh
	hello     wire.ServerHello
	heartbeat time.Duration // 0: no silence ends the session
	done      chan struct{} // closed at the end
	wake      chan struct{} // holds something when there is something to write
	slots     chan struct{} // holds something for every request in flight
	keeping   chan struct{} // the same for those that keep and free something, which wait for no other (W-57)
	leaving   chan wire.Goaway

	silentFrom atomic.Int64 // silentAt, for callers without the lock

	staying      context.Context // ends when the client begins to leave it, after GOAWAY
	beginLeaving context.CancelFunc

	mu                sync.Mutex
	err               error // why it has ended
	goaway            wire.Code
	out               [][]byte
	enqueued, flushed uint64 // how many messages were put into out, and were written from it
	writing           bool   // the transport is being written to
	label             uint64
	pending           map[uint64]*request // by label, until the last reply
	givenUp           int                 // of them
	idle              chan struct{}       // closed when all is quiet; nil: not waited for
	answered          time.Duration       // when the latest message was sent that the broker has surely received
	pinged            time.Duration       // when the last PING was sent
	nonce             uint64              // of it
	keeper            Timer
	window            window
	registrations     map[interest]*registration // by selector
	watched           map[registrationID]*registration
	states            []any // of the domains; see stateOf
	listeners         int   // how many things besides registrations expect pushes
	talkers           int   // unanswered calls and running handlers, which will soon send more
	unfinished        int   // open transactions, requests that wait for the window, and a reply being handled
}

// request is a request of a session.
type request struct {
	typ   wire.MessageType
	value []byte
	wait  time.Duration // how long the broker may hold the last reply back, besides the request timeout
	parks bool          // it waits in the broker, and is cancelled when it is given up
	// queued reports whether another reply follows this one. A request with it is cancelled when it is given up.
	queued func(reply []byte) bool
	// arrived is called with the last reply in the goroutine that reads, before anything that came later is looked at;
	// late means that the request was given up. It must not wait.
	arrived func(reply []byte, late bool)
	// into is where the reply is copied if it fits. Nil allocates.
	into []byte
	// successes counts the last reply unless it is a refusal, also if the request was given up. It may be nil.
	successes *atomic.Uint64
	// draft lets value be freed while the request waits beyond the client's queue. It may be nil.
	draft *draft
	// writeBy is the time after which the request must not be sent. Zero means no limit.
	writeBy time.Duration

	label    uint64
	sent     time.Duration
	slots    chan struct{} // where it counts as in flight
	mark     int64         // window.requested, this request included
	direct   bool          // its caller wrote it, to an idle connection
	parked   bool          // it waits in the broker for another writer
	waited   bool          // the broker has sent PARKED for it
	extended bool          // its timeout was extended because it is parked
	waiting  bool          // a first reply has said that another one follows
	late     bool          // it was given up
	answer   chan answer   // nil: nothing waits for it
}

type answer struct {
	reply []byte
	err   error
}

// wanted are the capabilities that the SDK asks for.
const wanted = wire.CapCorrelation | wire.CapLifecycle | wire.CapLiveInventory | wire.CapScheduleJobs |
	wire.CapSlowHandlers | wire.CapOneRequest | wire.CapCommits | wire.CapTransfer | wire.CapLevels | wire.CapWorkers |
	wire.CapTickets | wire.CapTokenRefresh | wire.CapKVControl | wire.CapCallHeaders | wire.CapKVUpdates |
	wire.CapJobEndings | wire.CapNoEcho | sdk.Understood

// openSession sends the first transport message, which holds CONNECT and directly behind it CLIENT_HELLO, and reads the
// answer (W-31). On an error nothing of the session is left.
func (c *engine) openSession(t transport, token string) (*session, error) {
	s := &session{
		engine: c, transport: t, token: token, done: make(chan struct{}), wake: make(chan struct{}, 1),
		slots:   make(chan struct{}, c.options.limits.InFlight),
		keeping: make(chan struct{}, c.options.limits.InFlight), leaving: make(chan wire.Goaway, 1),
		pending: map[uint64]*request{}, registrations: map[interest]*registration{},
		watched: map[registrationID]*registration{}, answered: c.clock.Now(),
		window: window{turn: make(chan struct{}, 1), room: make(chan struct{}, 1)},
	}
	s.buffered = t.buffered()
	s.staying, s.beginLeaving = context.WithCancel(context.Background())
	connect, err := (&wire.Connect{Token: token}).AppendValue(nil)
	if err != nil {
		return nil, invalid(err)
	}
	hello := &wire.ClientHello{
		SDKName: sdk.Scheme + "/go", SDKVersion: wire.SpecVersion, SpecFingerprint: wire.SpecFingerprint, ClientKey: c.key,
	}
	hello.SetCapabilities(wanted)
	message := appendControl(appendRecord(nil, wire.TypeConnect, connect), wire.TypeClientHello, hello)
	_ = t.write([][]byte{message}) // when it fails, the reader finds out why
	received, err := t.read()
	if err == nil {
		err = codec.CheckRecords(received, bounds.RecordsPerFrameMax)
	}
	if err != nil {
		const causes = "a listener with TLS, no broker behind a proxy, another service at this port, a frozen tenant, " +
			"or a broker older than this SDK"
		return nil, fmt.Errorf(causes+": %w", err)
	}
	record, rest, _ := codec.NextRecord(received) // was checked
	if err := s.greeted(wire.MessageType(record.Type), record.Value); err != nil {
		return nil, err
	}
	s.noteAnswer(s.answered)
	s.sendServiceName()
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
	if missing := wire.RequiredCapabilities &^ s.hello.AllCapabilities(); missing != 0 {
		text := "the broker lacks the capability " + missing.Names()[0] + ", which this SDK needs: upgrade the broker"
		return local(sdk.CodeConnUnsupported, text, nil)
	}
	s.heartbeat = time.Duration(s.hello.Lifecycle.HeartbeatMs) * time.Millisecond
	return nil
}

// start begins to read and to write.
func (s *session) start() {
	s.engine.background(s.readLoop)
	s.engine.background(s.writeLoop)
	s.keep()
}

// lifetime returns the identity of the broker process.
func (s *session) lifetime() string { return hex.EncodeToString(s.hello.Lifecycle.BrokerLifetimeID[:]) }

func appendRecord(dst []byte, typ wire.MessageType, value []byte) []byte {
	return codec.AppendRecord(dst, uint16(typ), value)
}

// encodeRecord returns a transport message of one record. It encodes the value in place, so that a body is copied
// once. The size, which may be a guess, is that of the value.
func encodeRecord(typ wire.MessageType, m sdk.Message, size int) ([]byte, error) {
	head := codec.RecordHeaderSize(uint16(typ))
	message, err := m.AppendValue(make([]byte, head, head+min(size, bounds.RecordValueMax)))
	if err != nil {
		return nil, err
	}
	codec.AppendRecordHeader(message[:0], uint16(typ), len(message)-head)
	return message, nil
}

// appendControl appends a record that can always be written: its fields are numbers, or were checked.
func appendControl(dst []byte, typ wire.MessageType, m sdk.Message) []byte {
	value, _ := m.AppendValue(nil)
	return appendRecord(dst, typ, value)
}

// silence is how many heartbeats may pass without an answer.
const silence = float64(bounds.SDKPeerTimeoutMs) / float64(bounds.HeartbeatMs)

// look ends a session in which nothing was answered for so long that the broker may have ended it, however much it
// still sends (W-66).
func (s *session) look() { s.lookAt(s.engine.clock.Now()) }

// lookAt is look for a caller that has just read the clock, which may be a system call.
func (s *session) lookAt(now time.Duration) {
	if s.isSilent(now) {
		s.end(errSilent)
	}
}

var errSilent error = local(sdk.CodeConnLost, "the broker does not answer", nil)

// endIfSilent keeps a request from being written to a session that timed out while the process was stopped, which
// would leave its outcome unknown. Unlike lookAt it runs no callbacks, so its caller may hold any lock but the session's.
func (s *session) endIfSilent(now time.Duration) {
	if s.isSilent(now) {
		go s.end(errSilent)
		<-s.done
	}
}

// isSilent reports whether the session is past its peer timeout.
func (s *session) isSilent(now time.Duration) bool {
	return s.heartbeat > 0 && now >= time.Duration(s.silentFrom.Load())
}

// noteAnswer records that the broker has answered something that was sent at a time. The lock is held.
func (s *session) noteAnswer(sent time.Duration) {
	s.answered = max(s.answered, sent)
	s.silentFrom.Store(int64(s.silentAt()))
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
	now := s.engine.clock.Now()
	due := max(s.answered, s.pinged) + s.heartbeat
	if now >= due {
		s.nonce++
		s.pinged, due = now, now+s.heartbeat
		s.enqueue(appendControl(nil, wire.TypePing, &wire.Ping{Nonce: s.nonce}))
	}
	s.keeper = s.engine.clock.AfterFunc(max(min(due, s.silentAt())-now, 0), s.keep)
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
		late := s.engine.clock.AfterFunc(s.engine.options.limits.CloseTimeout/4, s.transport.close)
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
	stopTimer(s.keeper)
	pending, registrations := s.pending, s.registrations
	s.pending, s.givenUp, s.registrations, s.watched = nil, 0, nil, nil
	for _, v := range s.engine.services {
		v.ending(s)
	}
	s.settle()
	close(s.done)
	s.mu.Unlock()
	for _, v := range s.engine.services {
		v.ended(s, reason)
	}
	ended := SubscriptionLostReason(sdk.SubscriptionLostDisconnected)
	if reason == errClosed {
		ended = sdk.SubscriptionLostClientClosed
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
