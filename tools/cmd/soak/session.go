//go:build unix

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	rivals     = 4 // sessions that compete for one route; the first also watches it
	webEvery   = 5 // one session of so many uses WebSocket
	contestTTL = 5 * time.Second
)

// A session is one connection, from its hello to its fault.
type session struct {
	*soak
	client
	area      string // of its own leases
	contested string
	own       []wire.LeaseRenewRequest
}

// work runs one session after the other until there is an error. Each has new routes, so that what the broker keeps of a route shows.
func (s *soak) work(ctx context.Context, id int) (err error) {
	for life := 0; err == nil; life++ {
		one := &session{soak: s, area: fmt.Sprintf("lease://soak/%d-%d/", id, life), contested: fmt.Sprint("lease://soak/contested/", id/rivals)}
		err = one.live(ctx, id%webEvery == 0, id%rivals == 0)
	}
	return err
}

func (s *session) live(ctx context.Context, web, watch bool) error {
	listener := settings.ListenerTCP
	if web {
		listener = settings.ListenerHTTP
	}
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", s.broker.addresses[listener.Name])
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	s.client = client{socket: socket.(*net.TCPConn), in: bufio.NewReader(socket)}
	if web {
		if err := s.upgrade(ctx); err != nil {
			return err
		}
	}
	if err := s.settle(watch); err != nil {
		return err
	}
	return s.turns(ctx)
}

// settle acquires the leases of the session and registers it.
func (s *session) settle(watch bool) error {
	if err := s.greet(); err != nil {
		return err
	}
	n := s.leases / s.sessions
	ttl := 2*time.Duration(n)*s.period() + patience // each turn renews one
	for i := range n {
		route := fmt.Sprint(s.area, i)
		token, err := s.acquire(route, ttl)
		if err != nil {
			return err
		}
		s.own = append(s.own, wire.LeaseRenewRequest{Route: route, OwnerID: owner, FencingToken: token, TTL: uint64(ttl.Seconds())})
	}
	selector := s.area + "*"
	if watch {
		selector = s.contested
	}
	return s.call(wire.TypeLeaseSubscribe, &wire.LeaseSubscribeRequest{Selector: selector}, new(wire.LeaseSubscribeReply))
}

// turns renews and competes once in each period, at a random moment so that rivals meet, until a fault hits the session.
func (s *session) turns(ctx context.Context) error {
	for turn, began := 0, time.Now(); ; turn++ {
		if err := sleep(ctx, time.Duration(turn)*s.period()+rand.N(s.period())-time.Since(began)); err != nil {
			return err
		}
		if err := s.call(wire.TypeLeaseRenew, &s.own[turn%len(s.own)], new(wire.LeaseRenewReply)); err != nil {
			return err
		}
		c, err := s.win()
		if err != nil {
			return err
		}
		select {
		case f := <-s.faults:
			s.struck.Add(1)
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
	c = claim{route: s.contested, until: time.Now().Add(contestTTL)}
	if c.token, err = s.acquire(c.route, contestTTL); err != nil {
		return c, err
	}
	s.changed.Add(1)
	return c, s.ledger.enter(c, time.Now)
}

func (s *session) release(c claim) error {
	s.ledger.leave(c)
	s.changed.Add(1)
	err := s.call(wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: c.route, OwnerID: owner, FencingToken: c.token}, new(wire.LeaseReleaseReply))
	if errors.Is(err, errRefused) && time.Now().After(c.until) {
		return nil // it may have expired and gone to a rival
	}
	return err
}
