//go:build unix

package nats

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// publish publishes the numbers from from to to.
func publish(t *testing.T, js jetstream.JetStream, subject string, from, to int) {
	t.Helper()
	for i := from; i <= to; i++ {
		_, err := js.Publish(kindtest.Context(t), subject, fmt.Append(nil, i))
		kindtest.Check(t, err)
	}
}

// settle expects messages with these bodies, and acknowledges them.
func settle(t *testing.T, source kind.Source, bodies ...string) {
	t.Helper()
	kindtest.Check(t, source.Ack(kindtest.Context(t), kindtest.Expect(t, source, bodies...)))
}

func expectGap(t *testing.T, source kind.Source, want string) {
	t.Helper()
	report := kindtest.Receive(t, source, 1)
	kindtest.Fails(t, report[0].Problem, want)
	kindtest.Check(t, source.Ack(kindtest.Context(t), report))
}

func TestSecondTenantCannotShareAConsumer(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js := s.client(t)
	create(t, js, jetstream.StreamConfig{Name: "s"})
	s.direct(JetStream).TwoTenants(t, "stream: s", func(body string) {
		_, err := js.Publish(t.Context(), "s.a", []byte(body))
		kindtest.Check(t, err)
	})
}

func TestOperatorsConsumerIsNeverChanged(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	js, d := s.client(t), s.direct(JetStream)
	stream := create(t, js, jetstream.StreamConfig{Name: "s"})
	publish(t, js, "s.other", 1, 1)
	publish(t, js, "s.a", 2, 2)
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: "fitz-c", FilterSubject: "s.a", MaxRequestBatch: 4, MaxRequestExpires: 5 * time.Second,
	})
	kindtest.Check(t, err)
	before := consumer.CachedInfo().Config
	d.SourceFails(t, "stream: s, subject: s.other", `its filters are ["s.a"]`)
	source := d.Source(t, "stream: s")
	if proof := source.Proof(); proof.Assumes != `only the consumer's subjects ["s.a"] are wanted` {
		t.Errorf("%+v", proof)
	}
	settle(t, source, "2")
	d.Source(t, "stream: s, subject: s.a")
	after, err := consumer.Info(ctx)
	kindtest.Check(t, err)
	if !reflect.DeepEqual(after.Config, before) {
		t.Errorf("the consumer changed from %+v to %+v", before, after.Config)
	}
	before.MaxDeliver = 3
	_, err = stream.UpdateConsumer(ctx, before)
	kindtest.Check(t, err)
	d.SourceFails(t, "stream: s", "drops a message after 3 deliveries")
}

func TestOwnConsumerFollowsTheDefinitionUntilItIsEdited(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	js, d := s.client(t), s.direct(JetStream)
	stream := create(t, js, jetstream.StreamConfig{Name: "s"})
	configAfter := func(settings string) jetstream.ConsumerConfig {
		d.Source(t, settings).Close()
		consumer, err := stream.Consumer(ctx, "fitz-c")
		kindtest.Check(t, err)
		return consumer.CachedInfo().Config
	}
	configAfter("stream: s, subject: s.a")
	config := configAfter("stream: s, subject: s.b")
	if config.FilterSubject != "s.b" {
		t.Errorf("the filter is %q", config.FilterSubject)
	}
	config.FilterSubject = "s.edited"
	_, err := stream.UpdateConsumer(ctx, config)
	kindtest.Check(t, err)
	if filter := configAfter("stream: s").FilterSubject; filter != "s.edited" {
		t.Errorf("the edited filter has become %q", filter)
	}
}

func TestGapBetweenConnectionsIsReportedOnce(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js, d := s.client(t), s.direct(JetStream)
	for name, retention := range map[string]jetstream.RetentionPolicy{
		"limits": jetstream.LimitsPolicy, "work": jetstream.WorkQueuePolicy,
	} {
		create(t, js, jetstream.StreamConfig{Name: name, MaxMsgs: 2, Retention: retention})
		settings := fmt.Sprintf("stream: %s, subject: %[1]s.>", name)
		publish(t, js, name+".a", 1, 5)
		source := d.Source(t, settings)
		settle(t, source, "4", "5") // a first start has no gap
		disconnect(t, js, name, source)

		publish(t, js, name+".a", 6, 10)
		source = d.Source(t, settings)
		expectGap(t, source, "the messages 6 to 8 were deleted from the stream "+name)
		settle(t, source, "9", "10")
		disconnect(t, js, name, source)

		publish(t, js, name+".a", 11, 12) // which removes only acknowledged messages
		settle(t, d.Source(t, settings), "11", "12")
	}
}

// disconnect closes a source, and waits until the server has dropped its pull requests.
func disconnect(t *testing.T, js jetstream.JetStream, stream string, source kind.Source) {
	source.Close()
	kindtest.Eventually(t, func(ctx context.Context) error {
		consumer, err := js.Consumer(ctx, stream, "fitz-c")
		kindtest.Check(t, err)
		if info := consumer.CachedInfo(); info.NumWaiting > 0 || info.NumAckPending > 0 {
			return fmt.Errorf("the consumer is in use: %+v", info)
		}
		return nil
	})
}

func TestGapWhileConnectedIsReported(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	js, d := s.client(t), s.direct(JetStream)
	for name, c := range map[string]struct{ filter, want string }{
		"all":  {"", "the messages 2 to 5 were deleted"},
		"some": {"some.a", "at least 1 of them matched"},
	} {
		stream := create(t, js, jetstream.StreamConfig{Name: name})
		_, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
			Durable: "fitz-c", FilterSubject: c.filter, MaxAckPending: 1, AckWait: time.Hour,
		})
		kindtest.Check(t, err)
		publish(t, js, name+".a", 1, 3)
		source := d.Source(t, "stream: "+name)
		held := kindtest.Expect(t, source, "1")
		publish(t, js, name+".b", 4, 5)
		kindtest.Check(t, stream.Purge(ctx)) // unlike a limit, in one step
		publish(t, js, name+".a", 6, 6)
		kindtest.Check(t, source.Ack(ctx, held))
		expectGap(t, source, c.want)
		kindtest.Expect(t, source, "6")
	}
}

