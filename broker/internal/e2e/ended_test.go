package e2e_test

import (
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// replica is the engine of one lifetime in a cluster. After stall, a write waits for end and is lost.
type replica struct {
	store.Engine
	stalled   atomic.Bool
	waiting   chan []store.Batch
	ended     chan struct{}
	unflushed atomic.Int64 // writes without a flush
}

func newReplica(data store.Engine) *replica {
	return &replica{Engine: data, waiting: make(chan []store.Batch, 1), ended: make(chan struct{})}
}

func (r *replica) Apply(batches []store.Batch, flush bool) error {
	if !flush {
		r.unflushed.Add(1)
	}
	if r.stalled.Load() {
		r.waiting <- batches
		<-r.ended
		return store.ErrEnded
	}
	return r.Engine.Apply(batches, flush)
}

func (r *replica) Close() error { return nil } // the data outlasts the lifetime

func (r *replica) stall() { r.stalled.Store(true) }

func (r *replica) end() { close(r.ended) }

func (r *replica) option() broker.Option {
	return broker.WithDisk(func() (store.Engine, error) { return r, nil })
}

// CL-05: when a lifetime ends during a write, neither a client nor an operator is told of a success.
func TestEndedLifetimeReportsNoSuccess(t *testing.T) {
	for _, call := range []struct{ method, path string }{
		{http.MethodPost, settings.AdminPathQueuePurge + "?family=1&route=" + jobQueue},
		{http.MethodPost, settings.AdminPathStreamDrop + "?family=1&selector=stream://r/a/s&before=1"},
		{http.MethodGet, settings.AdminPathKVRoutes + "?family=1&selector=kv://r/a/k"},
		{http.MethodGet, settings.AdminPathBackup},
	} {
		t.Run(call.path, func(t *testing.T) {
			engine := newReplica(store.Memory(1 << 30))
			token := filepath.Join(t.TempDir(), "token")
			if err := os.WriteFile(token, []byte(markAdmin), 0o600); err != nil {
				t.Fatal(err)
			}
			b := startWith(t, "", []broker.Option{engine.option(), broker.WithFailover(0)},
				"--admin-token-file", token, "--limit", "command_deadline_queue_ms=600000")
			c := connectTCP(t, b)
			enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: jobQueue})
			engine.stall()
			c.Request(1, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue})
			<-engine.waiting

			before, status := b.Load().Changes, make(chan int, 1)
			go func() {
				request, _ := http.NewRequest(call.method, "http://"+b.Addresses()[settings.ListenerAdmin.Name]+call.path, nil)
				request.Header.Set("Authorization", "Bearer "+markAdmin)
				response, err := http.DefaultClient.Do(request)
				if err != nil {
					status <- 0
					return
				}
				_ = response.Body.Close()
				status <- response.StatusCode
			}()
			for b.Load().Changes == before && len(status) == 0 { // until the call waits for the store
				runtime.Gosched()
			}
			engine.end()
			if got := <-status; got != http.StatusServiceUnavailable {
				t.Errorf("status %d, want 503", got)
			}
			c.Request(2, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue})
			c.ExpectRefusal(2, wire.TypeQueueEnqueue, wire.CodeQueueFull) // and the first has no reply
			b.Close()
		})
	}
}

// CL-01: queue_loss_window_ms lets no reply precede the commit.
func TestLossWindowWaitsForTheCommit(t *testing.T) {
	engine := newReplica(store.Memory(1 << 30))
	b := startWith(t, "", []broker.Option{engine.option(), broker.WithFailover(0)}, "--limit", "queue_loss_window_ms=100")
	enqueueCopies(t, connectTCP(t, b), 2, wire.QueueEnqueueRequest{Route: jobQueue})
	enqueueCopies(t, connectTCP(t, b), 1, wire.QueueEnqueueRequest{Route: jobQueue})
	if n := engine.unflushed.Load(); n != 0 {
		t.Errorf("%d writes were answered without a flush", n)
	}
}
