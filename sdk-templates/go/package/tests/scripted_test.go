package tests

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// registry answers every request with success, as a broker does that has one registration for each selector of a session, and notes what it was
// asked.
type registry struct {
	mu    sync.Mutex
	asked []wire.MessageType
	token uint64
	ids   map[string]uint64 // registrations by selector
	next  uint64
}

func (g *registry) handle(p *fitztest.Session, f fitztest.Frame) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked = append(g.asked, f.Type)
	switch f.Type {
	case wire.TypeLeaseAcquire:
		g.token++
		p.Reply(f, &wire.LeaseAcquireReply{FencingToken: g.token})
	case wire.TypeLeaseRenew:
		p.Reply(f, &wire.LeaseRenewReply{FencingToken: g.token})
	case wire.TypeLeaseRelease:
		p.Reply(f, &wire.LeaseReleaseReply{})
	case wire.TypeLeaseQuery:
		p.Reply(f, &wire.LeaseQueryReply{})
	case wire.TypeLeaseSubscribe:
		var m wire.LeaseSubscribeRequest
		_ = m.DecodeValue(f.Value)
		if g.ids == nil {
			g.ids = map[string]uint64{}
		}
		if g.ids[m.Selector] == 0 {
			g.next++
			g.ids[m.Selector] = g.next
		}
		p.Reply(f, &wire.LeaseSubscribeReply{SubscriptionID: g.ids[m.Selector]})
		p.Push(wire.TypeLeaseChanged, freed(g.ids[m.Selector], route)) // right behind the success (OB-11)
	case wire.TypeLeaseUnsubscribe:
		var m wire.LeaseUnsubscribeRequest
		_ = m.DecodeValue(f.Value)
		delete(g.ids, m.Selector)
		p.Reply(f, &wire.LeaseUnsubscribeReply{})
	}
}

// left returns the registrations that the broker has still.
func (g *registry) left() map[string]uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.ids)
}

func (g *registry) count(typ wire.MessageType) (n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, t := range g.asked {
		if t == typ {
			n++
		}
	}
	return n
}

// freed is the change by which a route becomes free.
func freed(id uint64, route string) *wire.LeaseChanged {
	m := &wire.LeaseChanged{SubscriptionID: id, Revision: 1}
	m.Change.Kind = wire.LeaseChangeKindReleased
	m.Change.Released.Route = route
	return m
}

// Pure reads are tried again, three times, after a growing delay; nothing else is (errors.md section 2).
func TestRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		busy := func([]byte) []byte { return wire.AppendCoded(nil, wire.CodeLeaseQueueFull, "busy") }
		b.Network().Edit(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseQuery}, busy)
		b.Network().Edit(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseAcquire}, busy)
		began := time.Now()
		_, err := c.Lease().Query(t.Context(), route)
		wantCode(t, err, fitz.ErrLeaseQueueFull)
		if took := time.Since(began); took != 75*time.Millisecond+150*time.Millisecond {
			t.Errorf("took %v", took)
		}
		_, err = c.Lease().Acquire(t.Context(), route, time.Second, nil)
		wantCode(t, err, fitz.ErrLeaseQueueFull)
		if q, a := b.Network().Written(fitztest.ToBroker, wire.TypeLeaseQuery), b.Network().Written(fitztest.ToBroker, wire.TypeLeaseAcquire); q != fitz.DefaultRetryAttempts || a != 1 {
			t.Errorf("%d QUERY, %d ACQUIRE", q, a)
		}
	})
}

// The first session: one attempt and its error, unless the client is to wait for its broker.
func TestFirstConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := errors.New("no route to host")
		s := fitztest.NewPeer(t, fitztest.Script{})
		var dials int
		failing := fitz.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials++; dials < 10 {
				return nil, fail
			}
			return s.Dial(ctx, network, address)
		})
		_, err := fitz.Connect(t.Context(), s.URL(), append(s.Options(), failing)...)
		if !errors.Is(err, fitz.ErrConnRefused) || !errors.Is(err, fail) || dials != 1 {
			t.Errorf("%v after %d attempts", err, dials)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		began := time.Now()
		if _, err = fitz.Connect(ctx, s.URL(), append(s.Options(), failing, fitz.WithWaitForBroker())...); err != context.Canceled || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if connect(t, s, failing, fitz.WithWaitForBroker()); dials != 10 {
			t.Errorf("%d attempts", dials)
		}
	})
}

