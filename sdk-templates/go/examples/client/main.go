// Command client connects with a token source and with TLS, as docs/guides/clients.md describes.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	ctx := context.Background()
	if err := withToken(ctx); err != nil {
		log.Fatal(err)
	}
	if err := withTLS(ctx, os.Getenv("SECRETS")); err != nil {
		log.Fatal(err)
	}
}

func withToken(ctx context.Context) error {
	source := func(ctx context.Context) (string, error) {
		return os.Getenv("ACCESS_TOKEN"), nil // or ask your identity provider; ctx carries the connect timeout
	}
	client, err := fitz.Connect(ctx, os.Getenv("TOKEN_URL"), fitz.WithTokenSource(source))
	if errors.Is(err, fitz.ErrAuthRejected) {
		return fmt.Errorf("get another token: %w", err)
	}
	if err != nil {
		return err
	}
	defer client.Close()
	fmt.Println("ready with a JWT")
	return nil
}

func withTLS(ctx context.Context, secrets string) error {
	client, err := fitz.Connect(ctx, os.Getenv("TLS_URL"),
		fitz.WithTokenFile(secrets+"/token"),
		fitz.WithCAFile(secrets+"/ca.pem"),                                  // trust only these CAs
		fitz.WithServerName("broker.example.org"),                           // instead of the URL's host
		fitz.WithClientCertificate(secrets+"/cert.pem", secrets+"/key.pem")) // for mutual TLS
	switch {
	case errors.Is(err, fitz.ErrConfigInvalid): // a file that is missing or bad, or an address without TLS
		return err
	case errors.Is(err, fitz.ErrConnRefused): // unreachable, or an invalid certificate; the message says which
		return err
	case err != nil:
		return err
	}
	defer client.Close()
	fmt.Println("ready with TLS")
	return nil
}
