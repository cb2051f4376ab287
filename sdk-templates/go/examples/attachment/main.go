// Command attachment streams an attachment through a call, as docs/guides/attachments.md describes.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"strings"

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
	const route = "rpc://acme/video/copy"
	worker, err := client.RPC().Serve(ctx, route, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		if r.Attachment == nil {
			return nil, errors.New("no film")
		}
		output, input := io.Pipe() // an encoder would be in between
		defer output.Close()
		go func() { input.CloseWithError(client.Download(ctx, *r.Attachment, input)) }()
		return []byte("done"), r.Upload(output)
	}, &fitz.ServeOptions{Attachments: true})
	if err != nil {
		return err
	}
	defer worker.Close()

	var copied bytes.Buffer
	options := &fitz.CallOptions{Upload: strings.NewReader("frames"), Download: &copied}
	if _, err := client.RPC().Call(ctx, route, nil, options); err != nil {
		return err
	}
	fmt.Println("copied", copied.String())
	return nil
}
