package tests

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// flowTest is one job in a bubble. conformance/flows tests the rules that all SDKs share.
type flowTest struct {
	*testing.T
	broker *fitztest.Broker
	client *fitz.Client
	id     uint64

	mu   sync.Mutex
	seen []string
}

// testFlow sends a job with two attempts. Every suspension is followed by a replay.
func testFlow(t *testing.T, test func(*flowTest)) {
	testFlowWith(t, fitztest.WithLimits(func(l *bounds.Limits) { l.QueueStayStepsMin = 100000 }), test)
}

// testFlowWith is testFlow with other limits.
func testFlowWith(t *testing.T, limits fitztest.Option, test func(*flowTest)) {
	synctest.Test(t, func(t *testing.T) {
		x := &flowTest{T: t, broker: fitztest.Start(t, limits)}
		x.client = connect(t, x.broker, discardLog)
		keepRecords(t, x.client.Queue())
		x.id = sendJob(t, x.client.Queue(), &fitz.SendOptions{MaxAttempts: 2})
		test(x)
	})
}

func (x *flowTest) note(values ...any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.seen = append(x.seen, strings.TrimSpace(fmt.Sprintln(values...)))
}

// effect is a step's function that notes its call.
func (x *flowTest) effect(name string, err error) func(context.Context) error {
	return func(context.Context) error {
		x.note(name)
		return err
	}
}

// handle runs the job to its end.
func (x *flowTest) handle(handler fitz.QueueHandler) fitz.QueueJobRecord {
	consume(x.T, x.client, nil, handler)
	return fitztest.RunFlow(x, x.client, jobs, x.id, &fitztest.FlowOptions{Timeout: 5 * time.Minute})
}

func (x *flowTest) run(body func(context.Context, *fitz.Flow) error) fitz.QueueJobRecord {
	return x.handle(func(ctx context.Context, m *fitz.QueueMessage) error { return m.Flow(ctx, body) })
}

// want checks the job's state and failed attempts, a part of its last error, and the notes.
func (x *flowTest) want(r fitz.QueueJobRecord, end, reason string, seen ...string) {
	x.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	if fmt.Sprint(r.State, " ", r.Attempts) != end || !strings.Contains(r.LastError, reason) {
		x.Errorf("%s after %d attempts with %q, want %s with %q", r.State, r.Attempts, r.LastError, end, reason)
	}
	if got, want := strings.Join(x.seen, "; "), strings.Join(seen, "; "); got != want {
		x.Errorf("seen %s\nwant %s", got, want)
	}
}

var (
	errDeclined = errors.New("declined")
	once        = &fitz.StepOptions{Attempts: 1}
)

func untilCancelled(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

//
func TestSuspensionLeavesTheScopeWhateverItsCodeDoes(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			x.note(fitz.CodeOf(m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				defer x.note("deferred")
				if flow.Sleep(ctx, "nap", time.Hour) != nil {
					_ = flow.Step(context.WithoutCancel(ctx), "refund", x.effect("refund", nil), nil)
				}
				return nil
			})) == fitz.CodeJobSuspended)
			return nil
		})
		x.want(r, "completed 0", "", "deferred", "true", "deferred", "false")
	})
}

//
func TestDeadlineInPlaceOfAWaitsTimeoutIsRejected(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Hour) // limits one run
			defer cancel()
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				_, err := x.client.Queue().Signal(ctx, jobs, x.id, "paid", nil, nil)
				_, waitErr := flow.Wait(ctx, "paid", 0)
				limited, cancel := context.WithTimeout(ctx, time.Hour)
				defer cancel()
				x.note(err, waitErr, flow.Sleep(limited, "nap", 0))
				_, err = flow.Wait(limited, "approval", 0)
				return err
			})
		})
		x.want(r, "dead 1", `"approval" `+sdk.MessageFlowTimerAroundWait, "<nil> <nil> <nil>")
	})
}

// the loops run in the goroutine of the scope and in another.
func TestLoopThatIgnoresErrorsDoesNotSpin(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			if flow.Sleep(ctx, "nap", time.Hour) == nil {
				return nil
			}
			calls := 0
			spin := func() {
				defer func() { x.note(calls) }()
				for ; calls < 2*fitz.DefaultFlowSwallowedErrorsMax; calls++ {
					_ = flow.Sleep(ctx, "nap", time.Hour)
				}
			}
			var other sync.WaitGroup
			other.Go(spin)
			other.Wait()
			spin()
			x.note("the body continues")
			return nil
		})
		x.want(r, "completed 0", "", "1024", "1024")
	})
}

