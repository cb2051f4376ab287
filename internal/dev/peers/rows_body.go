package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
)

const (
	bodyWorkers   = 16
	keyspaceBytes = 256 << 20 // of the values that the KV rows overwrite
	bodyStarts    = 4096      // different bodies of one size
	bodyStride    = 1024      // bytes between the starts of two bodies in bodyNoise
	workerGroup   = "workers"
)

// bodyNoise contains every body. Each starts with its own offset, so a reader can verify a body
// that another worker has sent.
var bodyNoise = sync.OnceValue(func() []byte {
	data := make([]byte, bodyStarts*bodyStride+megabyte)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(data) // it never fails
	for offset := 0; offset < bodyStarts*bodyStride; offset += bodyStride {
		binary.BigEndian.PutUint32(data[offset:], uint32(offset))
	}
	return data
})

func randomBody(size int) []byte { return bodyNoise()[rand.IntN(bodyStarts)*bodyStride:][:size] }

// expectBody checks that got is one of the results of randomBody.
func expectBody(got []byte, size int) error {
	if err := expectCount("bytes", len(got), size); err != nil {
		return err
	}
	offset := min(int(binary.BigEndian.Uint32(got)), len(bodyNoise())-size)
	return expectSame(got, bodyNoise()[offset:][:size])
}

func expectSame(got, want []byte) error {
	if !bytes.Equal(got, want) {
		return errors.New("a body has changed")
	}
	return nil
}

type (
	// A trip sends one body and receives one, through the system's Go SDK. Only KV uses the key.
	trip       func(key string, body []byte) error
	tripDialer func(*bench, *server) (trip, error)
)

var bodySizes = []struct {
	name  string
	bytes int
}{{"4k", 4000}, {"100k", 100_000}, {"1m", megabyte}}

func bodyRows() (rows []row) {
	for _, domain := range []struct {
		name, work                 string
		ours, ofRedis, ofJetStream tripDialer
	}{
		{"queue", "send, receive and complete", queueTripFitz, queueTripRedis, queueTripJetStream},
		{"kv", "put and get", keyTripFitz, keyTripRedis, keyTripJetStream},
	} {
		for _, size := range bodySizes {
			name := "body-" + domain.name + "-" + size.name
			work := fmt.Sprintf("Go SDK, %s %sB, %d at once", domain.work, count(float64(size.bytes)), bodyWorkers)
			rows = append(rows, row{
				claim: claim{Name: name, Work: work, Peer: "go-redis, fsync", Operation: "body", Durable: true},
				sdk:   true,
				ours:  on(fitzServer, tripping(domain.ours, size.bytes)),
				peer:  on(flushing+redisServer, tripping(domain.ofRedis, size.bytes)),
			}, row{
				claim:  claim{Name: name + "-nats", Peer: "nats.go, fsync"},
				sameAs: name,
				peer:   on(flushing+jetStreamServer, tripping(domain.ofJetStream, size.bytes)),
			})
		}
	}
	return rows
}

// tripping returns a load of workers that share one client. No two of them use the same key.
func tripping(dial tripDialer, size int) loader {
	return func(b *bench, s *server) (*load, error) {
		one, err := dial(b, s)
		if err != nil {
			return nil, err
		}
		steps, err := many(bodyWorkers, func(worker int) (step, error) {
			return func() (int, error) {
				return 1, one(keyOf(rand.IntN(keyspaceBytes/size/bodyWorkers)*bodyWorkers+worker), randomBody(size))
			}, nil
		})
		return &load{server: s, steps: steps}, err
	}
}

func queueTripFitz(b *bench, s *server) (trip, error) {
	c, err := b.connectSDK(s)
	return func(_ string, body []byte) error {
		if _, err := c.Queue().Send(b.ctx, stockQueue, body, nil); err != nil {
			return err
		}
		got, err := c.Queue().Receive(b.ctx, stockQueue, nil)
		if err := errors.Join(err, expectCount("messages", len(got), 1)); err != nil {
			return err
		}
		return errors.Join(expectBody(got[0].Body, len(body)), got[0].Complete(b.ctx))
	}, err
}

func queueTripRedis(b *bench, s *server) (trip, error) {
	c := b.poolGoRedis(s)
	next := redis.XReadGroupArgs{Group: workerGroup, Consumer: owner, Streams: []string{stockName, ">"}, Count: 1, Block: -1}
	return func(_ string, body []byte) error {
		if err := c.XAdd(b.ctx, &redis.XAddArgs{Stream: stockName, Values: []any{"body", body}}).Err(); err != nil {
			return err
		}
		streams, err := c.XReadGroup(b.ctx, &next).Result() // an empty stream is an error
		if err != nil {
			return err
		}
		entry, p := streams[0].Messages[0], c.Pipeline()
		p.XAck(b.ctx, stockName, workerGroup, entry.ID)
		p.XDel(b.ctx, stockName, entry.ID)
		_, err = p.Exec(b.ctx)
		got, _ := entry.Values["body"].(string)
		return errors.Join(err, expectBody([]byte(got), len(body)))
	}, c.XGroupCreateMkStream(b.ctx, stockName, workerGroup, "0").Err()
}

func queueTripJetStream(b *bench, s *server) (trip, error) {
	_, queueErr := dialJetQueue(b, s, stockName) // creates the stream and its consumer
	js, err := b.connectJetStream(s)
	if err := errors.Join(queueErr, err); err != nil {
		return nil, err
	}
	consumer, err := js.Consumer(b.ctx, stockName, workerGroup)
	return func(_ string, body []byte) error {
		if _, err := js.Publish(b.ctx, stockName, body); err != nil {
			return err
		}
		m, err := consumer.Next()
		if err != nil {
			return err
		}
		return errors.Join(expectBody(m.Data(), len(body)), m.DoubleAck(b.ctx))
	}, err
}

func keyTripFitz(b *bench, s *server) (trip, error) {
	c, err := b.connectSDK(s)
	route := kvRoute(stockName)
	return func(key string, body []byte) error {
		if err := c.KV().Put(b.ctx, route, key, body, nil); err != nil {
			return err
		}
		got, _, err := c.KV().Get(b.ctx, route, key)
		return errors.Join(err, expectSame(got, body))
	}, err
}

func keyTripRedis(b *bench, s *server) (trip, error) {
	c := b.poolGoRedis(s)
	return func(key string, body []byte) error {
		if err := c.Set(b.ctx, key, body, 0).Err(); err != nil {
			return err
		}
		got, err := c.Get(b.ctx, key).Bytes()
		return errors.Join(err, expectSame(got, body))
	}, nil
}

func keyTripJetStream(b *bench, s *server) (trip, error) {
	js, err := b.connectJetStream(s)
	if err != nil {
		return nil, err
	}
	bucket, err := js.CreateKeyValue(b.ctx, jetstream.KeyValueConfig{Bucket: stockName})
	return func(key string, body []byte) error {
		if _, err := bucket.Put(b.ctx, key, body); err != nil {
			return err
		}
		got, err := bucket.Get(b.ctx, key)
		if err != nil {
			return err
		}
		return expectSame(got.Value(), body)
	}, err
}
