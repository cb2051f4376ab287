package main

import (
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Job control (format 7) is in a family that the other readers leave alone, because they would take
// its jobs.
const (
	controlFamily   = 257
	controlQueue    = "queue://acme/control/main"
	controlSchedule = "schedule://acme/control/main/run"
	controlKey      = "batch"
	controlJobs     = 6
	controlKeepMs   = uint64(30 * 24 * time.Hour / time.Millisecond)
)

func (s site) dialControl() *client {
	return s.dialWith(controlFamily, wire.CapLifecycle|wire.CapJobControl)
}

func (f *facts) addPolicy(p wire.QueuePolicy) {
	f.add("policy paused %t concurrency %d rate %d per %d burst %d width %d attempts %d backoff %d to %d keep %d and %d",
		p.Paused, p.Concurrency, p.Rate, p.RatePeriod, p.Burst, p.GroupConcurrency, p.MaxAttempts, p.FirstBackoff,
		p.LongestBackoff, p.KeepFinished, p.KeepDead)
}

func (f *facts) addJobRecord(r wire.QueueJobRecord) {
	f.add("record of id %d state %d attempts %d priority %d group %s unique %s error %s result %s",
		r.ID, uint8(r.State), r.Attempts, r.Priority, show(r.Group), show(r.Unique), show(r.LastError), show(r.Result))
}

func (f *facts) addDuplicate(d wire.QueueDuplicate) {
	f.add("entry %d was a duplicate of id %d", d.Entry, d.MessageID)
}

func (f *facts) addScheduleOptions(s wire.ScheduleInfo) {
	f.add("schedule options attempts %d expiry %d priority %d group %s unique %s replace %t keep %d",
		s.MaxAttempts, s.ExpiresAfter, s.Priority, show(s.Group), show(s.Unique), s.Replace, s.KeepFinished)
}

// controlBatch has controlJobs jobs of one group, and a duplicate of the last.
func controlBatch() *wire.QueueEnqueueBatchRequest {
	entries := make([]wire.QueueEntry, controlJobs+1)
	for i := range entries {
		entries[i] = wire.QueueEntry{
			Group: "größe \x00", HasGroup: true, Unique: fmt.Sprint("key ", min(i, controlJobs-1)), HasUnique: true,
			Priority: int32(i*30 - 100), HasPriority: true, KeepFinished: controlKeepMs, HasKeepFinished: true,
		}
	}
	// Its due time is rounded up, so from format 10 on the jobs behind it store a shift of 1 ms.
	entries[0].ExpiresAfter, entries[0].HasExpiresAfter = 86_400, true
	entries[1].MaxAttempts, entries[1].HasMaxAttempts = 1, true
	blocked := &entries[3]
	blocked.HasKeepFinished, blocked.DefaultKeepFinished, blocked.HasDefaultKeepFinished = false, controlKeepMs, true
	last := &entries[controlJobs-1]
	last.Delay, last.HasDelay, last.DelayFraction, last.HasDelayFraction = 86_400, true, 1, true
	return &wire.QueueEnqueueBatchRequest{Route: controlQueue, Entries: entries, Key: controlKey, HasKey: true}
}

// writeControl stores jobs that are completed, dead, a stub, blocked behind that stub, cancelled
// and delayed. It returns the facts.
func writeControl(s site) []string {
	c, out := s.dialControl(), facts{number: controlFamily}
	defer c.close()
	batch, receipt := controlBatch(), wire.QueueEnqueueBatchReply{}
	c.call(wire.TypeQueueEnqueueBatch, batch, &receipt)
	out.addDuplicate(wire.QueueDuplicate{Entry: controlJobs, MessageID: receipt.FirstID + controlJobs - 1})

	c.settle(controlQueue, wire.QueueOutcomeRetry, 0, "failed once")
	m, result := c.take(controlQueue), []byte{0, 0xff, 'r'}
	c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: controlQueue, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Result: result, HasResult: true,
	}}}, nil)
	m = c.take(controlQueue)
	c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: controlQueue, Settlements: []wire.QueueSettlement{{
		MessageID: m.MessageID, Token: m.Token, SentAt: m.SentAt, Outcome: wire.QueueOutcomeRetry,
		Reason: "undecodable", HasReason: true, Undecodable: true, HasUndecodable: true,
	}}}, nil)
	m = c.take(controlQueue)
	c.call(wire.TypeQueueKeep, &wire.QueueKeepRequest{
		Route: controlQueue, MessageID: m.MessageID, Token: m.Token, Reservation: 3600,
	}, nil)
	for _, id := range []uint64{m.MessageID, m.MessageID + 2} {
		c.call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{
			Route: controlQueue, MessageID: id, Force: true, HasForce: true,
		}, nil)
	}
	for i, r := range [controlJobs]wire.QueueJobRecord{
		{State: wire.QueueJobStateCompleted, Attempts: 1, LastError: "failed once", Result: result},
		{State: wire.QueueJobStateDead, Attempts: 1, LastError: "undecodable"},
		{State: wire.QueueJobStateCancelled}, {State: wire.QueueJobStateBlocked},
		{State: wire.QueueJobStateCancelled}, {State: wire.QueueJobStateDelayed},
	} {
		e := batch.Entries[i]
		r.ID, r.Priority, r.Group, r.Unique = receipt.FirstID+uint64(i), e.Priority, e.Group, e.Unique
		out.addJobRecord(r)
	}
	c.writeControlSettings(&out)
	return out.lines
}

func (c *client) writeControlSettings(out *facts) {
	p := wire.QueuePolicy{
		Paused: true, Concurrency: 2, Rate: 3, RatePeriod: 4000, Burst: 5, GroupConcurrency: 1, MaxAttempts: 7,
		FirstBackoff: 8, LongestBackoff: 9, KeepFinished: 10, KeepDead: controlKeepMs,
	}
	c.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
		Route: controlQueue, Paused: p.Paused, HasPaused: true, Concurrency: p.Concurrency, HasConcurrency: true,
		Rate: p.Rate, HasRate: true, RatePeriod: p.RatePeriod, HasRatePeriod: true, Burst: p.Burst, HasBurst: true,
		GroupConcurrency: p.GroupConcurrency, HasGroupConcurrency: true,
		MaxAttempts: p.MaxAttempts, HasMaxAttempts: true,
		FirstBackoff: p.FirstBackoff, HasFirstBackoff: true, LongestBackoff: p.LongestBackoff, HasLongestBackoff: true,
		KeepFinished: p.KeepFinished, HasKeepFinished: true, KeepDead: p.KeepDead, HasKeepDead: true,
	}, nil)
	out.addPolicy(p)
	o := wire.ScheduleInfo{
		MaxAttempts: 2, ExpiresAfter: 1500, Priority: -4, Group: "größe", Unique: "run", Replace: true, KeepFinished: 6,
	}
	c.call(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: controlSchedule, Cron: "59 23 29 2 *", Queue: controlQueue, HasQueue: true,
		MaxAttempts: o.MaxAttempts, HasMaxAttempts: true, ExpiresAfter: o.ExpiresAfter, HasExpiresAfter: true,
		Priority: o.Priority, HasPriority: true, Group: o.Group, HasGroup: true, Unique: o.Unique, HasUnique: true,
		Replace: o.Replace, HasReplace: true, KeepFinished: o.KeepFinished, HasKeepFinished: true,
	}, nil)
	out.addScheduleOptions(o)
}
