package backlog

import (
	"cmp"
	"math"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file indexes the dead letters by group and by unique key, because they are in no chain.

// deadClass keeps apart the dead letters that a search must pass over, so that their number costs it nothing.
type deadClass uint8

// The classes in a group.
const (
	holding   deadClass = iota // with hold_on_dead, it holds the jobs behind it
	notYetDue                  // likewise, but new jobs may still join before it
	released                   // it is superseded by a job of its group, and holds nothing
)

// supersedesOlder is the class of a superseded dead letter with that mark under its unique key. Any other superseded
// one is not indexed there, and the rest have the class 0.
const supersedesOlder deadClass = 1

// deadLetter is an entry of chains.deadInGroups or chains.deadWithKeys.
type deadLetter struct {
	name    string
	class   deadClass
	depth   uint8  // 0 for a unique key
	joinMs  int64  // likewise
	placeID uint64 // likewise
	id      uint64
	job     *Job
}

// before orders dead letters by name and class, and then as compareInChain does.
func (a deadLetter) before(b deadLetter) bool {
	return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.class, b.class), cmp.Compare(b.depth, a.depth),
		cmp.Compare(a.joinMs, b.joinMs), cmp.Compare(a.placeID, b.placeID), cmp.Compare(a.id, b.id)) < 0
}

func newDeadIndex() *btree.BTreeG[deadLetter] {
	return btree.NewBTreeGOptions(deadLetter.before, btree.Options{NoLocks: true})
}

// holdClass returns the class in its group of a dead letter with these details.
func (j *Job) holdClass(d *rows.Details) deadClass {
	switch x := d.Extras(); {
	case x.Stored().Superseded && x.Stored().CompletedGroup == x.Group:
		return released
	case d.ChosenTime() && j.joinsLater(d):
		return notYetDue
	}
	return holding
}

// trackDead precedes the move of a job, and reports whether the hold on its group may have changed. A
// dropped one stays until that is durable, because a crash would bring it back after its successors.
func (t *chains) trackDead(j *Job, to State, d *rows.Details) (holdChanged bool) {
	leaves := t.deadInGroups != nil && to != Completing && (j.state == Dead || j.state == Completing)
	if to != Dead && !leaves {
		return false
	}
	if t.deadInGroups == nil {
		t.deadInGroups, t.deadWithKeys = newDeadIndex(), newDeadIndex()
	}
	group := j.Extras().Group
	before := t.firstDead(group)
	if leaves {
		t.changeDead(j, j.Details, (*btree.BTreeG[deadLetter]).Delete)
		j.Queue.backlog.corrections.removeDead(j)
	}
	if to == Dead {
		t.changeDead(j, d, (*btree.BTreeG[deadLetter]).Set)
		j.Queue.backlog.corrections.addDead(j, d)
	}
	return group != "" && (t.firstDead(group) != before || t.unevenHolds() || j.ChosenTime() || d.ChosenTime())
}

// changeDead sets or deletes the entries of a dead letter with these details.
func (t *chains) changeDead(j *Job, d *rows.Details, change func(*btree.BTreeG[deadLetter], deadLetter) (deadLetter, bool)) {
	switch x := d.Extras(); {
	case x.Stored().SupersedesOlder:
		change(t.deadWithKeys, deadLetter{name: x.Unique, class: supersedesOlder, id: j.ID, job: j})
	case x.Unique != "" && !x.Stored().Superseded:
		change(t.deadWithKeys, deadLetter{name: x.Unique, id: j.ID, job: j})
	}
	if x := d.Extras(); x.Group != "" {
		joinMs, placeID := j.placeWith(d)
		change(t.deadInGroups, deadLetter{x.Group, j.holdClass(d), x.Depth, joinMs, placeID, j.ID, j})
	}
}

// scanDead visits the dead letters of a group by class, and then in its order.
func (t *chains) scanDead(group string, visit func(deadLetter) bool) {
	if t.deadInGroups != nil {
		t.deadInGroups.Ascend(deadLetter{name: group, depth: math.MaxUint8}, func(x deadLetter) bool {
			return x.name == group && visit(x)
		})
	}
}

// firstDead returns the first dead letter of a group that has the class holding, or nil.
func (t *chains) firstDead(group string) (first *Job) {
	t.scanDead(group, func(x deadLetter) bool {
		if x.class == holding {
			first = t.newestAt(x)
		}
		return false
	})
	return first
}

// newestAt returns the newest of the dead letters that share the place of an entry of deadInGroups. That one has the
// latest correction of their work, so it is the one to retry.
func (t *chains) newestAt(x deadLetter) (newest *Job) {
	x.id = math.MaxUint64
	t.deadInGroups.Descend(x, func(last deadLetter) bool {
		newest = last.job
		return false
	})
	return newest
}

// newestDead returns the newest dead letter with a unique key that is not superseded, or nil.
func (q *Queue) newestDead(key string) (newest *Job) {
	if dead := q.chains.deadWithKeys; dead != nil {
		dead.Descend(deadLetter{name: key, id: math.MaxUint64}, func(x deadLetter) bool {
			if x.name == key && !x.job.Superseded() {
				newest = x.job
			}
			return false
		})
	}
	return newest
}
