package queue

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// finishing has the few flows of a family that continue when started flows have used up their excess. Each
// keeps its slot until it ends, and so frees what it holds. They are in memory only.
type finishing struct {
	roots []*backlog.Job // in the order of their admission

	// base is the least that started flows have held since the excess was used up. The finishing ones may add to that,
	// and not to the excess, because a start may have loaded any amount.
	base    [media]int64
	hasBase [media]bool
}

// note forgets the base where a request has found the excess not used up.
func (x *finishing) note(v *roomVerdict) {
	for m, within := range v.within {
		x.hasBase[m] = x.hasBase[m] && !within
	}
}

// flowEnded reports whether a root needs no slot. A dead letter may stay for ever.
func flowEnded(root *backlog.Job) bool { return root.Erased() || root.State() == backlog.Dead }

// rootOf returns the job's highest ancestor that still runs or waits, or else the job itself.
func (f *family) rootOf(j *backlog.Job) *backlog.Job {
	for {
		step, isChild := j.Extras().Parent.Step()
		if !isChild {
			return j
		}
		parent := f.Flows.Node(step.ID)
		if parent == nil || parent.Job == nil || flowEnded(parent.Job) {
			return j
		}
		j = parent.Job
	}
}

// finishingRank returns the position of the job's flow among the finishing ones, or the one that it would get.
func (f *family) finishingRank(j *backlog.Job) (rank int, admitted bool) {
	x := &f.finishing
	x.roots = slices.DeleteFunc(x.roots, flowEnded)
	if rank = slices.Index(x.roots, f.rootOf(j)); rank >= 0 {
		return rank, true
	}
	return len(x.roots), false
}

// finishingBytes returns what the finishing flows may add. In memory, those of all families together stay within an
// eighth of the budget.
func (f *family) finishingBytes(m medium) int64 {
	const budgetShare = 8
	if total := f.Budget.Limit(); total > 0 && m == inMemory {
		return min(f.Limits.QueueFinishingBytesMax, total/budgetShare/f.families())
	}
	return f.Limits.QueueFinishingBytesMax
}

// mayFinish reports whether the job's flow is or can become a finishing one, and has room as such. ahead requests like
// this one precede it.
func (f *family) mayFinish(j *backlog.Job, v *roomVerdict, n *backlog.Need, ahead int64) bool {
	rank, admitted := f.finishingRank(j)
	if !admitted {
		rank += int(ahead)
	}
	if !admitted && rank >= bounds.QueueFinishingFlowsMax || rank > 0 && v.firstOnly {
		return false
	}
	x, held := &f.finishing, f.heldByFlows()
	for m, added := range [media]int64{n.Index, n.Bytes} {
		room := f.finishingBytes(medium(m))
		if rank > 0 { // the other half is for the first alone, or they could all stop halfway
			room /= 2
		}
		if x.hasBase[m] {
			room -= max(held[m]-x.base[m], 0)
		}
		if v.beyond[m] && added*(ahead+1) > room {
			return false
		}
	}
	return true
}

// takeFinishingSlot follows mayFinish.
func (f *family) takeFinishingSlot(j *backlog.Job, v *roomVerdict) {
	x := &f.finishing
	for m, held := range f.heldByFlows() {
		if v.beyond[m] && (!x.hasBase[m] || held < x.base[m]) {
			x.base[m], x.hasBase[m] = held, true
		}
	}
	if rank, admitted := f.finishingRank(j); !admitted {
		f.admitFinishing(f.rootOf(j), rank)
	}
}

// admitFinishing makes a flow a finishing one. Its jobs stop waiting for room, because it could not end without them.
func (f *family) admitFinishing(root *backlog.Job, rank int) {
	f.finishing.roots = slices.Insert(f.finishing.roots, rank, root)
	f.eachMember(root, func(member *backlog.Job) {
		if member.WaitsForRoom() {
			f.Jobs.Retry(member)
		}
	})
}

// eachMember yields a job and its unfinished descendants.
func (f *family) eachMember(root *backlog.Job, yield func(*backlog.Job)) {
	yield(root)
	f.Flows.Node(root.ID).Descendants(yield)
}

// admitGroupHeads admits the flows that wait for room while they block a finishing flow in a group, even if all slots
// are taken. Neither could end otherwise. Each goes ahead of the flow that it blocks, and they share the same bytes.
func (f *family) admitGroupHeads() {
	for _, root := range slices.Clone(f.finishing.roots) {
		heads := map[uint64]*backlog.Job{}
		f.eachMember(root, func(member *backlog.Job) {
			if head := member.GroupHead(); head != nil {
				heads[head.ID] = head
			}
		})
		for _, id := range slices.Sorted(maps.Keys(heads)) {
			head, waits := heads[id], false
			f.eachMember(head, func(member *backlog.Job) { waits = waits || member.WaitsForRoom() })
			rank, finishes := f.finishingRank(root)
			if _, admitted := f.finishingRank(head); waits && finishes && !admitted {
				f.admitFinishing(f.rootOf(head), rank)
			}
		}
	}
}
