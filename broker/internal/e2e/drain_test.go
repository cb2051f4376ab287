package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/lease"
	grammar "github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// leaver is a client of a broker that drains. It knows what it holds from what the broker has answered.
type leaver struct {
	*rawclient.Client
	tb     testing.TB
	number int
	random *rand.Rand
	held   map[string]uint64 // route: token
	route  int
	asked  []string // routes of requests whose answer has not been read, in the order sent; "-" before one that is given back
	warned bool
	got    int // answers
	// together collects requests for one write.
	together bool
	written  []byte
}

func (l *leaver) request(typ wire.MessageType, m rawclient.Encoder) error {
	l.written = append(l.written, l.Framed(rawclient.Encode(l.tb, typ, m))...)
	if l.together {
		return nil
	}
	return l.write()
}

func (l *leaver) write() error {
	defer func() { l.written = l.written[:0] }()
	return l.TryRaw(l.written)
}

func (l *leaver) acquire() error {
	l.route++
	route := fmt.Sprintf("lease://drain/c%d/%d", l.number, l.route)
	l.asked = append(l.asked, route)
	return l.request(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "w", TTL: 1000})
}

func (l *leaver) release(route string) error {
	l.asked = append(l.asked, "-"+route)
	return l.request(wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: route, OwnerID: "w", FencingToken: l.held[route]})
}

// send sends some requests without waiting for their answers.
func (l *leaver) send(n int) error {
	for range n {
		gone := ""
		for route := range l.held {
			if !slices.Contains(l.asked, "-"+route) {
				gone = route
			}
		}
		next := l.acquire
		if gone != "" && l.random.IntN(2) == 0 {
			next = func() error { return l.release(gone) }
		}
		if err := next(); err != nil {
			return err
		}
	}
	return nil
}

// read takes one frame and believes it.
func (l *leaver) read() error {
	payload, err := l.Read()
	if err != nil {
		return err
	}
	received, err := rawclient.Split(payload)
	if err != nil {
		return err
	}
	if received.Type == wire.TypeGoaway {
		l.warned = true
		return nil
	}
	if len(l.asked) == 0 {
		return fmt.Errorf("an answer to nothing: %v", received)
	}
	l.got++
	asked := l.asked[0]
	l.asked = l.asked[1:]
	if asked[0] == '-' {
		if received.Type != wire.TypeLeaseRelease || received.Value[0] != 0 {
			return fmt.Errorf("release of %s: %v", asked[1:], received)
		}
		delete(l.held, asked[1:])
		return nil
	}
	var grant wire.LeaseAcquireReply
	if err := grant.DecodeValue(received.Value); err != nil || received.Type != wire.TypeLeaseAcquire || grant.Kind != wire.LeaseGrantKindAcquired {
		return fmt.Errorf("acquire of %s: %v, %w", asked, received, err)
	}
	l.held[asked] = grant.FencingToken
	return nil
}

// W-37, W-67: while a broker drains, everything is answered and every answer is true; at the end of the grace each client has got a
// prefix of the answers to what it had sent, whole and in order, and then the orderly end of its connection.
func TestDrainLosesNothing(t *testing.T) {
	for _, transport := range rawclient.Transports {
		for seed := range uint64(12) {
			t.Run(fmt.Sprintf("%s/%d", transport, seed), func(t *testing.T) { drainUnderLoad(t, transport, seed) })
		}
	}
}

func drainUnderLoad(t *testing.T, transport string, seed uint64) {
	c := load(t, "--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "off")
	b, err := broker.Start(t.Context(), c, broker.WithClock(clock.NewManual(time.Unix(1_700_000_000, 0))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	var clients []*leaver
	random := rand.New(rand.NewPCG(seed, 1))
	for n := range 1 + random.IntN(5) {
		l := &leaver{tb: t, Client: rawclient.Dial(t, transport, address(b, transport)), number: n, random: rand.New(rand.NewPCG(seed, uint64(n)+2)), held: map[string]uint64{}}
		l.Connect()
		l.Negotiate()
		l.Sync(1)
		clients = append(clients, l)
	}
	each := func(do func(l *leaver) error) {
		t.Helper()
		var group sync.WaitGroup
		for _, l := range clients {
			group.Go(func() {
				if err := do(l); err != nil {
					t.Errorf("client %d: %v", l.number, err)
				}
			})
		}
		group.Wait()
	}
	settle := func(l *leaver) error {
		var err error
		for err == nil && len(l.asked) > 0 {
			err = l.read()
		}
		return err
	}

	grace, end := context.WithCancel(t.Context())
	done := make(chan struct{})
	each(func(l *leaver) error { return l.send(l.random.IntN(30)) })
	go func() {
		defer close(done)
		b.Shutdown(grace)
	}()
	each(func(l *leaver) error { // it works on until it is told and a while longer
		for !l.warned {
			if err := errors.Join(l.send(3), l.read()); err != nil {
				return err
			}
		}
		return errors.Join(l.send(l.random.IntN(30)), settle(l))
	})
	if t.Failed() {
		end()
		<-done
		return
	}
	believed := map[string]bool{}
	for _, l := range clients {
		for route := range l.held {
			believed[route] = true
		}
	}
	all, err := grammar.Lease.ParseSelector("lease://drain/**")
	if err != nil {
		t.Fatal(err)
	}
	err = b.Held(t.Context(), settings.AnonymousFamily, all, func(item lease.Item) bool {
		if !believed[item.Route] {
			t.Errorf("%s is held and nobody was told", item.Route)
		}
		delete(believed, item.Route)
		return true
	})
	if err != nil || len(believed) > 0 {
		t.Errorf("not held although somebody was told: %v (%v)", believed, err)
	}

	each(func(l *leaver) error { // the broker is in the middle of these when the grace ends
		l.together = true
		return errors.Join(l.send(120), l.write())
	})
	end()
	each(func(l *leaver) error {
		var err error
		for err == nil {
			err = l.read()
		}
		var closed *rawclient.ErrClosed
		if !errors.As(err, &closed) || transport == rawclient.WebSocket && closed.Code != wire.CloseGoingAway.WebSocket {
			return fmt.Errorf("the end: %w", err)
		}
		return l.Conn.Close()
	})
	<-done
	answers := 0
	for _, l := range clients {
		answers += l.got
	}
	// A request that executes at the very moment of the end is undone and not answered; there is at most one in each session.
	if lost := int(metric(t, b, "fitz_lease_requests_total")) - answers; lost < 0 || lost > len(clients) {
		t.Errorf("%d of the requests that were taken were not answered", lost)
	}
	tokens := map[uint64]string{}
	for _, l := range clients {
		for route, token := range l.held {
			if other, used := tokens[token]; used {
				t.Errorf("%s and %s have one token", route, other)
			}
			tokens[token] = route
		}
	}
}
