// Package session is the session layer of the broker (wire.md sections 2 to 9): it takes transport messages apart into records,
// answers control records itself, gives requests to the dispatch of the domains, and sends what they answer.
//
// A session has one goroutine, the reader. It executes what has arrived and writes what is queued before it waits for more; when
// others enqueue meanwhile, a writer goroutine is started that ends when the queue is empty. An idle session has one goroutine and no
// buffers. Enqueueing never blocks (W-84).
package session

import (
	"errors"
	"log/slog"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/poison"
)

// What is granted to a connection that ends in order: time to take what is queued, and then time and bytes in which the broker
// reads off what the peer has sent, so that the close arrives as the end of the stream and not as a reset.
const (
	lastWrites  = time.Second
	lingerTime  = 500 * time.Millisecond
	lingerBytes = 1 << 20
)

// Session is one accepted connection from its first record to its close. It implements peer.Session.
type Session struct {
	hub         *Hub
	conn        transport.Conn
	entry       *transport.Entry
	door        Door
	number      uint64
	incarnation uint64
	accepted    clock.Instant

	// Of the reader goroutine only.
	first      bool          // a record was received
	label      uint64        // of the CORRELATE before the record that is looked at
	malformed  int64         // requests answered as malformed (W-06)
	records    uint64        // taken
	bytesIn    int64         // of complete transport messages, headers included
	pausedAt   clock.Instant // when reading was paused, while it is
	postponing bool          // records that are not urgent are postponed

	// turn lets one record execute at a time while some are postponed. It then guards malformed too.
	turn sync.Mutex

	access   atomic.Pointer[auth.Access] // nil before the CONNECT of a token listener
	identity atomic.Pointer[string]      // nil unless the door has principals
	claims   atomic.Pointer[claims]      // nil before the CONNECT of a door that authenticates
	lender   atomic.Pointer[Session]     // the main session whose ticket it has presented

	mu         sync.Mutex
	progress   sync.Cond // the queue shrank, a write ended, or the session ends
	out        queue
	bytesOut   int64 // that the socket took
	ending     bool
	why        ending
	labels     labels
	held       held
	postponed  postponed
	watch      watch
	profile    profile
	ticketing  ticketing
	credential *credential   // nil unless access is rechecked
	leaveBy    clock.Instant // the end of the grace of SendAway; 0 without one
	// announced are the capabilities of the hello, once it is enqueued (W-50, W-60).
	announced wire.Capabilities
	helloDue  bool
	greeted   bool // a CLIENT_HELLO was received
	warned    bool // GOAWAY was enqueued
	answered  bool // a record was enqueued

	negotiated atomic.Bool
	wanted     atomic.Uint64 // announced capabilities that the client asked for
	client     atomic.Uint64 // its client's key; 0 until it has presented or needed one
	backlog    atomic.Int64  // bytes of queue buffers, and of replies that wait in line
	lastRead   atomic.Int64  // clock.Instant of the last received bytes
	begun      atomic.Int64  // clock.Instant of the first byte of a message that is not complete, 0 when there is none
	paused     atomic.Bool   // the broker does not read
	closing    atomic.Bool   // mirrors ending for readers without the lock
	waiting    atomic.Bool   // the reader waits for the socket
	dropped    atomic.Bool   // the domains keep nothing of it any more
	finished   atomic.Bool   // everything is done but waiting for the peer to close too
	parts      atomic.Int32  // what has not ended: the connection, and leases that outlast it
	arrivals   atomic.Uint64
}

// ending is why a session ends.
type ending struct {
	reason    wire.CloseReason // zero: the peer ended it, or the connection was lost
	name      string           // for logs and metrics
	detail    string           // why a token was refused, for logs
	abrupt    bool             // nothing can be written any more
	known     bool             // the peer has closed, or its system has
	relayLost bool             // the link to the node that relays the client has failed
}

// because returns the ending for a close reason of the protocol.
func because(reason wire.CloseReason) ending {
	return ending{reason: reason, name: reason.Name, abrupt: reason == wire.CloseWriteTimeout}
}

