package commit_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// These tests are about the files of all three durable domains (attachment.md section 4).

// sweep is long enough for a file without an owner to be removed.
const sweep = 3 * bounds.AttachmentIdleMs * time.Millisecond

// connectTransfer returns a client whose session has negotiated transfer.
func connectTransfer(tb testing.TB, w *storetest.World) client {
	c := connect(tb, w)
	c.Wanted = wire.CapTransfer
	return c
}

func (c client) attachment(text string) store.Files {
	return store.Files{Attachment: c.Upload([]byte(text))}
}

func (c client) largeBody(text string) store.Files { return store.Files{Body: c.Upload([]byte(text))} }

func (c client) exists(f store.Files) bool {
	_, code := c.Download(f.Attachment.ID)
	return code == 0
}

// startWith starts a commit whose part i has files[i].
func (c client) startWith(files []store.Files, parts ...wire.CommitPart) *storetest.Request {
	request := &wire.CommitApplyRequest{Parts: parts, Wait: bounds.WriterWaitMsMax, HasFiles: true}
	for i, f := range files {
		request.Files = domain.ListFiles(request.Files, i, f)
	}
	return c.Send(wire.TypeCommitApply, request)
}

func (c client) store(part wire.CommitPart, f store.Files) uint64 {
	c.Helper()
	return c.committed(c.startWith([]store.Files{f}, part))[0]
}

func (c client) takeAttached() wire.QueueDelivery {
	c.Helper()
	var reply wire.QueueTakeReply
	c.must(wire.TypeQueueTake, &wire.QueueTakeRequest{
		Selector: jobs, Reservation: 30, Batch: 1, Settles: true, Attachments: true, HasAttachments: true}, &reply)
	return reply.Deliveries[0]
}

func (c client) settle(d wire.QueueDelivery, outcome wire.QueueOutcome) {
	c.Helper()
	settlement := wire.QueueSettlement{MessageID: d.MessageID, Token: d.Token, SentAt: d.SentAt, Outcome: outcome}
	c.must(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: jobs, Settlements: []wire.QueueSettlement{settlement}}, nil)
}

func (c client) begin() uint64 {
	c.Helper()
	var tx wire.KVBeginReply
	c.must(wire.TypeKVBegin, &wire.KVBeginRequest{Route: keyspace, Mode: wire.KVTxModeReadWrite}, &tx)
	return tx.Tx
}

func (c client) transact(typ wire.MessageType, request func(tx uint64) domain.Message) {
	c.Helper()
	tx := c.begin()
	c.must(typ, request(tx), nil)
	c.must(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx, Route: keyspace}, nil)
}

func routeOf(g *pattern.Grammar, text string) pattern.Route {
	r, _ := g.ParseRoute(text)
	return r
}

