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
	appendTerms   = "Both flush before the success. Fitz also numbers each record in its area, realm and family; "
	followTerms   = "From the sending of the append, or of the publish, until the follower has the record; a millisecond later the next. " +
		"Both flush first. Fitz then answers a FETCH that waits, and JetStream pushes the record. "
)

func streamRows() []row {
	commit := func(c claim, kind string, peer writerDialer) row {
		c.Work, c.Operation = "commit of one record, 64 writers", "record"
		return row{claim: c, ours: on(fitzServer, compacting(writing(appendFitz, crowd, 1))), peer: on(kind, compacting(writing(peer, crowd, 1)))}
	}
	follow := func(c claim, resources int) row {
		c.Peer, c.Operation, c.Timed, c.Tail, c.Target = "JetStream, fsync", "record", true, true, 1.5
		return row{claim: c, ours: on(fitzServer, followFitz(resources)), peer: on(flushing+jetStreamServer, followJetStream)}
	}
	return []row{
		commit(claim{Name: "stream-64", Peer: "JetStream, fsync", Target: 4,
			Guarantees: appendTerms + "JetStream, with `sync_always`, has a stream for each writer."}, flushing+jetStreamServer, publishJetStream),
		commit(claim{Name: "stream-xadd-64", Peer: "Redis, fsync", Target: 0.5,
			Guarantees: appendTerms + "Redis gets an `XADD`, with `appendfsync always`, and keeps all data in memory."}, flushing+redisServer, addRedis),
		{
			claim: claim{Name: "stream-one-log", Work: "64 writers of one stream, through the Go SDK", Peer: "go-redis, fsync", Operation: "record", Target: 0.9,
				Guarantees: appendTerms + "Redis gets an `XADD`. " + sharedTerms},
			sdk: true, ours: on(fitzServer, compacting(appendSDK)), peer: on(flushing+redisServer, compacting(addGoRedis)),
		},
		threeRequests("stream-three", "BEGIN, APPEND, COMMIT, 64 writers", streamTransaction),
		{
			claim: claim{Name: "stream-batch", Work: "commits of 100 records, 1 writer", Peer: "JetStream", Operation: "record", Target: 0.5,
				Guarantees: "A commit is atomic and flushed, and takes one round trip. JetStream, as it comes, gets 4,000 publishes at a time, and acknowledges each without a flush."},
			ours: on(fitzServer, writing(appendFitz, 1, commitRecords)), peer: on(jetStreamServer, writing(publishJetStream, 1, asyncWindow)),
		},
		{
			claim: claim{Name: "stream-read", Work: "reading 1,000,000 records in order", Peer: "JetStream", Operation: "record", Target: 1,
				Guarantees: "Both read files that the system has in its cache. Fitz keeps nothing between pages. JetStream has a consumer as nats.go makes an ordered one: " +
					"in memory, without acknowledgements, with requests for 500 messages, one of them ahead."},
			ours: on(fitzServer, readFitz), peer: on(jetStreamServer, readJetStream),
		},
		follow(claim{Name: "follow", Work: "commit to follower, quiet logs, p99",
			Guarantees: followTerms + "The commits go round 64 resources."}, crowd),
		follow(claim{Name: "follow-busy", Work: "commit to follower, one busy log, p99",
			Guarantees: followTerms + "All commits go to one resource."}, 1),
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
	return serial(s, func() (int, error) {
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
	return serial(s, func() (int, error) {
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
	times := delays{}
	return &load{server: s, delays: times, least: tailRounds * b.round, steps: []step{repeated(func(number, _ int) error {
		if err := prepare(number); err != nil {
			return err
		}
		time.Sleep(commitPause)
		began := time.Now()
		if err := deliver(number); err != nil {
			return fmt.Errorf("record %d: %w", number, err)
		}
		times.note("delivery", time.Since(began))
		return finish()
	}, 1)}}
}

func followFitz(resources int) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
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
			w.appendBatch(streamRoute(clientName(number%resources)), number/resources, number, 1)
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
