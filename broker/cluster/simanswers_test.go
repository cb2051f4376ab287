package cluster_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

//
func TestWaitAndRecallWorkThroughFailoversAndFollowers(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.found("a", "b", "c")
		sender := w.connect("sender", w.running()...).Queue()
		id, err := sender.Send(background, orderQueue, nil, &fitz.SendOptions{KeepFinished: new(time.Hour)})
		w.must(err)
		answer := make(chan error, 1)
		go func() {
			r, err := sender.Wait(background, orderQueue, id, time.Hour, nil)
			if err == nil && r.State != fitz.QueueJobStateCancelled {
				err = errors.New("the wait has ended with the state " + string(r.State))
			}
			answer <- err
		}()
		for range 2 {
			w.handOver(w.others(w.awaitLeader())[0])
			w.restart(w.awaitLeader(), func() {})
			w.awaitEqualData()
		}

		started, cause := make(chan struct{}), make(chan error, 1)
		worker := w.connect("worker", w.others(w.awaitLeader())[0]).Queue()
		k, err := worker.Consume(background, orderQueue, func(ctx context.Context, m *fitz.QueueMessage) error {
			close(started)
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return m.SetResult([]byte("done"))
		}, &fitz.ConsumeOptions{CompleteOnReturn: true})
		w.must(err)
		<-started
		w.must(sender.Cancel(background, orderQueue, id, &fitz.QueueCancelOptions{Force: true}))
		w.must(<-answer)
		if e, ok := errors.AsType[*fitz.Error](<-cause); !ok || e.Text != "the job was cancelled" {
			w.Errorf("the handler was cancelled by %v, and not by the push", e)
		}
		w.must(k.Drain(background))

		w.kill(w.awaitLeader())
		reader := w.connect("reader", w.awaitLeader()).Queue()
		r, err := reader.Get(background, orderQueue, id, nil)
		w.must(err)
		info, err := reader.Info(background, orderQueue, nil)
		if w.must(err); r.State != fitz.QueueJobStateCompleted || string(r.Result) != "done" || info.Finished != 1 {
			w.Errorf("after a failover the record is %+v, one of %d", r, info.Finished)
		}
	})
}
