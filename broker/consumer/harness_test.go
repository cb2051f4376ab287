package consumer_test

import (
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var full = flag.Bool("full", false, "run the tests of power cuts at their full size")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	area  = "stream://r/a/"
	every = area + "*"
	jobs  = "queue://r/a/jobs"

	reading    = wire.StreamConsumerStateReading
	windowFull = wire.StreamConsumerStateWindowFull
	queueFull  = wire.StreamConsumerStateQueueFull
	corrupt    = wire.StreamConsumerStateCorrupt
)

type (
	creation = wire.StreamCreateConsumerRequest
	update   = wire.StreamUpdateConsumerRequest
	seek     = wire.StreamSeekConsumerRequest
	record   = wire.StreamNewRecord
)

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

type world struct {
	*storetest.World
	t   testing.TB
	log *strings.Builder // read it only when the world has settled
}

func (w *world) Consumer() *consumer.Domain { return storetest.Consumer(w.World) }

func (w *world) Queue() *queue.Domain { return storetest.Queue(w.World) }

func (w *world) Stream() *stream.Domain { return storetest.Stream(w.World) }

func start(t testing.TB, o storetest.Options) world {
	log := &strings.Builder{}
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	return world{storetest.New(t, o), t, log}
}

// inMemory starts a world for a test without a restart.
func inMemory(t testing.TB, limits func(*bounds.Limits)) world {
	return start(t, storetest.Options{Limits: limits, Memory: true})
}

func retaining(t testing.TB, selector, keeps string) stream.Rules {
	rule, err := stream.ParseRule(selector, keeps)
	equal(t, err, nil)
	return stream.Rules{rule}
}

func (w world) session() *storetest.Session {
	s := w.Session()
	s.Wanted = wire.CapTransfer | wire.CapJobControl | wire.CapStreamControl | wire.CapConsumerWatch
	return s
}

// must sends a request that has to succeed.
func (w world) must(typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
	w.t.Helper()
	equal(w.t, w.session().Call(typ, request, reply), 0)
}

func (w world) create(c creation) wire.Code {
	w.t.Helper()
	return w.session().Call(wire.TypeStreamCreateConsumer, &c, nil)
}

// feed creates the consumer of the queue jobs.
func (w world) feed(selector string, window uint32) {
	w.t.Helper()
	equal(w.t, w.create(creation{Queue: jobs, Selector: selector, Window: window, HasWindow: window > 0}), 0)
}

func (w world) seek(s seek) uint64 {
	w.t.Helper()
	var reply wire.StreamSeekConsumerReply
	s.Queue = jobs
	w.must(wire.TypeStreamSeekConsumer, &s, &reply)
	return reply.Position
}

func (w world) delete(queue string) bool {
	w.t.Helper()
	var reply wire.StreamDeleteConsumerReply
	w.must(wire.TypeStreamDeleteConsumer, &wire.StreamDeleteConsumerRequest{Queue: queue}, &reply)
	return reply.Deleted
}

// appending returns a synced append with one record for each word, which is its body and its type.
func appending(route, words string) *wire.StreamAppendBatchRequest {
	request := &wire.StreamAppendBatchRequest{Route: route, Sync: true}
	for word := range strings.FieldsSeq(words) {
		request.Records = append(request.Records, record{Body: []byte(word), Discriminator: word})
	}
	return request
}

func (w world) append(route, words string) {
	w.t.Helper()
	w.must(wire.TypeStreamAppendBatch, appending(route, words), nil)
}

func (w world) info() (info wire.StreamConsumerInfoReply) {
	w.t.Helper()
	w.Settle()
	w.must(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: jobs}, &info)
	equal(w.t, info.Lag, info.Unread+info.Unfinished)
	return info
}

// is checks the state and the counts of the consumer of jobs.
func (w world) is(state wire.StreamConsumerState, want string) {
	w.t.Helper()
	i := w.info()
	equal(w.t, fmt.Sprintf("position=%d unread=%d unfinished=%d removed=%d", i.Position, i.Unread, i.Unfinished, i.Removed), want)
	equal(w.t, i.State, state)
}

// peek returns the jobs of a queue without reserving them.
func (w world) peek(queue string) (all []wire.QueueMessageInfo) {
	w.t.Helper()
	w.Settle()
	for request := (&wire.QueuePeekRequest{Route: queue}); ; {
		var page wire.QueuePeekReply
		w.must(wire.TypeQueuePeek, request, &page)
		all = append(all, page.Messages...)
		if !page.HasNext {
			return all
		}
		request.After, request.HasAfter = page.Next, true
	}
}

// has checks the bodies of the jobs.
func (w world) has(want string) {
	w.t.Helper()
	var bodies []string
	for _, job := range w.peek(jobs) {
		bodies = append(bodies, string(job.Body))
	}
	equal(w.t, strings.Join(bodies, " "), want)
}

func taking(batch uint32) *wire.QueueTakeRequest {
	return &wire.QueueTakeRequest{
		Selector: jobs, Reservation: 600, Batch: batch, Settles: true, Attachments: true, HasAttachments: true,
	}
}

func settling(outcome wire.QueueOutcome, taken []wire.QueueDelivery) *wire.QueueSettleRequest {
	request := &wire.QueueSettleRequest{Route: jobs}
	for _, m := range taken {
		request.Settlements = append(request.Settlements,
			wire.QueueSettlement{MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: outcome})
	}
	return request
}

// work takes up to a batch of jobs, ends them with an outcome, and returns their bodies.
func (w world) work(batch uint32, outcome wire.QueueOutcome) string {
	w.t.Helper()
	s := w.session()
	var reply wire.QueueTakeReply
	equal(w.t, s.Call(wire.TypeQueueTake, taking(batch), &reply), 0)
	var bodies []string
	for _, m := range reply.Deliveries {
		bodies = append(bodies, string(m.Body))
	}
	if len(bodies) > 0 {
		equal(w.t, s.Call(wire.TypeQueueSettle, settling(outcome, reply.Deliveries), nil), 0)
	}
	return strings.Join(bodies, " ")
}

func (w world) complete(batch uint32) string {
	w.t.Helper()
	return w.work(batch, wire.QueueOutcomeComplete)
}

func header(headers []wire.QueueHeader, name string) string {
	for _, h := range headers {
		if h.Key == name {
			return h.Value
		}
	}
	return ""
}

// logs checks how often the log contains a string.
func (w world) logs(times int, want string) {
	w.t.Helper()
	if got := strings.Count(w.log.String(), want); got != times {
		w.t.Fatalf("%d times %s in\n%s", got, want, w.log)
	}
}

func queueRoute(t testing.TB, text string) pattern.Route {
	r, err := route.Queue.ParseRoute(text)
	equal(t, err, nil)
	return r
}
