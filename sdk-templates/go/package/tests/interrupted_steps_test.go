package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// forbidden is the function of a step that must not begin.
func forbidden(t *testing.T) func(context.Context) error {
	return func(context.Context) error {
		t.Error("the step ran")
		return nil
	}
}

// loseStepRequests drops every request for a job's steps until the rule is removed.
func loseStepRequests(b *fitztest.Broker) *fitztest.Rule {
	return b.Network().Drop(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueSteps})
}

// the outage outlasts the request timeout, but not the reservation.
func TestStepStoresItsValueAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b, discardLog, fitz.WithLimits(fitz.Limits{RequestTimeout: 2 * time.Second}))
		id, shipped := sendJob(t, c.Queue(), &fitz.SendOptions{KeepFinished: new(time.Hour)}), 0
		k := consume(t, c, nil, inFlow(func(ctx context.Context, flow *fitz.Flow, m *fitz.QueueMessage) error {
			value, err := fitz.Step(ctx, flow, "ship", func(context.Context) ([]byte, error) {
				shipped++
				pass(2 * time.Second) // the reservation is stored
				b.Network().Refuse(true)
				b.Network().Cut()
				return []byte("parcel"), nil
			}, nil)
			return errors.Join(err, m.SetResult(fmt.Appendf(value, " %d %d", shipped, m.Attempt)))
		}))
		pass(15 * time.Second)
		b.Network().Refuse(false)
		drain(t, k)
		wantResult(t, c.Queue(), id, "parcel 1 1")
	})
}

// the handler tries to refund in each way, and its only attempt is not used.
func TestInterruptedStepBlocksTheOthersAndSnoozesTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, log := fitztest.Start(t), new(warningLog)
		c := connect(t, b, log.option())
		var returned time.Time
		consume(t, c, nil, inFlow(func(ctx context.Context, flow *fitz.Flow, m *fitz.QueueMessage) error {
			if !returned.IsZero() {
				return m.SetResult(fmt.Append(nil, m.Attempt, time.Since(returned) >= fitz.DefaultQueueStepPause))
			}
			lost := loseStepRequests(b)
			shipErr := flow.Step(ctx, "ship", forbidden(t), nil)
			lost.Remove()
			send := func(ctx context.Context, _ *fitz.QueueParent) error { return forbidden(t)(ctx) }
			for call, err := range map[string]error{
				"Step":  flow.Step(ctx, "refund", forbidden(t), nil),
				"Sleep": flow.Sleep(ctx, "nap", time.Hour),
				"Send":  flow.Send(ctx, "child", send),
			} {
				if err != shipErr || !errors.Is(err, fitz.ErrRequestTimeout) {
					t.Errorf("%s: %v", call, err)
				}
			}
			if err := m.Reject(ctx, "refunded"); !errors.Is(err, fitz.ErrHandleStale) {
				t.Errorf("the rejection: %v", err)
			}
			returned = time.Now()
			return shipErr
		}))
		id := sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1, KeepFinished: new(time.Hour)})
		pass(5 * time.Minute)
		wantResult(t, c.Queue(), id, "1 true")
		log.want(t, "queue request failed")
	})
}

// a handler that cleans up without its context must not undo a step that its cancellation has cut short.
func TestStepOfACancelledHandlerIsInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, refunded := fitztest.Start(t), make(chan error, 1)
		c := connect(t, b, discardLog)
		sendJob(t, c.Queue(), nil)
		k := consume(t, c, nil, inFlow(func(ctx context.Context, flow *fitz.Flow, _ *fitz.QueueMessage) error {
			lost := loseStepRequests(b)
			shipErr := flow.Step(ctx, "ship", forbidden(t), nil)
			lost.Remove()
			refunded <- flow.Step(context.WithoutCancel(ctx), "refund", forbidden(t), nil)
			return shipErr
		}))
		synctest.Wait() // the step waits for its lost request
		must(t, k.Close())
		if <-refunded == nil {
			t.Error("the refund has succeeded")
		}
	})
}

// the handler exceeds its timeout in every run, so a snooze would repeat forever.
func TestBlockedHandlerThatHasTimedOutUsesAnAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b, discardLog, fitz.WithLimits(fitz.Limits{RequestTimeout: time.Second}))
		loseStepRequests(b)
		consume(t, c, &fitz.ConsumeOptions{Timeout: 20 * time.Second}, func(ctx context.Context, m *fitz.QueueMessage) error {
			err := m.Flow(ctx, func(ctx context.Context, _ *fitz.Flow) error { return forbidden(t)(ctx) })
			if !errors.Is(err, fitz.ErrRequestTimeout) {
				t.Errorf("the flow: %v", err)
			}
			<-ctx.Done()
			return nil
		})
		r, err := c.Queue().Wait(t.Context(), jobs, sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1}), time.Minute, nil)
		if err != nil || r.State != fitz.QueueJobStateDead || !strings.HasPrefix(r.LastError, "handler timed out") {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// the handler returns after its wait has ended, or before the wait has noticed its cancellation.
func TestHandlerThatCancelsItsWaitUsesAnAttempt(t *testing.T) {
	for _, joins := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			b, log := fitztest.Start(t), new(warningLog)
			c := connect(t, b, log.option())
			lost := b.Network().Drop(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueAwaitStep})
			consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
				waiting, cancel := context.WithCancel(ctx)
				ended := make(chan error, 1)
				go func() { ended <- returnSignal(waiting, m) }()
				err := lost.Await(ctx, 1)
				cancel()
				if joins {
					<-ended
				}
				return err
			})
			r, err := c.Queue().Wait(t.Context(), jobs, sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1}), time.Minute, nil)
			const reason = `the handler cancelled its wait for step "go"; use the wait's timeout instead`
			if err != nil || r.State != fitz.QueueJobStateDead || r.LastError != reason {
				t.Errorf("%+v, %v", r, err)
			}
			log.want(t, fitz.EventQueueHandlerFailed)
		})
	}
}
