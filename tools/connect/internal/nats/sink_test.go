//go:build unix

package nats

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// denying is the configuration of a server whose anonymous clients may not publish to a subject.
func denying(subject string) string {
	return `no_auth_user: u
		authorization {timeout: 60, users: [{user: u, password: p, permissions: {publish: {deny: "` + subject + `"}}}]}`
}

// restart starts the server again with further lines of configuration, and returns a function that restores it.
func (s *server) restart(t *testing.T, config string, start func()) (restore func()) {
	file := s.Args[2]
	original, err := os.ReadFile(file)
	kindtest.Check(t, err)
	with := func(config string) {
		s.Kill()
		kindtest.Check(t, os.WriteFile(file, append(original, config...), 0o600))
		start()
	}
	with(config)
	return func() { with("") }
}

func TestJetStreamSinkInTrouble(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js := s.client(t)
	stream := create(t, js, jetstream.StreamConfig{Name: "s", Discard: jetstream.DiscardNew})
	limit := func(messages func(jetstream.StreamState) int64) {
		info, err := stream.Info(kindtest.Context(t))
		kindtest.Check(t, err)
		info.Config.MaxMsgs = messages(info.State)
		_, err = js.UpdateStream(kindtest.Context(t), info.Config)
		kindtest.Check(t, err)
	}
	connecttest.Troubles{
		Endpoint: "{kind: jetstream, " + s.url() + "}", Sink: "{kind: jetstream, stream: s, subject: s.a}", Server: s,
		Arrived: bodiesOf(stream),
		Busy: func() func() {
			limit(func(state jetstream.StreamState) int64 { return int64(state.Msgs) + 5 })
			return func() { limit(func(jetstream.StreamState) int64 { return -1 }) }
		},
		Reject: func() func() { return s.restart(t, denying("s.a"), s.Start) },
	}.Run(t)
}

// subscribed is a server whose Start waits for the test's subscriber.
type subscribed struct {
	*server
	t    *testing.T
	conn *nats.Conn
}

func (s subscribed) Start() {
	s.server.Start()
	connecttest.Await(s.t, "the test's subscriber", func() bool { return s.conn.IsConnected() && s.conn.Flush() == nil })
}

func TestCoreNATSSinkInTrouble(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	s := subscribed{server, t, server.client(t).Conn()}
	var seen kindtest.Bodies
	_, err := s.conn.Subscribe("a", func(m *nats.Msg) { seen.Add(m.Data) })
	kindtest.Check(t, err)
	kindtest.Check(t, s.conn.Flush())
	connecttest.Troubles{
		Endpoint: "{kind: nats, " + s.url() + "}", Sink: "{kind: nats, subject: a}", Server: s, Arrived: seen.All,
		Reject: func() func() { return s.restart(t, denying("a"), s.Start) },
	}.Run(t)
}

func TestCopyOfAnUnsentMessageKeepsItsOptions(t *testing.T) {
	t.Parallel()
	rig := connecttest.NewRig(t, "{kind: nats, "+startServer(t, denying("a")).url()+"}")
	rig.Apply("sink: {kind: nats, endpoint: e, subject: a}")
	q, ctx := rig.Client.Queue(), t.Context()
	options := &fitz.SendOptions{ExpiresAfter: 24 * time.Hour, Group: "g", Priority: 7, MaxAttempts: 3}
	id, err := q.Send(ctx, connecttest.Queue, []byte("denied"), options)
	kindtest.Check(t, err)
	original, err := q.Get(ctx, connecttest.Queue, id, nil)
	kindtest.Check(t, err)
	runner := rig.StartRunner()
	rig.Await("the warning", func() bool {
		return strings.Contains(runner.Log(), `a copy is at the end of its queue" connector=c id=`+fmt.Sprintln(id))
	})
	var copied fitz.QueueJobRecord
	rig.Await("a copy that the next probe has not taken", func() bool {
		for _, m := range rig.Messages(connecttest.Queue) {
			copied, err = q.Get(ctx, connecttest.Queue, m.ID, nil)
			kindtest.Check(t, err)
		}
		return copied.State == fitz.QueueJobStateReady
	})
	if copied.ID == id || copied.Group != "g" || copied.Priority != 7 || copied.MaxAttempts != 3 ||
		copied.ExpiresAt.Sub(original.ExpiresAt).Abs() > time.Hour {
		t.Errorf("the copy of %+v is %+v", original, copied)
	}
}

func TestDeniedPublishIsMarkedAndSparesTheOthers(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, denying("s.closed.*")), kindtest.Context(t)
	create(t, s.client(t), jetstream.StreamConfig{Name: "s"})
	for settings, k := range map[string]kind.Kind{"": Core, "stream: s, ": JetStream} {
		d := s.direct(k)
		kindtest.Marked(t, d.Sink(t, settings+"subject: s.closed.a").Send(ctx, kind.Message{}), kind.ErrDenied, "Permissions")
		d.Envelope = true
		sink := d.Sink(t, settings)
		kindtest.Parallel(t, 300, 16, func(i int) error {
			topic := []string{"s.open", `s.closed."ü`, "s.closed.B"}[i%3]
			err := sink.Send(ctx, kind.Message{ID: strconv.Itoa(i), Topic: topic})
			if i%3 == 0 {
				return err
			}
			kindtest.Rejects(t, err, strconv.Quote(topic))
			return nil
		})
		kindtest.Check(t, sink.Life().Err())
	}
	startServer(t, denying("$JS.>")).direct(JetStream).SinkFails(t, "stream: s, subject: s.a", "Permissions Violation")
}

