//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// alone runs f in a session when no other is left.
func (l *lifetime) alone(ctx context.Context, f func(context.Context, *session) error) error {
	if err := l.await(ctx, connections, func(n float64) bool { return n == 0 }); err != nil {
		return err
	}
	s := &session{lifetime: l}
	return s.connect(ctx, false, func(ctx context.Context) error { return f(ctx, s) })
}

// audit compares every keyspace, log and schedule with what was acknowledged.
func audit(_ context.Context, s *session) error {
	for _, s.group = range s.groups {
		tx, _, err := s.beginKV()
		if err != nil {
			return err
		}
		if err := s.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: tx, Route: s.route("kv")}, nil); err != nil {
			return err
		}
		id, next, err := s.beginStream()
		if err != nil {
			return err
		}
		if err := s.call(wire.TypeStreamRollback, &wire.StreamRollbackRequest{AppendSession: id}, nil); err != nil {
			return err
		}
		if err := s.readLog(next); err != nil {
			return err
		}
	}
	listed, request := map[string]bool{}, &wire.ScheduleListV2Request{Limit: bounds.ScheduleListPageMax, HasLimit: true}
	for more := true; more; {
		var page wire.ScheduleListV2Reply
		if err := s.call(wire.TypeScheduleListV2, request, &page); err != nil {
			return err
		}
		for _, entry := range page.Entries {
			listed[entry.Route] = true
		}
		request.Continuation, request.HasContinuation, more = page.Continuation, true, page.HasMore
	}
	return auditAgendas(s.agendas, listed)
}

// tidy audits, cancels every schedule and empties the queues, after which a message that was not completed is lost.
func tidy(ctx context.Context, s *session) error {
	if err := audit(ctx, s); err != nil {
		return err
	}
	for s.seat = range s.agendas {
		if err := s.cancel(s.agendas[s.seat].routes()); err != nil {
			return err
		}
	}
	var failed error
	err := eventually(ctx, func() error {
		for _, s.group = range s.groups {
			if failed = s.consume(0, func() bool { return false }); failed != nil {
				return nil
			}
		}
		if failed = s.removeFloodData(ctx); failed != nil {
			return nil
		}
		m, err := s.broker.read(ctx)
		if err == nil && m[queued] > 0 {
			return fmt.Errorf("%.0f messages are not delivered", m[queued])
		}
		return err
	})
	if err = cmp.Or(failed, err); err != nil {
		return err
	}
	return s.mail.audit()
}
