package fitz

import (
	"context"
	"iter"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// InventoryChange is one step of an inventory. Applying all changes since a reset to its inventory gives the current
// one, apart from renewals.
type InventoryChange struct {
	Kind          ChangeKind
	Inventory     *Inventory  // InventoryReset
	Before, After LeaseEntry  // InventoryAdded has After, InventoryRemoved has Before, InventoryChanged has both
	Reason        StaleReason // InventoryStale
}

// change is the difference of one route. The lock is held.
func (o *InventoryObserver) change(before, after *item) InventoryChange {
	change := InventoryChange{Kind: sdk.InventoryChanged}
	if before == nil {
		change.Kind = sdk.InventoryAdded
	} else {
		change.Before = before.aged(o.engine.clock.Now())
	}
	if after == nil {
		change.Kind = sdk.InventoryRemoved
	} else {
		change.After = after.LeaseEntry
	}
	return change
}

// reset returns the change with which a loop begins anew, and its place among the changes: behind it comes what is
// newer.
func (o *InventoryObserver) reset(missed uint64) (change InventoryChange, place uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.now.Dropped += missed
	if o.version > 0 {
		change = InventoryChange{Kind: sdk.InventoryReset, Inventory: o.inventory()}
	}
	_, place = o.changes.latest()
	if o.end != nil {
		place-- // the last one is the end
	}
	return change, place
}

// Changes yields what changes, beginning with a reset to the current inventory as soon as there is one. Every loop gets
// every change; a loop with more than ChangeBuffer unread changes loses them and gets a reset instead. The loop ends
// when the observer is closed; an error is yielded once, last: that of ctx, or the error that has stopped the observer.
func (o *InventoryObserver) Changes(ctx context.Context) iter.Seq2[InventoryChange, error] {
	return func(yield func(InventoryChange, error) bool) {
		change, place := o.reset(0)
		for {
			if change.Kind != "" && !yield(change, nil) {
				return
			}
			next := place + 1
			var err error
			change, place, err = o.changes.wait(ctx, next)
			switch {
			case err != nil:
			case place > next || change.Kind == sdk.InventoryReset:
				change, place = o.reset(place - next)
			case change == InventoryChange{}:
				err = context.Cause(o.life)
			}
			if CodeOf(err) == sdk.CodeConnClosed {
				return
			}
			if err != nil {
				yield(InventoryChange{}, err)
				return
			}
		}
	}
}
