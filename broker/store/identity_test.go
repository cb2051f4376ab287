package store_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func backupOfWorld(t *testing.T, w *storetest.World) []byte {
	var out bytes.Buffer
	if err := w.Store.Backup(t.Context(), &out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// ST-30
func TestRestoreChangesTheIdentity(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	backup, seen := backupOfWorld(t, w), map[uint64]bool{0: true}
	for range 3 {
		id := w.Store.DataID()
		if seen[id] || id >= 1<<53 || w.Store.Status().DataID != id {
			t.Fatalf("the identity is %d, the status has %d, and %v are used", id, w.Store.Status().DataID, seen)
		}
		seen[id] = true
		w.PowerCut(0)
		if w.Store.DataID() != id {
			t.Fatalf("a power cut has changed the identity from %d to %d", id, w.Store.DataID())
		}
		w.Restore(backup)
	}
}

// ST-31
func TestRestoreRaisesMessageIDs(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	send := func() uint64 {
		var reply wire.QueueEnqueueReply
		if code := w.Session().Call(wire.TypeQueueEnqueue, enqueue(1), &reply); code != 0 {
			t.Fatal(code)
		}
		return reply.MessageID
	}
	if id := send(); id != 1 {
		t.Errorf("the first id is %d", id)
	}
	backup := backupOfWorld(t, w)
	last := uint64(time.Now().Add(-time.Hour).UnixMicro()) // a restore reads the machine's clock
	w.Restore(backup)
	for range 2 {
		w.PowerCut(0)
		id := send()
		if id <= last || id >= 1<<53 {
			t.Errorf("the id %d does not follow %d", id, last)
		}
		last = id
		w.Check()
	}
}
