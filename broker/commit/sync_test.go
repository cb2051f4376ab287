package commit_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (c client) sync(level wire.CommitLevel) wire.Code {
	c.Helper()
	return c.Call(wire.TypeCommitSync, &wire.CommitSyncRequest{Level: level}, nil)
}

func buffered(body string) *wire.QueueEnqueueRequest {
	return &wire.QueueEnqueueRequest{Route: jobs, Body: []byte(body), Buffered: true, HasBuffered: true}
}

// Some cut must lose each write without the SYNC, or the test would prove nothing.
func TestPowerCutKeepsAllBeforeASync(t *testing.T) {
	lossWindow := func(l *bounds.Limits) { l.QueueLossWindowMs = 1000 }
	entries := []wire.QueueEntry{{Body: []byte("x")}}
	for name, test := range map[string]struct {
		limits  func(*bounds.Limits)
		typ     wire.MessageType
		request domain.Message
		want    string
	}{
		"buffered message": {nil, wire.TypeQueueEnqueue, buffered("x"), "[] [first x]"},
		"buffered batch": {nil, wire.TypeQueueEnqueueBatch,
			&wire.QueueEnqueueBatchRequest{Route: jobs, Entries: entries, Buffered: true, HasBuffered: true}, "[] [first x]"},
		"loss window": {lossWindow, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, Body: []byte("x")}, "[] [first x]"},
		"key":         {nil, wire.TypeKVWrite, &wire.KVWriteRequest{Route: keyspace, Key: []byte("a"), Value: []byte("x")}, "x[] [first]"},
		"record": {nil, wire.TypeStreamAppendBatch,
			&wire.StreamAppendBatchRequest{Route: log, Records: []wire.StreamNewRecord{{Body: []byte("x")}}}, "[x] [first]"},
	} {
		survives := func(seed uint64, level wire.CommitLevel) bool {
			w := storetest.New(t, storetest.Options{Seed: seed, Limits: test.limits})
			defer w.Close()
			c := connect(t, w)
			c.committed(c.start(send(jobs, "first"), put(keyspace, "b", ""))) // takes the blocks of ids and versions, which are synced
			c.must(test.typ, test.request, nil)
			c.must(wire.TypeCommitSync, &wire.CommitSyncRequest{Level: level}, nil)
			w.PowerCut(0)
			value, records, messages := connect(t, w).contents()
			return fmt.Sprint(value, records, messages) == test.want
		}
		for seed, lost := uint64(0), 0; lost < 2; seed++ {
			if !survives(seed, wire.CommitLevelStored) {
				t.Fatalf("%s, seed %d: lost after the level stored", name, seed)
			}
			if !survives(seed, wire.CommitLevelAccepted) {
				lost++
			}
			if seed == 50 {
				t.Fatalf("%s: it is synced although nothing asks for that", name)
			}
		}
	}
}

//
func TestDuplicateOfABufferedMessageIsStored(t *testing.T) {
	for seed := range uint64(6) {
		w := storetest.New(t, storetest.Options{Seed: seed})
		c := connect(t, w)
		c.committed(c.start(send(jobs, "first")))
		request := buffered("x")
		request.Key, request.HasKey = "k", true
		w.Stall()
		original, early := c.Send(wire.TypeQueueEnqueue, request), c.Send(wire.TypeQueueEnqueue, request)
		if w.Settle(); early.Answered() || original.Answered() {
			t.Fatal("a message is answered before it is applied")
		}
		w.Resume()
		request.Buffered = false
		c.must(wire.TypeQueueEnqueue, request, nil)
		w.PowerCut(0)
		connect(t, w).expect("[] [first x]")
		w.Close()
	}
}

//
func TestSyncWaitsForTheStore(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	c.must(wire.TypeQueueEnqueue, buffered("first"), nil)
	c.must(wire.TypeQueueEnqueue, buffered("x"), nil)
	w.Stall()
	waiting := c.Send(wire.TypeCommitSync, &wire.CommitSyncRequest{Level: wire.CommitLevelStored})
	if w.Settle(); waiting.Answered() {
		t.Fatal("SYNC is answered before the fsync")
	}
	w.Advance(domain.Ms(w.Limits.CommandDeadlineKVMs))
	if code := waiting.Result(nil); code != wire.CodeCommitBackendError {
		t.Fatalf("at its deadline SYNC gets %v", code)
	}
	w.Resume()
}

//
func TestSyncNeverWeakensALevel(t *testing.T) {
	const never = wire.CodeCommitLevelUnreachable
	for memory, want := range map[bool][3]wire.Code{false: {0, 0, never}, true: {0, never, never}} {
		c := connect(t, storetest.New(t, storetest.Options{Memory: memory}))
		got := [3]wire.Code{c.sync(wire.CommitLevelAccepted), c.sync(wire.CommitLevelStored), c.sync(wire.CommitLevelReplicated)}
		if got != want {
			t.Errorf("memory %v: the levels get %v, want %v", memory, got, want)
		}
	}
}

//
func TestSyncOnAFullDisk(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	c.must(wire.TypeQueueEnqueue, buffered("x"), nil)
	w.Leave(uint64(w.Limits.StorageReserveBytes) - 1)
	w.Advance(time.Second)
	if sent, synced := c.Call(wire.TypeQueueEnqueue, buffered("y"), nil), c.sync(wire.CommitLevelStored); sent == 0 || synced != 0 {
		t.Fatalf("ENQUEUE gets %v and SYNC %v", sent, synced)
	}
}