// left is the end that the peer brings about in order.
var left = ending{name: "peer_closed", known: true}

// lost returns the ending for an error of the connection.
func lost(err error) ending {
	return ending{name: "connection_lost", abrupt: true, known: transport.PeerClosed(err), relayLost: errors.Is(err, transport.ErrRelayLost)}
}

var _ peer.Session = (*Session)(nil)

// Number is part of peer.Session.
func (s *Session) Number() uint64 { return s.number }

// Incarnation is part of peer.Session.
func (s *Session) Incarnation() uint64 { return s.incarnation }

// Family is part of peer.Session. It is 0, which no family has, before the CONNECT of a token listener.
func (s *Session) Family() uint32 { return s.access.Load().Family() }

// Negotiated is part of peer.Session.
func (s *Session) Negotiated() bool { return s.negotiated.Load() }

// LiveInventory is part of peer.Session.
func (s *Session) LiveInventory() bool { return s.Wants(wire.CapLiveInventory) }

// Wants is part of peer.Session.
func (s *Session) Wants(c wire.Capabilities) bool { return wire.Capabilities(s.wanted.Load())&c != 0 }

// Authorize is part of peer.Session. Permissions are those of the latest JWT or principal that was accepted.
func (s *Session) Authorize(level wire.AccessLevel, sel pattern.Selector) bool {
	return s.access.Load().Allows(level, sel) || s.denied(level, sel.Scheme(), sel.Text())
}

// AuthorizeRoute is part of peer.Session.
func (s *Session) AuthorizeRoute(level wire.AccessLevel, r pattern.Route) bool {
	if !s.access.Load().AllowsRoute(level, r) {
		return s.denied(level, r.Scheme(), r.Text())
	}
	s.auditAuthorized(level, r)
	return true
}

// denied counts and records a denial; it returns false for its callers to pass on. The domain points into the
// receive buffer, and a new series keeps its label, so it gets a copy.
func (s *Session) denied(level wire.AccessLevel, domain, route string) bool {
	s.Audit(audit.Denial, "access", level.String(), "route", route)
	s.hub.auth.PermissionDenialsTotal.WithLabelValues(strings.Clone(domain)).Inc()
	return false
}

// restrict removes from a domain's value the later fields that the client has not asked for, and so cannot decode.
func (s *Session) restrict(typ wire.MessageType, value []byte) []byte {
	return wire.RestrictTo(wire.Capabilities(s.wanted.Load()), typ, value, &s.hub.limits)
}

// Reply is part of peer.Session.
func (s *Session) Reply(call peer.Call, value []byte) bool {
	value = s.restrict(call.Type, value)
	s.mu.Lock()
	done := s.replyLocked(call, value)
	s.mu.Unlock()
	s.hub.shed()
	return done
}

// Refuse is part of peer.Session.
func (s *Session) Refuse(call peer.Call, code wire.Code, message string) bool {
	var buf [refusalBuffer]byte
	return s.Reply(call, wire.AppendCoded(buf[:0], code, message))
}

// refusalBuffer holds a coded refusal of any length.
const refusalBuffer = 16 + bounds.ErrorMessageMax

// Settle is part of peer.Session.
func (s *Session) Settle(call peer.Call, value []byte) bool {
	value = s.restrict(call.Type, value)
	s.mu.Lock()
	done := s.enqueueLocked(deferred, call.Label, call.Type, value) == peer.Enqueued
	if done {
		s.settledLocked(call)
	}
	s.mu.Unlock()
	s.hub.shed()
	return done
}

// SettleRefusal is part of peer.Session.
func (s *Session) SettleRefusal(call peer.Call, code wire.Code, message string) bool {
	var buf [refusalBuffer]byte
	return s.Settle(call, wire.AppendCoded(buf[:0], code, message))
}

// Notify is part of peer.Session.
func (s *Session) Notify(typ wire.MessageType, value []byte) peer.NotifyResult {
	return s.enqueue(notify, 0, typ, s.restrict(typ, value))
}

