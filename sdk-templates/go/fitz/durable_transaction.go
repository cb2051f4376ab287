package fitz

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

func (o *WriteOptions) attachment() *Attachment {
	if o == nil {
		return nil
	}
	return o.Attachment
}

var errStrayAttachment error = local(sdk.CodeConfigInvalid,
	"an attachment needs a put, an insert, or an append of one record without a writer", nil)

func (o *WriteOptions) sync() bool { return o == nil || !o.Buffered }

// transaction is a transaction of KV or an append session of a stream. It belongs to one session.
type transaction struct {
	session  *session
	rollback func() step // is called when the reply of BEGIN was read

	mu        sync.Mutex // held during an operation
	writes    []write    // that are sent and not confirmed, the oldest first
	err       error      // why nothing more can be done in it
	committed bool
}

type write struct {
	request *request
	reply   sdk.Reply
}

var (
	errEnded   error = local(sdk.CodeHandleStale, "the transaction has ended", nil)
	errGivenUp error = local(sdk.CodeHandleStale, "a write in the transaction was cancelled", nil)
)

// transact runs body in a transaction, which is rolled back unless body commits it (K-30, S-60). The caller names the
// operation in errors and hooks.
func (c *engine) transact(
	ctx context.Context, op *sdk.Operation, route string, begin step, rollback func() step,
	body func(context.Context, *transaction) error,
) error {
	value, err := encode(op, route, begin.message)
	if err != nil {
		return err
	}
	t, err := c.openTransaction(ctx, begin, value, rollback)
	if err != nil {
		return err
	}
	defer t.end()
	return body(ctx, t)
}

// openTransaction sends BEGIN or BEGIN_WAIT, in the next session too if it is lost (K-31).
func (c *engine) openTransaction(
	ctx context.Context, begin step, value []byte, rollback func() step,
) (t *transaction, err error) {
	err = c.resend(ctx, 0, len(value), func(s *session) error {
		t = &transaction{session: s, rollback: rollback}
		return t.begin(ctx, begin, value)
	})
	return t, err
}

// begin sends BEGIN. From then on the session is not quiet, until the transaction ends.
func (t *transaction) begin(ctx context.Context, begin step, value []byte) error {
	s := t.session
	r := &request{typ: begin.typ, value: value, arrived: func(reply []byte, late bool) {
		if late && begin.reply.DecodeValue(reply) == nil {
			s.insist(t.rollback(), 0)
		}
	}}
	s.count(1)
	err := s.exchange(ctx, r, begin.reply)
	if err != nil {
		s.count(-1)
	}
	return t.rejected(err)
}

// rejected returns a failure in front of COMMIT, by which nothing is applied.
func (t *transaction) rejected(err error) error {
	if err == errOver {
		err = t.session.err // which does not change any more
	}
	if e, ok := err.(*Error); ok {
		return e.but(sdk.OutcomeRejected)
	}
	return err
}

// fail lets everything that follows fail because a write has (K-32). The lock is held.
func (t *transaction) fail(err error) error {
	if t.err = t.rejected(err); isContext(err) {
		t.err = errGivenUp
		return err
	}
	return t.err
}

// write sends a request without waiting for its reply. Unconfirmed writes take at most half of the requests in flight.
func (t *transaction) write(ctx context.Context, what step) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.session
	if err := t.confirm(ctx, max(s.engine.options.limits.InFlight/2-1, 0)); err != nil {
		return err
	}
	value, err := what.message.AppendValue(nil)
	if err != nil {
		return t.fail(invalid(err))
	}
	r := &request{typ: what.typ, value: value}
	overdue, stop := after(s.engine.clock, s.engine.options.limits.RequestTimeout)
	defer stop()
	if err := s.submit(ctx, r, overdue); err != nil {
		return t.fail(err)
	}
	t.writes = append(t.writes, write{r, what.reply})
	return nil
}

// confirm waits until no more than so many writes are without their success. The lock is held.
func (t *transaction) confirm(ctx context.Context, most int) error {
	s := t.session
	for t.err == nil && len(t.writes) > most {
		w := t.writes[0]
		t.writes = t.writes[1:]
		overdue, stop := after(s.engine.clock, s.engine.options.limits.RequestTimeout)
		value, err := s.await(ctx, w.request, overdue)
		stop()
		if err == nil {
			err = s.decode(w.request.typ, value, w.reply)
		}
		if err != nil {
			return t.fail(err)
		}
	}
	return t.err
}

// ask sends a request when every write before it has succeeded, and reads its reply. The lock is held.
func (t *transaction) ask(ctx context.Context, what step) error { return t.askCounted(ctx, what, nil) }

// askCounted is ask with request.successes.
func (t *transaction) askCounted(ctx context.Context, what step, successes *atomic.Uint64) error {
	if err := t.confirm(ctx, 0); err != nil {
		return err
	}
	value, err := what.message.AppendValue(nil)
	if err != nil {
		return invalid(err)
	}
	return t.session.exchange(ctx, &request{typ: what.typ, value: value, successes: successes}, what.reply)
}

// read is ask for a request that changes nothing.
func (t *transaction) read(ctx context.Context, what step) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rejected(t.ask(ctx, what))
}

// commit sends COMMIT. Only its error can have the outcome unknown.
func (t *transaction) commit(ctx context.Context, what step) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.askCounted(ctx, what, &t.session.engine.unsynced().writes)
	if t.committed, t.err = err == nil, errEnded; err == errOver {
		return t.rejected(err)
	}
	return err
}

// end rolls back what is not committed, also behind a COMMIT that has failed: the broker may not have accepted that.
func (t *transaction) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range t.writes {
		t.session.giveUp(w.request)
	}
	t.writes, t.err = nil, errEnded
	if !t.committed {
		t.session.insist(t.rollback(), 0)
	}
	t.session.count(-1)
}
