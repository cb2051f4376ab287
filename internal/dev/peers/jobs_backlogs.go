package main

import (
	"fmt"

	"github.com/fitzwire/fitz/internal/dev/e2e/scrape"
)

// A backlog is the one queue of a server, which is filled and checked between the rounds.
type backlog struct {
	fill   func(send task) error
	expect func(jobs int) error // fails unless the queue holds that many
}

// withBacklog opens the backlog first, because that creates the queue on a peer.
func withBacklog(open func(*bench, *server) (backlog, error), start workerStarter) jobsSide {
	return func(b *bench, s *server) (worker, backlog, error) {
		jobs, err := open(b, s)
		if err != nil {
			return worker{}, backlog{}, err
		}
		w, err := start(b, s)
		return w, jobs, err
	}
}

// withoutBacklog is for the echo server, which stores nothing. Its client verifies each echo.
func withoutBacklog(start workerStarter) jobsSide {
	return func(b *bench, s *server) (worker, backlog, error) {
		w, err := start(b, s)
		return w, backlog{fill: func(task) error { return nil }, expect: func(int) error { return nil }}, err
	}
}

// bullMQ's worker also fills and counts, because only that library knows its keys in Redis.
func bullMQ(b *bench, s *server) (worker, backlog, error) {
	w, err := nodeProgram.worker("bullmq", stockName)(b, s)
	return w, backlog{
		fill:   w.run,
		expect: func(jobs int) error { return w.run(task{Do: countJobs, Jobs: jobs}) },
	}, err
}

// fitzFilledByNode is for jobs with options, which only the Node.js client sends.
func fitzFilledByNode(b *bench, s *server) (worker, backlog, error) {
	w, jobs, err := withBacklog(fitzBacklog, nodeProgram.worker("fitz", stockQueue))(b, s)
	jobs.fill = w.run
	return w, jobs, err
}

func fitzBacklog(b *bench, s *server) (backlog, error) {
	const metric = "fitz_queue_messages"
	w, err := goSDKWorker(b, s)
	return backlog{
		fill: w.run,
		expect: func(jobs int) error {
			sums, err := scrape.Sums(b.ctx, s.Admin, metric)
			if err != nil {
				return err
			}
			return expectCount("jobs in the queue", int(sums[metric]), jobs)
		},
	}, err
}

func jetBacklog(b *bench, s *server) (backlog, error) {
	if _, err := dialJetQueue(b, s, stockName); err != nil { // creates the stream and its consumer
		return backlog{}, err
	}
	js, err := b.connectJetStream(s)
	return backlog{
		fill: func(send task) error { return publishAll(b.ctx, js, send) },
		expect: func(jobs int) error { // acknowledged jobs are removed in the background
			return await(fmt.Sprint("JetStream to hold ", jobs, " jobs"), func() (bool, error) {
				stream, err := js.Stream(b.ctx, stockName)
				return err == nil && stream.CachedInfo().State.Msgs == uint64(jobs), err
			})
		},
	}, err
}
