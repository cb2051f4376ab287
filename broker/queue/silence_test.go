package queue_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestJobWithoutProgressIsReported(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Limits: stallsSoon, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.stepper()
	s.Wanted |= wire.CapWorkers
	s.From = peer.Origin{Service: "billing", Address: "192.0.2.1:7"}
	s.send(plain("a")...)
	d := w.delivered(s.request(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: jobs, Reservation: 3600, Batch: 1, Settles: true}), "a").Deliveries[0]
	silent := func(want int) {
		t.Helper()
		equal(t, len(w.Queue().SilentQueues()), want)
		equal(t, w.queues(jobs)[0].WithoutProgress.Jobs, uint64(want))
		equal(t, w.Metric("fitz_queue_jobs_without_progress"), float64(want))
	}
	report := func(text string) {
		equal(t, s.Call(wire.TypeQueueProgress, &wire.QueueProgressRequest{Route: jobs, MessageID: d.MessageID, Token: d.Token, Progress: text}, nil), 0)
	}
	w.Advance(stallTime * 7 / 8)
	silent(0)
	w.Advance(stallTime * 3 / 8)
	silent(1)
	equal(t, strings.Count(log.String(), `msg="a job runs without progress" family=1 route=`+jobs+" id=1 service=billing remote=192.0.2.1:7"), 1)

	report("half")
	silent(0)
	w.Advance(stallTime * 3 / 4)
	report("half")
	s.keep(d, 3600)
	w.Advance(stallTime / 2)
	silent(1)
	s.set(d.MessageID, "charge", "ok")
	silent(0)
	w.Advance(stallTime * 5 / 4)
	silent(1)
	s.settle(outcome(d, complete, ""))
	silent(0)
}
