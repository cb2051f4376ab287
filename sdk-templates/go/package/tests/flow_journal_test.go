package tests

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// raceAndBook races two quotes in goroutines, which begin after delays, and books the winner.
func (x *flowTest) raceAndBook(ctx context.Context, flow *fitz.Flow, delayOfA, delayOfB time.Duration) error {
	quotes := make(chan string, 2)
	quote := func(hotel string, delay, duration time.Duration) {
		pass(delay)
		_ = flow.Step(ctx, "quote "+hotel, takes(duration, nil), nil)
		quotes <- hotel
	}
	go quote("a", delayOfA, 2*time.Second)
	go quote("b", delayOfB, time.Second)
	x.note(<-quotes)
	return flow.Step(ctx, "book", takes(0, nil), nil)
}

// in the replay, the goroutine of the winner is late.
func TestRaceOfGoroutinesKeepsItsWinner(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		delay := time.Duration(0)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			err := x.raceAndBook(ctx, flow, 0, delay)
			delay = time.Second
			return errors.Join(err, flow.Sleep(ctx, "nap", time.Hour))
		})
		x.want(r, "completed 0", "", "b", "b")
	})
}

// all functions return at once, and the replies of the broker arrive together.
func TestNewResultsAreReturnedInTheOrderOfTheirStoring(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		var returned, listed []string
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			held := x.broker.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueSetStep})
			time.AfterFunc(2*time.Second, held.Remove)
			results := make(chan string)
			for _, name := range strings.Fields("a b c d e f g h") {
				go func() {
					_ = flow.Step(ctx, name, takes(time.Second, nil), nil)
					results <- name
				}()
			}
			for range 8 {
				returned = append(returned, <-results)
			}
			for step := range x.client.Queue().Steps(ctx, jobs, x.id, nil) {
				listed = append(listed, step.Name)
			}
			return nil
		})
		x.want(r, "completed 0", "")
		if !slices.Equal(returned, listed) {
			x.Errorf("returned %q, stored %q", returned, listed)
		}
	})
}

// the slots are taken in another order in each run. The race that follows still keeps its winner.
func TestFanOutAndPoolAreReplayedQuickly(t *testing.T) {
	for limit, most := range map[int]time.Duration{100: 20 * time.Millisecond, 8: time.Second / 2, 1: time.Second / 2} {
		testFlow(t, func(x *flowTest) {
			random, delay := rand.New(rand.NewPCG(1, 2)), time.Duration(0)
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				began, slots := time.Now(), make(chan struct{}, limit)
				var all sync.WaitGroup
				for i, place := range random.Perm(100) {
					all.Go(func() {
						pass(time.Duration(place) * time.Microsecond)
						slots <- struct{}{}
						_ = flow.Step(ctx, fmt.Sprint(i), takes(0, nil), nil)
						<-slots
					})
				}
				all.Wait()
				if took := time.Since(began); took > most {
					x.Errorf("%d slots took %v", limit, took)
				}
				err := x.raceAndBook(ctx, flow, 0, delay)
				delay = time.Second
				return errors.Join(err, flow.Sleep(ctx, "nap", time.Hour), flow.Sleep(ctx, "nap", time.Hour))
			})
			x.want(r, "completed 0", "", "b", "b", "b")
		})
	}
}

// in the replay, the step that has failed gets its slot first instead of last.
func TestStoredFailureInAPoolFollowsAllValues(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		order := []int{1, 2, 3, 4, 5, 6, 7, 0}
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			slots, results := make(chan struct{}, 3), make(chan error, len(order))
			for _, i := range order {
				inBackground(func() error {
					slots <- struct{}{}
					results <- flow.Step(ctx, fmt.Sprint(i), takes(time.Second, map[int]error{0: errDeclined}[i]), once)
					<-slots
					return nil
				})
			}
			values := 0
			for <-results == nil {
				values++
			}
			x.note(values)
			slices.Sort(order)
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "7", "7")
	})
}

// the replay loses its order only until the reordered steps are past.
func TestRaceAfterReorderedStepsKeepsItsWinner(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		names, delay := []string{"mail", "bill"}, time.Duration(0)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			for _, name := range names {
				_ = flow.Step(ctx, name, x.effect(name, nil), nil)
			}
			err := x.raceAndBook(ctx, flow, 0, delay)
			names, delay = []string{"bill", "mail"}, time.Second
			return errors.Join(err, flow.Sleep(ctx, "nap", time.Hour))
		})
		x.want(r, "completed 0", "", "mail", "bill", "b", "b")
	})
}