// T-22
func TestAFileLastsAsLongAsItsOwner(t *testing.T) {
	a, queue := []byte("a"), routeOf(&route.Queue, jobs)
	message, key, appended := send(jobs, "x"), put(keyspace, "a", "x"), record("x")
	expiring := put(keyspace, "a", "x")
	expiring.Put.TTL, expiring.Put.HasTTL = uint64(time.Hour.Milliseconds()), true
	for name, test := range map[string]struct {
		owner wire.CommitPart
		end   func(w *storetest.World, c client, result uint64)
	}{
		"complete": {message, func(_ *storetest.World, c client, _ uint64) { c.settle(c.takeAttached(), wire.QueueOutcomeComplete) }},
		"commit":   {message, func(_ *storetest.World, c client, _ uint64) { c.committed(c.start(complete(c.takeAttached()))) }},
		"remove": {message, func(_ *storetest.World, c client, id uint64) {
			c.must(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id}, nil)
		}},
		"cancel": {message, func(w *storetest.World, _ client, _ uint64) {
			_, _ = storetest.Queue(w).Admin().QueueCancel(t.Context(), &admindispatch.QueueCancel{
				Family: 1, Route: queue, Ids: admindispatch.IDs{All: true},
			})
		}},
		"purge": {message, func(w *storetest.World, _ client, _ uint64) {
			_, _ = storetest.Queue(w).Admin().QueuePurge(t.Context(), &admindispatch.QueuePurge{Family: 1, Route: queue})
		}},
		"dead letter, requeued and dropped": {message, func(w *storetest.World, c client, _ uint64) {
			c.settle(c.takeAttached(), wire.QueueOutcomeReject)
			_, _ = storetest.Queue(w).Admin().DeadRetry(t.Context(), &admindispatch.DeadRetry{
				Family: 1, Route: queue, Ids: admindispatch.IDs{All: true},
			})
			w.Check()
			c.settle(c.takeAttached(), wire.QueueOutcomeReject)
			_, _ = storetest.Queue(w).Admin().DeadDrop(t.Context(), &admindispatch.DeadDrop{
				Family: 1, Route: queue, Ids: admindispatch.IDs{All: true},
			})
		}},
		"overwrite": {key, func(_ *storetest.World, c client, _ uint64) { c.committed(c.start(key)) }},
		"delete": {key, func(_ *storetest.World, c client, _ uint64) {
			c.must(wire.TypeKVWrite, &wire.KVWriteRequest{Route: keyspace, Verb: wire.KVVerbRemove, Key: a}, nil)
		}},
		"expiry": {expiring, func(w *storetest.World, _ client, _ uint64) { w.Advance(time.Hour) }},
		"overwrite in a transaction": {key, func(_ *storetest.World, c client, _ uint64) {
			c.transact(wire.TypeKVPut, func(tx uint64) domain.Message { return &wire.KVPutRequest{Tx: tx, Route: keyspace, Key: a} })
		}},
		"delete in a transaction": {key, func(_ *storetest.World, c client, _ uint64) {
			c.transact(wire.TypeKVDelete, func(tx uint64) domain.Message { return &wire.KVDeleteRequest{Tx: tx, Route: keyspace, Key: a} })
		}},
		"delete range": {key, func(_ *storetest.World, c client, _ uint64) {
			c.transact(wire.TypeKVDeleteRange, func(tx uint64) domain.Message {
				return &wire.KVDeleteRangeRequest{Tx: tx, Route: keyspace, Start: a, End: []byte("b")}
			})
		}},
		"delete stream": {appended, func(_ *storetest.World, c client, _ uint64) {
			c.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: log}, nil)
		}},
		"retention by the bytes of files": {appended, func(_ *storetest.World, c client, _ uint64) {
			c.store(appended, c.attachment(strings.Repeat("x", 95)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			rule, _ := stream.ParseRule(log, "bytes=100")
			w := storetest.New(t, storetest.Options{Retention: stream.Rules{rule}})
			c := connectTransfer(t, w)
			file := c.attachment("payload")
			result := c.store(test.owner, file)
			w.Restart(0)
			w.Advance(sweep)
			c = connectTransfer(t, w)
			if !c.exists(file) {
				t.Fatal("the file is removed while it has an owner")
			}
			test.end(w, c, result)
			w.Advance(sweep)
			if c.exists(file) {
				t.Fatal("the file outlasts its owner")
			}
			w.Check()
		})
	}
}

// T-21
func TestOpenWritesHoldTheirFiles(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true, Limits: func(l *bounds.Limits) {
		l.KVTxIdleMs, l.StreamSessionIdleMs = 2*sweep.Milliseconds(), 2*sweep.Milliseconds()
	}})
	c := connectTransfer(t, w)
	files := make([]store.Files, 5)
	for i := range files {
		files[i] = c.attachment(fmt.Sprint(i))
	}
	var session wire.StreamBeginReply
	tx := c.begin()
	c.must(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: keyspace, Files: domain.ListFiles[wire.KVFile](nil, 0, files[0]), HasFiles: true}, nil)
	c.must(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: log}, &session)
	c.must(wire.TypeStreamAppend, &wire.StreamAppendRequest{
		AppendSession: session.AppendSession, Files: domain.ListFiles[wire.StreamFile](nil, 0, files[1]), HasFiles: true}, nil)
	c.Send(wire.TypeKVWrite, &wire.KVWriteRequest{
		Route: keyspace, Wait: bounds.WriterWaitMsMax, Files: domain.ListFiles[wire.KVFile](nil, 0, files[2]), HasFiles: true})
	c.Send(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{Route: log, Records: []wire.StreamNewRecord{{}},
		Wait: bounds.WriterWaitMsMax, Files: domain.ListFiles[wire.StreamFile](nil, 0, files[3]), HasFiles: true})
	c.startWith(files[4:], record("x"))
	other := connectTransfer(t, w)
	for _, held := range []bool{true, false} {
		w.Advance(sweep)
		for i, f := range files {
			if other.exists(f) != held {
				t.Errorf("file %d: exists is not %v", i, held)
			}
		}
		c.End()
	}
}