// Relay is part of peer.Session.
func (s *Session) Relay(typ wire.MessageType, value []byte) peer.NotifyResult {
	return s.enqueue(rpc, 0, typ, s.restrict(typ, value))
}

// HasRoom is part of peer.Session.
func (s *Session) HasRoom(first, second int) bool {
	frame := func(value int) int {
		payload := codec.RecordHeaderSize(math.MaxUint16) + value
		return s.conn.HeaderSize(payload) + payload
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.out.held[notify]
	held.add(tally{1, int64(frame(first))})
	return held.within(s.hub.budgets.lossy(), frame(second))
}

// LostPushes is part of peer.Session.
func (s *Session) LostPushes(domain uint8) map[uint64]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := s.out.lost[domain]
	delete(s.out.lost, domain)
	return lost
}

// EndRegistration is part of peer.Session (W-68).
func (s *Session) EndRegistration(domain uint8, id uint64, code wire.Code, dropped uint64, reason string) {
	if !s.Negotiated() {
		return
	}
	message := wire.SubEnded{Domain: domain, SubscriptionID: id, Code: code, Dropped: dropped, Reason: reason}
	value, err := message.AppendValue(nil)
	if err != nil {
		s.hub.log.Error("SUB_ENDED cannot be encoded", "error", err)
		return
	}
	s.enqueue(deferred, 0, wire.TypeSubEnded, value)
}

// Close is part of peer.Session.
func (s *Session) Close(reason wire.CloseReason) { s.end(because(reason)) }

func (s *Session) end(why ending) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endLocked(why)
}

// endLocked starts the end of the session: nothing is enqueued from now on, and the reader is woken to do the rest.
func (s *Session) endLocked(why ending) {
	if s.ending {
		return
	}
	why.abrupt = why.abrupt || s.unansweredLocked(why.reason)
	s.ending, s.why = true, why
	s.closing.Store(true)
	s.dropLinesLocked()
	if why.reason == wire.CloseSlowConsumer || why.abrupt {
		s.discardLocked()
	}
	if why.abrupt {
		s.interruptWriteLocked()
	}
	s.conn.InterruptRead()
	s.progress.Broadcast()
}

// unansweredLocked reports whether the broker gives up, for a reason of its own, a connection that it has sent no record. Existing clients
// would take an orderly end for a refused token (C-26), so it is reset.
func (s *Session) unansweredLocked(reason wire.CloseReason) bool {
	return !s.answered && (reason == wire.CloseConnectTimeout || reason == wire.CloseIdle || reason == wire.CloseGoingAway)
}

// run reads and executes until the session ends.
func (s *Session) run() {
	s.conn.Bind(hooks{s})
	defer s.endRead()
	for s.awaitRoom() {
		payload, err := s.conn.ReadMessage()
		if err != nil {
			s.readEnds(err)
			break
		}
		s.begun.Store(0)
		if !s.take(payload) {
			break
		}
	}
}

// endRead is one function, because each defer in run adds to the stack of every idle peer.
func (s *Session) endRead() {
	s.conn.EndRead()
	s.awaitPostponed()
}

// readEnds derives from the error of a read why the session ends.
func (s *Session) readEnds(err error) {
	s.awaitPostponed() // what the peer has sent before its close still executes
	var violation *transport.Violation
	switch {
	case errors.As(err, &violation):
		s.Close(violation.Reason)
	case err == transport.ErrPeerClosed:
		s.end(left)
	default:
		s.end(lost(err)) // keeps the reason when it was an interruption
	}
}

