package families_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const parcels = "queue://acme/app/parcels"

// orderRun is one run of an order's flow.
type orderRun struct {
	id     uint64
	values string // of the charge and the parcels
	err    error
}

// runOrder consumes until an order has run once. The order stores a charge, and waits for two parcels.
func runOrder(t *testing.T, q *fitz.QueueClient, charge string) orderRun {
	runs := make(chan orderRun, 1)
	consumer, err := q.Consume(t.Context(), jobs, func(ctx context.Context, m *fitz.QueueMessage) error {
		run := orderRun{id: m.ID}
		run.err = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) (err error) {
			run.values, err = order(ctx, q, flow, charge)
			return err
		})
		runs <- run
		return run.err
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	run := <-runs
	if err := consumer.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	return run
}

func order(ctx context.Context, q *fitz.QueueClient, flow *fitz.Flow, charge string) (values string, err error) {
	if values, err = fitz.Step(ctx, flow, "charge", func(context.Context) (string, error) { return charge, nil }, nil); err != nil {
		return "", err
	}
	if err := flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := q.SendMany(ctx, parcels, make([]fitz.QueueEntry, 2), &fitz.SendManyOptions{Parent: parent})
		return err
	}); err != nil {
		return "", err
	}
	if _, err := flow.Wait(ctx, "pack", 0); err != nil {
		return "", err
	}
	packed, err := fitz.Results[[]byte](ctx, flow, "pack")
	for _, parcel := range packed {
		values += " " + string(parcel.QueueStepJob.Result)
	}
	return values, err
}

// ST-43, Q-138: a half-finished flow continues in another broker, in two families that have the same ids.
func TestFlowMovesWithItsFamily(t *testing.T) {
	t.Parallel()
	source, target, ctx := newSite(t), newSite(t), t.Context()
	must := source.must
	pack := func(q *fitz.QueueClient, result string) {
		received, err := q.Receive(ctx, parcels, &fitz.ReceiveOptions{Wait: time.Minute})
		must(err)
		must(received[0].SetResult([]byte(result)))
		must(received[0].Complete(ctx))
	}
	q := source.connect(1).Queue()
	id, err := q.Send(ctx, jobs, nil, nil)
	must(err)
	if run := runOrder(t, q, "paid"); fitz.CodeOf(run.err) != "job.suspended" {
		t.Fatalf("the parent is not suspended: %v", run.err)
	}
	pack(q, "first")
	source.hangUp()
	source.ok(freeze, "number=1", nil)
	export := source.ok(exportPath, "number=1", nil)
	target.ok(importPath, "number=2&move=true", export)
	target.ok(importPath, "number=3", export)

	for i, second := range []string{"moved", "copied"} {
		q := target.connect(uint32(2 + i)).Queue()
		pack(q, second)
		if run, want := runOrder(t, q, "charged again"), (orderRun{id: id, values: "paid first " + second}); run != want {
			t.Errorf("got %+v, want %+v", run, want)
		}
		target.restart()
	}

	// A crash just after the parent's cancellation leaves rows that the check accepts, and does not clean up.
	source.ok(thaw, "number=1", nil)
	source.stop()
	engine, err := disk.Open(source.diskOptions())
	must(err)
	var cancellation store.Batch
	cancellation.Delete(store.QueueMessages.At(1, "acme/app/jobs", id))
	cancellation.Delete(store.QueueBodies.At(1, "", id))
	cancellation.Delete(append(store.QueueJournals.At(1, "acme/app/jobs", id), 0, 0, 0, 0)) // its only page
	must(engine.Apply([]store.Batch{cancellation}, true))
	must(engine.Close())
	if summary := source.check(); !strings.Contains(summary, "queue: 1 messages, 2 steps, 1 outcomes\n") {
		t.Errorf("the check reports %s", summary)
	}
}

// ST-43, Q-205: a finished job's history moves with its family.
func TestHistoryMovesWithItsFamily(t *testing.T) {
	t.Parallel()
	source, target, ctx := newSite(t), newSite(t), t.Context()
	must, q := source.must, source.connect(1).Queue()
	must(q.Configure(ctx, jobs, &fitz.QueueConfigureOptions{KeepHistory: new(true)}))
	id, err := q.Send(ctx, jobs, []byte("order"), &fitz.SendOptions{Unique: "o17"})
	must(err)
	_, err = q.SetStep(ctx, jobs, id, "charge", []byte("paid"), nil)
	must(err)
	must(q.Cancel(ctx, jobs, id, nil))
	source.hangUp()
	source.ok(freeze, "number=1", nil)
	target.ok(importPath, "number=2", source.ok(exportPath, "number=1", nil))

	q = target.connect(2).Queue()
	record, err := q.GetUnique(ctx, jobs, "o17", &fitz.QueueGetUniqueOptions{Finished: true})
	must(err)
	got, err := q.ReadBody(ctx, jobs, record.ID, &fitz.QueueReadBodyOptions{Finished: true})
	must(err)
	for step, err := range q.Steps(ctx, jobs, record.ID, &fitz.QueueStepsOptions{Finished: true}) {
		must(err)
		got = append(got, step.Value...)
	}
	if string(got) != "orderpaid" {
		t.Errorf("the history has %q", got)
	}
}
