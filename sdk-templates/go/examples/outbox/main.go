// Command outbox syncs many buffered writes at once, as docs/guides/acknowledgements.md describes.
package main

import (
	"context"
	"errors"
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
	buffered := &fitz.SendOptions{Buffered: true}
	for i := range 100 {
		reading := fmt.Append(nil, i)
		if _, err := client.Queue().Send(ctx, "queue://acme/plant/readings", reading, buffered); err != nil {
			return err
		}
	}
	err := client.Sync(ctx, fitz.LevelStored)
	if errors.Is(err, fitz.ErrCommitLevelUnreachable) {
		fmt.Println("this broker keeps its data in memory")
		return nil
	}
	if err != nil {
		return err
	}
	fmt.Println("100 stored")
	return nil
}