//
func TestStepFailedHidesItsErrorUntilItLeavesTheScope(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		original := &fs.PathError{Op: "open", Path: strings.Repeat("é", 600), Err: errDeclined}
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			err := m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				err := flow.Step(ctx, "ship", x.effect("ship", fmt.Errorf("%w", fitz.Final(original))), nil)
				failed, _ := errors.AsType[*fitz.StepFailed](err)
				x.note(errors.Is(err, errDeclined), failed.Step, failed.ErrorType, len(failed.Reason))
				return err
			})
			x.note(errors.Is(err, errDeclined))
			return fmt.Errorf("order: %v", err)
		})
		x.want(r, "dead 1", `order: step "ship" failed: fs.PathError: open é`, "ship", "false ship fs.PathError 1023", "true")
	})
}

// errors.Join keeps the stored failure, which must not make a dead letter of an order that is not refunded.
func TestRefundThatFailsAfterAStoredFailureIsRetried(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				shipErr := flow.Step(ctx, "ship", x.effect("ship", errors.New(strings.Repeat("x", 2000))), once)
				refund := x.effect("refund", nil)
				if m.Attempt == 1 {
					refund = x.effect("no refund", errDeclined)
				}
				return errors.Join(shipErr, flow.Step(ctx, "refund", refund, nil))
			})
		})
		x.want(r, "dead 2", sdk.MessageFlowStoredFailure, "ship", "no refund", "no refund", "refund")
	})
}

// another program gives the step a value while its function fails.
func TestFailureOfAStepWithAValueStartsNoCompensation(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			if flow.Step(ctx, "ship", func(context.Context) error {
				signalJob(x.T, x.client.Queue(), x.id, "ship", "")
				return errDeclined
			}, once) != nil {
				x.note(fitz.CodeOf(flow.Step(ctx, "refund", x.effect("refund", nil), nil)))
			}
			return nil
		})
		x.want(r, "completed 0", "", "handle.stale")
	})
}

//
func TestFailureIsListedAfterTheResultThatPrecededIt(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			for i, err := range []error{nil, errDeclined, errDeclined, nil} {
				_ = flow.Step(ctx, strconv.Itoa(i), func(context.Context) error { return err }, once)
			}
			for step, err := range x.client.Queue().Steps(ctx, jobs, x.id, nil) {
				x.note(step.Name, step.Failure != nil, err)
			}
			return nil
		})
		x.want(r, "completed 0", "", "0 false <nil>", "1 true <nil>", "2 true <nil>", "3 false <nil>")
	})
}

// decimal is a codec that is not JSON.
type decimal struct{}

func (decimal) Encode(n int) ([]byte, error)    { return fmt.Append(nil, "#", n), nil }
func (decimal) Decode(body []byte) (int, error) { return strconv.Atoi(string(body[1:])) }

//
func TestFlowReturnsTheDecodedStoredValue(t *testing.T) {
	type charge struct {
		ID     string `json:"id"`
		Secret string `json:"-"`
	}
	testFlow(t, func(x *flowTest) {
		q := x.client.Queue()
		_, err := typed.NewQueue[int](x.client, jobs).Signal(x.Context(), x.id, "typed", charge{ID: "b"}, nil)
		must(x.T, err)
		for name, value := range map[string]string{"text": "yes", "any": "yes", "empty": "", "none": "", "custom": "#8"} {
			signalJob(x.T, q, x.id, name, value)
		}
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			x.note(fitz.Step(ctx, flow, "struct", returning(charge{"a", "secret"}), nil))
			x.note(fitz.Step(ctx, flow, "bytes", returning([]byte{255}), nil))
			x.note(fitz.StepWith(ctx, flow, "codec", typed.Codec[int](decimal{}), returning(7), nil))
			x.note(fitz.Wait[charge](ctx, flow, "typed", 0))
			x.note(fitz.Wait[string](ctx, flow, "text", 0))
			x.note(fitz.Wait[any](ctx, flow, "any", 0))
			x.note(fitz.Wait[string](ctx, flow, "empty", 0))
			x.note(fitz.Wait[*charge](ctx, flow, "none", 0))
			x.note(fitz.FirstWith(ctx, flow, []string{"custom", "other"}, decimal{}, 0))
			for step := range q.Steps(ctx, jobs, x.id, &fitz.QueueStepsOptions{Name: "bytes"}) {
				x.note(step.Value)
			}
			return nil
		})
		x.want(r, "completed 0", "", "{a } <nil>", "[255] <nil>", "7 <nil>", "&{typed {b }} <nil>", "&{text yes} <nil>",
			"&{any yes} <nil>", "&{empty } <nil>", "&{none <nil>} <nil>", "&{custom 8} <nil>", "[255]")
	})
}

