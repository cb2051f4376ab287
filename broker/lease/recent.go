package lease

import "github.com/fitzwire/fitz/generated/go/bounds"

// recentLeast is the first size of the ring. It doubles up to lease_recent_grants_max, and a lease's
// place has 16 bits, so both must divide 1<<16.
const (
	recentLeast = 64
	_           = uint(-(1 << 16 % bounds.LeaseRecentGrantsMax))
)

// recentGrants are the leases that are in no ordered map yet, oldest first.
type recentGrants struct {
	ring        []*lease // nil where a lease has ended
	first, next uint64   // of the places that are in use, counted without end
	held        int      // leases in the ring
}

// slot returns where a lease of that place is or was.
func (r *recentGrants) slot(place uint16) **lease { return &r.ring[int(place)&(len(r.ring)-1)] }

func (r *recentGrants) has(l *lease) bool { return r.held > 0 && *r.slot(l.place) == l }

// push adds a grant. If the ring is full, it returns the oldest one, which has had to leave.
func (r *recentGrants) push(l *lease) (oldest *lease) {
	switch {
	case r.next-r.first < uint64(len(r.ring)):
	case len(r.ring) == 0 || len(r.ring) < bounds.LeaseRecentGrantsMax && *r.slot(uint16(r.first)) != nil:
		r.grow()
	default:
		oldest = r.shift()
	}
	l.place = uint16(r.next)
	*r.slot(l.place) = l
	r.next++
	r.held++
	return oldest
}

func (r *recentGrants) grow() {
	old := r.ring
	r.ring = make([]*lease, max(2*len(old), recentLeast))
	for _, l := range old {
		if l != nil {
			*r.slot(l.place) = l
		}
	}
}

// shift frees the oldest place, and returns its lease unless that has ended.
func (r *recentGrants) shift() *lease {
	l := *r.slot(uint16(r.first))
	r.first++
	if l != nil {
		r.remove(l)
	}
	return l
}

// remove takes out a lease that the ring has.
func (r *recentGrants) remove(l *lease) {
	*r.slot(l.place) = nil
	r.held--
	if r.held == 0 {
		r.first = r.next
	}
}
