package fitztest

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/deploy"
)

// WithContract applies a contract file to the tenant of anonymous clients before Start returns, as "fitz contract
// apply" does, and again after a Restart that loses the data. It may be repeated. A contract that is invalid or cannot
// be applied fails the test.
func WithContract(path string) Option {
	return func(o *options) { o.contracts = append(o.contracts, path) }
}

func (b *Broker) applyContracts() {
	b.tb.Helper()
	for _, path := range b.options.contracts {
		if err := b.applyContract(path); err != nil {
			b.tb.Fatal(fmt.Errorf("fitztest: %s is not applied: %w", path, err))
		}
	}
}

func (b *Broker) applyContract(path string) error {
	declared, found, err := contract.Load(path)
	if err != nil {
		return err
	}
	if len(found) > 0 {
		return errors.New(found.String())
	}
	ctx := context.Background()
	// The empty token keeps the client from reading FITZ_TOKEN_FILE.
	client, err := fitz.Connect(ctx, b.plainURL(), fitz.WithDialer(b.DialDirect), fitz.WithClock(b.Clock()), fitz.WithToken(""))
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	_, err = deploy.Apply(ctx, client, declared, deploy.Options{Waiting: func() {}, Applied: func(deploy.Change) {}})
	return err
}
