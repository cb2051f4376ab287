// Package storetest runs the domains on the store without a network: in virtual time, on a disk that a test can stall and whose power it
// can cut.
package storetest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/commit"
	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/schedule"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// Start is the wall time at which a world begins.
var Start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// Options describe a world. The zero value has the default limits and a crashable disk.
type Options struct {
	Limits    func(*bounds.Limits)
	Retention stream.Rules
	Memory    bool         // the engine of the setting storage memory, which has no power to cut
	Seed      uint64       // of what a power cut keeps
	CutStart  int          // as World.CutStart, for the first lifetime
	Log       *slog.Logger // nil discards the lines
	Families  uint32       // that share the limits; 0 is one
	Quotas    store.Quotas
	// Files, if not nil, wraps the file system.
	Files func(vfs.FS) vfs.FS
	// WithoutPacks keeps the directory in the last format in which every file is stored alone.
	WithoutPacks bool
	// Before is called in front of each operation that changes the disk. It may wait, or return the result of the operation.
	Before func(errorfs.Op) error
}

// World is one broker lifetime after another. Restart and PowerCut replace its fields.
type World struct {
	// StaysFull makes Fill and Leave outlast a restart.
	StaysFull bool

	Limits bounds.Limits
	Clock  *clock.Manual
	Store  *store.Store

	tb       testing.TB
	options  Options
	random   *rand.Rand
	registry *prometheus.Registry
	table    *dispatch.Table
	gate     *gate
	power    *power
	sessions atomic.Uint64

	domains     []store.Loader
	attachments any
	standby     any                           // the queues' mirror that the next lifetime takes over, or nil
	commit      interface{ ServeTurn() bool } // without leases, so it takes no fence
}

// New starts a world, which ends with the test or with Close.
func New(tb testing.TB, o Options) *World {
	w := &World{tb: tb, options: o, Limits: bounds.Default(), random: rand.New(rand.NewPCG(o.Seed, 0))}
	w.Limits.StorageMemtableBytes, w.Limits.StorageCacheBytes = 1<<16, 1<<20 // so that short histories have table files
	w.Limits.KVCacheBytes = 1 << 10                                          // and evict pairs
	if o.Limits != nil {
		o.Limits(&w.Limits)
	}
	w.open(vfs.NewCrashableMem(), Start)
	tb.Cleanup(w.Close)
	return w
}

func (w *World) open(files *vfs.MemFS, wall time.Time) {
	w.tb.Helper()
	fail := func(err error) { panic(err) }
	w.power = &power{files: files, keep: vfs.CrashCloneCfg{UnsyncedDataPercent: w.random.IntN(101), RNG: rand.New(rand.NewPCG(w.random.Uint64(), 0))}}
	w.power.darkened = make(chan struct{})
	w.CutAfter(w.options.CutStart)
	w.options.CutStart = 0
	earlier := w.gate
	w.gate = &gate{Engine: store.Memory(uint64(w.Limits.StorageMemoryBytesMax))}
	if w.StaysFull {
		w.gate.used.Store(earlier.used.Load())
	}
	w.gate.opened.L = &w.gate.mu
	if !w.options.Memory {
		var err error
		watched := Watch(WindowsRules(files), w.power.count)
		if w.options.Before != nil {
			watched = Watch(watched, w.options.Before)
		}
		if w.options.Files != nil {
			watched = w.options.Files(watched)
		}
		o := disk.Options{Dir: "data", Limits: &w.Limits, FS: watched, Fail: fail}
		if w.options.WithoutPacks {
			o.Formats = store.Formats()[:store.FirstFormatWithPacks-1]
		}
		if w.gate.Engine, err = disk.Open(o); err != nil {
			w.tb.Fatalf("seed %d: %v", w.options.Seed, err)
		}
	}
	previous := w.Clock
	w.Clock, w.registry = clock.NewManual(wall), prometheus.NewRegistry()
	standby, _ := w.standby.(*queue.Mirror)
	if standby != nil { // whose deadlines are instants of the previous clock
		w.Clock.Advance(previous.Now().Sub(0))
		w.Clock.SetWall(wall)
	}
	w.standby = nil
	w.Store = store.New(&w.Limits, w.Clock, metrics.NewStorage(w.registry), fail)
	w.Store.Divide(max(w.options.Families, 1), w.options.Quotas)
	w.Store.Log = cmp.Or(w.options.Log, w.Store.Log)
	env := domain.NewEnv(&w.Limits, w.Clock, w.Store, w.Store.Log)
	attachments := attachment.New(env, metrics.NewAttachment(w.registry))
	drawn := w.random.Uint32()
	keys := kv.New(env, metrics.NewKV(w.registry), [32]byte{byte(drawn), byte(drawn >> 8), byte(drawn >> 16), byte(drawn >> 24)})
	queues := queue.New(env, metrics.NewQueue(w.registry), [32]byte{byte(drawn)})
	queues.TakeOver(func() *queue.Mirror { return standby })
	streamMetrics := metrics.NewStream(w.registry)
	streams := stream.New(env, streamMetrics, w.options.Retention, "auto")
	streams.Lend = attachments.Lend
	queues.Streams = streams
	schedules := schedule.New(env, metrics.NewSchedule(w.registry), queues)
	consumers := consumer.New(env, streamMetrics, streams, queues)
	commits := commit.New(env, metrics.NewCommit(w.registry), commit.Domains{KV: keys, Stream: streams, Queue: queues})
	w.table = dispatch.New(w.Limits, dispatch.Handlers{
		KV: keys, Queue: queues, Stream: consumers.Handler(), Schedule: schedules, Commit: commits,
		Attachment: attachments,
	})
	w.domains = []store.Loader{keys, streams, schedules, queues, consumers}
	w.attachments, w.commit = attachments, commits
	if err := w.Store.Open(w.gate, w.domains...); err != nil {
		w.tb.Fatalf("seed %d: %v", w.options.Seed, err)
	}
}

