package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	agingStream = "stream://test/aging/log"
	agingQueue  = "queue://test/aging/jobs"
)

// retain gives the nodes that start a retention rule for agingStream, by name.
func (w *world) retain(keeps map[string]string) {
	w.limits = func(c *config.Config) {
		if text := keeps[c.Cluster.Node]; text != "" {
			c.StreamRetention = w.rules(agingStream, text)
		}
	}
}

func (w *world) rules(selector, keeps string) stream.Rules {
	rule, err := stream.ParseRule(selector, keeps)
	w.must(err)
	return stream.Rules{rule}
}

// storeAging stores a key, a record, and a job with an idempotency key. The key and the job live for an hour.
func (w *world) storeAging() {
	w.Helper()
	c := w.connect("writer", w.awaitLeader())
	_, err := c.KV().Set(background, keyspace, "aging", []byte("v"), &fitz.SetOptions{TTL: time.Hour})
	w.must(err)
	_, err = c.Stream().Append(background, agingStream, nil, fitz.StreamEntry{Body: []byte("record")})
	w.must(err)
	_, err = c.Queue().Send(background, agingQueue, nil, &fitz.SendOptions{Key: "once", ExpiresAfter: time.Hour})
	w.must(err)
	w.must(c.Close())
}

func (w *world) records() (count int) {
	w.Helper()
	c := w.connect("reader", w.awaitLeader())
	for _, err := range c.Stream().Read(agingStream, nil).All(background) {
		w.must(err)
		count++
	}
	w.must(c.Close())
	return count
}

// expectAging fails unless all that storeAging has stored is there.
func (w *world) expectAging() {
	w.Helper()
	w.expect("aging", "v")
	c := w.connect("reader", w.awaitLeader())
	_, err := c.Queue().Send(background, agingQueue, nil, &fitz.SendOptions{Key: "once"})
	w.must(err)
	var states []string
	for job, err := range c.Queue().Peek(background, agingQueue, nil) {
		w.must(err)
		states = append(states, fmt.Sprint(job.State))
	}
	if records := w.records(); records != 1 || fmt.Sprint(states) != "[ready]" {
		w.Fatalf("%d records and the jobs %v are left, want one of each", records, states)
	}
	w.must(c.Close())
}

// lead makes a node the leader.
func (w *world) lead(n *node) {
	w.Helper()
	w.await("node "+n.name+" to lead", func() bool {
		leader := w.leader()
		if leader != nil && leader != n {
			_, _ = leader.HandOver(n.name) // it is asked again
		}
		return leader == n
	})
}

func (w *world) awaitDifferences(want string) {
	w.Helper()
	w.await("the differences "+want, func() bool {
		return !slices.ContainsFunc(w.running(), func(n *node) bool {
			var got []string
			for _, d := range n.Describe().Differences {
				got = append(got, d.Node+" "+d.Setting)
			}
			return fmt.Sprint(got) != want
		})
	})
}

func hourlyCluster(t *testing.T, test func(w *world, a, b, c *node)) {
	simulate(t, 1, func(w *world) {
		w.retain(map[string]string{"a": "age=1h", "b": "age=1h", "c": "age=1h"})
		w.found("a", "b", "c")
		w.lead(w.nodes["a"])
		w.storeAging()
		test(w, w.nodes["a"], w.nodes["b"], w.nodes["c"])
	})
}

func TestNodeWithAWrongClockIsReportedAndGetsNoHandover(t *testing.T) {
	hourlyCluster(t, func(w *world, a, b, c *node) {
		c.wrong.Store(int64(2 * time.Hour))
		w.awaitDifferences("[c wall_clock]")
		pass(time.Second)
		if _, err := a.HandOver("c"); err == nil || b.log.count("the clock of node c is ") != 1 {
			w.Fatalf("the handover got %v, and %d warnings are logged", err, b.log.count("the nodes differ"))
		}
		c.wrong.Store(0)
		w.awaitDifferences("[]")
	})
}

