//go:build linux

package realtime

import (
	"crypto/rand"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// BenchmarkLargeValue stores a step's value of 200 kB and a KV value of that size in turn, on disk. It reports the time
// of each, and their ratio.
func BenchmarkLargeValue(b *testing.B) {
	const queue, keyspace = "queue://bench/values/main", "kv://bench/values/main"
	ctx, value := b.Context(), make([]byte, 200_000)
	_, _ = rand.Read(value) // it never fails
	client, err := fitz.Connect(ctx, startFitzdWith(b, "--data-dir", b.TempDir()).tcp())
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	timed := func(total *time.Duration, store func() error) {
		start := time.Now()
		if err := store(); err != nil {
			b.Fatal(err)
		}
		*total += time.Since(start)
	}
	var steps, keys time.Duration
	for b.Loop() {
		id, err := client.Queue().Send(ctx, queue, nil, nil)
		if err != nil {
			b.Fatal(err)
		}
		timed(&steps, func() error {
			_, err := client.Queue().SetStep(ctx, queue, id, "draft", value, nil)
			return err
		})
		timed(&keys, func() error { return client.KV().Put(ctx, keyspace, strconv.FormatUint(id, 10), value, nil) })
	}
	b.ReportMetric(float64(steps.Microseconds())/float64(b.N), "us/step")
	b.ReportMetric(float64(keys.Microseconds())/float64(b.N), "us/put")
	b.ReportMetric(float64(steps)/float64(keys), "step/put")
}
