package storetest

import (
	"slices"
	"sync"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Session is a negotiated session with every permission, which keeps what it is sent. One goroutine uses it.
type Session struct {
	From         peer.Origin // what Origin returns
	peer.Session             // nil, for what these domains do not call

	// FamilyNumber is 1 at first. With Full no push finds room, and the session is congested. With Unlabelled requests have no label.
	FamilyNumber     uint32
	Full, Unlabelled bool
	// With Slow what Resume is given waits for CatchUp.
	Slow bool
	// Wanted are the optional capabilities of its CLIENT_HELLO.
	Wanted wire.Capabilities
	// Denied is a route to which it has no access.
	Denied string

	world  *World
	power  *power
	number uint64

	mu       sync.Mutex
	requests map[uint64]*Request // without a reply, by ticket
	tickets  uint64
	pushes   [][]byte
	ended    []uint64
	closed   bool
	resumed  []func()
}

// Session returns a new session.
func (w *World) Session() *Session {
	return &Session{FamilyNumber: 1, world: w, power: w.power, number: w.sessions.Add(1), requests: map[uint64]*Request{}}
}

// Request is a request that was sent.
type Request struct {
	session  *Session
	call     peer.Call
	answered chan struct{}
	code     wire.Code
	value    []byte
}

// Decoder is a reply or a push.
type Decoder interface{ DecodeValue(value []byte) error }

// Send executes a request, and does not wait for its reply.
func (s *Session) Send(typ wire.MessageType, m domain.Message) *Request {
	return s.SendValue(typ, domain.Encode(m))
}

// SendValue is Send for a value that a codec would refuse.
func (s *Session) SendValue(typ wire.MessageType, value []byte) *Request {
	s.mu.Lock()
	s.tickets++
	r := &Request{session: s, call: peer.Call{Type: typ, Ticket: s.tickets}, answered: make(chan struct{})}
	if !s.Unlabelled {
		r.call.Label = s.tickets
	}
	s.requests[s.tickets] = r
	s.mu.Unlock()
	s.world.table.Dispatch(s, r.call, value)
	clear(value) // a domain copies what it keeps
	return r
}

// Call is Send, Settle and Result.
func (s *Session) Call(typ wire.MessageType, m domain.Message, reply Decoder) wire.Code {
	s.world.tb.Helper()
	r := s.Send(typ, m)
	s.world.Settle()
	return r.Result(reply)
}

// Answered reports whether the reply has come.
func (r *Request) Answered() bool {
	select {
	case <-r.answered:
		return true
	default:
		return false
	}
}

// Done is closed when the reply has come.
func (r *Request) Done() <-chan struct{} { return r.answered }

// Text returns the message of the error response that has answered the request.
func (r *Request) Text() string { return string(r.value) }

// Wait is Result when the reply has come or the power has failed. It does not settle, so that several goroutines can use a world.
func (r *Request) Wait(reply Decoder) wire.Code {
	select {
	case <-r.answered:
	case <-r.session.power.darkened:
	}
	return r.Result(reply)
}

// Lost is the result of a request whose reply a power cut has taken. No message has this code.
const Lost = ^wire.Code(0)

// Result returns the code of a refusal, or 0 and decodes a success into reply, which may be nil. Without a reply it fails the test, unless
// the power has failed.
func (r *Request) Result(reply Decoder) wire.Code {
	tb := r.session.world.tb
	tb.Helper()
	switch answered := r.Answered(); {
	case !answered && r.session.power.dark.Load():
		return Lost
	case !answered:
		tb.Fatalf("%v is not answered", r.call.Type)
	case r.code == 0 && reply != nil:
		if err := reply.DecodeValue(r.value); err != nil {
			tb.Fatalf("reply of %v: %v", r.call.Type, err)
		}
	}
	return r.code
}

// Cancel executes CANCEL for the request, and reports whether it was cancelled.
func (r *Request) Cancel() bool { return r.session.world.table.Cancel(r.session, r.call) }

// Pushes takes the values of the pushes that have come.
func (s *Session) Pushes() (values [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	values, s.pushes = s.pushes, nil
	return values
}

// Ended returns the ids of the registrations that the broker has ended.
func (s *Session) Ended() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ended)
}

// CatchUp runs what Slow has kept waiting.
func (s *Session) CatchUp() {
	s.mu.Lock()
	resumed := s.resumed
	s.resumed = nil
	s.mu.Unlock()
	for _, work := range resumed {
		work()
	}
}

// End ends the session.
func (s *Session) End() {
	s.Close(wire.CloseGoingAway)
	Attachment(s.world).CloseSession(s)
	for _, d := range s.world.domains {
		d.(served).CloseSession(s)
	}
}

// The methods of peer.Session.

func (s *Session) Origin() peer.Origin                               { return s.From }
func (s *Session) Number() uint64                                    { return s.number }
func (s *Session) Family() uint32                                    { return s.FamilyNumber }
func (s *Session) Wants(c wire.Capabilities) bool                    { return s.Wanted&c != 0 }
func (s *Session) Negotiated() bool                                  { return true }
func (s *Session) Authorize(wire.AccessLevel, pattern.Selector) bool { return true }
func (s *Session) AuthorizeRoute(_ wire.AccessLevel, r pattern.Route) bool {
	return r.Text() != s.Denied
}
func (s *Session) Hold(call peer.Call) peer.Call           { return call }
func (s *Session) AnnounceParked(peer.Call)                {}
func (s *Session) Congested() bool                         { return s.Full }
func (s *Session) Reply(call peer.Call, value []byte) bool { return s.answer(call, 0, value) }

func (s *Session) Refuse(call peer.Call, code wire.Code, text string) bool {
	return s.answer(call, code, []byte(text))
}

// Close lets the session take nothing more. The domains learn of it by End.
func (s *Session) Close(wire.CloseReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

func (s *Session) Resume(work func()) {
	if !s.Slow {
		work()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resumed = append(s.resumed, work)
}

func (s *Session) Park(call peer.Call) peer.Call {
	call.Parked = true
	return call
}

func (s *Session) answer(call peer.Call, code wire.Code, value []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.requests[call.Ticket]
	if r == nil || len(value) > bounds.ReplyValueMax {
		panic("storetest: " + call.Type.String() + " is answered twice, or with more than reply_value_max")
	}
	delete(s.requests, call.Ticket)
	if !s.closed && !s.power.dark.Load() {
		r.code, r.value = code, slices.Clone(value)
		close(r.answered)
	}
	return !s.closed
}

func (s *Session) Notify(_ wire.MessageType, value []byte) peer.NotifyResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return peer.Closing
	case s.Full:
		return peer.Full
	case !s.power.dark.Load():
		s.pushes = append(s.pushes, slices.Clone(value))
	}
	return peer.Enqueued
}

func (s *Session) Relay(typ wire.MessageType, value []byte) peer.NotifyResult {
	return s.Notify(typ, value)
}

func (s *Session) EndRegistration(_ uint8, id uint64, _ wire.Code, _ uint64, _ string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = append(s.ended, id)
}

// Incarnation is part of peer.Session.
func (s *Session) Incarnation() uint64 { return s.number }
