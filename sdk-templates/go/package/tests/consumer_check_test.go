package tests

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const applyAdvice = `run fitz contract apply" route=` + jobs

// PL-09
func TestMissingConsumerIsReportedUntilItExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		broker := fitztest.Start(t)
		ctx, c, handled := t.Context(), connect(t, broker, log.option()), make(chan int, 1)
		appendBodies(t, c, "17")
		_, err := typed.NewQueue[int](c, jobs).WithConsumerCheck().Consume(ctx,
			func(_ context.Context, n int, _ *fitz.QueueMessage) error {
				handled <- n
				return nil
			}, nil)
		must(t, err)
		synctest.Wait()
		log.want(t, 1, applyAdvice)
		pass(fitz.DefaultStreamConsumerCheckInterval + time.Second)
		log.want(t, 2, applyAdvice)

		must(t, c.Stream().CreateConsumer(ctx, jobs, events, nil))
		if n := <-handled; n != 17 {
			t.Errorf("the job is %d", n)
		}
		pass(5 * fitz.DefaultStreamConsumerCheckInterval)
		log.want(t, 2, applyAdvice)
		if asked := broker.Network().Passed(fitztest.ToBroker, wire.TypeStreamConsumerInfo); asked != 3 {
			t.Errorf("%d checks", asked)
		}
	})
}

// PL-09
func TestConsumerCheckOutlastsOnlyTransientErrors(t *testing.T) {
	for code, reports := range map[wire.Code]int{wire.CodeStreamBusy: 1, wire.CodeStreamUnauthorized: 0} {
		synctest.Test(t, func(t *testing.T) {
			var log logBook
			broker := fitztest.Start(t)
			c := connect(t, broker, log.option())
			rejectReplies(broker, wire.TypeStreamConsumerInfo, fitz.DefaultRetryAttempts, code)
			k, err := typed.NewResultQueue[int, int](c, jobs).WithConsumerCheck().Consume(t.Context(),
				func(_ context.Context, n int, _ *fitz.QueueMessage) (int, error) { return n, nil }, nil)
			must(t, err)
			pass(fitz.DefaultStreamConsumerCheckInterval * 3 / 2)
			log.want(t, reports, applyAdvice)
			drain(t, k)
			pass(2 * fitz.DefaultStreamConsumerCheckInterval)
			log.want(t, reports, applyAdvice)
		})
	}
}
