package consumer_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// watching returns a watch of the consumer of jobs, with its first receipt.
func (w world) watching(start wire.StreamConsumerStart) *wire.StreamWatchConsumerRequest {
	w.t.Helper()
	request := &wire.StreamWatchConsumerRequest{Queue: jobs, Selector: every, Start: start, HasStart: true, Wait: 60}
	var reply wire.StreamWatchConsumerReply
	w.must(wire.TypeStreamWatchConsumer, request, &reply)
	request.Receipt, request.HasReceipt = reply.Receipt, true
	return request
}

// S-96
func TestWatchEndsWhenTheDeletionIsDurable(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, 0)
	request := w.watching(wire.StreamConsumerStartFirst)
	w.PowerCut(0)
	gone := w.session()
	gone.Send(wire.TypeStreamWatchConsumer, request)
	gone.End()
	watch := w.session().Send(wire.TypeStreamWatchConsumer, request)
	w.Stall()
	w.session().Send(wire.TypeStreamDeleteConsumer, &wire.StreamDeleteConsumerRequest{Queue: jobs})
	w.Settle()
	equal(t, watch.Answered(), false)
	w.Resume()
	equal(t, watch.Wait(nil), wire.CodeStreamConsumerNotFound)
	w.PowerCut(0)
	equal(t, w.session().Call(wire.TypeStreamWatchConsumer, request, nil), wire.CodeStreamConsumerNotFound)
}

// S-96: a consumer that began at the end skips neither more nor less than at first.
func TestWatchCreatesTheConsumerInOtherData(t *testing.T) {
	for from, want := range map[wire.StreamConsumerStart]string{wire.StreamConsumerStartFirst: "old new", end: "new"} {
		w := start(t, storetest.Options{})
		w.append(area+"x", "old")
		var backup bytes.Buffer
		equal(t, w.Store.Backup(t.Context(), &backup), nil)
		w.Advance(time.Second)
		equal(t, w.create(creation{Queue: jobs, Selector: every, Start: from, HasStart: true}), 0)
		request := w.watching(from)
		w.Restore(backup.Bytes())
		w.append(area+"x", "new")
		w.Advance(time.Second)
		var reply wire.StreamWatchConsumerReply
		w.must(wire.TypeStreamWatchConsumer, request, &reply)
		w.has(want)

		other := *request
		other.Selector = area + "x"
		equal(t, w.session().Call(wire.TypeStreamWatchConsumer, &other, nil), wire.CodeStreamConsumerConflict)
		w.delete(jobs)
		request.Receipt = reply.Receipt
		equal(t, w.session().Call(wire.TypeStreamWatchConsumer, request, nil), wire.CodeStreamConsumerNotFound)
	}
}
