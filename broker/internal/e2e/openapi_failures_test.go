package e2e_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// storeFailure lets a named worker fail a job with a cause and a trace, and returns the job's ID.
func storeFailure(t *testing.T, b *broker.Broker, queue string) uint64 {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	quiet := fitz.WithLogger(slog.New(slog.DiscardHandler))
	client, err := fitz.Connect(t.Context(), "tcp://"+b.Addresses()["tcp"], fitz.WithServiceName("mailer"), quiet)
	check(err)
	defer client.Close()
	id, err := client.Queue().Send(t.Context(), queue, nil, &fitz.SendOptions{MaxAttempts: 1})
	check(err)
	started := make(chan struct{})
	worker, err := client.Queue().Consume(t.Context(), queue, func(context.Context, *fitz.QueueMessage) error {
		close(started)
		panic(fmt.Errorf("mail: %w", io.EOF))
	}, nil)
	check(err)
	<-started
	check(worker.Drain(t.Context()))
	return id
}