// take executes the records of one transport message (W-03). False: the session ends.
func (s *Session) take(payload []byte) bool {
	defer poison.Overwrite(payload)
	if !s.first {
		defer s.explainFirstMessage(payload) // not in run, whose frame counts towards the stack of every idle peer
	}
	size := int64(s.conn.HeaderSize(len(payload)) + len(payload))
	s.bytesIn += size
	s.hub.metrics.of(s.conn).received.Add(float64(size))
	if err := codec.CheckRecords(payload, bounds.RecordsPerFrameMax); err != nil {
		s.Close(reasonOf(err))
		return false
	}
	before := s.records
	defer func() { s.hub.metrics.m.RecordsReceivedTotal.Add(float64(s.records - before)) }()
	for len(payload) > 0 {
		if !s.awaitRoom() {
			return false
		}
		record, rest, err := codec.NextRecord(payload)
		if err != nil {
			s.Close(reasonOf(err))
			return false
		}
		s.records++
		payload = rest
		value := poison.Lend(record.Value)
		open := s.record(wire.MessageType(record.Type), value.Bytes, rest)
		value.End()
		if !open {
			return false
		}
	}
	return true
}

// reasonOf returns the close reason for broken framing (W-01, W-03).
func reasonOf(err error) wire.CloseReason {
	if errors.Is(err, codec.ErrBadRecord) {
		return wire.CloseBadRecord
	}
	return wire.CloseBadFrame
}

// record executes one record; rest is what follows it in its transport message. False: the session ends.
func (s *Session) record(typ wire.MessageType, value, rest []byte) bool {
	first := !s.first
	if first {
		s.first = true
		s.entry.Leave()
		s.opened()
	}
	if first && typ != wire.TypeConnect && s.door.authenticates() {
		return s.refuse(wire.CloseConnectRequired) // W-31
	}
	// With a token or a ticket, the family is known after CONNECT.
	if first && !s.door.authenticates() && !(typ == wire.TypeConnect && isTicket(value)) && !s.join() {
		return false
	}
	if typ == wire.TypeCorrelate {
		return s.correlate(value, len(rest) == 0)
	}
	call := peer.Call{Type: typ, Label: s.label}
	s.label = 0
	if s.postponing {
		return s.executeOrPostpone(call, value)
	}
	return s.execute(call, value, rest, first)
}

// execute executes a control record or dispatches a request. False: the session ends.
func (s *Session) execute(call peer.Call, value, rest []byte, first bool) bool {
	typ, label := call.Type, call.Label
	if handled, open := s.control(typ, value, rest, first); handled {
		return open // a label on a control record is dropped (W-52)
	}
	if typ == wire.TypeRPCCall || typ == wire.TypeRPCResponse || typ == wire.TypeRPCCancel {
		label = 0 // W-52
	}
	if label != 0 && !s.admit(label) {
		return false
	}
	s.hub.requests.count(s.Family())
	outcome := dispatch.Unknown
	if !s.presentedTicket() || movesBlocks(typ) { // T-51
		outcome = s.hub.domains.Dispatch(s, peer.Call{Type: typ, Label: label}, value)
	}
	switch outcome {
	case dispatch.Unknown:
		return s.refuse(wire.CloseUnsupportedMessageType)
	case dispatch.Malformed:
		return s.countMalformed()
	case dispatch.Dropped:
		s.hub.droppedRecord()
	}
	return true
}

// refuse closes the session; it returns false for its callers to pass on.
func (s *Session) refuse(reason wire.CloseReason) bool {
	s.Close(reason)
	return false
}

// countMalformed is rule W-06.
func (s *Session) countMalformed() bool {
	s.malformed++
	s.hub.metrics.m.MalformedRequestsTotal.Inc()
	if s.malformed >= s.hub.limits.SessionMalformedMax {
		return s.refuse(wire.CloseTooManyMalformedRequests)
	}
	return true
}

// finish closes the connection: no command of the session executes any more and nothing is enqueued, so the domains drop its state
// (W-36), then the peer gets what is queued and the close. Leases of a client that may not know of the close stay behind (L-80).
func (s *Session) finish() {
	s.mu.Lock()
	s.watch.stop()
	why := s.why
	s.mu.Unlock()
	if why.reason == wire.CloseAccessWithdrawn {
		s.Audit(audit.Withdrawal, "reason", why.detail)
	}
	s.entry.Leave()
	s.leaveTicket()
	if left := s.unnoticed(why); left > 0 && s.hub.domains.Disconnect(s) {
		s.hub.retain(s, left)
	} else {
		s.hub.domains.CloseSession(s)
	}
	s.awaitResumed()
	s.dropped.Store(true)
	orderly := s.lastWrites(why)
	s.finished.Store(true)
	if !orderly {
		s.conn.Abort()
	} else if s.conn.Linger(lingerTime, lingerBytes) {
		s.finished.Store(false)
		s.hub.release(s) // the client knows
	}
	s.partEnded()
}

