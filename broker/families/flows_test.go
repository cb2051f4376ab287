//lint:file-ignore SA1019 Only the deprecated calls work on a received message.

package families_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// ST-43, Q-138: a half-finished flow continues in another broker, in two families that have the same ids.
func TestFlowMovesWithItsFamily(t *testing.T) {
	t.Parallel()
	source, target, ctx := newSite(t), newSite(t), t.Context()
	must := source.must
	receive := func(q *fitz.QueueClient) *fitz.QueueMessage {
		received, err := q.Receive(ctx, jobs, &fitz.ReceiveOptions{Wait: time.Minute})
		must(err)
		return received[0]
	}
	complete := func(m *fitz.QueueMessage, result string) {
		must(m.SetResult([]byte(result)))
		must(m.Complete(ctx))
	}
	q := source.connect(1).Queue()
	id, err := q.Send(ctx, jobs, nil, nil)
	must(err)
	parent := receive(q)
	_, err = q.SetStep(ctx, jobs, id, "charge", []byte("paid"), nil)
	must(err)
	_, err = q.SendMany(ctx, jobs, make([]fitz.QueueEntry, 2), &fitz.SendManyOptions{Parent: parent.AsParent("pack")})
	must(err)
	if _, _, err := parent.Wait(ctx, "pack", 0); fitz.CodeOf(err) != "job.suspended" {
		t.Fatalf("the parent is not suspended: %v", err)
	}
	complete(receive(q), "first")
	source.hangUp()
	source.ok(freeze, "number=1", nil)
	export := source.ok(exportPath, "number=1", nil)
	target.ok(importPath, "number=2&move=true", export)
	target.ok(importPath, "number=3", export)

	for i, second := range []string{"moved", "copied"} {
		q := target.connect(uint32(2 + i)).Queue()
		complete(receive(q), second)
		parent := receive(q)
		charge, _, err := parent.Wait(ctx, "charge", 0)
		must(err)
		got := string(charge)
		for job, err := range parent.Results(ctx, "pack") {
			must(err)
			got += " " + string(job.Result)
		}
		if want := "paid first " + second; parent.ID != id || got != want {
			t.Errorf("job %d has %q, want job %d with %q", parent.ID, got, id, want)
		}
		complete(parent, "")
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
