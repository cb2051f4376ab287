// Command stream shows the patterns of docs/guides/streams.md.
package main

import (
	"context"
	"fmt"
	"log"
	"strconv"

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
		if err := order(ctx, client.KV(), item); err != nil {
			return err
		}
	}
	for range 2 { // the second time finds nothing to do
		if err := relay(ctx, client); err != nil {
			return err
		}
	}
	for range 2 { // the second time goes on where the first has ended
		if err := project(ctx, client, 1); err != nil {
			return err
		}
	}
	if err := replay(ctx, client); err != nil {
		return err
	}
	messages, err := client.Queue().Receive(ctx, "queue://acme/shop/invoices", &fitz.ReceiveOptions{Count: 10})
	if err != nil {
		return err
	}
	for _, m := range messages {
		fmt.Printf("invoice for %s\n", m.Body)
		if err := m.Complete(ctx); err != nil {
			return err
		}
	}
	return nil
}

// order changes the state and records the event in one transaction. An event's number is its stream offset.
func order(ctx context.Context, kv *fitz.KVClient, item string) error {
	return kv.Update(ctx, "kv://acme/shop/state", nil, func(tx *fitz.KVTransaction) error {
		value, found, err := tx.Get(ctx, "events")
		var n uint64
		if found {
			n, err = strconv.ParseUint(string(value), 10, 64)
		}
		if err != nil {
			return err
		}
		// A failed write also fails the later ones, so checking the last is enough.
		_ = tx.Put(ctx, "order/"+item, []byte("open"))
		_ = tx.Put(ctx, fmt.Sprintf("outbox/%020d", n), []byte(item))
		return tx.Put(ctx, "events", strconv.AppendUint(nil, n+1, 10))
	})
}

// relay moves the outbox into the stream. It can be rerun after a crash at any point without duplicating events.
func relay(ctx context.Context, client *fitz.Client) error {
	const state, events = "kv://acme/shop/state", "stream://acme/shop/events"
	info, err := client.Stream().Info(ctx, events)
	if err != nil {
		return err
	}
	writer := client.Stream().Writer(events, info.Next, nil)
	unsent := &fitz.ScanOptions{Prefix: "outbox/", Start: fmt.Sprintf("outbox/%020d", info.Next)}
	for pair, err := range client.KV().Scan(ctx, state, unsent) {
		if err != nil {
			return err
		}
		offset, err := writer.Append(ctx, fitz.StreamEntry{Type: "ordered", Body: pair.Value})
		if err != nil {
			return err
		}
		fmt.Printf("relayed %s to offset %d\n", pair.Value, offset)
	}
	return client.KV().Update(ctx, state, nil, func(tx *fitz.KVTransaction) error {
		return tx.DeleteRange(ctx, "outbox/", fmt.Sprintf("outbox/%020d", writer.Offset()))
	})
}

// project applies the given number of records to a view. A service would follow forever.
func project(ctx context.Context, client *fitz.Client, records int) error {
	const view = "kv://acme/shop/view"
	value, found, err := client.KV().Get(ctx, view, "position")
	var from uint64
	if found {
		from, err = strconv.ParseUint(string(value), 10, 64)
	}
	if err != nil {
		return err
	}
	for record, err := range client.Stream().Follow("stream://acme/shop/*", &fitz.ReadOptions{From: from}).All(ctx) {
		if err != nil {
			return err
		}
		err = client.KV().Update(ctx, view, &fitz.WriteOptions{Buffered: true}, func(tx *fitz.KVTransaction) error {
			_ = tx.Put(ctx, "latest", record.Body)
			return tx.Put(ctx, "position", strconv.AppendUint(nil, record.Position, 10))
		})
		if err != nil {
			return err
		}
		fmt.Printf("projected %s, position %d\n", record.Body, record.Position)
		if records--; records == 0 {
			break
		}
	}
	return nil
}

// replay enqueues every record of one type.
func replay(ctx context.Context, client *fitz.Client) error {
	reader := client.Stream().Read("stream://acme/shop/*", &fitz.ReadOptions{Types: []string{"ordered"}})
	for record, err := range reader.All(ctx) {
		if err != nil {
			return err
		}
		if _, err := client.Queue().Send(ctx, "queue://acme/shop/invoices", record.Body, nil); err != nil {
			return err
		}
	}
	fmt.Println("replayed up to position", reader.Position())
	return nil
}
