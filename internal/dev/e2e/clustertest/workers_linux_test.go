package clustertest

import (
	"context"
	"net"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/jobworkers"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// startWorkers gives each node a worker that knows no other node, and adds their producer.
func (w *workload) startWorkers() {
	w.handled, w.workers = jobworkers.NewLog(), map[*localcluster.Node]*jobworkers.Worker{}
	for _, n := range w.Nodes {
		worker := w.handled.NewWorker(n.Name, new(net.Dialer).DialContext)
		c := w.connect(n.URL(), fitz.WithDialer(worker.Dial))
		must(w.t, worker.Consume(w.t.Context(), c))
		w.workers[n] = worker
	}
	w.start("foreman", w.URL(0), false, func(ctx context.Context, c *fitz.Client, _ string) error {
		return w.handled.Produce(ctx, c)
	})
}

// catchHandler returns just after the node's worker has started a long handler.
func (r *trial) catchHandler(n *localcluster.Node) (returned <-chan struct{}) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Minute)
	defer cancel()
	returned, err := r.work.workers[n].Catch(ctx)
	must(r.t, err)
	return returned
}

// silenceWorker freezes a node until its worker has noticed the silence, and its handler has returned.
func (r *trial) silenceWorker(victims []*localcluster.Node) func() {
	returned := r.catchHandler(victims[0])
	thaw := r.freeze(victims)
	<-returned
	return thaw
}

func (r *trial) resetWorker(victims []*localcluster.Node) func() {
	r.catchHandler(victims[0])
	must(r.t, r.work.workers[victims[0]].Reset())
	return func() {}
}

// verifyWorkers waits until only dead letters are left, and checks what the handlers have done.
func (w *workload) verifyWorkers() {
	c := w.connect(w.URL(0))
	defer c.Close()
	var dead map[string]bool
	w.await(func() (err error) {
		dead, err = jobworkers.DeadLetters(w.t.Context(), c)
		return err
	})
	summary, err := w.handled.Verify(dead)
	w.t.Log(summary)
	if err != nil {
		w.t.Error(err)
	}
}
