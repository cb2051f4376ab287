package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const sleeperRoute = "rpc://test/sim/sleep"

// serveSleeper serves calls that take as long as their body says, and counts their runs.
func (w *world) serveSleeper(c *fitz.Client) *atomic.Int64 {
	runs := new(atomic.Int64)
	_, err := c.RPC().Serve(background, sleeperRoute, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		runs.Add(1)
		d, err := time.ParseDuration(string(r.Body))
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return nil, err
	}, &fitz.ServeOptions{Concurrency: 64})
	w.must(err)
	return runs
}

func callSleeper(c *fitz.Client, d time.Duration) error {
	_, err := c.RPC().Call(background, sleeperRoute, fmt.Append(nil, d), &fitz.CallOptions{Timeout: time.Minute})
	return err
}

// P-25, P-26, P-43, CL-11: the only worker is a caller too, and its calls outlast drain_grace_ms.
func TestRestartOfAnyNodeFailsNoCall(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			inCluster(t, func(w *world) {
				n := w.awaitLeader()
				if role == "follower" {
					n = w.others(n)[0]
				}
				worker := w.connect("worker", append([]*node{n}, w.others(n)...)...)
				clients := []*fitz.Client{worker, w.connect("neighbour", append([]*node{n}, w.others(n)...)...), w.connect("caller", w.others(n)...)}
				runs := w.serveSleeper(worker)
				pass(5 * time.Second)
				var calls sync.WaitGroup
				const rounds = 20
				for round := range rounds {
					for _, c := range clients {
						calls.Go(func() {
							if err := callSleeper(c, 4*time.Second); err != nil {
								w.Errorf("round %d: %v", round, err)
							}
						})
					}
					pass(500 * time.Millisecond)
					if round == 2 {
						calls.Go(func() { n.Shutdown(background) })
					}
				}
				calls.Wait()
				if want := int64(rounds * len(clients)); runs.Load() != want {
					w.Errorf("%d calls ran %d times", want, runs.Load())
				}
			})
		})
	}
}

// P-27: nobody waits for a stream that would outlast the drain anyway.
func TestEndlessStreamDelaysNobodyAtARestart(t *testing.T) {
	const feed = "rpc://test/sim/feed"
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			inCluster(t, func(w *world) {
				n := w.awaitLeader()
				if role == "follower" {
					n = w.others(n)[0]
				}
				c := w.connect("client", append([]*node{n}, w.others(n)...)...)
				w.serveSleeper(c)
				_, err := c.RPC().Serve(background, feed, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
					for ctx.Err() == nil && r.Send([]byte("tick")) == nil {
						pass(100 * time.Millisecond)
					}
					return nil, ctx.Err()
				}, nil)
				w.must(err)
				var running sync.WaitGroup
				defer running.Wait()
				running.Go(func() {
					var last error
					for _, err := range c.RPC().Stream(background, feed, nil, nil) {
						last = err
					}
					if !errors.Is(last, fitz.ErrRPCWorkerNotFound) {
						w.Errorf("the stream ended with %v", last)
					}
				})
				pass(11 * time.Second)
				running.Go(func() {
					if err := callSleeper(c, 2*time.Second); err != nil {
						w.Errorf("a short call beside the stream: %v", err)
					}
				})
				pass(100 * time.Millisecond)
				running.Go(func() { n.Shutdown(background) })
				pass(time.Second)
				began := time.Now()
				if err := callSleeper(c, 0); err != nil || time.Since(began) > 4*time.Second {
					w.Errorf("a call during the restart took %v: %v", time.Since(began), err)
				}
			})
		})
	}
}

// P-26, CL-09, L-109: a holder whose call never ends uses its whole grace. It learns of the loss only with the close, so the
// next leader waits for the horizon.
func TestHolderIsOutwaitedAfterAHandoverThatCutsItsCall(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		holder, rival := w.connect("holder", w.others(old)...), w.connect("rival", w.others(old)...)
		w.serveSleeper(holder)
		lease, err := holder.Lease().Acquire(background, contested, time.Minute, nil)
		w.must(err)
		cut := make(chan error, 1)
		go func() { cut <- callSleeper(holder, time.Hour) }()
		pass(time.Second)

		began := time.Now()
		_, err = old.HandOver("")
		w.must(err)
		pass(9 * time.Second)
		_, err = old.HandOver("")
		w.expectError(err, "handing over already")
		w.must(w.connect("late", w.others(old)...).KV().Put(w.within(time.Second), keyspace, "key", nil, nil))
		<-lease.Done()
		left := time.Now()
		if took := left.Sub(began); took < 10*time.Second || took > 12*time.Second {
			w.Errorf("the session ended after %v", took)
		}
		_, err = rival.Lease().Acquire(background, contested, time.Minute, &fitz.AcquireOptions{Wait: time.Minute})
		w.must(err)
		if took := time.Since(left); took < 5*time.Second || took > 7*time.Second {
			w.Errorf("nobody held the lease for %v", took)
		}
		if err := <-cut; err == nil || fitz.OutcomeOf(err) != fitz.OutcomeUnknown {
			w.Errorf("the call ended with %v", err)
		}
	})
}

// L-84
func TestLeaseEndsSoonAfterItsFollowerDies(t *testing.T) {
	for _, osSurvives := range []bool{true, false} {
		inCluster(t, func(w *world) {
			leader := w.awaitLeader()
			follower, rival := w.others(leader)[0], w.connect("rival", leader)
			lease, err := w.connect("holder", follower).Lease().Acquire(background, contested, time.Minute, nil)
			w.must(err)
			w.block(follower.name, "holder") // only its own timer ends its trust
			began := time.Now()
			w.crash(follower, osSurvives, 1)
			_, err = rival.Lease().Acquire(background, contested, time.Minute, &fitz.AcquireOptions{Wait: time.Minute})
			w.must(err)
			limit := 5300 * time.Millisecond // the rate of the leader's clock may be off by 2 %
			if !osSurvives {
				limit += 2 * time.Second // until the link counts as silent
			}
			if took := time.Since(began); took < 5*time.Second || took > limit {
				w.Errorf("with the OS alive (%t) the lease was free after %v", osSurvives, took)
			}
			select {
			case <-lease.Done():
			default:
				w.Error("the lease has two holders")
			}
		})
	}
}
