package fitz

import (
	"context"
	"runtime"
	"strings"
	"sync"
)

// holders knows which leases and held keys protect running work: the function of LeaseClient.Run, or the code between a
// handle's Context and its cancel function. A shutdown cancels that work and keeps renewing until it has ended, so that
// the next holder does not start while this one still writes (L-108).
type holders struct {
	baseService

	mu        sync.Mutex
	working   map[*tenure]*holder
	stopping  bool          // the work was cancelled, and no more begins
	releasing int           // releases that await their reply
	changed   chan struct{} // closed when a holder or a release ends; made on demand
}

// holder is the work under one tenure. It belongs to the lock of holders.
type holder struct {
	route     string
	scopes    int    // that have not ended
	goroutine string // that runs the function of Run; empty without one
	shutsDown bool   // it has called Drain or Close, which must not wait for it
	unwatch   func() bool
}

// insideTenure is the context key that marks the work under a tenure.
type insideTenure struct{ tenure *tenure }

func newHolders(base baseService) *holders {
	return &holders{baseService: base, working: map[*tenure]*holder{}}
}

func (c *engine) holders() *holders { return serviceOf[*holders](c) }

// scope is within for work that a shutdown waits for, until the returned function is called. If a shutdown has already
// cancelled the holders, began is false and the context has ended.
func (t *tenure) scope(parent context.Context, route, goroutine string) (_ context.Context, end func(), began bool) {
	set := t.engine.holders()
	began = set.begin(t, route, goroutine)
	ctx, cancel := t.within(context.WithValue(parent, insideTenure{t}, true))
	if !began {
		return ctx, cancel, false
	}
	return ctx, sync.OnceFunc(func() {
		cancel()
		set.end(t)
	}), true
}

// begin counts a scope. During a shutdown it signals the loss instead, and returns false.
func (set *holders) begin(t *tenure, route, goroutine string) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.stopping {
		t.signalLoss(t.keeper.lostToClose())
		return false
	}
	if set.working[t] == nil {
		h := &holder{route: route, goroutine: goroutine}
		h.unwatch = context.AfterFunc(t.life, func() { // nothing is left to protect
			set.mu.Lock()
			defer set.mu.Unlock()
			set.forget(t)
		})
		set.working[t] = h
	}
	set.working[t].scopes++
	return true
}

// end counts a scope as ended. During a shutdown, the last one of a tenure releases it.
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
	if set.stopping {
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
func (set *holders) exemptCaller(ctx context.Context) {
	goroutine := goroutineID()
	set.mu.Lock()
	defer set.mu.Unlock()
	for t, h := range set.working {
		h.shutsDown = h.shutsDown || h.goroutine == goroutine || ctx.Value(insideTenure{t}) != nil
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

// awaitWork waits until all work but the shutdown's caller has ended, at most until late.
func (set *holders) awaitWork(late <-chan struct{}) {
	set.await(late, nil, func() bool {
		for _, h := range set.working {
			if !h.shutsDown {
				return false
			}
		}
		return true
	})
}

// abandon releases the tenures of work that still runs, with a warning. With all, it also releases those of the
// shutdown's caller.
func (set *holders) abandon(all bool) {
	var overdue []string
	set.mu.Lock()
	for t, h := range set.working {
		if !h.shutsDown && t.life.Err() == nil {
			overdue = append(overdue, h.route)
		}
		if !h.shutsDown || all {
			set.release(t)
			set.forget(t)
		}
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
