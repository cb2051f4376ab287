//go:build unix

package redis

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func BenchmarkRedis(b *testing.B) {
	s, ctx := startServer(b, append(synced, "--auto-aof-rewrite-percentage", "0")...), b.Context()
	kindtest.Measure(b, kindtest.System{
		Kind: "redis", Endpoint: s.url(), Source: "stream: NAME", Sink: "stream: NAME", Messages: 100_000,
		Create: func(name string) { s.do(b, "xgroup", "create", name, "alone", "0", "mkstream") },
		Produce: func(name string, n int) {
			for ; n > 0; n -= kindtest.InFlight {
				pipeline := s.client.Pipeline()
				for range min(n, kindtest.InFlight) {
					pipeline.Do(ctx, "xadd", name, "*", "body", kindtest.Body)
				}
				_, err := pipeline.Exec(ctx)
				kindtest.Check(b, err)
			}
		},
		Subscribe: func(name string) func(int) {
			args := &redis.XReadGroupArgs{
				Group: "alone", Consumer: "c", Streams: []string{name, ">"}, Count: kindtest.InFlight,
			}
			return func(n int) {
				for n > 0 {
					streams, err := s.client.XReadGroup(ctx, args).Result()
					kindtest.Check(b, err)
					var ids []string
					for _, entry := range streams[0].Messages {
						ids = append(ids, entry.ID)
					}
					kindtest.Check(b, s.client.XAck(ctx, name, "alone", ids...).Err())
					n -= len(ids)
				}
			}
		},
	})
}