// partEnded notes the end of the connection or that of the leases which outlast it. The last of them is that of the session.
func (s *Session) partEnded() {
	if s.parts.Add(-1) == 0 && s.logsEnd() {
		s.logEnd()
	}
}

// unnoticed returns for how long the client may still trust the connection that ends, if its close does not arrive. A client that sends
// PING gives up a broker that does not answer, so that the time runs from the last byte that came from it. Any other may have been silent
// for long in good health and notices only the close, so that it runs from now. With a short heartbeat it is over while the peer still takes what
// it was sent before, until the reset; the PING behind that fails. Over a lost relay no further answer is sent, so the
// client's own timeout is enough (L-84).
func (s *Session) unnoticed(why ending) time.Duration {
	switch {
	case why.known:
		return 0
	case s.beats():
		left := clock.Instant(s.lastRead.Load()).Add(s.hub.idle).Sub(s.hub.clock.Now())
		if left > 0 {
			left = max(left, milliseconds(bounds.CloseUnreadMs+s.hub.limits.HeartbeatMs))
		}
		if why.relayLost {
			peerTimeout := milliseconds(peer.TimeoutMs(s.hub.limits.HeartbeatMs))
			left = min(left, peer.WithDrift(peerTimeout))
		}
		return left
	default:
		return s.hub.idle
	}
}

// logEnd writes the one line about the session: who it was for people that run the broker, and what it did, in numbers. Nothing that
// the peer chose is in it.
func (s *Session) logEnd() {
	s.mu.Lock()
	why, bytesOut := s.why, s.bytesOut
	s.mu.Unlock()
	log := s.hub.log
	if identity := s.Identity(); identity != "" {
		log = log.With("identity", identity)
	}
	log.LogAttrs(s.hub.context, slog.LevelInfo, "session ended",
		slog.String("reason", why.name),
		slog.String("detail", why.detail),
		slog.String("listener", s.door.Name),
		slog.String("transport", s.conn.Transport()),
		slog.String("remote", s.conn.RemoteAddr().String()),
		slog.Uint64("family", uint64(s.Family())),
		slog.Float64("seconds", float64(s.hub.clock.Now().Sub(s.accepted).Round(time.Millisecond).Milliseconds())/1000), // 1.477, not 1.4769999999999999
		slog.Uint64("records", s.records),
		slog.Int64("bytes_in", s.bytesIn),
		slog.Int64("bytes_out", bytesOut))
}

// lastWrites waits for the writer goroutine and sends what is queued, and the close frame behind it. False: the connection takes
// nothing any more.
func (s *Session) lastWrites(why ending) bool {
	limit := s.hub.clock.AfterFunc(lastWrites, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.interruptWriteLocked()
	})
	defer limit.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.out.flushing {
		s.progress.Wait()
	}
	if s.out.failed || why.abrupt {
		s.discardLocked()
		return false
	}
	if frame := s.closeFrame(why); len(frame) > 0 {
		s.out.corked = true // no writer goroutine: the reader writes
		s.enqueueFrameLocked(answers, frame)
	}
	s.out.flushing = true
	return s.writeLocked() == nil
}

// closeFrame returns the frame with the reason for the peer; empty where the transport has none.
func (s *Session) closeFrame(why ending) []byte {
	if why.reason == (wire.CloseReason{}) {
		return s.conn.AppendClose(nil, normalClosure, "")
	}
	return s.conn.AppendClose(nil, why.reason.WebSocket, why.reason.Text)
}

// normalClosure answers the close frame of a peer that leaves (RFC 6455 section 7.4.1).
const normalClosure = 1000
