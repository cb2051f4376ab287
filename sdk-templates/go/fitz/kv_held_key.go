package fitz

import (
	"context"
	"log/slog"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// HeldKey is a key that this client holds. It renews itself, across reconnects, until it is released or lost. All
// methods may be called from any goroutine, and look at the clock before they answer. Hooks.Event gets the events of a
// lease for it, with the keyspace as their route.
type HeldKey struct {
	tenure
	claim   *claim
	version uint64
	failure error // of the latest renewal; guarded by the tenure's lock
}

// begin makes the handle of a key that was asked for or confirmed at that instant.
func (cl *claim) begin(version uint64, sent, ttl time.Duration) (*HeldKey, error) {
	h := &HeldKey{claim: cl, version: version}
	h.init(cl.kv.engine, h)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !cl.kv.claims.put(cl, h) {
		return nil, h.engine.closeError()
	}
	h.renewed(sent, ttl)
	return h, nil
}

// look loses a key whose deadline has passed. The broker may count it as held for longer, because an unanswered EXTEND
// or a restart has started its ttl again, so it is released after the margin (L-96).
func (h *HeldKey) look() {
	if !h.expiredAt(h.engine.clock.Now()) {
		return
	}
	h.mu.Lock()
	failure := h.failure
	h.mu.Unlock()
	if !h.lose("the key could not be extended before its deadline", failure) {
		return
	}
	started := h.engine.background(func() {
		h.awaitMargin(h.claim.kv.claims.closing)
		h.claim.releaseInBackground()
	})
	if !started {
		h.claim.forget()
	}
}

// keep sends one EXTEND. A failure does not lose the key, the deadline does, unless the broker answers that the key is
// gone or forbidden (K-39).
func (h *HeldKey) keep() {
	c := h.engine
	s := c.live()
	if h.hasEnded() || s == nil { // the next session renews at once
		return
	}
	sent := c.clock.Now()
	err := h.claim.extend(h.life, s)
	if code := CodeOf(err); code == sdk.CodeKVHoldLost || code == sdk.CodeKVUnauthorized {
		if h.lose("the broker rejected an extension", err) {
			h.claim.forget()
		}
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.tooLate():
	case err != nil:
		h.failure = err
		h.expireAt(h.deadline)
		h.renewalFailed()
		h.claim.event("held key could not be renewed", sdk.EventLeaseRenewFailed, err)
	case expiry(sent, h.ttl) >= h.deadline: // otherwise a later EXTEND was answered first
		h.failure = nil
		h.renewed(sent, h.ttl)
		h.claim.event("held key was renewed", sdk.EventLeaseRenewed, nil)
	}
}

// closedClient is why a client that shuts down loses its keys.
const closedClient = "the client was closed"

func (h *HeldKey) lostToClose() error { return h.lost(closedClient, h.engine.closeReason()) }

// lostToGoaway returns nil, because a held key outlasts its session.
func (*HeldKey) lostToGoaway(*parting) error { return nil }

func (h *HeldKey) releaseToClose() (await func()) {
	if !h.lose(closedClient, h.engine.closeReason()) {
		return nil
	}
	h.claim.releaseInBackground()
	return func() { <-h.claim.over }
}

// lost returns kv.hold_lost with a reason. cause may be nil.
func (h *HeldKey) lost(why string, cause error) error {
	if cause != nil && cause != errClosed {
		why += ": " + meaningOf(cause).Text
	}
	e := h.claim.lost(why)
	e.Err, e.fromBroker = cause, CodeOf(cause) == sdk.CodeKVHoldLost
	return in(sdk.KVHoldOperation.Name, h.Route(), e)
}

// lose ends the hold with kv.hold_lost, and returns false if it had ended. cause may be nil.
func (h *HeldKey) lose(why string, cause error) bool {
	how := h.lost(why, cause)
	if !h.finish(how) {
		return false
	}
	if cause == errClosed { // the program's own doing, so no warning
		h.claim.event(heldKeyLost, sdk.EventLeaseLost, how)
	} else {
		h.engine.alert(Event{Name: sdk.EventLeaseLost, Route: h.Route(), Err: how}, "key", h.Key())
	}
	return true
}

// Route returns the keyspace.
func (h *HeldKey) Route() string { return h.claim.route }

// Key returns what is held.
func (h *HeldKey) Key() string { return string(h.claim.key) }

// Version returns the version with which the key was inserted, which is the fencing token: every later holder has a
// higher one, also after a restart of the broker. Commit.Check with this version makes a commit fail unless the key is
// still held. SetValue does not change it.
func (h *HeldKey) Version() uint64 { return h.version }

// Deadline returns when the key is lost unless it is extended, on the wall clock as it is now. The clock of WithClock
// decides, not this time.
func (h *HeldKey) Deadline() time.Time { return h.wallDeadline() }

// Done returns a channel that is closed when the key is released or lost. It is closed before the ttl can be over at the
// broker, and never waits for the network. A write or delete by another client is noticed at the next extension.
func (h *HeldKey) Done() <-chan struct{} { return h.done() }

// Err returns nil while the key is held, then ErrReleased or an error with the code kv.hold_lost that says why.
func (h *HeldKey) Err() error { return h.cause() }

// State returns whether the key is held, was released or was lost.
func (h *HeldKey) State() LeaseState { return h.state() }

// Context returns a context that ends with parent or with the hold. Its cause is then that of parent or Err.
//
// Call the cancel function when the work under the key has ended. Client.Drain and Client.Close cancel the context, and
// keep the key until that call or until their time is up, so that the next holder does not start meanwhile.
func (h *HeldKey) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, end, _ := h.scope(parent, h.Route(), handleHolder)
	return ctx, end
}

// SetValue changes the key's value and keeps the hold. It returns once that is durable, and has the outcomes of Put. It
// fails with kv.hold_lost if the key was lost, and with handle.stale if it was released.
func (h *HeldKey) SetValue(ctx context.Context, value []byte) error {
	h.look()
	if err := context.Cause(h.life); err == ErrReleased {
		return in(sdk.OpKVPut, h.Route(), local(sdk.CodeHandleStale, "the held key was released", nil))
	} else if err != nil {
		return err
	}
	cl := h.claim
	_, err := cl.kv.write(ctx, kvPutOperation, nil, &wire.KVWriteRequest{
		Route: cl.route, Key: cl.key, Value: value, Verb: wire.KVVerbPut, Sync: true, Holder: cl.holder, HasHolder: true,
	})
	if CodeOf(err) == sdk.CodeKVHoldLost && h.lose("the broker rejected a new value", err) {
		cl.forget()
	}
	return err
}

// Release deletes the key, and returns once that is durable. The hold ends here at once; when ctx ends first, its error
// is returned and the release continues. It fails with kv.hold_lost if the key was lost. Releasing again does nothing.
func (h *HeldKey) Release(ctx context.Context) (err error) {
	ctx, done := h.engine.begin(ctx, &sdk.KVReleaseOperation, h.Route())
	defer func() { done(err) }()
	h.look()
	if !h.finish(ErrReleased) {
		if how := context.Cause(h.life); how != ErrReleased {
			return how
		}
		return nil
	}
	result := make(chan error, 1)
	h.claim.startRelease(func(err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// LogValue implements slog.LogValuer.
func (h *HeldKey) LogValue() slog.Value {
	return slog.GroupValue(slog.String("route", h.Route()), slog.String("key", h.Key()))
}
