package storetest

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Every domain keeps what it has acknowledged, and a stalled disk acknowledges nothing.
func TestFourDomainsSurviveAPowerCut(t *testing.T) {
	w := New(t, Options{})
	s := w.Session()
	must := func(code wire.Code) {
		t.Helper()
		if code != 0 {
			t.Fatal(code)
		}
	}
	var tx wire.KVBeginReply
	must(s.Call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://a/b/c", Mode: wire.KVTxModeReadWrite, Persistence: wire.KVPersistenceSync}, &tx))
	must(s.Call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx.Tx, Route: "kv://a/b/c", Key: []byte("k"), Value: []byte("v")}, nil))
	must(s.Call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx.Tx, Route: "kv://a/b/c"}, nil))
	var log wire.StreamBeginReply
	must(s.Call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://a/b/c"}, &log))
	must(s.Call(wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: log.AppendSession, Body: []byte("record")}, nil))
	must(s.Call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: log.AppendSession, Sync: true}, nil))
	must(s.Call(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: "schedule://a/b/c/d", Cron: "* * * * *"}, nil))
	must(s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://a/b/c", Body: []byte("kept")}, nil))
	w.Stall()
	stalled := s.Send(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://a/b/c", Body: []byte("lost")})
	w.Settle()
	w.PowerCut(time.Second)
	w.Check()
	if code := stalled.Result(nil); code != Lost {
		t.Errorf("the stalled request has the result %v", code)
	}

	s = w.Session()
	var value wire.KVGetReply
	must(s.Call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://a/b/c"}, &tx))
	must(s.Call(wire.TypeKVGet, &wire.KVGetRequest{Tx: tx.Tx, Route: "kv://a/b/c", Key: []byte("k")}, &value))
	var page wire.StreamReadGlobalReply
	must(s.Call(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: "stream://**", Limit: 9}, &page))
	var work wire.QueueReserveReply
	must(s.Call(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: "queue://a/b/c", Reservation: 1, Batch: 9, HasBatch: true}, &work))
	must(s.Call(wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: "schedule://**"}, nil))
	w.Advance(time.Minute)
	if string(value.Value) != "v" || len(page.Page.Items) != 1 || len(work.Messages) != 1 || len(s.Pushes()) != 1 {
		t.Errorf("%+v, %+v, %+v", value, page, work)
	}
}
