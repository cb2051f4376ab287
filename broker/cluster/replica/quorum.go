package replica

import "slices"

// Quorum is the membership at one moment, for data that is replicated outside the log.
type Quorum struct {
	self    uint64
	members members
}

// Quorum returns the applied membership.
func (r *Replica) Quorum() Quorum {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Quorum{r.id, r.members}
}

// Others returns the ids of all members but this node, learners included.
func (q Quorum) Others() (ids []uint64) {
	for id := range q.members.Names {
		if id != q.self {
			ids = append(ids, id)
		}
	}
	return ids
}

// Reached reports whether this node and the others that count are a majority of the voters, and during
// a change also of the previous voters.
func (q Quorum) Reached(counts func(id uint64) bool) bool {
	majorityOf := func(voters []uint64) bool {
		counted := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return id != q.self && !counts(id) })
		return len(counted) > len(voters)/2
	}
	return majorityOf(q.members.Voters) && (len(q.members.Outgoing) == 0 || majorityOf(q.members.Outgoing))
}
