//go:build unix

package kafka

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// TestKafka shares one server between its cases, because a start takes seconds.
func TestKafka(t *testing.T) {
	s := startServer(t)
	s.create(t, "first", 1)
	kindtest.Eventually(t, func(context.Context) error { // the first group makes Kafka create its topic of offsets
		_, err := s.direct().OpenSource(t, "topic: first")
		return err
	})
	for _, c := range []struct {
		name string
		run  func(*testing.T, *server)
	}{
		{"redelivery", testRedelivery},
		{"recreated topic", testRecreatedTopic},
		{"new partition", testNewPartition},
		{"deleted records", testDeletedRecords},
		{"aborted transaction", testAbortedTransaction},
		{"invalid records", testInvalidRecords},
		{"TLS and credentials", testCredentials},
		{"source", killSource},
		{"sink", killSink},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, s) })
	}
}

func killSource(t *testing.T, s *server) {
	s.create(t, "in", 3)
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: kafka, " + s.url() + "}", Source: "{kind: kafka, topic: in}", Server: s,
		Publish: func(ctx context.Context, body []byte) error {
			return s.client.ProduceSync(ctx, &kgo.Record{Topic: "in", Key: body, Value: body}).FirstErr()
		},
	})
}

func killSink(t *testing.T, s *server) {
	s.create(t, "out", 3)
	reader := s.newClient(t, kgo.ConsumeTopics("out"))
	o := offsets{client: s.client, topic: "out", layout: layout{partitions: 3}}
	var seen kindtest.Bodies
	var read int64
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: kafka, " + s.url() + "}", Sink: "{kind: kafka, topic: out}", Server: s,
		Arrived: func(ctx context.Context) ([][]byte, error) {
			total, err := o.lag(ctx)
			for err == nil && read < total {
				fetches := reader.PollFetches(ctx)
				for record := range fetches.RecordsAll() {
					seen.Add(record.Value)
					read++
				}
				err = fetches.Err()
			}
			if err != nil {
				return nil, err
			}
			return seen.All(ctx)
		},
	})
}
