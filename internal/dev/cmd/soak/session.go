//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	rivals     = 4 // sessions of a group; the first also watches the route for which they compete
	webEvery   = 5 // one session of so many uses WebSocket
	contestTTL = 5 * time.Second
	owner      = "soak"
)

// A group is the sessions that share a route in each domain.
type group struct {
	number        int
	keyspace, log counter
	writers       activity // sessions in a transaction or an append session
	hit           activity // seats between a fault and the next session
}

// route returns the route of the group in a domain.
func (g *group) route(scheme string) string { return fmt.Sprint(scheme, "://soak/shared/", g.number) }

// A session is one connection, from its hello to its fault. Its seat is then taken by the next one.
type session struct {
	*lifetime
	*group
	client
	seat      int
	name      uint64 // unique in the run
	own       []wire.LeaseRenewRequest
	expiry    time.Time         // before which the contested lease, or the last reservation, cannot expire
	published uint64            // notices
	heard     map[uint64]uint64 // the last notice of each publisher; only for the goroutine that listens
}

// area has the leases of the session. Each session has new routes, so that what the broker keeps of a route shows.
func (s *session) area() string { return fmt.Sprintf("lease://soak/%d/", s.name) }

// agenda returns the routes of the schedules of the seat, without their last segment.
func (s *session) agenda() string { return fmt.Sprintf("schedule://soak/agenda/%d/", s.seat) }

// work runs one session after the other until there is an error.
func (l *lifetime) work(ctx context.Context, seat int) (err error) {
	for replaces := false; err == nil; replaces = true {
		s := &session{lifetime: l, group: l.groups[seat/rivals], seat: seat}
		err = s.connect(ctx, seat%webEvery == 0, func(ctx context.Context) error {
			err := s.settle()
			if replaces {
				s.hit.end()
			}
			if err != nil {
				return err
			}
			return s.turns(ctx)
		})
	}
	return err
}

// connect runs f in a session.
func (s *session) connect(ctx context.Context, web bool, f func(context.Context) error) error {
	var listening sync.WaitGroup
	defer listening.Wait()
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	listener := settings.ListenerTCP
	if web {
		listener = settings.ListenerHTTP
	}
	if err := s.dial(ctx, s.broker.addresses[listener.Name], web); err != nil {
		return err
	}
	s.name = s.numbers.Add(1)
	s.heard = map[uint64]uint64{s.name: 0}
	listening.Go(func() { s.listen(ctx, s.pushed) })
	if err := s.greet(); err != nil {
		return err
	}
	return f(ctx)
}

// pushed handles a record, and reports whether it is a push that a healthy session gets.
func (s *session) pushed(record codec.Record) bool {
	var err error
	switch wire.MessageType(record.Type) {
	case wire.TypeLeaseChanged, wire.TypeKVNotify, wire.TypeQueueNotify, wire.TypeStreamNotify:
	case wire.TypeScheduleNotify:
		s.done.add(occurrences)
	case wire.TypeNoticeNotify:
		err = s.hear(record.Value)
	case wire.TypeRPCInvoke:
		err = s.answer(record.Value)
	default:
		return false
	}
	if err != nil && !errors.Is(err, errGone) { // the next request finds that
		s.fail(fmt.Errorf("seat %d: %w", s.seat, err))
	}
	return true
}

// call sends a request and reads its reply, unless that is nil.
func (s *session) call(t wire.MessageType, request encoder, reply decoder) error {
	for {
		asked := time.Now()
		if err := s.send(t, request); err != nil {
			return err
		}
		if err := s.receive(t, reply, asked); !errors.Is(err, errDropped) {
			return err
		}
	}
}

func (s *session) receive(t wire.MessageType, reply decoder, asked time.Time) error {
	value, err := s.next(t)
	if err != nil {
		return err
	}
	if refusal, ok := wire.DecodeRefusal(value); ok {
		return s.refused(t, refusal, asked, time.Now())
	}
	if reply == nil {
		return nil
	}
	return reply.DecodeValue(value)
}

