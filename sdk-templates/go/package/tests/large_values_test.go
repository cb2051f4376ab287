package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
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

var largeValue = randomBytes(20_000)

// rejectReplies replaces the next count replies of a type with an error, or all if count is 0.
func rejectReplies(b *fitztest.Broker, typ wire.MessageType, count int, code wire.Code) *fitztest.Rule {
	return b.Network().Edit(fitztest.Filter{Direction: fitztest.ToClient, Type: typ, Count: count}, func([]byte) []byte {
		return wire.AppendCoded(nil, code, "rejected by the test")
	})
}

// spoilFile makes the next count requests of a type name a file that the broker does not know.
func spoilFile(b *fitztest.Broker, typ wire.MessageType, count int) {
	created := make(chan [16]byte, 16)
	b.Network().Edit(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeAttachmentCreate, Count: count},
		func(value []byte) []byte {
			var reply wire.AttachmentCreateReply
			_ = reply.DecodeValue(value) // after an error nothing is spoilt, which the test notices
			created <- reply.ID
			return value
		})
	b.Network().Edit(fitztest.Filter{Direction: fitztest.ToBroker, Type: typ, Count: count}, func(value []byte) []byte {
		id := <-created
		return bytes.Replace(value, id[:], bytes.Repeat([]byte{7}, len(id)), 1)
	})
}

func (x *flowTest) wantRequests(typ wire.MessageType, want int) {
	x.Helper()
	if got := x.broker.Network().Passed(fitztest.ToBroker, typ); got != want {
		x.Errorf("%d requests of the type %v, want %d", got, typ, want)
	}
}

// producing is a step's function that notes its call.
func (x *flowTest) producing(value []byte) func(context.Context) ([]byte, error) {
	return func(context.Context) ([]byte, error) {
		x.note("ran")
		return value, nil
	}
}

// noteValue notes whether a call has returned the value, or else its error's code. It returns the error.
func (x *flowTest) noteValue(want, got []byte, err error) error {
	if err != nil {
		x.note(fitz.CodeOf(err))
	} else {
		x.note(bytes.Equal(got, want))
	}
	return err
}

// testCheckpoint gives the test a handler whose step has this value. It tries to refund if the value is not fetched.
func testCheckpoint(t *testing.T, value []byte, test func(*flowTest, fitz.QueueHandler)) {
	testFlow(t, func(x *flowTest) {
		test(x, inFlow(func(ctx context.Context, flow *fitz.Flow, _ *fitz.QueueMessage) error {
			got, err := fitz.Step(ctx, flow, "draft", x.producing(value), nil)
			if x.noteValue(value, got, err) != nil {
				return flow.Step(ctx, "refund", x.effect("refund", nil), nil)
			}
			return flow.Sleep(ctx, "nap", time.Hour)
		}))
	})
}

// the client's body_max does not apply.
func TestLargeStepRunsOnceAndIsReplayed(t *testing.T) {
	for _, value := range [][]byte{largeValue, randomBytes(5 << 20)} {
		testCheckpoint(t, value, func(x *flowTest, handler fitz.QueueHandler) {
			consume(x.T, connect(x.T, x.broker, fitz.WithLimits(fitz.Limits{BodyMax: 1 << 20})), nil, handler)
			synctest.Wait()
			x.wantRequests(wire.TypeAttachmentRead, 0) // its own upload
			x.want(fitztest.RunFlow(x, x.client, jobs, x.id, nil), "completed 0", "", "ran", "true", "true")
			x.wantRequests(wire.TypeAttachmentCreate, 1)
		})
	}
}

