package backlog

import (
	"cmp"
	"container/list"
	"slices"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// chain has the due jobs of one group, or of one unique key: the reserved ones first, then the others
// by compareInChain. Only a job that is at the front of both its chains can be ready; the others are
// blocked. All this follows from the rows, so it is never stored, and move keeps it true in both
// directions.
type chain struct {
	waitingCount             // its name, and the waiting jobs of a group
	running, others sequence // a running job is reserved or a stub

	owners []*Job // of a unique key: the jobs that have taken it, whether or not they are due

	blocked int           // of a group
	since   clock.Instant // when it last lost its first job, or began to block
	held    *list.Element // in chains.held while it blocks a job, or that job is being replaced
	cause   Cause         // of that list

	undelayedMs int64   // the latest JoinMs of a job without a delay
	startedMs   int64   // of a group: the latest DueMs of a job that was delivered in this broker lifetime
	urgency     urgency // of a group
}

// chains are those of a queue.
type chains struct {
	groups, unique map[string]*chain
	held           [Causes]list.List   // of the groups with a blocked job, by since
	upcoming       *btree.BTreeG[*Job] // the jobs of groups that are not due yet, by dueBefore
	aside          *btree.BTreeG[*Job] // the suspended jobs that are not in their groups yet, likewise

	waiting waitingCounts

	deepest uint8 // the greatest depth that a job has had
	passing bool  // a job has had rows.Extras.PassesFrom

	deadInGroups, deadWithKeys *btree.BTreeG[deadLetter] // nil until the first dead letter
}

// ownChains returns the queue's chains, which exist from its first job with a group or a unique key.
func (q *Queue) ownChains() *chains {
	if q.chains == nil {
		q.chains = &chains{
			groups: map[string]*chain{}, unique: map[string]*chain{},
			upcoming: btree.NewBTreeGOptions(dueBefore, btree.Options{NoLocks: true}),
			waiting:  waitingCounts{apart: map[string]*waitingCount{}},
			aside:    btree.NewBTreeGOptions(dueBefore, btree.Options{NoLocks: true}),
		}
	}
	return q.chains
}

// chainOf returns a chain, which it creates if needed, or nil for the empty name.
func chainOf(byName map[string]*chain, name string) *chain {
	c := byName[name]
	if c == nil && name != "" {
		c = &chain{waitingCount: waitingCount{name: name}}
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
	ran := c.running.remove(j)
	waited := c.others.remove(j)
	if d.DelayMs == 0 && !j.erased && to != Dead && !d.Extras().Aside {
		c.undelayedMs = max(c.undelayedMs, j.JoinMs())
	}
	switch {
	case to.Held():
		c.running.add(j)
	case to == Dead, to == Gone:
		next, behindRunning := c.others.At(0), c.running.Len() > 0 && j.token == 0
		return waited && !behindRunning && (next == nil || aheadInChain(j, next))
	case (to == Storing && d.DelayMs > 0 || to == Delayed) && j.joinsLater(d): // it is not due yet
	case d.Extras().Aside: // see WaitAfter
	case (to == Settling || to == Completing) && !ran && !waited: // it ends without ever holding up another
	default:
		c.others.add(j)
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
	last := c.others.At(room - 1)
	return last == nil || !aheadInChain(last, j)
}

// groupWidth returns how many jobs of a group may run at once.
func (q *Queue) groupWidth() int { return max(int(q.Policy().GroupConcurrency), 1) }

// atFront reports whether no chain of a waiting job blocks it. After a failover every chain does.
func (q *Queue) atFront(j *Job) bool {
	t, x := q.chains, j.Extras()
	group := t.groups[x.Group]
	return !q.withholds() && group.admits(j, q.groupWidth()) && t.unique[x.Unique].admits(j, 1) && !q.stops(group, j)
}

// moveInChains is move for a job with a group or a unique key. One that is to be ready may become
// blocked instead.
func (b *Backlog) moveInChains(j *Job, to State, d *rows.Details) {
	q, x := j.Queue, j.Extras()
	t := q.ownChains()
	t.noteFlow(j)
	if j.state == Settling && to != Settling {
		d = b.corrections.endDying(j, to, d)
	}
	group, unique := chainOf(t.groups, x.Group), chainOf(t.unique, x.Unique)
	if group.place(j, to, d) && group.held != nil && b.vacating == nil { // a replacement is no progress
		group.since = b.Env.Clock.Now()
		t.held[group.cause].MoveToBack(group.held)
	}
	unique.place(j, to, d)
	switch {
	case group == nil:
	case to == Delayed && j.joinsLater(d) && !d.Expired(b.Env.Clock.Now()):
		t.upcoming.Set(j)
	case j.state == Delayed:
		t.upcoming.Delete(j)
	}
	if to == Suspended && d.Extras().Aside {
		t.aside.Set(j)
	} else if x.Aside {
		t.aside.Delete(j)
	}
	holdChanged := t.trackDead(j, to, d) && q.Policy().HoldOnDead
	if to == Ready && !q.atFront(j) {
		to = Blocked
	}
	b.changeInChain(j, to, d)
	if to == Dead || to.Removed() {
		j.ReleaseUniqueKey()
	}
	b.refreshFront(group, q.groupWidth())
	b.refreshFront(unique, 1)
	if holdChanged || q.paces() {
		q.refreshGroup(group)
	}
	t.waiting.rehome(group)
	dropIfEmpty(t.groups, group)
	dropIfEmpty(t.unique, unique)
}

// changeInChain is changeState, and also tracks the ready and blocked jobs of the job's group.
func (b *Backlog) changeInChain(j *Job, to State, d *rows.Details) {
	t, was, priority := j.Queue.chains, j.state, j.Priority
	b.changeState(j, to, withLift(d, 0))
	j.Queue.countWaiting(j, was, to)
	group := t.groups[j.Extras().Group]
	if group == nil {
		return
	}
	group.urgency.track(j, was, priority)
	if was == Blocked {
		group.blocked--
	}
	if to == Blocked {
		group.blocked++
	}
	switch {
	case group.blocked > 0 && group.held == nil:
		j.Queue.list(group)
	case group.blocked == 0 && group.held != nil && to != Completing && !group.awaitsSend():
		j.Queue.unlist(group)
	default:
		j.Queue.relist(group)
	}
}

// awaitsSend reports whether the chain's last job is still being stored, or replaced in the same batch.
// If that batch replaces the only blocked job of a group, the group has been held all along.
func (c *chain) awaitsSend() bool {
	last := c.others.last()
	return last != nil && (last.state == Storing || last.state == Completing)
}

// refreshFront follows one change of a chain. That can only affect the last job of its front and the
// one behind.
func (b *Backlog) refreshFront(c *chain, width int) {
	if c == nil {
		return
	}
	room := width - c.running.Len()
	for at := max(room-1, 0); at <= room; at++ {
		if j := c.others.At(at); j != nil {
			b.refresh(j, true)
			if q := j.Queue; width == 1 && q.paces() { // its unique key decides which job of its group is next
				q.refreshGroup(q.chains.groups[j.Extras().Group])
			}
		}
	}
}

// refresh blocks or unblocks a job as its chains now say. An unblocked one keeps its position,
// unless it takes its turn after another job.
func (b *Backlog) refresh(j *Job, takesTurn bool) {
	switch {
	case j.state == Ready && !j.Queue.atFront(j):
		b.changeInChain(j, Blocked, j.Details)
	case j.state == Blocked && j.Queue.atFront(j):
		d := j.Details
		if takesTurn {
			d = b.inTurn(j)
		}
		b.changeInChain(j, Ready, d)
		j.Queue.markReadied()
	}
}

// head returns the first job of a chain that has one.
func (c *chain) head() *Job { return cmp.Or(c.running.At(0), c.others.At(0)) }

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
		q.backlog.corrections.addOwner(j, c.owners)
	}
}

// ReleaseUniqueKey frees the unique key of a job whose end is submitted, if it has one.
func (j *Job) ReleaseUniqueKey() {
	if name := j.Extras().Unique; name != "" {
		c := j.Queue.chains.unique[name]
		c.owners = slices.DeleteFunc(c.owners, func(owner *Job) bool { return owner == j })
		j.Queue.backlog.corrections.removeOwner(j)
	}
}
