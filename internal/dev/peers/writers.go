package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	recordBytes = 256
	crowd       = 64       // clients
	fillBatch   = smallest // records in one write of a setup
	noiseBytes  = 1 << 20

	stockName   = "stock"
	redisSynced = "Redis, fsync" // the peer with appendfsync always
)

var noise = func() []byte {
	data := make([]byte, noiseBytes+recordBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return data
}()

// record returns the value, message or record of a number. It cannot be compressed, and differs from the million around it.
func record(number int) []byte { return noise[number*(recordBytes+1)%noiseBytes:][:recordBytes] }

func expectRecord(got []byte, number int) error {
	if !bytes.Equal(got, record(number)) {
		return fmt.Errorf("got %.16q in place of record %d", got, number)
	}
	return nil
}

func keyOf(number int) string { return "key-" + strconv.Itoa(number) }

// A writer stores the n records from first on, and returns when all are acknowledged. Its records follow each other from 0.
type writer func(first, n int) error

// A writerDialer connects a writer to the keyspace, queue or log of that name.
type writerDialer func(b *bench, s *server, name string) (writer, error)

// writing returns the setup in which each client writes n records at a time to a place of its own.
func writing(dial writerDialer, clients, n int) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		steps, err := many(clients, func(i int) (step, error) {
			write, err := dial(b, s, clientName(i))
			return repeated(write, n), err
		})
		return &load{server: s, steps: steps}, err
	}
}

// sharedPlace returns a dialer whose writers all use one keyspace, queue or log. No two write the same number.
func sharedPlace(dial writerDialer) writerDialer {
	return func(b *bench, s *server, name string) (writer, error) {
		write, err := dial(b, s, stockName)
		i, nameErr := strconv.Atoi(strings.TrimPrefix(name, clientPrefix))
		return func(number, _ int) error { return write(number*crowd+i, 1) }, errors.Join(err, nameErr)
	}
}

const clientPrefix = "client-"

func clientName(i int) string { return clientPrefix + strconv.Itoa(i) }

func repeated(write writer, n int) step {
	next := 0
	return func() (int, error) {
		next += n
		return n, write(next-n, n)
	}
}

// stockUp writes n records, and returns when the server has no work left of them.
func (b *bench) stockUp(dial writerDialer, s *server, name string, n int) error {
	write, err := dial(b, s, name)
	for first := 0; first < n && err == nil; first += fillBatch {
		err = write(first, min(fillBatch, n-first))
	}
	if err != nil {
		return err
	}
	return s.awaitIdleAfter(compactionDelay)
}

// A transaction asks for the three requests with which KV and streams write. Its COMMIT is with sync.
type transaction struct {
	*fitzConn
	begin, commit func()
	change        func(number int)
}

func kvRoute(name string) string     { return "kv://bench/data/" + name }
func queueRoute(name string) string  { return "queue://bench/jobs/" + name }
func streamRoute(name string) string { return "stream://bench/logs/" + name }

func kvTransaction(c *fitzConn, name string) transaction {
	route, opened := kvRoute(name), new(wire.KVBeginReplyView)
	return transaction{
		fitzConn: c,
		begin: func() {
			c.ask(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadWrite}, opened)
		},
		change: func(number int) {
			c.ask(wire.TypeKVPut, &wire.KVPutRequest{Tx: opened.Tx, Route: route, Key: []byte(keyOf(number)), Value: record(number)}, nil)
		},
		commit: func() {
			sync := wire.KVCommitExt{Persistence: wire.KVPersistenceSync}
			c.ask(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: opened.Tx, Route: route, HasExt: true, Ext: sync}, nil)
		},
	}
}

// append names the offset of a record, so that the broker refuses one that does not follow the last (S-11).
func (c *fitzConn) append(session uint64, offset int, body []byte) {
	c.ask(wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: session, ExpectedOffset: uint64(offset), Body: body}, nil)
}

func (c *fitzConn) commit(session uint64) {
	c.ask(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: session, Sync: true}, nil)
}

func streamTransaction(c *fitzConn, name string) transaction {
	route, opened := streamRoute(name), new(wire.StreamBeginReplyView)
	return transaction{
		fitzConn: c,
		begin:    func() { c.ask(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, opened) },
		change:   func(number int) { c.append(opened.AppendSession, number, record(number)) },
		commit:   func() { c.commit(opened.AppendSession) },
	}
}

// open waits for BEGIN, whose reply has the id that the other requests need, and asks for the changes.
func (t transaction) open(first, n int) error {
	t.begin()
	err := t.settle()
	for i := range n {
		t.change(first + i)
	}
	return err
}

