package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	bullTerms = "Both fsync each send and completion. BullMQ has `appendfsync always` and `removeOnComplete`."
	jetTerms  = "Fitz awaits the fsync of each completion. JetStream does not fsync, and acknowledgements are not awaited."

	fillRequest = 200 // jobs in one request of a refill
)

// A task is one round of a jobs row. Programs get it as a line of JSON, and answer with a number of jobs.
type task struct {
	Do          string `json:"do"`   // send, consume or count
	Jobs        int    `json:"jobs"` // in a round of the default length
	Concurrency int    `json:"concurrency"`
	Prefetch    int    `json:"prefetch"`
}

func consuming(jobs, concurrency, prefetch int) task {
	return task{Do: "consume", Jobs: jobs, Concurrency: concurrency, Prefetch: prefetch}
}

// scaled returns the task for the length of this run's rounds.
func (t task) scaled(b *bench) task {
	t.Jobs = max(int(float64(t.Jobs)*b.round.Seconds()/defaultRound.Seconds()), 1)
	return t
}

func jobsRows() []row {
	bull := func(name, work string, target float64, t task) row {
		return row{
			claim: claim{Name: name, Work: work, Peer: "BullMQ, fsync", Operation: "job", Target: target, Guarantees: bullTerms},
			ours:  on(fitzServer, inNode("fitz", stockQueue, t)),
			peer:  on(flushing+redisServer, inNode("bullmq", stockName, t)),
		}
	}
	jet := func(name, work, peer string, target float64, ours, theirs worker, t task) row {
		return row{
			claim: claim{Name: name, Work: work, Peer: peer, Operation: "job", Target: target, Guarantees: jetTerms},
			ours:  on(fitzServer, emptying(fitzBacklog, ours, t)),
			peer:  on(jetStreamServer, emptying(jetBacklog, theirs, t)),
		}
	}
	inGo := jet("jobs-go-64", "Go SDK, consume 64 at once", "nats.go", 1, consumeSDK, consumeJet, consuming(60_000, crowd, 0))
	inGo.sdk = true
	return []row{
		bull("jobs-ts-64", "TypeScript SDK, consume 64 at once", 2, consuming(16_000, crowd, 0)),
		bull("jobs-ts-1", "TypeScript SDK, consume 1 at a time", 1.2, consuming(2_500, 1, 0)),
		bull("jobs-ts-prefetch", "TypeScript SDK, consume 1, prefetch 64", 0, consuming(2_500, 1, crowd)),
		bull("jobs-ts-send", "TypeScript SDK, send 200 a call", 8, task{Do: "send", Jobs: 30_000}),
		jet("jobs-py-64", "Python SDK, consume 64 at once", "nats-py", 1.5,
			inPython("fitz", stockQueue), inPython("nats", stockName), consuming(16_000, crowd, 0)),
		inGo,
	}
}

// run has a program carry out a task, and checks the number that it answers with.
func (s *server) run(t task) error {
	jobs, err := s.ask(t)
	if err != nil {
		return fmt.Errorf("the client failed to %s: %w", t.Do, err)
	}
	return expectCount("jobs", int(jobs), t.Jobs)
}

// inNode has the Node.js program send jobs, or consume those that it sent before the round.
func inNode(library, queue string, t task) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		client, err := b.startProgram(nodeProgram, library, s, queue)
		if err != nil {
			return nil, err
		}
		t, held := t.scaled(b), 0
		l := &load{server: s, client: client, once: true}
		l.drain = func() error { return client.run(task{Do: "count", Jobs: held}) }
		l.steps = []step{func() (int, error) {
			if t.Do == "send" {
				held += t.Jobs
			}
			return t.Jobs, client.run(t)
		}}
		if t.Do == "consume" {
			l.refill = func() error { return client.run(task{Do: "send", Jobs: t.Jobs}) }
		}
		return l, nil
	}
}

// A backlog is the one queue of a server, which this process fills and checks between the rounds.
type backlog struct {
	fill        func(jobs int) error
	expectEmpty func() error
}

