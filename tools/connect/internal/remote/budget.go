package remote

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// budgetBytesMin keeps small limits from slowing a source whose messages have long topics or headers.
const budgetBytesMin = 1 << 20

// Budget counts the bytes of a source's unacknowledged messages. A server can send messages above message_bytes, so
// their number alone does not limit the memory. A source reads no further message while its budget is used up.
type Budget struct {
	limit int64
	used  atomic.Int64
	freed chan struct{}
}

// NewBudget returns a budget of in_flight times message_bytes.
func NewBudget(o kind.Options) *Budget {
	return &Budget{limit: max(budgetBytesMin, int64(o.InFlight)*int64(o.MessageBytes)), freed: make(chan struct{}, 1)}
}

// Hold counts a message that the source has read.
func (b *Budget) Hold(m kind.Message) { b.used.Add(int64(m.Size())) }

// Release returns the bytes of acknowledged messages.
func (b *Budget) Release(batch []kind.Message) {
	for _, m := range batch {
		b.used.Add(-int64(m.Size()))
	}
	Signal(b.freed)
}

// Left returns the unused bytes. The last message can make them negative.
func (b *Budget) Left() int64 { return b.limit - b.used.Load() }

// Spent reports whether the source must wait.
func (b *Budget) Spent() bool { return b.Left() <= 0 }

// Wait returns nil once the budget is not spent, or the cause of ctx. One goroutine may wait at a time.
func (b *Budget) Wait(ctx context.Context) error {
	for b.Spent() {
		select {
		case <-b.freed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Signal wakes the reader of a channel with a buffer of one, without waiting for it.
func Signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// Throttle returns a socket that is read only while full returns false, for a library that reads without pause. A
// burst then waits in the server. wake signals that there may be room.
func Throttle(socket net.Conn, full func() bool, wake <-chan struct{}) net.Conn {
	return &throttle{Conn: socket, full: full, wake: wake, closed: make(chan struct{})}
}

type throttle struct {
	net.Conn
	full   func() bool
	wake   <-chan struct{}
	closed chan struct{}
	once   sync.Once
}

func (t *throttle) Read(p []byte) (int, error) {
	for t.full() {
		select {
		case <-t.wake:
		case <-t.closed:
			return 0, net.ErrClosed
		}
	}
	return t.Conn.Read(p)
}

func (t *throttle) Close() error {
	t.once.Do(func() { close(t.closed) })
	return t.Conn.Close()
}