// in the replay, the small step waits for the fetch of the large one.
func TestConcurrentLargeAndSmallStepsKeepTheirValuesAndOrder(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			stored := make(chan struct{})
			var got []byte
			var largeErr error
			go func() {
				defer close(stored)
				got, largeErr = fitz.Step(ctx, flow, "large", returning(largeValue), nil)
			}()
			small, err := fitz.Step(ctx, flow, "small", func(context.Context) (int, error) { <-stored; return 7, nil }, nil)
			<-stored
			x.note(small, bytes.Equal(got, largeValue), errors.Join(err, largeErr))
			for step := range x.client.Queue().Steps(ctx, jobs, x.id, nil) {
				x.note(step.Name, len(step.Value))
			}
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "7 true <nil>", "large 20000", "small 1", "7 true <nil>", "large 20000", "small 1", "nap 0")
	})
}

// in the replay, the loser waits for the journal while the winner's fetch outlasts the patience.
func TestSlowFetchIsNoDivergence(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		replay := false
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			racing, cancel := context.WithCancel(ctx)
			defer cancel()
			lost := inBackground(func() error { return flow.Step(racing, "loser", untilCancelled, nil) })
			if replay {
				reads := fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeAttachmentRead}
				held := x.broker.Network().Hold(reads)
				time.AfterFunc(sdk.DefaultFlowPatience+time.Second, held.Remove)
			}
			got, err := fitz.Step(ctx, flow, "winner", returning(largeValue), nil)
			if x.noteValue(largeValue, got, err) != nil {
				return err
			}
			cancel()
			<-lost
			replay = true
			return flow.Sleep(ctx, "nap", time.Hour)
		})
		x.want(r, "completed 0", "", "true", "true")
	})
}

//
func TestLargeValueIsFetchedOnlyWhenItIsReached(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		q := x.client.Queue()
		for _, name := range []string{"a", "b"} {
			signalJob(x.T, q, x.id, name, string(largeValue))
		}
		for step, err := range q.Steps(x.Context(), jobs, x.id, nil) {
			must(x.T, x.noteValue(largeValue, step.Value, err))
			break
		}
		x.wantRequests(wire.TypeAttachmentRead, 1)
		consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				got, err := fitz.Step(ctx, flow, "b", x.producing(nil), nil)
				return x.noteValue(largeValue, got, err)
			})
		})
		synctest.Wait()
		x.wantRequests(wire.TypeAttachmentRead, 2)
		x.want(recordOf(x.T, q, x.id), "completed 0", "", "true", "true")
	})
}

// the wait gets its signal from AWAIT_STEP or from the listing, and again after the sleep.
func TestLargeSignalReachesEveryRun(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
				if m.Attempt == 1 && len(x.seen) == 0 { // after the listing
					_, err := x.client.Queue().Signal(ctx, jobs, x.id, "review", largeValue, nil)
					x.note(err)
				}
				signal, err := fitz.First[[]byte](ctx, flow, []string{"review", "other"}, 0)
				if err != nil {
					return err
				}
				x.note(bytes.Equal(signal.Value, largeValue))
				return flow.Sleep(ctx, "nap", time.Hour)
			})
		})
		x.want(fitztest.RunFlow(x, x.client, jobs, x.id, nil), "completed 0", "", "<nil>", "true", "true")
	})
}

//
func TestSignalIsUploadedAgainALimitedNumberOfTimes(t *testing.T) {
	for spoilt, want := range map[int]fitz.Code{1: "", fitz.DefaultRetryAttempts: fitz.CodeAttachmentNotFound} {
		testFlow(t, func(x *flowTest) {
			spoilFile(x.broker, wire.TypeQueueSignal, spoilt)
			if _, err := x.client.Queue().Signal(x.Context(), jobs, x.id, "review", largeValue, nil); fitz.CodeOf(err) != want {
				x.Errorf("%v, want %q", err, want)
			}
			x.wantRequests(wire.TypeAttachmentCreate, min(spoilt+1, fitz.DefaultRetryAttempts))
		})
	}
}

