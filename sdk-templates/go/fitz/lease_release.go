package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// release is one RELEASE. It continues when its caller stops waiting, until it is answered or overdue. A lease that it
// does not free ends with the ttl or the session.
type release struct {
	session   *session
	key       leaseKey
	token     uint64
	leavesKey bool // the key goes to the next acquire of this client afterwards

	request request
	sent    bool
	limit   timeout
}

// run releases and waits for the result, or for the end of ctx. It needs a goroutine only if no slot is free or the
// reply does not come first.
func (r *release) run(ctx context.Context) error {
	if err := r.begin(); err != nil {
		return r.finish(nil, err)
	}
	if r.sent {
		select {
		case a := <-r.request.answer:
			return r.finish(a.reply, a.err)
		case <-r.limit.overdue:
		case <-ctx.Done():
		}
	}
	select {
	case err := <-r.detach(r.await):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// start releases in the background, and returns the channel of the result.
func (r *release) start() <-chan error {
	return r.detach(func() ([]byte, error) {
		if err := r.begin(); err != nil {
			return nil, err
		}
		return r.await()
	})
}

// detach gets the reply and finishes in a goroutine, and returns the channel of the result.
func (r *release) detach(reply func() ([]byte, error)) <-chan error {
	result := make(chan error, 1)
	if !r.session.engine.background(func() { result <- r.finish(reply()) }) {
		stopTimer(r.limit.timer)
		result <- nil // the client has ended, and its session
	}
	return result
}

// begin starts the timeout, and sends the request unless it has to wait for a slot.
func (r *release) begin() error {
	s, op := r.session, &sdk.LeaseReleaseOperation
	value, err := encode(op, r.key.route,
		&wire.LeaseReleaseRequest{Route: r.key.route, OwnerID: r.key.owner, FencingToken: r.token})
	if err != nil {
		return err
	}
	r.request = request{typ: op.Type, value: value}
	patience := min(sdk.DefaultReleaseTimeout, s.engine.options.limits.RequestTimeout)
	r.limit, r.sent, err = s.trySubmit(&r.request, patience)
	return err
}

// await sends the request unless begin has sent it, and returns its reply.
func (r *release) await() ([]byte, error) {
	s := r.session
	if !r.sent {
		if err := s.submit(s.engine.life, &r.request, r.limit.overdue); err != nil {
			return nil, err
		}
	}
	return s.await(s.engine.life, &r.request, r.limit.overdue)
}

// finish turns the reply into the result, reports a failure and leaves the key.
func (r *release) finish(reply []byte, err error) error {
	c := r.session.engine
	stopTimer(r.limit.timer)
	if err == nil {
		err = r.session.decode(r.request.typ, reply, &wire.LeaseReleaseReply{})
	}
	if CodeOf(err) == sdk.CodeRequestTimeout && sdk.DefaultReleaseTimeout <= c.options.limits.RequestTimeout {
		err = local(sdk.CodeRequestTimeout, "the release was not confirmed in time", nil)
	}
	err = in(sdk.OpLeaseRelease, r.key.route, err)
	if err != nil && lostOf(err) == "" && !isUnsent(err) {
		c.event(Event{Name: sdk.EventLeaseReleaseFailed, Route: r.key.route, Err: err})
	}
	if r.leavesKey {
		c.leaseClient().leave(r.key)
	}
	return err
}
