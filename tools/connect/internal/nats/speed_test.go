//go:build unix

package nats

import (
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func BenchmarkJetStream(b *testing.B) {
	s := startServer(b, "")
	js, ctx := s.client(b), b.Context()
	kindtest.Measure(b, kindtest.System{
		Kind: "jetstream", Endpoint: s.url(), Source: "stream: NAME", Sink: "stream: NAME, subject: NAME.a",
		Messages: 100_000, Keyed: true,
		Create: func(name string) { create(b, js, jetstream.StreamConfig{Name: name}) },
		Produce: func(name string, n int) {
			kindtest.Parallel(b, n, kindtest.InFlight, func(int) error {
				_, err := js.Publish(ctx, name+".a", kindtest.Body)
				return err
			})
		},
		Subscribe: func(name string) func(int) {
			consumer, err := js.CreateConsumer(ctx, name, jetstream.ConsumerConfig{Durable: "alone"})
			kindtest.Check(b, err)
			messages, err := consumer.Messages(jetstream.PullMaxMessages(2 * kindtest.InFlight))
			kindtest.Check(b, err)
			return func(n int) {
				defer messages.Stop()
				for range n {
					m, err := messages.Next()
					if err == nil {
						err = m.Ack()
					}
					if err != nil {
						b.Fatal(err)
					}
				}
			}
		},
	})
}

func BenchmarkCore(b *testing.B) {
	s := startServer(b, "max_pending: 512MB\nwrite_deadline: \"1m\"") // so that it drops no subscriber
	producer, consumer := s.client(b).Conn(), s.client(b, nats.SyncQueueLen(1<<20)).Conn()
	kindtest.Measure(b, kindtest.System{
		Kind: "nats", Endpoint: s.url(), Source: "subject: NAME", Sink: "subject: NAME", Messages: 100_000,
		Produce: func(name string, n int) {
			kindtest.Parallel(b, n, 1, func(int) error { return producer.Publish(name, kindtest.Body) })
		},
		Subscribe: func(name string) func(int) {
			subscription, err := consumer.SubscribeSync(name)
			kindtest.Check(b, err)
			kindtest.Check(b, subscription.SetPendingLimits(-1, -1))
			kindtest.Check(b, consumer.Flush())
			return func(n int) {
				defer subscription.Unsubscribe()
				ctx := kindtest.Context(b)
				kindtest.Parallel(b, n, 1, func(int) error {
					_, err := subscription.NextMsgWithContext(ctx)
					return err
				})
			}
		},
	})
}