type served interface {
	domain.Domain
	domain.Persistent
	ServeTurn() bool
}

// Close ends the present lifetime in order.
func (w *World) Close() {
	if w.Store != nil {
		w.gate.stall(false)
		Attachment(w).Close()
		w.Store.Close()
		w.Store = nil
	}
}

// Disk returns the file system of the present lifetime, whose data directory is "data".
func (w *World) Disk() *vfs.MemFS { return w.power.files }

// Restart ends the lifetime in order, and begins the next after that time. Older sessions must not be used any more.
func (w *World) Restart(after time.Duration) {
	w.tb.Helper()
	w.Close()
	w.open(w.power.files, w.Clock.Wall().Add(after))
}

// Restore ends the lifetime in order, and begins the next in a new directory that is restored from a backup.
func (w *World) Restore(backup []byte) {
	w.tb.Helper()
	w.Close()
	files := vfs.NewCrashableMem()
	if err := disk.Restore(disk.Options{Dir: "data", Limits: &w.Limits, FS: files, Fail: func(err error) { panic(err) }}, bytes.NewReader(backup)); err != nil {
		w.tb.Fatal(err)
	}
	w.open(files, w.Clock.Wall())
}

// Repair ends the lifetime, applies a batch, repairs the data as fitzd salvage does, and begins the next lifetime. It returns the losses.
func (w *World) Repair(damage store.Batch) (lost []string) {
	w.tb.Helper()
	w.Close()
	e, err := disk.Open(disk.Options{Dir: "data", Limits: &w.Limits, FS: w.power.files, Fail: func(err error) { panic(err) }})
	if err != nil {
		w.tb.Fatal(err)
	}
	r := store.NewRepair(e, w.Clock.Wall(), func(line string) { lost = append(lost, line) })
	r.Change(damage...)
	for _, repair := range []func(*store.Repair){
		kv.Salvage, queue.Salvage, stream.Salvage, schedule.Salvage, consumer.Salvage, store.SalvageReferences,
	} {
		repair(r)
	}
	if err := errors.Join(r.Finish(), e.Close()); err != nil {
		w.tb.Fatal(err)
	}
	w.open(w.power.files, w.Clock.Wall())
	return lost
}

// CutAfter lets the power fail in front of that operation of the file system from now, counted from 1. The lifetime goes on until PowerCut,
// but nothing more reaches the disk or a session.
func (w *World) CutAfter(operations int) { w.power.left.Store(int64(operations)) }

// CutStart is CutAfter for the next lifetime, counted from before its directory is opened.
func (w *World) CutStart(operations int) { w.options.CutStart = operations }

// Dark reports whether the power has failed.
func (w *World) Dark() bool { return w.power.dark.Load() }

// PowerCut cuts the power, if CutAfter has not, and begins the next lifetime after that time. A random part of what was not flushed is kept.
// It returns the file of the operation that CutAfter has hit, or the empty text.
func (w *World) PowerCut(after time.Duration) (file string) {
	w.tb.Helper()
	w.power.cut("")
	w.Close()
	file = w.power.file
	w.open(w.power.survivor, w.Clock.Wall().Add(after))
	return file
}

