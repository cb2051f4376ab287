// Package jobworkers runs workers of the Go SDK for the cluster's fault tests, and checks what their handlers do:
//
//   - Two handlers of one group never run at once. A handler counts until it returns, also after its cancellation.
//   - A group's writes, with which its handlers end, are in the order of the jobs.
//   - A job becomes a dead letter only if it has had a slot, so that its handler was about to start.
//   - Every other acknowledged job runs to its end.
//
// The handlers record this in memory, as they would in a database that knows nothing of reservations. The package works
// on real time and in a synctest bubble.
package jobworkers

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

const (
	groupedQueue = "queue://test/workers/grouped"
	onceQueue    = "queue://test/workers/once" // its jobs have no group and one attempt

	jobTime    = 40 * time.Millisecond
	cancelTime = 200 * time.Millisecond // that a cancelled handler needs to return
	// caughtTime is longer than the 5 s after which a client leaves a silent node. It is shorter than two thirds of the
	// reservation, so that on a busy machine no check depends on the margin between a handler's deadline and the expiry.
	caughtTime  = 7 * time.Second
	reservation = 12 * time.Second
)

// Dial opens a connection, like the function of fitz.WithDialer.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Worker consumes both queues through one client.
type Worker struct {
	name string
	log  *Log
	dial Dial

	mu    sync.Mutex
	conn  net.Conn           // the latest
	catch chan chan struct{} // nil unless Catch waits
}

// NewWorker returns a worker whose client must be connected with its method Dial.
func (l *Log) NewWorker(name string, dial Dial) *Worker {
	return &Worker{name: name, log: l, dial: dial}
}

// Dial opens a connection, and remembers it for Reset.
func (w *Worker) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := w.dial(ctx, network, address)
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.conn = conn
	}
	return conn, err
}

// Reset aborts the worker's connection, so that its node gets a TCP reset.
func (w *Worker) Reset() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.conn.(interface{ SetLinger(int) error }).SetLinger(0); err != nil {
		return err
	}
	return w.conn.Close()
}

// Consume starts the consumers, which end with the client. Both prefetch, so that a fault also strikes buffered jobs.
func (w *Worker) Consume(ctx context.Context, c *fitz.Client) error {
	ctx = sdk.WithJobObserver(ctx, slotObserver{w.log})
	for queue, slots := range map[string]int{groupedQueue: 2, onceQueue: 1} {
		options := &fitz.ConsumeOptions{Concurrency: slots, Prefetch: 3, Reservation: reservation}
		if _, err := c.Queue().Consume(ctx, queue, w.handle, options); err != nil {
			return err
		}
	}
	return nil
}

// Catch waits until the worker starts a grouped job whose reservation is not stored yet, and makes that handler run for
// seconds. The channel is closed when the handler has returned.
func (w *Worker) Catch(ctx context.Context) (returned <-chan struct{}, err error) {
	caught := make(chan chan struct{}, 1)
	w.swapCatch(caught)
	select {
	case returned := <-caught:
		return returned, nil
	case <-ctx.Done():
		w.swapCatch(nil)
		return nil, fmt.Errorf("worker %s has started no grouped job: %w", w.name, ctx.Err())
	}
}

func (w *Worker) swapCatch(next chan chan struct{}) (previous chan chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	previous, w.catch = w.catch, next
	return previous
}

func (w *Worker) handle(ctx context.Context, m *fitz.QueueMessage) error {
	group, _, _ := strings.Cut(string(m.Body), " ")
	r, takes := &run{worker: w.name, job: string(m.Body), id: m.ID, group: group}, jobTime
	if group != "" && m.MaxAttempts != 1 { // a last attempt is stored before it starts
		if caught := w.swapCatch(nil); caught != nil {
			returned := make(chan struct{})
			defer close(returned)
			caught <- returned
			takes = caughtTime
		}
	}
	w.log.begin(r)
	select {
	case <-time.After(takes):
		w.log.end(r, true)
		return nil
	case <-ctx.Done():
		<-time.After(cancelTime)
		w.log.end(r, false)
		return ctx.Err()
	}
}

// slotObserver records the jobs that get a slot, which a last attempt does before its reservation is stored.
type slotObserver struct{ log *Log }

func (o slotObserver) Started(message any, _ uint64) (fetch bool) {
	o.log.advance(string(message.(*fitz.QueueMessage).Body), gotSlot)
	return true
}

func (slotObserver) Ended(any) {}
