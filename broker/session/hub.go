package session

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	fair "github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domains executes requests. The generated dispatch.Table together with the domains implements it.
type Domains interface {
	// Dispatch executes one request and enqueues its reply, or marks it as waiting, before it returns.
	Dispatch(s peer.Session, call peer.Call, value []byte) dispatch.Outcome
	// Cancel detaches a waiting request. False: its last reply is enqueued.
	Cancel(s peer.Session, call peer.Call) bool
	// CloseSession drops everything the domains keep for the session, in the order of W-36. The session enqueues nothing any more.
	CloseSession(s peer.Session)
	// Disconnect drops what the session has no use for without its connection. It reports whether something is left that nothing else may
	// get before CloseSession (L-80), and may be called again to ask for that. The session enqueues nothing any more.
	Disconnect(s peer.Session) bool
	// EndRegistrations makes the domains end the registrations of which the session has lost pushes (W-82). It never waits for a command:
	// the caller may be one.
	EndRegistrations(s peer.Session)
}

// Options are what a Hub needs. All fields are required except Families, Connections,
// NoRecheck, RecheckAdmins, Revocations, Audit, Log, Metrics and Auth.
type Options struct {
	Limits   bounds.Limits
	Clock    clock.Clock
	Domains  Domains
	Lifetime [16]byte // broker_lifetime_id
	// IncarnationKey is random per process (L-13).
	IncarnationKey [32]byte
	Family         uint32 // of anonymous sessions
	Families       uint32 // that have shares of the broker-wide limits
	Connections    int64  // the slots that they share; 0 for connections_max
	NoRecheck      bool   // keeps sessions that would no longer be admitted (W-39)
	RecheckAdmins  bool   // ends those of the live page whose admin token is gone, even with NoRecheck
	Revocations    Revocations
	Audit          *audit.Log
	Metrics        *metrics.Session
	Auth           *metrics.Auth
	Log            *slog.Logger
}

// Hub keeps the sessions of a broker and what they share.
type Hub struct {
	limits       bounds.Limits
	clock        clock.Clock
	domains      Domains
	lifetime     [16]byte
	key          [32]byte
	anonymous    *auth.Access
	metrics      *instruments
	auth         *metrics.Auth
	log          *slog.Logger
	context      context.Context
	budgets      budgets
	pause        tally
	connectWait  time.Duration
	readTimeout  time.Duration
	writeTimeout time.Duration
	idle         time.Duration

	families    uint32
	connections *fair.Pool
	requests    familyRequests
	excluded    sync.Map     // families, as keys
	outbound    atomic.Int64 // bytes in the queues of all sessions

	revocations   Revocations // nil: there are none
	tokenIDs      tokenIDs
	verified      *auth.Verified // the JWTs of short sessions
	audit         *audit.Log     // nil: nothing is recorded
	otherWire     otherWireLog
	recheckAccess bool
	recheckAdmins bool

	mu       sync.Mutex
	sessions map[uint64]*Session // with a connection, by incarnation
	// retained are sessions whose leases outlast the connection, by incarnation (L-80). They are in sessions too until the connection has
	// ended.
	retained map[uint64]*retention
	tickets  map[ticketKey]*ticket // of open sessions, at most one each
	last     uint64                // number of the newest session
	retired  uint64                // work of the sessions that have ended
	graced   bool                  // the grace of Drain is over
	draining bool
	farewell Farewell // the reason in GOAWAY while it drains
	closed   bool
	graceEnd clock.Instant
	ended    sync.Cond // a session has ended
	// rechecked are the open sessions with a credential that can be withdrawn. recheck is nil unless a round of checks is
	// due or running, so anonymous sessions cause no timer.
	rechecked map[*Session]struct{}
	recheck   clock.Timer
}

// retention is what ends a session when its client must have noticed that it has no connection.
type retention struct {
	session *Session
	until   clock.Instant
	timer   clock.Timer // of the next look whether anything is left
	over    bool        // it is being ended
}

// retentionLook is how often the broker looks whether a session without a connection still holds anything.
const retentionLook = time.Second