// D10: delays between attempts double up to a bound, half of each is drawn, and they begin anew after a session that lived long enough.
func TestReconnectDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var at []time.Duration
		began := time.Now()
		s := fitztest.Start(t)
		connect(t, s, fitz.WithDialer(func(ctx context.Context, n, a string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			at = append(at, time.Since(began))
			return s.Dial(ctx, n, a)
		}))
		delays := func() (out []time.Duration) {
			mu.Lock()
			defer mu.Unlock()
			for last := time.Since(began); len(at) > 0; at = at[1:] {
				if len(at) > 1 {
					out = append(out, (at[1] - at[0]).Round(time.Microsecond))
				} else {
					at[0] = last
					break
				}
			}
			return out
		}
		time.Sleep(fitz.DefaultReconnectBackoffReset)
		delays()
		s.Network().Refuse(true)
		s.Network().Cut()
		time.Sleep(12 * time.Second)
		s.Network().Refuse(false)
		time.Sleep(5 * time.Second)
		want := []time.Duration{187500, 375000, 750000, 1500000, 3000000, 3750000, 3750000}
		for i := range want {
			want[i] *= time.Microsecond
		}
		if got := delays(); !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
		for _, wait := range []time.Duration{time.Second, fitz.DefaultReconnectBackoffReset} { // a short session, a long one
			time.Sleep(wait)
			delays()
			s.Network().Cut()
			time.Sleep(time.Second)
			if got := delays(); len(got) != 1 || got[0] > 375*time.Millisecond {
				t.Errorf("after %v: %v", wait, got)
			}
		}
	})
}

// W-67: an announced end is a state of its own. The client leaves as soon as what is running has finished, and at the end of the grace when the
// broker neither answers nor closes.
func TestGoaway(t *testing.T) {
	for code, want := range map[wire.Code]fitz.LeaseLostReason{
		wire.CodeGoawayShutdown: fitz.LeaseLostBrokerRestarted, wire.CodeGoawayDrain: fitz.LeaseLostDisconnected,
	} {
		for answer, left := range map[time.Duration]time.Duration{9 * time.Second: 9 * time.Second, time.Hour: 20 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				g := &registry{}
				s := fitztest.NewPeer(t, fitztest.Script{Answer: func(p *fitztest.Session, f fitztest.Frame) {
					if f.Type == wire.TypeLeaseQuery && p.Number == 0 {
						time.AfterFunc(answer, func() { g.handle(p, f) })
						return
					}
					g.handle(p, f)
				}})
				c := connect(t, s, fitz.WithLimits(fitz.Limits{RequestTimeout: time.Minute}))
				lease := acquire(t, c, route, time.Hour)
				began := time.Now()
				queried := make(chan error)
				go func() {
					_, err := c.Lease().Query(t.Context(), route)
					queried <- err
				}()
				synctest.Wait()
				s.Last().Push(wire.TypeGoaway, &wire.Goaway{GraceMs: 20_000, Code: code, Reason: "stop"})
				synctest.Wait()
				if st := c.Status(); st.State != fitz.ConnDraining || !strings.Contains(st.Reason.Error(), "stop") {
					t.Errorf("%+v", st)
				}
				err := <-queried
				var e *fitz.Error
				if answer < time.Minute && err != nil {
					t.Error(err)
				} else if answer > time.Minute && err != nil && (!errors.As(err, &e) || e.Outcome != fitz.OutcomeUnknown) {
					t.Errorf("what was sent: %+v", err)
				}
				<-lease.Done()
				var lost *fitz.LeaseLost
				if !errors.As(lease.Err(), &lost) || lost.Reason != want {
					t.Errorf("%v", lease.Err())
				}
				if took := time.Since(began); took < left || took > left+time.Second {
					t.Errorf("left after %v, want %v", took, left)
				}
				if _, err := c.Lease().Query(t.Context(), route); err != nil || c.Status().Sessions != 2 {
					t.Errorf("%v, %+v", err, c.Status())
				}
			})
		}
	}
}