// the handler ignores the error and tries to refund.
func TestInvalidCallsMakeADeadLetter(t *testing.T) {
	storing := func(value any) func(context.Context, *fitz.Flow) {
		return func(ctx context.Context, flow *fitz.Flow) { _, _ = fitz.Step(ctx, flow, "a", returning(value), nil) }
	}
	for reason, call := range map[string]func(context.Context, *fitz.Flow){
		"cannot be stored: is not a finite number": storing(math.NaN()),
		"declare the function's value as []byte":   storing([]byte("x")),
		`step "a" holds at most 16777216 bytes`:    storing(strings.Repeat("x", bounds.QueueValueBytesMax)),

		`step "a" needs a function`: func(ctx context.Context, flow *fitz.Flow) { _ = flow.Step(ctx, "a", nil, nil) },
		"flow: first needs":         func(ctx context.Context, flow *fitz.Flow) { _, _ = flow.First(ctx, nil, 0) },
		`step "a" waits at most`:    func(ctx context.Context, flow *fitz.Flow) { _ = flow.Sleep(ctx, "a", math.MaxInt64) },

		sdk.MessageFlowInsideStep: func(ctx context.Context, flow *fitz.Flow) { // with the outer context
			_ = flow.Step(ctx, "a", func(context.Context) error { return flow.Sleep(ctx, "b", 0) }, nil)
		},
		sdk.MessageFlowRunningTwice: func(ctx context.Context, flow *fitz.Flow) {
			go func() { _ = flow.Step(ctx, "a", untilCancelled, nil) }()
			pass(time.Second)
			_ = flow.Step(ctx, "a", untilCancelled, nil)
		},
		sdk.MessageFlowDuringWait: func(ctx context.Context, flow *fitz.Flow) {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			_ = flow.Sleep(ctx, "a", time.Hour)
		},
	} {
		testFlow(t, func(x *flowTest) {
			x.want(x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
				_ = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
					call(ctx, flow)
					return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
				})
				return nil
			}), "dead 1", reason)
		})
	}
}

//
func TestReturnAfterACancelledWaitMakesADeadLetter(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.want(x.run(func(ctx context.Context, flow *fitz.Flow) error {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			_ = flow.Sleep(ctx, "nap", time.Hour)
			return nil
		}), "dead 1", sdk.MessageFlowUnfinishedWait)
	})
}

//
func TestStepsThatOutliveTheBodyAreReportedUnlessTheySucceedOrAreCancelled(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.client = connect(x.T, x.broker, fitz.WithHooks(fitz.Hooks{Event: func(event fitz.Event) {
			if event.Name == sdk.EventQueueHandlerFailed {
				x.note(event.Err)
			}
		}}))
		slow := func(d time.Duration, err error) func(context.Context) error {
			return func(context.Context) error {
				pass(d)
				return err
			}
		}
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			loser, cancel := context.WithCancel(ctx)
			defer cancel()
			go func() { _ = flow.Step(loser, "cancelled", slow(time.Second, errors.New("ignored")), nil) }()
			go func() { _ = flow.Step(ctx, "last try", slow(2*time.Second, errors.New("down")), once) }()
			go func() { _ = flow.Step(ctx, "first try", slow(3*time.Second, errors.New("down")), nil) }()
			go func() {
				_ = flow.Step(ctx, "slow", slow(4*time.Second, nil), nil)
				_ = flow.Step(ctx, "next", x.effect("next", nil), nil)
			}()
			return flow.Step(ctx, "winner", slow(time.Second/2, nil), nil)
		})
		synctest.Wait()
		x.want(r, "completed 0", "", `step "last try" failed: down`, `step "first try" failed: down`,
			`step "next" has not run, because the flow's function returned without waiting for it`)
	})
}

