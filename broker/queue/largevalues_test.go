package queue_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

type valueFile = wire.QueueValueFile

// sweptAfter is when a file without an owner is surely gone.
const sweptAfter = 4 * bounds.AttachmentIdleMs * time.Millisecond

var unknownFile = valueFile{ID: [16]byte{1}, Size: 20_000}

func (s historian) tryValue(payload []byte) (valueFile, wire.Code) {
	var created wire.AttachmentCreateReply
	code := s.Send(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: jobs, Value: true, HasValue: true}).Wait(&created)
	for n := uint32(0); code == 0 && uint64(n) < filestore.Blocks(uint64(len(payload))); n++ {
		code = s.Send(wire.TypeAttachmentWrite, storetest.Block(created.Key, payload, n)).Wait(nil)
	}
	return valueFile{ID: created.ID, Size: uint64(len(payload))}, code
}

// large uploads a value of 20 kB that begins with a word.
func (s historian) large(word string) valueFile {
	s.w.t.Helper()
	file, code := s.tryValue(fmt.Appendf(nil, "%-20000s", word))
	equal(s.w.t, code, 0)
	return file
}

// wordIn returns the word of such a value, or the error of its download.
func (s historian) wordIn(file valueFile) string {
	payload, code := s.Download(file.ID)
	if code != 0 || uint64(len(payload)) != file.Size {
		return fmt.Sprint(uint32(code))
	}
	return strings.TrimSpace(string(payload))
}

func (s historian) setFile(id uint64, name string, file valueFile) (reply wire.QueueSetStepReply, code wire.Code) {
	r := wire.QueueSetStepRequest{Route: jobs, MessageID: id, Name: name, ValueFile: file, HasValueFile: true}
	return reply, s.Call(wire.TypeQueueSetStep, &r, &reply)
}

func (s historian) setLarge(id uint64, name string) {
	s.w.t.Helper()
	_, code := s.setFile(id, name, s.large(name))
	equal(s.w.t, code, 0)
}

func withFile(d delivery, file valueFile) settlement {
	x := outcome(d, complete, "")
	x.ResultFile, x.HasResultFile = file, true
	return x
}

// runDrafts runs a flow until it only has to be completed. It has the large step draft, the large signal review, and a
// child with a large result in the step pack.
func (s historian) runDrafts() delivery {
	s.send(plain("order")...)
	d := s.next()
	s.setLarge(d.MessageID, "draft")
	equal(s.w.t, s.Call(wire.TypeQueueSignal, &wire.QueueSignalRequest{
		Route: jobs, MessageID: d.MessageID, Name: "review", ValueFile: s.large("review"), HasValueFile: true,
	}, nil), 0)
	s.settle(withFile(s.fanOut(d, "a")[0], s.large("child")))
	return s.next()
}

// wordsOf returns the words in the large values of such a flow, and in its child's result.
func (s historian) wordsOf(id uint64) string {
	s.w.t.Helper()
	var words []string
	for _, step := range s.listSteps(finishedSteps(id)) {
		if step.HasValueFile {
			words = append(words, s.wordIn(step.ValueFile))
		}
	}
	var page wire.QueueStepJobsReply
	r := wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: "pack", Finished: true, HasFinished: true}
	equal(s.w.t, s.Call(wire.TypeQueueStepJobs, &r, &page), 0)
	return strings.Join(append(words, s.wordIn(page.Jobs[0].ResultFile)), " ")
}

func (w world) storedFiles() int64 {
	w.Advance(sweptAfter)
	w.Settle()
	return w.Store.FileStore().Total().Complete
}

// T-12, Q-147
func TestValuesOfAnEndedFlowAreSweptEarlyWhileJobsWaitForTheDisk(t *testing.T) {
	w := newWorld(t, nil)
	s := w.historian()
	s.send(plain("ended", "waiting")...)
	running := s.take(2, "ended waiting")
	s.setLarge(running[0].MessageID, "invoice")
	s.large("not named yet")
	s.settle(outcome(running[0], complete, ""))
	filesAfter := func(seconds int) int64 {
		for range seconds {
			w.Advance(time.Second)
			w.Settle()
		}
		return w.Store.FileStore().Total().Complete
	}
	w.Fill(true)
	equal(t, filesAfter(8), 2)
	equal(t, s.readStep(running[1], "charge"), wire.CodeQueueFull)
	s.settle(outcome(running[1], again, "full"))
	equal(t, filesAfter(8), 1)
}

