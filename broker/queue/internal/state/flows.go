package state

import (
	"sync"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
)

// This file has what the flows of all families share: the memory of the indexes, and the disk.

// Holdings are the bytes that started flows hold.
type Holdings struct {
	Index, Stored int64
	Booked        int64 // the part of Stored that is not written yet
}

// Flows returns what the flows of all families hold.
func (b *Budget) Flows() Holdings {
	return Holdings{b.heldIndex.Load(), b.heldStored.Load(), b.booked.Load()}
}

func (f *Family) holdings() Holdings {
	held := f.Flows.Held()
	return Holdings{held.Index, held.In(admission.Stored), f.Jobs.Totals().Booked.In(admission.Stored)}
}

func (f *Family) reportHoldings(now Holdings) {
	if was := f.reportedHoldings; now != was {
		f.Budget.heldIndex.Add(now.Index - was.Index)
		f.Budget.heldStored.Add(now.Stored - was.Stored)
		f.Budget.booked.Add(now.Booked - was.Booked)
		f.Store.ReportFlows(now.Stored)
		f.reportedHoldings = now
	}
}

// MayLead reports whether the last spare of the shared limits is the family's, or nobody's.
func (f *Family) MayLead() bool {
	leader := f.Budget.leader.Load()
	return leader == nil || leader == f
}

// Lead gives that spare to the family, until StopLeading or until another one takes it.
func (f *Family) Lead()        { f.Budget.leader.Store(f) }
func (f *Family) StopLeading() { f.Budget.leader.CompareAndSwap(f, nil) }

// LowWater is the least usage that a limit has had while it was reached. It is safe for concurrent use.
type LowWater struct {
	mu          sync.Mutex
	size, least int64
}

// Lower takes the present usage of a limit, and returns the least one since the limit has had that size.
func (w *LowWater) Lower(size, used int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if size != w.size || used < w.least {
		w.size, w.least = size, used
	}
	return w.least
}
