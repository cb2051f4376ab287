// Command errors cancels a call, as docs/guides/errors.md describes.
package main

import (
	"context"
	"errors"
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
	lease, err := client.Lease().Acquire(ctx, "lease://acme/renderers/1", 30*time.Second, nil)
	if err != nil {
		return err
	}
	brief, stop := context.WithTimeout(ctx, 50*time.Millisecond)
	defer stop()
	_, err = client.Lease().Acquire(brief, lease.Route(), 30*time.Second, &fitz.AcquireOptions{OwnerID: "somebody else"})
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	fmt.Println("cancelled")
	return lease.Release(ctx)
}
