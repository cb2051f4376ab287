//go:build unix

package stream_test

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	feeding "github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const benchRecord = 256

// bench is the domain in real time on the disk of the machine.
type bench struct {
	store *store.Store
	table *dispatch.Table
}

func newBench(b *testing.B) *bench {
	limits, registry, now, fail := bounds.Default(), prometheus.NewRegistry(), clock.System(), func(err error) { panic(err) }
	engine, err := disk.Open(disk.Options{Dir: b.TempDir(), Limits: &limits, Fail: fail})
	if err != nil {
		b.Fatal(err)
	}
	s := store.New(&limits, now, metrics.NewStorage(registry), fail)
	b.Cleanup(s.Close)
	env, m := domain.NewEnv(&limits, now, s, slog.Default()), metrics.NewStream(registry)
	d := stream.New(env, m, nil, "auto")
	consumers := feeding.New(env, m, d, queue.New(env, metrics.NewQueue(registry), [32]byte{}))
	if err := s.Open(engine, d); err != nil {
		b.Fatal(err)
	}
	return &bench{s, dispatch.New(limits, dispatch.Handlers{Stream: consumers.Handler()})}
}

// caller is a session that waits for each reply, and copies it as the queue of a session does.
type caller struct {
	peer.Session
	*bench
	number         uint64
	request, reply []byte
	body           []byte
	replied        chan struct{}
}

func (x *bench) caller(number int) *caller {
	return &caller{bench: x, number: uint64(number), body: make([]byte, benchRecord), replied: make(chan struct{}, 1)}
}

func (c *caller) Number() uint64                                      { return c.number }
func (c *caller) Family() uint32                                      { return 1 }
func (c *caller) Negotiated() bool                                    { return true }
func (c *caller) Authorize(wire.AccessLevel, pattern.Selector) bool   { return true }
func (c *caller) AuthorizeRoute(wire.AccessLevel, pattern.Route) bool { return true }
func (c *caller) Hold(call peer.Call) peer.Call                       { return call }
func (c *caller) Resume(work func())                                  { work() }
func (c *caller) Refuse(_ peer.Call, _ wire.Code, text string) bool   { panic(text) }

func (c *caller) Reply(_ peer.Call, value []byte) bool {
	c.reply = append(c.reply[:0], value...)
	c.replied <- struct{}{}
	return true
}

func (c *caller) call(typ wire.MessageType, m domain.Message) []byte {
	c.request, _ = m.AppendValue(c.request[:0])
	c.table.Dispatch(c, peer.Call{Type: typ}, c.request)
	<-c.replied
	return c.reply
}

func (c *caller) commit(route string, records int, sync bool) {
	var begun wire.StreamBeginReplyView
	if err := begun.DecodeValue(c.call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route})); err != nil {
		panic(err)
	}
	add := wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: binary.BigEndian.Uint64(begun.Data), Body: c.body}
	for range records {
		for i := 0; i < benchRecord; i += 8 { // so that the engine cannot compress it
			binary.BigEndian.PutUint64(c.body[i:], rand.Uint64())
		}
		c.call(wire.TypeStreamAppend, &add)
		add.ExpectedOffset++
	}
	c.call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: add.AppendSession, Sync: sync})
}

// rate reports the records of a loop for each second, and for each second of processor time, which a busy machine changes less.
func rate(b *testing.B, records int, loop func()) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	for b.Loop() {
		loop()
	}
	b.ReportMetric(float64(b.N*records)/(used()-before).Seconds(), "records/cpu-s")
	b.ReportMetric(float64(b.N*records)/b.Elapsed().Seconds(), "records/s")
}

// BenchmarkCommit commits with sync. The floor appends the bodies of all writers to a file, and flushes it once.
func BenchmarkCommit(b *testing.B) {
	for _, c := range []struct{ writers, records int }{{1, 1}, {64, 1}, {1, 100}} {
		name := fmt.Sprintf("writers=%d/records=%d/", c.writers, c.records)
		b.Run(name+"stream", func(b *testing.B) {
			const rounds = 10
			x := newBench(b)
			rate(b, rounds*c.writers*c.records, func() {
				var group sync.WaitGroup
				for i := range c.writers {
					writer, route := x.caller(i), fmt.Sprint("stream://r/a/", i)
					group.Go(func() {
						for range rounds {
							writer.commit(route, c.records, true)
						}
					})
				}
				group.Wait()
			})
		})
		b.Run(name+"floor", func(b *testing.B) {
			file, err := os.Create(filepath.Join(b.TempDir(), "log"))
			if err != nil {
				b.Fatal(err)
			}
			defer file.Close()
			bodies := make([]byte, c.writers*c.records*benchRecord)
			rate(b, c.writers*c.records, func() {
				if _, err := file.Write(bodies); err != nil || file.Sync() != nil {
					b.Fatal("the file takes nothing: ", err)
				}
			})
		})
	}
}

// BenchmarkRead reads more than memtable and cache hold, from the first page to the last. The floor copies the same pairs out of the engine.
func BenchmarkRead(b *testing.B) {
	const total = 640_000
	for _, c := range []struct{ resources, commit int }{{1, 100}, {64, 100}, {64, 1}} {
		b.Run(fmt.Sprintf("resources=%d/commit=%d", c.resources, c.commit), func(b *testing.B) {
			x := newBench(b)
			reader := x.caller(1)
			for i := range total / c.commit {
				reader.commit(fmt.Sprint("stream://r/a/", i%c.resources), c.commit, false)
			}
			for range 3 { // meanwhile the engine compacts what was written, which is no cost of reading
				reader.readAll(b, "stream://r/a/*", total)
			}
			b.Run("resource", func(b *testing.B) {
				rate(b, total, func() {
					for i := range c.resources {
						reader.readAll(b, fmt.Sprint("stream://r/a/", i), total/c.resources)
					}
				})
			})
			b.Run("area", func(b *testing.B) { rate(b, total, func() { reader.readAll(b, "stream://r/a/*", total) }) })
			b.Run("floor", func(b *testing.B) {
				rate(b, total, func() {
					for _, value := range x.store.Scan([]byte{byte(store.StreamRecords)}, []byte{byte(store.StreamRecords) + 1}, false, new(error)) {
						reader.reply = append(reader.reply[:0], value...)
					}
				})
			})
		})
	}
}

func (c *caller) readAll(b *testing.B, selector string, want int) {
	request := wire.StreamReadRequest{Selector: selector, Limit: bounds.StreamReadItemsMax}
	for more := true; more; {
		var reply wire.StreamReadReplyView
		if err := reply.DecodeValue(c.call(wire.TypeStreamRead, &request)); err != nil {
			b.Fatal(err)
		}
		request.FromOffset, more = request.FromOffset+uint64(reply.Page.Items.Len()), reply.Page.HasMore
	}
	if request.FromOffset != uint64(want) {
		b.Fatalf("%d of %d records", request.FromOffset, want)
	}
}
