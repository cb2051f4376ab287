package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// ObserverState is what an inventory observer does.
type ObserverState string

// StaleReason says why an inventory is not current.
type StaleReason string

// ChangeKind is what an InventoryChange is about.
type ChangeKind string

// check is complete with the rule that relates two options.
func (o *ObserveOptions) check() (ObserveOptions, error) {
	all, err := o.complete()
	if err == nil && all.ReconcileMax < all.ReconcileMin {
		err = fmt.Errorf("ReconcileMax must be at least ReconcileMin (%v), not %v", all.ReconcileMin, all.ReconcileMax)
	}
	return all, err
}

// interval is the time between two listings without its jitter (OB-40).
func (o *ObserveOptions) interval() time.Duration {
	if o.ExpectedTTL == 0 {
		return o.ReconcileMax
	}
	return min(max(o.ExpectedTTL/2, o.ReconcileMin), o.ReconcileMax)
}

// ObserverStatus is the state of an observer at one moment.
type ObserverStatus struct {
	State          ObserverState
	Reason         StaleReason // why the inventory is not current; empty when it is
	Synced         bool        // there is an inventory
	Refreshing     bool        // a listing is running, or has failed and is tried again
	Generation     uint64      // grows with every gap
	BrokerLifetime string
	LastSyncAt     time.Time // of the last complete listing, wall clock
	LastError      error
	Passes         uint64 // complete listings
	DriftFound     uint64 // differences that a listing found and no change explained
	Notifications  uint64 // changes that were received
	Dropped        uint64 // changes that slow loops lost, and that the broker dropped
	Missed         uint64 // changes that the reader of StatusChanges missed before this one, because it was too slow
}

// InventoryObserver keeps an inventory of the leases that match a selector: it subscribes, lists once, and applies
// every change from then on. After every gap (a lost connection, a restart of the broker, a registration that the
// broker has ended) the inventory is stale until a new listing is complete; nothing is replayed. All methods may be
// called from any goroutine.
type InventoryObserver struct {
	engine   *engine
	selector Selector
	options  ObserveOptions
	life     context.Context // its cause is why the observer has ended
	stop     context.CancelCauseFunc
	wanted   chan struct{} // holds something when a listing is wanted
	status   *feed[ObserverStatus]
	changes  *feed[InventoryChange] // a reset has no inventory here: a loop that comes to it takes the current one

	mu       sync.Mutex
	now      ObserverStatus
	view     items
	shared   bool     // an inventory has the memory of view
	version  uint64   // of the view; 0: there is none
	revision uint64   // of the family at the view
	source   *watcher // whose changes count; nil: behind a gap
	live     bool     // the view follows the changes of source
	// newest change of each route while a listing runs or is tried again; nil: none, or it is in vain
	changed  map[string]pushed
	drift    map[string]bool // routes that the last listing found different, until a change explains them
	begun    uint64          // listings
	listed   uint64          // number of the listing that made the view
	syncedAt time.Duration   // when that was, by the clock of the client
	moved    chan struct{}   // closed when a listing has become the view
	end      error           // why nothing changes any more
}

// pushed is a change of a route.
type pushed struct {
	revision uint64
	item     *item // nil: it is free
}

// errTooLarge is the end of an observer with more leases than MaxItems.
var errTooLarge = local(sdk.CodeObsViewTooLarge, "more leases match than MaxItems", nil)

// Observe starts an observer, which lives until Close. It waits for nothing: a bad selector or option is config.invalid
// here, a selector that the broker rejects is reported by Ready.
func (l *LeaseClient) Observe(selector string, o *ObserveOptions) (*InventoryObserver, error) {
	parsed, err := route.Lease.ParseSelector(selector)
	options, bad := o.check()
	if err = errors.Join(err, bad); err != nil {
		return nil, in(sdk.OpLeaseObserve, selector, invalid(err))
	}
	x := newObserver(l.engine, Selector{parsed}, options)
	l.observers.Store(x, true)
	if _, _, closed := l.engine.usable(); closed != nil || !l.engine.background(x.run) {
		l.observers.Delete(x)
		return nil, in(sdk.OpLeaseObserve, selector, l.engine.closeError())
	}
	return x, nil
}

