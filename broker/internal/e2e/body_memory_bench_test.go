package e2e_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

var weighedRecords = flag.Int("weighed-records", 10_000, "records of BenchmarkMemoryOfBodies; each takes 100 kB of disk")

const (
	weighedWriters = 16
	warmUpRecords  = 256 // grow the buffers whose size does not follow the number of records
)

// A recordWriter stores record number i.
type recordWriter func(ctx context.Context, c *fitz.Client, i int, body []byte) error

// BenchmarkMemoryOfBodies reports by how much the live heap grows for each stored record of 100
// bytes and of 100 kB, and the difference. It weighs the broker that stored the records, and one
// that has opened them after a restart.
func BenchmarkMemoryOfBodies(b *testing.B) {
	for _, domain := range []struct {
		name  string
		write recordWriter
	}{
		{"stream", func(ctx context.Context, c *fitz.Client, _ int, body []byte) error {
			_, err := c.Stream().Append(ctx, "stream://r/a/log", nil, fitz.StreamEntry{Body: body})
			return err
		}},
		{"kv", func(ctx context.Context, c *fitz.Client, i int, body []byte) error {
			return c.KV().Put(ctx, "kv://r/a/keys", fmt.Sprint(i), body, nil)
		}},
	} {
		b.Run(domain.name, func(b *testing.B) {
			for b.Loop() {
				small, smallRestarted := weighRecords(b, domain.write, 100)
				large, largeRestarted := weighRecords(b, domain.write, 100_000)
				for unit, bytes := range map[string]float64{
					"B/small": small, "B/large": large, "extra-B/large": large - small,
					"restarted-B/small": smallRestarted, "restarted-B/large": largeRestarted,
					"restarted-extra-B/large": largeRestarted - smallRestarted,
				} {
					b.ReportMetric(bytes, unit)
				}
			}
		})
	}
}

// weighRecords returns the bytes of heap for each record with a body of that size, before and after
// a restart.
func weighRecords(b *testing.B, write recordWriter, size int) (running, restarted float64) {
	dir, n := b.TempDir(), *weighedRecords
	weigh := func(first, records int) int64 {
		server, now := startWeighed(b, dir)
		defer server.Close()
		if err := writeRecords(b.Context(), server, write, make([]byte, size), first, records); err != nil {
			b.Fatal(err)
		}
		now.Advance(2 * bounds.AttachmentIdleMs * time.Millisecond) // the broker forgets finished transfers
		return heapInUse()
	}
	few, fewRestarted := weigh(0, warmUpRecords), weigh(0, 0)
	many, manyRestarted := weigh(warmUpRecords, n), weigh(0, 0)
	return float64(many-few) / float64(n), float64(manyRestarted-fewRestarted) / float64(n)
}

// startWeighed starts a broker with small caches, whose filling would otherwise count as a cost of
// the records.
func startWeighed(b *testing.B, dir string) (*broker.Broker, *clock.Manual) {
	c, _, err := config.Load([]string{
		"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--data-dir", dir,
		"--limit", "storage_cache_bytes=65536", "--limit", "storage_memtable_bytes=65536",
	}, func(string) string { return "" }, io.Discard)
	if err != nil {
		b.Fatal(err)
	}
	now := clock.NewManual(time.Now())
	server, err := broker.Start(b.Context(), c, broker.WithClock(now), broker.WithDisk(func() (store.Engine, error) {
		return disk.Open(disk.Options{Dir: dir, Limits: &c.Limits, Fail: func(err error) { panic(err) }})
	}))
	if err != nil {
		b.Fatal(err)
	}
	return server, now
}

// writeRecords stores records through a client, which it closes so that its memory does not count.
func writeRecords(ctx context.Context, server *broker.Broker, write recordWriter, body []byte, first, records int) error {
	client, err := fitz.Connect(ctx, "fitz://"+server.Addresses()[settings.ListenerTCP.Name])
	if err != nil {
		return err
	}
	defer client.Close()
	var writers sync.WaitGroup
	errs := make([]error, weighedWriters)
	for w := range weighedWriters {
		writers.Go(func() {
			for i := w; i < records && errs[w] == nil; i += weighedWriters {
				errs[w] = write(ctx, client, first+i, body)
			}
		})
	}
	writers.Wait()
	return errors.Join(errs...)
}
