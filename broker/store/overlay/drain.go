package overlay

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/store"
)

// Drain begins to move all writes so far to the tables, after any earlier drain. It returns a channel that is closed
// when they are there.
func (o *Overlay) Drain() <-chan struct{} {
	o.writing.Lock()
	g, earlier := o.active(), o.drained
	o.writing.Unlock()
	<-earlier // without the lock, so that writes continue
	o.writing.Lock()
	defer o.writing.Unlock()
	if o.active() == g && g.present.writes > 0 && !o.closed {
		o.check(o.rotate())
	}
	return o.drained
}

// Draining reports whether a drain is in flight.
func (o *Overlay) Draining() bool { return o.draining.Load() }

// Undrained returns about the size of the writes that the tables lack, or 0 if there are none.
func (o *Overlay) Undrained() (bytes int) {
	o.writing.Lock()
	defer o.writing.Unlock()
	now := o.generations.Load()
	if now.active.present.writes > 0 {
		bytes += now.active.memory()
	}
	if now.frozen.writes > 0 {
		bytes += now.frozen.generation.memory()
	}
	return bytes
}

func (o *Overlay) check(err error) {
	if err != nil {
		o.options.Fail(err)
	}
}

// rotate ends the active generation and its log file, and drains it in the background. The lock writing is held.
func (o *Overlay) rotate() error {
	if err := o.log.endFile(); err != nil { // first, because acknowledged writes must not wait for their fsync
		return err
	}
	<-o.drained
	o.stopRangeTimer()
	g, file, drained := o.freeze(), o.log.current, make(chan struct{})
	o.drained = drained
	o.draining.Store(true)
	go func() {
		o.check(o.drain(g))
		o.check(o.log.recycle(file))
		o.draining.Store(false)
		close(drained)
	}()
	return nil
}

func (o *Overlay) freeze() *generation {
	o.options.Tables.BeginDrain(o.full())
	g := o.active()
	g.freeze()
	o.generations.Store(&generations{newGeneration(), g.present})
	return g
}

// drain moves the frozen generation to the tables. It stops at the moment of each open snapshot, which from then on
// reads the tables alone.
func (o *Overlay) drain(g *generation) error {
	tables, committed := o.options.Tables, 0
	byAge := func(a, b *snapshot) int { return g.snapshots[a].writes - g.snapshots[b].writes }
	for _, s := range slices.SortedFunc(maps.Keys(g.snapshots), byAge) {
		if err := o.commit(committed, g.snapshots[s]); err != nil {
			return err
		}
		committed = g.snapshots[s].writes
		if err := s.replace(func() *moment { return newMoment(view{}, tables.Snapshot()) }); err != nil {
			return err
		}
	}
	if err := o.commit(committed, g.present); err != nil {
		return err
	}
	o.generations.Store(&generations{active: o.active()})
	return tables.EndDrain()
}

// commit brings the tables, which have some of a generation's writes, to one of its layers.
func (o *Overlay) commit(committed int, to layer) error {
	writes := to.generation.index.history[committed:to.writes]
	if len(writes) == 0 {
		return nil
	}
	if committed == 0 {
		return o.options.Tables.Commit(to.step(o.withoutNeedlessDeletes(to.changes())))
	}
	step := Step{Ops: opsOf(writes...), Writes: uint64(len(writes)), Last: to.last}
	for _, write := range writes {
		step.Bytes += len(write)
	}
	return o.options.Tables.Commit(step)
}

// Consecutive deletes in one route are worth a search in the tables from runMin on. runMax limits their memory.
const (
	runMin = 8
	runMax = 4096
)

// withoutNeedlessDeletes leaves out the deletes of keys that never reached the tables, such as those of jobs that were
// finished at once. It gets keys in order.
func (o *Overlay) withoutNeedlessDeletes(ops iter.Seq[store.Op]) iter.Seq[store.Op] {
	return func(yield func(store.Op) bool) {
		var run []store.Op
		endRun := func() bool {
			needed := o.neededDeletes(run)
			run = run[:0]
			return !slices.ContainsFunc(needed, func(op store.Op) bool { return !yield(op) })
		}
		for op := range ops {
			if len(run) > 0 && !continuesRun(run, op) && !endRun() {
				return
			}
			if op.Verb == store.Delete {
				run = append(run, op)
			} else if !yield(op) {
				return
			}
		}
		endRun()
	}
}

func continuesRun(run []store.Op, op store.Op) bool {
	return op.Verb == store.Delete && len(run) < runMax && bytes.HasPrefix(op.Key, store.RouteOf(run[0].Key))
}

// neededDeletes returns a run up to the last key that the tables have in its range.
func (o *Overlay) neededDeletes(run []store.Op) []store.Op {
	if len(run) < runMin {
		return run
	}
	low, high, needed := run[0].Key, slices.Concat(run[len(run)-1].Key, []byte{0}), 0
	tables, err := o.options.Tables.Scanner(low, high)
	if err != nil {
		return run
	}
	err = tables.Scan(low, high, true, func(last, _ []byte) bool {
		for needed < len(run) && bytes.Compare(run[needed].Key, last) <= 0 {
			needed++
		}
		return false
	})
	if tables.Close() != nil || err != nil { // a delete is never wrong, and a request that reads there reports the error
		return run
	}
	return run[:needed]
}