// the deadline is far longer than the patience. The first run crashes after the refund, so in a goroutine
// all entries are threaded.
func TestStepThatADeadlineHasCancelledDoesNotRunAgain(t *testing.T) {
	for _, threaded := range []bool{false, true} {
		testFlow(t, func(x *flowTest) {
			runs := 0
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				runs++
				ship := func() error {
					limited, cancel := context.WithTimeout(ctx, 3*sdk.DefaultFlowPatience)
					defer cancel()
					x.note(flow.Step(limited, "ship", func(ctx context.Context) error {
						x.note("ship")
						<-ctx.Done()
						return nil
					}, nil))
					return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
				}
				var err error
				if threaded {
					err = <-branches(ship)
				} else {
					err = ship()
				}
				if runs == 1 {
					return errors.New("crashed")
				}
				return err
			})
			x.want(r, "completed 1", "", "ship", "context deadline exceeded", "refund", "context deadline exceeded")
		})
	}
}

// the function ignores the deadline. Only a select can act on that deadline before Step has returned.
func TestValueAfterADeadlineStartsNoUndo(t *testing.T) {
	for selects, want := range map[bool][]string{false: {"ship", "shipped"}, true: {"ship", "handle.stale", "shipped"}} {
		testFlow(t, func(x *flowTest) {
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				limited, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				ship := func() error { return flow.Step(limited, "ship", x.slowEffect(2*time.Second, "ship", nil), nil) }
				var err error
				if selects {
					select {
					case err = <-branches(ship):
					case <-limited.Done():
						err = limited.Err()
					}
				} else {
					err = ship()
				}
				if err != nil {
					x.note(fitz.CodeOf(flow.Step(ctx, "refund", x.effect("refund", nil), nil)))
					return nil
				}
				x.note("shipped")
				return nil
			})
			x.want(r, "completed 0", "", want...)
		})
	}
}

// an older SDK has stored the cancellation.
func TestAbandonedStepReturnsOnlyWhenItIsCancelled(t *testing.T) {
	for limit, want := range map[time.Duration]string{12 * time.Second: "", time.Minute: `"ship"`} {
		testFlow(t, func(x *flowTest) {
			listing := fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueSteps, Count: 1}
			x.broker.Network().Edit(listing, func([]byte) []byte {
				value, _ := (&wire.QueueStepsReply{Steps: []wire.QueueStep{{
					Name: "ship", State: wire.QueueStepStateDone, TimedOut: true, Closed: true, HasClosed: true,
					Failure: wire.QueueStepFailure{Abandoned: true, RanFor: 10_000}, HasFailure: true,
				}}}).AppendValue(nil)
				return value
			})
			consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
				return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
					ctx, cancel := context.WithTimeout(ctx, limit)
					defer cancel()
					x.note(errors.Is(flow.Step(ctx, "ship", x.effect("ship", nil), nil), context.DeadlineExceeded))
					return nil
				})
			})
			pass(15 * time.Second)
			if want == "" {
				x.want(x.record(), "completed 0", "", "true")
			} else {
				x.want(x.record(), "delayed 0", want, "false")
			}
		})
	}
}

func (x *flowTest) record() fitz.QueueJobRecord {
	r, err := x.client.Queue().Get(x.Context(), jobs, x.id, nil)
	must(x.T, err)
	return r
}

// the first run has charged. The second leaves that step out, and tries to end in some way.
func TestRunThatSkipsACallCannotEnd(t *testing.T) {
	type body = func(context.Context, *fitz.QueueMessage, *fitz.Flow) error
	for name, c := range map[string]struct {
		reason string
		body   body
	}{
		"return": {body: func(context.Context, *fitz.QueueMessage, *fitz.Flow) error { return nil }},
		"error":  {"declined", func(context.Context, *fitz.QueueMessage, *fitz.Flow) error { return errDeclined }},
		"panic":  {"nil map", func(context.Context, *fitz.QueueMessage, *fitz.Flow) error { panic("nil map") }},
		"complete": {body: func(ctx context.Context, m *fitz.QueueMessage, _ *fitz.Flow) error {
			return m.Complete(ctx)
		}},
		"commit": {body: func(ctx context.Context, m *fitz.QueueMessage, _ *fitz.Flow) error {
			_, err := m.Commit(ctx, nil)
			return err
		}},
		"timeout": {`"pay"`, func(ctx context.Context, _ *fitz.QueueMessage, flow *fitz.Flow) error {
			return flow.Step(ctx, "pay", func(context.Context) error { panic("paid again") }, nil)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testFlow(t, func(x *flowTest) {
				runs, options := 0, &fitz.ConsumeOptions{Timeout: time.Second}
				consume(x.T, x.client, options, func(ctx context.Context, m *fitz.QueueMessage) error {
					_ = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
						if runs++; runs > 1 {
							return c.body(ctx, m, flow)
						}
						_ = flow.Step(ctx, "charge", takes(0, nil), nil)
						return flow.Sleep(ctx, "nap", time.Second)
					})
					return nil
				})
				pass(3 * time.Second)
				x.want(x.record(), "delayed 0", `"charge"`)
				x.want(x.record(), "delayed 0", c.reason)
			})
		})
	}
}

