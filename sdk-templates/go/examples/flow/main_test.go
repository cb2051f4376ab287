package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

func TestApprovedOrderIsShipped(t *testing.T) {
	ctx, client, out := t.Context(), fitztest.Start(t).Connect(), new(strings.Builder)
	must(t, consumeOrders(ctx, client, printingShop{out}))
	must(t, consumeParcels(ctx, client))
	order := Order{Items: []string{"tea", "cups"}}
	id, err := typed.NewQueue[Order](client, orders).Send(ctx, order, nil)
	must(t, err)
	signals := map[string][]any{"approval": {Approval{By: "ada"}}}
	options := &fitztest.FlowOptions{Signals: signals}
	record := fitztest.RunFlow(t, client, orders, id, options)
	const want = "charged for tea,cups\nshipped label-tea, label-cups\n"
	if record.State != fitz.QueueJobStateCompleted || out.String() != want {
		t.Errorf("the order is %s after %q", record.State, out)
	}
}

func TestOrderIsRefundedUnlessItIsApproved(t *testing.T) {
	for approved, want := range map[bool]string{true: "shipped label-tea\n", false: "refunded ch_1\n"} {
		ctx, client, out := t.Context(), fitztest.Start(t).Connect(), new(strings.Builder)
		id, err := typed.NewQueue[Order](client, orders).Send(ctx, tea, nil)
		must(t, errors.Join(err, consumeOrders(ctx, client, printingShop{out}), consumeParcels(ctx, client)))
		fitztest.RunFlow(t, client, orders, id, &fitztest.FlowOptions{Until: "approval"})
		if approved {
			must(t, approve(ctx, client, id))
		}
		wantCompleted(t, fitztest.RunFlow(t, client, orders, id, nil), out, "charged for tea\n"+want)
	}
}

// fakeShop records its calls. Its carrier answers with shipError.
type fakeShop struct {
	calls     []string
	shipError error
}

func (s *fakeShop) Charge(_ context.Context, key string) error { return s.record(key, nil) }
func (s *fakeShop) Ship(_ context.Context, key string) error {
	return s.record(key, s.shipError)
}
func (s *fakeShop) CancelShipment(_ context.Context, key string) error {
	return s.record("cancel "+key, nil)
}
func (s *fakeShop) Refund(_ context.Context, key string) error { return s.record(key, nil) }

func (s *fakeShop) record(call string, err error) error {
	s.calls = append(s.calls, call)
	return err
}

func TestFailedShipmentIsCancelledAndRefunded(t *testing.T) {
	ctx, client := t.Context(), fitztest.Start(t).Connect()
	shop := &fakeShop{shipError: fitz.Final(errors.New("no answer"))}
	must(t, consumeSagas(ctx, client, shop))
	id, err := typed.NewQueue[Order](client, orders).Send(ctx, Order{Number: "17"}, nil)
	must(t, err)
	record := fitztest.RunFlow(t, client, orders, id, nil)
	want := []string{"17/charge", "17/ship", "cancel 17/ship", "17/refund"}
	if string(record.Result) != `"refunded"` || !slices.Equal(shop.calls, want) {
		t.Errorf("the result is %s after %q", record.Result, shop.calls)
	}
}

func TestShippedOrderIsNotRefunded(t *testing.T) {
	ctx, client, shop := t.Context(), fitztest.Start(t).Connect(), new(fakeShop)
	must(t, consumeSagas(ctx, client, shop))
	id, err := typed.NewQueue[Order](client, orders).Send(ctx, Order{Number: "17"}, nil)
	must(t, err)
	record := fitztest.RunFlow(t, client, orders, id, nil)
	if string(record.Result) != `"shipped"` || !slices.Equal(shop.calls, []string{"17/charge", "17/ship"}) {
		t.Errorf("the result is %s after %q", record.Result, shop.calls)
	}
}

func TestWaitingOrderSurvivesTheDeploy(t *testing.T) {
	ctx, client, shop := t.Context(), fitztest.Start(t).Connect(), new(fakeShop)
	deploy := func(body func(context.Context, *fitz.Flow) error) *fitz.QueueConsumer {
		handle := func(ctx context.Context, m *fitz.QueueMessage) error { return m.Flow(ctx, body) }
		worker, err := client.Queue().Consume(ctx, orders, handle, nil)
		must(t, err)
		return worker
	}
	before := func(ctx context.Context, flow *fitz.Flow) error {
		_, err := flow.Wait(ctx, "approval", 7*day)
		return err
	}
	after := func(ctx context.Context, flow *fitz.Flow) error {
		patched, err := flow.Patched(ctx, "deposit")
		if patched {
			charge := func(ctx context.Context) error { return shop.Charge(ctx, "deposit") }
			err = flow.Step(ctx, "deposit", charge, nil)
		}
		if err != nil {
			return err
		}
		return before(ctx, flow)
	}
	old := deploy(before)
	id, err := client.Queue().Send(ctx, orders, nil, nil)
	must(t, err)
	fitztest.RunFlow(t, client, orders, id, &fitztest.FlowOptions{Until: "approval"})
	must(t, old.Drain(ctx))
	deploy(after)
	record := fitztest.RunFlow(t, client, orders, id, nil) // fails if the job diverges
	if record.State != fitz.QueueJobStateCompleted || len(shop.calls) > 0 {
		t.Errorf("the order is %s after %q", record.State, shop.calls)
	}
}

func TestLoopMailsEachPersonOnce(t *testing.T) {
	check(t, nil, "mailed ada\nmailed bob\nmailed cy\n", remind)
}

func TestReviewFollowsTheFirstAnswer(t *testing.T) {
	body := func(ctx context.Context, flow *fitz.Flow, shop Shop) error { return review(ctx, flow, shop, tea) }
	check(t, map[string][]any{"approved": {Approval{By: "ada"}}}, "shipped tea\n", body)
	check(t, map[string][]any{"rejected": {Approval{By: "bob"}}}, "mailed bob\n", body)
	check(t, nil, "mailed manager\n", body)
}

var tea = Order{Items: []string{"tea"}}

// check runs a flow with some signals, and compares what its shop has done.
func check(t *testing.T, signals map[string][]any, want string, body func(context.Context, *fitz.Flow, Shop) error) {
	t.Helper()
	client, out := fitztest.Start(t).Connect(), new(strings.Builder)
	_, err := client.Queue().Consume(t.Context(), orders, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			return body(ctx, flow, printingShop{out})
		})
	}, nil)
	must(t, err)
	id, err := client.Queue().Send(t.Context(), orders, nil, nil)
	must(t, err)
	wantCompleted(t, fitztest.RunFlow(t, client, orders, id, &fitztest.FlowOptions{Signals: signals}), out, want)
}

func wantCompleted(t *testing.T, record fitz.QueueJobRecord, out *strings.Builder, want string) {
	t.Helper()
	if record.State != fitz.QueueJobStateCompleted || out.String() != want {
		t.Errorf("the job is %s after %q, want %q", record.State, out, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