// closeObservers closes all observers of the client. After a lockout they fail, so that no reader takes their end for
// the program's own close.
func (l *LeaseClient) closeObservers() {
	for key := range l.observers.Range {
		o := key.(*InventoryObserver)
		if reason := l.engine.closeReason(); reason != errClosed {
			o.stop(reason)
		}
		_ = o.Close()
	}
}

func newObserver(c *engine, selector Selector, options ObserveOptions) *InventoryObserver {
	o := &InventoryObserver{
		engine: c, selector: selector, options: options, wanted: make(chan struct{}, 1), moved: make(chan struct{}),
		now:     ObserverStatus{State: sdk.ObserverStarting, Generation: 1},
		changes: newFeed(options.ChangeBuffer, InventoryChange{}),
	}
	o.status = newFeed(c.options.limits.StatusEvents, o.now)
	o.life, o.stop = context.WithCancelCause(inBackground(c.life))
	return o
}

// run follows one session after the other. The first recovery from a gap begins at once, the next ones after a growing
// delay, until a minute has passed without a gap (OB-43).
func (o *InventoryObserver) run() {
	for attempt := 0; ; attempt++ {
		s := o.engine.awaitSession(o.life)
		if s == nil {
			break
		}
		began := o.engine.clock.Now()
		o.follow(s)
		if o.engine.clock.Now()-began >= sdk.DefaultGapBackoffReset {
			attempt = 0
		}
		if attempt > 0 {
			// its end is seen by session
			_ = sleep(o.life, o.engine.clock, o.engine.delay(sdk.DefaultGapBackoff, attempt-1))
		}
	}
	o.finish(context.Cause(o.life))
}

// follow keeps the view in one session until the next gap.
func (o *InventoryObserver) follow(s *session) {
	ctx, cancel := context.WithCancel(o.life)
	defer cancel()
	w := &watcher{}
	w.pushed = func(change any) { o.push(w, change.(LeaseChange)) }
	w.ended = func(lost *SubscriptionLost) {
		o.gap(w, lost)
		cancel()
	}
	o.begin(w, s.lifetime())
	if err := s.watch(ctx, &sdk.LeaseFeed, o.selector.String(), w); err != nil {
		o.fail(err)
		return
	}
	defer s.unwatch(o.selector.String(), w)
	for failures := 0; ctx.Err() == nil; {
		var wait time.Duration
		if err := o.list(ctx, s); err == nil { // OB-41
			spread := 1 + o.options.ReconcileJitter*(2*o.engine.options.random()-1)
			wait = time.Duration(float64(o.options.interval()) * spread)
			failures = 0
		} else if ctx.Err() == nil {
			o.fail(err)
			wait = o.engine.delay(sdk.DefaultGapBackoff, failures)
			failures++
		}
		due, stop := after(o.engine.clock, wait)
		select {
		case <-due:
		case <-o.wanted:
		case <-ctx.Done():
		}
		stop()
	}
}

// begin lets the changes of a registration count that is about to be made.
func (o *InventoryObserver) begin(w *watcher, lifetime string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.source = w
	if o.now.Reason == sdk.StaleDisconnected && o.now.BrokerLifetime != lifetime {
		o.move(sdk.StaleBrokerRestarted) // the same gap (OB-30)
	}
}

// fail notes why a registration or a listing has failed. Some errors end the observer, but none of a selector that was
// accepted once (OB-37).
func (o *InventoryObserver) fail(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.life.Err() != nil {
		return
	}
	o.now.LastError = err
	if o.live && o.engine.clock.Now()-o.syncedAt >= 3*o.options.interval() { // OB-36
		o.move(sdk.StaleNoRecentPass)
	} else {
		o.move(o.now.Reason)
	}
	var e *Error
	refused := errors.As(err, &e) && e.fromBroker && !passes(err)
	if refused && o.version == 0 || CodeOf(err) == sdk.CodeObsViewTooLarge ||
		ClassOf(err) == sdk.ClassSubscriptionLimit {
		o.stop(err)
	}
}

