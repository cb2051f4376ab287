package consumer_test

import (
	"fmt"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// BenchmarkFeed measures the making of jobs from a backlog of 64 streams, without a disk.
func BenchmarkFeed(b *testing.B) {
	for _, order := range []wire.StreamConsumerOrder{wire.StreamConsumerOrderNone, wire.StreamConsumerOrderStream} {
		b.Run(fmt.Sprint("order=", order), func(b *testing.B) {
			w := inMemory(b, nil)
			commit := make([]record, 16)
			for i := range commit {
				commit[i].Body = make([]byte, 100)
			}
			for i := 0; i*len(commit) < b.N; i++ {
				w.appendRecords(fmt.Sprint(area, i%64), commit...)
			}
			w.Limits.StreamConsumerWindowBytesMax = 1 << 40
			b.ReportAllocs()
			b.ResetTimer()
			equal(b, w.create(creation{
				Queue: jobs, Selector: every, Order: order, HasOrder: true, Window: bounds.StreamConsumerWindowMax, HasWindow: true,
			}), 0)
			equal(b, w.info().Unfinished >= uint64(min(b.N, bounds.StreamConsumerWindowMax)), true)
		})
	}
}
