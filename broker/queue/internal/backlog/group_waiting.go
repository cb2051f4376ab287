package backlog

import "container/heap"

// waitingCounts has the number of waiting jobs of each group that has one. It is kept without a
// limit too, so a new limit holds at once. A count is part of its group's chain, where it takes no further memory.
type waitingCounts struct {
	apart   map[string]*waitingCount // of the groups without a chain, whose jobs are not due yet
	largest countHeap
}

type waitingCount struct {
	name        string
	jobs, index int32 // index is in waitingCounts.largest, if there are jobs
}

// countHeap has the largest count first. Equal counts have no order, so a change by one seldom moves a group.
type countHeap []*waitingCount

func (h countHeap) Len() int           { return len(h) }
func (h countHeap) Less(a, b int) bool { return h[a].jobs > h[b].jobs }

func (h countHeap) Swap(a, b int) {
	h[a], h[b] = h[b], h[a]
	h[a].index, h[b].index = int32(a), int32(b)
}

func (h *countHeap) Push(c any) { *h = append(*h, c.(*waitingCount)) }

func (h *countHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return c
}

// CountsAsWaiting reports whether a job in this state counts for group_max_waiting.
func (s State) CountsAsWaiting() bool { return s.Waits() || s == Storing }

// countOf returns the count of a group, or nil.
func (t *chains) countOf(group string) *waitingCount {
	if c := t.waiting.apart[group]; c != nil {
		return c
	}
	if c := t.groups[group]; c != nil {
		return &c.waitingCount
	}
	return nil
}

// countWaiting follows a job from one state to another. A new job comes from Gone.
func (q *Queue) countWaiting(j *Job, was, to State) {
	group := j.Extras().Group
	if group == "" || was.CountsAsWaiting() == to.CountsAsWaiting() {
		return
	}
	t, c := &q.ownChains().waiting, q.chains.countOf(group)
	if c == nil {
		c = &waitingCount{name: group}
		t.apart[group] = c
	}
	switch {
	case c.jobs == 0:
		c.jobs, c.index = 1, int32(len(t.largest))
		heap.Push(&t.largest, c)
	case to.CountsAsWaiting():
		c.jobs++
		heap.Fix(&t.largest, int(c.index))
	case c.jobs > 1:
		c.jobs--
		heap.Fix(&t.largest, int(c.index))
	default:
		c.jobs = 0
		delete(t.apart, group)
		heap.Remove(&t.largest, int(c.index))
	}
}

// rehome moves a group's count into its chain, or out of one that is about to be dropped. c may be nil.
func (t *waitingCounts) rehome(c *chain) {
	if c == nil {
		return
	}
	switch apart, empty := t.apart[c.name], c.running.Len()+c.others.Len() == 0; {
	case empty && c.jobs > 0:
		apart = new(c.waitingCount)
		t.apart[c.name], t.largest[c.index] = apart, apart
	case !empty && apart != nil:
		c.jobs, c.index = apart.jobs, apart.index
		t.largest[c.index] = &c.waitingCount
		delete(t.apart, c.name)
	}
}

// GroupWaiting returns how many jobs of a group count for group_max_waiting. q may be nil.
func (q *Queue) GroupWaiting(group string) int64 {
	if q == nil || q.chains == nil {
		return 0
	}
	if c := q.chains.countOf(group); c != nil {
		return int64(c.jobs)
	}
	return 0
}

// LargestGroups yields the groups with their waiting jobs, the largest first. Its cost depends only on how
// many it yields. q may be nil.
func (q *Queue) LargestGroups(yield func(group string, waiting int64) bool) {
	if q == nil || q.chains == nil || len(q.chains.waiting.largest) == 0 {
		return
	}
	all := q.chains.waiting.largest
	next := candidates{countHeap{all[0]}}
	for next.Len() > 0 {
		c := heap.Pop(&next).(*waitingCount)
		if !yield(c.name, int64(c.jobs)) {
			return
		}
		for child := 2*int(c.index) + 1; child < min(2*int(c.index)+3, len(all)); child++ {
			heap.Push(&next, all[child])
		}
	}
}

// candidates is a second heap of some counts, which leaves their indexes alone.
type candidates struct{ countHeap }

func (h candidates) Swap(a, b int) { h.countHeap[a], h.countHeap[b] = h.countHeap[b], h.countHeap[a] }
