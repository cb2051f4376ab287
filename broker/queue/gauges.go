package queue

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file measures the limits of a family for package admission, and words their rejections.

// gauge is one limit as a request finds it.
type gauge struct {
	admission.Limit
	name   string
	unit   admission.Unit
	shared bool // by all families
}

// The names of the limits of a queue and of storage, and how many limits there are in all.
const (
	depthLimit = "queue_depth_max"
	bytesLimit = "queue_bytes_max"
	quotaLimit = "storage_quota"
	filesLimit = "attachment_family_bytes_max"
	diskLimit  = state.DiskLimit
	shareLimit = state.ShareLimit

	mostGauges = 8
)

// measureStorage brings the store's knowledge of the family's room up to date. It may ask the disk, so it precedes
// the lock.
func measureStorage(d *Domain, family uint32) { d.Store.For(family).Refusal(store.Adding) }

func (f *family) gauge(name string, u admission.Unit, size, used, held int64) gauge {
	spare, grace := admission.Spare(size, f.Limits.QueueFlowExcessBytesMax), int64(bounds.QueueFlowGraceBytes)
	if u == admission.Jobs {
		spare, grace = admission.Spare(size, 0), grace/bounds.QueueMessageOverhead
	}
	return gauge{Limit: admission.Limit{Size: size, Spare: spare, Grace: grace, Used: used, Held: held}, name: name, unit: u}
}

// grantFiles widens the grace of a limit that counts files by so many bytes of large values.
func (g *gauge) grantFiles(bytes int64) {
	if g.name == quotaLimit || g.name == filesLimit {
		g.Grace = bounds.QueueFlowGraceBytes + min(bytes, bounds.QueueFlowGraceFileBytes)
	}
}

// gauges appends the limits that a need uses, whose values are expected to have so many bytes.
func (f *family) gauges(all []gauge, n *backlog.Need, expected int64) []gauge {
	held, booked := f.Flows.Held(), f.Jobs.Totals().Booked
	if n.Index > 0 {
		all = append(all, f.gauge(state.FamilyIndexLimit, admission.Index, f.Limits.QueueIndexBytesMax, f.IndexBytes(), held.Index))
		if total := f.Budget.Limit(); total > 0 {
			all = append(all, f.budgetGauge(total, n.Index))
		}
	}
	if !n.Stores {
		return all
	}
	if n.Path != "" {
		all = f.queueGauges(all, n)
	}
	if expected > bounds.QueueResultBytesMax || n.Values == 0 && n.Jobs == 0 && held.Files > 0 {
		all = append(all, f.gauge(filesLimit, admission.Files, f.Limits.AttachmentFamilyBytesMax, f.Store.FileBytes()+booked.Files, held.Files))
	}
	return f.storageGauges(all, held.In(admission.Stored), booked.In(admission.Stored))
}

// storageGauges appends the quota, the disk, and the family's share of it.
func (f *family) storageGauges(all []gauge, held, booked int64) []gauge {
	room := f.Store.FlowRoom()
	if quota := f.Store.Quota(); quota > 0 {
		all = append(all, f.gauge(quotaLimit, admission.Stored, quota, quota-room.InQuota+booked, held))
	}
	all = append(all, f.diskGauge(room))
	if f.Store.Families() > 1 { // its spares are small, because they come from the shares of other families
		share := admission.Limit{Size: held + room.InShare - booked, Spare: max(room.Exclusive/2, 1), Used: held, Held: held}
		all = append(all, gauge{Limit: share, name: shareLimit, unit: admission.Stored})
	}
	return all
}

func (f *family) diskGauge(room store.FlowRoom) gauge {
	flows := f.Budget.Flows()
	disk := admission.Disk(flows.Stored, room.OnDisk-flows.Booked, room.Exclusive, f.Limits.QueueFlowExcessBytesMax)
	return gauge{Limit: disk, name: diskLimit, unit: admission.Stored, shared: true}
}

// budgetGauge measures queue_index_total_bytes_max. What fits into the family's own share is not beyond the limit,
// whatever the other families use.
func (f *family) budgetGauge(total, need int64) gauge {
	used := total - f.BudgetRoom()
	if used+need > total {
		used = max(used, f.Budget.Used())
	}
	g := f.gauge(state.TotalIndexLimit, admission.Index, total, used, f.Budget.Flows().Index)
	g.shared = true
	return g
}

func (f *family) queueGauges(all []gauge, n *backlog.Need) []gauge {
	var depth, bytes int64
	stats := &backlog.Stats{}
	if q := f.Jobs.Queue(n.Path); q != nil {
		depth, bytes, stats = q.Depth(), f.BytesOf(q), q.Stats()
	}
	if n.Jobs > 0 {
		all = append(all, f.gauge(depthLimit, admission.Jobs, f.Limits.QueueDepthMax, depth, stats.Children.Jobs))
	}
	held := f.Flows.ValueBytesOf(n.Path) + stats.Children.Bytes + stats.BookedRows
	return append(all, f.gauge(bytesLimit, admission.Rows, f.Limits.QueueBytesMax, bytes+stats.BookedRows, held))
}

// bookingOf returns what a flow that holds own books for some values, which are expected to have so many bytes. They
// come with another need.
func bookingOf(gauges []gauge, values int, expected int64, own, need admission.Amount) admission.Amount {
	var inRows int64
	for _, g := range gauges {
		switch g.unit {
		case admission.Rows:
			inRows = g.Booking(int64(values)*bounds.QueueResultBytesMax, own.Rows, need.Rows)
		case admission.Files, admission.Stored:
			expected = g.Booking(expected, own.In(g.unit), need.In(g.unit))
		}
	}
	inRows = min(inRows, expected)
	return admission.Amount{Rows: inRows, Files: expected - inRows}
}

// writeRefusal returns why the store takes no write for a need that stores, not even one that removes data.
func (f *family) writeRefusal(n *backlog.Need) string {
	if !n.Stores {
		return ""
	}
	return f.Store.Refusal(store.Removing)
}

// noRoom returns the rejection at a limit.
func (f *family) noRoom(limit, path string) *domain.Rejection {
	switch q := f.Jobs.Queue(path); {
	case limit == quotaLimit:
		return reject(wire.CodeQueueFull, f.Store.TextQuota())
	case limit == shareLimit:
		return reject(wire.CodeQueueFull, store.TextShare)
	case limit == diskLimit:
		return reject(wire.CodeQueueFull, "storage full: the space above storage_reserve_bytes is kept for flows that have started")
	case q == nil || limit == filesLimit || limit == state.FamilyIndexLimit || limit == state.TotalIndexLimit:
		return full(limit, "family", f.Jobs.Totals().Jobs[backlog.Dead])
	default:
		return full(limit, "queue", q.Count(backlog.Dead))
	}
}