//
func TestLargeValuesAreFilesOfTheirRows(t *testing.T) {
	w, s := keeping(t, nil)
	d := s.runDrafts()
	w.PowerCut(0)
	equal(t, w.storedFiles(), 3)
	s = w.historian()
	equal(t, s.wordsOf(d.MessageID), "draft review child")
	w.Check()

	s.settle(withFile(s.next(), s.large("result")))
	equal(t, w.storedFiles(), 4)
	w.Check()
	w.Restart(0)
	s = w.historian()
	equal(t, s.wordsOf(d.MessageID), "draft review child")
	equal(t, s.wordIn(s.record(d.MessageID).ResultFile), "result")

	w.Advance(time.Hour)
	w.hasRowsIn("")
	equal(t, w.storedFiles(), 0)
}

func TestNoFileOutlivesItsFlow(t *testing.T) {
	for name, c := range map[string]struct {
		history bool
		steps   int
	}{"without a record": {false, 1}, "with more kept steps than are deleted singly": {true, 70}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			s := w.historian()
			s.configure(settings{KeepHistory: c.history, HasKeepHistory: true})
			d := s.runDrafts()
			for i := range c.steps {
				s.set(d.MessageID, fmt.Sprint(i), "small")
			}
			s.settle(withFile(d, s.large("result")))
			w.Advance(time.Minute)
			w.Check()
			w.Advance(25 * time.Hour)
			w.hasRowsIn("")
			equal(t, w.storedFiles(), 0)
		})
	}
}

//
func TestInvalidFileOfAValueIsRejected(t *testing.T) {
	w := newWorld(t, nil)
	s := w.historian()
	id, file := s.send(plain("order")...), s.large("draft")
	small, _ := s.tryValue(make([]byte, bounds.QueueResultBytesMax))
	for invalid, want := range map[valueFile]wire.Code{
		small:                              wire.CodeAttachmentBadRequest,
		{ID: file.ID, Size: file.Size + 1}: wire.CodeAttachmentBadRequest,
		{ID: unknownFile.ID, Size: bounds.QueueValueBytesMax + 1}: wire.CodeAttachmentBadRequest,
		unknownFile: wire.CodeAttachmentNotFound,
	} {
		_, code := s.setFile(id, "draft", invalid)
		equal(t, code, want)
		signal := wire.QueueSignalRequest{Route: jobs, MessageID: id, Name: "review", ValueFile: invalid, HasValueFile: true}
		equal(t, s.Call(wire.TypeQueueSignal, &signal, nil), want)
	}
	s.hasSteps(id, "")

	s.setLarge(id, "draft")
	reply, _ := s.setFile(id, "draft", unknownFile) // a resend whose own upload is gone
	equal(t, reply.Duplicate, true)
	equal(t, s.wordIn(reply.ValueFile), "draft")
}

func TestValueHasAtMostItsLimit(t *testing.T) {
	w := inMemory(t, nil)
	s := w.historian()
	_, code := s.tryValue(make([]byte, bounds.QueueValueBytesMax+1))
	equal(t, code, wire.CodeAttachmentTooLarge)
	file, _ := s.tryValue(make([]byte, bounds.QueueValueBytesMax))
	_, code = s.setFile(s.send(plain("order")...), "draft", file)
	equal(t, code, 0)
}

//
func TestLargeValuesDoNotCountForTheQueuesBytes(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueBytesMax = 70_000 })
	s := w.historian()
	id := s.send(plain("order")...)
	for i := range 10 {
		s.setLarge(id, fmt.Sprint(i))
	}
	equal(t, s.try(jobs, "another", 0), 0)
}

//
func TestCompletionWithAnUnknownFileIsARetry(t *testing.T) {
	w, s := keeping(t, nil)
	s.send(plain("a", "b")...)
	both := s.take(2, "a b")
	part := completePart(both[0], true)
	part.Complete.ResultFile, part.Complete.HasResultFile = wire.CommitValueFile(unknownFile), true
	equal(t, s.commit(sendPart(plain("c")[0]), part).Rejected.Part, 1)

	s.settle(withFile(both[0], unknownFile), withFile(both[1], s.large("b")))
	equal(t, s.record(both[0].MessageID).LastError, "the result cannot be stored: "+store.TextUnknownFile)
	equal(t, s.wordIn(s.record(both[1].MessageID).ResultFile), "b")

	part.Complete.ResultFile = wire.CommitValueFile(s.large("a"))
	equal(t, s.commit(part).Kind, wire.CommitVerdictKindCommitted)
	equal(t, w.storedFiles(), 2)
	equal(t, s.wordIn(s.record(both[0].MessageID).ResultFile), "a")
	w.Check()
}

//
func TestDroppedResultIsNeverAnEmptyOne(t *testing.T) {
	_, s := keeping(t, nil)
	dropped := func(d delivery) settlement {
		x := outcome(d, complete, "")
		x.ResultDropped, x.HasResultDropped = true, true
		return x
	}
	alone := s.send(plain("alone")...)
	s.settle(dropped(s.next()))
	s.w.readsFrom(alone, "dropped")

	s.send(plain("parent")...)
	child := s.fanOut(s.next(), "child")[0]
	s.settle(dropped(child))
	r := s.record(child.MessageID)
	equal(t, fmt.Sprint(r.State, " ", r.Attempts), "delayed 1")
}

