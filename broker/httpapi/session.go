package httpapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// shortSession is the client's end of a request's session, and implements endpoint.Session. It belongs to
// the request's goroutine.
type shortSession struct {
	short   session.Short
	mailbox *mailbox
	writes  bool // a lost reply leaves the outcome unknown
	endless bool // it serves an event stream, for which a drain does not wait

	frames   []byte   // taken from the mailbox and not parsed yet
	early    []record // uncorrelated, and received during a call
	label    uint64   // the latest correlation ID
	admitted bool
	sentAway bool // GOAWAY has arrived

	ended     <-chan struct{}
	stopWatch func() bool
	closed    atomic.Bool
}

// record is one message from the broker. label is 0 unless it is a correlated reply.
type record struct {
	label uint64
	typ   wire.MessageType
	value []byte
}

// lastWords is how long a request may go on once the broker has ended its session. After that its connection
// is reset, so that a client that neither sends nor reads cannot delay a revocation or a shutdown.
const lastWords = time.Second

func openSession(server *Server, accepted *transport.Accepted, writes bool) *shortSession {
	open, end := context.WithCancel(context.Background())
	s := &shortSession{mailbox: newMailbox(accepted, end), writes: writes, ended: open.Done()}
	s.stopWatch = context.AfterFunc(open, func() {
		time.AfterFunc(lastWords, func() {
			if !s.closed.Load() {
				accepted.Reset()
			}
		})
	})
	s.short = server.Open(s.mailbox, accepted)
	return s
}

func (s *shortSession) close() {
	s.closed.Store(true)
	s.stopWatch()
	s.short.End()
}

// usable reports whether the next request on this connection can expect to be served.
func (s *shortSession) usable() bool { return s.admitted && !s.sentAway && s.short.Reason() == "" }

// clientHello negotiates all capabilities but the refresh of a JWT.
var clientHello = sync.OnceValues(func() ([]byte, error) {
	hello := wire.ClientHello{SDKName: transport.HTTP, SpecFingerprint: wire.SpecFingerprint}
	hello.SetCapabilities(wire.AnnouncedCapabilities &^ wire.CapTokenRefresh)
	return hello.AppendValue(nil)
})

// connect authenticates the session.
func (s *shortSession) connect(token string) error {
	value, err := clientHello()
	if err != nil {
		return err
	}
	s.short.Execute(appendRecord(appendRecord(nil, wire.TypeConnect, []byte(token)), wire.TypeClientHello, value))
	first, err := s.receive(context.Background())
	if err != nil {
		return err
	}
	if first.typ == wire.TypeGoaway { // W-34
		var refusal wire.Goaway
		if err := refusal.DecodeValue(first.value); err != nil {
			return err
		}
		if token == "" {
			refusal.Reason += "; the request has no header Authorization: Bearer"
		}
		return endpoint.FromCode(refusal.Code, refusal.Reason)
	}
	if s.short.SentAway() {
		return draining()
	}
	s.admitted = true
	return nil
}

func appendRecord(dst []byte, typ wire.MessageType, value []byte) []byte {
	const room = 64 // for its header, and a short record after it
	return append(codec.AppendRecordHeader(slices.Grow(dst, len(value)+room), uint16(typ), len(value)), value...)
}

// Send executes an uncorrelated record.
func (s *shortSession) Send(typ wire.MessageType, value []byte) error { return s.send(0, typ, value) }

func (s *shortSession) send(label uint64, typ wire.MessageType, value []byte) error {
	if len(value) > bounds.RecordValueMax {
		return rejection(http.StatusRequestEntityTooLarge, "the encoded request exceeds %d bytes (record_value_max)", bounds.RecordValueMax)
	}
	var message []byte
	if label != 0 {
		const room = 128 // for both headers and the correlation ID, so that appendRecord need not grow it
		message = appendRecord(make([]byte, 0, len(value)+room), wire.TypeCorrelate, codec.AppendU64(nil, label))
	}
	if !s.short.Execute(appendRecord(message, typ, value)) {
		return s.whyEnded()
	}
	return nil
}

// Call executes a request and returns its reply, which may be an error reply. When ctx ends or the broker
// drains, it cancels a request that waits, and still returns a reply that wins the race.
func (s *shortSession) Call(ctx context.Context, typ wire.MessageType, value []byte) ([]byte, error) {
	s.label++
	if err := s.send(s.label, typ, value); err != nil {
		return nil, err
	}
	var cancelled error // the reason, once CANCEL is sent
	for {
		if why := s.interruption(ctx); why != nil && cancelled == nil {
			cancelled, ctx = why, context.WithoutCancel(ctx)
			_ = s.Send(wire.TypeCancel, codec.AppendU64(nil, s.label)) // receive reports the session's end too
		}
		r, err := s.receiveDuringCall(ctx)
		switch {
		case err != nil && err != ctx.Err():
			return nil, err
		case r.label != s.label:
		case cancelled != nil && r.isCancellation():
			return nil, cancelled
		default:
			return r.value, nil
		}
	}
}