// T-21
func TestADuplicateNeedsNoFile(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true, Limits: func(l *bounds.Limits) { l.QueueKeyMs = 2 * sweep.Milliseconds() }})
	c := connectTransfer(t, w)
	request := &wire.QueueEnqueueRequest{Route: jobs, Key: "k", HasKey: true, Files: domain.ListFiles[wire.QueueFile](nil, 0, c.attachment("x")), HasFiles: true}
	c.must(wire.TypeQueueEnqueue, request, nil)
	c.settle(c.takeAttached(), wire.QueueOutcomeComplete)
	w.Advance(sweep)
	c.must(wire.TypeQueueEnqueue, request, nil)
	request.Key = "new"
	if code := c.Call(wire.TypeQueueEnqueue, request, nil); code != wire.CodeAttachmentNotFound {
		t.Fatalf("a new message with a removed file gets %v", code)
	}
}

// T-20, T-23: the largest items that the broker accepts fit every reply, and full pages lose no file.
func TestRepliesHaveRoomForFiles(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	c := connectTransfer(t, w)
	file, both := c.attachment("x"), store.Files{Body: c.Upload([]byte("y")), Attachment: c.Upload([]byte("z"))}
	fill := func(limit int) string { return strings.Repeat("x", limit-bounds.AttachmentListBytes) }
	const small = 1200
	c.store(record(fill(bounds.StreamRecordBytesMax-len(log))), file)
	c.must(wire.TypeStreamLast, &wire.StreamLastRequest{Route: log}, nil)
	c.store(put(keyspace, "a", fill(bounds.KVValueBytesMax-len(keyspace)-1)), file)
	c.must(wire.TypeKVRead, &wire.KVReadRequest{Route: keyspace, Key: []byte("a")}, nil)
	id := c.store(send(jobs, fill(bounds.QueueBodyMax-len(jobs))), file)
	c.must(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: jobs, MessageID: id}, nil)
	for i := range small {
		c.committed(c.startWith([]store.Files{both, both, both}, record(""), put(keyspace, fmt.Sprintf("b%04d", i), ""), send(jobs, "")))
	}
	var named [3]int
	for from := uint64(0); from <= small; {
		var page wire.StreamReadGlobalReply
		c.must(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: "stream://**", FromOffset: from, Limit: small}, &page)
		from, named[0] = from+uint64(len(page.Page.Items)), named[0]+len(page.Files)
	}
	for tx, page := c.begin(), (wire.KVScanReply{HasMore: true, Pairs: []wire.KVPair{{}}}); page.HasMore; named[1] += len(page.Files) {
		after := page.Pairs[len(page.Pairs)-1].Key
		c.must(wire.TypeKVScan, &wire.KVScanRequest{Tx: tx, Route: keyspace, Start: append(after, 0), HasStart: true}, &page)
	}
	for taken := 0; taken <= small; {
		var reply wire.QueueTakeReply
		c.must(wire.TypeQueueTake, &wire.QueueTakeRequest{
			Selector: "queue://**", Reservation: 30, Batch: bounds.QueueBatchMax, Attachments: true, HasAttachments: true}, &reply)
		taken, named[2] = taken+len(reply.Deliveries), named[2]+len(reply.Files)
	}
	if want := 1 + 2*small; named != [3]int{want, want, want} {
		t.Fatalf("READ, SCAN and TAKE name %v files, want %d", named, want)
	}
}

