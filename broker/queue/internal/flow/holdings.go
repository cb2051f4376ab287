package flow

import (
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file counts what each flow holds: its steps, values, results and children. Every node has the sum of
// itself and all nodes below it, so rows may be loaded in any order.

// parent returns the node whose step has sent the job, or nil.
func (n *Node) parent() *Node {
	for _, s := range n.namedBy {
		if s.Children {
			return s.Owner
		}
	}
	return nil
}

// hold adds an amount to the node and its ancestors. The limit on depth ends a cycle in corrupt rows.
func (n *Node) hold(a admission.Amount) {
	for depth := 0; n != nil && depth <= bounds.QueueFlowDepthMax; depth++ {
		n.held = n.held.Plus(a)
		n = n.parent()
	}
}

// setJob changes the node's job, which may be nil.
func (n *Node) setJob(j *backlog.Job) {
	n.hold(childAmount(j).Plus(childAmount(n.Job).Times(-1)))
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
func (x *Index) HeldBy(j *backlog.Job) admission.Amount {
	if n := x.nodes[j.ID]; n != nil {
		return n.held
	}
	return admission.Amount{}
}

// Held returns what all started flows hold, with their journals and bookings.
func (x *Index) Held() admission.Amount {
	totals := x.jobs.Totals()
	children := admission.Amount{Jobs: totals.Children.Jobs, Index: totals.Children.Index, Rows: totals.Children.Bytes}
	return x.values.Plus(admission.Amount{Index: x.bytes}).Plus(children).Plus(totals.Booked)
}

// Largest returns the first job of the flow that holds most, with its bytes, or nil. Each call compares a random
// sample of jobs with the earlier answer, so among very many flows the answer becomes exact only after repeated calls.
func (x *Index) Largest() (root *backlog.Job, bytes int64) {
	seen := 0
	for _, n := range x.nodes {
		if n.Job != nil {
			x.Nominate(x.Root(n.Job))
		}
		if seen++; seen == bounds.StorageSliceMax {
			break
		}
	}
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
