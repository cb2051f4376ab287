// Command schedule shows the schedule of docs/guides/schedules.md. It runs until the next minute begins.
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
	const report, reports = "schedule://acme/ops/report/run", "queue://acme/ops/reports"
	options := &fitz.DefineOptions{Queue: reports, TimeZone: "Europe/Berlin"}
	if _, err := client.Schedule().Define(ctx, report, "* * * * *", []byte("sales"), options); err != nil {
		return err
	}
	// A service would call Consume.
	jobs, err := client.Queue().Receive(ctx, reports, &fitz.ReceiveOptions{Wait: 2 * time.Minute})
	if err != nil {
		return err
	}
	for _, job := range jobs {
		fmt.Println(job.Headers["fitz-schedule"], "is due")
		fmt.Printf("making the report on %s\n", job.Body)
		if err := job.Complete(ctx); err != nil {
			return err
		}
	}
	return client.Schedule().Cancel(ctx, report)
}
