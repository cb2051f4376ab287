package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// consumedStreams is the number of streams over which a consumer's records are spread.
const consumedStreams = 64

// consumerPrefetch is how many messages nats.go fetches ahead by default.
const consumerPrefetch = 500

// consumerRows read the same records in every round, and add some when the rate asks for more.
func consumerRows() []row {
	consume := task{Do: consumeJobs, Jobs: 2_000, Concurrency: crowd}
	consumer := func(name, work string, ordered bool) row {
		return row{
			claim: claim{
				Name: name, Work: work, Peer: "nats.go, fsync", Operation: "record", Durable: true,
			},
			sdk:  true,
			ours: consume.on(fitzServer, fitzConsumer(ordered)),
			peer: consume.on(flushing+jetStreamServer, jetConsumer(ordered)),
		}
	}
	return []row{
		consumer("consumer-none", "Go SDK, stream consumer, 64 at once", false),
		consumer("consumer-ordered", "Go SDK, stream consumer, 64 ordered streams", true),
	}
}

// A recordTally counts the records that handlers get, and verifies the order within each stream.
type recordTally struct {
	want    int
	ordered bool
	done    chan error

	mu      sync.Mutex
	handled int
	next    map[string]uint64 // by stream, the lowest offset that may follow
}

func newRecordTally(want int, ordered bool) *recordTally {
	return &recordTally{want: want, ordered: ordered, done: make(chan error, want+1), next: map[string]uint64{}}
}

func (t *recordTally) note(stream string, offset uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handled++
	if t.ordered && offset < t.next[stream] {
		t.done <- fmt.Errorf("record %d of %s is out of order", offset, stream)
	} else if t.handled == t.want {
		t.done <- nil
	}
	t.next[stream] = offset + 1
}

// fitzConsumer has a new consumer for each round, so that the round includes making the jobs.
func fitzConsumer(ordered bool) jobsSide {
	return func(b *bench, s *server) (worker, backlog, error) {
		client, err := b.connectSDK(s)
		if err != nil {
			return worker{}, backlog{}, err
		}
		const area = "stream://bench/records/"
		var stored int
		var batches atomic.Int64
		fill := func(send task) error {
			if _, err := client.Stream().DeleteConsumer(b.ctx, stockQueue, nil); err != nil {
				return err
			}
			send.Batch = min(send.Batch, (send.Jobs+consumedStreams-1)/consumedStreams)
			send.Jobs, stored = send.Jobs-stored, send.Jobs
			return sendBatches(b.ctx, send, func(first, n int) error {
				entries := make([]fitz.StreamEntry, n)
				for i := range entries {
					entries[i].Body = record(first + i)
				}
				_, err := client.Stream().Append(b.ctx, fmt.Sprint(area, batches.Add(1)%consumedStreams), nil, entries...)
				return err
			})
		}
		expect := func(records int) error {
			info, err := client.Stream().ConsumerInfo(b.ctx, stockQueue, nil)
			return errors.Join(err, expectCount("records of lag", int(info.Lag), records))
		}
		run := func(t task) error { return consumeStreams(b.ctx, client, area+"*", stockQueue, t, ordered) }
		return worker{run: run}, backlog{fill: fill, expect: expect}, nil
	}
}

func consumeStreams(ctx context.Context, client *fitz.Client, selector, queue string, t task, ordered bool) error {
	options := &fitz.StreamConsumeOptions{Order: fitz.StreamConsumerOrderNone, Concurrency: t.Concurrency, Prefetch: consumerPrefetch}
	if ordered {
		options.Order, options.Prefetch = fitz.StreamConsumerOrderStream, 0
	}
	tally := newRecordTally(t.Jobs, ordered)
	consumer, err := client.Stream().Consume(ctx, selector, queue, func(_ context.Context, m *fitz.QueueMessage) error {
		offset, err := strconv.ParseUint(m.Headers["fitz-offset"], 10, 64)
		if err == nil {
			tally.note(m.Headers["fitz-stream"], offset)
		}
		return err
	}, options)
	if err != nil {
		return err
	}
	return errors.Join(collect(ctx, tally.done, 1), consumer.Drain(ctx))
}

// jetConsumer has one subject for each of Fitz's streams. JetStream keeps the order of a subject
// with a consumer of its own that has one unacknowledged message.
func jetConsumer(ordered bool) jobsSide {
	return func(b *bench, s *server) (worker, backlog, error) {
		js, err := b.connectJetStream(s)
		if err != nil {
			return worker{}, backlog{}, err
		}
		stream, err := js.CreateStream(b.ctx, jetstream.StreamConfig{Name: stockName, Subjects: []string{stockName + ".*"}})
		if err != nil {
			return worker{}, backlog{}, err
		}
		var consumers []jetstream.Consumer
		var stored int
		fill := func(send task) (err error) {
			for _, c := range consumers {
				err = errors.Join(err, stream.DeleteConsumer(b.ctx, c.CachedInfo().Name))
			}
			send.Jobs, stored = send.Jobs-stored, send.Jobs
			if err := errors.Join(err, publishTo(b.ctx, js, send, jetSubject)); err != nil {
				return err
			}
			consumers, err = createJetConsumers(b.ctx, stream, ordered)
			return err
		}
		expect := func(records int) error {
			return await("JetStream's acknowledgements", func() (bool, error) {
				lag := 0
				for _, c := range consumers {
					info, err := c.Info(b.ctx)
					if err != nil {
						return false, err
					}
					lag += int(info.NumPending) + info.NumAckPending
				}
				return lag == records, nil
			})
		}
		run := func(t task) error {
			if ordered {
				return errors.Join(acknowledgeInOrder(b.ctx, consumers, t), js.Conn().Flush())
			}
			return errors.Join(acknowledgeAll(b.ctx, consumers[0], t), js.Conn().Flush())
		}
		return worker{run: run}, backlog{fill: fill, expect: expect}, nil
	}
}

func jetSubject(number int) string { return fmt.Sprint(stockName, ".", number%consumedStreams) }

func createJetConsumers(ctx context.Context, stream jetstream.Stream, ordered bool) ([]jetstream.Consumer, error) {
	if !ordered {
		consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: workerGroup})
		return []jetstream.Consumer{consumer}, err
	}
	return many(consumedStreams, func(i int) (jetstream.Consumer, error) {
		return stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: fmt.Sprint(workerGroup, i), FilterSubject: jetSubject(i), MaxAckPending: 1})
	})
}

func acknowledgeInOrder(ctx context.Context, consumers []jetstream.Consumer, t task) error {
	tally := newRecordTally(t.Jobs, true)
	for _, c := range consumers {
		subscription, err := c.Consume(func(m jetstream.Msg) {
			metadata, err := m.Metadata()
			if err = errors.Join(err, m.Ack()); err != nil {
				tally.done <- err
				return
			}
			tally.note(m.Subject(), metadata.Sequence.Stream)
		})
		if err != nil {
			return err
		}
		defer subscription.Stop()
	}
	return collect(ctx, tally.done, 1)
}
