package fitz

import (
	"context"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
)

// holders knows which leases and held keys protect running work: the function of LeaseClient.Run, or the code between a
// handle's Context and its cancel function. A shutdown cancels that work and keeps renewing until it has ended, so that
// the next holder does not start while this one still writes (L-108). A GOAWAY does the same to the work under leases
// (L-109).
type holders struct {
	baseService

	// parted is the latest GOAWAY that has cancelled work. No more begins under the leases of its session.
	parted atomic.Pointer[parting]

	mu        sync.Mutex
	working   map[*tenure]*holder
	stopping  bool          // the work was cancelled, and no more begins
	releasing int           // releases that await their reply
	changed   chan struct{} // closed when a holder or a release ends; made on demand
}

// parting is a session that has got GOAWAY, and the reason.
type parting struct {
	session *session
	reason  error
}

// holder is the work under one tenure. It belongs to the lock of holders.
type holder struct {
	route     string
	scopes    int // that have not ended
	kind      holderKind
	goroutine string // that has called Run or Context
	shutsDown bool   // it has called Drain or Close, which must not wait for it
	brief     bool   // its cancel function may be called only after the drain, which gives it just the close timeout
	parting   bool   // a GOAWAY has cancelled it
	unwatch   func() bool
}

func (h *holder) isAwaited() bool { return !h.shutsDown }
func (h *holder) isParting() bool { return h.parting && !h.shutsDown }

type holderKind int

const (
	functionHolder holderKind = iota // the function of LeaseClient.Run
	handleHolder                     // what uses a handle's Context
	watchedHolder                    // what waits for a lease's Done, which only a GOAWAY waits for
)

// insideTenure is the context key that marks the work under a tenure.
type insideTenure struct{ tenure *tenure }

func newHolders(base baseService) *holders {
	return &holders{baseService: base, working: map[*tenure]*holder{}}
}

func (c *engine) holders() *holders { return serviceOf[*holders](c) }

// scope is within for work that a shutdown waits for, until the returned function is called. If a shutdown or a GOAWAY
// has already cancelled the holders, began is false and the context has ended.
func (t *tenure) scope(parent context.Context, route string, kind holderKind) (_ context.Context, end func(), began bool) {
	set := t.engine.holders()
	began = set.begin(t, route, kind, goroutineID())
	ctx, cancel := t.within(context.WithValue(parent, insideTenure{t}, true))
	if !began {
		return ctx, cancel, false
	}
	return ctx, sync.OnceFunc(func() {
		cancel()
		set.end(t)
	}), true
}

// begin counts a scope. After a cancellation it signals the loss instead, and returns false.
func (set *holders) begin(t *tenure, route string, kind holderKind, goroutine string) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.stopping {
		t.signalLoss(t.keeper.lostToClose())
		return false
	}
	if loss := t.keeper.lostToGoaway(set.parted.Load()); loss != nil {
		t.signalLoss(loss)
		return false
	}
	if set.working[t] == nil {
		set.add(t, &holder{route: route, kind: kind, goroutine: goroutine})
	}
	set.working[t].scopes++
	return true
}

// add keeps a holder until its tenure ends at the latest. The lock is held.
func (set *holders) add(t *tenure, h *holder) {
	h.unwatch = context.AfterFunc(t.life, func() { // nothing is left to protect
		set.mu.Lock()
		defer set.mu.Unlock()
		set.forget(t)
	})
	set.working[t] = h
}

// end counts a scope as ended. After a cancellation, the last one of a tenure releases it.
func (set *holders) end(t *tenure) {
	set.mu.Lock()
	defer set.mu.Unlock()
	h := set.working[t]
	if h == nil {
		return
	}
	h.scopes--
	if h.scopes > 0 {
		return
	}
	if set.stopping || h.parting {
		set.release(t)
	}
	set.forget(t)
}

// forget removes a holder. The lock is held.
func (set *holders) forget(t *tenure) {
	if h := set.working[t]; h != nil {
		h.unwatch()
		delete(set.working, t)
		set.wake()
	}
}

// release ends a tenure as a close does, and counts its release until the broker has answered. The lock is held.
func (set *holders) release(t *tenure) {
	await := t.keeper.releaseToClose()
	if await == nil {
		return
	}
	started := set.engine.background(func() {
		await()
		set.mu.Lock()
		defer set.mu.Unlock()
		set.releasing--
		set.wake()
	})
	if started {
		set.releasing++
	}
}

// protects reports whether work runs under a tenure.
func (set *holders) protects(t *tenure) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	return set.working[t] != nil
}

// isStopping reports whether a shutdown has cancelled the holders.
func (set *holders) isStopping() bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	return set.stopping
}

