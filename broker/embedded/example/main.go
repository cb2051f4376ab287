// Command example is a service that hands out ticket numbers: each call to rpc://acme/tickets/next returns the next
// one. Its only argument decides where its broker is:
//
//	example embedded:unix:///tmp/tickets.sock             inside this process; callers connect to the socket
//	example fitz://localhost:4191                         a single broker
//	example fitz://a:4191,fitz://b:4191,fitz://c:4191     a cluster
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/fitzwire/fitz/broker/embedded"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: example URL | example embedded:URL")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

// run is all that depends on the topology.
func run(ctx context.Context, address string) error {
	connect := func(ctx context.Context, options ...fitz.Option) (*fitz.Client, error) {
		return fitz.Connect(ctx, address, options...)
	}
	if listen, ok := strings.CutPrefix(address, "embedded:"); ok {
		hub, err := embedded.Start(ctx, embedded.Options{Listen: []string{listen}})
		if err != nil {
			return err
		}
		defer hub.Close()
		connect = hub.Connect
	}
	client, err := connect(ctx, fitz.WithWaitForBroker())
	if err != nil {
		return err
	}
	return errors.Join(serve(ctx, client), client.Close())
}

// serve answers calls until ctx is cancelled.
func serve(ctx context.Context, client *fitz.Client) error {
	_, err := client.RPC().Serve(ctx, "rpc://acme/tickets/next", func(ctx context.Context, _ *fitz.RPCRequest) ([]byte, error) {
		return nextTicket(ctx, client.KV())
	}, nil)
	if err != nil {
		return err
	}
	fmt.Println("serving rpc://acme/tickets/next")
	<-ctx.Done()
	return nil
}

// nextTicket increments the counter in a transaction, so copies of the service that share a broker never repeat a number.
func nextTicket(ctx context.Context, kv *fitz.KVClient) (ticket []byte, err error) {
	err = kv.Update(ctx, "kv://acme/tickets/counter", nil, func(tx *fitz.KVTransaction) error {
		stored, found, err := tx.Get(ctx, "last")
		last := 0
		if found {
			last, err = strconv.Atoi(string(stored))
		}
		if err != nil {
			return err
		}
		ticket = []byte(strconv.Itoa(last + 1))
		return tx.Put(ctx, "last", ticket)
	})
	return ticket, err
}