//
func TestUndecodableValueAndPanicFailTheAttempt(t *testing.T) {
	for reason, call := range map[string]func(context.Context, *fitz.Flow){
		`payload.invalid: step "count": expected int`: func(ctx context.Context, flow *fitz.Flow) {
			_, _ = fitz.Wait[int](ctx, flow, "count", 0)
		},
		"crashed: in the step": func(ctx context.Context, flow *fitz.Flow) {
			_ = flow.Step(ctx, "ship", func(context.Context) error { panic("in the step") }, nil)
		},
		"crashed: in the body": func(context.Context, *fitz.Flow) { panic("in the body") },
	} {
		testFlow(t, func(x *flowTest) {
			signalJob(x.T, x.client.Queue(), x.id, "count", `"three"`)
			x.want(x.run(func(ctx context.Context, flow *fitz.Flow) error {
				call(ctx, flow)
				return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
			}), "dead 2", reason)
		})
	}
}

//
func TestValueWithinTheGraceOfATimeoutCounts(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			x.note(fitz.Step(ctx, flow, "ship", func(ctx context.Context) (string, error) {
				<-ctx.Done()
				pass(fitz.DefaultQueueTimeoutGrace - time.Second)
				return "late", nil
			}, &fitz.StepOptions{Timeout: time.Second}))
			return nil
		})
		x.want(r, "completed 0", "", "late <nil>")
	})
}

// neither the error nor the value of such a function counts.
func TestFunctionThatPausesItsJobEndsTheScope(t *testing.T) {
	for _, result := range []error{errDeclined, nil} {
		testFlow(t, func(x *flowTest) {
			paused := false
			r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
				return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
					err := flow.Step(ctx, "ship", func(ctx context.Context) error {
						x.note("ship")
						if paused {
							return nil
						}
						paused = true
						return errors.Join(result, m.Pause(ctx, time.Minute, nil))
					}, nil)
					x.note(errors.Is(err, fitz.ErrHandleStale))
					return err
				})
			})
			x.want(r, "completed 0", "", "ship", "true", "ship", "false")
		})
	}
}

//
func TestScopeThatCompletesItsJobReturnsNil(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.handle(func(ctx context.Context, m *fitz.QueueMessage) error {
			x.note(m.Flow(ctx, func(ctx context.Context, _ *fitz.Flow) error { return m.Complete(ctx) }))
			return nil
		})
		synctest.Wait()
		x.want(r, "completed 0", "", "<nil>")
	})
}

// a request is lost once, and the handler refunds after any error.
func TestOutageStartsNoCompensationAndUsesNoAttempt(t *testing.T) {
	for _, lost := range []fitztest.Filter{
		{Direction: fitztest.ToBroker, Type: wire.TypeQueueSteps, Count: 1},
		{Direction: fitztest.ToBroker, Type: wire.TypeQueueSetStep, Count: 1},
		{Direction: fitztest.ToBroker, Type: wire.TypeQueueFailStep, Count: 1},
		{Direction: fitztest.ToBroker, Type: wire.TypeQueueAwaitStep, Count: 1},
	} {
		testFlow(t, func(x *flowTest) {
			fault := x.broker.Network().Drop(lost)
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				shipErr := flow.Step(ctx, "ship", x.effect("ship", nil), nil)
				_ = flow.Step(ctx, "mail", func(context.Context) error { return errDeclined }, once)
				if errors.Join(shipErr, flow.Sleep(ctx, "nap", time.Hour)) != nil {
					return flow.Step(context.WithoutCancel(ctx), "refund", x.effect("refund", nil), nil)
				}
				return nil
			})
			must(x.T, fault.Await(x.Context(), 1))
			x.want(r, "completed 0", "", "ship")
		})
	}
}

// the slow step finishes before a wait and before the end of the scope. The one that hangs is cancelled.
func TestRunningStepsFinishFirst(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			start := func(name string, run func(context.Context) error) {
				go func() { _ = flow.Step(ctx, name, run, nil) }()
				pass(time.Second)
			}
			slow := func(ctx context.Context) error {
				pass(10 * time.Second)
				x.note("slow", ctx.Err())
				return nil
			}
			start("before the wait", slow)
			if err := flow.Sleep(ctx, "nap", time.Hour); err != nil {
				return err
			}
			start("before the end", slow)
			start("hangs", func(ctx context.Context) error {
				x.note(untilCancelled(ctx))
				return nil
			})
			return nil
		})
		synctest.Wait()
		x.want(r, "completed 0", "", "slow <nil>", "slow <nil>", "context canceled")
	})
}

