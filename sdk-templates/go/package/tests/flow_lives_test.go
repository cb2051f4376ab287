package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// cancelJob is a step's function that gives its own job a graceful cancel, and returns when that cancels it.
func (x *flowTest) cancelJob(ctx context.Context) error {
	if err := x.client.Queue().Cancel(x.Context(), jobs, x.id, &fitz.QueueCancelOptions{Graceful: true}); err != nil {
		x.Error(err)
	}
	return untilCancelled(ctx)
}

// each of these handlers ends its job as cancelled, without a fallback and without a log record.
func TestFlowCancelledIsNoStepFailure(t *testing.T) {
	for name, end := range map[string]func(context.Context, *fitz.QueueMessage, error) error{
		"returned": func(_ context.Context, _ *fitz.QueueMessage, err error) error { return err },
		"wrapped":  func(_ context.Context, _ *fitz.QueueMessage, err error) error { return fmt.Errorf("pay: %w", err) },
		"quoted":   func(_ context.Context, _ *fitz.QueueMessage, err error) error { return fmt.Errorf("pay: %v", err) },
		"ignored":  func(context.Context, *fitz.QueueMessage, error) error { return nil },
		"complete": func(ctx context.Context, m *fitz.QueueMessage, _ error) error { return m.Complete(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			testFlow(t, func(x *flowTest) {
				x.client = connect(x, x.broker, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
					if e.Err != nil && e.Name != fitz.EventConnectionLost {
						x.Errorf("%s: %v", e.Name, e.Err)
					}
				}}))
				r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
					return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
						err := flow.Step(ctx, "pay", x.cancelJob, nil)
						if _, failed := errors.AsType[*fitz.StepFailed](err); failed {
							return flow.Step(ctx, "fallback", x.effect("fallback", nil), nil)
						}
						x.note(err)
						return end(ctx, m, err)
					})
				})
				x.want(r, "cancelled 0", "", `step "pay" `+sdk.MessageFlowCancelled)
			})
		})
	}
}

//
func TestCleanUpWhoseErrorIsJoinedWithTheCancelIsRetried(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		outcomes := []error{errDeclined, errDeclined, nil}
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			paid := flow.Step(ctx, "pay", x.cancelJob, nil)
			return errors.Join(paid, flow.Step(ctx, "close", func(context.Context) (err error) {
				err, outcomes = outcomes[0], outcomes[1:]
				x.note(err)
				return err
			}, nil))
		})
		x.want(r, "cancelled 1", "", "declined", "declined", "<nil>")
	})
}

// the function ignores its context, and every run learns that.
func TestCancelledFunctionThatStillRunsIsReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			err := flow.Step(ctx, "pay", func(context.Context) error { return x.cancelJob(x.Context()) }, nil)
			cancelled, _ := errors.AsType[*fitz.FlowCancelled](err)
			x.note(cancelled.Step, cancelled.StillRunning)
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "cancelled 0", "", "pay true", "pay true")
	})
}

// the wait is no part of the clean-up, although it holds back until the step has been cancelled.
func TestWaitBesideACancelledStepIsCancelled(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			var paid error
			var paying sync.WaitGroup
			paying.Go(func() {
				paid = flow.Step(ctx, "pay", func(ctx context.Context) error {
					pass(time.Second) // the wait begins
					return x.cancelJob(ctx)
				}, nil)
			})
			pass(time.Millisecond) // the step begins
			_, waited := flow.Wait(ctx, "approval", 0)
			paying.Wait()
			slept := flow.Sleep(ctx, "nap", time.Hour)
			return errors.Join(paid, waited, slept, flow.Step(ctx, "close", x.effect("close", nil), nil))
		})
		x.want(r, "cancelled 0", "", "close")
	})
}

// hexNumbers writes numbers as no JSON would.
type hexNumbers struct{}