// acquire waits in line for a route and returns the token.
func (s *session) acquire(route string, ttl time.Duration) (uint64, error) {
	var reply wire.LeaseAcquireReply
	err := s.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: owner, TTL: uint64(ttl.Seconds()), Wait: bounds.LeaseWaitSecsMax}, &reply)
	if err == nil && reply.Kind == wire.LeaseGrantKindQueued {
		err = s.receive(wire.TypeLeaseAcquire, &reply, time.Now())
	}
	if err == nil && reply.Kind != wire.LeaseGrantKindAcquired {
		err = fmt.Errorf("%s: a grant of kind %d", route, reply.Kind)
	}
	return reply.FencingToken, err
}

// settle acquires the leases of the session and registers it in every domain.
func (s *session) settle() error {
	n := s.leases / s.sessions
	ttl := 2*time.Duration(n)*s.period() + patience // each turn renews one
	for i := range n {
		route := fmt.Sprint(s.area(), i)
		token, err := s.acquire(route, ttl)
		if err != nil {
			return err
		}
		s.own = append(s.own, wire.LeaseRenewRequest{Route: route, OwnerID: owner, FencingToken: token, TTL: uint64(ttl.Seconds())})
	}
	selector := s.area() + "*"
	if s.seat%rivals == 0 {
		selector = s.route("lease")
	}
	for t, request := range map[wire.MessageType]encoder{
		wire.TypeLeaseSubscribe:     &wire.LeaseSubscribeRequest{Selector: selector},
		wire.TypeNoticeSubscribe:    &wire.NoticeSubscribeRequest{Pattern: s.route("notice") + "/*"},
		wire.TypeRPCSubscribeWorker: &wire.RPCSubscribeWorkerRequest{Pattern: s.route("rpc") + "/*", MaxConcurrent: 1},
		wire.TypeKVSubscribe:        &wire.KVSubscribeRequest{Pattern: s.route("kv")},
		wire.TypeQueueSubscribe:     &wire.QueueSubscribeRequest{Pattern: s.route("queue")},
		wire.TypeStreamSubscribe:    &wire.StreamSubscribeRequest{Selector: s.route("stream")},
		wire.TypeScheduleSubscribe:  &wire.ScheduleSubscribeRequest{Selector: s.agenda() + "*"},
	} {
		if err := s.call(t, request, nil); err != nil {
			return err
		}
	}
	return nil
}

// turns renews, acts and competes once in each period, at a random moment so that rivals meet, until a fault hits the session.
func (s *session) turns(ctx context.Context) error {
	for turn, began := 0, time.Now(); ; turn++ {
		if err := sleep(ctx, time.Duration(turn)*s.period()+rand.N(s.period())-time.Since(began)); err != nil {
			return err
		}
		if err := s.call(wire.TypeLeaseRenew, &s.own[turn%len(s.own)], nil); err != nil {
			return err
		}
		if err := s.act(); err != nil {
			return err
		}
		c, err := s.win()
		if err != nil {
			return err
		}
		select {
		case f := <-s.faults:
			s.done.add(struck)
			s.hit.begin()
			defer s.ledger.leave(c) // before the close, which hands the route on
			return f(s)
		case <-time.After(s.period() / (4 * rivals)):
		}
		if err := s.release(c); err != nil {
			return err
		}
	}
}

func (s *session) win() (c claim, err error) {
	c = claim{route: s.route("lease"), until: time.Now().Add(contestTTL)}
	if c.token, err = s.acquire(c.route, contestTTL); err != nil {
		return c, err
	}
	s.done.add(changed)
	return c, s.ledger.enter(c, time.Now)
}

func (s *session) release(c claim) error {
	s.ledger.leave(c)
	s.done.add(changed)
	s.expiry = c.until
	err := s.call(wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: c.route, OwnerID: owner, FencingToken: c.token}, nil)
	if errors.Is(err, errExcused) {
		return nil
	}
	return err
}
