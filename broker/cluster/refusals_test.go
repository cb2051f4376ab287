package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// shows reports whether a node's status has a refusal that concerns a name and contains a reason.
func (n *node) shows(name, reason string) bool {
	return slices.ContainsFunc(n.Describe().Refusals, func(r adminapi.ClusterRefusal) bool {
		return r.Node == name && strings.Contains(r.Message, reason)
	})
}

func (w *world) awaitNoRefusals() {
	w.Helper()
	w.await("the refusals to end", func() bool {
		return !slices.ContainsFunc(w.running(), func(n *node) bool { return len(n.Describe().Refusals) > 0 })
	})
}

// CL-29
func TestNodeWithAnOlderFormatIsToldWhy(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		stale := w.others(leader)[0]
		w.wipe(stale)
		stale.format = store.Formats().Latest() - 1
		reason := fmt.Sprintf("formats up to %d, and the cluster has format %d", stale.format, stale.format+1)
		w.expectRejection(stale, reason)
		if stale.log.count(reason) == 0 {
			w.Error("the node has not logged why")
		}
		pass(5 * time.Second)
		for _, n := range w.running() {
			if !n.shows(stale.name, reason) || n.log.count(reason) != 1 {
				w.Errorf("node %s has %d lines, and shows %+v", n.name, n.log.count(reason), n.Describe().Refusals)
			}
		}
		stale.format = 0
		w.start(stale)
		w.awaitWhole()
		w.awaitNoRefusals()
	})
}

// CL-29
func TestUnlistedNodeWaitsAndEveryNodeSaysWhy(t *testing.T) {
	inCluster(t, func(w *world) {
		const reason = `do not agree on a cluster.nodes with node \"d\"`
		members, names := w.running(), []string{"a", "b", "c", "d", "e"}
		d := w.machine("d", names)
		w.start(d)
		pass(10 * time.Second)
		for _, n := range append(members, d) {
			if lines := n.log.count(reason); !n.shows("d", "do not agree") || lines == 0 || lines > 2 {
				w.Errorf("node %s has %d lines, and shows %+v", n.name, lines, n.Describe().Refusals)
			}
		}
		if len(d.Rejected()) > 0 {
			w.Error(<-d.Rejected())
		}
		for _, n := range members {
			w.restart(n, func() { n.names = names })
		}
		w.names = names
		w.start(w.machine("e", names))
		w.awaitWhole()
		w.awaitNoRefusals()
	})
}

// greet opens a control connection from a host that runs no node.
func (w *world) greet(to *node, hello link.Hello) (*link.Conn, error) {
	nc, err := (&host{network: w.net, name: "x"}).Dial(background, nodeAddress(to.name))
	w.must(err)
	hello.Kind, hello.ID = link.Control, 77
	return link.Open(background, nc, nil, hello)
}

// CL-29
func TestStrangersCannotHideARefusedMember(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		member := w.others(leader)[0]
		w.kill(member)
		pass(link.Silence)
		strangers := func() {
			for i := range 2 * bounds.ClusterPeersMax {
				_, err := w.greet(leader, link.Hello{From: fmt.Sprint("stranger", i), To: "z", Process: 1})
				w.expectError(err, "check cluster.nodes")
			}
		}
		strangers()
		c, err := w.greet(leader, link.Hello{From: member.name, To: leader.name})
		w.must(err)
		_, _ = c.Write([]byte{1}) // a report follows
		w.must(link.WriteJSON(c, replica.Report{Name: "other"}))
		_ = c.Watch() // until the leader closes it
		_, err = w.greet(leader, link.Hello{From: member.name, To: leader.name})
		w.expectError(err, "contradicts its hello")
		strangers()
		pass(time.Second)
		shown, lines := leader.Describe().Refusals, leader.log.count("node connection rejected")
		if !leader.shows(member.name, "contradicts") || leader.log.count("contradicts") != 1 ||
			len(shown) != bounds.ClusterPeersMax || lines != bounds.ClusterPeersMax+1 {
			w.Errorf("%d lines, and the status %+v", lines, shown)
		}
	})
}
