package main

import (
	"errors"
	"math/rand/v2"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	putTerms  = "Both flush before the success. "
	etcdTerms = putTerms + "etcd, one member, keeps the history of its keys and could replicate. Its client is that of its makers, over gRPC."
	oneTerms  = "What three requests cost where one would do. The client sends the next BEGIN behind its COMMIT, so that both sides have one round trip, " +
		"one flush and the same store; it holds its route between its writes."
	stockName = "stock"
)

func kvRows() []row {
	put := func(c claim, clients int, kind string, peer writerDialer) row {
		c.Operation = "write"
		return row{claim: c, ours: on(fitzServer, compacting(writing(putFitz, clients, 1))), peer: on(kind, compacting(writing(peer, clients, 1)))}
	}
	return []row{
		put(claim{Name: "kv-put-1", Work: "one PUT with sync, 1 client", Peer: "etcd", Target: 1, Guarantees: etcdTerms}, 1, flushing+etcdServer, putEtcd),
		put(claim{Name: "kv-put-64", Work: "one PUT with sync, 64 clients", Peer: "etcd", Target: 3, Guarantees: etcdTerms}, crowd, flushing+etcdServer, putEtcd),
		put(claim{Name: "kv-set-64", Work: "one PUT with sync, 64 clients", Peer: "Redis, fsync", Target: 0.65,
			Guarantees: putTerms + "Redis gets a `SET`, with `appendfsync always`, and keeps all data in memory."}, crowd, flushing+redisServer, setRedis),
		threeRequests("kv-three", "BEGIN, PUT, COMMIT, 64 clients", kvTransaction),
		{
			claim: claim{Name: "kv-get", Work: "GET in an open transaction, 64 clients", Peer: "Redis", Operation: "read", Target: 0.8,
				Guarantees: "Random keys of 100,000, which fit into the memory of both and were each read before. " +
					"Fitz reads the moment of its read-only BEGIN from a cache in front of an ordered store, Redis the present from a hash table."},
			ours: on(fitzServer, getting(putFitz, getFitz)), peer: on(redisServer, getting(setRedis, getRedis)),
		},
		{
			claim: claim{Name: "kv-read", Work: "a lone get, 64 clients", Peer: "Redis", Operation: "read", Target: 0.9,
				Guarantees: "As `kv-get`, but each read is one READ without a transaction, and also returns the key's version."},
			ours: on(fitzServer, getting(putFitz, readKeyFitz)), peer: on(redisServer, getting(setRedis, getRedis)),
		},
		{
			claim: claim{Name: "kv-one-keyspace", Work: "64 writers of one keyspace, through the Go SDK", Peer: "go-redis, fsync", Operation: "write", Target: 1,
				Guarantees: putTerms + sharedTerms},
			sdk: true, ours: on(fitzServer, compacting(putSDK)), peer: on(flushing+redisServer, compacting(setGoRedis)),
		},
	}
}

func threeRequests(name, work string, of func(*fitzConn, string) transaction) row {
	return row{
		claim: claim{Name: name, Work: work, Peer: "Fitz, ENQUEUE", Operation: "write", Guarantees: oneTerms},
		ours:  on(fitzServer, writing(beginningAhead(of), crowd, 1)), peer: on(fitzServer, writing(enqueueFitz, crowd, 1)),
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
		get, err := dial(b, s, stockName)
		for number := 0; number < keys && err == nil; number++ {
			err = get(number)
		}
		if err != nil {
			return nil, err
		}
		steps, err := many(crowd, func(i int) (step, error) {
			get, err := dial(b, s, stockName)
			random := rand.New(rand.NewPCG(uint64(i), 0))
			return func() (int, error) { return 1, get(random.IntN(keys)) }, err
		})
		return &load{server: s, steps: steps}, err
	}
}

func getFitz(b *bench, s *server, name string) (func(int) error, error) {
	c, err := b.dialFitz(s)
	if err != nil {
		return nil, err
	}
	route, opened, found := kvRoute(name), new(wire.KVBeginReplyView), new(wire.KVGetReplyView)
	c.ask(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadOnly}, opened)
	return func(number int) error {
		c.ask(wire.TypeKVGet, &wire.KVGetRequest{Tx: opened.Tx, Route: route, Key: []byte(keyOf(number))}, found)
		if err := c.settle(); err != nil {
			return err
		}
		return expectRecord(found.Value, number)
	}, c.settle()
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
