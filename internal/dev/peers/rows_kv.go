package main

import (
	"errors"
	"math/rand/v2"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func kvRows() []row {
	put := func(c claim, clients int) row {
		c.Peer, c.Operation, c.Durable = "etcd", "write", true
		return row{claim: c, ours: on(fitzServer, writing(putFitz, clients, 1)), peer: on(flushing+etcdServer, writing(putEtcd, clients, 1))}
	}
	set := on(flushing+redisServer, writing(setRedis, crowd, 1))
	return []row{
		put(claim{Name: "kv-put-1", Work: "one PUT with sync, 1 client"}, 1),
		put(claim{Name: "kv-put-64", Work: "one PUT with sync, 64 clients"}, crowd),
		{claim: claim{Name: "kv-set-64", Peer: redisSynced}, sameAs: "kv-put-64", peer: set},
		{
			claim: claim{Name: "kv-three", Work: "BEGIN, PUT, COMMIT, 64 clients", Peer: redisSynced, Operation: "write", Durable: true},
			ours:  on(fitzServer, writing(beginningAhead(kvTransaction), crowd, 1)), peer: set,
		},
		{
			claim: claim{Name: "kv-one-keyspace", Work: "64 writers of one keyspace, through the Go SDK", Peer: "go-redis, fsync",
				Operation: "write", Durable: true},
			sdk: true, ours: on(fitzServer, putSDK), peer: on(flushing+redisServer, setGoRedis),
		},
		{
			claim: claim{Name: "kv-read", Work: "a lone get, 64 clients", Peer: "Redis", Operation: "read"},
			ours:  on(fitzServer, getting(putFitz, readKeyFitz)), peer: on(redisServer, getting(setRedis, getRedis)),
		},
	}
}

// A getterDialer returns a function that reads the key of a number, and verifies its value.
type getterDialer func(b *bench, s *server, name string) (get func(number int) error, err error)

func getting(fill writerDialer, dial getterDialer) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		keys := b.largest / 10
		if err := b.stockUp(fill, s, stockName, keys); err != nil {
			return nil, err
		}
		gets, err := many(crowd, func(int) (func(int) error, error) { return dial(b, s, stockName) })
		if err != nil {
			return nil, err
		}
		var steps, readAll []step
		for i, get := range gets {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			steps = append(steps, func() (int, error) { return 1, get(random.IntN(keys)) })
			readAll = append(readAll, func() (_ int, err error) {
				for number := i; number < keys && err == nil; number += crowd {
					err = get(number)
				}
				return 0, err
			})
		}
		_, err = drive(b.ctx, readAll, 0, false) // fills the cache
		return &load{server: s, steps: steps}, err
	}
}

func readKeyFitz(b *bench, s *server, name string) (func(int) error, error) {
	c, err := b.dialFitz(s)
	route, found := kvRoute(name), new(wire.KVReadReplyView)
	return func(number int) error {
		c.ask(wire.TypeKVRead, &wire.KVReadRequest{Route: route, Key: []byte(keyOf(number))}, found)
		if err := c.settle(); err != nil {
			return err
		}
		return expectRecord(found.Row.Value, number)
	}, err
}

func getRedis(b *bench, s *server, name string) (func(int) error, error) {
	c, err := b.dialRedis(s)
	return func(number int) error {
		c.put("*2\r\n$3\r\nGET\r\n", name+"/"+keyOf(number))
		return errors.Join(c.flush(), c.expectBulk(codec.Alias(record(number))))
	}, err
}
