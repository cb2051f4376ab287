package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/fitzwire/fitz/broker/store"
)

func TestUnappliedAreTheChangesOfATableAfterTheAppliedEntry(t *testing.T) {
	e := memory()
	apply := func(ops ...store.Op) { must(t, e.Apply([]store.Batch{ops}, false)) }
	if changes, err := Unapplied(e, store.Revocations); len(changes) > 0 || err != nil {
		t.Fatalf("a single broker has %v, %v", changes, err)
	}
	apply(state{id: 1}.op())
	if _, err := Unapplied(e, store.Revocations); err == nil {
		t.Error("a node without the cluster's data is accepted")
	}

	key := store.Revocations.Key(1, "sub", []byte("mailer"))
	for i, op := range []store.Op{
		{Verb: store.Set, Key: key, Value: []byte("applied")},
		{Verb: store.Delete, Key: key},
		{Verb: store.Set, Key: store.FileReferences.Key(1, "other", nil)},
		{Verb: store.Set, Key: key, Value: []byte("latest")},
	} {
		index := uint64(i + 1)
		payload, _ := encodePayload([]store.Batch{{op}})
		d := describe(1, index, payload)
		apply(recordOp(&pb.Entry{Index: &index, Term: new(uint64(1)), Data: d[:]}, payload))
	}
	apply(state{id: 1, applied: position{1, 1}}.op(), recordOp(&pb.Entry{Index: new(uint64(5)), Term: new(uint64(2))}, nil))
	changes, err := Unapplied(e, store.Revocations)
	if err != nil || len(changes) != 2 || changes[0].Verb != store.Delete || string(changes[1].Value) != "latest" {
		t.Errorf("%v, %v", changes, err)
	}

	apply(store.Op{Verb: store.Set, Key: installingKey})
	if _, err := Unapplied(e, store.Revocations); err == nil {
		t.Error("a node in the middle of a snapshot is accepted")
	}
}