// A worker connects a client, and returns what has it consume the jobs of a task. The process is nil if it is this one.
type worker func(*bench, *server) (process *server, consume func(task) error, err error)

// emptying has a worker consume a backlog in each round.
func emptying(open func(*bench, *server) (backlog, error), start worker, t task) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		jobs, err := open(b, s)
		if err != nil {
			return nil, err
		}
		process, consume, err := start(b, s)
		t := t.scaled(b)
		return &load{
			server: s, client: process, once: true,
			refill: func() error { return jobs.fill(t.Jobs) },
			steps:  []step{func() (int, error) { return t.Jobs, consume(t) }},
			drain:  jobs.expectEmpty,
		}, err
	}
}

func fitzBacklog(b *bench, s *server) (backlog, error) {
	client, err := b.connectSDK(s)
	fill := func(jobs int) error {
		for first := 0; first < jobs; first += fillRequest {
			entries := make([]fitz.QueueEntry, min(fillRequest, jobs-first))
			for i := range entries {
				entries[i].Body = record(first + i)
			}
			if _, err := client.Queue().SendMany(b.ctx, stockQueue, entries, nil); err != nil {
				return err
			}
		}
		return nil
	}
	expectEmpty := func() error {
		for left, err := range client.Queue().Peek(b.ctx, stockQueue, nil) {
			if err != nil {
				return err
			}
			return fmt.Errorf("job %d was not completed", left.ID)
		}
		return nil
	}
	return backlog{fill, expectEmpty}, err
}

func jetBacklog(b *bench, s *server) (backlog, error) {
	raw, err := dialJetQueue(b, s, stockName) // creates the stream and its consumer
	if err != nil {
		return backlog{}, err
	}
	js, err := b.connectJetStream(s)
	fill := func(jobs int) (err error) {
		for first := 0; first < jobs && err == nil; first += fillRequest {
			err = raw.(jetQueue).store(stockName, first, min(fillRequest, jobs-first))
		}
		return err
	}
	expectEmpty := func() error {
		return await("JetStream to remove the acknowledged jobs", func() (bool, error) {
			stream, err := js.Stream(b.ctx, stockName)
			return err == nil && stream.CachedInfo().State.Msgs == 0, err
		})
	}
	return backlog{fill, expectEmpty}, err
}

func inPython(library, queue string) worker {
	return func(b *bench, s *server) (*server, func(task) error, error) {
		client, err := b.startProgram(pythonProgram, library, s, queue)
		return client, client.run, err
	}
}

func consumeSDK(b *bench, s *server) (*server, func(task) error, error) {
	client, err := b.connectSDK(s)
	return nil, func(t task) error {
		var handled atomic.Int64
		done := make(chan error, 1)
		consumer, err := client.Queue().Consume(b.ctx, stockQueue, func(context.Context, *fitz.QueueMessage) error {
			if handled.Add(1) == int64(t.Jobs) {
				done <- nil
			}
			return nil
		}, &fitz.ConsumeOptions{Concurrency: t.Concurrency})
		if err != nil {
			return err
		}
		err = errors.Join(collect(b.ctx, done, 1), consumer.Drain(b.ctx))
		return errors.Join(err, expectCount("jobs", int(handled.Load()), t.Jobs))
	}, err
}

// consumeJet hands the messages of Consume, which fetches ahead, to a pool of goroutines.
func consumeJet(b *bench, s *server) (*server, func(task) error, error) {
	js, err := b.connectJetStream(s)
	if err != nil {
		return nil, nil, err
	}
	consumer, err := js.Consumer(b.ctx, stockName, "workers")
	return nil, func(t task) error {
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
		err = collect(b.ctx, acks, t.Jobs)
		subscription.Stop()
		<-subscription.Closed()
		close(messages)
		pool.Wait()
		return errors.Join(err, js.Conn().Flush())
	}, err
}

func (b *bench) connectJetStream(s *server) (jetstream.JetStream, error) {
	c, err := nats.Connect(s.Address)
	if err != nil {
		return nil, err
	}
	b.cleanup(c.Close)
	return jetstream.New(c)
}
