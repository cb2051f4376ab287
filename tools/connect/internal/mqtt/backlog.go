package mqtt

import (
	"slices"
	"sync"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const (
	backlogBytesMax = 256 << 20
	messageOverhead = 256 // what a message takes in memory besides its body and topic
)

// backlog holds the messages that arrive while a source opens. A resumed session sends them before the answer to the
// subscription, and some servers exceed the Receive Maximum. If the reader waited for room, it would never reach that
// answer. The zero value is empty and open.
type backlog struct {
	mu       sync.Mutex
	messages []kind.Message
	bytes    int // ever added
	closed   bool
}

// add returns false if the backlog is closed or has reached its limit. It then takes no later message either.
func (b *backlog) add(m kind.Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || b.bytes >= backlogBytesMax {
		return false
	}
	b.bytes += messageOverhead + len(m.Topic) + len(m.Body)
	for name, value := range m.Headers {
		b.bytes += len(name) + len(value)
	}
	b.messages = append(b.messages, m)
	return true
}

func (b *backlog) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
}

// take removes the oldest messages, at most limit.
func (b *backlog) take(limit int) []kind.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := min(limit, len(b.messages))
	batch := slices.Clone(b.messages[:n])
	clear(b.messages[:n])
	b.messages = b.messages[n:]
	return batch
}
