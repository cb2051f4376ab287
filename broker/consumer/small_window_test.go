package consumer_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// overQuota starts a world whose consumer is behind, with 40 records of x and two of y, when the
// family's quota is full. The consumer then gets the default window.
func overQuota(t *testing.T, order wire.StreamConsumerOrder) world {
	w := start(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: 1 << 20}})
	w.feed(every, 1)
	w.append(area+"x", numbers(1, 40))
	w.append(area+"y", "a b")
	filler := &wire.StreamAppendBatchRequest{Route: "stream://r/b/filler", Sync: true}
	filler.Records = []record{{Body: []byte(strings.Repeat(rand.Text(), 1000))}}
	for w.session().Call(wire.TypeStreamAppendBatch, filler, nil) == 0 {
		w.Settle()
	}
	w.must(wire.TypeStreamUpdateConsumer, &update{Queue: jobs, Selector: every, Order: order, HasOrder: true}, nil)
	return w
}

// S-99
func TestFullQuotaLeavesASmallWindow(t *testing.T) {
	w := overQuota(t, wire.StreamConsumerOrderNone)
	w.is(queueFull, "position=16 unread=26 unfinished=16 removed=0")
	equal(t, w.drain(), numbers(1, 40)+" a b")

	w = overQuota(t, wire.StreamConsumerOrderStream)
	w.is(reading, "position=42 unread=36 unfinished=6 removed=0")
	w.hold()
	equal(t, w.drain(), "a b")
}

// S-99
func TestFullQueueLeavesASmallWindow(t *testing.T) {
	for _, selector := range []string{every, area + "x"} {
		w := inMemory(t, func(l *bounds.Limits) { l.QueueDepthMax = 3 })
		w.feed(selector, 0)
		w.append(area+"x", "a b c")
		for range 3 {
			w.work(1, wire.QueueOutcomeReject)
		}
		w.append(area+"x", numbers(1, 30))
		equal(t, w.info().Unfinished, 4)
		equal(t, w.drain(), numbers(1, 30))
	}
}

// S-99: a handler that rejects everything must not copy the whole stream beyond the limit.
func TestDeadLettersFillTheSmallWindow(t *testing.T) {
	w := overQuota(t, wire.StreamConsumerOrderNone)
	for w.Settle(); w.work(100, wire.QueueOutcomeReject) != ""; {
		w.Advance(time.Second)
	}
	w.Advance(time.Minute)
	w.is(queueFull, "position=16 unread=26 unfinished=0 removed=0")
	w.logs(1, "storage_quota")
}