func (hexNumbers) Encode(n int64) ([]byte, error) { return fmt.Appendf(nil, "%x", n), nil }
func (hexNumbers) Decode(body []byte) (int64, error) {
	return strconv.ParseInt("0"+string(body), 16, 64)
}

//
func TestRestartUsesTheCodecOfItsHandle(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		count := func(ctx context.Context, n int64, m *fitz.QueueMessage) error {
			x.note(n, string(m.Body))
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				if n == 0 {
					return flow.Restart(ctx, n+255)
				}
				return flow.Restart(ctx, "next")
			})
		}
		must(x.T, ignore(typed.NewQueue[int64](x.client, jobs).WithCodec(hexNumbers{}).Consume(x.Context(), count, nil)))
		x.want(fitztest.RunFlow(x, x.client, jobs, x.id, nil), "dead 1", "have the type int64, not string", "0", "255 ff")
	})
}

//
func TestRestartWithoutAHandleKeepsBytesAndStrings(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		bodies := []any{[]byte("bytes"), "text", []string{"json"}}
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			x.note(string(m.Body))
			if len(bodies) == 0 {
				return nil
			}
			body := bodies[0]
			bodies = bodies[1:]
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error { return flow.Restart(ctx, body) })
		})
		x.want(r, "completed 0", "", "", "bytes", "text", `["json"]`)
	})
}

//
func TestClockAndRestartNeedTheCapability(t *testing.T) {
	for name, call := range map[string]func(context.Context, *fitz.Flow) error{
		"now":     func(ctx context.Context, flow *fitz.Flow) error { return ignore(flow.Now(ctx)) },
		"until":   func(ctx context.Context, flow *fitz.Flow) error { return flow.SleepUntil(ctx, "nap", time.Now()) },
		"restart": func(ctx context.Context, flow *fitz.Flow) error { return flow.Restart(ctx, "next") },
	} {
		t.Run(name, func(t *testing.T) {
			testFlow(t, func(x *flowTest) {
				x.hideJournals()
				x.client = connect(x, x.broker, discardLog)
				r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
					paid := flow.Step(ctx, "pay", x.effect("pay", nil), &fitz.StepOptions{Shield: true})
					return errors.Join(paid, call(ctx, flow))
				})
				x.want(r, "dead 2", "lacks the capability flow_journal", "pay")
			})
		})
	}
}

// a broker without journals has no graceful cancel, so the view needs no capability.
func TestShieldedFlowWorksWithoutTheCapability(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.hideJournals()
		x.client = connect(x, x.broker, discardLog)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			safe := flow.Shielded()
			return errors.Join(safe.Sleep(ctx, "nap", time.Hour), safe.Step(ctx, "close", x.effect("close", nil), nil))
		})
		x.want(r, "completed 0", "", "close")
	})
}

// hideJournals lets later sessions take the broker for one without the capability flow_journal.
func (x *flowTest) hideJournals() {
	hellos := fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeServerHello}
	x.broker.Network().Edit(hellos, func(value []byte) []byte {
		var hello wire.ServerHello
		_ = hello.DecodeValue(value)
		hello.SetCapabilities(hello.AllCapabilities() &^ wire.CapFlowJournal)
		value, _ = hello.AppendValue(nil)
		return value
	})
}

// earlyStays lets a run stay that has replayed one step.
var earlyStays = fitztest.WithLimits(func(l *bounds.Limits) { l.QueueStayStepsMin = 1 })

// staying starts a worker whose second run may stay through the waits of body.
func (x *flowTest) staying(o *fitz.ConsumeOptions, body func(context.Context, *fitz.Flow) error) *fitz.QueueConsumer {
	return consume(x.T, x.client, o, func(ctx context.Context, m *fitz.QueueMessage) error {
		x.note("run")
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			if err := flow.Sleep(ctx, "leave", time.Millisecond); err != nil {
				return err
			}
			return body(ctx, flow)
		})
	})
}