// list makes the view anew out of a complete listing and of the changes that come meanwhile.
func (o *InventoryObserver) list(ctx context.Context, s *session) error {
	number, revision := o.collect(), uint64(0)
	listings := o.engine.leaseClient().listings
	select {
	case listings <- struct{}{}:
		defer func() { <-listings }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var found []*item
	for page, err := range o.engine.list(s, o.selector.String(), ListOptions{PageSize: o.options.PageSize}).Pages(ctx) {
		if err != nil {
			return err
		}
		now := o.engine.clock.Now()
		for _, entry := range page.Items {
			found = append(found, &item{entry, now})
		}
		if len(found) > o.options.MaxItems {
			return errTooLarge
		}
		revision = page.revision
	}
	next, err := newItems(found)
	if err != nil {
		return err
	}
	return o.install(number, next, revision, s.lifetime())
}

// collect begins a listing: from now on changes are kept for it.
func (o *InventoryObserver) collect() (number uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.begun++
	if o.source != nil {
		o.changed = map[string]pushed{}
		o.move(o.now.Reason)
	}
	return o.begun
}

// install makes a listing the view, together with the changes that are newer.
func (o *InventoryObserver) install(number uint64, next items, revision uint64, lifetime string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.changed == nil {
		return local(sdk.CodeRequestOverload, "the listing has missed changes", nil)
	}
	next = slices.DeleteFunc(next, func(x *item) bool { return o.changed[x.Route].revision > revision })
	newest := revision // assigned and not compared with the old one: it starts again at 0 with the broker
	for _, change := range o.changed {
		if change.revision > revision {
			newest = max(newest, change.revision)
			if change.item != nil {
				next = append(next, change.item)
			}
		}
	}
	slices.SortFunc(next, byRoute)
	if len(next) > o.options.MaxItems {
		return errTooLarge
	}
	first, stale, moved := o.version == 0, o.now.Reason != "", false
	o.now.DriftFound += uint64(len(o.drift))
	o.drift = map[string]bool{}
	var changes []InventoryChange
	for before, after := range differences(o.view, next) {
		renewal := before != nil && after != nil && sameHolding(before, after)
		if renewal && before.Renewals == after.Renewals {
			continue
		}
		moved = true
		if o.live && !renewal {
			o.drift[cmp.Or(before, after).Route] = true
		}
		if len(changes) <= o.options.ChangeBuffer && (!renewal || o.options.IncludeRenewals) {
			changes = append(changes, o.change(before, after))
		}
	}
	if first || moved {
		o.version++
	}
	o.view, o.shared, o.revision, o.changed = next, false, newest, nil
	o.live, o.listed, o.syncedAt = true, number, o.engine.clock.Now()
	o.now.Synced, o.now.BrokerLifetime, o.now.LastSyncAt = true, lifetime, o.engine.options.wall()
	o.now.Passes++
	o.move("")
	switch {
	case first || len(changes) > o.options.ChangeBuffer:
		changes = []InventoryChange{{Kind: sdk.InventoryReset}}
	case stale:
		changes = append(changes, InventoryChange{Kind: sdk.InventoryFresh})
	}
	o.changes.put(changes...)
	close(o.moved)
	o.moved = make(chan struct{})
	return nil
}

// push applies a change, in the goroutine that reads.
func (o *InventoryObserver) push(w *watcher, change LeaseChange) {
	next := pushed{revision: change.Revision}
	if change.Held != nil {
		next.item = &item{*change.Held, o.engine.clock.Now()}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.source != w || o.life.Err() != nil {
		return // the reader of a session that has ended may be late
	}
	o.now.Notifications++
	delete(o.drift, change.Route)
	if o.changed != nil {
		o.changed[change.Route] = next
		if len(o.changed) > o.options.MaxItems {
			o.changed = nil // the listing is made again
		}
	}
	if !o.live || change.Revision <= o.revision {
		return
	}
	before := o.view.get(change.Route)
	if before == nil && next.item != nil && len(o.view) == o.options.MaxItems {
		o.stop(errTooLarge)
		return
	}
	if o.shared {
		o.view, o.shared = slices.Clone(o.view), false
	}
	o.view, o.revision = o.view.set(change.Route, next.item), change.Revision
	if before == nil && next.item == nil {
		return // LI-04
	}
	o.version++
	o.changes.put(o.change(before, next.item))
}

// gap freezes the view: changes may have been missed (OB-30).
func (o *InventoryObserver) gap(w *watcher, lost *SubscriptionLost) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.source != w || o.life.Err() != nil {
		return
	}
	o.source, o.live, o.changed = nil, false, nil
	o.now.LastError = lost
	o.now.Dropped += lost.Dropped
	o.now.Generation++
	o.move(StaleReason(lost.Reason))
}

// move notes why the view is not current, and derives the state from that and everything else. The lock is held.
func (o *InventoryObserver) move(reason StaleReason) {
	state := ObserverState(sdk.ObserverStarting)
	switch {
	case o.end != nil && reason == sdk.StaleClosed:
		state = sdk.ObserverClosed
	case o.end != nil:
		state = sdk.ObserverFailed
	case o.live && reason == "":
		state = sdk.ObserverReady
	case !o.live && o.changed != nil:
		state = sdk.ObserverSyncing
	case o.version > 0:
		state = sdk.ObserverStale
	}
	if o.version == 0 && o.end == nil {
		reason = "" // there is nothing that could be stale
	}
	o.now.Refreshing = o.changed != nil
	if o.now.State == state && o.now.Reason == reason {
		return
	}
	became := o.now.Reason == "" && reason != "" && o.end == nil
	o.now.State, o.now.Reason = state, reason
	if became {
		o.changes.put(InventoryChange{Kind: sdk.InventoryStale, Reason: reason})
	}
	o.status.put(o.now)
	o.engine.event(Event{Name: sdk.EventObserverState, Route: o.selector.String(), Err: o.now.LastError})
}

// finish notes why the observer has ended.
func (o *InventoryObserver) finish(reason error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.end, o.source, o.live, o.changed = reason, nil, false, nil
	if CodeOf(reason) == sdk.CodeConnClosed {
		o.move(sdk.StaleClosed)
	} else {
		o.now.LastError = reason
		o.move(sdk.StaleFailed)
	}
	o.changes.put(InventoryChange{}) // the end
	o.engine.leaseClient().observers.Delete(o)
}

// Selector returns what the inventory is about.
func (o *InventoryObserver) Selector() Selector { return o.selector }

// Ready waits for the first complete inventory. It fails with the reason for which the observer has ended; when ctx
// ends, the observer continues.
func (o *InventoryObserver) Ready(ctx context.Context) error { return o.await(ctx, 1) }

// Refresh asks for a complete listing and waits until it has become the inventory.
func (o *InventoryObserver) Refresh(ctx context.Context) error {
	o.mu.Lock()
	next := o.begun + 1
	o.mu.Unlock()
	notify(o.wanted)
	return o.await(ctx, next)
}

// await waits until a listing of that number or a later one is the view.
func (o *InventoryObserver) await(ctx context.Context, number uint64) error {
	for {
		o.mu.Lock()
		done, moved := o.listed >= number, o.moved
		o.mu.Unlock()
		if o.life.Err() != nil {
			return in(sdk.OpLeaseObserve, o.selector.String(), context.Cause(o.life))
		}
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		case <-o.life.Done():
		}
	}
}