// W-67, L-101: an acquire in line delays nobody when the broker leaves, and goes on waiting in the next session.
func TestInLineWhenTheBrokerLeaves(t *testing.T) {
	for name, leave := range map[string]func(*fitztest.Peer){
		"in order": func(s *fitztest.Peer) {
			s.Last().Push(wire.TypeGoaway, &wire.Goaway{GraceMs: 40_000, Code: wire.CodeGoawayDrain})
		},
		"without a word": func(s *fitztest.Peer) { s.Network().Cut() },
	} {
		synctest.Test(t, func(t *testing.T) {
			g := &registry{}
			s := fitztest.NewPeer(t, fitztest.Script{Answer: func(p *fitztest.Session, f fitztest.Frame) {
				if f.Type == wire.TypeLeaseAcquire && p.Number == 0 {
					p.Reply(f, &wire.LeaseAcquireReply{Kind: wire.LeaseGrantKindQueued, FencingToken: 9})
					return
				}
				g.handle(p, f)
			}})
			c := connect(t, s)
			acquired := make(chan error)
			go func() {
				_, err := c.Lease().Acquire(t.Context(), route, time.Minute, nil)
				acquired <- err
			}()
			synctest.Wait()
			leave(s)
			for range 20 {
				if _, err := c.Lease().Query(t.Context(), route); err != nil {
					t.Errorf("%s: %v", name, err)
				}
				time.Sleep(time.Second)
			}
			if err := <-acquired; err != nil || c.Status().Sessions != 2 {
				t.Errorf("%s: %v, %+v", name, err, c.Status())
			}
		})
	}
}

// Drain waits for calls, not for renewals, of which there is always one on its way when there are many leases.
func TestDrainBesideRenewals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fitztest.Start(t)
		c := connect(t, s)
		acquire(t, c, route, time.Minute)
		s.Network().HoldAlone(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseRenew})
		time.Sleep(25 * time.Second)
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.Drain(ctx); err != nil || time.Since(began) != 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// Closing a client is bounded although the network swallows everything (sdk_close_timeout_ms), also when it is closed twice at a time.
func TestCloseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fitztest.Start(t)
		c := connect(t, s)
		var leases []*fitz.Lease
		for i := range 50 {
			leases = append(leases, acquire(t, c, fmt.Sprintf("lease://r/a/%d", i), time.Hour))
		}
		sub, err := c.Lease().Subscribe(t.Context(), "lease://r/**", nil)
		if err != nil {
			t.Fatal(err)
		}
		s.Network().BlackHole(true)
		began := time.Now()
		var closing sync.WaitGroup
		for range 2 {
			closing.Go(func() {
				if err := c.Close(); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		for _, l := range leases {
			if l.Err() == nil {
				t.Error("a lease waits for the network")
			}
		}
		closing.Wait()
		if took := time.Since(began); took > bounds.SDKCloseTimeoutMs*time.Millisecond {
			t.Errorf("took %v", took)
		}
		var lost *fitz.SubscriptionLost
		for _, err := range sub.All(t.Context()) {
			errors.As(err, &lost)
		}
		if lost == nil || lost.Reason != fitz.SubscriptionLostClientClosed {
			t.Errorf("%v", lost)
		}
	})
}

