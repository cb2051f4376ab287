package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	deepFactor    = 5 // times --largest messages are queued in cluster-failover-deep
	probeInterval = 50 * time.Millisecond
	probeTime     = time.Second

	deepFailoverName = "cluster-failover-deep"
)

func clusterRows() []row {
	failover := func(name, work, peer string) claim {
		return claim{Name: name, Work: work, Peer: peer, Operation: "failover", Timed: true}
	}
	const resume = "first write after losing the leader"
	return []row{
		{
			claim: failover("cluster-failover-jetstream", resume, "JetStream, 3 nodes"),
			ours:  failingOver(fitzSystem, 0), peer: failingOver(jetStreamSystem, 0),
		},
		{claim: failover("cluster-failover-etcd", resume, "etcd, 3 members"), sameAs: "cluster-failover-jetstream", peer: failingOver(etcdSystem, 0)},
		{
			claim: failover(deepFailoverName, "the same with 5,000,000 queued messages", "Fitz, empty"),
			ours:  failingOver(fitzSystem, deepFactor), peer: failingOver(fitzSystem, 0),
		},
		{
			claim: claim{Name: "cluster-64-jetstream", Work: "replicated writes, 64 clients", Peer: "JetStream, 3 nodes", Operation: "write",
				Durable: true},
			ours: atLeader(fitzSystem), peer: atLeader(jetStreamSystem),
		},
		{claim: claim{Name: "cluster-64-etcd", Peer: "etcd, 3 members"}, sameAs: "cluster-64-jetstream", peer: atLeader(etcdSystem)},
		{
			claim:  claim{Name: "cluster-cpu", Work: "the leader's CPU time for a write, 64 clients", Peer: "Fitz, single", Timed: true, CPU: true},
			sameAs: "cluster-64-jetstream", peer: on(fitzServer, writing(fitzSystem.dial, crowd, 1)),
		},
	}
}

func atLeader(of system) setup { return atMember(of, 0, writing(of.dial, crowd, 1)) }

// atMember connects the clients to the member that many places after the leader. The CPU time is that member's.
func atMember(of system, after int, prepare loader) setup {
	return func(b *bench) (*load, error) {
		t, err := b.newTrio(of)
		if err != nil {
			return nil, err
		}
		leader, err := t.whole(b)
		if err != nil {
			return nil, err
		}
		return prepare(b, t.servers[(leader+after)%members])
	}
}

// failingOver returns the setup in which each round kills the leader. The cluster holds depth times --largest records.
func failingOver(of system, depth int) setup {
	return func(b *bench) (*load, error) {
		t, err := b.newTrio(of)
		if err != nil {
			return nil, err
		}
		leader, err := t.whole(b)
		if err == nil {
			err = b.stockUp(of.dial, t.servers[leader], stockName, depth*b.largest)
		}
		l := &load{once: true}
		l.refill = func() (err error) {
			leader, err = t.whole(b)
			l.server = t.servers[(leader+1)%members]
			for i := 0; i < members && err == nil; i++ {
				err = t.servers[i].awaitIdle() // a restarted member loads its data
			}
			return err
		}
		l.steps = []step{func() (int, error) {
			t.servers[leader].kill()
			t.servers[leader] = nil
			return 1, b.awaitWrite(of.dial, l.server)
		}}
		return l, err
	}
}

// awaitWrite returns when a write succeeds. Its attempts overlap, so that a lost request does not delay the next one.
func (b *bench) awaitWrite(dial writerDialer, s *server) error {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithTimeout(b.ctx, answerTimeout)
	defer cancel()
	written, pace := make(chan struct{}), time.NewTicker(probeInterval)
	defer pace.Stop()
	succeed := sync.OnceFunc(func() { close(written) })
	for i := 0; ; i++ {
		attempts.Go(func() {
			err := b.briefly(ctx, probeTime, func(b *bench) error {
				write, err := dial(b, s, clientName(i))
				if err != nil {
					return err
				}
				return write(0, 1)
			})
			if err == nil {
				succeed()
			}
		})
		select {
		case <-written:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("writes did not resume: %w", ctx.Err())
		case <-pace.C:
		}
	}
}
