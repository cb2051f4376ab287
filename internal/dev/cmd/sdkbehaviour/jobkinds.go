package main

import (
	"context"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// jobKind is a kind of job for which the broker charges differently.
type jobKind struct {
	name     string
	newSince string // the last release, if that lacks the kind
	batch    int    // the most jobs in one call of store
	// store adds n jobs with the numbers from first on. If they do not all fit, it fails with queue.full.
	store func(ctx context.Context, to target, first, n int) error
}

// target is the queue that is being filled.
type target struct {
	queues *fitz.QueueClient
	route  string
}

const batchMax = 256

var jobBody = []byte("job")

var jobKinds = []jobKind{
	{"plain", "", 1, sendOne(func(string) fitz.SendOptions { return fitz.SendOptions{} })},
	{"delayed", "", 1, sendOne(func(string) fitz.SendOptions { return fitz.SendOptions{Delay: time.Hour} })},
	{"idempotency key", "", 1, sendOne(func(name string) fitz.SendOptions { return fitz.SendOptions{Key: name} })},
	{"dead letter", "", batchMax, storeDead},
	{"keep_finished", "", batchMax, sendBatch(func(e *fitz.QueueEntry, _ string) { e.KeepFinished = new(time.Hour) })},
	{"group", "", batchMax, sendBatch(func(e *fitz.QueueEntry, name string) { e.Group = name })},
	{"shared group", "", batchMax, sendBatch(func(e *fitz.QueueEntry, _ string) { e.Group = jobName(0) })},
	{"unique key", "", batchMax, sendBatch(func(e *fitz.QueueEntry, name string) { e.Unique = name })},
	{"group and unique key", "", batchMax, sendBatch(func(e *fitz.QueueEntry, name string) { e.Group, e.Unique = name, name })},
	{"flow", "", 1, storeFlow},
}

// jobName returns a job's group or key.
func jobName(number int) string { return fmt.Sprintf("%016d", number) }

func sendOne(options func(name string) fitz.SendOptions) func(context.Context, target, int, int) error {
	return func(ctx context.Context, to target, number, _ int) error {
		_, err := to.queues.Send(ctx, to.route, jobBody, new(options(jobName(number))))
		return err
	}
}

func sendBatch(change func(e *fitz.QueueEntry, name string)) func(context.Context, target, int, int) error {
	return func(ctx context.Context, to target, first, n int) error {
		entries := make([]fitz.QueueEntry, n)
		for i := range entries {
			entries[i].Body = jobBody
			change(&entries[i], jobName(first+i))
		}
		_, err := to.queues.SendMany(ctx, to.route, entries, nil)
		return err
	}
}

// storeDead sends jobs, and rejects them.
func storeDead(ctx context.Context, to target, first, n int) error {
	if err := sendBatch(func(*fitz.QueueEntry, string) {})(ctx, to, first, n); err != nil {
		return err
	}
	for n > 0 {
		jobs, err := to.queues.Receive(ctx, to.route, &fitz.ReceiveOptions{Count: n, Reservation: time.Hour})
		if err != nil {
			return err
		}
		if len(jobs) == 0 {
			return fmt.Errorf("%d jobs are not delivered", n)
		}
		for _, job := range jobs {
			if err := job.Reject(ctx, "failed"); err != nil {
				return err
			}
		}
		n -= len(jobs)
	}
	return nil
}

// storeFlow stores a job that has one step with a value, and another with a child.
func storeFlow(ctx context.Context, to target, _, _ int) error {
	id, err := to.queues.Send(ctx, to.route, jobBody, nil)
	if err != nil {
		return err
	}
	if _, err := to.queues.SetStep(ctx, to.route, id, "charge", jobBody, nil); err != nil {
		return err
	}
	parent := &fitz.QueueParent{Route: to.route, ID: id, Step: "pack"}
	_, err = to.queues.SendMany(ctx, to.route, []fitz.QueueEntry{{Body: jobBody}}, &fitz.SendManyOptions{Parent: parent})
	return err
}
