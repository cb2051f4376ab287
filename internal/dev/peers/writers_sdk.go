package main

import (
	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// sharing returns the load of a crowd of writers that use one function. No two get the same number.
func sharing(s *server, write func(number int) error) (*load, error) {
	steps, err := many(crowd, func(i int) (step, error) {
		return repeated(func(n, _ int) error { return write(n*crowd + i) }, 1), nil
	})
	return &load{server: s, steps: steps}, err
}

func putSDK(b *bench, s *server) (*load, error) {
	client, err := b.connectSDK(s)
	if err != nil {
		return nil, err
	}
	route := kvRoute(stockName)
	return sharing(s, func(number int) error { return client.KV().Put(b.ctx, route, keyOf(number), record(number), nil) })
}

func appendSDK(b *bench, s *server) (*load, error) {
	client, err := b.connectSDK(s)
	if err != nil {
		return nil, err
	}
	route := streamRoute(stockName)
	return sharing(s, func(number int) error {
		_, err := client.Stream().Append(b.ctx, route, nil, fitz.StreamEntry{Body: record(number)})
		return err
	})
}

func (b *bench) poolGoRedis(s *server) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.Address, PoolSize: crowd})
	b.cleanup(func() { _ = client.Close() })
	return client
}

func setGoRedis(b *bench, s *server) (*load, error) {
	client := b.poolGoRedis(s)
	return sharing(s, func(number int) error { return client.Set(b.ctx, keyOf(number), record(number), 0).Err() })
}

func addGoRedis(b *bench, s *server) (*load, error) {
	client := b.poolGoRedis(s)
	return sharing(s, func(number int) error {
		return client.XAdd(b.ctx, &redis.XAddArgs{Stream: stockName, Values: []any{"body", record(number)}}).Err()
	})
}
