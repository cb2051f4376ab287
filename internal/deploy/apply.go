package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// ErrBusy means that another Apply of the same contract did not finish in time.
var ErrBusy = errors.New("another apply is running")

// releaseTimeout limits the wait for the lock's release, after which its TTL frees it.
const releaseTimeout = 2 * time.Second

// Options are the options of Apply.
type Options struct {
	PlanOptions

	Prune     bool          // remove the resources that the file has lost
	Only      []string      // if there are any, the routes to which Prune is limited
	Confirmed bool          // make changes whose effects cannot be undone
	TakeOver  string        // the name of a contract whose resources this one may take
	Wait      time.Duration // for another Apply

	Waiting func()       // is called before waiting for the lock
	Applied func(Change) // is called after each change
}

// Rejection is the error of an Apply that has changed nothing because of some of its changes.
type Rejection struct {
	Changes  []Change
	takeOver string
}

func (r *Rejection) Error() string {
	if i := slices.IndexFunc(r.Changes, func(c Change) bool { return c.Conflict != "" }); i >= 0 {
		return fmt.Sprintf("nothing was changed: %s: %s", r.Changes[i].Resource, r.Changes[i].Conflict)
	}
	if i := slices.IndexFunc(r.Changes, func(c Change) bool { return c.Owner != "" && c.Owner != r.takeOver }); i >= 0 {
		return fmt.Sprintf("nothing was changed: %s belongs to the contract %.100q; remove it from this file, "+
			"or add --take-over with that name", r.Changes[i].Resource, r.Changes[i].Owner)
	}
	what := r.Changes[0].Resource.String()
	if len(r.Changes) > 1 {
		what += fmt.Sprintf(" and %d more", len(r.Changes)-1)
	}
	var risks []string
	for _, c := range r.Changes {
		risks = append(risks, c.risks()...)
	}
	slices.Sort(risks)
	effects := strings.Join(slices.Compact(risks), ", and ")
	return fmt.Sprintf("nothing was changed: %s would %s; add --yes to confirm", what, effects)
}

// Apply makes a broker match a contract. It returns the removals that it left out.
func Apply(ctx context.Context, client *fitz.Client, c *contract.Contract, o Options) (kept []Change, err error) {
	// Without changes there is nothing to lock, so repeating writes nothing at all.
	changes, kept, err := o.plan(ctx, client, c)
	if err != nil || len(changes) == 0 {
		return kept, err
	}
	lock, err := o.lock(ctx, client, c.LockRoute())
	if err != nil {
		return nil, err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		defer cancel()
		_ = lock.Release(ctx) // it expires otherwise
	}()
	locked, cancel := lock.Context(ctx)
	defer cancel()
	kept, err = o.applyLocked(locked, client, c)
	if err != nil && errors.Is(lock.Err(), fitz.ErrLeaseLost) {
		err = lock.Err()
	}
	return kept, err
}

func (o Options) applyLocked(ctx context.Context, client *fitz.Client, c *contract.Contract) (kept []Change, err error) {
	changes, kept, err := o.plan(ctx, client, c) // another Apply may have run meanwhile
	if err != nil {
		return nil, err
	}
	if err := tryChanges(ctx, changes); err != nil {
		return nil, err
	}
	for _, change := range changes {
		if err := change.apply(ctx, listOf(client, c), newOwners(client), c.Name); err != nil {
			return nil, err
		}
		o.Applied(change)
	}
	return kept, nil
}

// tryChanges returns a Rejection with the changes that the broker would not accept.
func tryChanges(ctx context.Context, changes []Change) error {
	var rejected []Change
	for _, change := range changes {
		if change.try == nil {
			continue
		}
		conflict, err := change.try(ctx)
		if err != nil {
			return err
		}
		if conflict != "" {
			change.Conflict = conflict
			rejected = append(rejected, change)
		}
	}
	if rejected != nil {
		return &Rejection{Changes: rejected}
	}
	return nil
}

// plan returns the changes to make and the removals to leave out, or a Rejection.
func (o Options) plan(ctx context.Context, client *fitz.Client, c *contract.Contract) (changes, kept []Change, err error) {
	all, err := Plan(ctx, client, c, o.PlanOptions)
	if err != nil {
		return nil, nil, err
	}
	var rejected []Change
	for _, change := range all {
		switch {
		case change.Action == Remove && !o.prunes(change.Route):
			kept = append(kept, change)
		case change.Action == Forget:
			changes = append(changes, change)
		case change.Conflict != "", change.risks() != nil && !o.Confirmed, change.Owner != "" && change.Owner != o.TakeOver:
			rejected = append(rejected, change)
		default:
			changes = append(changes, change)
		}
	}
	if rejected != nil {
		return nil, nil, &Rejection{rejected, o.TakeOver}
	}
	return changes, kept, nil
}

func (o Options) prunes(route string) bool {
	return o.Prune && (len(o.Only) == 0 || slices.Contains(o.Only, route))
}

// apply makes a change for the named contract. It writes only the keys that differ, so a family at
// its storage quota can still update and remove resources.
func (c Change) apply(ctx context.Context, l list, o *owners, name string) error {
	if c.Action == Remove || c.Action == Forget {
		return c.remove(ctx, l, o)
	}
	if c.listed == nil {
		if err := l.put(ctx, c.Resource, &listEntry{}); err != nil {
			return err
		}
	}
	if !c.claimed {
		if err := o.claim(ctx, c, name); err != nil {
			return err
		}
	}
	if c.request != nil {
		if err := c.request(ctx); err != nil {
			return err
		}
	}
	if c.listed != nil && c.listed.Applied && maps.Equal(c.listed.Inherited, c.entry.Inherited) {
		return nil
	}
	return l.put(ctx, c.Resource, c.entry)
}

func (c Change) remove(ctx context.Context, l list, o *owners) error {
	if c.request != nil {
		if err := c.request(ctx); err != nil {
			return err
		}
	}
	if c.claimed {
		if err := o.release(ctx, c.Resource); err != nil {
			return err
		}
	}
	return l.delete(ctx, c.Resource)
}
