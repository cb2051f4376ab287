package domain

// Fanout is a line of events whose pushes are not all enqueued. An event is not begun before the one in front of it is finished, so that
// every registration gets the events in their order (W-45, N-03). The zero value is empty.
type Fanout[J any] struct{ Queue[J] }

// Serve goes on for one slice of that many targets (W-96). tell pushes an event to at most budget targets, and
// returns what is left of the budget and whether the event is finished. Serve returns the rest of the budget.
func (f *Fanout[J]) Serve(budget int, tell func(job *J, budget int) (left int, finished bool)) (left int) {
	for finished := true; finished && budget > 0 && f.Len() > 0; {
		if budget, finished = tell(f.First(), budget); finished {
			f.Pop()
		}
	}
	return budget
}

// Queue is a first-in-first-out queue. The zero value is empty, and an empty one holds no memory.
type Queue[T any] struct {
	items []T
	head  int
}

// Len returns the number of items.
func (q *Queue[T]) Len() int { return len(q.items) - q.head }

// Push adds an item at the end.
func (q *Queue[T]) Push(item T) { q.items = append(q.items, item) }

// First returns the first item, which is valid until the queue changes.
func (q *Queue[T]) First() *T { return &q.items[q.head] }

// Pop removes and returns the first item.
func (q *Queue[T]) Pop() (item T) {
	item, q.items[q.head] = q.items[q.head], item
	q.head++
	switch {
	case q.head == len(q.items):
		*q = Queue[T]{}
	case 2*q.head >= len(q.items):
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	return item
}