// as with an errgroup, the failure cancels the wait, which would have hidden it for a week.
func TestFailureBesideAWaitLeavesTheScope(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.want(x.run(func(ctx context.Context, flow *fitz.Flow) error {
			ctx, cancel := context.WithCancelCause(ctx)
			go func() {
				cancel(flow.Step(ctx, "mail", func(context.Context) error {
					pass(2 * time.Second)
					x.note("mail")
					return errDeclined
				}, once))
			}()
			pass(time.Second)
			_, _ = flow.Wait(ctx, "approval", 7*24*time.Hour)
			return context.Cause(ctx)
		}), "dead 1", `step "mail" failed: declined`, "mail")
	})
}

// noteEvents notes the errors of the worker's events of one name.
func (x *flowTest) noteEvents(name string) {
	x.client = connect(x.T, x.broker, discardLog, fitz.WithHooks(fitz.Hooks{Event: func(event fitz.Event) {
		if event.Name == name {
			x.note(event.Err)
		}
	}}))
}

// slowEffect is effect after some time.
func (x *flowTest) slowEffect(d time.Duration, name string, err error) func(context.Context) error {
	return func(ctx context.Context) error {
		pass(d)
		return x.effect(name, err)(ctx)
	}
}

// inBackground makes a call in another goroutine, and returns when every goroutine is blocked.
func inBackground(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	synctest.Wait()
	return result
}

// the body acts on the first failure, while the charge has tries left.
func TestUndoWaitsForRunningStepsAndStoresTheirFailures(t *testing.T) {
	for _, kind := range []string{"step", "send"} {
		testFlow(t, func(x *flowTest) {
			q := x.client.Queue()
			r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
				charged := inBackground(func() error {
					return flow.Step(ctx, "charge", x.slowEffect(10*time.Second, "charge", errDeclined), nil)
				})
				_ = flow.Step(ctx, "reserve", x.effect("reserve", errDeclined), once)
				refund := func(ctx context.Context) error {
					x.note("refund", len(charged))
					for step := range q.Steps(ctx, jobs, x.id, nil) {
						x.note(step.Name, step.Failure != nil)
					}
					return nil
				}
				if kind == "step" {
					return flow.Step(ctx, "refund", refund, nil)
				}
				return flow.Send(ctx, "refund", func(ctx context.Context, parent *fitz.QueueParent) error {
					_ = refund(ctx)
					_, err := q.Send(ctx, jobs, nil, &fitz.SendOptions{Parent: parent, Delay: time.Hour})
					return err
				})
			})
			x.want(r, "completed 0", "", "reserve", "charge", "charge", "refund 1", "reserve true", "charge true")
		})
	}
}

// the first run stores the failure before its sleep, and only the second run charges.
func TestUndoAfterAStoredFailureWaitsForRunningSteps(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		runs := 0
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			runs++
			if runs == 2 {
				flow.Removed("nap")
				inBackground(func() error {
					return flow.Step(ctx, "charge", x.slowEffect(time.Minute, "charge", nil), nil)
				})
			}
			_ = flow.Step(ctx, "reserve", x.effect("reserve", errDeclined), once)
			if runs == 1 {
				return flow.Sleep(ctx, "nap", time.Hour)
			}
			return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
		})
		x.want(r, "completed 0", "", "reserve", "charge", "refund")
	})
}

// the refund does not wait for the mail, which has begun after the failure.
func TestUndoDoesNotWaitForLaterSteps(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			_ = flow.Step(ctx, "reserve", x.effect("reserve", errDeclined), once)
			mailed := inBackground(func() error {
				return flow.Step(ctx, "mail", x.slowEffect(time.Second, "mail", nil), nil)
			})
			return errors.Join(flow.Step(ctx, "refund", x.effect("refund", nil), nil), <-mailed)
		})
		x.want(r, "completed 0", "", "reserve", "refund", "mail")
	})
}

//
func TestUndoContinuesWithoutAnOverdueStep(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueStepOverdue)
		r := x.runForAnHour(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error { return flow.Step(ctx, "charge", untilCancelled, nil) })
			abandonStep(ctx, flow, "reserve")
			began := time.Now()
			_ = flow.Step(ctx, "refund", x.effect("refund", nil), nil)
			_ = flow.Step(ctx, "mail", x.effect("mail", nil), nil)
			x.note(time.Since(began).Truncate(time.Minute))
			return nil
		})
		overdue := fmt.Sprintf("a step of job %d has outlasted queue_wait_join_max", x.id)
		x.want(r, "completed 0", "", overdue, "refund", "mail", "1h0m0s")
	})
}