//
func TestInvalidSignalUploadsNothing(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		for want, signal := range map[string]struct {
			name  string
			value []byte
		}{
			"queue_value_bytes_max":     {"review", make([]byte, bounds.QueueValueBytesMax+1)},
			"queue_step_name_bytes_max": {strings.Repeat("n", 200), largeValue},
		} {
			_, err := x.client.Queue().Signal(x.Context(), jobs, x.id, signal.name, signal.value, nil)
			if !errors.Is(err, fitz.ErrConfigInvalid) || !strings.Contains(err.Error(), want) {
				x.Errorf("%v, want %s", err, want)
			}
		}
		x.wantRequests(wire.TypeAttachmentCreate, 0)
	})
}

// the first fetch fails. A plain handler reads the results with the message, and ignores that error.
func TestResultsReturnsALargeResult(t *testing.T) {
	for _, plain := range []bool{false, true} {
		testFlow(t, func(x *flowTest) {
			q := x.client.Queue()
			_, err := q.Consume(x.Context(), childJobs, func(_ context.Context, m *fitz.QueueMessage) error {
				return m.SetResult(largeValue)
			}, nil)
			must(x.T, err)
			rejectReplies(x.broker, wire.TypeAttachmentRead, 1, wire.CodeAttachmentBackendError)
			send := func(ctx context.Context, parent *fitz.QueueParent) error {
				_, err := q.Send(ctx, childJobs, nil, &fitz.SendOptions{Parent: parent})
				return err
			}
			consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
				if plain {
					must(x.T, send(ctx, parentOf(m, "parts")))
					pass(time.Second) // the child completes
					for child, err := range m.Results(ctx, "parts") {
						_ = x.noteValue(largeValue, child.Result, err)
					}
					return nil
				}
				return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
					must(x.T, flow.Send(ctx, "parts", send))
					if _, err := flow.Wait(ctx, "parts", 0); err != nil {
						return err
					}
					children, err := fitz.Results[[]byte](ctx, flow, "parts")
					if err != nil {
						_ = x.noteValue(nil, nil, err)
						return nil
					}
					return x.noteValue(largeValue, *children[0].Result, nil)
				})
			})
			r, err := q.Wait(x.Context(), jobs, x.id, time.Minute, nil)
			must(x.T, err)
			x.want(r, "completed 0", "", "attachment.backend_error", "true")
		})
	}
}

// completions are the ways in which a result reaches the broker.
var completions = map[string]func(context.Context, *fitz.QueueMessage) error{
	"return":   func(context.Context, *fitz.QueueMessage) error { return nil },
	"Complete": func(ctx context.Context, m *fitz.QueueMessage) error { return m.Complete(ctx) },
	"Commit": func(ctx context.Context, m *fitz.QueueMessage) error {
		_, err := m.Commit(ctx, appending("done"))
		return err
	},
}

// eachCompletion gives the test a handler that sets a large result and completes its job.
func eachCompletion(t *testing.T, test func(x *flowTest, way string, handler fitz.QueueHandler)) {
	for way, complete := range completions {
		t.Run(way, func(t *testing.T) {
			testFlow(t, func(x *flowTest) {
				test(x, way, func(ctx context.Context, m *fitz.QueueMessage) error {
					x.note("ran")
					must(x.T, m.SetResult(largeValue))
					return complete(ctx, m)
				})
			})
		})
	}
}

// two uploads fail, and together outlast the reservation.
func TestLargeResultOutlastsFailedUploads(t *testing.T) {
	eachCompletion(t, func(x *flowTest, _ string, handler fitz.QueueHandler) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 2, wire.CodeAttachmentBackendError)
		consume(x.T, x.client, &fitz.ConsumeOptions{Reservation: 6 * time.Second}, handler)
		wantResult(x.T, x.client.Queue(), x.id, string(largeValue))
		r := recordOf(x.T, x.client.Queue(), x.id)
		x.note(bytes.Equal(r.Result, largeValue))
		x.want(r, "completed 0", "", "ran", "true")
	})
}

