package main

import (
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// SagaShop calls the payment provider and the carrier. A call that is repeated with its key has no second effect.
type SagaShop interface {
	Charge(ctx context.Context, key string) error
	Ship(ctx context.Context, key string) error
	// CancelShipment succeeds if nothing was shipped, and the carrier then rejects a late request with this key.
	CancelShipment(ctx context.Context, key string) error
	Refund(ctx context.Context, key string) error
}

// saga ships an order or refunds it, and never does both.
func saga(ctx context.Context, flow *fitz.Flow, shop SagaShop, o Order) (string, error) {
	step := func(name string, call func(context.Context, string) error, key string) error {
		run := func(ctx context.Context) error { return call(ctx, key) }
		return flow.Step(ctx, name, run, &fitz.StepOptions{Timeout: 30 * time.Second})
	}
	shipment := o.Number + "/ship" // each effect has its own idempotency key
	if err := step("charge", shop.Charge, o.Number+"/charge"); err != nil {
		return "", err
	}
	err := step("ship", shop.Ship, shipment)
	if _, failed := errors.AsType[*fitz.StepFailed](err); !failed {
		return "shipped", err
	}
	if err := step("cancel-shipment", shop.CancelShipment, shipment); err != nil {
		return "", err
	}
	return "refunded", step("refund", shop.Refund, o.Number+"/refund")
}

// consumeSagas starts a worker that runs the saga of each order. The saga's ending is the job's result.
func consumeSagas(ctx context.Context, client *fitz.Client, shop SagaShop) error {
	handle := func(ctx context.Context, o Order, m *fitz.QueueMessage) (ending string, err error) {
		err = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) (err error) {
			ending, err = saga(ctx, flow, shop, o)
			return err
		})
		return ending, err
	}
	_, err := typed.NewResultQueue[Order, string](client, orders).Consume(ctx, handle, nil)
	return err
}

// remind mails one person a day. Its steps are mail, mail#2 and mail#3.
func remind(ctx context.Context, flow *fitz.Flow, shop Shop) error {
	for _, person := range []string{"ada", "bob", "cy"} {
		mail := func(ctx context.Context) error { return shop.Mail(ctx, person) }
		if err := flow.Step(ctx, "mail", mail, nil); err != nil {
			return err
		}
		if err := flow.Sleep(ctx, "pause", day); err != nil {
			return err
		}
	}
	return nil
}

// review ships an order that is approved within a week, and otherwise mails the person who has to know.
func review(ctx context.Context, flow *fitz.Flow, shop Shop, o Order) error {
	answer, err := fitz.First[Approval](ctx, flow, []string{"approved", "rejected"}, 7*day)
	switch {
	case err != nil:
		return err
	case answer == nil:
		return flow.Step(ctx, "escalate", func(ctx context.Context) error { return shop.Mail(ctx, "manager") }, nil)
	case answer.Name == "rejected":
		return flow.Step(ctx, "ask", func(ctx context.Context) error { return shop.Mail(ctx, answer.Value.By) }, nil)
	}
	return flow.Step(ctx, "ship", func(ctx context.Context) error { return shop.Ship(ctx, o.Items) }, nil)
}
