package main

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	etcd "go.etcd.io/etcd/client/v3"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	prefixWatchers = 100
	watchedKeys    = 2_000
)

func watchRows() []row {
	return []row{{
		claim: claim{
			Name: "kv-watch", Work: "100 watchers of 2,000 keys, through the Go SDKs", Peer: "etcd", Operation: "change",
			Durable: true,
		},
		sdk:  true,
		ours: on(fitzServer, watching(putFitz, watchPrefixFitz)),
		peer: on(flushing+etcdServer, watching(putEtcd, watchPrefixEtcd)),
	}}
}

// A watcherDialer connects a watcher, and returns a function that waits for the next new values.
type watcherDialer func(b *bench, s *server) (next func() ([][]byte, error), err error)

// watching returns the load in which one writer adds keys one by one, and every watcher verifies
// each value.
func watching(dialWriter writerDialer, dialWatcher watcherDialer) loader {
	return func(b *bench, s *server) (*load, error) {
		write, err := dialWriter(b, s, stockName)
		for number := 0; number < watchedKeys && err == nil; number++ {
			err = write(number, 1)
		}
		if err != nil {
			return nil, err
		}
		receivers, err := many(prefixWatchers, func(int) (func() error, error) {
			next, err := dialWatcher(b, s)
			return verifyValues(next), err
		})
		written := watchedKeys
		return serial(s, b.fanOut(func() error {
			for range burst {
				if err := write(written, 1); err != nil {
					return err
				}
				written++
			}
			return nil
		}, receivers)), err
	}
}

// verifyValues returns a function that takes one value, and checks that it is the next record.
func verifyValues(next func() ([][]byte, error)) func() error {
	var values [][]byte
	number := watchedKeys - 1
	return func() (err error) {
		for len(values) == 0 {
			if values, err = next(); err != nil {
				return err
			}
		}
		value := values[0]
		values = values[1:]
		number++
		return expectRecord(value, number)
	}
}

func watchPrefixFitz(b *bench, s *server) (func() ([][]byte, error), error) {
	client, err := b.connectSDK(s)
	if err != nil {
		return nil, err
	}
	// The iterator ends with the client. Stopping it here would race with its reader.
	pull, _ := iter.Pull2(client.KV().WatchPrefix(b.ctx, kvRoute(stockName), ""))
	values := func(changes []fitz.KVChange, err error, open bool) ([][]byte, error) {
		if !open {
			return nil, errWatchEnded
		}
		// Changes come in key order, in which key-10000 precedes key-9999.
		slices.SortStableFunc(changes, func(a, b fitz.KVChange) int { return len(a.Key) - len(b.Key) })
		all := make([][]byte, len(changes))
		for i, change := range changes {
			all[i] = change.Value
		}
		return all, err
	}
	first, err := values(pull())
	return func() ([][]byte, error) { return values(pull()) }, cmp.Or(err, expectCount("keys", len(first), watchedKeys))
}

var errWatchEnded = errors.New("the watch has ended")

func watchPrefixEtcd(b *bench, s *server) (func() ([][]byte, error), error) {
	client, err := b.dialEtcd(s)
	if err != nil {
		return nil, err
	}
	first, err := client.Get(b.ctx, stockName+"/", etcd.WithPrefix())
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(b.ctx)
	b.cleanup(stop)
	replies := client.Watch(ctx, stockName+"/", etcd.WithPrefix(), etcd.WithRev(first.Header.Revision+1))
	return func() ([][]byte, error) {
		reply, open := <-replies
		if !open {
			return nil, errWatchEnded
		}
		all := make([][]byte, len(reply.Events))
		for i, event := range reply.Events {
			all[i] = event.Kv.Value
		}
		return all, reply.Err()
	}, expectCount("keys", len(first.Kvs), watchedKeys)
}
