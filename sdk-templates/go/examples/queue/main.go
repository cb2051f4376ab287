// Command queue shows the consumer of docs/guides/queues.md.
package main

import (
	"context"
	"errors"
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
	const orders = "queue://acme/shop/orders"
	for _, order := range []string{"tea", "milk"} {
		if _, err := client.Queue().Send(ctx, orders, []byte(order), nil); err != nil {
			return err
		}
	}
	again := make(chan struct{})
	consumer, err := client.Queue().Consume(ctx, orders, func(ctx context.Context, m *fitz.QueueMessage) error {
		booked, err := book(ctx, client.KV(), m)
		switch {
		case err != nil:
			return err
		case !booked:
			fmt.Printf("%s was booked before\n", m.Body)
			close(again)
			return nil
		}
		fmt.Printf("booked %s\n", m.Body)
		if string(m.Body) == "milk" {
			return errors.New("simulated failure after the work, to force a redelivery")
		}
		return nil
	}, nil)
	if err != nil {
		return err
	}
	<-again // a service would wait for a shutdown signal
	return consumer.Drain(ctx)
}

// book stores an order under its message ID, and reports whether the ID was new.
func book(ctx context.Context, kv *fitz.KVClient, m *fitz.QueueMessage) (bool, error) {
	err := kv.Insert(ctx, "kv://acme/shop/orders", strconv.FormatUint(m.ID, 10), m.Body, nil)
	if errors.Is(err, fitz.ErrKVKeyExists) {
		return false, nil
	}
	return err == nil, err
}
