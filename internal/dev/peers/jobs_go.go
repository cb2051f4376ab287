package main

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// sendBatches calls send for each batch of a task, from as many goroutines as the task asks for.
func sendBatches(ctx context.Context, t task, send func(first, n int) error) error {
	var taken atomic.Int64
	sender := func() error {
		for {
			first := int(taken.Add(int64(t.Batch))) - t.Batch
			if first >= t.Jobs {
				return nil
			}
			if err := send(first, min(t.Batch, t.Jobs-first)); err != nil {
				return err
			}
		}
	}
	outcomes := make(chan error, t.Concurrency)
	for range t.Concurrency {
		go func() { outcomes <- sender() }()
	}
	return collect(ctx, outcomes, t.Concurrency)
}

func goSDKWorker(b *bench, s *server) (worker, error) {
	client, err := b.connectSDK(s)
	return worker{run: func(t task) error {
		if t.Do == sendJobs {
			return sendAll(b.ctx, client, t)
		}
		return consumeAll(b.ctx, client, t, func(_ context.Context, m *fitz.QueueMessage) error {
			if t.Result {
				return m.SetResult(m.Body)
			}
			return nil
		})
	}}, err
}

func sendAll(ctx context.Context, client *fitz.Client, t task) error {
	return sendBatches(ctx, t, func(first, n int) error {
		entries := make([]fitz.QueueEntry, n)
		for i := range entries {
			entries[i].Body, entries[i].MaxAttempts = record(first+i), t.MaxAttempts
		}
		_, err := client.Queue().SendMany(ctx, stockQueue, entries, nil)
		return err
	})
}

func consumeAll(ctx context.Context, client *fitz.Client, t task, handle fitz.QueueHandler) error {
	var handled atomic.Int64
	done := make(chan error, 1)
	consumer, err := client.Queue().Consume(ctx, stockQueue, func(ctx context.Context, m *fitz.QueueMessage) error {
		if err := handle(ctx, m); err != nil {
			return err
		}
		if handled.Add(1) == int64(t.Jobs) {
			done <- nil
		}
		return nil
	}, &fitz.ConsumeOptions{Concurrency: t.Concurrency})
	if err != nil {
		return err
	}
	err = errors.Join(collect(ctx, done, 1), consumer.Drain(ctx))
	return errors.Join(err, expectCount("jobs", int(handled.Load()), t.Jobs))
}

func natsGoWorker(b *bench, s *server) (worker, error) {
	js, err := b.connectJetStream(s)
	if err != nil {
		return worker{}, err
	}
	consumer, err := js.Consumer(b.ctx, stockName, workerGroup)
	return worker{run: func(t task) error {
		if t.Do == sendJobs {
			return publishAll(b.ctx, js, t)
		}
		return errors.Join(acknowledgeAll(b.ctx, consumer, t), js.Conn().Flush())
	}}, err
}

func publishAll(ctx context.Context, js jetstream.JetStream, t task) error {
	return publishTo(ctx, js, t, func(int) string { return stockName })
}

// publishTo publishes each record of a task to the subject of its number.
func publishTo(ctx context.Context, js jetstream.JetStream, t task, subject func(number int) string) error {
	return sendBatches(ctx, t, func(first, n int) error {
		acks, err := many(n, func(i int) (jetstream.PubAckFuture, error) { return js.PublishAsync(subject(first+i), record(first+i)) })
		for _, ack := range acks {
			select {
			case <-ack.Ok():
			case err := <-ack.Err():
				return err
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return err
	})
}

// acknowledgeAll hands the messages of Consume, which fetches ahead, to a pool of goroutines.
func acknowledgeAll(ctx context.Context, consumer jetstream.Consumer, t task) error {
	messages, acks := make(chan jetstream.Msg, t.Concurrency), make(chan error, t.Jobs)
	subscription, err := consumer.Consume(func(m jetstream.Msg) { messages <- m })
	if err != nil {
		return err
	}
	var pool sync.WaitGroup
	for range t.Concurrency {
		pool.Go(func() {
			for m := range messages {
				acks <- m.Ack()
			}
		})
	}
	err = collect(ctx, acks, t.Jobs)
	subscription.Stop()
	<-subscription.Closed()
	close(messages)
	pool.Wait()
	return err
}

func (b *bench) connectJetStream(s *server) (jetstream.JetStream, error) {
	c, err := nats.Connect(s.Address)
	if err != nil {
		return nil, err
	}
	b.cleanup(c.Close)
	return jetstream.New(c)
}
