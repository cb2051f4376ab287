// Package flow is the index of one family's steps: which job has which, which jobs they name, and how
// those have ended. It follows from the stored rows, so a follower's mirror is the same type. Values
// and results are only in the store.
//
// A step changes when its row is submitted, so that requests in flight build on each other, but it
// wakes nobody before that row is durable. The end of a job counts only once it is durable. Each step
// counts its ended jobs, so an end takes constant time for each step that names the job, and a job
// outside any flow costs one look-up in a map that is usually empty.
//
// The index resumes jobs itself, which needs no write. Whatever needs one is a [Chore], which the
// leader takes and carries out. The family lock protects everything, except a step's Ref and a node's
// ID and Path, which never change.
package flow

import (
	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// Index has the jobs of a family that have a step, or that a step names.
type Index struct {
	family uint32
	jobs   *backlog.Backlog
	nodes  map[uint64]*Node
	queues map[string]*usage        // by path, of those with a node or a journal
	chores btree.Map[uint64, *Node] // that had a chore when they last changed

	journals map[uint64]*journal        // by job
	sums     map[*Node]admission.Amount // what large flows hold
	// unsyncedSignals has the values of signals until the store has them, because a restart may have to move them.
	unsyncedSignals map[*Step]rows.Value

	steps, outcomes, bytes int64
	values                 admission.Amount // of all steps and outcomes
	largest                *backlog.Job     // see Largest
	waits                  waitCounts
}

// New returns an index without steps for the jobs of a backlog.
func New(family uint32, jobs *backlog.Backlog) *Index {
	x := &Index{family: family, jobs: jobs, nodes: map[uint64]*Node{}, queues: map[string]*usage{}}
	x.sums, x.unsyncedSignals = map[*Node]admission.Amount{}, map[*Step]rows.Value{}
	x.journals, jobs.OnErase = map[uint64]*journal{}, x.eraseJournal
	jobs.OnSuspend = func(j *backlog.Job) {
		if n := x.nodes[j.ID]; n != nil {
			x.countWait(n)
		}
	}
	return x
}

// clock returns the backlog's clock, which a takeover replaces.
func (x *Index) clock() clock.Clock { return x.jobs.Env.Clock }

// Node returns the node of a job, or nil if it is in no flow.
func (x *Index) Node(id uint64) *Node { return x.nodes[id] }

// open returns the node of a job, which it creates if needed. The caller reviews it.
func (x *Index) open(path string, id uint64) *Node {
	if n := x.nodes[id]; n != nil {
		return n
	}
	n := &Node{ID: id, Job: x.find(path, id), queue: x.useQueue(path)}
	n.end = n.currentEnd()
	x.nodes[id] = n
	return n
}

// find returns a job, also one that is being stored, or nil. A stub is no job.
func (x *Index) find(path string, id uint64) *backlog.Job {
	if q := x.jobs.Queue(path); q != nil {
		if j, _ := q.Jobs().Get(id); j != nil && j.State() != backlog.Stub {
			return j
		}
	}
	return nil
}

// dropIfUnused undoes open.
func (x *Index) dropIfUnused(n *Node) {
	if n.StepCount()+len(n.namedBy) > 0 || n.hasOutcome || n.awaits() != "" || x.nodes[n.ID] != n {
		return
	}
	delete(x.nodes, n.ID)
	delete(x.sums, n)
	x.releaseQueue(n.queue)
}

// Observe follows a published change of a job: it has died, was revived or suspended, or its timer has
// fired. The caller then announces ready jobs.
func (x *Index) Observe(j *backlog.Job) {
	if n := x.nodes[j.ID]; n != nil && !j.Erased() {
		x.update(n)
	}
}

// Removed is Observe for a job whose removal is durable.
func (x *Index) Removed(j *backlog.Job) {
	if n := x.nodes[j.ID]; n != nil && n.Job == j {
		x.setJob(n, nil)
		x.update(n)
	}
}

// update passes a job's end, or the undoing of its death, to the steps that name it.
func (x *Index) update(n *Node) {
	if was, is := n.end, n.currentEnd(); was != is {
		n.end = is
		for _, s := range n.namedBy {
			s.count(was, -1)
			s.count(is, 1)
			if s.Awaited() || s.wins() {
				x.review(s.Owner)
			}
		}
	}
	x.review(n)
}