// NewHub returns a hub without sessions.
func NewHub(o Options) *Hub {
	h := &Hub{
		limits: o.Limits, clock: o.Clock, domains: o.Domains, lifetime: o.Lifetime, key: o.IncarnationKey, anonymous: auth.Anonymous(o.Family),
		metrics: newInstruments(o.Metrics, &o.Limits), auth: o.Auth, log: o.Log, context: context.Background(),
		pause:        tally{o.Limits.SessionReadPauseFrames, o.Limits.SessionReadPauseBytes},
		connectWait:  milliseconds(o.Limits.ConnectWaitMs),
		readTimeout:  milliseconds(o.Limits.SessionReadTimeoutMs),
		writeTimeout: milliseconds(o.Limits.SessionWriteTimeoutMs),
		idle:         milliseconds(o.Limits.SessionIdleMs),
		families:     o.Families,
		revocations:  o.Revocations,
		audit:        o.Audit,
		connections:  fair.NewPool(cmp.Or(o.Connections, o.Limits.ConnectionsMax), o.Families),
		sessions:     make(map[uint64]*Session),
		retained:     make(map[uint64]*retention),
		tickets:      make(map[ticketKey]*ticket),
		rechecked:    make(map[*Session]struct{}),
	}
	h.ended.L = &h.mu
	h.requests.counts = make([]requestCount, o.Families)
	h.budgets[answers] = tally{o.Limits.SessionAnswerFramesMax, o.Limits.SessionAnswerBytesMax}
	h.budgets[notify] = tally{o.Limits.SessionNotifyFramesMax, o.Limits.SessionNotifyBytesMax}
	h.budgets[rpc] = tally{o.Limits.SessionRPCFramesMax, o.Limits.SessionRPCBytesMax}
	h.budgets[deferred], h.budgets[late], h.budgets[urgent] = noBudget, noBudget, noBudget
	if h.log == nil {
		h.log = slog.New(slog.DiscardHandler)
	}
	if h.auth == nil {
		h.auth = metrics.NewAuth(nil)
	}
	h.recheckAccess, h.recheckAdmins = !o.NoRecheck, !o.NoRecheck || o.RecheckAdmins
	h.verified = auth.NewVerified(h.limits.HTTPVerifiedTokensBytesMax)
	return h
}

// Open registers a new session over conn; the caller runs it. entry is its place among the connections without a first record.
// The incarnation is a keyed hash of the number of the session; a number whose hash is 0 or that of a live session is skipped
// (L-13).
//
// It is not part of Run so that the goroutine that runs the session, and waits most of the time, keeps the smallest stack.
func (h *Hub) Open(conn transport.Conn, entry *transport.Entry, door Door) *Session {
	accepted := entry.Since // the upgrade of a WebSocket counts (W-30)
	s, closed := h.register(conn, entry, door, accepted)
	s.wakeAt(accepted.Add(h.connectWait))
	if !entry.Hand(func() { s.Close(wire.CloseConnectTimeout) }) {
		s.Close(wire.CloseConnectTimeout)
	}
	if closed {
		s.Close(wire.CloseGoingAway)
	}
	return s
}

// register adds a session to the hub, and reports whether the hub is closed.
func (h *Hub) register(conn transport.Conn, entry *transport.Entry, door Door, accepted clock.Instant) (*Session, bool) {
	now := h.clock.Now()
	s := &Session{hub: h, conn: conn, entry: entry, door: door, accepted: accepted}
	h.admit(s)
	s.progress.L = &s.mu
	s.parts.Store(1)
	s.lastRead.Store(int64(now))

	h.mu.Lock()
	for s.incarnation == 0 || h.sessions[s.incarnation] != nil || h.retained[s.incarnation] != nil {
		h.last++
		s.number, s.incarnation = h.last, h.incarnation(h.last)
	}
	h.sessions[s.incarnation] = s
	closed := h.closed
	h.mu.Unlock()
	if door.Admin.Valid != nil && h.recheckAdmins {
		h.startRechecks(s)
	}
	h.metrics.of(conn).sessions.Inc()
	return s, closed
}

