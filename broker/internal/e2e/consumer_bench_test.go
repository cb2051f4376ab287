package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// BenchmarkConsumer measures how fast a Go consumer with an empty handler works off a backlog on
// disk, over TCP. A job with max_attempts=1 is always on its last attempt, so its reservation is
// stored before it starts.
func BenchmarkConsumer(b *testing.B) {
	for _, o := range []fitz.ConsumeOptions{{Concurrency: 1}, {Concurrency: 1, Prefetch: 64}, {Concurrency: 64}} {
		for _, attempts := range []uint32{0, 1} {
			name := fmt.Sprintf("concurrency=%d/prefetch=%d/max_attempts=%d", o.Concurrency, o.Prefetch, attempts)
			b.Run(name, func(b *testing.B) {
				consumeBacklog(b, fitz.QueueEntry{Body: make([]byte, 100), MaxAttempts: attempts}, &o)
			})
		}
	}
}

// consumeBacklog sends b.N jobs, and times a consumer until the broker has confirmed their completion.
func consumeBacklog(b *testing.B, job fitz.QueueEntry, o *fitz.ConsumeOptions) {
	ctx, server := b.Context(), startWith(b, b.TempDir(), nil, roomForDeep...)
	client, err := fitz.Connect(ctx, "fitz://"+server.Addresses()[settings.ListenerTCP.Name])
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	for batch := range slices.Chunk(slices.Repeat([]fitz.QueueEntry{job}, b.N), 250) {
		if _, err := client.Queue().SendMany(ctx, jobQueue, batch, nil); err != nil {
			b.Fatal(err)
		}
	}
	var handled atomic.Int64
	done := make(chan struct{})
	b.ReportAllocs()
	b.ResetTimer()
	consumer, err := client.Queue().Consume(ctx, jobQueue, func(context.Context, *fitz.QueueMessage) error {
		if handled.Add(1) == int64(b.N) {
			close(done)
		}
		return nil
	}, o)
	if err != nil {
		b.Fatal(err)
	}
	<-done
	if err := consumer.Drain(ctx); err != nil {
		b.Fatal(err)
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "jobs/s")
}
