package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	commitRecords = 100
	asyncWindow   = 4000 // publishes without an acknowledgement, as nats.go allows them
	pullBatch     = 500  // messages, as nats.go asks for them
	commitPause   = time.Millisecond
)

func streamRows() []row {
	add := on(flushing+redisServer, writing(addRedis, crowd, 1))
	return []row{
		{
			claim: claim{Name: "stream-64", Work: "commit of one record, 64 writers", Peer: "JetStream, fsync", Operation: "record",
				Durable: true},
			ours: on(fitzServer, writing(appendFitz, crowd, 1)), peer: on(flushing+jetStreamServer, writing(publishJetStream, crowd, 1)),
		},
		{claim: claim{Name: "stream-xadd-64", Peer: redisSynced}, sameAs: "stream-64", peer: add},
		{
			claim: claim{Name: "stream-one-log", Work: "64 writers of one stream, through the Go SDK", Peer: "go-redis, fsync",
				Operation: "record", Durable: true},
			sdk: true, ours: on(fitzServer, appendSDK), peer: on(flushing+redisServer, addGoRedis),
		},
		{
			claim: claim{Name: "stream-xadd-100", Work: "commits of 100 records, 1 writer", Peer: redisSynced, Operation: "record",
				Durable: true},
			ours: on(fitzServer, writing(appendFitz, 1, commitRecords)), peer: on(flushing+redisServer, writing(addRedis, 1, commitRecords)),
		},
		{
			claim:  claim{Name: "stream-batch", Peer: "JetStream, no fsync"},
			sameAs: "stream-xadd-100", peer: on(jetStreamServer, writing(publishJetStream, 1, asyncWindow)),
		},
		{
			claim: claim{Name: "stream-read", Work: "reading 1,000,000 records in order", Peer: "JetStream", Operation: "record"},
			ours:  on(fitzServer, readFitz), peer: on(jetStreamServer, readJetStream),
		},
		{
			claim: claim{Name: "follow-busy", Work: "commit to follower, one busy log, p99", Peer: "JetStream, fsync", Operation: "record",
				Timed: true, Tail: true, Durable: true},
			ours: on(fitzServer, followFitz), peer: on(flushing+jetStreamServer, followJetStream),
		},
	}
}

// A logReader verifies that the records of a selector are those of the numbers from 0 on.
type logReader struct {
	*fitzConn
	selector string
	reply    wire.StreamReadReplyView
	position int
}

func (r *logReader) request(from int) error {
	r.ask(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: r.selector, FromOffset: uint64(from), Limit: bounds.StreamReadItemsMax}, &r.reply)
	return r.flush()
}

// readTo reads to the end, which must be at that offset. It asks for the next page before it looks at the records of the last.
func (r *logReader) readTo(end int) error {
	err := r.request(r.position)
	for more := true; more && err == nil; {
		if err = r.settle(); err != nil {
			break
		}
		page := r.reply.Page
		if more = page.HasMore; more {
			err = r.request(r.position + page.Items.Len())
		}
		for item := range page.Items.All() {
			if err := expectRecord(item.Content.Stored.Entry.Body, r.position); err != nil {
				return err
			}
			r.position++
		}
	}
	return errors.Join(err, expectCount("records", r.position, end))
}

func readFitz(b *bench, s *server) (*load, error) {
	if err := b.stockUp(appendFitz, s, stockName, b.largest); err != nil {
		return nil, err
	}
	c, err := b.dialFitz(s)
	return oneStep(s, func() (int, error) {
		r := logReader{fitzConn: c, selector: streamRoute(stockName)}
		return b.largest, r.readTo(b.largest)
	}), err
}

func readJetStream(b *bench, s *server) (*load, error) {
	if err := b.stockUp(publishJetStream, s, stockName, b.largest); err != nil {
		return nil, err
	}
	c, err := b.dialJetStream(s, "reader")
	consumers, batch := 0, []byte(strconv.Itoa(pullBatch))
	return oneStep(s, func() (int, error) {
		consumers++
		pull, err := c.addConsumer(stockName, jetstream.ConsumerConfig{Name: clientName(consumers), AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true})
		c.request(pull, batch)
		for i := 0; i < b.largest && err == nil; i++ {
			if i%pullBatch == 0 && i+pullBatch < b.largest {
				c.request(pull, batch)
				if err := c.flush(); err != nil {
					return 0, err
				}
			}
			err = c.expect(i)
		}
		return b.largest, err
	}), err
}

// following returns the load that times deliver for one record after the other. prepare and finish run around it, and are not timed.
func (b *bench) following(s *server, prepare, deliver func(number int) error, finish func() error) *load {
	times := new(delays)
	return &load{server: s, delays: times, steps: []step{repeated(func(number, _ int) error {
		if err := prepare(number); err != nil {
			return err
		}
		time.Sleep(commitPause)
		began := time.Now()
		if err := deliver(number); err != nil {
			return fmt.Errorf("record %d: %w", number, err)
		}
		times.note(time.Since(began))
		return finish()
	}, 1)}}
}

func followFitz(b *bench, s *server) (*load, error) {
	w, writerErr := b.dialFitz(s)
	c, err := b.dialFitz(s)
	if err := errors.Join(writerErr, err); err != nil {
		return nil, err
	}
	page := new(wire.StreamFetchReplyView)
	prepare := func(number int) error {
		c.ask(wire.TypeStreamFetch, &wire.StreamFetchRequest{
			Selector: streamRoute("*"), Position: uint64(number), Limit: bounds.StreamReadItemsMax, Wait: bounds.StreamFetchWaitMsMax,
		}, page)
		w.appendBatch(streamRoute(stockName), number, 1)
		return c.flush()
	}
	deliver := func(number int) error {
		err := errors.Join(w.flush(), c.settle())
		for r := range page.Records.All() {
			err = errors.Join(err, expectRecord(r.Body, number))
		}
		return errors.Join(err, expectCount("records", page.Records.Len(), 1))
	}
	return b.following(s, prepare, deliver, w.settle), err
}

func followJetStream(b *bench, s *server) (*load, error) {
	w, writerErr := b.dialJetStream(s, "writer")
	r, err := b.dialJetStream(s, "follower")
	if err = errors.Join(writerErr, err); err == nil {
		err = w.addStream(stockName, jetstream.LimitsPolicy)
	}
	if err == nil {
		_, err = w.addConsumer(stockName, jetstream.ConsumerConfig{Name: "follower", DeliverSubject: r.inbox, AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true})
	}
	prepare := func(number int) error {
		w.request(stockName, record(number))
		return nil
	}
	deliver := func(number int) error { return errors.Join(w.flush(), r.expect(number)) }
	return b.following(s, prepare, deliver, w.stored), err
}
