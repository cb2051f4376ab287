package embedded_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/fitzwire/fitz/broker/embedded"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// A service hosts its own broker, and another program calls it directly.
func Example() {
	ctx := context.Background()
	hub, err := embedded.Start(ctx, embedded.Options{Listen: []string{"fitz://127.0.0.1:0"}})
	check(err)
	defer hub.Close()

	service, err := hub.Connect(ctx)
	check(err)
	defer service.Close()
	_, err = service.RPC().Serve(ctx, "rpc://acme/greet", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
		return append([]byte("hello, "), r.Body...), nil
	}, nil)
	check(err)

	caller, err := fitz.Connect(ctx, hub.URLs()[0]) // this could be any SDK, in another process
	check(err)
	defer caller.Close()
	answer, err := caller.RPC().Call(ctx, "rpc://acme/greet", []byte("Ada"), nil)
	check(err)
	fmt.Println(string(answer))
	// Output: hello, Ada
}

// With a data directory, data outlives the broker.
func ExampleStart_dataDir() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "fitz")
	check(err)
	defer os.RemoveAll(dir)

	for range 2 {
		hub, err := embedded.Start(ctx, embedded.Options{DataDir: dir})
		check(err)
		client, err := hub.Connect(ctx)
		check(err)
		_, found, err := client.KV().Get(ctx, "kv://acme/app/state", "started")
		check(err)
		fmt.Println("started before:", found)
		check(client.KV().Put(ctx, "kv://acme/app/state", "started", []byte("yes"), nil))
		check(client.Close())
		hub.Shutdown(ctx)
	}
	// Output:
	// started before: false
	// started before: true
}
