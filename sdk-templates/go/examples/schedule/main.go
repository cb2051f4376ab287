// Command schedule shows the schedule of docs/guides/schedules.md. It runs until the next minute begins.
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
	if err := feed(ctx, client); err != nil {
		return err
	}
	messages, err := client.Queue().Receive(ctx, "queue://acme/ops/reports", nil)
	if err != nil {
		return err
	}
	for _, m := range messages {
		fmt.Printf("making the report on %s\n", m.Body)
		if err := m.Complete(ctx); err != nil {
			return err
		}
	}
	return client.Schedule().Cancel(ctx, "schedule://acme/ops/report/run")
}

func feed(ctx context.Context, client *fitz.Client) error {
	const report = "schedule://acme/ops/report/run"
	occurrences, err := client.Schedule().Subscribe(ctx, report, nil)
	if err != nil {
		return err
	}
	defer occurrences.Close()
	entry := fitz.ScheduleEntry{Route: report, Cron: "* * * * *", Payload: []byte("sales"), Single: true}
	if err := client.Schedule().Create(ctx, entry); err != nil {
		return err
	}
	for occurrence, err := range occurrences.All(ctx) {
		if err != nil {
			return err
		}
		if occurrence.Gap != nil {
			continue // an occurrence may have been missed
		}
		fmt.Println(occurrence.Route, "is due")
		if _, err := client.Queue().Send(ctx, "queue://acme/ops/reports", occurrence.Body, nil); err != nil {
			return err
		}
		break // a service would keep running
	}
	return nil
}
