package store_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeControlLayouts stores a policy, a record with a reason, a stub, a job with every option, a
// key with a duplicate, and a schedule with options.
func writeControlLayouts(t *testing.T, s *storetest.Session) {
	const route = "queue://r/a/controlled"
	call := func(typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
		t.Helper()
		if code := s.Call(typ, request, reply); code != 0 {
			t.Fatalf("%v: %v", typ, code)
		}
	}
	take := func() wire.QueueDelivery {
		var reply wire.QueueTakeReply
		call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &reply)
		return reply.Deliveries[0]
	}
	settle := func(x wire.QueueSettlement) {
		m := take()
		x.MessageID, x.Token, x.SentAt = m.MessageID, m.Token, m.SentAt
		call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{x}}, nil)
	}
	job := wire.QueueEntry{
		Body: []byte("job"), Priority: -3, HasPriority: true, Group: "group", HasGroup: true, Unique: "unique", HasUnique: true,
		KeepFinished: 7_000_000, HasKeepFinished: true, MaxAttempts: 5, HasMaxAttempts: true,
	}
	send := &wire.QueueEnqueueBatchRequest{Route: route, Entries: []wire.QueueEntry{job}}
	call(wire.TypeQueueEnqueueBatch, send, nil)
	settle(wire.QueueSettlement{Outcome: wire.QueueOutcomeRetry, HasDelay: true, Reason: "failed once", HasReason: true})
	settle(wire.QueueSettlement{Outcome: wire.QueueOutcomeComplete, Result: []byte("result"), HasResult: true})

	call(wire.TypeQueueEnqueueBatch, send, nil)
	m := take()
	call(wire.TypeQueueKeep, &wire.QueueKeepRequest{Route: route, MessageID: m.MessageID, Token: m.Token, Reservation: 700}, nil)
	call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: route, MessageID: m.MessageID, Force: true, HasForce: true}, nil)

	job.Delay, job.HasDelay, job.DelayFraction, job.HasDelayFraction = 900, true, 11, true
	job.ExpiresAfter, job.HasExpiresAfter, job.ExpiresAfterFraction, job.HasExpiresAfterFraction = 1000, true, 13, true
	call(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: route, Entries: []wire.QueueEntry{job, job}, Key: "key", HasKey: true}, nil)
	call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
		Route: route, Paused: true, HasPaused: true, Concurrency: 2, HasConcurrency: true, Rate: 3, HasRate: true,
		RatePeriod: 4, HasRatePeriod: true, Burst: 5, HasBurst: true, GroupConcurrency: 6, HasGroupConcurrency: true,
		MaxAttempts: 7, HasMaxAttempts: true, FirstBackoff: 8, HasFirstBackoff: true, LongestBackoff: 9, HasLongestBackoff: true,
		KeepFinished: 10, HasKeepFinished: true, KeepDead: 11, HasKeepDead: true,
	}, nil)
	call(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: "schedule://r/a/s/options", Cron: "0 0 1 6 *", Queue: route, HasQueue: true, MaxAttempts: 2, HasMaxAttempts: true,
		Priority: 4, HasPriority: true, ExpiresAfter: 5, HasExpiresAfter: true, KeepFinished: 6, HasKeepFinished: true,
		Group: "group", HasGroup: true, Unique: "unique", HasUnique: true, Replace: true, HasReplace: true,
	}, nil)
	writeEndingLayouts(call)
}

// writeEndingLayouts stores an undecodable job and a schedule, each with default_keep_finished.
func writeEndingLayouts(call func(wire.MessageType, domain.Message, storetest.Decoder)) {
	const route = "queue://r/a/undecodable"
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, DefaultKeepFinished: 12, HasDefaultKeepFinished: true}, nil)
	var taken wire.QueueTakeReply
	call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: route, Reservation: 800, Batch: 1, Settles: true}, &taken)
	m := taken.Deliveries[0]
	call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: route, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeRetry, HasDelay: true,
		Undecodable: true, HasUndecodable: true,
	}}}, nil)
	call(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: "schedule://r/a/s/default", Cron: "0 0 1 6 *", Queue: route, HasQueue: true,
		DefaultKeepFinished: 13, HasDefaultKeepFinished: true,
	}, nil)
}

// writeRevocationLayouts stores a revocation without an end, and one with.
func writeRevocationLayouts(w *storetest.World) {
	list := revocation.New(w.Store, w.Clock)
	must(list.Add(revocation.Target{Family: 1, Claim: revocation.Subject, Value: "mailer"}, 0))
	must(list.Add(revocation.Target{Family: 1, Claim: revocation.TokenID, Value: "id"}, time.Hour))
}

// writeFamilyLayouts stores the states of two families without data.
func writeFamilyLayouts(t *testing.T, w *storetest.World) {
	for family, state := range map[uint32]store.FamilyState{0x0103: {Frozen: true, IDMask: 0x0a0b}, 0x0104: {Importing: true}} {
		if err := w.Store.For(family).SetState(state); err != nil {
			t.Fatal(err)
		}
	}
}