// Snapshot returns the current inventory. False: there is none yet.
func (o *InventoryObserver) Snapshot() (*Inventory, bool) {
	o.look()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.version == 0 {
		return nil, false
	}
	return o.inventory(), true
}

// look notices a dead session although no timer has come yet (L-104).
func (o *InventoryObserver) look() {
	if s, _, _ := o.engine.usable(); s != nil {
		s.look()
	}
}

// inventory returns the view. The lock is held.
func (o *InventoryObserver) inventory() *Inventory {
	o.shared = true
	return &Inventory{
		Version: o.version, BrokerLifetime: o.now.BrokerLifetime, TakenAt: o.engine.options.wall(),
		Stale: o.now.Reason != "",
		items: o.view, at: o.engine.clock.Now(),
	}
}

// Status returns the current status.
func (o *InventoryObserver) Status() ObserverStatus {
	o.look()
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.now
}

// StatusChanges yields the current status and then every change of State and Reason, until ctx ends or the observer has
// ended. A reader that is too slow misses the oldest changes and sees how many.
func (o *InventoryObserver) StatusChanges(ctx context.Context) iter.Seq[ObserverStatus] {
	return o.status.follow(ctx, func(now *ObserverStatus, missed uint64) bool {
		now.Missed = missed
		return now.State == sdk.ObserverClosed || now.State == sdk.ObserverFailed
	})
}

// Close ends the observer at once. It is idempotent; the last inventory can still be read.
func (o *InventoryObserver) Close() error {
	o.stop(local(sdk.CodeConnClosed, "the observer was closed", nil))
	return nil
}