// exemptCaller keeps a shutdown from waiting for the work that has called it, which ctx or the goroutine identifies.
//
// The goroutine that has called a handle's Context may have passed it to another, and a caller that has waited for a
// signal must have. Such a handle is therefore waited for, but briefly.
func (set *holders) exemptCaller(ctx context.Context, afterSignal bool) {
	goroutine := goroutineID()
	set.mu.Lock()
	defer set.mu.Unlock()
	for t, h := range set.working {
		inside := ctx.Value(insideTenure{t}) != nil
		if !inside && h.goroutine != goroutine {
			continue
		}
		if h.kind == functionHolder || inside && !afterSignal {
			h.shutsDown = true
		} else {
			h.brief = true
		}
	}
	set.wake()
}

// stop signals the loss to all work but the shutdown's caller, and lets no more begin.
func (set *holders) stop() {
	set.mu.Lock()
	defer set.mu.Unlock()
	set.stopping = true
	for t, h := range set.working {
		if !h.shutsDown {
			t.signalLoss(t.keeper.lostToClose())
		}
	}
}

// part signals the loss to the work under a session's leases, and lets no more begin.
func (set *holders) part(s *session, reason error) {
	set.mu.Lock()
	defer set.mu.Unlock()
	p := &parting{s, reason}
	set.parted.Store(p)
	for t, h := range set.working {
		if loss := t.keeper.lostToGoaway(p); loss != nil && !h.shutsDown {
			t.signalLoss(loss)
			h.parting = true
		}
	}
}

// partWatched signals the loss to a lease whose Done the program has asked for, if a GOAWAY has cancelled the work in its
// session. The lease then counts as work until it is released.
func (set *holders) partWatched(t *tenure, route string) {
	loss := t.keeper.lostToGoaway(set.parted.Load())
	if loss == nil {
		return
	}
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.working[t] == nil {
		t.signalLoss(loss)
		set.add(t, &holder{route: route, kind: watchedHolder, parting: true})
	}
}

// hasParted reports whether a GOAWAY has cancelled the work under a session's leases.
func (set *holders) hasParted(s *session) bool {
	p := set.parted.Load()
	return p != nil && p.session == s
}

// goawayAround returns the reason of a GOAWAY that waits for the calling work, which ctx or the goroutine identifies, and
// otherwise nil. Such work must not wait for the next session.
func (set *holders) goawayAround(ctx context.Context) error {
	p := set.parted.Load()
	if p == nil || p.session.hasEnded() {
		return nil
	}
	goroutine := goroutineID()
	set.mu.Lock()
	defer set.mu.Unlock()
	for t, h := range set.working {
		if h.isParting() && t.life.Err() == nil && (h.goroutine == goroutine || ctx.Value(insideTenure{t}) != nil) {
			return p.reason
		}
	}
	return nil
}

// awaitWork waits until the chosen work has ended, at most until late.
func (set *holders) awaitWork(late <-chan struct{}, chosen func(*holder) bool) {
	set.await(late, nil, func() bool {
		for _, h := range set.working {
			if chosen(h) {
				return false
			}
		}
		return true
	})
}

// abandon releases the tenures of the chosen work, with a warning unless that is the shutdown's caller.
func (set *holders) abandon(chosen func(*holder) bool) {
	var overdue []string
	set.mu.Lock()
	for t, h := range set.working {
		if !chosen(h) {
			continue
		}
		if !h.shutsDown && t.life.Err() == nil {
			overdue = append(overdue, h.route)
		}
		set.release(t)
		set.forget(t)
	}
	set.mu.Unlock()
	for _, route := range overdue {
		set.engine.visibleLog().Warn("releasing a lease or held key although its holder has not returned", "route", route)
	}
}

// awaitReleases waits until the broker has answered the releases, at most until late or the end of the session.
func (set *holders) awaitReleases(s *session, late <-chan struct{}) {
	set.await(late, s.done, func() bool { return set.releasing == 0 })
}

// await waits until a condition holds, which is checked under the lock, or until one of two channels is closed.
func (set *holders) await(late, ended <-chan struct{}, holds func() bool) {
	for {
		set.mu.Lock()
		if set.changed == nil {
			set.changed = make(chan struct{})
		}
		changed, done := set.changed, holds()
		set.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-late:
			return
		case <-ended:
			return
		}
	}
}

// wake lets the callers of await look again. The lock is held.
func (set *holders) wake() {
	if set.changed != nil {
		close(set.changed)
		set.changed = nil
	}
}

// goroutineID returns the head of the caller's stack trace, such as "goroutine 7 ". Close has no context, so nothing
// else can tell that a holder's function has called it.
func goroutineID() string {
	var head [32]byte
	id, _, _ := strings.Cut(string(head[:runtime.Stack(head[:], false)]), "[")
	return id
}
