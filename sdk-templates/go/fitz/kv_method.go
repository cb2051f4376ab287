package fitz

import (
	"cmp"
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ask sends the request of a generated method, unless an argument was invalid. An INCREMENT is resent like a WRITE: only
// after an error that has certainly changed nothing (K-31).
func (k *KVClient) ask(ctx context.Context, e *encoder, request sdk.Message, reply sdk.Reply) (err error) {
	if _, increments := request.(*wire.KVIncrementRequest); !increments || e.err != nil {
		return k.baseService.ask(ctx, e, request, reply)
	}
	c := k.engine
	ctx, done := c.begin(ctx, e.op, e.route)
	defer func() {
		err = in(e.op.Name, e.route, err)
		done(err)
	}()
	d, err := newDraft(e.op, e.route, request)
	if err != nil {
		return err
	}
	var waitOver error // the caller has chosen the wait, so it is not repeated
	err = c.resend(ctx, e.op.NeedsOf(request), d.size, func(s *session) error {
		r := d.request(e.op.Type)
		r.wait, r.parks, r.successes = e.wait, e.wait > 0, &c.unsynced().writes
		s.count(1) // a long poll has no slot, and a drain must wait for this one
		defer s.count(-1)
		err := s.exchange(ctx, r, reply)
		if CodeOf(err) == sdk.CodeKVIsolationConflict {
			waitOver, err = err, nil
		}
		return err
	})
	return cmp.Or(err, waitOver)
}
