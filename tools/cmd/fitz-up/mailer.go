package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// The job that fails into the dead letters, for a newcomer to find and retry.
const (
	mailQueue    = "queue://demo/mail/receipts"
	mailBody     = `{"to":"customer@example.com","subject":"Your receipt","order":1042,"total_cents":1350}`
	mailAttempts = 2
	mailGroup    = "customer@example.com"
	mailRestart  = time.Second

	mailConcurrency  = 4
	mailKeepFinished = 24 * time.Hour
)

var errMailboxFull = errors.New("smtp: 452 4.2.2 the mailbox of customer@example.com is full; try again later")

// runMailer sends that job and consumes its queue until ctx ends. It starts again after an error, since the broker may be killed.
func runMailer(ctx context.Context, address string, out io.Writer) {
	for {
		if err := mail(ctx, address, out); ctx.Err() == nil {
			fmt.Fprintln(out, "up     the mailer starts again after:", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(mailRestart):
		}
	}
}

func mail(ctx context.Context, address string, out io.Writer) error {
	client, err := fitz.Connect(ctx, address, fitz.WithLogger(slog.New(slog.DiscardHandler))) // the broker logs the dead letter
	if err != nil {
		return err
	}
	defer client.Close()
	// With a record, the live page can say that the retried job has succeeded.
	concurrency, keep := uint32(mailConcurrency), mailKeepFinished
	if err := client.Queue().Configure(ctx, mailQueue,
		&fitz.QueueConfigureOptions{Concurrency: &concurrency, KeepFinished: &keep}); err != nil {
		return err
	}
	if err := sendReceipt(ctx, client); err != nil {
		return err
	}
	consumer, err := client.Queue().Consume(ctx, mailQueue, func(_ context.Context, m *fitz.QueueMessage) error {
		// Only an operator's retry resets the attempts of a job that has failed. By then the mailbox has room.
		if m.Attempt > 1 || m.LastError == "" {
			return errMailboxFull
		}
		fmt.Fprintf(out, "up     job %d was retried, and its receipt is sent\n", m.ID)
		return m.SetResult([]byte("250 2.0.0 accepted for delivery"))
	}, nil)
	if err != nil {
		return err
	}
	defer consumer.Close()
	return consumer.Wait(ctx)
}

// sendReceipt sends the job, unless an earlier run has left it in the queue.
func sendReceipt(ctx context.Context, client *fitz.Client) error {
	for _, err := range client.Queue().Peek(ctx, mailQueue, nil) {
		return err
	}
	options := &fitz.SendOptions{
		MaxAttempts: mailAttempts, Group: mailGroup,
		Headers: &fitz.Headers{"content-type": "application/json", "template": "receipt"},
	}
	_, err := client.Queue().Send(ctx, mailQueue, []byte(mailBody), options)
	return err
}