//
func TestLargeResultAfterReceive(t *testing.T) {
	eachCompletion(t, func(x *flowTest, way string, handler fitz.QueueHandler) {
		if way == "Commit" {
			spoilFile(x.broker, wire.TypeCommitApply, 1)
		}
		if way != "return" {
			must(x.T, handler(x.Context(), receiveJob(x.T, x.client.Queue())))
			wantResult(x.T, x.client.Queue(), x.id, string(largeValue))
		}
	})
}

// a commit cannot drop its result, so its handler waits for room.
func TestResultWithoutRoomIsDropped(t *testing.T) {
	eachCompletion(t, func(x *flowTest, way string, handler fitz.QueueHandler) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 2, wire.CodeAttachmentFull)
		if way == "Commit" {
			x.want(x.handle(handler), "completed 0", "", "ran")
			wantResult(x.T, x.client.Queue(), x.id, string(largeValue))
			return
		}
		consume(x.T, x.client, nil, handler)
		ctx, results := x.Context(), typed.NewResultQueue[int, int](x.client, jobs)
		wantCode(x, ignore(x.client.Queue().Wait(ctx, jobs, x.id, time.Minute, nil)), fitz.ErrQueueResultDropped)
		wantCode(x, ignore(results.Get(ctx, x.id, nil)), fitz.ErrQueueResultDropped)
		x.wantRequests(wire.TypeQueueGet, 1)
		wantJobs(x.T, x.client, 0)
	})
}

//
func TestCommitAfterReceiveFailsWithoutRoomForItsResult(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 1, wire.CodeAttachmentFull)
		m := receiveJob(x.T, x.client.Queue())
		must(x.T, m.SetResult(largeValue))
		if _, err := m.Commit(x.Context(), nil); fitz.CodeOf(err) != fitz.CodeAttachmentFull {
			x.Errorf("%v, want attachment.full", err)
		}
	})
}

//
func TestResultThatTheBrokerForbidsMakesADeadLetter(t *testing.T) {
	eachCompletion(t, func(x *flowTest, _ string, handler fitz.QueueHandler) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 0, wire.CodeAttachmentUnauthorized)
		x.want(x.handle(handler), "dead 1", "attachment.unauthorized", "ran")
	})
}

//
func TestCancellationDuringTheUploadsOfAResultIsARetry(t *testing.T) {
	eachCompletion(t, func(x *flowTest, way string, handler fitz.QueueHandler) {
		rejected := rejectReplies(x.broker, wire.TypeAttachmentCreate, 0, wire.CodeAttachmentBackendError)
		k := consume(x.T, x.client, nil, handler)
		must(x.T, rejected.Await(x.Context(), 2))
		synctest.Wait() // the client has read that reply, and pauses before its next upload
		must(x.T, errors.Join(k.Close(), k.Wait(x.Context())))
		x.want(recordOf(x.T, x.client.Queue(), x.id), "delayed 1", "attachment.backend_error", "ran")
	})
}

//
func TestCancellationDuringARepeatedUploadOfACommitIsARetry(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 1, wire.CodeAttachmentBackendError)
		held := x.broker.Network().Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeAttachmentWrite})
		k := consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			must(x.T, m.SetResult(largeValue))
			return completions["Commit"](ctx, m)
		})
		must(x.T, held.Await(x.Context(), 1))
		must(x.T, k.Close())
		synctest.Wait() // the upload has noticed the cancellation
		held.Remove()
		must(x.T, k.Wait(x.Context()))
		x.want(recordOf(x.T, x.client.Queue(), x.id), "delayed 1", "attachment.backend_error")
	})
}

// the handler has looked at its context, but had returned before the cancellation.
func TestFirstUploadOfAResultOutlastsTheCancellation(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		held := x.broker.Network().Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeAttachmentWrite})
		k := consume(x.T, x.client, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			ctx.Done()
			return m.SetResult(largeValue)
		})
		must(x.T, held.Await(x.Context(), 1))
		must(x.T, k.Close())
		held.Remove()
		wantResult(x.T, x.client.Queue(), x.id, string(largeValue))
	})
}

