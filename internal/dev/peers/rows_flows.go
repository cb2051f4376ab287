package main

import (
	"context"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	childrenPerFlow   = 100
	checkpointsPerJob = 10
)

// flowRows compare fan-out and fan-in with BullMQ's flows, and checkpoints with KV writes.
func flowRows() []row {
	flows := task{Do: runFlows, Jobs: 16, Batch: childrenPerFlow, Concurrency: crowd}
	consume := task{Do: consumeJobs, Jobs: 500, Concurrency: crowd}
	return []row{
		{
			claim: claim{
				Name: "flow-children", Work: "TypeScript SDK, a parent with 100 children", Peer: "BullMQ, fsync",
				Operation: "flow", Durable: true,
			},
			ours: flows.on(fitzServer, withBacklog(fitzBacklog, nodeProgram.worker("fitz", stockQueue))),
			peer: flows.on(flushing+redisServer, bullMQ),
		},
		{
			claim: claim{
				Name: "flow-checkpoints", Work: "Go SDK, jobs with 10 checkpoints, 64 at once", Peer: "Fitz, 10 KV writes",
				Operation: "job", Durable: true,
			},
			sdk:  true,
			ours: consume.on(fitzServer, withBacklog(fitzBacklog, savingWorker(saveSteps))),
			peer: consume.on(fitzServer, withBacklog(fitzBacklog, savingWorker(saveKeys))),
		},
	}
}

// A saver stores a job's checkpoints one after the other.
type saver func(ctx context.Context, client *fitz.Client, m *fitz.QueueMessage) error

func saveSteps(ctx context.Context, _ *fitz.Client, m *fitz.QueueMessage) error {
	return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
		for number := range checkpointsPerJob {
			value := func(context.Context) ([]byte, error) { return record(number), nil }
			if _, err := fitz.Step(ctx, flow, strconv.Itoa(number), value, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

func saveKeys(ctx context.Context, client *fitz.Client, m *fitz.QueueMessage) error {
	for number := range checkpointsPerJob {
		key := keyOf(int(m.ID)*checkpointsPerJob + number)
		if err := client.KV().Put(ctx, kvRoute(stockName), key, record(number), nil); err != nil {
			return err
		}
	}
	return nil
}

// savingWorker consumes jobs with a handler that saves its checkpoints.
func savingWorker(save saver) workerStarter {
	return func(b *bench, s *server) (worker, error) {
		client, err := b.connectSDK(s)
		handle := func(ctx context.Context, m *fitz.QueueMessage) error { return save(ctx, client, m) }
		return worker{run: func(t task) error { return consumeAll(b.ctx, client, t, handle) }}, err
	}
}
