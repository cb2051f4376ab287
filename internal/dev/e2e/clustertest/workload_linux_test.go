package clustertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/jobworkers"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const (
	stepInterval = 40 * time.Millisecond
	stepTimeout  = 10 * time.Second
	rejoinTime   = 5 * time.Second // under load; after that the clients pause
)

// workload is a set of clients that each repeat one operation and record its outcomes.
type workload struct {
	*cluster
	ledger   *ledger
	register *register
	leases   *leases
	handled  *jobworkers.Log // nil without startWorkers

	clients []*client
	holders map[*localcluster.Node]*fitz.Client
	workers map[*localcluster.Node]*jobworkers.Worker
	written atomic.Int64 // acknowledged writes
	paused  atomic.Bool
	stopped atomic.Bool
	running sync.WaitGroup
}

// A step is one operation. Its name is unique in the run.
type step func(ctx context.Context, c *fitz.Client, name string) error

type client struct {
	*fitz.Client
	name   string
	writes bool

	mu        sync.Mutex
	succeeded time.Time // when the last successful step began
	failure   error     // of the last step
}

// startWorkload returns when each client has succeeded once. Writers know all nodes. Each node also has a reader and a
// lease holder that know no other, so a deposed leader always has clients that it could mislead.
func startWorkload(c *cluster) *workload {
	w := &workload{cluster: c, ledger: newLedger(), register: newRegister(), leases: new(leases)}
	w.holders = map[*localcluster.Node]*fitz.Client{}
	c.t.Cleanup(w.stop)
	for kind, write := range w.ledger.writers() {
		w.start(kind, c.URL(len(w.clients)), true, write)
	}
	w.start("worker", c.URL(0), false, w.ledger.work)
	for i, n := range c.Nodes {
		w.start("setter-"+n.Name, c.URL(i), true, w.register.write)
		w.start("reader-"+n.Name, n.URL(), false, w.register.read)
		w.holders[n] = w.start("holder-"+n.Name, n.URL(), false, w.leases.contend)
	}
	w.awaitEveryClient(c.Nodes[0])
	return w
}

func (w *workload) start(name, url string, writes bool, do step) *fitz.Client {
	c := &client{Client: w.connect(url), name: name, writes: writes}
	w.clients = append(w.clients, c)
	w.running.Go(func() {
		pace := time.NewTicker(stepInterval)
		defer pace.Stop()
		for i := 0; !w.stopped.Load(); i++ {
			if !w.paused.Load() && c.step(w.t.Context(), do, fmt.Sprint(name, "-", i)) && writes {
				w.written.Add(1)
			}
			<-pace.C
		}
	})
	return c.Client
}

func (c *client) step(ctx context.Context, do step, name string) (succeeded bool) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	began := time.Now()
	err := do(ctx, c.Client, name)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
	if err == nil {
		c.succeeded = began
	}
	return err == nil
}

// stalledSince returns an error unless a step that began after that moment has succeeded.
func (c *client) stalledSince(moment time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.succeeded.After(moment) {
		return nil
	}
	return fmt.Errorf("%s has not succeeded; its last error is %v", c.name, c.failure)
}

// whole is cluster.whole, but pauses the clients if that takes long. On a slow machine they can fill the test's short log
// during every snapshot, and then a node never catches up.
func (w *workload) whole() *localcluster.Node {
	w.t.Helper()
	paused := make(chan struct{})
	timer := time.AfterFunc(rejoinTime, func() {
		w.paused.Store(true)
		close(paused)
	})
	leader := w.cluster.whole()
	if !timer.Stop() {
		<-paused
		w.paused.Store(false)
	}
	return leader
}

// awaitWrite waits until a write that begins after this call succeeds.
func (w *workload) awaitWrite() {
	w.t.Helper()
	now := time.Now()
	w.await(func() error {
		if slices.ContainsFunc(w.clients, func(c *client) bool { return c.writes && c.stalledSince(now) == nil }) {
			return nil
		}
		return w.stalledSince(now)
	})
}

// awaitWrites waits until that many further writes are acknowledged.
func (w *workload) awaitWrites(count int64) {
	w.t.Helper()
	goal := w.written.Load() + count
	w.await(func() error {
		if lacking := goal - w.written.Load(); lacking > 0 {
			return fmt.Errorf("writes stopped %d short of %d: %w", lacking, count, w.stalledSince(time.Now()))
		}
		return nil
	})
}

// awaitEveryClient waits until every client has succeeded again and the client of a node holds the lease. It starts a new
// register, which keeps each history short enough to check.
func (w *workload) awaitEveryClient(holder *localcluster.Node) {
	w.t.Helper()
	now := time.Now()
	w.await(func() error { return errors.Join(w.stalledSince(now), w.leases.passTo(w.holders[holder])) })
	w.register.number.Add(1)
}

func (w *workload) stalledSince(moment time.Time) (err error) {
	for _, c := range w.clients {
		err = errors.Join(err, c.stalledSince(moment))
	}
	return err
}

func (w *workload) stop() {
	w.stopped.Store(true)
	w.running.Wait()
	for _, c := range w.clients {
		_ = c.Close()
	}
}

// verify waits until all clients work again, stops them, and checks their records against each other and against the
// data of the cluster.
func (w *workload) verify() {
	w.t.Helper()
	w.awaitEveryClient(w.whole())
	w.stop()
	w.whole()
	if w.handled != nil {
		w.verifyWorkers()
	}
	w.checksum()
	w.ledger.verify(w.cluster)
	w.register.verify(w.t)
	w.leases.verify(w.t)
}
