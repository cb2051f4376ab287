package cluster_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/jobworkers"
)

// startWorkers gives each node a worker that knows no other node, and adds their producer.
func (l *load) startWorkers() {
	l.handled = jobworkers.NewLog()
	for _, n := range l.running() {
		name := "worker-" + n.name
		n.worker = l.handled.NewWorker(name, l.dialer(name))
		c, err := connectBy(background, name, n.worker.Dial, n)
		l.must(err)
		l.clients = append(l.clients, c)
		l.must(n.worker.Consume(background, c))
	}
	l.run("foreman", l.running(), func(ctx context.Context, c *fitz.Client, _ *rand.Rand, _ string) {
		_ = l.handled.Produce(ctx, c) // a job whose outcome is unknown counts if a worker gets it
	})
}

// catchHandler repairs the cluster, and returns just after the node's worker has started a long handler.
func (w *world) catchHandler(n *node) (returned <-chan struct{}) {
	w.heal()
	w.startAll()
	returned, err := n.worker.Catch(w.within(2 * time.Minute))
	w.must(err)
	return returned
}

// silenceWorker freezes a node until its worker has noticed the silence, and its handler has returned.
func (w *world) silenceWorker(n *node) {
	returned := w.catchHandler(n)
	w.freeze(n)
	<-returned
}

func (w *world) resetWorker(n *node) {
	w.catchHandler(n)
	_ = n.worker.Reset() // a simulated connection cannot fail to close
}

// auditWorkers waits until only dead letters are left, and checks what the handlers have done.
func (l *load) auditWorkers() {
	c := l.connect("auditor", l.awaitLeader())
	dead, err := jobworkers.DeadLetters(background, c)
	for waited := 0; err != nil && waited < 60; waited++ {
		pass(time.Second)
		dead, err = jobworkers.DeadLetters(background, c)
	}
	l.must(err)
	summary, err := l.handled.Verify(dead)
	l.Log(summary)
	if err != nil {
		l.Error(err)
	}
}

//
func TestHandlersKeepTheirOrderAndAttemptsWhenAWorkerIsCutOff(t *testing.T) {
	follower := func(w *world) *node { return w.others(w.awaitLeader())[0] }
	for name, strike := range map[string]func(*world){
		"silent follower": func(w *world) { w.silenceWorker(follower(w)) },
		"silent leader":   func(w *world) { w.silenceWorker(w.awaitLeader()) },
		"reset":           func(w *world) { w.resetWorker(follower(w)) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) {
				l := w.newLoad()
				defer l.end()
				l.startWorkers()
				pass(3 * time.Second)
				strike(w)
				pass(time.Second)
				w.heal()
				l.end()
				w.awaitWhole()
				l.auditWorkers()
			})
		})
	}
}
