// Command job sends a unique job and sets a queue's policy, as docs/guides/job-order.md describes.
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
	const reports = "queue://acme/ops/reports"
	for range 2 {
		sent, err := client.Queue().Submit(ctx, reports, []byte("march"), &fitz.QueueSubmitOptions{Unique: "report-march"})
		if err != nil {
			return err
		}
		fmt.Println("duplicate:", sent.Duplicate)
	}
	return client.Queue().Configure(ctx, "queue://acme/jobs/mail", &fitz.QueueConfigureOptions{
		Concurrency:  new(uint32(20)),
		Rate:         new(uint32(50)),
		MaxAttempts:  new(uint32(10)),
		KeepFinished: new(time.Hour),
		KeepDead:     new(7 * 24 * time.Hour),
	})
}
