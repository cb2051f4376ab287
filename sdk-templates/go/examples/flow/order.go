package main

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

const (
	orders  = "queue://acme/shop/orders"
	packing = "queue://acme/shop/packing"
	day     = 24 * time.Hour
)

// Order is the job of a flow.
type Order struct {
	Number string   `json:"number"`
	Items  []string `json:"items"`
}

// Charge is a payment.
type Charge struct {
	ID string `json:"id"`
}

// Approval is the value of a signal.
type Approval struct {
	By string `json:"by"`
}

// Shop is the application's own code.
type Shop interface {
	Pay(ctx context.Context, order Order) (Charge, error)
	Refund(ctx context.Context, charge Charge) error
	Ship(ctx context.Context, labels []string) error
	Mail(ctx context.Context, to string) error
}

// order takes a payment, has the parcels packed in parallel, waits for a day, and ships once someone approves.
func order(ctx context.Context, flow *fitz.Flow, client *fitz.Client, shop Shop, o Order) error {
	pay := func(ctx context.Context) (Charge, error) { return shop.Pay(ctx, o) }
	charge, err := fitz.Step(ctx, flow, "charge", pay, nil)
	if err != nil {
		return err
	}
	err = flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := typed.NewQueue[string](client, packing).SendMany(ctx, o.Items, &fitz.SendManyOptions{Parent: parent})
		return err
	})
	if err != nil {
		return err
	}
	if _, err := flow.Wait(ctx, "pack", 0); err != nil {
		return err // job.suspended, until all parcels are packed
	}
	parcels, err := fitz.Results[string](ctx, flow, "pack")
	if err != nil {
		return err
	}
	var labels []string
	for _, parcel := range parcels {
		labels = append(labels, *parcel.Result)
	}
	if err := flow.Sleep(ctx, "cool-off", day); err != nil {
		return err
	}
	approval, err := fitz.Wait[Approval](ctx, flow, "approval", 7*day)
	if err != nil {
		return err
	}
	if approval == nil {
		return flow.Step(ctx, "refund", func(ctx context.Context) error { return shop.Refund(ctx, charge) }, nil)
	}
	return flow.Step(ctx, "ship", func(ctx context.Context) error { return shop.Ship(ctx, labels) }, nil)
}

// consumeOrders starts a worker that runs the flow of each order.
func consumeOrders(ctx context.Context, client *fitz.Client, shop Shop) error {
	handle := func(ctx context.Context, o Order, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			return order(ctx, flow, client, shop, o)
		})
	}
	_, err := typed.NewQueue[Order](client, orders).Consume(ctx, handle, nil)
	return err
}

// consumeParcels starts an ordinary worker that returns the label of each parcel.
func consumeParcels(ctx context.Context, client *fitz.Client) error {
	pack := func(_ context.Context, item string, _ *fitz.QueueMessage) (string, error) {
		return "label-" + item, nil
	}
	_, err := typed.NewResultQueue[string, string](client, packing).Consume(ctx, pack, nil)
	return err
}

// approve sends the signal for which an order waits.
func approve(ctx context.Context, client *fitz.Client, id uint64) error {
	_, err := typed.NewQueue[Order](client, orders).Signal(ctx, id, "approval", Approval{By: "ada"}, nil)
	return err
}
