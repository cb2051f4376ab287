package cluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	eventStreams = "stream://test/events/*"
	eventQueue   = "queue://test/sim/events"
)

// startEvents adds a stream consumer with a small window, and a client that appends to its streams
// and rejects its jobs. Dead letters stay, so the queue keeps every job that was ever made.
func (l *load) startEvents() {
	c := l.connect("dispatcher", l.running()...)
	l.must(c.Stream().CreateConsumer(background, eventQueue, eventStreams, &fitz.StreamCreateConsumerOptions{Window: 8}))
	_, err := c.Queue().Consume(background, eventQueue, func(ctx context.Context, m *fitz.QueueMessage) error {
		return m.Reject(ctx, "kept for the audit")
	}, &fitz.ConsumeOptions{Concurrency: 3, Reservation: 5 * time.Second})
	l.must(err)
	l.run("reporter", l.running(), func(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
		if random.IntN(2) == 0 { // an append whose outcome is unknown counts if the audit finds its record
			_, _ = c.Stream().Append(ctx, fmt.Sprint("stream://test/events/", random.IntN(3)), nil, fitz.StreamEntry{Body: []byte(id)})
		}
	})
}

// auditEvents checks that each stored record has made exactly one job, in its stream's order (S-92).
func (l *load) auditEvents() {
	c := l.connect("event auditor", l.awaitLeader())
	for waited := 0; ; waited++ {
		info, err := c.Stream().ConsumerInfo(background, eventQueue, nil)
		l.must(err)
		if info.Unread == 0 {
			break
		}
		if waited == 60 {
			l.Fatalf("the consumer is stuck: %+v", info)
		}
		pass(time.Second)
	}
	pass(time.Second) // for the last write of jobs
	var records, jobs []string
	for r, err := range c.Stream().Read(eventStreams, nil).All(background) {
		l.must(err)
		records = append(records, fmt.Sprintf("%s@%d=%s", r.Route, r.Offset, r.Body))
	}
	for m, err := range c.Queue().Peek(background, eventQueue, nil) {
		l.must(err)
		jobs = append(jobs, fmt.Sprintf("%s@%s=%s", m.Headers["fitz-stream"], m.Headers["fitz-offset"], m.Body))
	}
	byStream := func(a, b string) int { // a passed stream falls behind the others (S-98)
		return strings.Compare(a[:strings.Index(a, "@")], b[:strings.Index(b, "@")])
	}
	slices.SortStableFunc(records, byStream)
	slices.SortStableFunc(jobs, byStream)
	if len(records) == 0 || !slices.Equal(jobs, records) {
		l.Errorf("the records %q have made the jobs %q", records, jobs)
	}
}

func TestStreamConsumerOutlastsAFailover(t *testing.T) {
	inCluster(t, func(w *world) {
		w.must(w.connect("operator", w.awaitLeader()).Stream().CreateConsumer(background, eventQueue, eventStreams, nil))
		report := func(body string) {
			_, err := w.connect(body, w.awaitLeader()).Stream().Append(background, "stream://test/events/0", nil, fitz.StreamEntry{Body: []byte(body)})
			w.must(err)
		}
		report("before")
		w.kill(w.awaitLeader())
		report("after")
		(&load{world: w}).auditEvents()
	})
}
