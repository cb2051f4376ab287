package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// jobsPerRequest is how many jobs fit one ENQUEUE_BATCH, rounded down.
const jobsPerRequest = 200

// A deepQueue is the client of one queue, which holds the records from head up to tail.
type deepQueue struct {
	fitzQueue
	head, tail int
}

// overBacklog measures a queue at each depth, and then kills and restarts its broker.
func overBacklog(b *bench) ([]*curve, error) {
	s, err := b.startIn(largeServer, b.dir)
	if err != nil {
		return nil, err
	}
	depths, q := curveSizes(b.largest), new(deepQueue)
	f, fillingErr := newFilling(s, "Backlog", "job", depths)
	q.fitzConn, err = b.dialFitz(s)
	if err := errors.Join(fillingErr, err); err != nil {
		return nil, err
	}
	requests := &curve{Title: "Backlog: time of a request", Timed: true, Sizes: depths}
	for _, n := range depths {
		if err := f.growTo(n, "send in bulk", q.fill); err != nil {
			return nil, err
		}
		if err := errors.Join(f.weigh(), q.timeRequests(b, f.server, requests), q.restart(b, f)); err != nil {
			return nil, fmt.Errorf("backlog of %d: %w", n, err)
		}
	}
	return []*curve{requests, f.cpu, f.bytes}, nil
}

// fill deepens the queue from one depth to another.
func (q *deepQueue) fill(from, to int) error {
	request := wire.QueueEnqueueBatchRequest{Route: stockQueue}
	for depth := from + 1; depth <= to; depth++ {
		request.Entries = append(request.Entries, wire.QueueEntry{Body: record(q.tail)})
		q.tail++
		if depth%jobsPerRequest == 0 || depth == to {
			q.ask(wire.TypeQueueEnqueueBatch, &request, nil)
			request.Entries = request.Entries[:0]
		}
		if depth%fillBatch == 0 {
			if err := q.settle(); err != nil {
				return err
			}
		}
	}
	return q.settle()
}

func (q *deepQueue) send() error {
	q.tail++
	return q.offer(q.tail - 1)
}

// reserveOldest fails unless the broker delivers the jobs in order.
func (q *deepQueue) reserveOldest() error {
	body, err := q.reserve()
	if err != nil {
		return err
	}
	q.head++
	return expectRecord(body, q.head-1)
}

// timeRequests sends, reserves and completes one job at a time, which keeps the depth.
func (q *deepQueue) timeRequests(b *bench, s *server, c *curve) error {
	requests := []struct {
		name string
		run  func() error
	}{{"send", q.send}, {"reserve", q.reserveOldest}, {"complete", q.complete}}
	times := make([][]float64, len(requests))
	cycle := func() (int, error) {
		for i, r := range requests {
			began := time.Now()
			if err := r.run(); err != nil {
				return 0, fmt.Errorf("%s: %w", r.name, err)
			}
			times[i] = append(times[i], float64(time.Since(began)))
		}
		return 1, nil
	}
	if _, err := b.sample(serial(s, cycle), claim{}); err != nil {
		return err
	}
	for i, r := range requests {
		c.add(timeOf(r.name), median(times[i]))
	}
	return nil
}

// restart kills the broker, and records the size of its files and the CPU time until it delivers again.
func (q *deepQueue) restart(b *bench, f *filling) error {
	f.kill()
	onDisk, err := bytesBelow(b.dir)
	if err != nil {
		return err
	}
	f.bytes.add(diskSpace, float64(onDisk)/float64(f.held))
	if f.server, err = b.startIn(largeServer, b.dir); err != nil {
		return err
	}
	if q.fitzConn, err = b.dialFitz(f.server); err != nil {
		return err
	}
	if err := q.reserveOldest(); err != nil {
		return err
	}
	used, err := cpuTime(f.pid)
	f.cpu.add(restarting, float64(used)/float64(f.held))
	return errors.Join(err, f.expectHeld(b, "fitz_queue_messages"), q.complete(), q.send())
}
