package queue_test

import (
	"io"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
)

// These are requests of the admin API in the first family.

var all = admindispatch.IDs{All: true}

func only(ids ...uint64) admindispatch.IDs {
	listed := map[uint64]bool{}
	for _, id := range ids {
		listed[id] = true
	}
	return admindispatch.IDs{Listed: listed}
}

func (w world) adminRetry(route string, ids admindispatch.IDs) (adminapi.Changed, error) {
	return w.Queue().Admin().DeadRetry(w.t.Context(), &admindispatch.DeadRetry{Family: 1, Route: routeOf(route), Ids: ids})
}

func (w world) adminDrop(route string, ids admindispatch.IDs) (adminapi.Changed, error) {
	return w.Queue().Admin().DeadDrop(w.t.Context(), &admindispatch.DeadDrop{Family: 1, Route: routeOf(route), Ids: ids})
}

func (w world) adminPurge(route string) (adminapi.Changed, error) {
	return w.Queue().Admin().QueuePurge(w.t.Context(), &admindispatch.QueuePurge{Family: 1, Route: routeOf(route)})
}

func (w world) adminCancelAndFree(ids admindispatch.IDs) (adminapi.Changed, error) {
	request := &admindispatch.QueueCancel{Family: 1, Route: routeOf(jobs), Ids: ids, FreeSlots: true}
	return w.Queue().Admin().QueueCancel(w.t.Context(), request)
}

func (w world) adminRunNow(ids admindispatch.IDs) (adminapi.Changed, error) {
	return w.Queue().Admin().QueueRunNow(w.t.Context(), &admindispatch.QueueRunNow{Family: 1, Route: routeOf(jobs), Ids: ids})
}

func (w world) listDead(selector string, yield func(adminapi.DeadLetter) bool) error {
	request := &admindispatch.DeadLetters{Family: 1, Selector: selectorOf(selector)}
	return w.Queue().Admin().DeadLetters(w.t.Context(), request, func(letter adminapi.DeadLetter, _ func(io.Writer) error) bool {
		return yield(letter)
	})
}