// write sends COMMIT directly behind a single change. Of several, one might be refused and the others committed, so it waits for those.
func (t transaction) write(first, n int) error {
	err := t.open(first, n)
	if err == nil && n > 1 {
		err = t.settle()
	}
	if err != nil {
		return err
	}
	t.commit()
	return t.settle()
}

// beginningAhead is for one record at a time. It sends the next BEGIN behind each COMMIT (K-21, S-19), and so always holds its route.
func beginningAhead(of func(*fitzConn, string) transaction) writerDialer {
	return func(b *bench, s *server, name string) (writer, error) {
		c, err := b.dialFitz(s)
		if err != nil {
			return nil, err
		}
		t := of(c, name)
		return func(number, _ int) error {
			t.change(number)
			t.commit()
			t.begin()
			return t.settle()
		}, t.open(0, 0)
	}
}

// putFitz writes a single key with WRITE, and several in a transaction.
func putFitz(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialFitz(s)
	route, several := kvRoute(name), kvTransaction(c, name)
	return func(first, n int) error {
		if n > 1 {
			return several.write(first, n)
		}
		c.ask(wire.TypeKVWrite, &wire.KVWriteRequest{Route: route, Key: []byte(keyOf(first)), Value: record(first), Sync: true}, nil)
		return c.settle()
	}, err
}

// appendFitz writes what fits one request with APPEND_BATCH, and more in an append session.
func appendFitz(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialFitz(s)
	route, several := streamRoute(name), streamTransaction(c, name)
	return func(first, n int) error {
		if n > commitRecords {
			return several.write(first, n)
		}
		c.appendBatch(route, first, n)
		return c.settle()
	}, err
}

// appendBatch asks to append n records from first on, at the offset first.
func (c *fitzConn) appendBatch(route string, first, n int) {
	request := &wire.StreamAppendBatchRequest{Route: route, ExpectedOffset: uint64(first), HasExpectedOffset: true, Sync: true}
	for i := range n {
		request.Records = append(request.Records, wire.StreamNewRecord{Body: record(first + i)})
	}
	c.ask(wire.TypeStreamAppendBatch, request, nil)
}

func (c *fitzConn) enqueue(route string, number int) {
	c.ask(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Body: record(number)}, nil)
}

func enqueueFitz(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialFitz(s)
	route := queueRoute(name)
	return func(first, n int) error {
		for i := range n {
			c.enqueue(route, first+i)
		}
		return c.settle()
	}, err
}

// commanding returns the writer that sends a command of Redis for each record.
func commanding(request func(c redisConn, name string, number int), reply func(c redisConn, number int) error) writerDialer {
	return func(b *bench, s *server, name string) (writer, error) {
		c, err := b.dialRedis(s)
		return func(first, n int) error {
			for i := range n {
				request(c, name, first+i)
			}
			err := c.flush()
			for i := 0; i < n && err == nil; i++ {
				err = reply(c, first+i)
			}
			return err
		}, err
	}
}

var (
	setRedis = commanding(
		func(c redisConn, name string, number int) {
			c.put("*3\r\n$3\r\nSET\r\n", name+"/"+keyOf(number), codec.Alias(record(number)))
		},
		func(c redisConn, _ int) error { return c.expectLine("+OK\r\n") },
	)
	addRedis = commanding(
		func(c redisConn, name string, number int) {
			c.put("*5\r\n$4\r\nXADD\r\n", name, entryID(number), "body", codec.Alias(record(number)))
		},
		func(c redisConn, number int) error { return c.expectBulk(entryID(number)) },
	)
	// addSharedRedis leaves the ID to Redis, as several writers of one stream must.
	addSharedRedis = commanding(
		func(c redisConn, name string, number int) {
			c.put("*5\r\n$4\r\nXADD\r\n", name, "*", "body", codec.Alias(record(number)))
		},
		func(c redisConn, _ int) error { return c.expectEntryID() },
	)
)

func entryID(number int) string { return "1-" + strconv.Itoa(number) }

func publishJetStream(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialJetStream(s, name)
	if err != nil {
		return nil, err
	}
	return func(first, n int) error { return c.store(name, first, n) }, c.addStream(name, jetstream.LimitsPolicy)
}

func (b *bench) dialEtcd(s *server) (*etcd.Client, error) {
	client, err := etcd.New(etcd.Config{Endpoints: []string{s.Address}, Logger: zap.NewNop()}) // it would log every attempt in a failover
	if err == nil {
		b.cleanup(func() { _ = client.Close() })
	}
	return client, err
}

// putEtcd is for one record at a time.
func putEtcd(b *bench, s *server, name string) (writer, error) {
	client, err := b.dialEtcd(s)
	return func(number, _ int) error {
		_, err := client.Put(b.ctx, name+"/"+keyOf(number), codec.Alias(record(number)))
		return err
	}, err
}
