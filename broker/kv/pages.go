package kv

import (
	"container/list"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Changes that exceed one reply go to a paging watcher in the order of their numbers (K-55). A key
// that changes meanwhile moves to the journal's end, so the pages together show one moment.

// sparePages is how many pages a watcher gets beyond twice those that its changes took at first.
// One that cannot catch up with the writers then scans, and so still yields.
const sparePages = 8

// page is the changes of one reply.
type page struct {
	changes []*change
	size    int
}

func (p *page) fits(c *change) bool {
	return p.size+c.size() <= changesRoom && len(p.changes) < bounds.KVChangesPageMax
}

// nextPage returns the oldest changes after a cursor, and the cursor that follows them. ok is false
// if the watcher must scan instead.
func (j *journal) nextPage(from position, paged bool) (p page, next position, ok bool) {
	var oldest *list.Element
	var size, count int
	for e := j.changes.Back(); e != nil && e.Value.(*change).number > from.seen; e = e.Prev() {
		oldest, size, count = e, size+e.Value.(*change).size(), count+1
		if !paged && (size > changesRoom || count > bounds.KVChangesPageMax) {
			return page{}, position{}, false
		}
	}
	for e := oldest; e != nil && p.fits(e.Value.(*change)); e = e.Next() {
		p.changes = append(p.changes, e.Value.(*change))
		p.size += e.Value.(*change).size()
	}
	switch {
	case len(p.changes) == count:
		return p, position{seen: j.last}, true
	case len(p.changes) == 0 || from.pagesLeft == 1:
		return page{}, position{}, false
	case from.pagesLeft == 0:
		next.pagesLeft = uint32(2*(size/changesRoom+count/bounds.KVChangesPageMax) + sparePages)
	default:
		next.pagesLeft = from.pagesLeft - 1
	}
	next.seen = p.changes[len(p.changes)-1].number
	return p, next, true
}
