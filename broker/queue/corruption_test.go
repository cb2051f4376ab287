package queue_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ST-13: a corrupt message becomes a dead letter, which can be listed and dropped. The messages around it are delivered.
func TestCorruptMessageDoesNotBlockItsQueue(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	first := s.send(plain("bad", "a", "bad too", "b")...)
	w.Queue().Evict()
	w.Corrupt(store.QueueBodies.At(1, "", first))
	w.Corrupt(store.QueueBodies.At(1, "", first+2))

	peek := func(after uint64) (page wire.QueuePeekReply, code wire.Code) {
		code = s.Call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: jobs, After: after, HasAfter: true}, &page)
		return page, code
	}
	_, code := peek(0)
	equal(t, code, wire.CodeStorageCorrupt)
	page, _ := peek(first)
	equal(t, len(page.Messages), 1)
	equal(t, page.Next, first+1)
	equal(t, s.Call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: jobs, MessageID: first}, nil), wire.CodeStorageCorrupt)

	s.take(1, "") // an error would stop a worker
	s.reserve(jobs, 3, 0).gets("a b")
	page, _ = peek(0)
	equal(t, len(page.Messages), 4)
	equal(t, page.Messages[2].State, wire.QueueMessageStateDead)
	equal(t, page.Messages[2].HasBody, false)

	w.Restart(0)
	w.Corrupt(store.QueueBodies.At(1, "", first))
	var letters []adminapi.DeadLetter
	equal(t, w.listDead(jobs, func(l adminapi.DeadLetter) bool {
		letters = append(letters, l)
		return true
	}), nil)
	equal(t, len(letters), 2)
	equal(t, letters[0].Corrupt, true)
	equal(t, letters[1].Corrupt, false)
	equal(t, letters[1].Reason, "the stored message is corrupt")
	equal(t, must(w.adminDrop(jobs, all)).Count, 2)
	w.Check()
}