func TestStreamSinkMarksAFullOrSealedStream(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	js := s.client(t)
	for _, c := range []struct {
		config jetstream.StreamConfig
		bytes  int
		mark   error
	}{
		{jetstream.StreamConfig{Name: "messages", MaxMsgs: 1}, 0, kind.ErrBusy},
		{jetstream.StreamConfig{Name: "bytes", MaxBytes: 1000}, 600, kind.ErrBusy},
		{jetstream.StreamConfig{Name: "maximum", MaxBytes: 1000}, 2000, kind.ErrRejected},
		{jetstream.StreamConfig{Name: "subject", MaxMsgsPerSubject: 1, DiscardNewPerSubject: true}, 0, kind.ErrUnavailable},
		{jetstream.StreamConfig{Name: "sealed"}, 0, kind.ErrDenied},
	} {
		name := c.config.Name
		c.config.Discard = jetstream.DiscardNew
		config := create(t, js, c.config).CachedInfo().Config
		sink := s.direct(JetStream).Sink(t, "stream: "+name+", subject: "+name+".a")
		kindtest.Send(t, sink, strings.Repeat("x", 300))
		if config.Sealed = name == "sealed"; config.Sealed {
			_, err := js.UpdateStream(ctx, config)
			kindtest.Check(t, err)
		}
		kindtest.Marked(t, sink.Send(ctx, kind.Message{ID: "2", Body: make([]byte, c.bytes)}), c.mark, name)
	}
}

func TestProofNamesTheStreamsWindowAndLimits(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js, d := s.client(t), s.direct(JetStream)
	create(t, js, jetstream.StreamConfig{Name: "old", MaxMsgs: 10, Duplicates: time.Hour})
	create(t, js, jetstream.StreamConfig{Name: "new", MaxMsgs: 10, Discard: jetstream.DiscardNew})
	sink, source := d.Sink(t, "stream: old, subject: old.a").Proof(), d.Source(t, "stream: old").Proof()
	if sink.Window != time.Hour || !strings.HasSuffix(sink.Assumes, "drops them at max_msgs 10") || source.Assumes != sink.Assumes {
		t.Errorf("the sink proves %+v, and the source %+v", sink, source)
	}
	if proof := d.Sink(t, "stream: new, subject: new.a").Proof(); proof.Assumes != "" {
		t.Errorf("with discard new: %+v", proof)
	}
}

func TestSendIsPlacedBeforeTheServerAnswers(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	create(t, s.client(t), jetstream.StreamConfig{Name: "s"})
	sinks := []kind.Sink{s.direct(JetStream).Sink(t, "stream: s, subject: s.a"), s.direct(Core).Sink(t, "subject: s.a")}
	var sending sync.WaitGroup
	for _, sink := range sinks {
		s.Freeze()
		for i := range 8 {
			placed := make(chan struct{})
			sending.Go(func() {
				if err := sink.Send(ctx, kind.Message{ID: strconv.Itoa(i), Body: []byte{'0' + byte(i)}, OnPlaced: func() { close(placed) }}); err != nil {
					t.Error(err)
				}
			})
			select {
			case <-placed:
			case <-ctx.Done():
				t.Fatal("the message is not placed")
			}
		}
		s.Thaw()
		sending.Wait()
	}
	kindtest.Expect(t, s.direct(JetStream).Source(t, "stream: s"), strings.Split("0123456701234567", "")...)

	s.Kill()
	for _, sink := range sinks {
		kindtest.LifeEnds(t, sink)
	}
	if err := sinks[1].Send(ctx, kind.Message{}); !errors.Is(err, kind.ErrBusy) {
		t.Errorf("a message that was never written has the error %v", err)
	}
}

func TestReplySubjectTravelsOnlyWhereItIsAllowed(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, ""), kindtest.Context(t)
	d := s.direct(Core)
	d.Envelope = true
	source, sink := d.Source(t, "subject: a"), d.Sink(t, "subject: a, properties: [reply-to]")
	request := func(reply string) kind.Message { return kind.Message{Headers: map[string]string{replyHeader: reply}} }
	for _, reply := range []string{"$JS.API.STREAM.DELETE.s", "orders", "_INBOX.a 1\r\nPUB b", "_INBOX.>"} {
		if err := sink.Send(ctx, request(reply)); !errors.Is(err, kind.ErrRejected) {
			t.Errorf("the reply subject %q has the result %v", reply, err)
		}
	}
	inbox := nats.NewInbox()
	kindtest.Check(t, sink.Send(ctx, request(inbox)))
	kindtest.Check(t, d.Sink(t, "subject: a").Send(ctx, request(inbox)))
	if got := kindtest.Receive(t, source, 2); got[0].Headers[replyHeader] != inbox || len(got[1].Headers) != 0 {
		t.Errorf("received %+v", got)
	}
}
