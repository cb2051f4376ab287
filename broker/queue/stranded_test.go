package queue_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// strandedWorld is a world whose log is kept.
type strandedWorld struct {
	world
	log *bytes.Buffer
}

func newStrandedWorld(t *testing.T) strandedWorld {
	log := new(bytes.Buffer)
	return strandedWorld{world{storetest.New(t, storetest.Options{Log: slog.New(slog.NewTextHandler(log, nil))}), t}, log}
}

// sendFiles sends a message with a large body or an attachment to each route.
func (w world) sendFiles(p domain.Payload, routes ...string) {
	s := w.session()
	file := s.Upload([]byte("x"))
	list := domain.ListFiles[wire.QueueFile](nil, 0, []store.Files{{}, {Body: file}, {Attachment: file}}[p])
	for _, route := range routes {
		equal(w.t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Files: list, HasFiles: true}, nil), 0)
	}
}

// consumer returns a new session that has asked for one message up to a kind of payload, to reserve
// it for an hour.
func (w world) consumer(takes domain.Payload, selector string, wait uint64) session {
	s := w.session()
	if takes != domain.Inline {
		s.Wanted = wire.CapTransfer
	}
	s.Send(wire.TypeQueueTake, &wire.QueueTakeRequest{
		Selector: selector, Reservation: 3600, Batch: 1, Wait: wait, Settles: true, Attachments: takes == domain.Attachment, HasAttachments: true,
	})
	w.Settle()
	return s
}

// after lets some seconds pass, and checks the report and the number of lines so far.
func (w strandedWorld) after(seconds int, report string, lines int) {
	w.t.Helper()
	for range seconds {
		w.Advance(time.Second)
	}
	equal(w.t, fmt.Sprint(w.Queue().StrandedQueues()), report)
	equal(w.t, strings.Count(w.log.String(), "no connected consumer can take these jobs"), lines)
}

// T-28
func TestStrandedJobsAreReportedOnceUntilTaken(t *testing.T) {
	for p, label := range map[domain.Payload]string{domain.LargeBody: "large_body", domain.Attachment: "attachment"} {
		for _, selector := range []string{jobs, "queue://**"} {
			w := newStrandedWorld(t)
			report := fmt.Sprintf("[{1 1 %s %d 2}]", jobs, p)
			lesser := w.consumer(p-1, selector, 30)
			w.sendFiles(p, jobs, jobs)
			w.after(9, "[]", 0)
			w.after(2, report, 1)
			equal(t, strings.Contains(w.log.String(), fmt.Sprintf("family=1 route=%s count=2 payload=%s", jobs, label)), true)
			lesser.end()
			w.after(20, report, 1)
			w.consumer(p-1, selector, 30)
			w.after(90, report, 1)
			w.consumer(p, selector, 0)
			w.after(0, "[]", 1)
		}
	}
}

// T-28
func TestJobsOfABusyConsumerAreNotStranded(t *testing.T) {
	w := newStrandedWorld(t)
	w.session().enqueue("queue://r/a/other", "long")
	busy := w.consumer(domain.LargeBody, "queue://r/a/*", 0)
	w.sendFiles(domain.LargeBody, jobs)
	for range 5 {
		w.consumer(domain.Inline, jobs, 30)
		w.after(30, "[]", 0)
	}
	busy.end()
	w.after(11, fmt.Sprintf("[{1 1 %s 1 1}]", jobs), 1)
}

// T-28
func TestQueueWithoutConsumersIsNotStranded(t *testing.T) {
	w := newStrandedWorld(t)
	w.consumer(domain.Inline, jobs, 0) // which then stays connected, and never asks again
	w.after(61, "[]", 0)
	w.sendFiles(domain.LargeBody, jobs)
	w.after(30, "[]", 0)
	w.Restart(0)
	w.consumer(domain.Inline, jobs, 0)
	w.after(11, fmt.Sprintf("[{1 1 %s 1 1}]", jobs), 1)
}

// T-28
func TestManyStrandedQueuesAreLoggedInBatches(t *testing.T) {
	w := newStrandedWorld(t)
	s := w.session()
	w.many(bounds.StorageSliceMax, func(i int) *storetest.Request { return s.offer(fmt.Sprint("queue://a/a/", i), "first slice", 0) })
	var routes []string
	for i := range 15 {
		routes = append(routes, numbered(i))
	}
	w.sendFiles(domain.LargeBody, routes...)
	w.consumer(domain.Inline, "queue://r/**", 30)
	report := fmt.Sprintf("[{1 15 %s 1 1}]", numbered(0))
	w.after(14, report, 10)
	w.after(30, report, 15)
}

// T-28
func TestSessionForgetsItsOldestInterest(t *testing.T) {
	w := newStrandedWorld(t)
	w.sendFiles(domain.LargeBody, numbered(0), numbered(1))
	s := w.session()
	for i := range bounds.QueueInterestBytesMax/(len(numbered(0))+256) + 1 {
		s.reserve(numbered(i), 1, 0).gets("")
	}
	w.after(11, fmt.Sprintf("[{1 1 %s 1 1}]", numbered(1)), 1)
}
