package backlog

import (
	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file finds jobs by their group or unique key, including the dead letters.

// FindUnique returns the newest unfinished job with a unique key, or else the newest such dead letter that is
// not superseded, or nil. A job counts until its end is durable. q may be nil.
func (q *Queue) FindUnique(key string) (newest *Job) {
	if q == nil || q.chains == nil {
		return nil
	}
	consider := func(j *Job) bool {
		if j.state != Storing && (newest == nil || j.ID > newest.ID) {
			newest = j
		}
		return true
	}
	if c := q.chains.unique[key]; c != nil {
		for _, j := range c.owners {
			consider(j)
		}
		c.others.scan(consider)
	}
	if newest == nil {
		return q.newestDead(key)
	}
	return newest
}

// JobsWithKey returns the unfinished jobs and the stubs with a unique key.
func (q *Queue) JobsWithKey(key string) *Jobs {
	found := &Jobs{}
	for _, j := range q.Owners(key) {
		found.Set(j.ID, j)
	}
	if q.chains != nil && q.chains.unique[key] != nil {
		for j := range q.chains.unique[key].running.scan {
			found.Set(j.ID, j)
		}
	}
	return found
}

// JobsAround returns a table that contains the jobs of a group, and which the caller filters. It has only
// those, unless the group is too large to gather in one step.
func (q *Queue) JobsAround(group string) *Jobs {
	found, t := &Jobs{}, q.chains
	if t == nil {
		return found
	}
	if q.GroupSize(group) > bounds.StorageSliceMax {
		return &q.jobs
	}
	add := func(j *Job) bool {
		found.Set(j.ID, j)
		return found.Len() <= bounds.StorageSliceMax
	}
	if c := t.groups[group]; c != nil {
		c.running.scan(add)
		c.others.scan(add)
	}
	for _, outside := range [...]*btree.BTreeG[*Job]{t.upcoming, t.aside} {
		outside.Ascend(startOfGroup(group), func(j *Job) bool { return j.Extras().Group == group && add(j) })
	}
	t.scanDead(group, func(x deadLetter) bool { return add(x.job) })
	if found.Len() > bounds.StorageSliceMax {
		return &q.jobs
	}
	return found
}
