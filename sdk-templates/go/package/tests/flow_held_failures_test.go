package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// branches runs each function in a goroutine, and returns their errors in the order of their ending.
func branches(functions ...func() error) <-chan error {
	errs := make(chan error, len(functions))
	for _, function := range functions {
		go func() { errs <- function() }()
	}
	return errs
}

// takes is a step's function that returns err after some time.
func takes(d time.Duration, err error) func(context.Context) error {
	return func(context.Context) error {
		pass(d)
		return err
	}
}

// abandonStep makes a step fail at once, whatever else runs.
func abandonStep(ctx context.Context, flow *fitz.Flow, name string) {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	_ = flow.Step(ctx, name, untilCancelled, nil)
}

// runForAnHour is run for a flow that reaches queue_wait_join_max.
func (x *flowTest) runForAnHour(body func(context.Context, *fitz.Flow) error) fitz.QueueJobRecord {
	consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error { return m.Flow(ctx, body) })
	pass(fitz.DefaultQueueWaitJoinMax) // RunFlow would poll all that time
	return fitztest.RunFlow(x, x.client, jobs, x.id, nil)
}

// the body leaves at the first failure. The other branch pauses between its steps, also in the replay.
func TestFailureFollowsAllStepsOfAnotherBranchInEveryRun(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			done := make(chan string, 2)
			go func() {
				for _, name := range []string{"reserve", "charge"} {
					pass(10 * time.Millisecond)
					if flow.Step(ctx, name, takes(time.Second, nil), nil) == nil {
						done <- name
					}
				}
			}()
			_ = flow.Step(ctx, "ship", takes(time.Second/2, errDeclined), once)
			x.note("to undo:", len(done))
			for range len(done) {
				name := "undo " + <-done
				_ = flow.Step(ctx, name, x.effect(name, nil), nil)
			}
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "to undo: 2", "undo reserve", "undo charge", "to undo: 2")
	})
}

// as with errgroup.WithContext, the failure cancels a charge that would outlast queue_timeout_grace.
func TestFailureCancelsNoRunningStep(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			group, cancel := context.WithCancel(ctx)
			charged := inBackground(func() error {
				return flow.Step(group, "charge", x.slowEffect(7*time.Second, "charge", nil), nil)
			})
			_ = flow.Step(group, "ship", x.effect("ship", errDeclined), once)
			cancel()
			x.note(<-charged)
			return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
		})
		x.want(r, "completed 0", "", "ship", "charge", "<nil>", "refund")
	})
}

//
func TestLoneFailureIsReturnedAtOnceInEveryRun(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			began := time.Now()
			_ = flow.Step(ctx, "charge", takes(0, nil), nil)
			_ = flow.Step(ctx, "ship", takes(0, errDeclined), once)
			_ = flow.Step(ctx, "mail", takes(0, errDeclined), once)
			x.note(time.Since(began) < 10*time.Millisecond)
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "true", "true")
	})
}

// the failed step keeps one of two slots, and then both slots are kept.
func TestHeldFailuresDoNotDeadlockWithASemaphore(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			slots := make(chan struct{}, 2)
			var all sync.WaitGroup
			for i, err := range []error{errDeclined, nil, nil, errDeclined, nil} {
				slots <- struct{}{}
				all.Go(func() {
					x.note(i, flow.Step(ctx, fmt.Sprint(i), takes(time.Duration(i+1)*time.Second, err), once) == nil)
					<-slots
				})
			}
			all.Wait()
			return nil
		})
		x.want(r, "completed 0", "", "1 true", "2 true", "0 false", "3 false", "4 true")
	})
}

// the first fallback waits for the second failure, which must not wait for it. The replay calls b first.
func TestFailuresKeepTheirOrderAndEachGetsItsFallback(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			branch := func(name string, d time.Duration) <-chan error {
				return inBackground(func() error {
					x.note(flow.Step(ctx, name, takes(d, errDeclined), once))
					return flow.Step(ctx, name+"2", x.slowEffect(d, name+"2", nil), nil)
				})
			}
			b, a := branch("b", 2*time.Second), branch("a", time.Second)
			return errors.Join(<-a, <-b, flow.Sleep(ctx, "nap", time.Hour))
		})
		a, b := `step "a" failed: declined`, `step "b" failed: declined`
		x.want(r, "completed 0", "", a, b, "a2", "b2", a, b)
	})
}

//
func TestPausesOfManyFailuresTakeAFewSeconds(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			began := time.Now()
			var all sync.WaitGroup
			for i := range 1000 {
				all.Go(func() { _ = flow.Step(ctx, fmt.Sprint(i), takes(time.Second, errDeclined), once) })
			}
			all.Wait()
			x.note(time.Since(began) < 5*time.Second)
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "true", "true")
	})
}

// a function that has waited for earlier calls is busy again.
func TestFailureOfAnUndoWaitsForAnotherUndo(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error { return flow.Step(ctx, "charge", x.slowEffect(time.Second, "charge", nil), nil) })
			abandonStep(ctx, flow, "ship")
			inBackground(func() error { return flow.Step(ctx, "refund", x.slowEffect(time.Second, "refund", nil), nil) })
			x.note(flow.Step(ctx, "mail", takes(0, errDeclined), once))
			return nil
		})
		x.want(r, "completed 0", "", "charge", "refund", `step "mail" failed: declined`)
	})
}

