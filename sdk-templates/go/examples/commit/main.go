// Command commit stores a reader's position with its results, as docs/guides/commits.md describes.
package main

import (
	"context"
	"fmt"
	"log"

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
	return nil
}

// invoice sends one job for each record after the stored position.
func invoice(ctx context.Context, client *fitz.Client) error {
	const state = "kv://acme/shop/invoicing"
	stored, found, err := client.KV().GetEntry(ctx, state, "position")
	var options fitz.ReadOptions
	if found {
		_, err = fmt.Sscan(string(stored.Value), &options.From, &options.DataID)
	}
	if err != nil {
		return err
	}
	version := stored.Version
	reader := client.Stream().Read("stream://acme/shop/*", &options) // a service would Follow
	for record, err := range reader.All(ctx) {
		if err != nil {
			return err
		}
		var commit fitz.Commit
		position := fmt.Append(nil, record.Position, reader.DataID())
		commit.Put(state, "position", position, &fitz.CommitPutOptions{IfVersion: &version})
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
