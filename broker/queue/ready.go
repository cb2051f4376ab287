package queue

import (
	"cmp"

	"github.com/tidwall/btree"
)

// readyMessages are the ready messages of a queue in the order of delivery. A message has the
// position of its id until it is requeued behind the highest id of that moment.
type readyMessages struct {
	inPlace messages                // without a priority
	moved   *btree.BTreeG[*message] // all others; nil while there is none
}

func (d *details) moved() bool { return d.position != 0 || d.priority != 0 }

// deliveredBefore is the order of delivery.
func deliveredBefore(a, b *message) bool {
	switch atA, atB := cmp.Or(a.position, a.id), cmp.Or(b.position, b.id); {
	case a.priority != b.priority:
		return a.priority > b.priority
	case atA != atB:
		return atA < atB
	case a.position == 0 || b.position == 0: // the other one was requeued behind it
		return b.position != 0
	}
	return cmp.Or(cmp.Compare(a.more().turn, b.more().turn), cmp.Compare(a.readyMs, b.readyMs),
		cmp.Compare(a.id, b.id)) < 0
}

// Len returns the number of messages.
func (r *readyMessages) Len() int {
	if r.moved == nil {
		return r.inPlace.Len()
	}
	return r.inPlace.Len() + r.moved.Len()
}

// First returns the next message to deliver. There must be one.
func (r *readyMessages) First() *message {
	_, first, _ := r.inPlace.Min()
	if r.moved == nil {
		return first
	}
	if moved, _ := r.moved.Min(); first == nil || deliveredBefore(moved, first) {
		return moved
	}
	return first
}

// heads yields the next message of each priority. For priority 0 it may yield two.
func (r *readyMessages) heads(yield func(*message) bool) {
	if _, m, found := r.inPlace.Min(); found && !yield(m) || r.moved == nil {
		return
	}
	for below := priorityMax + 1; below > -priorityMax; {
		var head *message
		r.moved.Ascend(&message{details: &details{priority: int8(below - 1)}}, func(m *message) bool {
			head = m
			return false
		})
		if head == nil || !yield(head) {
			return
		}
		below = int(head.priority)
	}
}

// Add inserts a message, whose details must stay until it is deleted.
func (r *readyMessages) Add(m *message) {
	if !m.moved() {
		r.inPlace.Load(m.id, m)
		return
	}
	if r.moved == nil {
		r.moved = btree.NewBTreeGOptions(deliveredBefore, btree.Options{NoLocks: true})
	}
	r.moved.Load(m)
}

// Delete undoes Add.
func (r *readyMessages) Delete(m *message) {
	if !m.moved() {
		r.inPlace.Delete(m.id)
		return
	}
	r.moved.Delete(m)
	if r.moved.Len() == 0 {
		r.moved = nil
	}
}