// CallAll pipelines requests that wait only for the disk, and returns their replies in order. It cancels none.
func (s *shortSession) CallAll(ctx context.Context, typ wire.MessageType, values [][]byte) ([][]byte, error) {
	first, replies := s.label+1, make([][]byte, len(values))
	s.label += uint64(len(values))
	ctx, fail := context.WithCancelCause(context.WithoutCancel(ctx))
	defer fail(nil)
	// Another goroutine sends, because Execute blocks in a read pause until this one takes replies (W-81).
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		for i, value := range values {
			if err := s.send(first+uint64(i), typ, value); err != nil {
				fail(err)
				return
			}
		}
	})
	for answered := 0; answered < len(values); {
		r, err := s.receiveDuringCall(ctx)
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		if r.label >= first {
			replies[r.label-first] = r.value
			answered++
		}
	}
	return replies, nil
}

// receiveDuringCall is receive, and keeps an uncorrelated record for Next.
func (s *shortSession) receiveDuringCall(ctx context.Context) (record, error) {
	r, err := s.receive(ctx)
	if err == nil && r.label == 0 && !r.isControl() {
		s.early = append(s.early, r)
	}
	return r, err
}

// interruption returns why the request should stop waiting, or nil.
func (s *shortSession) interruption(ctx context.Context) error {
	if s.sentAway {
		return draining()
	}
	return ctx.Err()
}

func (r record) isControl() bool {
	return r.typ == wire.TypeGoaway || r.typ == wire.TypeCancelled || r.typ == wire.TypeParked
}

func (r record) isCancellation() bool {
	refusal, refused := wire.DecodeRefusal(r.value)
	return refused && refusal.Code == wire.CodeRequestCancelled
}

// ask is Call with messages. An error reply becomes its problem.
func (s *shortSession) ask(ctx context.Context, typ wire.MessageType, request wire.Value, reply wire.View) error {
	value, err := request.AppendValue(nil)
	if err != nil {
		return endpoint.Invalid("", "%v", err)
	}
	if value, err = s.Call(ctx, typ, value); err != nil {
		return err
	}
	if refused := endpoint.Refused(value); refused != nil {
		return refused
	}
	return reply.DecodeValue(value)
}

// Next returns the next uncorrelated record. If ctx ends first, the error is that of ctx.
func (s *shortSession) Next(ctx context.Context) (wire.MessageType, []byte, error) {
	if len(s.early) > 0 {
		r := s.early[0]
		s.early = s.early[1:]
		return r.typ, r.value, nil
	}
	for !s.endless || !s.sentAway {
		if r, err := s.receive(ctx); err != nil || r.label == 0 && !r.isControl() {
			return r.typ, r.value, err
		}
	}
	return 0, nil, draining()
}

// receive returns the next message, also one that was written just before the session ended.
func (s *shortSession) receive(ctx context.Context) (record, error) {
	for len(s.frames) == 0 {
		select {
		case s.frames = <-s.mailbox.written:
		case <-ctx.Done():
			return record{}, ctx.Err()
		case <-s.ended:
			if len(s.mailbox.written) == 0 {
				return record{}, s.whyEnded()
			}
		}
	}
	var payload []byte
	payload, s.frames = s.mailbox.NextFrame(s.frames)
	var r record
	next, rest, err := codec.NextRecord(payload)
	if err == nil && wire.MessageType(next.Type) == wire.TypeCorrelated {
		r.label = binary.BigEndian.Uint64(next.Value)
		next, _, err = codec.NextRecord(rest)
	}
	r.typ, r.value = wire.MessageType(next.Type), slices.Clip(next.Value)
	s.sentAway = s.sentAway || r.typ == wire.TypeGoaway
	return r, err
}

// whyEnded returns the problem of a request whose session the broker has ended.
func (s *shortSession) whyEnded() error {
	reason := s.short.Reason()
	if !s.admitted {
		return transient(http.StatusServiceUnavailable, sdk.CodeConnRefused, "the broker does not admit this client now: "+reason)
	}
	p := transient(http.StatusServiceUnavailable, sdk.CodeConnLost, "the broker has ended the request: "+reason)
	if reason == wire.CloseAccessWithdrawn.Name {
		p = denial(http.StatusUnauthorized, "the credential has expired or was withdrawn")
	}
	p.OutcomeUnknown = s.writes
	return p
}
