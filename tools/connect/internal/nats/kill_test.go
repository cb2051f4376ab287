//go:build unix

package nats

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestJetStreamSource(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	js := s.client(t)
	create(t, js, jetstream.StreamConfig{Name: "s"})
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: jetstream, " + s.url() + "}", Source: "{kind: jetstream, stream: s}", Server: s,
		Publish: func(ctx context.Context, body []byte) error {
			return untilDisconnect(ctx, js.Conn(), func(ctx context.Context) error {
				_, err := js.Publish(ctx, "s.a", body)
				return err
			})
		},
	})
}

func TestJetStreamSink(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	stream := create(t, s.client(t), jetstream.StreamConfig{Name: "s", Duplicates: time.Hour})
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: jetstream, " + s.url() + "}", Sink: "{kind: jetstream, stream: s, subject: s.a}", Server: s,
		Arrived: bodiesOf(stream),
	})
}

// bodiesOf returns a function that returns all bodies in a stream.
func bodiesOf(stream jetstream.Stream) func(context.Context) ([][]byte, error) {
	var seen kindtest.Bodies
	var last uint64
	return func(ctx context.Context) ([][]byte, error) {
		info, err := stream.Info(ctx)
		if err != nil {
			return nil, err
		}
		if last >= info.State.LastSeq {
			return seen.All(ctx)
		}
		reader, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
			DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: last + 1,
			AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, InactiveThreshold: time.Minute,
		})
		if err != nil {
			return nil, err
		}
		batch, err := reader.FetchNoWait(int(info.State.LastSeq - last))
		if err != nil {
			return nil, err
		}
		for m := range batch.Messages() {
			seen.Add(m.Data())
			last++
		}
		if last < info.State.LastSeq {
			return nil, errors.New("the reader is behind")
		}
		return seen.All(ctx)
	}
}

func TestCoreNATSSource(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	conn := s.client(t).Conn()
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: nats, " + s.url() + "}", Source: "{kind: nats, subject: a}", Server: s, Forgets: true,
		Publish: func(ctx context.Context, body []byte) error {
			if err := conn.Publish("a", body); err != nil {
				return err
			}
			return conn.Flush()
		},
	})
}

func TestCoreSourceKeepsItsBacklog(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	conn := s.client(t).Conn()
	connecttest.Backlog{
		Endpoint: "{kind: nats, " + s.url() + "}", Source: "{kind: nats, subject: a, group: g}", Exclusive: true,
		Publish: func(t *testing.T, bodies []string) {
			for _, body := range bodies {
				kindtest.Check(t, conn.Publish("a", []byte(body)))
			}
			kindtest.Check(t, conn.Flush())
		},
	}.Run(t)
}

func TestCoreNATSSink(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	conn := s.client(t).Conn()
	var seen kindtest.Bodies
	_, err := conn.Subscribe("a", func(m *nats.Msg) { seen.Add(m.Data) })
	kindtest.Check(t, err)
	kindtest.Check(t, conn.Flush())
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: nats, " + s.url() + "}", Sink: "{kind: nats, subject: a}", Server: s, Arrived: seen.All,
	})
}
