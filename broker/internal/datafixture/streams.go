package main

import (
	"slices"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// deletedStreams are those that the workload deletes for good. The first shares its area with others, and the second is alone in its realm.
var deletedStreams = []string{"stream://acme/app/deleted", "stream://deleted/app/main"}

// writeDeletions leaves tombstones with the highest offsets of their scopes, and a stream that was created again.
func (f *family) writeDeletions() {
	const again = "stream://acme/app/again"
	f.commit(again, record{body: f.text("deleted")}, record{})
	f.deleteStream(again)
	f.commit(again, record{body: f.text("created again")})
	for _, route := range deletedStreams {
		f.commit(route, record{body: f.text("deleted")}, record{}, record{})
		f.deleteStream(route)
	}
}

func (f *family) deleteStream(route string) {
	f.call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: route}, nil)
	f.first[route] = f.next[route]
}

// describeDeletions adds the ends of the deleted streams' scopes. It removes the streams from next and first, which describe the listed ones.
func describeDeletions(out *facts, next, first map[string]uint64) {
	for _, route := range deletedStreams {
		var ends [3]uint64
		for i, scope := range scopes(route) {
			ends[i] = next[scope]
		}
		out.addDeleted(route, ends)
		delete(first, route)
	}
	listed := []string{""}
	for route := range first {
		own := scopes(route)
		listed = append(listed, own[:]...)
	}
	for scope := range next {
		if !slices.Contains(listed, scope) {
			delete(next, scope)
		}
	}
}

// addDeleted takes the ends of the realm, area and stream of a deleted stream.
func (f *facts) addDeleted(route string, ends [3]uint64) {
	f.add("stream %s is deleted, and ends at %v", show(route), ends)
}
