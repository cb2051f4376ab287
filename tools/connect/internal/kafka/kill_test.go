//go:build unix

package kafka

import (
	"context"
	"slices"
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
		{"two tenants", testTwoTenants},
		{"recreated topic", testRecreatedTopic},
		{"new partition", testNewPartition},
		{"deleted records", testDeletedRecords},
		{"aborted transaction", testAbortedTransaction},
		{"invalid records", testInvalidRecords},
		{"transaction markers", testMarkers},
		{"unread transaction markers", testUnreadMarkers},
		{"compressed records", testCompressedRecords},
		{"compression", testCompression},
		{"tombstones and properties", testProperties},
		{"deleted topic", testDeletedTopic},
		{"quota", testQuota},
		{"TLS and credentials", testCredentials},
		{"source", killSource},
		{"sink", killSink},
		{"troubles", testTroubles},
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
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: kafka, " + s.url() + "}", Sink: "{kind: kafka, topic: out}", Server: s,
		Arrived: s.arrived(t, "out", 3),
	})
}

// arrived returns a function that returns all the records of a topic.
func (s *server) arrived(t *testing.T, topic string, partitions int32) func(context.Context) ([][]byte, error) {
	reader := s.newClient(t, kgo.ConsumeTopics(topic))
	o := offsets{client: s.client, topic: topic, layout: layout{partitions: partitions}}
	var seen [][]byte
	return func(ctx context.Context) ([][]byte, error) {
		backlog, err := o.backlog(ctx)
		var total int64
		for _, unread := range backlog {
			total += unread.to - unread.from
		}
		for err == nil && int64(len(seen)) < total {
			fetches := reader.PollFetches(ctx)
			for record := range fetches.RecordsAll() {
				seen = append(seen, record.Value)
			}
			err = fetches.Err()
		}
		if err != nil {
			return nil, err
		}
		return slices.Clone(seen), nil
	}
}
