package cluster_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// sendKeyed sends a message whose key lives for an hour, and reports whether it was a duplicate.
func (w *world) sendKeyed(key string) (duplicate bool, err error) {
	c := w.connect("producer", w.awaitLeader())
	defer c.Close()
	options := &fitz.SendManyOptions{Key: key, KeyLifetime: time.Hour}
	receipt, err := c.Queue().SendMany(background, agingQueue, []fitz.QueueEntry{{}}, options)
	return receipt.Duplicate, err
}

//
func TestKeyLifetimesOutlastAFailover(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { c.Limits.QueueKeyMs = 100 }
		w.found("a", "b", "c")
		a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
		restartWithoutC := func() {
			for _, n := range w.running() {
				w.kill(n)
			}
			w.start(a)
			w.start(b)
		}
		expect := func(key string, want bool) {
			w.Helper()
			if duplicate, err := w.sendKeyed(key); err != nil || duplicate != want {
				w.Fatalf("the key %s: duplicate %t, %v", key, duplicate, err)
			}
		}
		restartWithoutC()
		expect("first", false)
		w.start(c)
		w.awaitWhole()

		pass(time.Second)
		w.kill(w.awaitLeader())
		expect("first", true)
		expect("second", false)
		restartWithoutC()
		expect("first", true)
		expect("third", false)
	})
}