// the loop lasts ten times as long as the worker's timeout.
func TestStayStartsTheWorkersTimeoutAgain(t *testing.T) {
	testFlowWith(t, earlyStays, func(x *flowTest) {
		x.staying(&fitz.ConsumeOptions{Timeout: time.Second}, func(ctx context.Context, flow *fitz.Flow) (err error) {
			for round := 0; round < 50 && err == nil; round++ {
				err = flow.Sleep(ctx, "nap", 200*time.Millisecond)
			}
			return err
		})
		x.want(fitztest.RunFlow(x, x.client, jobs, x.id, nil), "completed 0", "", "run", "run")
	})
}

//
func TestDrainEndsAStayAtOnce(t *testing.T) {
	testFlowWith(t, earlyStays, func(x *flowTest) {
		worker := x.staying(nil, func(ctx context.Context, flow *fitz.Flow) error {
			defer x.note("left")
			return ignore(flow.Wait(ctx, "approval", 0))
		})
		fitztest.RunFlow(x, x.client, jobs, x.id, &fitztest.FlowOptions{Until: "approval"})
		x.want(x.record(), "blocked 0", "", "run", "run")
		began := time.Now()
		drain(x.T, worker)
		x.want(x.record(), "blocked 0", "", "run", "run", "left")
		if took := time.Since(began); took > 0 {
			x.Errorf("the drain took %v", took)
		}
	})
}

// the clean-up does not wait for the stay's end.
func TestGracefulCancelReachesAStay(t *testing.T) {
	testFlowWith(t, earlyStays, func(x *flowTest) {
		closed := make(chan time.Time, 1)
		x.staying(nil, func(ctx context.Context, flow *fitz.Flow) error {
			return errors.Join(ignore(flow.Wait(ctx, "approval", 0)), flow.Step(ctx, "close", func(context.Context) error {
				closed <- time.Now()
				return nil
			}, nil))
		})
		fitztest.RunFlow(x, x.client, jobs, x.id, &fitztest.FlowOptions{Until: "approval"})
		began := time.Now()
		must(x.T, x.client.Queue().Cancel(x.Context(), jobs, x.id, &fitz.QueueCancelOptions{Graceful: true}))
		r := fitztest.RunFlow(x, x.client, jobs, x.id, nil)
		if took := (<-closed).Sub(began); r.State != fitz.QueueJobStateCancelled || took > 0 {
			x.Errorf("the job is %s, and its clean-up began after %v", r.State, took)
		}
	})
}

// stopWorker pauses the queue, and calls stop. A released job could otherwise return before the drain has begun.
func (x *flowTest) stopWorker(stop context.CancelFunc) {
	if err := x.client.Queue().Pause(x.Context(), jobs, nil); err != nil {
		x.Error(err)
	}
	stop()
}

// one step is between two tries, and the other still runs. The client's clock stands still, so no backoff ends.
func TestStoppingWorkerHandsOverBetweenTries(t *testing.T) {
	x := &flowTest{T: t, broker: fitztest.Start(t)}
	x.client = connect(t, x.broker, fitz.WithClock(fitztest.NewClock()))
	x.id = sendJob(t, x.client.Queue(), nil)
	running, stop := context.WithCancel(t.Context())
	shipping, handedOver := make(chan struct{}), make(chan struct{})
	consume(t, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			go func() {
				defer close(handedOver)
				<-shipping
				x.note(fitz.CodeOf(flow.Step(ctx, "pay", func(context.Context) error {
					x.note("pay")
					x.stopWorker(stop)
					return errDeclined
				}, nil)))
			}()
			return flow.Step(ctx, "ship", func(ctx context.Context) error {
				close(shipping)
				<-handedOver
				return ctx.Err()
			}, nil)
		})
	})
	must(t, x.client.RunUntilSignal(running))
	x.client = connect(t, x.broker)
	x.want(x.record(), "ready 0", "", "pay", "job.suspended")
	for step, err := range x.client.Queue().Steps(t.Context(), jobs, x.id, nil) {
		x.note(step.Name, step.State, err)
	}
	x.want(x.record(), "ready 0", "", "pay", "job.suspended", "ship done <nil>")
}

