package backlog

import (
	"cmp"
	"slices"
	"sort"

	"github.com/tidwall/btree"
)

// sequence is a set of jobs in the order of their chain. Most chains have one job, so it is a sorted
// slice until it outgrows fewJobs.
type sequence struct {
	few  []*Job
	many *btree.BTreeG[*Job] // nil while few is in use
}

const fewJobs = 16

// compareInChain is the order of all chains. Because they share it, two jobs never wait for each other.
// Deeper jobs go first, so that a parent never holds up its children.
func compareInChain(a, b *Job) int {
	return cmp.Or(cmp.Compare(b.Depth(), a.Depth()), compareJoins(a, b))
}

// compareJoins is the order in which jobs join their chains.
func compareJoins(a, b *Job) int {
	if !a.Extras().HasStored() && !b.Extras().HasStored() { // as for most jobs, and much cheaper
		return compareOwnJoins(a, b)
	}
	return cmp.Or(comparePlaces(a, b), cmp.Compare(a.ID, b.ID))
}

func compareOwnJoins(a, b *Job) int {
	return cmp.Or(cmp.Compare(a.ownJoinMs(), b.ownJoinMs()), cmp.Compare(a.ID, b.ID))
}

func comparePlaces(a, b *Job) int {
	aMs, aID := a.place()
	bMs, bID := b.place()
	return cmp.Or(cmp.Compare(aMs, bMs), cmp.Compare(aID, bID))
}

func aheadInChain(a, b *Job) bool { return compareInChain(a, b) < 0 }

// Len returns the number of jobs.
func (s *sequence) Len() int {
	if s.many != nil {
		return s.many.Len()
	}
	return len(s.few)
}

// At returns the job with an index, or nil.
func (s *sequence) At(i int) (j *Job) {
	switch {
	case i < 0 || i >= s.Len():
	case s.many != nil:
		j, _ = s.many.GetAt(i)
	default:
		j = s.few[i]
	}
	return j
}

func (s *sequence) last() *Job { return s.At(s.Len() - 1) }

// latestMs returns the highest JoinMs, which the last job of some depth has, or 0.
func (s *sequence) latestMs() (joinMs int64) {
	for end := s.Len(); end > 0; {
		last := s.At(end - 1)
		joinMs = max(joinMs, last.JoinMs())
		if s.At(0).Depth() == last.Depth() {
			break
		}
		end = sort.Search(end, func(i int) bool { return s.At(i).Depth() == last.Depth() })
	}
	return joinMs
}

// scan visits the jobs in their order, while visit returns true.
func (s *sequence) scan(visit func(*Job) bool) {
	if s.many != nil {
		s.many.Scan(visit)
	}
	for _, j := range s.few {
		if !visit(j) {
			return
		}
	}
}

// add inserts a job that the sequence does not have.
func (s *sequence) add(j *Job) {
	if len(s.few) == fewJobs {
		s.many = btree.NewBTreeGOptions(aheadInChain, btree.Options{NoLocks: true})
		for _, other := range s.few {
			s.many.Load(other)
		}
		s.few = nil
	}
	if s.many != nil {
		s.many.Load(j)
		return
	}
	at, _ := slices.BinarySearchFunc(s.few, j, compareInChain)
	s.few = slices.Insert(s.few, at, j)
}

// remove deletes a job, and reports whether the sequence had it.
func (s *sequence) remove(j *Job) (found bool) {
	if s.many != nil {
		_, found = s.many.Delete(j)
		if s.many.Len() == 0 {
			s.many = nil
		}
		return found
	}
	at := slices.Index(s.few, j)
	if at >= 0 {
		s.few = slices.Delete(s.few, at, at+1)
	}
	return at >= 0
}
