package cluster

import (
	"context"
	"errors"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/cluster/replica"
)

// view is who serves clients, as far as this node knows.
type view struct {
	term, leader uint64 // leader is an id, and 0 while there is none
	// lead ends when another leader, or another term of it, is known. A follower that misses a few
	// heartbeats has no leader for a moment, and that alone must not cost its clients their sessions.
	lead     context.Context
	lifetime *broker.Lifetime // nil unless this node serves
	handover chan<- string    // asks that lifetime to hand over to a node
	changed  chan struct{}    // closed when a later view replaces this one
}

func (n *Node) currentView() view {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.view
}

// changeView publishes a change. The lock is held.
func (n *Node) changeView(change func(*view)) {
	close(n.view.changed)
	change(&n.view)
	n.view.changed = make(chan struct{})
}

// onLeader is replica.Options.OnLeader.
func (n *Node) onLeader(term, leader uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if leader != 0 && term != n.leadTerm {
		n.endLead()
		n.view.lead, n.endLead = context.WithCancel(n.ctx)
		n.leadTerm = term
		n.metrics.LeaderChangesTotal.Inc()
		n.log.Info("leader elected", "leader", n.nameOf(leader), "term", term)
	}
	if leader != 0 && leader != n.replica.ID() {
		n.tookPart.Store(true)
	}
	n.changeView(func(v *view) { v.term, v.leader, v.lifetime, v.handover = term, leader, nil, nil })
}

// setLifetime opens or closes this node's lifetime to clients, unless its term is over.
func (n *Node) setLifetime(term *replica.Term, lifetime *broker.Lifetime, handover chan<- string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if lifetime == nil || term.Context().Err() == nil {
		n.changeView(func(v *view) { v.lifetime, v.handover = lifetime, handover })
	}
}

// lead runs one broker lifetime in each term that this node leads (CL-05).
func (n *Node) lead() {
	for term := n.replica.Lead(); term != nil; term = n.replica.Lead() {
		term.Release(n.serveTerm(term))
	}
}

// serveTerm returns when the lifetime has closed, with the node that should lead next, if any.
func (n *Node) serveTerm(term *replica.Term) (successor string) {
	n.observeMembers() // the voters may have changed a moment ago, and the lifetime loads by their clocks
	clock := n.front.Clock()
	opensAt := clock.Now().Add(term.OpensIn())
	given := &broker.Term{Engine: term, MaySend: term.MaySend, Files: n.files, Replicator: n.sync.Replicator(term)}
	given.RetentionPaused = n.agreement.Outvoted
	given.Format = term.Format
	given.IndexBudget = n.agreement.IndexBudget
	lifetime, err := n.front.Begin(given, broker.WithFailover(opensAt), broker.WithStandby(n.standby), broker.WithClock(n.agreement.Clock()))
	if err != nil {
		if term.Context().Err() == nil {
			n.options.Fail(err)
		}
		return ""
	}
	opened, handover := make(chan struct{}, 1), make(chan string, 1)
	defer clock.AfterFunc(term.OpensIn(), func() { opened <- struct{}{} }).Stop()
	for {
		select {
		case <-opened:
			n.tookPart.Store(true)
			n.setLifetime(term, lifetime, handover)
			n.log.Info("serving", "term", term.Number())
		case <-term.Context().Done():
			n.setLifetime(term, nil, nil)
			lifetime.Close()
			n.log.Info("serving ended", "term", term.Number())
			return ""
		case successor := <-handover:
			n.drain(term, lifetime, true)
			return successor
		case <-n.draining.Done():
			n.drain(term, lifetime, n.replaced.Load())
			return ""
		}
	}
}

// drain lets a lifetime's calls finish, and then sends its clients away in order. It hurries when the
// term ends, because this node applies nothing until the lifetime has closed.
func (n *Node) drain(term *replica.Term, lifetime *broker.Lifetime, replaced bool) {
	n.setLifetime(term, lifetime, nil) // it takes clients, but no second handover
	lifetime.FinishCalls(term.Context())
	n.setLifetime(term, nil, nil)
	lifetime.Drain(term.Context(), replaced)
	n.log.Info("serving ended", "term", term.Number())
}

// handOver is admin.Cluster.Handover.
func (n *Node) handOver(name string) (string, error) {
	successor, err := n.replica.Successor(name)
	if errors.Is(err, replica.ErrNotLeader) {
		return "", admin.ErrNoLeader
	}
	if err != nil {
		return "", err
	}
	select {
	case n.currentView().handover <- successor:
		return successor, nil
	default:
		return "", errors.New("the leader is handing over already")
	}
}