// Calls that are made while there is no session wait for the next one, within bounds and deadlines; Drain waits for what runs.
func TestAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fitztest.Start(t)
		c := connect(t, s, fitz.WithLimits(fitz.Limits{Queue: 3, InFlight: 1}))
		errs := make(chan error, 10)
		query := func(ctx context.Context) {
			go func() {
				_, err := c.Lease().Query(ctx, route)
				errs <- err
			}()
		}
		s.Network().Refuse(true)
		s.Network().Cut()
		synctest.Wait()
		began := time.Now()
		for range 3 {
			query(t.Context())
		}
		synctest.Wait()
		_, err := c.Lease().Acquire(t.Context(), route, time.Minute, nil)
		wantCode(t, err, fitz.ErrRequestOverload)
		for range 3 {
			err := <-errs
			var e *fitz.Error
			if !errors.As(err, &e) || e.Code != fitz.CodeRequestTimeout || e.Outcome != fitz.OutcomeRejected {
				t.Error(err)
			}
		}
		if took := time.Since(began); took != fitz.DefaultRequestTimeout {
			t.Errorf("gave up after %v", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		query(ctx)
		synctest.Wait()
		cancel()
		if err := <-errs; err != context.Canceled {
			t.Error(err)
		}
		query(t.Context())
		synctest.Wait()
		s.Network().Refuse(false)
		if err := <-errs; err != nil {
			t.Error(err)
		}
		unanswered := s.Network().HoldAlone(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseQuery, Count: 1})
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		query(ctx)
		if err := <-errs; err != context.DeadlineExceeded {
			t.Error(err)
		}
		query(t.Context()) // has the place of the one that was given up
		if err := <-errs; err != nil {
			t.Error(err)
		}
		unanswered.Remove()
		slow := s.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseQuery})
		query(t.Context())
		synctest.Wait()
		time.AfterFunc(time.Second, slow.Remove)
		began = time.Now()
		if err := c.Drain(t.Context()); err != nil || time.Since(began) != time.Second || <-errs != nil {
			t.Errorf("Drain: %v after %v", err, time.Since(began))
		}
	})
}

// Status readers miss the oldest changes and see how many (sdk_status_events).
func TestStatusMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fitztest.Start(t)
		c := connect(t, s, fitz.WithLimits(fitz.Limits{StatusEvents: 2}))
		var states []string
		for st := range c.StatusChanges(t.Context()) {
			states = append(states, fmt.Sprint(st.State, " ", st.Missed))
			if len(states) == 1 { // now the reader is behind
				for range 3 {
					s.Network().Cut()
					time.Sleep(10 * time.Second)
				}
			}
			if len(states) == 3 {
				break
			}
		}
		if want := []string{"ready 0", "reconnecting 4", "ready 0"}; !slices.Equal(states, want) {
			t.Errorf("%v, want %v", states, want)
		}
	})
}

// L-75, W-68, OB-30: how a subscription ends while the session lives, and that the next one starts with a registration of its own.
func TestSubscriptionEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end         func(p *fitztest.Session)
		reason      fitz.SubscriptionLostReason
		dropped     uint64
		unsubscribe int
	}{
		"SUB_ENDED": {func(p *fitztest.Session) {
			p.Push(wire.TypeSubEnded, &wire.SubEnded{Domain: 4, SubscriptionID: 1, Code: wire.CodeSubSlowConsumer, Dropped: 3, Reason: "slow"})
		}, fitz.SubscriptionLostSubscriptionEnded, 3, 0},
		"no id":    {func(p *fitztest.Session) { p.SendValue(0, wire.TypeLeaseChanged, []byte{1}) }, fitz.SubscriptionLostDecodeError, 0, 1},
		"no route": {func(p *fitztest.Session) { p.Push(wire.TypeLeaseChanged, freed(1, "lease://r/a/*")) }, fitz.SubscriptionLostDecodeError, 0, 1},
		"overflow": {func(p *fitztest.Session) {
			for range 3 {
				p.Push(wire.TypeLeaseChanged, freed(1, route))
			}
		}, fitz.SubscriptionLostOverflow, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &registry{}
				s := fitztest.NewPeer(t, fitztest.Script{Answer: g.handle})
				client := connect(t, s)
				sub, err := client.Lease().Subscribe(t.Context(), "lease://r/a/*", &fitz.SubscribeOptions{Buffer: 3})
				if err != nil {
					t.Fatal(err)
				}
				c.end(s.Last())
				synctest.Wait()
				var lost *fitz.SubscriptionLost
				for _, err := range sub.All(t.Context()) {
					errors.As(err, &lost)
				}
				if lost == nil || lost.Reason != c.reason || lost.Dropped != c.dropped || lost.Selector != "lease://r/a/*" {
					t.Errorf("%v", lost)
				}
				if n := g.count(wire.TypeLeaseUnsubscribe); n != c.unsubscribe {
					t.Errorf("%d UNSUBSCRIBE, want %d", n, c.unsubscribe)
				}
				if _, err := client.Lease().Subscribe(t.Context(), "lease://r/a/*", nil); err != nil || client.Status().Sessions != 1 {
					t.Errorf("%v, %+v", err, client.Status())
				}
			})
		})
	}
}

