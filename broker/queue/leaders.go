package queue

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
)

// leaders are the first jobs of the flows that continue while a limit's spare is used up. A family has one
// order for all its limits, or two flows could each wait at the limit that the other one leads at. It is in memory only.
type leaders struct {
	largest *backlog.Job // until it leaves its queue, or a flow asks that holds more
	most    int64        // the most bytes that it has held
	blocker *backlog.Job // it keeps the largest one waiting in a group, and so counts as part of it
	second  *backlog.Job // until it leaves its queue, or has no job that can run
}

func (x *leaders) has(root *backlog.Job) bool {
	return root == x.largest || root == x.blocker || root == x.second
}

// heldBytes returns the size of a flow, by which flows are compared.
func (f *family) heldBytes(root *backlog.Job) int64 { return f.Flows.HeldBy(root).In(admission.Stored) }

// rankOf returns the rank that a flow has or would get. With taken, another flow is about to get any free one.
func (f *family) rankOf(root *backlog.Job, taken bool) admission.Rank {
	switch x := &f.leaders; {
	case root == x.largest, root == x.blocker:
		return admission.Largest
	case !taken && (x.largest == nil || f.heldBytes(root) > max(x.most, f.heldBytes(x.largest))):
		return admission.Largest
	case root == x.second, !taken && x.second == nil:
		return admission.Second
	}
	return admission.Other
}

// rankAt returns a flow's rank at one limit. Where all families share it, only one of them has the largest flow, unless
// nothing is beyond the spare.
func (f *family) rankAt(g *gauge, rank admission.Rank) admission.Rank {
	if g.shared && !g.Common(0) && !f.MayLead() {
		return min(rank, admission.Second)
	}
	return rank
}

// promote gives a flow the rank with which it was admitted. Its jobs stop waiting for room, because it could not end
// without them.
func (f *family) promote(v *verdict) {
	if v.rank == admission.Other {
		return
	}
	x := &f.leaders
	if !x.has(v.root) {
		f.retryMembers(v.root)
	}
	switch {
	case v.rank == admission.Second:
		x.second = v.root
	case v.root != x.blocker:
		x.largest, x.most = v.root, max(x.most, f.heldBytes(v.root))
	}
	if v.shared {
		f.Lead()
	}
}

// restoreLeader follows a start. If the disk's last spare is in use, it goes to the flow that holds most, because that
// one has been using it. Any flow that asked first would take what this one needs to end.
func (d *Domain) restoreLeader() {
	var leader *family
	var largest *backlog.Job
	var most int64
	for _, f := range d.families() {
		f.Do(func() {
			f.Flows.SeekLargest()
			if root, bytes := f.Flows.Largest(); bytes > most && root.State() != backlog.Dead {
				leader, largest, most = f, root, bytes
			}
		})
	}
	if leader == nil {
		return
	}
	leader.Do(func() {
		if !leader.diskGauge(leader.Store.FlowRoom()).Common(0) {
			leader.promote(&verdict{root: largest, rank: admission.Largest, shared: true})
		}
	})
}

// forgetEndedLeaders frees the ranks of flows that have left their queues.
func (f *family) forgetEndedLeaders() {
	x := &f.leaders
	if x.largest != nil && x.largest.Erased() {
		x.largest, x.most, x.blocker = nil, 0, nil
		f.StopLeading()
	}
	if x.second != nil && (x.second.Erased() || x.second == x.largest) {
		x.second = nil
	}
}

// reviewLeaders follows what the leading flows wait for. It walks all their jobs.
func (f *family) reviewLeaders() {
	x := &f.leaders
	if x.second != nil && !f.anyMember(x.second, canRun) {
		x.second = nil
	}
	if x.largest == nil {
		return
	}
	if blocker := f.findBlocker(); blocker != x.blocker {
		x.blocker = blocker
		f.retryMembers(blocker)
	}
}

func canRun(j *backlog.Job) bool {
	return j.State() == backlog.Ready && j.Queue.Open() || j.State().Held() || j.State() == backlog.Settling
}

// findBlocker returns a flow that keeps the largest one waiting in a group, directly or through others, or nil. The
// present one stays while it can run, so that they continue one at a time.
func (f *family) findBlocker() *backlog.Job {
	x := &f.leaders
	flows := map[*backlog.Job]bool{x.largest: true}
	for todo := []*backlog.Job{x.largest}; len(todo) > 0; todo = todo[1:] {
		f.eachMember(todo[0], func(member *backlog.Job) {
			if head := member.GroupHead(); head != nil && !flows[f.Flows.Root(head)] {
				flows[f.Flows.Root(head)] = true
				todo = append(todo, f.Flows.Root(head))
			}
		})
	}
	delete(flows, x.largest)
	if flows[x.blocker] && f.anyMember(x.blocker, canRun) {
		return x.blocker
	}
	for _, root := range slices.SortedFunc(maps.Keys(flows), func(a, b *backlog.Job) int { return cmp.Compare(a.ID, b.ID) }) {
		if f.anyMember(root, (*backlog.Job).WaitsForRoom) {
			return root
		}
	}
	return nil
}

// eachMember yields a job and its unfinished descendants. root may be nil.
func (f *family) eachMember(root *backlog.Job, yield func(*backlog.Job)) {
	if root != nil {
		yield(root)
		f.Flows.Node(root.ID).Descendants(yield)
	}
}

func (f *family) anyMember(root *backlog.Job, matches func(*backlog.Job) bool) (found bool) {
	f.eachMember(root, func(member *backlog.Job) { found = found || matches(member) })
	return found
}

func (f *family) retryMembers(root *backlog.Job) {
	f.eachMember(root, func(member *backlog.Job) {
		if member.WaitsForRoom() {
			f.Jobs.Retry(member)
		}
	})
}
