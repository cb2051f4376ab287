// Command kv shows the patterns of docs/guides/kv.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	ctx := context.Background()
	client, err := fitz.Connect(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if err := run(ctx, client); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, client *fitz.Client) error {
	kv := client.KV()
	if err := configure(ctx, kv); err != nil {
		return err
	}
	for range 2 {
		swapped, err := compareAndSet(ctx, kv, "kv://acme/config/web", "theme/colour", "green", "red")
		if err != nil {
			return err
		}
		fmt.Println("green to red:", swapped)
	}
	for range 3 {
		visits, err := increment(ctx, kv, "kv://acme/counters/web", "visits")
		if err != nil {
			return err
		}
		fmt.Println("visits:", visits)
	}
	requests, err := countRequest(ctx, kv, "mia")
	if err != nil {
		return err
	}
	fmt.Println("requests in this minute:", requests)
	if err := lead(ctx, client); err != nil {
		return err
	}
	return listUsers(ctx, kv)
}

func countRequest(ctx context.Context, kv *fitz.KVClient, user string) (int64, error) {
	return kv.Increment(ctx, "kv://acme/counters/api", user, 1, &fitz.KVIncrementOptions{TTL: time.Minute})
}

func lead(ctx context.Context, client *fitz.Client) (err error) {
	const cluster = "kv://acme/billing/cluster"
	held, err := client.KV().Hold(ctx, cluster, "leader", []byte("node-1"), 30*time.Second, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, held.Release(context.WithoutCancel(ctx))) }()
	leading, stop := held.Context(ctx) // cancelled when the key is lost
	defer stop()
	var commit fitz.Commit
	commit.Check(cluster, "leader", held.Version()).Put(cluster, "plan", []byte("monthly"), nil)
	if _, err := client.Commit(leading, &commit); err != nil {
		return err
	}
	fmt.Println("node-1 wrote the plan")
	return nil
}

func configure(ctx context.Context, kv *fitz.KVClient) error {
	const config = "kv://acme/config/web"
	if err := kv.Put(ctx, config, "theme/colour", []byte("blue"), nil); err != nil {
		return err
	}
	for changes, err := range kv.WatchPrefix(ctx, config, "theme/") {
		if err != nil {
			return err
		}
		for _, change := range changes {
			fmt.Printf("%s is %s\n", change.Key, change.Value)
			if string(change.Value) == "green" {
				return nil // a service would keep watching
			}
		}
		// This could be any other program.
		if err := kv.Put(ctx, config, "theme/colour", []byte("green"), nil); err != nil {
			return err
		}
	}
	return nil
}

func compareAndSet(ctx context.Context, kv *fitz.KVClient, route, key, from, to string) (bool, error) {
	entry, found, err := kv.GetEntry(ctx, route, key)
	if err != nil || !found || string(entry.Value) != from {
		return false, err
	}
	_, err = kv.Set(ctx, route, key, []byte(to), &fitz.SetOptions{IfVersion: &entry.Version})
	if errors.Is(err, fitz.ErrKVVersionConflict) {
		return false, nil // another writer was faster
	}
	return err == nil, err
}

func increment(ctx context.Context, kv *fitz.KVClient, route, key string) (count int, err error) {
	err = kv.Update(ctx, route, nil, func(tx *fitz.KVTransaction) error {
		value, found, err := tx.Get(ctx, key)
		if found {
			count, err = strconv.Atoi(string(value))
		}
		if err != nil {
			return err
		}
		count++
		return tx.Put(ctx, key, []byte(strconv.Itoa(count)))
	})
	return count, err
}

func listUsers(ctx context.Context, kv *fitz.KVClient) error {
	const users = "kv://acme/shop/users"
	err := kv.Update(ctx, users, nil, func(tx *fitz.KVTransaction) error {
		for i := range 250 {
			if err := tx.Put(ctx, fmt.Sprintf("user/%03d", i), nil); err != nil {
				return err
			}
		}
		return nil
	})
	for start := "user/"; err == nil && start != ""; {
		var keys []string
		if keys, start, err = page(ctx, kv, users, "user/", start, 100); err == nil {
			fmt.Println(keys[0], "to", keys[len(keys)-1])
		}
	}
	return err
}

// page returns up to size keys from start, and the next page's start, which is empty after the last page.
func page(ctx context.Context, kv *fitz.KVClient, route, prefix, start string, size int) ([]string, string, error) {
	var keys []string
	for pair, err := range kv.Scan(ctx, route, &fitz.ScanOptions{Prefix: prefix, Start: start, PageSize: size + 1}) {
		if err != nil {
			return nil, "", err
		}
		if len(keys) == size {
			return keys, pair.Key, nil
		}
		keys = append(keys, pair.Key)
	}
	return keys, "", nil
}
