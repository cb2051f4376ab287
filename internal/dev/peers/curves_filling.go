package main

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/internal/dev/e2e/scrape"
)

// Costs that every held item has. The sizing guide refers to them by name.
var (
	liveMemory = gauge{Name: "live memory", Limit: steadyGrowth, PerItem: true}
	peakMemory = gauge{Name: "peak resident", Limit: noisyGrowth, PerItem: true}
	diskSpace  = gauge{Name: "disk", Limit: steadyGrowth, PerItem: true}
	restarting = gauge{Name: "restart", Limit: noisyGrowth, PerItem: true}
)

// A filling is a broker that is filled with more and more items of one kind.
type filling struct {
	*server
	held       int
	cpu, bytes *curve
	emptyLive  float64
	emptyPeak  int64
}

// newFilling notes the memory of a broker that holds no items yet.
func newFilling(s *server, title, item string, sizes []int) (*filling, error) {
	live, liveErr := s.ask(command{Heap: true})
	peak, err := s.peakMemory()
	return &filling{
		server: s, emptyLive: live, emptyPeak: peak,
		cpu:   &curve{Title: title + ": server CPU", Timed: true, Sizes: sizes},
		bytes: &curve{Title: title + ": bytes per " + item, Bytes: true, Sizes: sizes},
	}, errors.Join(liveErr, err)
}

// growTo adds items until the broker holds n, and records its CPU time for each. That includes the
// garbage collection and compaction that they cause, which a short round can miss.
func (f *filling) growTo(n int, name string, add func(from, to int) error) error {
	before, err := cpuTime(f.pid)
	if err != nil {
		return err
	}
	if err := add(f.held, n); err != nil {
		return fmt.Errorf("%s, %s up to %d: %w", f.cpu.Title, name, n, err)
	}
	if err := f.awaitIdle(); err != nil {
		return err
	}
	after, err := cpuTime(f.pid)
	f.cpu.add(timeOf(name), float64(after-before)/float64(n-f.held))
	f.held = n
	return err
}

// weigh records the memory for each item. It makes the broker collect its garbage.
func (f *filling) weigh() error {
	live, liveErr := f.ask(command{Heap: true})
	peak, err := f.peakMemory()
	f.bytes.add(liveMemory, (live-f.emptyLive)/float64(f.held))
	f.bytes.add(peakMemory, float64(peak-f.emptyPeak)/float64(f.held))
	return errors.Join(liveErr, err)
}

// expectHeld checks that a gauge of the broker counts the items.
func (f *filling) expectHeld(b *bench, metric string) error {
	sums, err := scrape.Sums(b.ctx, f.Admin, metric)
	if err != nil {
		return err
	}
	return expectCount(metric, int(sums[metric]), f.held)
}
