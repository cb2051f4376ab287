// Command flow runs the flows of a shop's orders until it gets SIGTERM or Ctrl-C. Its tests also run a saga, a loop, a
// wait for the first of two signals, an agent and a subscription.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	client, err := fitz.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer client.Close()
	shop := printingShop{os.Stdout}
	if err := errors.Join(consumeOrders(ctx, client, shop), consumeParcels(ctx, client)); err != nil {
		return err
	}
	return client.RunUntilSignal(ctx)
}

// printingShop prints what a real shop would do.
type printingShop struct{ out io.Writer }

func (s printingShop) Pay(_ context.Context, o Order) (Charge, error) {
	_, err := fmt.Fprintln(s.out, "charged for", strings.Join(o.Items, ","))
	return Charge{ID: "ch_1"}, err
}

func (s printingShop) Refund(_ context.Context, charge Charge) error {
	_, err := fmt.Fprintln(s.out, "refunded", charge.ID)
	return err
}

func (s printingShop) Ship(_ context.Context, labels []string) error {
	_, err := fmt.Fprintln(s.out, "shipped", strings.Join(labels, ", "))
	return err
}

func (s printingShop) Mail(_ context.Context, to string) error {
	_, err := fmt.Fprintln(s.out, "mailed", to)
	return err
}
