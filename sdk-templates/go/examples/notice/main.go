// Command notice joins a bus, as docs/guides/notices.md describes.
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
	peers, err := client.Notice().Subscribe(ctx, "notice://acme/cache/**", &fitz.SubscribeOptions{NoEcho: true})
	if err != nil {
		return err
	}
	defer peers.Close()
	if err := client.Notice().Publish(ctx, "notice://acme/cache/users/7", []byte("changed")); err != nil {
		return err
	}
	fmt.Println("only other members hear it on", peers.Pattern())
	return nil
}
