package main

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func queueRows() []row {
	send := func(c claim, clients int, ours, peer writerDialer) row {
		c.Peer, c.Operation, c.Durable = redisSynced, "message", true
		return row{claim: c, ours: on(fitzServer, writing(ours, clients, 1)), peer: on(flushing+redisServer, writing(peer, clients, 1))}
	}
	return []row{
		{
			claim: claim{Name: "queue-sync", Work: "send, reserve, complete, 64 clients of one queue", Peer: "JetStream, fsync",
				Operation: "message", Durable: true},
			ours: on(fitzServer, working(dialFitzQueue)), peer: on(flushing+jetStreamServer, working(dialJetQueue)),
		},
		{claim: claim{Name: "queue-plain", Peer: "JetStream, no fsync"}, sameAs: "queue-sync", peer: on(jetStreamServer, working(dialJetQueue))},
		send(claim{Name: "queue-send", Work: "send with fsync, 1 client"}, 1, enqueueFitz, addRedis),
		send(claim{Name: "queue-send-64", Work: "64 senders of one queue"}, crowd,
			sharedPlace(enqueueFitz), sharedPlace(addSharedRedis)),
		{
			claim: claim{Name: "queue-depth", Work: "RESERVE at a depth of 1,000,000", Peer: "Fitz, at 1,000", Operation: "message",
				Timed: true, Durable: true},
			ours: on(fitzServer, func(b *bench, s *server) (*load, error) { return b.reserveAt(s, b.largest) }),
			peer: on(fitzServer, func(b *bench, s *server) (*load, error) { return b.reserveAt(s, smallest) }),
		},
	}
}

// A workQueue is a raw client of the one queue of a server. Each method is one round trip.
type workQueue interface {
	offer(number int) error
	reserve() (body []byte, err error)
	complete() error // the last message that was reserved
}

func working(dial func(b *bench, s *server, name string) (workQueue, error)) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		open := newLedger()
		steps, err := many(crowd, func(i int) (step, error) {
			q, err := dial(b, s, clientName(i))
			return func() (int, error) { return 1, workOnce(q, open) }, err
		})
		return &load{server: s, steps: steps}, err
	}
}

// workOnce always finds a message, because no client reserves more than it has sent.
func workOnce(q workQueue, open *ledger) error {
	if err := q.offer(open.add()); err != nil {
		return err
	}
	body, err := q.reserve()
	if err == nil {
		err = open.remove(body)
	}
	if err != nil {
		return err
	}
	return q.complete()
}

// A ledger has the messages that are sent and not yet reserved.
type ledger struct {
	sync.Mutex
	last   int
	bodies map[[recordBytes]byte]bool
}

func newLedger() *ledger { return &ledger{bodies: map[[recordBytes]byte]bool{}} }

func (l *ledger) add() (number int) {
	l.Lock()
	defer l.Unlock()
	l.last++
	l.bodies[[recordBytes]byte(record(l.last))] = true
	return l.last
}

func (l *ledger) remove(body []byte) error {
	l.Lock()
	defer l.Unlock()
	if len(body) != recordBytes || !l.bodies[[recordBytes]byte(body)] {
		return fmt.Errorf("message %.16q is delivered twice, or was never sent", body)
	}
	delete(l.bodies, [recordBytes]byte(body))
	return nil
}

var stockQueue = queueRoute(stockName)

type fitzQueue struct {
	*fitzConn
	reply    wire.QueueReserveReplyView
	reserved wire.QueueReservedMessageView
}

func dialFitzQueue(b *bench, s *server, _ string) (workQueue, error) {
	c, err := b.dialFitz(s)
	return &fitzQueue{fitzConn: c}, err
}

func (q *fitzQueue) offer(number int) error {
	q.enqueue(stockQueue, number)
	return q.settle()
}

func (q *fitzQueue) reserve() ([]byte, error) {
	q.ask(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: stockQueue, Reservation: uint64(longTTL.Seconds())}, &q.reply)
	if err := q.settle(); err != nil {
		return nil, err
	}
	for m := range q.reply.Messages.All() {
		q.reserved = m
	}
	return q.reserved.Body, expectCount("messages", q.reply.Messages.Len(), 1)
}

func (q *fitzQueue) complete() error {
	q.ask(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: stockQueue, MessageID: q.reserved.MessageID, Token: q.reserved.Token}, nil)
	return q.settle()
}

type jetQueue struct {
	*jetConn
	pull string
}

func dialJetQueue(b *bench, s *server, name string) (workQueue, error) {
	c, err := b.dialJetStream(s, name)
	if err == nil {
		err = c.addStream(stockName, jetstream.WorkQueuePolicy)
	}
	if err != nil {
		return nil, err
	}
	pull, err := c.addConsumer(stockName, jetstream.ConsumerConfig{Name: workerGroup, Durable: workerGroup, AckPolicy: jetstream.AckExplicitPolicy, AckWait: longTTL})
	return jetQueue{c, pull}, err
}

func (q jetQueue) offer(number int) error   { return q.store(stockName, number, 1) }
func (q jetQueue) reserve() ([]byte, error) { return q.call(q.pull, nil) }

func (q jetQueue) complete() error {
	answer, err := q.call(string(q.replyTo), []byte("+ACK"))
	return errors.Join(err, expectCount("bytes in the answer to an acknowledgement", len(answer), 0))
}

func (b *bench) reserveAt(s *server, depth int) (*load, error) {
	if err := b.stockUp(enqueueFitz, s, stockName, depth); err != nil {
		return nil, err
	}
	q, err := dialFitzQueue(b, s, stockName)
	times, head := new(delays), 0
	return &load{server: s, delays: times, steps: []step{func() (int, error) {
		began := time.Now()
		body, err := q.reserve()
		times.note(time.Since(began))
		if err := errors.Join(err, expectRecord(body, head)); err != nil {
			return 0, err
		}
		head++
		return 1, errors.Join(q.complete(), q.offer(head+depth-1))
	}}}, err
}