// admit gives an anonymous session what it may do. One that must show a token may do nothing yet, and its first message is bounded
// until then (W-10).
func (h *Hub) admit(s *Session) {
	if !s.door.authenticates() {
		s.grant(h.anonymous)
		return
	}
	s.conn.SetMaxMessage(min(bounds.PreauthFrameMax, int(h.limits.FrameRecvMax)))
}

func (h *Hub) incarnation(number uint64) uint64 {
	mac := hmac.New(sha256.New, h.key[:])
	mac.Write(binary.BigEndian.AppendUint64(nil, number))
	return binary.BigEndian.Uint64(mac.Sum(nil))
}

// Run serves the session until it has ended and its connection is gone.
func (s *Session) Run() {
	s.run()
	s.finish()
	s.hub.remove(s)
	if s.conn.Await() {
		s.hub.release(s) // the client knows
	}
}

func (h *Hub) remove(s *Session) {
	h.metrics.of(s.conn).sessions.Dec()
	if s.why != served {
		h.metrics.m.ClosesTotal.WithLabelValues(s.why.name).Inc()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retired += s.work() + 1
	delete(h.sessions, s.incarnation)
	delete(h.rechecked, s)
	h.ended.Broadcast()
}

// retain keeps the leases of a session that ends for at most d, or until release. Meanwhile the session keeps the slot of its connection, so
// that a peer gains nothing by being closed again and again.
func (h *Hub) retain(s *Session, d time.Duration) {
	s.parts.Add(1)
	s.entry.Keep()
	h.metrics.m.SessionsRetained.Inc()
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.clock.Now()
	r := &retention{session: s, until: now.Add(d)}
	r.timer = clock.At(h.clock, min(r.until, now.Add(retentionLook)), func() { h.review(r) })
	h.retained[s.incarnation] = r
}

// review ends a retention whose time is over, or of which no lease is left.
func (h *Hub) review(r *retention) {
	now := h.clock.Now()
	if now >= r.until || !h.domains.Disconnect(r.session) {
		h.release(r.session)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !r.over {
		clock.ResetAt(h.clock, r.timer, min(r.until, now.Add(retentionLook)))
	}
}

// release ends a session that is retained, and does nothing for any other.
func (h *Hub) release(s *Session) {
	h.mu.Lock()
	r := h.retained[s.incarnation]
	if r == nil || r.over {
		h.mu.Unlock()
		return
	}
	r.over = true
	h.mu.Unlock()
	r.timer.Stop()
	h.domains.CloseSession(s)
	s.partEnded()
	s.entry.Release()
	h.metrics.m.SessionsRetained.Dec()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retired++
	delete(h.retained, s.incarnation)
	h.ended.Broadcast()
}

// Len returns the number of sessions with a connection.
func (h *Hub) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.sessions)
}

// Each calls f for every session that is open at this moment, without locks.
func (h *Hub) Each(f func(s *Session)) {
	h.mu.Lock()
	all := slices.AppendSeq(make([]*Session, 0, len(h.sessions)), maps.Values(h.sessions))
	h.mu.Unlock()
	for _, s := range all {
		f(s)
	}
}

// Farewell is why a broker drains, as GOAWAY has it.
type Farewell uint8

// Reasons to drain (W-37).
const (
	Shutdown    Farewell = iota // the broker ends: 9201
	Replacement                 // the operator puts another one in its place: 9202
)

// message returns the GOAWAY with that reason.
func (f Farewell) message(grace time.Duration) *wire.Goaway {
	m := &wire.Goaway{GraceMs: uint32(grace.Milliseconds()), Code: wire.CodeGoawayShutdown, Reason: "shutdown"}
	if f == Replacement {
		m.Code, m.Reason = wire.CodeGoawayDrain, "replaced"
	}
	return m
}

// Drain announces the end: negotiated sessions get GOAWAY, also those that negotiate later, and Drain waits until all sessions
// have left, drain_grace_ms have passed, or ctx ends (W-37). The listeners are closed before.
func (h *Hub) Drain(ctx context.Context, why Farewell) { h.DrainThen(ctx, why, func() {}) }

