package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	listed   = 5_000
	pageSize = bounds.LeaseListPageMax
	sdkRoute = "lease://bench/area-0/job-0"
	stock    = "lease://stock/"
	oneArea  = stock + "area-1/"
)

func sdkRows() []row {
	return []row{
		{
			claim: claim{Name: "sdk-pair", Work: "serial pair through the Go SDK", Peer: "go-redis", Operation: "pair"},
			sdk:   true, ours: on(fitzServer, pairSDK), peer: on(redisServer, pairGoRedis),
		},
		{
			claim: claim{Name: "list", Work: "listing 5,000, through the Go SDKs", Peer: "NATS KV", Operation: "listing"},
			sdk:   true, ours: on(fitzServer, listAll), peer: on(jetStreamServer, listKV),
		},
		{
			claim: claim{Name: "page", Work: "listing 500 of 1,000,000, through the Go SDKs", Peer: "etcd", Operation: "listing"},
			sdk:   true, ours: on(fitzServer, listArea), peer: on(etcdServer, listEtcd),
		},
	}
}

func (b *bench) connectSDK(s *server) (*fitz.Client, error) {
	client, err := fitz.Connect(b.ctx, "fitz://"+s.Address, fitz.WithOwnerID(owner))
	if err == nil {
		b.cleanup(func() { _ = client.Close() })
	}
	return client, err
}

func pairSDK(b *bench, s *server) (*load, error) {
	client, err := b.connectSDK(s)
	return serial(s, func() (int, error) {
		held, err := client.Lease().Acquire(b.ctx, sdkRoute, longTTL, nil)
		if err != nil {
			return 0, err
		}
		return 1, held.Release(b.ctx)
	}), err
}

func pairGoRedis(b *bench, s *server) (*load, error) {
	client := redis.NewClient(&redis.Options{Addr: s.Address})
	b.cleanup(func() { _ = client.Close() })
	version, err := installedRedis()
	release := func() *redis.Cmd { return client.Do(b.ctx, "DELEX", sdkRoute, "IFEQ", owner) }
	if version.NeedsScripts() {
		release = func() *redis.Cmd { return releaseScript.Run(b.ctx, client, []string{sdkRoute}, owner) }
	}
	return serial(s, func() (int, error) {
		if err := client.SetArgs(b.ctx, sdkRoute, owner, redis.SetArgs{Mode: "NX", TTL: longTTL}).Err(); err != nil {
			return 0, err
		}
		deleted, err := release().Int()
		return 1, errors.Join(err, expectCount("deleted keys", deleted, 1))
	}), err
}

func expectCount(what string, got, want int) error {
	if got != want {
		return fmt.Errorf("%d %s, want %d", got, what, want)
	}
	return nil
}

func stockRoute(area, i int) string { return fmt.Sprintf("%sarea-%d/job-%d", stock, area, i) }

// pagedRoute fills one area after the other with a page of routes.
func pagedRoute(i int) string { return stockRoute(i/pageSize, i) }

// A holder is a session with its leases.
type holder struct {
	*fitzConn
	leases []lease
}

// fill acquires the routes of the numbers from from up to to, in as few sessions as may hold them.
func (b *bench) fill(s *server, from, to int, route func(int) string) (holders []holder, err error) {
	all := make([]lease, to-from)
	for i := range all {
		all[i] = lease{route: route(from + i), seconds: uint64(longTTL.Seconds())}
	}
	for leases := range slices.Chunk(all, bounds.LeasesPerSessionMax) {
		c, err := b.dialFitz(s)
		if err != nil {
			return nil, err
		}
		for batch := range slices.Chunk(leases, bounds.SDKInFlightMax) {
			if err := exchange(c, acquire, batch); err != nil {
				return nil, err
			}
		}
		holders = append(holders, holder{c, leases})
	}
	return holders, nil
}

func listAll(b *bench, s *server) (*load, error) { return b.listSDK(s, listed, stock+"**", listed) }

func listArea(b *bench, s *server) (*load, error) {
	return b.listSDK(s, b.largest, oneArea+"*", pageSize)
}

func (b *bench) listSDK(s *server, held int, selector string, want int) (*load, error) {
	if _, err := b.fill(s, 0, held, pagedRoute); err != nil {
		return nil, err
	}
	client, err := b.connectSDK(s)
	return serial(s, func() (int, error) {
		n := 0
		for page, err := range client.Lease().List(selector, &fitz.ListOptions{PageSize: pageSize}).Pages(b.ctx) {
			if err != nil {
				return 0, err
			}
			n += len(page.Items)
		}
		return 1, expectCount("leases", n, want)
	}), err
}

func (b *bench) fillKV(s *server) (jetstream.KeyValue, error) {
	js, err := b.connectJetStream(s)
	if err != nil {
		return nil, err
	}
	kv, err := js.CreateKeyValue(b.ctx, jetstream.KeyValueConfig{Bucket: "leases", Storage: jetstream.MemoryStorage})
	for i := 0; i < listed && err == nil; i++ {
		_, err = kv.PutString(b.ctx, subjectOf(pagedRoute(i)), owner)
	}
	return kv, err
}

func listKV(b *bench, s *server) (*load, error) {
	kv, err := b.fillKV(s)
	return serial(s, func() (int, error) {
		w, err := kv.WatchAll(b.ctx)
		if err != nil {
			return 0, err
		}
		n := 0
		for <-w.Updates() != nil { // nil follows the keys that are there
			n++
		}
		return 1, errors.Join(w.Stop(), expectCount("keys", n, listed))
	}), err
}

func listEtcd(b *bench, s *server) (*load, error) {
	client, err := b.dialEtcd(s)
	puts := make([]etcd.Op, etcdBatch)
	for first := 0; first < b.largest && err == nil; first += len(puts) {
		for i := range puts {
			puts[i] = etcd.OpPut(pagedRoute(first+i), owner)
		}
		_, err = client.Txn(b.ctx).Then(puts...).Commit()
	}
	// A prefix without a limit: with one, etcd would also count the keys behind the page.
	return serial(s, func() (int, error) {
		reply, err := client.Get(b.ctx, oneArea, etcd.WithPrefix(), etcd.WithSerializable())
		if err != nil {
			return 0, err
		}
		return 1, expectCount("keys", len(reply.Kvs), pageSize)
	}), err
}
