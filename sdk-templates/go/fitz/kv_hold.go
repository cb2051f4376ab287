package fitz

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Hold waits until a key is absent, inserts it, and keeps it alive until it is released. The broker deletes the key when
// it has heard nothing of its holder for the ttl, which is from 1 s to 1 hour (kv_hold_ms_max). Unlike a lease, a held
// key outlasts reconnects, restarts and failovers that are shorter than its remaining time.
//
// The value must fit one record. ctx limits only the wait: when it ends, its error is returned at once, and a key that
// was inserted meanwhile is released. Hold fails with kv.busy if the broker gives no other answer for the request
// timeout.
func (k *KVClient) Hold(
	ctx context.Context, route, key string, value []byte, ttl time.Duration, o *HoldOptions,
) (_ *HeldKey, err error) {
	op := &sdk.KVHoldOperation
	ctx, done := k.engine.begin(ctx, op, route)
	defer func() {
		err = in(op.Name, route, err)
		done(err)
	}()
	options, err := o.complete()
	if err != nil {
		return nil, invalid(err)
	}
	a := holdAttempt{claim: newClaim(k, route, key), value: value, ttl: ttl, left: min(valueOr(options.Wait, never), never/2)}
	if err := a.check(); err != nil {
		return nil, err
	}
	if !k.claims.add(a.claim) {
		return nil, k.engine.closeError()
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(k.claims.closing, cancel)()
	held, err := a.run(waiting)
	switch {
	case err == nil:
		return held, nil
	case a.maybeHeld:
		a.releaseInBackground()
	default:
		a.forget()
	}
	if isContext(err) && ctx.Err() == nil {
		return nil, k.engine.closeError()
	}
	return nil, err
}

// holdAttempt is one call of Hold.
type holdAttempt struct {
	*claim
	value     []byte
	ttl       time.Duration
	left      time.Duration // of the wait
	sends     int           // of HOLD
	maybeHeld bool          // the broker may have inserted the key for this holder
	busyIn    *session      // whose latest answer was kv.busy
	busySince time.Duration // when it began to answer so
}

// check reports an argument that is out of range.
func (a *holdAttempt) check() error {
	if most := bounds.KVHoldMsMax * time.Millisecond; a.ttl < time.Second || a.ttl > most {
		return invalid(fmt.Errorf("ttl must be from 1s to %v (kv_hold_ms_max), not %v", most, a.ttl))
	}
	// The codec of PUT names the limit of a value, which that of HOLD knows only as the limit of a record.
	_, sized := encode(&sdk.KVHoldOperation, a.route, &wire.KVPutRequest{Route: a.route, Key: a.key, Value: a.value})
	_, err := a.encode(0)
	return cmp.Or(sized, err)
}

func (a *holdAttempt) encode(wait time.Duration) ([]byte, error) {
	return encode(&sdk.KVHoldOperation, a.route, &wire.KVHoldRequest{
		Route: a.route, Key: a.key, Value: a.value, Holder: a.holder, TTL: ceilMs(a.ttl), Wait: uint32(ceilMs(wait)),
	})
}

// run asks until it has the key, the wait is over, or an error is permanent (K-39).
func (a *holdAttempt) run(ctx context.Context) (*HeldKey, error) {
	c := a.kv.engine
	ends := c.clock.Now() + a.left
	spend := func(d time.Duration) { a.left = max(min(a.left-d, ends-c.clock.Now()), 0) }
	connectBy := ends
	if a.left == 0 { // a single try waits for a session like any request
		connectBy += c.options.limits.RequestTimeout
	}
	for failures := 0; ; {
		s, err := c.readyWithin(ctx, len(a.value), max(connectBy-c.clock.Now(), 0))
		if err != nil {
			return nil, err
		}
		spend(0)
		wait := min(a.left, bounds.KVWaitMsMax*time.Millisecond)
		held, err := a.ask(ctx, s, wait)
		if a.staysBusy(s, err) {
			return nil, err
		}
		switch code := CodeOf(err); {
		case err == nil:
			return held, nil
		case isUnsent(err):
			continue
		case code == sdk.CodeKVKeyExists:
			failures = 0
			spend(wait)
			if a.left == 0 {
				return nil, err
			}
			continue
		case code == sdk.CodeKVHoldLost && (failures == 0 || a.left > 0):
			_, _ = rand.Read(a.holder[:]) // it never fails
			a.maybeHeld = false
		case !worthResending(err) || a.left == 0:
			return nil, err
		}
		if failures > 0 || !isSessionLoss(err) && CodeOf(err) != sdk.CodeKVHoldLost {
			if err := c.pause(ctx, min(c.delay(sdk.DefaultRetryBackoff, failures), a.left)); err != nil {
				return nil, err
			}
		}
		failures++
	}
}

// staysBusy notes a result, and reports whether its session has answered only kv.busy for the request timeout.
func (a *holdAttempt) staysBusy(s *session, err error) bool {
	c := a.kv.engine
	if CodeOf(err) != sdk.CodeKVBusy {
		a.busyIn = nil
		return false
	}
	if a.busyIn != s {
		a.busyIn, a.busySince = s, c.clock.Now()
	}
	return c.clock.Now()-a.busySince >= c.options.limits.RequestTimeout
}

// promptGrant is the longest time in which a HOLD counts as answered without waiting.
const promptGrant = sdk.DefaultLostMarginMin

// ask sends one HOLD. A deadline counts from a send time, so a grant that came after a wait is confirmed with EXTEND.
func (a *holdAttempt) ask(ctx context.Context, s *session, wait time.Duration) (*HeldKey, error) {
	value, err := a.encode(wait)
	if err != nil {
		return nil, err
	}
	clock := s.engine.clock
	sent := clock.Now()
	r := &request{typ: wire.TypeKVHold, value: value, wait: wait}
	var grant wire.KVHoldReply
	err = s.exchange(ctx, r, &grant)
	if r.label != 0 {
		a.sends++
		a.maybeHeld = a.maybeHeld || OutcomeOf(err) != sdk.OutcomeRejected
	}
	if err != nil {
		return nil, err
	}
	if a.sends > 1 || s.wasParked(r) || clock.Now()-sent > promptGrant {
		sent = clock.Now()
		if err := a.extend(ctx, s); err != nil {
			return nil, err
		}
	}
	if clock.Now() >= expiry(sent, a.ttl) {
		return nil, local(sdk.CodeRequestTimeout, "the broker confirmed the key only after its ttl", nil)
	}
	return a.begin(grant.Version, sent, a.ttl)
}
