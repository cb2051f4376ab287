package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// historian is a stepper that asks for finished jobs too.
type historian struct{ stepper }

func (w world) historian() historian {
	s := w.stepper()
	s.Wanted |= wire.CapJobHistory | wire.CapTransfer
	return historian{s}
}

// keeping returns a world whose queue has keep_history, and keeps records for an hour.
func keeping(t *testing.T, limits func(*bounds.Limits)) (world, historian) {
	w := newWorld(t, limits)
	s := w.historian()
	s.configure(settings{KeepHistory: true, HasKeepHistory: true, KeepFinished: hourMs, HasKeepFinished: true})
	return w, s
}

// runOrder runs the job "order" until it only has to be completed. It has a header, an attachment, the unique key k, a
// failure, the checkpoint charge, and the completed children a and b of the step pack.
func (s historian) runOrder() delivery {
	order := withHeaders("order", "customer", "7")
	order.Unique, order.HasUnique = "k", true
	file, r := s.Upload([]byte("invoice")), batchOf("", 0, order)
	r.Files, r.HasFiles = []wire.QueueFile{{ID: file.ID, Size: file.Size}}, true
	s.sendBatch(r)
	s.settle(traced(s.nextWithFiles(), again, "timeout"))
	d := s.nextWithFiles()
	s.set(d.MessageID, "charge", "ch_1")
	children := s.fanOut(d, "a", "b")
	s.settle(withResult(children[0], "A"), withResult(children[1], "B"))
	return s.nextWithFiles()
}

func (s historian) finishOrder() uint64 {
	d := s.runOrder()
	s.settle(withResult(d, "shipped"))
	s.w.Settle()
	return d.MessageID
}

func (s historian) nextWithFiles() delivery {
	s.w.t.Helper()
	var reply wire.QueueTakeReply
	r := taking(1, 0)
	r.Attachments, r.HasAttachments = true, true
	equal(s.w.t, s.Call(wire.TypeQueueTake, r, &reply), 0)
	return reply.Deliveries[0]
}

func finishedSteps(id uint64) *wire.QueueStepsRequest {
	return &wire.QueueStepsRequest{Route: jobs, MessageID: id, Finished: true, HasFinished: true}
}

// listSteps reads all pages.
func (s historian) listSteps(r *wire.QueueStepsRequest) (steps []wire.QueueStep) {
	s.w.t.Helper()
	for page := (wire.QueueStepsReply{HasNext: true}); page.HasNext; r.After, r.HasAfter = page.Next, true {
		equal(s.w.t, s.Call(wire.TypeQueueSteps, r, &page), 0)
		steps = append(steps, page.Steps...)
	}
	return steps
}

// keptSteps checks the names, states and values of a job's steps.
func (s historian) keptSteps(id uint64, want string) {
	s.w.t.Helper()
	var got []string
	for _, step := range s.listSteps(finishedSteps(id)) {
		got = append(got, fmt.Sprintf("%s:%v:%s", step.Name, step.State, step.Value))
	}
	equal(s.w.t, strings.Join(got, " "), want)
}

// keptResults checks the states and results of a step's jobs, and returns the number of pages.
func (s historian) keptResults(id uint64, name, want string) (pages int) {
	s.w.t.Helper()
	var got []string
	r := wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: name, Finished: true, HasFinished: true}
	for page := (wire.QueueStepJobsReply{HasNext: true}); page.HasNext; pages++ {
		equal(s.w.t, s.Call(wire.TypeQueueStepJobs, &r, &page), 0)
		for _, j := range page.Jobs {
			got = append(got, fmt.Sprintf("%v:%s", j.State, j.Result))
		}
		r.Start, r.HasStart = page.Next, true
	}
	equal(s.w.t, strings.Join(got, " "), want)
	return pages
}

// keptBody returns a job's body followed by the content of its files, or else the error.
func (s historian) keptBody(id uint64) string {
	var reply wire.QueueReadBodyReply
	r := wire.QueueReadBodyRequest{Route: jobs, MessageID: id, Finished: true, HasFinished: true}
	if code := s.Call(wire.TypeQueueReadBody, &r, &reply); code != 0 {
		return fmt.Sprint(uint32(code))
	}
	text := string(reply.Body)
	for _, file := range reply.Files {
		payload, _ := s.Download(file.ID)
		text += "+" + string(payload)
	}
	return text
}

// hasOrder checks the whole history that finishOrder leaves.
func (s historian) hasOrder(id uint64) {
	s.w.t.Helper()
	equal(s.w.t, s.keptBody(id), "order+invoice")
	s.keptSteps(id, "charge:done:ch_1 pack:done:")
	s.w.hasFailed(id, "1 : timeout")
	equal(s.w.t, s.byKey("k", true).ID, id)
}

func (s historian) byKey(unique string, finished bool) wire.QueueJobRecord {
	s.w.t.Helper()
	var reply wire.QueueGetUniqueReply
	r := wire.QueueGetUniqueRequest{Route: jobs, Unique: unique, Finished: finished, HasFinished: finished}
	equal(s.w.t, s.Call(wire.TypeQueueGetUnique, &r, &reply), 0)
	return reply.Record
}

func (s historian) rerun(id uint64, key string) (reply wire.QueueRerunReply, code wire.Code) {
	code = s.Call(wire.TypeQueueRerun, &wire.QueueRerunRequest{Route: jobs, MessageID: id, Key: key, HasKey: key != ""}, &reply)
	return reply, code
}

// historyTables can have rows of a finished job.
var historyTables = []store.Table{
	store.QueueRecords, store.QueueRecordExpiries, store.QueueRecordKeys, store.QueueKeptSteps, store.QueueSteps,
	store.QueueBodies, store.QueueReasons, store.QueueFailures, store.FileReferences,
}

// hasRowsIn checks which of those tables have a row, by their letters.
func (w world) hasRowsIn(want string) {
	w.t.Helper()
	w.Settle()
	equal(w.t, w.Store.Flush(), nil)
	var got []byte
	for _, table := range historyTables {
		found := false
		equal(w.t, w.Store.Each(table, func(store.Key, []byte) bool {
			found = true
			return true
		}), nil)
		if found {
			got = append(got, byte(table))
		}
	}
	equal(w.t, string(got), want)
}