// OB-18, W-95: many users of few selectors subscribe, give up and leave at random, while some of their requests are refused. Whoever has subscribed
// sees every change from then on, and in the end the broker has no registration that nobody uses.
func TestSharedRegistrations(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			rng := rand.New(rand.NewPCG(seed, 0))
			below := func(n int) int { mu.Lock(); defer mu.Unlock(); return rng.IntN(n) }
			g := &registry{}
			s := fitztest.NewPeer(t, fitztest.Script{Answer: func(p *fitztest.Session, f fitztest.Frame) {
				time.Sleep(time.Duration(below(20)) * time.Millisecond)
				if below(4) == 0 {
					p.Refuse(f, wire.CodeLeaseQueueFull, "busy")
					return
				}
				g.handle(p, f)
			}})
			c := connect(t, s)
			var users sync.WaitGroup
			for range 8 {
				users.Go(func() {
					for range 10 {
						selector := fmt.Sprintf("lease://r/%d/*", below(2))
						ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+below(200))*time.Millisecond)
						sub, err := c.Lease().Subscribe(ctx, selector, nil)
						if err == nil {
							g.mu.Lock()
							id, changed := g.ids[selector], fmt.Sprintf("lease://r/a/%d", below(1<<30))
							s.Last().Push(wire.TypeLeaseChanged, freed(id, changed))
							g.mu.Unlock()
							for change := (fitz.LeaseChange{}); err == nil && change.Route != changed; {
								change, err = sub.Next(t.Context())
							}
							if err != nil || id == 0 {
								t.Errorf("registration %d of %s: %v", id, selector, err)
							}
							_ = sub.Close()
						}
						cancel()
					}
				})
			}
			users.Wait()
			time.Sleep(time.Minute)
			if left, st := g.left(), c.Stats(); len(left) != 0 || st.Registrations != 0 || st.Pending != 0 {
				t.Errorf("seed %d: %v are left at the broker, %+v here", seed, left, st)
			}
		})
		if t.Failed() {
			return
		}
	}
}

// D11, D-1: a broker accepts and is silent, sends noise, answers twice or with anything, says goodbye, reads nothing or closes. Every call returns when its
// context ends, Close returns in time, and nothing is left: the bubble waits for every goroutine.
func TestHostileBroker(t *testing.T) {
	types := []wire.MessageType{wire.TypeServerHello, wire.TypeCorrelated, wire.TypeGoaway, wire.TypeSubEnded, wire.TypeCancelled, wire.TypePing,
		wire.TypePong, wire.TypeLeaseAcquire, wire.TypeLeaseQuery, wire.TypeLeaseChanged, wire.TypeLeaseList, 999}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const rounds = 100
	for seed := range uint64(rounds) {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			rng := rand.New(rand.NewPCG(seed, 1))
			below := func(n int) int { mu.Lock(); defer mu.Unlock(); return rng.IntN(n) }
			noise := func() []byte {
				value := make([]byte, below(100))
				for i := range value {
					value[i] = byte(below(256))
				}
				return value
			}
			g := &registry{}
			s := fitztest.NewPeer(t, fitztest.Script{
				Hello: func(*fitztest.Session) *wire.ServerHello {
					if below(4) == 0 {
						return nil
					}
					return fitztest.Greeting()
				},
				Answer: func(p *fitztest.Session, f fitztest.Frame) {
					switch below(16) {
					case 0: // silence
					case 1:
						p.SendBytes(noise())
					case 2: // a length that does not come
						p.SendBytes(binary.BigEndian.AppendUint32(nil, bounds.SDKFrameRecvMax-uint32(below(1000))))
					case 3:
						p.SendMessage(codec.AppendRecord(nil, uint16(types[below(len(types))]), noise()))
					case 4:
						p.SendValue(f.Label, f.Type, noise())
					case 5:
						p.Push(wire.TypeGoaway, &wire.Goaway{GraceMs: uint32(below(30_000)), Code: wire.CodeGoawayDrain})
					case 6:
						p.Close()
					case 7: // reads nothing for a while
						time.Sleep(time.Minute)
					case 8:
						g.handle(p, f)
						g.handle(p, f)
					default:
						g.handle(p, f)
					}
				},
			})
			c, err := fitz.Connect(t.Context(), s.URL(), append(s.Options(), fitz.WithWaitForBroker())...)
			if err != nil {
				t.Fatal(err)
			}
			var users sync.WaitGroup
			for range 4 {
				users.Go(func() {
					for i := range 10 {
						patience := time.Duration(1+below(3000)) * time.Millisecond
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						began := time.Now()
						switch below(4) {
						case 0:
							_, _ = c.Lease().Query(ctx, route)
						case 1:
							if sub, err := c.Lease().Subscribe(ctx, "lease://r/*/*", nil); err == nil {
								_, _ = sub.Next(ctx)
								_ = sub.Close()
							}
						case 2:
							for range c.Lease().List("lease://r/**", nil).All(ctx) {
							}
						default:
							if lease, err := c.Lease().Acquire(ctx, fmt.Sprintf("%s%d", route, i%2), time.Minute, nil); err == nil {
								_ = lease.Release(ctx)
							}
						}
						if took := time.Since(began); took > patience {
							t.Errorf("seed %d: a call took %v and had %v", seed, took, patience)
						}
						cancel()
					}
				})
			}
			if below(2) == 0 {
				users.Wait()
			} else {
				time.Sleep(time.Duration(below(10_000)) * time.Millisecond)
			}
			began := time.Now()
			if err := c.Close(); err != nil || time.Since(began) > bounds.SDKCloseTimeoutMs*time.Millisecond {
				t.Errorf("seed %d: Close: %v after %v", seed, err, time.Since(began))
			}
			users.Wait()
			st := c.Stats()
			st.Sessions, st.UnknownRecords, st.LateReplies = 0, 0, 0
			if st != (fitz.ClientStats{}) {
				t.Errorf("seed %d: left: %+v", seed, st)
			}
		})
		if t.Failed() {
			return
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / rounds; each > 16<<20 {
		t.Errorf("%d bytes were allocated in each round", each)
	}
}