func TestWinnerWithAWrongClockHandsOverBeforeItServes(t *testing.T) {
	hourlyCluster(t, func(w *world, a, b, c *node) {
		c.wrong.Store(int64(2 * time.Hour))
		w.awaitDifferences("[c wall_clock]")
		w.kill(b) // so that only c has the next write, and only c can win; a blocked link would deliver it later
		w.put("key", "value")
		term := a.Describe().Term
		w.kill(a)
		w.start(b)
		w.await("b to lead", func() bool {
			if w.leader() == c {
				w.Fatal("the node with the wrong clock serves")
			}
			return w.leader() == b
		})
		if b.Describe().Term < term+2 {
			w.Fatal("the node with the wrong clock has had no term between those of a and b")
		}
		w.expect("key", "value")
		w.expectAging()
	})
}

func TestLeaderWhoseClockStepsHandsOverAndDeletesNothing(t *testing.T) {
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		hourlyCluster(t, func(w *world, a, _, _ *node) {
			c := w.connect("client", a)
			a.wrong.Store(int64(step))
			_, err := c.KV().Set(background, keyspace, "late", []byte("v"), &fitz.SetOptions{TTL: time.Hour})
			w.must(err)
			w.awaitLeader(a)
			w.expect("late", "v")
			w.expectAging()
		})
	}
}

func TestOfTwoNodesTheEarlierClockExpiresData(t *testing.T) {
	hourlyCluster(t, func(w *world, a, b, c *node) {
		w.awaitEqualData()
		w.cutPowerEverywhere() // so that nothing tells which of the two is wrong
		c.wrong.Store(int64(2 * time.Hour))
		w.start(b)
		w.start(c)
		w.lead(c)
		pass(12 * time.Second) // a sweep of the keys
		w.expectAging()
		w.start(a)
		w.awaitLeader(c)
		w.expectAging()
	})
}

func TestOfTwoNodesTheLaterClockStartsLifetimes(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.retain(map[string]string{"a": "age=1h", "b": "age=1h", "c": "age=1h"})
		w.found("a", "b", "c")
		a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
		w.awaitEqualData()
		w.cutPowerEverywhere()
		c.wrong.Store(int64(-2 * time.Hour))
		w.start(b)
		w.start(c)
		w.lead(c)
		w.storeAging()
		w.start(a)
		w.awaitLeader(c)
		pass(12 * time.Second) // a sweep of the keys
		w.expectAging()
	})
}

func TestRetentionPausesWithoutAMajorityForTheRules(t *testing.T) {
	for _, keeps := range []string{"age=5s", "bytes=1"} {
		simulate(t, 1, func(w *world) {
			rules := map[string]string{"c": keeps}
			w.retain(rules)
			w.found("a", "b", "c")
			a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
			w.awaitDifferences("[c stream_retention]")
			w.lead(c)
			w.storeAging()
			w.storeAging()
			pass(10 * time.Second)
			if w.records() != 2 || !a.Describe().RetentionPaused || c.log.count("retention is paused") != 1 {
				w.Fatalf("%s: %d records are left of 2; a sees %+v", keeps, w.records(), a.Describe())
			}
			client := w.connect("client", c)
			w.must(client.Stream().Delete(background, agingStream, nil))
			if w.records() != 0 {
				w.Fatalf("%s: a deletion waits for retention", keeps)
			}
			w.storeAging()
			w.storeAging()
			pass(10 * time.Second)

			rules["b"] = keeps // the next step of a rolling change
			w.stop(b)
			w.start(b)
			w.awaitDifferences("[a stream_retention]")
			before := c.Describe().Applied
			pass(3 * time.Second)
			if d := c.Describe(); d.State != adminapi.ClusterStateLeader || d.RetentionPaused || d.Applied == before || w.records() == 2 {
				w.Fatalf("%s: %d records are left; c sees %+v", keeps, w.records(), d)
			}
		})
	}
}