// DrainThen is Drain, and calls warned once every negotiated session has its GOAWAY enqueued.
func (h *Hub) DrainThen(ctx context.Context, why Farewell, warned func()) {
	grace := milliseconds(h.limits.DrainGraceMs)
	h.mu.Lock()
	h.draining, h.farewell = true, why
	h.graceEnd = h.clock.Now().Add(grace)
	h.mu.Unlock()
	h.Each(func(s *Session) { s.goaway(why.message(grace)) })
	warned()

	over := false
	end := func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		over = true
		h.graced = true
		h.ended.Broadcast()
	}
	timer := h.clock.AfterFunc(grace, end)
	defer timer.Stop()
	defer context.AfterFunc(ctx, end)()

	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.sessions) > 0 && !over {
		h.ended.Wait()
	}
}

// CloseUnwarned closes each session that has not negotiated, and so gets no GOAWAY, unless it has a request or a
// reply in flight or busy reports other unfinished work. Its client would stay for the whole grace period (W-37).
func (h *Hub) CloseUnwarned(busy func(*Session) bool) {
	h.Each(func(s *Session) {
		if s.Negotiated() {
			return
		}
		if mark := s.work(); s.atRest() && !busy(s) && s.work() == mark {
			s.Close(wire.CloseGoingAway)
		}
	})
}

// SendAway sends GOAWAY to one session, whose client is connected through a node that shuts down
// after a grace period. A session that negotiates later gets it then.
func (s *Session) SendAway(grace time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaveBy = max(s.hub.clock.Now().Add(grace), 1) // 0 means that it is not sent away
	s.goawayLocked(Shutdown.message(grace))
}

// SentAway is part of peer.Session.
func (s *Session) SentAway() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leaveBy != 0
}

// Disconnect closes every connection with `going away`, also those that come later, and waits until
// all have ended. Only the leases of clients that have not closed their side remain (L-80).
func (h *Hub) Disconnect() {
	h.mu.Lock()
	h.closed = true
	if h.recheck != nil {
		h.recheck.Stop()
	}
	h.mu.Unlock()
	h.Each(func(s *Session) { s.Close(wire.CloseGoingAway) })
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.sessions) > 0 {
		h.ended.Wait()
	}
}

// Close is Disconnect, and then ends the sessions whose leases remain.
func (h *Hub) Close() {
	h.Disconnect()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.retained { // no session is left that could get what they hold
		h.mu.Unlock()
		h.release(r.session)
		h.mu.Lock()
	}
	for len(h.retained) > 0 {
		h.ended.Wait()
	}
}

// warnIfDraining sends GOAWAY to a session that negotiates after Drain began, or after SendAway.
func (h *Hub) warnIfDraining(s *Session) {
	h.mu.Lock()
	draining, why, left := h.draining, h.farewell, h.graceEnd.Sub(h.clock.Now())
	h.mu.Unlock()
	if draining {
		s.goaway(why.message(max(left, 0)))
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaveBy != 0 {
		s.goawayLocked(Shutdown.message(max(s.leaveBy.Sub(h.clock.Now()), 0)))
	}
}

// charge counts n bytes of outbound queues, which may be negative.
func (h *Hub) charge(n int64) {
	h.outbound.Add(n)
	h.metrics.m.OutboundQueueBytes.Add(float64(n))
}

// shed makes room while the queues of all sessions hold more than outbound_total_bytes_max (W-82). A registration can be made again and
// leases cannot, so that pushes go first, and sessions only when no more of them wait. It is called without the lock of a session.
func (h *Hub) shed() {
	for h.outbound.Load() > h.limits.OutboundTotalBytesMax {
		if s := h.largest((*Session).pushes); s != nil {
			s.losePushes()
			h.domains.EndRegistrations(s)
			continue
		}
		s := h.largest(func(s *Session) int64 { return s.backlog.Load() })
		if s == nil {
			return
		}
		s.Close(wire.CloseSlowConsumer)
	}
}

func (h *Hub) droppedRecord() { h.metrics.m.DroppedRecordsTotal.Inc() }
