package remote

import (
	"context"
	"maps"
	"sync"
)

// Take waits for one item, and returns it with those that are ready behind it, at most limit. It fails with the cause
// of life, which is the context of the connection, or when ctx ends. items is never closed.
func Take[T any](ctx, life context.Context, items <-chan T, limit int) ([]T, error) {
	if len(items) > 0 && ctx.Err() == nil { // a source without redelivery would lose these with its connection
		return ready(nil, items, limit), nil
	}
	select {
	case first := <-items:
		return ready([]T{first}, items, limit), nil
	case <-life.Done():
		if len(items) > 0 { // the last ones may have arrived together with the end
			return ready(nil, items, limit), nil
		}
		return nil, context.Cause(life)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// ready appends waiting items. It never blocks, because Take is the channel's only reader.
func ready[T any](batch []T, items <-chan T, limit int) []T {
	for len(batch) < limit && len(items) > 0 {
		batch = append(batch, <-items)
	}
	return batch
}

// Held is the set of messages that a source has received and not yet acknowledged. A source uses it to ignore their
// redeliveries. The zero value is empty, and it is safe for concurrent use.
type Held struct {
	mu  sync.Mutex
	ids map[string]bool
}

// Add adds a message, and reports whether it is new.
func (h *Held) Add(id string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ids[id] {
		return false
	}
	if h.ids == nil {
		h.ids = map[string]bool{}
	}
	h.ids[id] = true
	return true
}

// Remove removes an acknowledged message.
func (h *Held) Remove(id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.ids, id)
}

// Snapshot returns a copy of the set.
func (h *Held) Snapshot() map[string]bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.ids)
}