// T-26
func TestOperatorsSeeSizes(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	c := connectTransfer(t, w)
	both := store.Files{Body: c.Upload([]byte("body")), Attachment: c.Upload([]byte("attachment"))}
	c.committed(c.startWith([]store.Files{both, both, both}, record(""), put(keyspace, "a", ""), send(jobs, "")))
	if n := w.Metric("fitz_queue_ready_with_files"); n != 1 {
		t.Errorf("the gauge is %v", n)
	}
	c.settle(c.takeAttached(), wire.QueueOutcomeReject)
	var shown string
	show := func(facts ...any) bool {
		shown += fmt.Sprintln(facts...)
		return true
	}
	queues, _ := route.Queue.ParseSelector(jobs)
	_ = storetest.KV(w).Keys(t.Context(), 1, routeOf(&route.KV, keyspace), nil, nil, 9, func(x adminapi.KVKey) bool {
		return show(x.Size, x.LargeValue, x.HasAttachment, x.AttachmentSize)
	})
	_ = storetest.Stream(w).Records(t.Context(), 1, routeOf(&route.Stream, log), 1, 9, func(x adminapi.StreamRecord) bool {
		return show(x.Size, x.LargeBody, x.HasAttachment, x.AttachmentSize)
	})
	messages := &admindispatch.QueueMessages{Family: 1, Route: routeOf(&route.Queue, jobs), MaxBytes: 9, HasMaxBytes: true}
	_ = storetest.Queue(w).Admin().QueueMessages(t.Context(), messages, func(x adminapi.QueueMessage) bool {
		return show(x.Size, x.LargeBody, x.HasAttachment, x.AttachmentSize)
	})
	dead := &admindispatch.DeadLetters{Family: 1, Selector: queues}
	_ = storetest.Queue(w).Admin().DeadLetters(t.Context(), dead, func(x adminapi.DeadLetter, _ func(io.Writer) error) bool {
		return show(x.Size, x.LargeBody, x.HasAttachment, x.AttachmentSize)
	})
	if shown != strings.Repeat("4 true true 10\n", 4) || w.Metric("fitz_queue_ready_with_files") != 0 {
		t.Fatalf("the listings show\n%s", shown)
	}
}

// ST-16: an owner whose reference is lost would show an empty body.
func TestAnOwnerWithoutItsReferenceIsFoundAndSalvaged(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connectTransfer(t, w)
	body := c.largeBody("body")
	results := c.committed(c.startWith([]store.Files{body, body, body}, record(""), put(keyspace, "a", ""), send(jobs, "")))
	var damage store.Batch
	for _, owner := range [][]byte{store.StreamRecords.At(1, "r/a/s", 0), store.KVRows.Key(1, "r/a/k", []byte("a")), store.QueueBodies.At(1, "", results[2])} {
		damage.Delete(store.ReferenceKey(owner))
	}
	w.Store.Submit(store.Change{Batch: damage})
	w.Settle()
	for name, d := range map[string]domain.Persistent{"kv": storetest.KV(w), "queue": storetest.Queue(w), "stream": storetest.Stream(w)} {
		if _, err := d.Check(); err == nil {
			t.Errorf("%s does not miss its reference", name)
		}
	}
	if lost := w.Repair(nil); len(lost) != 3 {
		t.Errorf("the losses are %q", lost)
	}
	connect(t, w).expect("[] []")
	w.Check()
}

// T-22
func TestPowerCutLeavesNoItemWithoutItsFile(t *testing.T) {
	for seed := range uint64(20) {
		w, random := storetest.New(t, storetest.Options{Seed: seed}), rand.New(rand.NewPCG(seed, 1))
		c := connectTransfer(t, w)
		files := []store.Files{c.attachment("0"), c.attachment("1"), c.attachment("2")}
		c.store(send(jobs, "first"), files[0])
		first := c.takeAttached()
		w.CutAfter(1 + random.IntN(6))
		c.startWith([]store.Files{files[1], files[1]}, put(keyspace, "a", "1"), send(jobs, "1"), complete(first)).Wait(nil)
		c.startWith([]store.Files{files[2], files[2]}, put(keyspace, "a", "2"), record("2")).Wait(nil)
		w.PowerCut(0)
		w.Advance(sweep)
		w.Check()
		c = connectTransfer(t, w)
		_, records, messages := c.contents()
		for i, owned := range []bool{messages[0] == "first", messages[0] == "1", len(records) > 0} {
			if c.exists(files[i]) != owned {
				t.Fatalf("seed %d: file %d does not follow its owner; records %q, messages %q", seed, i, records, messages)
			}
		}
		w.Close()
	}
}
