package queue

import (
	"cmp"

	"github.com/tidwall/btree"
)

// readyMessages are the ready messages of a queue in the order of delivery. A message has the
// position of its id until it is requeued behind the highest id of that moment.
type readyMessages struct {
	inPlace  messages
	requeued *btree.BTreeG[*message] // nil while there is none
}

func requeuedBefore(a, b *message) bool {
	return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.readyMs, b.readyMs), cmp.Compare(a.id, b.id)) < 0
}

// Len returns the number of messages.
func (r *readyMessages) Len() int {
	if r.requeued == nil {
		return r.inPlace.Len()
	}
	return r.inPlace.Len() + r.requeued.Len()
}

// First returns the next message to deliver. There must be one.
func (r *readyMessages) First() *message {
	_, first, _ := r.inPlace.Min()
	if r.requeued == nil {
		return first
	}
	if requeued, _ := r.requeued.Min(); first == nil || requeued.position < first.id {
		return requeued
	}
	return first
}

// Add inserts a message, whose details must stay until it is deleted.
func (r *readyMessages) Add(m *message) {
	if m.position == 0 {
		r.inPlace.Load(m.id, m)
		return
	}
	if r.requeued == nil {
		r.requeued = btree.NewBTreeGOptions(requeuedBefore, btree.Options{NoLocks: true})
	}
	r.requeued.Load(m)
}

// Delete undoes Add.
func (r *readyMessages) Delete(m *message) {
	if m.position == 0 {
		r.inPlace.Delete(m.id)
		return
	}
	r.requeued.Delete(m)
	if r.requeued.Len() == 0 {
		r.requeued = nil
	}
}
