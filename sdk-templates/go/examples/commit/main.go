// Command commit shows the patterns that docs/guides/commits.md describes.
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
	var commit fitz.Commit
	commit.Append("stream://acme/shop/events", fitz.StreamEntry{Type: "ordered", Body: []byte("17")}, nil)
	if _, err := client.Commit(ctx, &commit); err != nil {
		return err
	}
	for range 2 { // the second time finds no new record
		if err := invoice(ctx, client); err != nil {
			return err
		}
	}
	if err := restockTwice(ctx, client); err != nil {
		return err
	}
	return report(ctx, client)
}

// invoice sends one job for each record after the stored position.
func invoice(ctx context.Context, client *fitz.Client) error {
	const state = "kv://acme/shop/invoicing"
	stored, _, err := client.KV().GetEntry(ctx, state, "position") // empty at the first start
	if err != nil {
		return err
	}
	version := stored.Version
	options := &fitz.ReadOptions{Cursor: string(stored.Value)}
	reader := client.Stream().Read("stream://acme/shop/*", options) // a service would Follow
	for record, err := range reader.All(ctx) {
		if err != nil {
			return err
		}
		var commit fitz.Commit
		commit.Put(state, "position", []byte(record.Cursor()), &fitz.CommitPutOptions{IfVersion: &version})
		commit.Send("queue://acme/shop/invoices", fitz.QueueEntry{Body: record.Body})
		results, err := client.Commit(ctx, &commit)
		if err != nil {
			return err // start again from the stored position
		}
		version = results[0]
		fmt.Printf("invoice for %s\n", record.Body)
	}
	return nil
}

// restockTwice runs two jobs. Each adds one to the stock, however often it is delivered.
func restockTwice(ctx context.Context, client *fitz.Client) error {
	const stock = "kv://acme/shop/stock"
	restock := func(ctx context.Context, m *fitz.QueueMessage) error {
		item := string(m.Body)
		for {
			entry, found, err := client.KV().GetEntry(ctx, stock, item)
			count := 0
			if found {
				count, err = strconv.Atoi(string(entry.Value))
			}
			if err != nil {
				return err
			}
			var commit fitz.Commit
			commit.Put(stock, item, fmt.Append(nil, count+1), &fitz.CommitPutOptions{IfVersion: &entry.Version})
			_, err = m.Commit(ctx, &commit)
			if errors.Is(err, fitz.ErrQueueMessageNotFound) {
				return nil // another delivery has committed
			}
			if !errors.Is(err, fitz.ErrKVVersionConflict) {
				return err
			}
		}
	}
	const jobs = "queue://acme/shop/restock"
	worker, err := client.Queue().Consume(ctx, jobs, restock, nil)
	if err != nil {
		return err
	}
	for range 2 {
		if _, err := client.Queue().Send(ctx, jobs, []byte("tea"), nil); err != nil {
			return err
		}
	}
	for changes, err := range client.KV().WatchPrefix(ctx, stock, "tea") { // a service would call client.RunUntilSignal
		if err != nil {
			return err
		}
		if len(changes) > 0 && string(changes[0].Value) == "2" {
			break
		}
	}
	fmt.Println("2 in stock")
	return worker.Drain(ctx)
}

// report writes a key only while it holds the lease.
func report(ctx context.Context, client *fitz.Client) error {
	const daily = "lease://acme/reports/daily"
	return client.Lease().Run(ctx, daily, 30*time.Second, nil, func(ctx context.Context, lease *fitz.Lease) error {
		var commit fitz.Commit
		commit.Put("kv://acme/reports/daily", "total", []byte("42"), nil)
		if _, err := client.Commit(ctx, commit.Fence(lease)); err != nil {
			return err
		}
		fmt.Println("the total is 42")
		return nil
	})
}