//
func TestWorkerNeedsOnlyConsumeForLargeValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, text := fitztest.Start(t, fitztest.WithTokens()), strings.Repeat("é", 50_000)
		worker := b.ConnectTo(b.TokenURL(), fitz.WithToken(b.Token(jobs+"#consume")))
		_, err := typed.NewResultQueue[int, string](worker, jobs).Consume(t.Context(),
			func(ctx context.Context, _ int, m *fitz.QueueMessage) (draft string, err error) {
				err = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
					draft, err = fitz.Step(ctx, flow, "draft", returning(text), nil)
					return errors.Join(err, flow.Sleep(ctx, "nap", time.Second))
				})
				return draft, err
			}, nil)
		must(t, err)
		q := typed.NewResultQueue[int, string](b.ConnectTo(b.TokenURL(), fitz.WithToken(b.Token(jobs+"#write", jobs+"#read"))), jobs)
		id, err := q.Send(t.Context(), 1, nil)
		must(t, err)
		waited, err := q.Wait(t.Context(), id, time.Minute, nil)
		got, other := q.Get(t.Context(), id, nil)
		must(t, errors.Join(err, other))
		for _, job := range []typed.JobRecord[string]{waited, got} {
			if job.Result == nil || *job.Result != text {
				t.Errorf("%s with %d bytes: %s", job.State, len(job.QueueJobRecord.Result), job.LastError)
			}
		}
	})
}

//
func TestRejectedUploadIsRepeatedWithoutTheStep(t *testing.T) {
	testCheckpoint(t, largeValue, func(x *flowTest, handler fitz.QueueHandler) {
		log := new(warningLog)
		x.client = connect(x.T, x.broker, log.option())
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 1, wire.CodeAttachmentFull)
		x.want(x.handle(handler), "completed 0", "", "ran", "true", "true")
		log.want(x.T, "attachment.full")
	})
	testCheckpoint(t, largeValue, func(x *flowTest, handler fitz.QueueHandler) {
		spoilFile(x.broker, wire.TypeQueueSetStep, 4)
		x.want(x.handle(handler), "completed 0", "", "ran", "true", "true")
		x.wantRequests(wire.TypeAttachmentCreate, 5)
	})
}

//
func TestFailedFetchUsesNoAttemptAndStartsNoCompensation(t *testing.T) {
	for code, end := range map[wire.Code][]string{
		wire.CodeAttachmentNotFound: {"completed 0", "", "attachment.not_found", "true", "true"},
		wire.CodeAttachmentCorrupt:  {"dead 1", `attachment.corrupt: step "draft"`, "attachment.corrupt"},
	} {
		testCheckpoint(t, largeValue, func(x *flowTest, handler fitz.QueueHandler) {
			signalJob(x.T, x.client.Queue(), x.id, "draft", string(largeValue))
			rejectReplies(x.broker, wire.TypeAttachmentRead, 1, code)
			x.want(x.handle(handler), end[0], end[1], end[2:]...)
		})
	}
}

//
func TestStepValueThatIsTooLargeMakesADeadLetter(t *testing.T) {
	testCheckpoint(t, make([]byte, bounds.QueueValueBytesMax+1), func(x *flowTest, handler fitz.QueueHandler) {
		x.want(x.handle(handler), "dead 1", "(queue_value_bytes_max), not 16777217", "ran", "config.invalid")
	})
	testCheckpoint(t, largeValue, func(x *flowTest, handler fitz.QueueHandler) {
		rejectReplies(x.broker, wire.TypeAttachmentCreate, 0, wire.CodeAttachmentTooLarge)
		if r := x.handle(handler); fmt.Sprint(r.State, r.Attempts) != "dead1" || !strings.Contains(r.LastError, "too_large") {
			x.Errorf("%+v", r)
		}
	})
}