// OB-29: a listing has its place until its last page has come, not until that is read: loops that list inside of loops end.
func TestListingsInsideOfListings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		acquire(t, c, route, time.Hour)
		var loops sync.WaitGroup
		for range bounds.SDKListParallelMax {
			loops.Go(func() {
				for range c.Lease().List("lease://**", nil).All(t.Context()) {
					time.Sleep(time.Second) // all of them are here
					for _, err := range c.Lease().List("lease://**", nil).All(t.Context()) {
						if err != nil {
							t.Error(err)
						}
					}
				}
			})
		}
		loops.Wait()
	})
}

// The error of a context comes as it is, whatever its cause, also from Connect between two attempts.
func TestConnectGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fitztest.Start(t)
		s.Network().Refuse(true)
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Minute, func() { cancel(errors.New("no patience")) })
		if _, err := fitz.Connect(ctx, s.URL(), append(s.Options(), fitz.WithWaitForBroker())...); err != context.Canceled {
			t.Error(err)
		}
	})
}

// The longest request timeout that there is does not overflow with the wait for a lease.
func TestNoRequestTimeout(t *testing.T) {
	c := connect(t, fitztest.Start(t), fitz.WithLimits(fitz.Limits{RequestTimeout: math.MaxInt64}))
	acquire(t, c, route, time.Hour)
}

// OB-18: one SUBSCRIBE is given up and then succeeds, the next one for the same selector is refused: no registration is left.
func TestRegistrationOfNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &registry{}
		s := fitztest.NewPeer(t, fitztest.Script{Answer: func(p *fitztest.Session, f fitztest.Frame) {
			time.Sleep(2 * time.Second)
			if f.Type == wire.TypeLeaseSubscribe && g.count(f.Type) == 1 {
				p.Refuse(f, wire.CodeLeaseQueueFull, "busy")
				return
			}
			g.handle(p, f)
		}})
		c := connect(t, s)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go func() { _, _ = c.Lease().Subscribe(ctx, "lease://r/a/*", nil) }()
		synctest.Wait()
		_, err := c.Lease().Subscribe(t.Context(), "lease://r/a/*", nil)
		wantCode(t, err, fitz.ErrLeaseQueueFull)
		time.Sleep(time.Minute)
		if left := g.left(); len(left) != 0 {
			t.Errorf("left at the broker: %v", left)
		}
	})
}
