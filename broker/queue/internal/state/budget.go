package state

import (
	"math"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The limits of the index, as rejections name them.
const (
	FamilyIndexLimit = "queue_index_bytes_max"
	TotalIndexLimit  = "queue_index_total_bytes_max"
)

// Budget is the memory that the indexes of all families share. It is safe for concurrent use.
type Budget struct {
	// Limit returns queue_index_total_bytes_max, or 0 without a limit. In a cluster it changes with the nodes.
	Limit func() int64

	LowWater LowWater // of that limit

	pool    *share.Pool
	divided atomic.Int64 // the limit that the pool has

	heldIndex, heldStored, booked atomic.Int64           // see Holdings
	leader                        atomic.Pointer[Family] // see Lead
}

// NewBudget returns an unused budget.
func NewBudget(limits *bounds.Limits, families uint32) *Budget {
	return &Budget{Limit: func() int64 { return limits.QueueIndexTotalBytesMax }, pool: share.NewPool(0, families)}
}

// Used returns what all families have reported.
func (b *Budget) Used() int64 { return b.pool.Used() }

// ReportIndex tells the budget what the family's index takes, and what its flows hold. It follows every step that may
// have changed that.
func (f *Family) ReportIndex() {
	f.report(f.IndexBytes())
	f.reportHoldings(f.holdings())
}

// ReleaseIndex returns all that the family has reported, because it is unloaded.
func (f *Family) ReleaseIndex() {
	f.report(0)
	f.reportHoldings(Holdings{})
	f.StopLeading()
}

func (f *Family) report(bytes int64) {
	if bytes != f.reported {
		f.Budget.pool.Add(f.Number, bytes-f.reported)
		f.reported = bytes
	}
}

// BudgetRoom returns what the family may still take of the budget, which may be negative.
func (f *Family) BudgetRoom() int64 {
	b, limit := f.Budget, f.Budget.Limit()
	if limit == 0 {
		return math.MaxInt64 / 2
	}
	if b.divided.Load() != limit {
		b.pool.SetLimit(limit)
		b.divided.Store(limit)
	}
	f.ReportIndex()
	return b.pool.Room(f.Number)
}

// IndexRoom is how much a family's index may grow, and the limit that allows no more.
type IndexRoom struct {
	Free  int64 // negative beyond the limit
	Limit string
}

// IndexRoom returns the lesser room of the family's own limit and the budget.
func (f *Family) IndexRoom() IndexRoom {
	own, shared := f.Limits.QueueIndexBytesMax-f.IndexBytes(), f.BudgetRoom()
	if shared < own {
		return IndexRoom{shared, TotalIndexLimit}
	}
	return IndexRoom{own, FamilyIndexLimit}
}

// CrowdsOut reports whether a queue would take more than its share of the index with so many more bytes, of which
// so many are free. A small queue never does, because what it leaves could not hold another queue.
func (f *Family) CrowdsOut(path string, added, free int64) bool {
	const factor = dedup.ShareFactor
	free -= added
	if (f.IndexBytes()+added)/factor <= free { // the usual case, which needs no look-up
		return false
	}
	return (f.IndexBytesOf(path)+added)/factor > max(free, bounds.QueueOverhead)
}

// IndexBytesOf returns a queue's part of IndexBytes.
func (f *Family) IndexBytesOf(path string) int64 {
	own := f.Idempotency.BytesOf(path) + f.Flows.IndexBytesOf(path)
	if q := f.Jobs.Queue(path); q != nil {
		own += q.Stats().IndexBytes
	}
	return own
}
