package cluster_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
)

// withLargeSnapshot starts a follower that needs a snapshot of more than the sockets buffer. Each of its
// large writes takes the given time.
func withLargeSnapshot(t *testing.T, nodes int, writeTakes time.Duration, test func(w *world, leader, behind *node)) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { c.Limits.ClusterLogEntriesMax = 8 }
		w.found([]string{"a", "b", "c", "d", "e"}[:nodes]...)
		leader := w.awaitLeader()
		behind := w.others(leader)[0]
		w.kill(behind)
		w.fillKeyspace(leader, 3*socketBytes/2)
		behind.disk.onWrite = func(batches []store.Batch) {
			if len(batches[0]) > 10 {
				pass(writeTakes)
			}
		}
		w.start(behind)
		test(w, leader, behind)
	})
}

//fitz:tier bulky
func TestSlowDiskReceivesItsSnapshot(t *testing.T) {
	withLargeSnapshot(t, 3, 15*time.Second, func(w *world, leader, behind *node) {
		target := leader.Describe().Applied
		pass(time.Second)
		w.kill(w.others(leader)[1]) // the majority needs the slow node
		pass(2 * time.Minute)
		w.await("the snapshot", func() bool { return behind.Describe().Applied >= target })
		w.expectWrite(resumeTime, leader, behind)
		if failed := leader.log.count("snapshot not sent") + behind.log.count("snapshot not received"); failed > 0 {
			w.Errorf("the nodes have logged %d failed transfers", failed)
		}
	})
}

func TestHungDiskEndsItsSnapshot(t *testing.T) {
	withLargeSnapshot(t, 3, 30*time.Second, func(w *world, leader, behind *node) {
		w.await("the reason in the leader's log", func() bool { return leader.log.count("no progress for 20s") > 0 })
		behind.disk.set(func(d *disk) { d.onWrite = nil })
		target := leader.Describe().Applied
		w.await("the next snapshot", func() bool { return behind.Describe().Applied >= target })
	})
}

//fitz:tier bulky
func TestSlowDiskDelaysNoOtherSnapshot(t *testing.T) {
	withLargeSnapshot(t, 5, 15*time.Second, func(w *world, leader, _ *node) {
		healthy := w.others(leader)[1]
		pass(time.Second)
		w.wipe(healthy)
		target := leader.Describe().Applied
		w.start(healthy)
		pass(5 * time.Second)
		if applied := healthy.Describe().Applied; applied < target {
			w.Errorf("the healthy node has applied %d of %d entries", applied, target)
		}
	})
}