// neither the second failure, the undo nor the wait takes another hour.
func TestHeldFailureWarnsAndThenContinuesWithoutAStepThatHangs(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		began := time.Now()
		since := func() time.Duration { return time.Since(began).Truncate(10 * time.Second) }
		x.client = connect(x.T, x.broker, discardLog, fitz.WithHooks(fitz.Hooks{Event: func(event fitz.Event) {
			if event.Name == sdk.EventQueueStepOverdue {
				x.note(since(), event.Err)
			}
		}}))
		r := x.runForAnHour(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error { return flow.Step(ctx, "charge", untilCancelled, nil) })
			failed := branches(
				func() error { return flow.Step(ctx, "ship", takes(0, errDeclined), once) },
				func() error { return flow.Step(ctx, "mail", takes(0, errDeclined), once) },
			)
			_, _ = <-failed, <-failed
			err := errors.Join(flow.Step(ctx, "refund", takes(0, nil), nil), flow.Sleep(ctx, "nap", 0))
			x.note(since())
			return err
		})
		x.want(r, "completed 0", "", `30s step "charge" `+sdk.MessageFlowFailureHeld,
			fmt.Sprintf("1h0m0s a step of job %d has outlasted queue_wait_join_max", x.id), "1h0m0s")
	})
}

// the wait reaches its limit before the failure does.
func TestWaitDoesNotHideAHeldFailure(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.runForAnHour(func(ctx context.Context, flow *fitz.Flow) error {
			group, cancel := context.WithCancelCause(ctx)
			inBackground(func() error { return flow.Step(ctx, "charge", untilCancelled, nil) })
			inBackground(func() error {
				cancel(flow.Step(group, "mail", x.slowEffect(time.Minute, "mail", errDeclined), once))
				return nil
			})
			_, err := flow.Wait(group, "approval", 7*24*time.Hour)
			x.note(err)
			return context.Cause(group)
		})
		x.want(r, "dead 1", `step "mail" failed: declined`, "mail", "context canceled")
	})
}

//
func TestFailureThatIsHeldWhenTheBodyReturnsIsOnlyReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		var shipped <-chan error
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error { return flow.Step(ctx, "charge", x.slowEffect(10*time.Second, "charge", nil), nil) })
			shipped = inBackground(func() error { return flow.Step(ctx, "ship", takes(0, errDeclined), once) })
			pass(time.Second)
			return nil
		})
		wantCode(x, <-shipped, fitz.ErrHandleStale)
		x.want(r, "completed 0", "", `step "ship" failed: declined`, "charge")
	})
}

// the loser of a race is cancelled while a third step still runs.
func TestCancellingAHeldFailureAbandonsItsStep(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error { return flow.Step(ctx, "slow", x.slowEffect(10*time.Second, "slow", nil), nil) })
			race, cancel := context.WithCancel(ctx)
			results := branches(
				func() error { return flow.Step(race, "a", takes(0, errDeclined), once) },
				func() error { return flow.Step(race, "b", takes(time.Second, nil), nil) },
			)
			x.note(<-results)
			cancel()
			x.note(<-results)
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "<nil>", "context canceled", "slow", "<nil>", "context canceled")
	})
}

// the first run ends like one that crashes during the charge. In the second, the goroutine of the charge
// is late, and must still precede the refund.
func TestUndoAfterAStoredFailureWaitsForALateGoroutine(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			err := m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				if m.Attempt == 1 {
					charging, cancel := context.WithTimeout(ctx, time.Second)
					defer cancel()
					inBackground(func() error { return flow.Step(charging, "charge", untilCancelled, nil) })
					_ = flow.Step(ctx, "ship", x.effect("ship", errDeclined), once)
					return nil
				}
				charged := branches(func() error {
					pass(time.Second)
					return flow.Step(ctx, "charge", x.slowEffect(time.Second, "charge", nil), nil)
				})
				_ = flow.Step(ctx, "ship", x.effect("ship", errDeclined), once)
				return errors.Join(flow.Step(ctx, "refund", x.effect("refund", nil), nil), <-charged)
			})
			if m.Attempt == 1 {
				return errors.New("crashed")
			}
			return err
		})
		x.want(r, "completed 1", "", "ship", "charge", "refund")
	})
}

// the body collects results from a channel until the first failure, in a first run and in ten replays.
func TestReplaysCollectTheSameResultsBeforeAFailure(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			var calls []func() error
			for i, err := range []error{nil, nil, nil, errDeclined, nil, nil, nil, errDeclined} {
				calls = append(calls, func() error { return flow.Step(ctx, fmt.Sprint(i), takes(time.Second, err), once) })
			}
			results, values := branches(calls...), 0
			for <-results == nil {
				values++
			}
			x.note(values)
			for range 10 {
				if err := flow.Sleep(ctx, "nap", time.Hour); err != nil {
					return err
				}
			}
			return nil
		})
		x.want(r, "completed 0", "", slices.Repeat([]string{"6"}, 11)...)
	})
}

//
func TestFunctionThatOutlastsItsCancellationIsLogged(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueStepOverdue)
		ended := make(chan struct{})
		defer close(ended)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_ = flow.Step(ctx, "charge", func(context.Context) error {
				<-ended
				return nil
			}, nil)
			return nil
		})
		synctest.Wait()
		x.want(r, "completed 0", "", `step "charge" has outlasted queue_timeout_grace. `+sdk.MessageFlowStillRunning)
	})
}