//
func TestLateCompletionKeepsALargeResult(t *testing.T) {
	w, s := keeping(t, nil)
	s.send(plain("a", "b")...)
	both := s.take(2, "a b")
	for i, file := range []valueFile{s.large("late"), unknownFile} {
		equal(t, s.beginForce(both[i].MessageID).Result(nil), 0)
		equal(t, s.stale(withFile(both[i], file)), 1)
	}
	equal(t, w.storedFiles(), 1)
	equal(t, s.wordIn(s.record(both[0].MessageID).ResultFile), "late")
	w.readsFrom(both[1].MessageID, "dropped")
	w.Check()
	w.Advance(time.Hour)
	equal(t, w.storedFiles(), 0)
}

//
func TestWaitHasALargeResultWithoutARecord(t *testing.T) {
	w := newWorld(t, nil)
	s := w.historian()
	id := s.send(keptFor(0, entry{}))
	resultOf := func(r *request) wire.QueueJobRecord {
		var reply wire.QueueWaitReply
		equal(t, r.Result(&reply), 0)
		return reply.Record
	}
	early := s.beginWait(id, 10_000)
	s.settle(withFile(s.next(), s.large("result")))
	equal(t, s.wordIn(resultOf(early).ResultFile), "result")
	equal(t, s.wordIn(resultOf(s.beginWait(id, 0)).ResultFile), "result")
	equal(t, w.storedFiles(), 0)
	equal(t, s.beginWait(id, 0).Result(nil), wire.CodeQueueResultDropped)
}

//
func TestReadOfAResultThatIsGoneIsLogged(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.historian()
	id := s.send(keptFor(0, entry{}))
	s.settle(withFile(s.next(), s.large("result")))
	warningsAfterWait := func(want wire.Code) int {
		equal(t, s.beginWait(id, 0).Result(nil), want)
		w.Settle()
		return strings.Count(log.String(), `msg="a client has read a job whose result is gone" family=1 route=`+jobs+" id=1")
	}
	equal(t, warningsAfterWait(0), 0)
	equal(t, w.storedFiles(), 0)
	equal(t, warningsAfterWait(wire.CodeQueueResultDropped), 1)
	equal(t, warningsAfterWait(wire.CodeQueueResultDropped), 1)
	w.Advance(time.Minute)
	equal(t, warningsAfterWait(wire.CodeQueueResultDropped), 2)
}

// limitedFiles returns the options of two worlds, in which a quota or the limit of files has a size.
func limitedFiles(size int64) map[string]storetest.Options {
	return map[string]storetest.Options{
		"quota": {Memory: true, Quotas: store.Quotas{1: size}},
		"files": {Memory: true, Limits: func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = size }},
	}
}

//
func TestValuesMayExceedTheQuota(t *testing.T) {
	const limit, values = 1 << 20, 8
	for name, options := range limitedFiles(limit) {
		t.Run(name, func(t *testing.T) {
			s := world{storetest.New(t, options), t}.historian()
			payload, bodies, large := make([]byte, limit/values-1000), 0, 0
			for _, code := s.TryUpload(payload); code == 0; _, code = s.TryUpload(payload) {
				bodies++
			}
			for _, code := s.tryValue(payload); code == 0 && large < 4*values; _, code = s.tryValue(payload) {
				large++
			}
			equal(t, [2]int{bodies, large}, [2]int{values, 4 * values})
		})
	}
}

// the workers' values would take several times the limit, and the whole backlog much more.
func TestBacklogOfLargeValuesDrainsWithoutRepeatingAStep(t *testing.T) {
	const flows, steps, workers, valueBytes = 60, 4, 16, 20_000
	for name, options := range limitedFiles(5 * valueBytes) {
		t.Run(name, func(t *testing.T) {
			w := world{storetest.New(t, options), t}
			s, stored, completed := w.historian(), map[uint64]int{}, 0
			s.send(make([]entry, flows)...)
			for round := 0; completed < flows; round++ {
				if round > 10*flows*steps {
					t.Fatalf("only %d flows have completed", completed)
				}
				var taken wire.QueueTakeReply
				equal(t, s.Call(wire.TypeQueueTake, taking(workers, 0), &taken), 0)
				var running []delivery
				for _, d := range taken.Deliveries {
					begin := wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, Name: fmt.Sprint(stored[d.MessageID]), HasName: true}
					if stored[d.MessageID] == steps {
						s.settle(outcome(d, complete, ""))
						completed++
					} else if s.Call(wire.TypeQueueSteps, &begin, nil) == 0 {
						running = append(running, d)
					} else {
						s.settle(after(time.Second, outcome(d, wire.QueueOutcomeSnooze, "")))
					}
				}
				for _, d := range running {
					s.setLarge(d.MessageID, fmt.Sprint(stored[d.MessageID]))
					stored[d.MessageID]++
					s.settle(after(6*time.Second, outcome(d, wire.QueueOutcomeSnooze, "")))
				}
				w.Advance(3 * time.Second)
			}
		})
	}
}

