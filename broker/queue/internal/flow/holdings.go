package flow

import (
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file counts what each flow holds: its steps, values, results and children. A small flow is counted on
// request, so it needs no memory for that. A large one is counted once, and its sum then follows every change.

// countedMax is how many steps and jobs a node may have below it before its sum is kept.
const countedMax = 64

// count returns what a node and its descendants hold, and how many steps and jobs it has looked at.
func (x *Index) count(n *Node, depth int) (sum admission.Amount, items int) {
	if sum, kept := x.sums[n]; kept || depth > bounds.QueueFlowDepthMax { // only corrupt rows have a cycle
		return sum, 1
	}
	sum, items = childAmount(n.Job).Plus(valueAmount(n.ResultBytes())), 1+n.StepCount()
	if n.StepCount() > 0 {
		sum.Index += UnitCharge
	}
	for _, e := range n.packed.all() {
		sum = sum.Plus(valueAmount(e.valueBytes()))
		sum.Index += packedCharge(len(e.name()))
	}
	for _, s := range n.steps {
		sum = sum.Plus(valueAmount(int(s.ValueBytes)))
		sum.Index += s.indexCharge()
		for i := 0; s.Children && i < len(s.jobs); i++ {
			below, more := x.count(s.jobs[i], depth+1)
			sum, items = sum.Plus(below), items+more
		}
	}
	if items > countedMax {
		x.sums[n] = sum
	}
	return sum, items
}

// parent returns the node whose step has sent the job, or nil.
func (n *Node) parent() *Node {
	for _, s := range n.namedBy {
		if s.Children {
			return s.Owner
		}
	}
	return nil
}

// hold adds an amount to the kept sums of a node and its ancestors.
func (x *Index) hold(n *Node, a admission.Amount) {
	for depth := 0; len(x.sums) > 0 && n != nil && depth <= bounds.QueueFlowDepthMax; depth++ {
		if sum, kept := x.sums[n]; kept {
			x.sums[n] = sum.Plus(a)
		}
		n = n.parent()
	}
}

// holdChild adds what a child holds to its parent's flow, or with the sign -1 subtracts it.
func (x *Index) holdChild(parent, child *Node, sign int64) {
	if len(x.sums) > 0 {
		sum, _ := x.count(child, 0)
		x.hold(parent, sum.Times(sign))
	}
}

// setJob changes a node's job, which may be nil.
func (x *Index) setJob(n *Node, j *backlog.Job) {
	x.hold(n, childAmount(j).Plus(childAmount(n.Job).Times(-1)))
	n.Job = j
}

// childAmount returns what a job takes of its flow's room. The first job of a flow takes none, because it was a send.
func childAmount(j *backlog.Job) admission.Amount {
	if j == nil || j.Depth() == 0 {
		return admission.Amount{}
	}
	return admission.Amount{Jobs: 1, Index: backlog.IndexCharge(j.Details), Rows: j.Charge()}
}

// valueAmount returns what a value or a result of some size takes.
func valueAmount(size int) admission.Amount {
	a := admission.Amount{Rows: int64(rows.RowBytes(size))}
	if rows.IsLarge(size) {
		a.Files = int64(size)
	}
	return a
}

// Root returns the first job of a job's flow: its highest ancestor that has not left its queue, or else the job itself.
func (x *Index) Root(j *backlog.Job) *backlog.Job {
	n := x.nodes[j.ID]
	for depth := j.Depth(); n != nil && depth > 0; depth-- {
		if n = n.parent(); n == nil || n.Job == nil || n.Job.Erased() {
			break
		}
		j = n.Job
	}
	return j
}

// HeldBy returns what a job and its descendants hold, apart from their journals.
func (x *Index) HeldBy(j *backlog.Job) (sum admission.Amount) {
	if n := x.nodes[j.ID]; n != nil {
		sum, _ = x.count(n, 0)
	}
	return sum
}

// Held returns what all started flows hold, with their journals and bookings.
func (x *Index) Held() admission.Amount {
	totals := x.jobs.Totals()
	children := admission.Amount{Jobs: totals.Children.Jobs, Index: totals.Children.Index, Rows: totals.Children.Bytes}
	return x.values.Plus(admission.Amount{Index: x.bytes}).Plus(children).Plus(totals.Booked)
}

// SeekLargest nominates the flows of a random sample of jobs. Among very many flows, the answer of Largest becomes exact
// only after repeated calls.
func (x *Index) SeekLargest() {
	seen := 0
	for _, n := range x.nodes {
		if n.Job != nil {
			x.Nominate(x.Root(n.Job))
		}
		if seen++; seen == bounds.StorageSliceMax {
			break
		}
	}
}

// Largest returns the first job of the nominated flow that holds most, with its bytes, or nil.
func (x *Index) Largest() (root *backlog.Job, bytes int64) {
	if x.largest == nil || x.largest.Erased() {
		return nil, 0
	}
	return x.largest, x.HeldBy(x.largest).In(admission.Stored)
}

// Nominate makes a flow the answer of Largest if it holds more than the present one.
func (x *Index) Nominate(root *backlog.Job) {
	var most int64
	if x.largest != nil && !x.largest.Erased() {
		most = x.HeldBy(x.largest).In(admission.Stored)
	}
	if !root.Erased() && x.HeldBy(root).In(admission.Stored) > most {
		x.largest = root
	}
}