// Retain sets the rules of stream retention for the next lifetime.
func (w *World) Retain(rules stream.Rules) { w.options.Retention = rules }

// Stall lets every write wait until Resume.
func (w *World) Stall() { w.gate.stall(true) }

// Unstall ends Stall, and gives the domains no turn.
func (w *World) Unstall() { w.gate.stall(false) }

// Resume ends Stall, and settles.
func (w *World) Resume() {
	w.gate.stall(false)
	w.Settle()
}

// Fill sets whether the disk reports no free space (ST-06). The store notices it after a tenth of a second.
func (w *World) Fill(full bool) {
	if full {
		w.Leave(0)
	} else {
		w.Leave(diskBytes)
	}
}

// Leave fills the disk up to that many free bytes.
func (w *World) Leave(free uint64) { w.gate.used.Store(diskBytes - free) }

// Exhaust sets whether the disk lacks the space even for deletes, so that the store accepts no write (ST-15).
func (w *World) Exhaust(exhausted bool) { w.gate.exhausted.Store(exhausted) }

// Settle returns when nothing is left to do at the present time, but for a write that is stalled.
func (w *World) Settle() {
	for {
		_, filesIdle := Attachment(w).Idle() // first, because the sweep submits changes
		before, idle := w.Store.Idle()
		quiet := idle && filesIdle || w.gate.holds()
		for _, d := range w.domains {
			for d.(served).ServeTurn() {
				quiet = false
			}
		}
		for w.commit.ServeTurn() {
			quiet = false
		}
		if after, _ := w.Store.Idle(); quiet && after == before {
			return
		}
		runtime.Gosched()
	}
}

// Advance moves the time from one timer to the next, and settles at each.
func (w *World) Advance(d time.Duration) {
	for w.Settle(); d > 0; w.Settle() {
		step, pending := w.Clock.Next()
		if !pending || step > d {
			step = d
		}
		w.Clock.Advance(step)
		d -= step
	}
}

// Check fails the test unless the data keeps the invariants of every domain, as fitzd check does. It flushes, so no write may be stalled.
func (w *World) Check() {
	w.tb.Helper()
	w.Settle()
	w.Store.Flush()
	w.Settle()
	for _, d := range w.domains {
		if _, err := d.(served).Check(); err != nil {
			w.tb.Fatalf("seed %d: %v", w.options.Seed, err)
		}
	}
	if _, err := w.Store.CheckFiles(); err != nil {
		w.tb.Fatalf("seed %d: %v", w.options.Seed, err)
	}
}

// Metric returns the sum of the series of a counter or gauge, or the count of a histogram.
func (w *World) Metric(name string) (sum float64) {
	w.tb.Helper()
	w.Store.Sample()
	Attachment(w).Sample()
	for _, d := range w.domains {
		d.(served).Sample()
	}
	families, err := w.registry.Gather()
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.Metric {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
			return sum
		}
	}
	w.tb.Fatalf("no metric %s (%v)", name, err)
	return 0
}

// Series returns a line for each series of a gauge as it was last sampled, with its label values and then its value.
func (w *World) Series(name string) (lines []string) {
	w.tb.Helper()
	families, err := w.registry.Gather()
	if err != nil {
		w.tb.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.Metric {
			var line string
			for _, label := range m.Label {
				line += label.GetValue() + " | "
			}
			lines = append(lines, fmt.Sprint(line, m.GetGauge().GetValue()))
		}
	}
	return lines
}

// gate is an engine whose writes can be stalled.
type gate struct {
	store.Engine
	mu               sync.Mutex
	opened           sync.Cond
	stalled, holding bool
	used             atomic.Uint64
	exhausted        atomic.Bool
	onRead           atomic.Pointer[func(key []byte)]
	follower         atomic.Pointer[func([]store.Batch)]
	corrupt          sync.Map // keys, as strings
}

// diskBytes is the size of a large disk.
const diskBytes = 1 << 40

func (g *gate) Space() (free, total uint64) { return diskBytes - g.used.Load(), diskBytes }

func (g *gate) Exhausted() bool { return g.exhausted.Load() || g.Engine.Exhausted() }

func (g *gate) Apply(batches []store.Batch, flush bool) error {
	g.mu.Lock()
	for g.holding = true; g.stalled; {
		g.opened.Wait()
	}
	g.holding = false
	g.mu.Unlock()
	if f := g.follower.Load(); f != nil {
		defer (*f)(batches)
	}
	return g.Engine.Apply(batches, flush)
}

func (g *gate) stall(stalled bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stalled = stalled
	g.opened.Broadcast()
}

func (g *gate) holds() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stalled && g.holding
}
