package view

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// QueueGroups lists the groups of a queue that have a blocked job, first the one that has waited longest. Those
// behind a suspended job come last.
func (v Admin[F]) QueueGroups(_ context.Context, p *admindispatch.QueueGroups, yield func(adminapi.HeldGroup) bool) error {
	if err := v.families.Available(store.Reading); err != nil { // its queues would look empty
		return err
	}
	groups, _ := v.HeldGroups(p.Family, p.Route, pageSize(p.Limit)+1) // one more shows that the page is truncated
	slices.Values(groups)(yield)
	return nil
}

// pageSize returns the items of a page for the limit of a request, which is 0 if it has none.
func pageSize(limit uint32) int {
	return int(min(cmp.Or(limit, bounds.AdminPageItemsMax), bounds.AdminPageItemsMax))
}

// HeldGroups returns at most limit groups of that list.
func (v *View[F]) HeldGroups(number uint32, r pattern.Route, limit int) (groups []adminapi.HeldGroup, truncated bool) {
	v.look(number, func(f *state.Family) {
		q := f.Jobs.Queue(r.Path())
		if q == nil {
			return
		}
		add := func(g backlog.HeldGroup) bool {
			truncated = len(groups) == limit
			if !truncated {
				groups = append(groups, adminapi.HeldGroup{
					Group: g.Name, Head: strconv.FormatUint(g.Head.ID, 10), Attempts: g.Head.Attempts,
					Messages: uint64(g.Jobs), Seconds: g.For.Seconds(),
				})
			}
			return !truncated
		}
		q.HeldGroups(add)
		q.GroupsWaitingFor(backlog.BehindSuspended)(add)
	})
	return groups, truncated
}

// QueueStoppedGroups lists the groups of a queue that a dead letter holds, and then the paused ones.
func (v Admin[F]) QueueStoppedGroups(
	_ context.Context, p *admindispatch.QueueStoppedGroups, yield func(adminapi.StoppedGroup) bool,
) error {
	groups, err := v.ListStoppedGroups(p.Family, p.Route, pageSize(p.Limit)+1)
	slices.Values(groups)(yield)
	return err
}

// ListStoppedGroups returns at most limit groups of that list.
func (v Admin[F]) ListStoppedGroups(number uint32, r pattern.Route, limit int) (groups []adminapi.StoppedGroup, _ error) {
	if err := v.families.Available(store.Reading); err != nil {
		return nil, err
	}
	v.look(number, func(f *state.Family) {
		q, listed := f.Jobs.Queue(r.Path()), map[string]bool{}
		if q == nil {
			return
		}
		add := func(name, deadLetter string) (room bool) {
			if pause, paused := q.Pause(name); !listed[name] && len(groups) < limit {
				listed[name] = true
				groups = append(groups, adminapi.StoppedGroup{
					Group: name, Paused: paused, PausedUntil: shownEnd(pause), DeadLetter: deadLetter,
				})
			}
			return len(groups) < limit
		}
		q.GroupsWaitingFor(backlog.BehindDeadLetter)(func(g backlog.HeldGroup) bool {
			return add(g.Name, strconv.FormatUint(g.Head.ID, 10))
		})
		q.PausedGroups(func(p backlog.Pause) bool { return add(p.Group, "") })
	})
	return groups, nil
}
