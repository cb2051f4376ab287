package consumer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func queues(t testing.TB, text string) pattern.Selector {
	selector, err := route.Queue.ParseSelector(text)
	equal(t, err, nil)
	return selector
}

// listed returns the consumer of jobs as the admin interface shows it.
func (w world) listed() (item adminapi.StreamConsumer) {
	w.t.Helper()
	equal(w.t, w.Consumer().Consumers(w.t.Context(), 1, queues(w.t, jobs), func(x adminapi.StreamConsumer) bool {
		item = x
		return true
	}), nil)
	return item
}

// troubles returns how many families have a stopped consumer, and how many one near retention.
func (w world) troubles() string {
	stopped, near := w.Consumer().Troubles()
	return fmt.Sprint(len(stopped), len(near))
}

// The stream nearest to its limit need not have the oldest unread record.
func TestWarningPrecedesRetentionByAge(t *testing.T) {
	rules := append(retaining(t, every, "age=1000s"), retaining(t, area+"short", "age=100s")...)
	w := start(t, storetest.Options{Memory: true, Retention: rules})
	w.feed(every, 1)
	w.append(area+"short", "read")
	w.append(area+"long", "a")
	w.append("stream://r/a-b/short", "elsewhere")
	w.Advance(20 * time.Second)
	w.append(area+"short", "b c")
	w.Advance(51 * time.Second)
	equal(t, w.listed().RetentionPercent, 51)
	equal(t, w.troubles(), "0 0")
	w.Advance(30 * time.Second)
	equal(t, w.Metric("fitz_stream_consumer_retention_ratio"), 0.81)
	equal(t, w.troubles(), "0 1")
	equal(t, w.info().Removed, 0)

	equal(t, w.complete(1)+w.complete(1)+w.complete(1), "readab")
	w.Advance(time.Second)
	equal(t, w.listed().RetentionPercent, 0)
}

// Many small records that are read must not hide a few large ones that are not.
func TestWarningPrecedesRetentionBySize(t *testing.T) {
	for _, selector := range []string{"stream://**", area + "x"} {
		w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerPassedStreamsMax = 0 }) // so all small ones are read
		w.must(wire.TypeStreamSetRetention,
			&wire.StreamSetRetentionRequest{Route: area + "x", MaxBytes: 10_000, HasMaxBytes: true}, nil)
		w.feed(selector, 100)
		w.append(area+"x", strings.Repeat("a ", 100))
		for range 16 {
			w.appendRecords(area+"x", record{Body: make([]byte, 500)})
		}
		w.Advance(time.Second)
		equal(t, w.listed().RetentionPercent, 80)
		equal(t, w.info().Removed, 0)
	}
}

func TestSurveyContinuesOverManyStreams(t *testing.T) {
	w := start(t, storetest.Options{Memory: true, Retention: retaining(t, every, "bytes=100")})
	w.feed(every, 1)
	for i := range 2500 {
		w.session().Send(wire.TypeStreamAppendBatch, appending(fmt.Sprint(area, i), "a"))
	}
	w.appendRecords(area+"z", record{Body: make([]byte, 90)})
	w.Advance(time.Second)
	equal(t, w.listed().RetentionPercent, 2)
	w.Advance(5 * time.Second)
	equal(t, w.listed().RetentionPercent, 90)
}

// A full window is no trouble while jobs finish, or while the queue is paused on purpose.
func TestStoppedConsumerNeedsAttention(t *testing.T) {
	w := inMemory(t, nil)
	w.feed(every, 1)
	w.append(area+"x", "a b c")
	w.Advance(4 * time.Minute)
	w.complete(1)
	w.Advance(4 * time.Minute)
	equal(t, w.troubles(), "0 0")
	w.Advance(time.Minute)
	equal(t, w.troubles(), "1 0")
	equal(t, w.Metric("fitz_stream_consumer_stopped_seconds"), 300)
	equal(t, w.listed().State, adminapi.StreamConsumerStateWindowFull)
	w.must(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: jobs, Paused: true, HasPaused: true}, nil)
	equal(t, w.troubles(), "0 0")
	equal(t, w.listed().Reason, "its queue is paused")
}

func TestSeriesOfConsumersAreLimited(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerMetricsSeriesMax = 2 })
	w.Consumer().QueueMetrics = []pattern.Selector{queues(t, "queue://r/a/*")}
	for i, queue := range []string{jobs + "1", jobs + "2", jobs + "3", "queue://r/unselected/q"} {
		equal(t, w.create(creation{Queue: queue, Selector: fmt.Sprint(area, i)}), 0)
		w.append(fmt.Sprint(area, i), strings.Repeat("a ", 1<<i))
	}
	equal(t, w.Metric("fitz_stream_consumers"), 4)
	equal(t, w.Metric("fitz_stream_consumer_lag"), 8)
	equal(t, w.Metric("fitz_stream_consumer_route_lag"), 4+2)
}