//
func TestNewSessionResendsTheEntryOfARunningFunction(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		network := x.broker.Network()
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			return flow.Step(ctx, "ship", func(context.Context) error {
				pass(2 * sdk.DefaultQueueKeepAfter) // the reservation then outlasts its session
				for range 2 {
					before := network.Passed(fitztest.ToBroker, wire.TypeQueueSteps)
					network.Cut()
					pass(5 * time.Second)
					x.note(network.Passed(fitztest.ToBroker, wire.TypeQueueSteps) - before)
				}
				return nil
			}, nil)
		})
		x.want(r, "completed 0", "", "1", "1")
	})
}

// the session changes after the listing, to a broker without the capability.
func TestBrokerWithoutJournalsGetsNoEntryAndNoDivergence(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		network, runs := x.broker.Network(), 0
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			pass(2 * sdk.DefaultQueueKeepAfter) // the reservation then outlasts its session
			if runs++; runs == 2 {
				x.hideJournals()
				network.Cut()
				return flow.Step(ctx, "audit", x.effect("audit", nil), &fitz.StepOptions{Added: true})
			}
			err := errors.Join(flow.Step(ctx, "charge", x.effect("charge", nil), nil), flow.Sleep(ctx, "nap", time.Hour))
			if err == nil {
				_ = flow.Step(ctx, "mail", x.effect("mail", errDeclined), once)
				err = errors.Join(flow.Step(ctx, "ship", x.effect("ship", nil), nil), flow.Sleep(ctx, "nap", 0))
			}
			return err
		})
		x.want(r, "completed 0", "", "charge", "audit", "mail", "ship")
	})
}

// the answer is shared by goroutines, and an added step runs for the old job too.
func TestChangedHandlerContinuesOldAndNewJobs(t *testing.T) {
	for old, want := range map[bool][]string{true: {"fax", "false", "false", "audit"}, false: {"true", "true", "audit"}} {
		testFlow(t, func(x *flowTest) {
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				if old {
					old = false
					_ = flow.Step(ctx, "fax", x.effect("fax", nil), nil)
					return flow.Sleep(ctx, "nap", time.Hour)
				}
				ask := func() error {
					patched, err := flow.Patched(ctx, "scan")
					x.note(patched)
					return err
				}
				asked, added := branches(ask, ask), &fitz.StepOptions{Added: true}
				err := errors.Join(<-asked, <-asked, flow.Step(ctx, "audit", x.effect("audit", nil), added))
				flow.Removed("fax")
				flow.Removed("nap")
				return err
			})
			x.want(r, "completed 0", "", want...)
		})
	}
}

//
func TestWaitForTheNameOfARemovedWaitIsRejected(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			flow.Removed("paid")
			x.note(flow.Sleep(ctx, "paid", 0))
			_, err := flow.First(ctx, []string{"cancel", "paid"}, 0)
			return err
		})
		x.want(r, "dead 1", sdk.MessageFlowWaitAfterRemoved, "<nil>")
	})
}

// as without a flow, each delivery uses an attempt. The handler ignores all errors.
func TestPanicOrExitInAFunctionFailsTheAttempt(t *testing.T) {
	for reason, crash := range map[string]func(){"crashed: boom": func() { panic("boom") }, "crashed": runtime.Goexit} {
		for _, sends := range []bool{false, true} {
			testFlow(t, func(x *flowTest) {
				run := func(context.Context) error {
					x.note("ship")
					crash()
					return nil
				}
				r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
					_ = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
						if sends {
							send := func(ctx context.Context, _ *fitz.QueueParent) error { return run(ctx) }
							_ = flow.Send(ctx, "ship", send)
						} else {
							_ = flow.Step(ctx, "ship", run, nil)
						}
						return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
					})
					return nil
				})
				x.want(r, "dead 2", reason, "ship", "ship")
			})
		}
	}
}
