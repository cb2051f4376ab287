package fitz

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// claim is a key that the broker holds, or may hold, for one holder ID. It lasts from the call of Hold until the key is
// released or known to be gone, so that closing the client leaves no key behind.
type claim struct {
	kv     *KVClient
	route  string
	key    []byte
	holder uuid
	over   chan struct{} // closed by forget
}

func newClaim(k *KVClient, route, key string) *claim {
	cl := &claim{kv: k, route: route, key: []byte(key), over: make(chan struct{})}
	_, _ = rand.Read(cl.holder[:]) // it never fails
	return cl
}

// claimSet is the claims of one client.
type claimSet struct {
	closing context.Context // ends when the client closes
	close   context.CancelFunc

	mu     sync.Mutex
	claims map[*claim]*HeldKey // nil while Hold waits
}

func newClaimSet() *claimSet {
	set := &claimSet{claims: map[*claim]*HeldKey{}}
	set.closing, set.close = context.WithCancel(context.Background())
	return set
}

// add notes a claim that has no handle yet. It returns false if the client is closing.
func (set *claimSet) add(cl *claim) bool { return set.put(cl, nil) }

// put notes a claim with its handle. It returns false if the client is closing.
func (set *claimSet) put(cl *claim, held *HeldKey) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.closing.Err() != nil {
		return false
	}
	set.claims[cl] = held
	return true
}

func (set *claimSet) all() map[*claim]*HeldKey {
	set.mu.Lock()
	defer set.mu.Unlock()
	return maps.Clone(set.claims)
}

// releaseAll ends every claim that protects no running work, because the client closes. It returns a channel for each,
// which is closed when the broker has answered.
func (set *claimSet) releaseAll() (released []<-chan struct{}) {
	set.close() // a Hold that waits releases its own claim
	for cl, held := range set.all() {
		if held != nil {
			if held.engine.holders().protects(&held.tenure) {
				continue
			}
			held.releaseToClose()
		}
		released = append(released, cl.over)
	}
	return released
}

// opened extends every held key at once, because the time without a session has used up part of its ttl.
func (k *KVClient) opened(*session) {
	for _, held := range k.claims.all() {
		if held != nil {
			held.renewalDue()
		}
	}
}

// timeLeft returns the time until the first held key is lost.
func (k *KVClient) timeLeft() time.Duration {
	left := never
	for _, held := range k.claims.all() {
		if held != nil && held.life.Err() == nil {
			held.mu.Lock()
			left = min(left, held.deadline-k.engine.clock.Now())
			held.mu.Unlock()
		}
	}
	return left
}

// forget ends a claim that needs no further request.
func (cl *claim) forget() {
	set := cl.kv.claims
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.claims, cl)
	close(cl.over)
}

// event emits one of the events that held keys share with leases. Its log record names the key.
func (cl *claim) event(message, name string, err error) {
	cl.kv.engine.eventWithMessage(message, Event{Name: name, Route: cl.route, Err: err}, "key", string(cl.key))
}

// lost returns kv.hold_lost with the key and a reason.
func (cl *claim) lost(why string) *Error {
	return ownRefusal(wire.CodeKVHoldLost, fmt.Sprintf("held key %q was lost: %s", cl.key, why))
}

// extend sends one EXTEND.
func (cl *claim) extend(ctx context.Context, s *session) error {
	_, err := sdk.KVExtend(ctx, s, &wire.KVExtendRequest{Route: cl.route, Key: cl.key, Holder: cl.holder})
	return err
}

// startRelease releases the key in a goroutine, passes the result to report, and ends the claim.
func (cl *claim) startRelease(report func(error)) {
	finish := func(err error) {
		err = in(sdk.KVReleaseOperation.Name, cl.route, err)
		if err != nil && CodeOf(err) != sdk.CodeKVHoldLost {
			cl.event("held key could not be released", sdk.EventLeaseReleaseFailed, err)
		}
		report(err)
		cl.forget()
	}
	if !cl.kv.engine.background(func() { finish(cl.release()) }) {
		finish(cl.kv.engine.closeError())
	}
}

// releaseInBackground is startRelease for a result that no caller waits for. A failure is an event.
func (cl *claim) releaseInBackground() { cl.startRelease(func(error) {}) }

// release sends RELEASE, and resends it after transient errors until the request timeout. It fails with kv.hold_lost if
// the holder did not have the key.
func (cl *claim) release() error {
	c := cl.kv.engine
	ctx := context.WithValue(c.life, closingMark{}, true)
	ctx, cancel := withTimeout(ctx, c.clock, c.options.limits.RequestTimeout, errLate)
	defer cancel()
	request := &wire.KVReleaseRequest{Route: cl.route, Key: cl.key, Holder: cl.holder, Wait: c.writerWaitMs()}
	maybeApplied := false
	for attempt := 0; ; attempt++ {
		s := c.awaitSession(ctx)
		if s == nil {
			break
		}
		reply, err := sdk.KVRelease(ctx, s, request)
		switch {
		case err == nil && !reply.Released && !maybeApplied:
			return cl.lost("it had expired, or another client had written or removed it")
		case isUnsent(err) || isContext(err):
		case !worthResending(err):
			return err
		case OutcomeOf(err) != sdk.OutcomeRejected:
			maybeApplied = true
		default:
			_ = sleep(ctx, c.clock, c.delay(sdk.DefaultContentionBackoff, attempt)) // awaitSession notices the end of ctx
		}
	}
	if c.life.Err() != nil {
		return c.closeError()
	}
	return local(sdk.CodeRequestTimeout, fmt.Sprintf("the release of held key %q was not confirmed in time", cl.key), nil)
}