func TestOtherSubjectsAndReplacedMessagesAreNoGap(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js, d := s.client(t), s.direct(JetStream)
	create(t, js, jetstream.StreamConfig{Name: "s", MaxMsgs: 2})
	source := d.Source(t, "stream: s, subject: s.a")
	for i := range 2 {
		publish(t, js, "s.other", 1, 5)
		publish(t, js, "s.a", i, i)
		settle(t, source, fmt.Sprint(i))
	}
	disconnect(t, js, "s", source)
	publish(t, js, "s.other", 1, 5)
	publish(t, js, "s.a", 2, 2)
	settle(t, d.Source(t, "stream: s, subject: s.a"), "2")

	create(t, js, jetstream.StreamConfig{Name: "latest", MaxMsgsPerSubject: 1})
	publish(t, js, "latest.a", 1, 1)
	publish(t, js, "latest.b", 2, 4)
	source = d.Source(t, "stream: latest")
	settle(t, source, "1", "4")
	disconnect(t, js, "latest", source)
	publish(t, js, "latest.b", 5, 7)
	settle(t, d.Source(t, "stream: latest"), "7")
}

func TestMessagesBeyondTheLimitOfTheirSubjectAreReported(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js, d := s.client(t), s.direct(JetStream)
	create(t, js, jetstream.StreamConfig{Name: "s", MaxMsgsPerSubject: 2})
	publish(t, js, "s.oldest", 1, 1)
	publish(t, js, "s.a", 2, 5)
	source := d.Source(t, "stream: s")
	settle(t, source, "1", "4", "5") // a first start has no gap
	disconnect(t, js, "s", source)

	publish(t, js, "s.a", 6, 10)
	source = d.Source(t, "stream: s")
	expectGap(t, source, "3 of the messages 6 to 8 were deleted from the stream s")
	settle(t, source, "9", "10")
	disconnect(t, js, "s", source)

	publish(t, js, "s.a", 11, 12) // which removes only acknowledged messages
	settle(t, d.Source(t, "stream: s"), "11", "12")
}

func TestHolesOfOneBatchShareAReport(t *testing.T) {
	t.Parallel()
	hole := func(from, to uint64) arrival { return arrival{skipped: span{from: from, to: to, evicted: true}} }
	reports := (&gaps{name: "s"}).reportEvicted([]arrival{hole(1, 3), hole(4, 7), {}, hole(9, 10)}, 5)
	if len(reports) != 1 {
		t.Fatalf("%+v", reports)
	}
	kindtest.Fails(t, reports[0].Problem, "3 of the messages 5 to 9 were deleted")
}

func TestOversizeMessagesWaitInTheServer(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, `write_deadline: "2m"`), kindtest.Context(t)
	js := s.client(t)
	create(t, js, jetstream.StreamConfig{Name: "s"})
	body := strings.Repeat("x", 9*kindtest.MessageBytes) // two exceed the limits
	sources := []kind.Source{s.direct(JetStream).Source(t, "stream: s"), s.direct(Core).Source(t, "subject: s.a")}
	const count = 12
	for range count {
		_, err := js.Publish(ctx, "s.a", []byte(body))
		kindtest.Check(t, err)
	}
	for i, source := range sources {
		held := kindtest.Expect(t, source, body, body)
		kindtest.HoldsBack(t, source)
		if read := opened(source).Stats().InBytes; read > uint64(8*len(body)) {
			t.Errorf("source %d has read %d bytes", i, read)
		}
		kindtest.Check(t, source.Ack(ctx, held))
		for range count - len(held) {
			settle(t, source, body)
		}
	}
}

// opened returns the connection of a source that kindtest has opened.
func opened(source kind.Source) *connection {
	inner := reflect.ValueOf(source).Field(0).Interface()
	if core, ok := inner.(*coreSource); ok {
		return core.connection
	}
	return inner.(*streamSource).connection
}

func TestConsumerThatDeliversNothingEndsTheConnection(t *testing.T) {
	s := &streamSource{connection: &connection{}}
	s.life, s.fail = context.WithCancelCause(t.Context())
	info, now := &jetstream.ConsumerInfo{NumPending: 1}, time.Now()
	for range 3 {
		info.Delivered.Consumer++
		now = now.Add(2 * answerTimeout)
		s.checkProgress(info, now)
	}
	s.checkProgress(info, now)
	kindtest.Check(t, s.life.Err())
	s.checkProgress(info, now.Add(2*answerTimeout))
	kindtest.Fails(t, context.Cause(s.life), "raise message_bytes")
}

func TestStreamMessageHasItsSequenceAndTime(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js := s.client(t)
	stream := create(t, js, jetstream.StreamConfig{Name: "s"})
	publish(t, js, "s.a", 1, 1)
	stored, err := stream.GetMsg(kindtest.Context(t), 1)
	kindtest.Check(t, err)
	m := kindtest.Expect(t, s.direct(JetStream).Source(t, "stream: s"), "1")[0]
	if at, _ := time.Parse(time.RFC3339, m.Headers[timestampHeader]); !at.Equal(stored.Time) || m.Headers[sequenceHeader] != "1" {
		t.Errorf("received %+v, which was stored at %v", m, stored.Time)
	}
}