func TestStepsCanBeListedWithoutValues(t *testing.T) {
	_, s := keeping(t, nil)
	d := s.runDrafts()
	s.set(d.MessageID, "small", "v")
	for range 2 {
		r := finishedSteps(d.MessageID)
		r.OmitValues, r.HasOmitValues = true, true
		steps := s.listSteps(r)
		equal(t, len(steps), 4)
		equal(t, slices.ContainsFunc(steps, func(x wire.QueueStep) bool { return x.HasValue || x.HasValueFile }), false)
		s.stale(outcome(d, complete, ""))
	}
}

//
func TestOlderClientNeverSeesAnEmptyValue(t *testing.T) {
	w, s := keeping(t, nil)
	s.configure(endingsTo(endingLog))
	d, old := s.runDrafts(), w.stepper()
	old.Wanted |= wire.CapTransfer
	for _, r := range []*request{
		old.beginSet(d.MessageID, "draft", "other"),
		old.beginAwait(d, "review", 0),
		old.request(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID}),
		old.request(wire.TypeQueueStepJobs, &wire.QueueStepJobsRequest{Route: jobs, MessageID: d.MessageID, Name: "pack"}),
		old.request(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: d.MessageID + 1}),
		old.beginWait(d.MessageID+1, 0),
	} {
		equal(t, r.Result(nil), wire.CodeAttachmentUnsupported)
	}
	w.Settle()
	ending := s.readEndings(endingLog)[0].text
	equal(t, strings.HasSuffix(ending, `"result_dropped":true,"result_size":20000}`), true)
}

//
func TestOperatorSeesTheStartOfALargeValue(t *testing.T) {
	w, s := keeping(t, nil)
	d := s.runDrafts()
	s.settle(outcome(d, reject, "bad draft"))
	start := func(encoded string) string {
		return strings.TrimSpace(string(must(base64.StdEncoding.DecodeString(encoded))))
	}
	flow := must(w.Queue().Admin().QueueFlow(t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: d.MessageID, Values: true}))
	equal(t, fmt.Sprint(start(flow.Jobs[0].Steps[0].Value), flow.Jobs[0].Steps[0].ValueSize), "draft20000")
	child := must(w.Queue().Admin().QueueJob(t.Context(), &admindispatch.QueueJob{Family: 1, Route: routeOf(jobs), ID: d.MessageID + 1}))
	equal(t, fmt.Sprint(start(child.Result), child.ResultSize), "child20000")

	correction := admindispatch.QueueSignal{Family: 1, Route: routeOf(jobs), ID: d.MessageID, Step: "draft", Replace: true, Body: []byte("short")}
	must(w.Queue().Admin().QueueSignal(t.Context(), &correction))
	equal(t, w.storedFiles(), 2)
	w.Check()
}

//
func TestSalvageOfLargeValues(t *testing.T) {
	path := routeOf(jobs).Path()
	step := func(name string) rows.StepRef { return rows.StepRef{Path: path, ID: 1, Name: name} }
	for name, c := range map[string]struct {
		owner    []byte
		finished bool
		want     string
	}{
		"first step": {step("draft").Key(1), false, "dead: review pack last"},
		"last step":  {step("last").Key(1), false, "dead: draft review pack"},
		"outcome":    {rows.OutcomeKey(1, path, 2), false, "dead: draft review pack last"},
		"kept step":  {step("draft").KeptKey(1), true, "completed: review pack last"},
		"record":     {store.QueueRecords.At(1, path, 1), true, "dropped: draft review pack last"},
	} {
		t.Run(name, func(t *testing.T) {
			w, s := keeping(t, nil)
			d := s.runDrafts()
			s.setLarge(d.MessageID, "last")
			if c.finished {
				s.settle(withFile(d, s.large("result")))
			}
			w.Check()
			var damage store.Batch
			damage.Delete(store.ReferenceKey(c.owner))
			w.Store.Submit(store.Change{Batch: damage})
			equal(t, w.Store.Flush(), nil)
			_, err := w.Queue().Check()
			equal(t, err != nil, true)

			equal(t, len(w.Repair(nil)) > 0, true)
			w.Check()
			s = w.historian()
			got := w.read(1) + ":"
			for _, step := range s.listSteps(finishedSteps(1)) {
				got += " " + step.Name
			}
			equal(t, got, c.want)
		})
	}
}