// the send's function does not begin, and leaves no entry that the next run would miss.
func TestUndoThatIsCancelledWhileItWaitsDoesNotBegin(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		runs := 0
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			inBackground(func() error {
				return flow.Step(ctx, "charge", x.slowEffect(10*time.Second, "charge", nil), nil)
			})
			runs++
			if runs > 1 {
				return flow.Step(ctx, "reserve", x.effect("reserve", nil), nil)
			}
			abandonStep(ctx, flow, "reserve")
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return flow.Send(ctx, "refund", func(context.Context, *fitz.QueueParent) error {
				x.note("refund")
				return nil
			})
		})
		x.want(r, "completed 1", "", "charge", "reserve")
	})
}

func TestWaitInAnotherGoroutineIsReportedOnce(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			for _, nap := range []string{"first", "second"} {
				select {
				case err := <-inBackground(func() error { return flow.Sleep(ctx, nap, time.Hour) }):
					if err != nil {
						return err
					}
				case <-time.After(time.Minute):
					x.note("timer")
				}
			}
			return nil
		})
		synctest.Wait()
		x.want(r, "completed 0", "", fmt.Sprintf(`job %d: step "first" %s`, x.id, sdk.MessageFlowWaitInThread))
	})
}

func TestDeadlineAroundAWaitWithATimeoutIsReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		synctest.Wait()
		x.want(r, "completed 0", "", fmt.Sprintf(`job %d: step "nap" %s`, x.id, sdk.MessageFlowBackgroundWait))
	})
}

func TestCallOfAGoroutineAfterTheBodysWaitIsReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			err := flow.Sleep(ctx, "nap", time.Hour)
			if err != nil {
				<-inBackground(func() error { return flow.Step(ctx, "remind", x.effect("remind", nil), nil) })
			}
			return err
		})
		synctest.Wait()
		x.want(r, "completed 0", "", fmt.Sprintf(`job %d: step "remind" %s`, x.id, sdk.MessageFlowAfterSuspension))
	})
}

func TestCallThatIsRejectedTooLateToPreventASuspensionIsReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		reply := fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueAwaitStep, Count: 1}
		held, runs := x.broker.Network().Hold(reply), 0
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			if runs++; runs == 1 {
				go func() {
					defer held.Remove()
					_ = held.Await(ctx, 1)
					_ = flow.Step(ctx, "remind", x.effect("remind", nil), nil)
				}()
			}
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		synctest.Wait()
		x.want(r, "completed 0", "", fmt.Sprintf(`queue.process %q: config.invalid: step "remind" %s`, jobs, sdk.MessageFlowDuringWait))
	})
}

func TestLateCallAfterTheBodysOwnWaitIsNotReported(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.noteEvents(sdk.EventQueueHandlerFailed)
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			if flow.Sleep(ctx, "nap", time.Hour) == nil {
				return nil
			}
			pass(time.Second)
			return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
		})
		synctest.Wait()
		x.want(r, "completed 0", "")
	})
}

//
func TestValueThatIsNotUTF8EndsTheScope(t *testing.T) {
	for _, value := range []string{"caf\xe9", "\"caf\xe9\""} {
		for _, wait := range []func(context.Context, *fitz.Flow){
			func(ctx context.Context, flow *fitz.Flow) { _, _ = fitz.Wait[string](ctx, flow, "name", 0) },
			func(ctx context.Context, flow *fitz.Flow) { _, _ = fitz.Wait[any](ctx, flow, "name", 0) },
		} {
			testFlow(t, func(x *flowTest) {
				signalJob(x.T, x.client.Queue(), x.id, "name", value)
				x.want(x.run(func(ctx context.Context, flow *fitz.Flow) error {
					wait(ctx, flow)
					return nil
				}), "dead 2", `payload.invalid: step "name": the body is not UTF-8`)
			})
		}
	}
}

func TestFlowNeedsAHandler(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		wantCode(x, receiveJob(x.T, x.client.Queue()).Flow(x.Context(), nil), fitz.ErrConfigInvalid)
		wantCode(x, new(fitz.QueueMessage).Flow(x.Context(), nil), fitz.ErrHandleStale)
	})
}
