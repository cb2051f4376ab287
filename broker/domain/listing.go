package domain

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/pattern"
)

// BeginListing waits until no other listing of the admin interface runs in the domain. The error is that of ctx.
func (d *Families[F]) BeginListing(ctx context.Context) (end func(), err error) {
	select {
	case d.listing <- struct{}{}:
		return func() { <-d.listing }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// registering is a family that embeds Registrations.
type registering interface {
	Family
	Sessions() []uint64
	Of(session uint64) []*Registration
}

// ListRegistrations yields the registrations of a family whose pattern is contained in within, for the admin interface. It holds the lock
// while it describes those of one session; yield may take its time. One listing runs at a time; others wait for it. The error is that of ctx.
func ListRegistrations[F registering, T any](
	ctx context.Context, d *Families[F], number uint32, within pattern.Selector, yield func(T) bool, describe func(F, *Registration) T,
) error {
	end, err := d.BeginListing(ctx)
	if err != nil {
		return err
	}
	defer end()
	b := d.Find(number)
	if b == nil {
		return nil
	}
	b.Lock()
	sessions := b.Family.Sessions()
	b.Unlock()
	slices.Sort(sessions)
	for _, session := range sessions {
		b.Lock()
		registrations := b.Family.Of(session)
		items := make([]T, len(registrations))
		for i, r := range registrations {
			items[i] = describe(b.Family, r)
		}
		b.Unlock()
		for i, r := range registrations {
			if ctx.Err() != nil || within.Contains(r.Selector) && !yield(items[i]) {
				return ctx.Err()
			}
		}
	}
	return nil
}
