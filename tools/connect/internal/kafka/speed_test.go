//go:build unix

package kafka

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func BenchmarkKafka(b *testing.B) {
	s, ctx := startServer(b), b.Context()
	kindtest.Measure(b, kindtest.System{
		Kind: "kafka", Endpoint: s.url(), Source: "topic: NAME", Sink: "topic: NAME", Messages: 100_000,
		Create: func(name string) { s.create(b, name, 1) },
		Produce: func(name string, n int) {
			kindtest.Parallel(b, n, kindtest.InFlight, func(int) error {
				return s.client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: kindtest.Body}).FirstErr()
			})
		},
		Subscribe: func(name string) func(int) { // like the source, it commits each batch and joins no group
			client := s.newClient(b, kgo.ConsumeTopics(name))
			o := &offsets{client: client, group: "alone", topic: name}
			kindtest.Eventually(b, func(ctx context.Context) (err error) {
				if o.layout, err = (topicSpec{topic: name}).describe(ctx, client); err != nil {
					return err
				}
				return o.load(ctx)
			})
			return func(n int) {
				defer client.Close()
				for read := 0; read < n; {
					fetches := client.PollRecords(ctx, kindtest.InFlight)
					kindtest.Check(b, fetches.Err())
					read += fetches.NumRecords()
					kindtest.Check(b, o.commit(ctx, positions{0: {Epoch: -1, Offset: int64(read)}}))
				}
			}
		},
	})
}