// as with errgroup.WithContext, the error of one branch cancels the context of the other.
func TestHandOverLetsTheStepOfAnotherBranchFinish(t *testing.T) {
	x := &flowTest{T: t, broker: fitztest.Start(t)}
	x.client = connect(t, x.broker, fitz.WithClock(fitztest.NewClock()))
	x.id = sendJob(t, x.client.Queue(), nil)
	running, stop := context.WithCancel(t.Context())
	consume(t, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			group, cancel := context.WithCancel(ctx)
			shipping, cancelled := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(cancelled)
				defer cancel()
				<-shipping
				x.note(fitz.CodeOf(flow.Step(group, "pay", func(context.Context) error {
					x.stopWorker(stop)
					return errDeclined
				}, nil)))
			}()
			return flow.Step(group, "ship", func(ctx context.Context) error {
				close(shipping)
				<-cancelled
				return ctx.Err()
			}, nil)
		})
	})
	must(t, x.client.RunUntilSignal(running))
	x.client = connect(t, x.broker)
	for step, err := range x.client.Queue().Steps(t.Context(), jobs, x.id, nil) {
		x.note(step.Name, step.State, err)
	}
	x.want(x.record(), "ready 0", "", "job.suspended", "ship done <nil>")
}

// besideAGroupsStep runs a step, and a second later a call whose return cancels the step's context, as in an errgroup.
func besideAGroupsStep(ctx context.Context, flow *fitz.Flow, step, call func(context.Context) error) error {
	group, cancel := context.WithCancel(ctx)
	shipped := inBackground(func() error { return flow.Step(group, "ship", step, nil) })
	pass(time.Second)
	err := call(group)
	cancel()
	return errors.Join(err, <-shipped)
}

//
func TestEndOfTheScopeLetsTheStepOfAnotherBranchFinish(t *testing.T) {
	for name, end := range map[string]func(context.Context, *fitz.Flow) error{
		"suspension": func(ctx context.Context, flow *fitz.Flow) error { return flow.Sleep(ctx, "nap", time.Hour) },
		"restart":    func(ctx context.Context, flow *fitz.Flow) error { return flow.Restart(ctx, "next") },
		"failed send": func(ctx context.Context, flow *fitz.Flow) error {
			return flow.Send(ctx, "pack", func(context.Context, *fitz.QueueParent) error { return errDeclined })
		},
	} {
		t.Run(name, func(t *testing.T) {
			testFlow(t, func(x *flowTest) {
				ship := func(ctx context.Context) error {
					pass(4 * time.Second)
					x.note("ship", ctx.Err())
					return ctx.Err()
				}
				runs := 0
				r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
					runs++
					if runs > 1 {
						return nil
					}
					return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
						return besideAGroupsStep(ctx, flow, ship, func(ctx context.Context) error { return end(ctx, flow) })
					})
				})
				if r.State != fitz.QueueJobStateCompleted || !slices.Equal(x.seen, []string{"ship <nil>"}) {
					x.Errorf("the job is %s after %q", r.State, x.seen)
				}
			})
		})
	}
}

//
func TestStepKeepsItsDeadlineAfterTheEndOfTheScope(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			began := time.Now()
			limited, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			return besideAGroupsStep(limited, flow, func(ctx context.Context) error {
				<-ctx.Done()
				x.note(time.Since(began))
				return ctx.Err()
			}, func(ctx context.Context) error { return flow.Step(ctx, "pay", nil, nil) })
		})
		pass(time.Minute) // the job is a dead letter before its step has ended
		x.want(r, "dead 1", "needs a function", "10s")
	})
}
