// Command stream shows the patterns of docs/guides/streams.md.
package main

import (
	"context"
	"fmt"
	"log"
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
	for _, item := range []string{"tea", "milk"} {
		if err := order(ctx, client, item); err != nil {
			return err
		}
	}
	for range 2 { // the second time goes on where the first has ended
		if err := project(ctx, client, 1); err != nil {
			return err
		}
	}
	consumer, err := startInvoicing(ctx, client)
	if err != nil {
		return err
	}
	for { // a service would call client.RunUntilSignal
		info, err := client.Stream().ConsumerInfo(ctx, "queue://acme/shop/invoices", nil)
		if err != nil {
			return err
		}
		if info.Lag == 0 {
			return consumer.Drain(ctx)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// order changes the state and records the event, both or neither.
func order(ctx context.Context, client *fitz.Client, item string) error {
	var commit fitz.Commit
	commit.Put("kv://acme/shop/state", "order/"+item, []byte("open"), nil)
	commit.Append("stream://acme/shop/events", fitz.StreamEntry{Type: "ordered", Body: []byte(item)}, nil)
	results, err := client.Commit(ctx, &commit)
	if err != nil {
		return err
	}
	fmt.Printf("ordered %s at offset %d\n", item, results[1])
	return nil
}

// project applies the given number of records to a view. A service would follow forever.
func project(ctx context.Context, client *fitz.Client, records int) error {
	const view = "kv://acme/shop/view"
	cursor, _, err := client.KV().Get(ctx, view, "position") // empty at the first start
	if err != nil {
		return err
	}
	options := &fitz.ReadOptions{Cursor: string(cursor)}
	for record, err := range client.Stream().Follow("stream://acme/shop/*", options).All(ctx) {
		if err != nil {
			return err
		}
		var commit fitz.Commit
		commit.Put(view, "latest", record.Body, nil)
		commit.Put(view, "position", []byte(record.Cursor()), nil)
		if _, err := client.Commit(ctx, &commit); err != nil {
			return err
		}
		fmt.Printf("projected %s, position %d\n", record.Body, record.Position)
		if records--; records == 0 {
			break
		}
	}
	return nil
}

func startInvoicing(ctx context.Context, client *fitz.Client) (*fitz.QueueConsumer, error) {
	invoice := func(_ context.Context, m *fitz.QueueMessage) error {
		fmt.Printf("invoice for %s, offset %s\n", m.Body, m.Headers["fitz-offset"])
		return nil // an error retries the job, and its stream waits
	}
	options := &fitz.StreamConsumeOptions{Types: []string{"ordered"}, Concurrency: 8}
	return client.Stream().Consume(ctx, "stream://acme/shop/*", "queue://acme/shop/invoices", invoice, options)
}
