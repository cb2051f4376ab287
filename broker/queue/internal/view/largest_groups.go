package view

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// QueueLargestGroups lists the groups of a queue that have the most waiting jobs.
func (v Admin[F]) QueueLargestGroups(
	_ context.Context, p *admindispatch.QueueLargestGroups, yield func(adminapi.LargeGroup) bool,
) error {
	if err := v.families.Available(store.Reading); err != nil {
		return err
	}
	var groups []adminapi.LargeGroup
	v.look(p.Family, func(f *state.Family) {
		for group, waiting := range f.Jobs.Queue(p.Route.Path()).LargestGroups {
			groups = append(groups, adminapi.LargeGroup{Group: group, Waiting: uint64(waiting)})
			if len(groups) > pageSize(p.Limit) { // one more shows that the page is truncated
				break
			}
		}
	})
	slices.Values(groups)(yield)
	return nil
}

// The bytes that a reply has for groups, and those of a group beside its name.
var (
	largestRoom  = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueLargestGroupsReply{}))
	largestFrame = len(domain.Encode(&wire.QueueLargeGroup{}))
)

// LargestGroups returns the reply that lists at most limit of the same groups. q may be nil.
func LargestGroups(q *backlog.Queue, limit int) *wire.QueueLargestGroupsReply {
	reply, room := &wire.QueueLargestGroupsReply{}, largestRoom
	for group, waiting := range q.LargestGroups {
		room -= largestFrame + len(group)
		reply.Truncated = room < 0 || len(reply.Groups) == limit
		if reply.Truncated {
			break
		}
		reply.Groups = append(reply.Groups, wire.QueueLargeGroup{Group: group, Waiting: uint64(waiting)})
	}
	return reply
}
