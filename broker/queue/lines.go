package queue

import (
	"container/list"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
)

// The jobs of a group, and those of a unique key, form a line: the reserved ones first, then the
// others by id. Only a job that is at the front of both its lines can be ready; the others are
// blocked. All this follows from the rows, so it is never stored, and moveWith keeps it true
// in both directions.

// line has the jobs of one group or unique key that are due.
type line struct {
	name            string
	holders, others messages // a holder is reserved or a stub

	owners []*message // of a key: the jobs that have taken it, whether or not they are due

	blocked int           // of a group
	since   clock.Instant // when it last lost its first job, or began to block
	held    *list.Element // in lineTable.held while it blocks a job
}

// lineTable has the lines of a queue.
type lineTable struct {
	groups, keys map[string]*line
	held         list.List               // of the groups with a blocked job, by since
	upcoming     *btree.BTreeG[*message] // the jobs of groups that are not due yet, by dueBefore
}

// table returns the lines of the queue, which exist from its first job with a group or a unique
// key.
func (q *queue) table() *lineTable {
	if q.lines == nil {
		q.lines = &lineTable{
			groups: map[string]*line{}, keys: map[string]*line{},
			upcoming: btree.NewBTreeGOptions(dueBefore, btree.Options{NoLocks: true}),
		}
	}
	return q.lines
}

// lineOf returns a line, which it creates if needed, or nil for the empty name.
func lineOf(lines map[string]*line, name string) *line {
	l := lines[name]
	if l == nil && name != "" {
		l = &line{name: name}
		lines[name] = l
	}
	return l
}

// dropIfEmpty undoes lineOf.
func dropIfEmpty(lines map[string]*line, l *line) {
	if l != nil && l.holders.Len()+l.others.Len()+len(l.owners) == 0 {
		delete(lines, l.name)
	}
}

// head returns the first job of a line that is not empty.
func (l *line) head() *message {
	if _, m, found := l.holders.Min(); found {
		return m
	}
	_, m, _ := l.others.Min()
	return m
}

// place puts a message where a new state needs it, and reports whether it has left the line as its
// first.
func (l *line) place(m *message, to state, d *details) (headLeft bool) {
	if l == nil {
		return false
	}
	_, held := l.holders.Delete(m.id)
	_, waited := l.others.Delete(m.id)
	switch {
	case to == reserved, to == stub:
		l.holders.Load(m.id, m)
	case to == dead, to == gone:
		next, _, found := l.others.Min()
		return waited && (!found || next > m.id)
	case to == storing && d.delayMs > 0, to == delayed && d.position == 0: // it is not due yet
	case (to == settling || to == completing) && !held && !waited: // it ends without ever holding up another
	default:
		l.others.Load(m.id, m)
	}
	return false
}

// admits reports whether a job of the line that is not reserved is at its front.
func (l *line) admits(m *message, width int) bool {
	if l == nil {
		return true
	}
	room := width - l.holders.Len()
	if room <= 0 {
		return false
	}
	last, _, found := l.others.GetAt(room - 1)
	return !found || m.id <= last
}

// groupWidth returns how many jobs of a group may run at once.
func (q *queue) groupWidth() int { return max(int(q.policy().GroupConcurrency), 1) }

// atFront reports whether no line of a waiting job blocks it. After a failover every line does.
func (q *queue) atFront(m *message) bool {
	x := m.more()
	return !q.withholds() && q.lines.groups[x.group].admits(m, q.groupWidth()) && q.lines.keys[x.unique].admits(m, 1)
}

// lineUp puts a job that is being stored into its lines. It has the highest id, so it displaces no
// other.
func (q *queue) lineUp(m *message) {
	t, x := q.table(), m.more()
	q.takeKey(m)
	lineOf(t.keys, x.unique).place(m, storing, m.details)
	if m.delayMs == 0 {
		lineOf(t.groups, x.group).place(m, storing, m.details)
	}
}

// moveInLines is moveWith for a job with a group or a unique key. One that is to be ready may
// become blocked instead.
func (f *family) moveInLines(m *message, to state, d *details) {
	q, x := m.queue, m.more()
	t := q.table()
	group, key := lineOf(t.groups, x.group), lineOf(t.keys, x.unique)
	if group.place(m, to, d) && group.held != nil {
		group.since = f.Clock.Now()
		t.held.MoveToBack(group.held)
	}
	key.place(m, to, d)
	t.trackUpcoming(m, to, d)
	if to == ready && !q.atFront(m) {
		to = blocked
	}
	f.changeInLine(m, to, d)
	if to == dead || to >= completing {
		key.release(m)
	}
	f.refreshFront(group, q.groupWidth())
	f.refreshFront(key, 1)
	dropIfEmpty(t.groups, group)
	dropIfEmpty(t.keys, key)
}

// changeInLine is changeState, and also counts the blocked jobs of the message's group.
func (f *family) changeInLine(m *message, to state, d *details) {
	t, was := m.queue.lines, m.state
	f.changeState(m, to, d)
	group := t.groups[m.more().group]
	switch {
	case group == nil || (was == blocked) == (to == blocked):
	case to == blocked:
		group.blocked++
		if group.blocked == 1 {
			group.since, group.held = f.Clock.Now(), t.held.PushBack(group)
		}
	default:
		group.blocked--
		if group.blocked == 0 {
			t.held.Remove(group.held)
			group.held = nil
		}
	}
}

// refreshFront follows one change of a line. That can only affect the last job of its front and the
// one behind.
func (f *family) refreshFront(l *line, width int) {
	if l == nil {
		return
	}
	room := width - l.holders.Len()
	for at := max(room-1, 0); at <= room; at++ {
		if _, m, found := l.others.GetAt(at); found {
			f.refresh(m)
		}
	}
}

// refresh blocks or unblocks a job as its lines now say. An unblocked one goes last, so that groups
// take turns.
func (f *family) refresh(m *message) {
	switch {
	case m.state == ready && !m.queue.atFront(m):
		f.changeInLine(m, blocked, m.details)
	case m.state == blocked && m.queue.atFront(m):
		d := *m.details
		f.turns++
		d.position = f.domain.highestID()
		d.setTurn(f.turns)
		f.changeInLine(m, ready, &d)
		f.arouse(m.queue)
	}
}

// heldGroups yields the groups with a blocked job, first the one that has waited longest for its
// first job.
func (q *queue) heldGroups(yield func(*line) bool) {
	if q.lines == nil {
		return
	}
	for e := q.lines.held.Front(); e != nil; e = e.Next() {
		if !yield(e.Value.(*line)) {
			return
		}
	}
}

func (q *queue) groupCount() uint64 {
	if q.lines == nil {
		return 0
	}
	return uint64(len(q.lines.groups))
}
