package backlog

import (
	"cmp"
	"container/list"
	"math"
	"slices"
	"time"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// chain has the due jobs of one group, or of one unique key: the reserved ones first, then the others
// by id. Only a job that is at the front of both its chains can be ready; the others are blocked
// . All this follows from the rows, so it is never stored, and move keeps it true in both
// directions.
type chain struct {
	name            string
	running, others Jobs // a running job is reserved or a stub

	owners []*Job // of a unique key: the jobs that have taken it, whether or not they are due

	blocked int           // of a group
	since   clock.Instant // when it last lost its first job, or began to block
	held    *list.Element // in chains.held while it blocks a job
}

// chains are those of a queue.
type chains struct {
	groups, unique map[string]*chain
	held           list.List           // of the groups with a blocked job, by since
	upcoming       *btree.BTreeG[*Job] // the jobs of groups that are not due yet, by dueBefore
}

// ownChains returns the queue's chains, which exist from its first job with a group or a unique key.
func (q *Queue) ownChains() *chains {
	if q.chains == nil {
		q.chains = &chains{
			groups: map[string]*chain{}, unique: map[string]*chain{},
			upcoming: btree.NewBTreeGOptions(dueBefore, btree.Options{NoLocks: true}),
		}
	}
	return q.chains
}

// chainOf returns a chain, which it creates if needed, or nil for the empty name.
func chainOf(byName map[string]*chain, name string) *chain {
	c := byName[name]
	if c == nil && name != "" {
		c = &chain{name: name}
		byName[name] = c
	}
	return c
}

// dropIfEmpty undoes chainOf.
func dropIfEmpty(byName map[string]*chain, c *chain) {
	if c != nil && c.running.Len()+c.others.Len()+len(c.owners) == 0 {
		delete(byName, c.name)
	}
}

// place puts a job where a new state needs it, and reports whether it has left the chain as its first.
func (c *chain) place(j *Job, to State, d *rows.Details) (headLeft bool) {
	if c == nil {
		return false
	}
	_, ran := c.running.Delete(j.ID)
	_, waited := c.others.Delete(j.ID)
	switch {
	case to.Held():
		c.running.Load(j.ID, j)
	case to == Dead, to == Gone:
		next, _, found := c.others.Min()
		return waited && (!found || next > j.ID)
	case to == Storing && d.DelayMs > 0, to == Delayed && d.Position == 0: // it is not due yet
	case (to == Settling || to == Completing) && !ran && !waited: // it ends without ever holding up another
	default:
		c.others.Load(j.ID, j)
	}
	return false
}

// admits reports whether a job of the chain that is not reserved is at its front.
func (c *chain) admits(j *Job, width int) bool {
	if c == nil {
		return true
	}
	room := width - c.running.Len()
	if room <= 0 {
		return false
	}
	last, _, found := c.others.GetAt(room - 1)
	return !found || j.ID <= last
}

// groupWidth returns how many jobs of a group may run at once.
func (q *Queue) groupWidth() int { return max(int(q.Policy().GroupConcurrency), 1) }

// atFront reports whether no chain of a waiting job blocks it. After a failover every chain does.
func (q *Queue) atFront(j *Job) bool {
	t, x := q.chains, j.Extras()
	return !q.withholds() && t.groups[x.Group].admits(j, q.groupWidth()) && t.unique[x.Unique].admits(j, 1)
}

// moveInChains is move for a job with a group or a unique key. One that is to be ready may become
// blocked instead.
func (b *Backlog) moveInChains(j *Job, to State, d *rows.Details) {
	q, x := j.Queue, j.Extras()
	t := q.ownChains()
	group, unique := chainOf(t.groups, x.Group), chainOf(t.unique, x.Unique)
	if group.place(j, to, d) && group.held != nil {
		group.since = b.Env.Clock.Now()
		t.held.MoveToBack(group.held)
	}
	unique.place(j, to, d)
	switch {
	case group == nil:
	case to == Delayed && d.Position == 0:
		t.upcoming.Set(j)
	case j.state == Delayed:
		t.upcoming.Delete(j)
	}
	if to == Ready && !q.atFront(j) {
		to = Blocked
	}
	b.changeInChain(j, to, d)
	if to == Dead || to.Removed() {
		j.ReleaseUniqueKey()
	}
	b.refreshFront(group, q.groupWidth())
	b.refreshFront(unique, 1)
	dropIfEmpty(t.groups, group)
	dropIfEmpty(t.unique, unique)
}

// changeInChain is changeState, and also counts the blocked jobs of the job's group.
func (b *Backlog) changeInChain(j *Job, to State, d *rows.Details) {
	t, was := j.Queue.chains, j.state
	b.changeState(j, to, d)
	group := t.groups[j.Extras().Group]
	switch {
	case group == nil || (was == Blocked) == (to == Blocked):
	case to == Blocked:
		group.blocked++
		if group.blocked == 1 {
			group.since, group.held = b.Env.Clock.Now(), t.held.PushBack(group)
		}
	default:
		group.blocked--
		if group.blocked == 0 {
			t.held.Remove(group.held)
			group.held = nil
		}
	}
}

// refreshFront follows one change of a chain. That can only affect the last job of its front and the
// one behind.
func (b *Backlog) refreshFront(c *chain, width int) {
	if c == nil {
		return
	}
	room := width - c.running.Len()
	for at := max(room-1, 0); at <= room; at++ {
		if _, j, found := c.others.GetAt(at); found {
			b.refresh(j)
		}
	}
}

// refresh blocks or unblocks a job as its chains now say. An unblocked one goes last, so that groups
// take turns.
func (b *Backlog) refresh(j *Job) {
	switch {
	case j.state == Ready && !j.Queue.atFront(j):
		b.changeInChain(j, Blocked, j.Details)
	case j.state == Blocked && j.Queue.atFront(j):
		b.turns++
		b.changeInChain(j, Ready, b.last(j.Details))
		j.Queue.markReadied()
	}
}

// head returns the first job of a chain that has one.
func (c *chain) head() *Job {
	_, head, found := c.running.Min()
	if !found {
		_, head, _ = c.others.Min()
	}
	return head
}

// HeldGroup is a group with a blocked job.
type HeldGroup struct {
	Name string
	Head *Job          // its first job
	Jobs int           // that are due
	For  time.Duration // since it last lost its first job, or began to block
}

// HeldGroups yields such groups, first the one that has waited longest for its first job.
func (q *Queue) HeldGroups(yield func(HeldGroup) bool) {
	if q.chains == nil {
		return
	}
	for e := q.chains.held.Front(); e != nil; e = e.Next() {
		c := e.Value.(*chain)
		if !yield(HeldGroup{c.name, c.head(), c.running.Len() + c.others.Len(), q.backlog.Env.Clock.Now().Sub(c.since)}) {
			return
		}
	}
}

// HasChains reports whether a job of the queue has had a group or a unique key.
func (q *Queue) HasChains() bool { return q.chains != nil }

// Groups returns how many groups have a due job.
func (q *Queue) Groups() uint64 {
	if q.chains == nil {
		return 0
	}
	return uint64(len(q.chains.groups))
}

// Owners returns the jobs that have taken a unique key, the newest last. They are at most two: one
// that is reserved or was, and its successor. A job releases the key when its end is submitted, but
// stays in the key's chain until that is durable.
func (q *Queue) Owners(uniqueKey string) []*Job {
	if q == nil || q.chains == nil || q.chains.unique[uniqueKey] == nil {
		return nil
	}
	return q.chains.unique[uniqueKey].owners
}

// takeUniqueKey makes a job an owner of its unique key, if it has one.
func (q *Queue) takeUniqueKey(j *Job) {
	if name := j.Extras().Unique; name != "" {
		c := chainOf(q.ownChains().unique, name)
		c.owners = append(c.owners, j)
		slices.SortFunc(c.owners, func(a, b *Job) int { return cmp.Compare(a.ID, b.ID) })
		for _, older := range c.owners[:len(c.owners)-1] {
			q.backlog.replaced.Set(older.ID, older)
		}
	}
}

// ReleaseUniqueKey frees the unique key of a job whose end is submitted, if it has one.
func (j *Job) ReleaseUniqueKey() {
	if name := j.Extras().Unique; name != "" {
		c := j.Queue.chains.unique[name]
		c.owners = slices.DeleteFunc(c.owners, func(owner *Job) bool { return owner == j })
		j.Queue.backlog.replaced.Delete(j.ID)
	}
}

// dueTolerance is how far ahead of its own timer a job may be made due by overdueBefore. A larger
// difference comes from a step of the wall clock.
const dueTolerance = 50 * time.Millisecond

func dueBefore(a, b *Job) bool {
	return cmp.Or(cmp.Compare(a.Extras().Group, b.Extras().Group), cmp.Compare(a.DueMs, b.DueMs),
		cmp.Compare(a.ID, b.ID)) < 0
}

// overdueBefore returns a job of the same group that is due no later but still delayed, or nil.
// Timers of the same time fire in any order, and deadlines that come from the wall clock differ a
// little. So a job lets that one go first, or it would overtake it.
func (b *Backlog) overdueBefore(j *Job) (earlier *Job) {
	if j.Extras().Group == "" || j.Queue.chains.upcoming.Len() == 0 {
		return nil
	}
	j.Queue.chains.upcoming.Ascend(&Job{Details: j.Details, DueMs: math.MinInt64}, func(first *Job) bool {
		if dueBefore(first, j) && first.At <= b.Env.Clock.Now().Add(dueTolerance) {
			earlier = first
		}
		return false
	})
	return earlier
}
