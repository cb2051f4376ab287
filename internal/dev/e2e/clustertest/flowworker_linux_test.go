package clustertest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// shopVariable makes the test program a worker of the guide's shop. It has the URLs of the cluster and the recorder.
const shopVariable = "CLUSTERTEST_SHOP"

const (
	orderQueue   = "queue://acme/shop/orders"
	packingQueue = "queue://acme/shop/packing"
	parcelsEach  = 3
)

// shopEvent is what a handler reports to the test, which stands for the services that the shop calls.
type shopEvent struct {
	Worker int    // its process ID
	Run    string // unique to one run of a handler
	Order  uint64
	What   string // "run", the name of an effect, or "stored " and the name of a step
	Value  string
}

// shopRun is one run of a handler.
type shopRun struct {
	*fitz.QueueMessage
	queue        *fitz.QueueClient
	recorder, id string
	flow         *fitz.Flow // of an order
}

// runShop handles orders and parcels until the process is killed.
func runShop(urls string) error {
	ctx := context.Background()
	cluster, recorder, _ := strings.Cut(urls, " ")
	client, err := fitz.Connect(ctx, cluster, fitz.WithWaitForBroker())
	if err != nil {
		return err
	}
	handle := func(ctx context.Context, m *fitz.QueueMessage) error {
		r := shopRun{QueueMessage: m, queue: client.Queue(), recorder: recorder, id: rand.Text()}
		if m.Route == packingQueue {
			return r.pack(ctx)
		}
		if err := r.report(r.ID, "run", ""); err != nil { // before the flow lists its steps
			return err
		}
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			r.flow = flow
			return r.order(ctx)
		})
	}
	options := &fitz.ConsumeOptions{Concurrency: 2, Reservation: 3 * time.Second}
	for {
		consumer, err := client.Queue().Consume(ctx, "queue://acme/shop/*", handle, options)
		if err == nil {
			return consumer.Wait(ctx)
		}
		if fitz.RetryOf(err) == fitz.RetryNever { // any other error comes from a failover
			return err
		}
	}
}

// report returns when the test has recorded an event, unless the test kills this process first.
func (r shopRun) report(order uint64, what, value string) error {
	event, err := json.Marshal(shopEvent{os.Getpid(), r.id, order, what, value})
	if err != nil {
		return err
	}
	response, err := http.Post(r.recorder, "application/json", bytes.NewReader(event))
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// effect is a step that reports its effect, and then its stored value.
func (r shopRun) effect(ctx context.Context, name, value string) (string, error) {
	stored, err := fitz.Step(ctx, r.flow, name, func(context.Context) ([]byte, error) {
		return []byte(value), r.report(r.ID, name, value)
	}, nil)
	if err != nil {
		return "", err
	}
	return string(stored), r.report(r.ID, "stored "+name, string(stored))
}

// order is the handler of docs/guides/flows.md. The body is the timeout of the approval.
func (r shopRun) order(ctx context.Context) error {
	timeout, err := time.ParseDuration(string(r.Body))
	if err != nil {
		return err
	}
	charge, err := r.effect(ctx, "charge", "receipt-"+r.id)
	if err != nil {
		return err
	}
	labels, err := r.packAll(ctx)
	if err != nil {
		return err
	}
	if err := r.flow.Sleep(ctx, "cool-off", 24*time.Hour); err != nil {
		return err
	}
	approval, err := r.flow.Wait(ctx, "approval", timeout)
	switch {
	case err != nil:
	case approval != nil:
		_, err = r.effect(ctx, "ship", strings.Join(labels, " "))
	default:
		_, err = r.effect(ctx, "refund", charge)
	}
	return err
}

// packAll sends the order's parcels, and returns their labels once all are packed.
func (r shopRun) packAll(ctx context.Context) (labels []string, _ error) {
	if err := r.flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := r.queue.SendMany(ctx, packingQueue, make([]fitz.QueueEntry, parcelsEach), &fitz.SendManyOptions{Parent: parent})
		return err
	}); err != nil {
		return nil, err
	}
	if err := r.report(r.ID, "sent parcels", ""); err != nil {
		return nil, err
	}
	if _, err := r.flow.Wait(ctx, "pack", 0); err != nil {
		return nil, err
	}
	parcels, err := fitz.Results[[]byte](ctx, r.flow, "pack")
	if err != nil {
		return nil, err
	}
	for _, parcel := range parcels {
		labels = append(labels, string(parcel.QueueStepJob.Result))
	}
	return labels, r.report(r.ID, "packed parcels", strings.Join(labels, " "))
}

// pack returns a label that only this job can have.
func (r shopRun) pack(ctx context.Context) error {
	record, err := r.queue.Get(ctx, r.Route, r.ID, nil)
	if err != nil || record.Parent == nil {
		return fmt.Errorf("no parent in %+v: %v", record, err)
	}
	label := fmt.Sprintf("label-%020d", r.ID)
	if err := r.report(record.Parent.ID, "pack", label); err != nil {
		return err
	}
	return r.SetResult([]byte(label))
}
