// Package schedule is the schedule domain of the broker: cron definitions that survive restarts, and are delivered on the minute
// (schedule.md).
//
// All definitions are in memory. Each minute a family walks through them in slices.
package schedule

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cron"
)

// Domain implements domain.Stored and dispatch.ScheduleHandler.
type Domain struct {
	*domain.Durable[*family]
	metrics *metrics.Schedule
}

// New returns a domain without definitions.
func New(env domain.Env, m *metrics.Schedule) *Domain {
	d := &Domain{metrics: m}
	d.Durable = domain.NewDurable(env, domain.Traits{
		Notify: wire.TypeScheduleNotify, Subscribed: func(id uint64) domain.Message { return &wire.ScheduleSubscribeReply{SubscriptionID: id} },
		Cap: wire.CodeScheduleSubscriptionLimit, NotAccepted: wire.CodeScheduleBackendError, Lost: wire.CodeScheduleTimeout,
		DeadlineMs:    env.Limits.CommandDeadlineControlMs,
		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}, func() *family {
		return &family{metrics: m, definitions: domain.NewTable[*definition](), accepted: map[string]*change{}}
	})
	return d
}

var errTooLarge = errors.New("route, cron and payload exceed schedule_entry_bytes_max")

// define checks an entry (H-01, H-06).
func define(e wire.ScheduleEntry) (def *definition, code wire.Code, err error) {
	def = &definition{ScheduleEntry: e}
	if def.route, err = route.Schedule.ParseRoute(e.Route); err != nil {
		return nil, wire.CodeScheduleParseError, err
	}
	if def.size() > bounds.ScheduleEntryBytesMax {
		return nil, wire.CodeScheduleParseError, errTooLarge
	}
	if def.when, err = cron.Parse(e.Cron); err != nil {
		return nil, wire.CodeScheduleInvalidCron, fmt.Errorf("cron: %w", err)
	}
	return def, 0, nil
}

// Create is H-01.
func (d *Domain) Create(s peer.Session, call peer.Call, _ pattern.Route, req wire.ScheduleCreateRequestView) {
	d.create(s, call, []wire.ScheduleEntry{wire.ScheduleEntry(req.Owned())})
}

// CreateBatch is H-03. Its checks have the order of auth.md section 5.
func (d *Domain) CreateBatch(s peer.Session, call peer.Call, req wire.ScheduleCreateBatchRequestView, beyondBound error) {
	denied := false
	for e := range req.Entries.All() {
		r, err := route.Schedule.ParseRoute(string(e.Route))
		if err != nil {
			d.Refuse(s, call, "", wire.CodeScheduleParseError, err.Error())
			return
		}
		denied = denied || !s.AuthorizeRoute(wire.AccessWrite, r)
	}
	switch {
	case denied:
		d.Refuse(s, call, "", wire.CodeScheduleUnauthorized, wire.TextPermissionDenied)
	case beyondBound != nil:
		d.RefuseBound(s, call, beyondBound)
	case req.Entries.Len() == 0:
		d.Reject(s, call, wire.CodeScheduleParseError, "the batch is empty")
	default:
		d.create(s, call, req.Entries.Owned())
	}
}

func (d *Domain) create(s peer.Session, call peer.Call, entries []wire.ScheduleEntry) {
	changes, bytes := make(map[string]*change, len(entries)), 0
	for _, e := range entries {
		def, code, err := define(e)
		if err == nil && changes[def.route.Path()] != nil {
			code, err = wire.CodeScheduleParseError, errors.New("a route occurs twice in the batch")
		}
		if err != nil {
			d.Reject(s, call, code, err.Error())
			return
		}
		changes[def.route.Path()], bytes = &change{def}, bytes+def.size()
	}
	d.Execute(s, call, store.Adding, bytes, func(f *family, _ clock.Instant) { f.store(s, call, changes) })
}

// Cancel is H-02.
func (d *Domain) Cancel(s peer.Session, call peer.Call, r pattern.Route, _ wire.ScheduleCancelRequestView) {
	changes := map[string]*change{strings.Clone(r.Path()): {}}
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, _ clock.Instant) { f.store(s, call, changes) })
}

// list answers when the changes before the request are flushed (ST-04).
func (d *Domain) list(s peer.Session, call peer.Call, page func(*family) domain.Message) {
	d.Execute(s, call, store.Reading, 0, func(f *family, _ clock.Instant) {
		answer := func(call peer.Call) { s.Reply(call, domain.Encode(page(f))) }
		if len(f.accepted) > 0 {
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(call) }) })
		} else {
			answer(call)
		}
	})
}

// List is H-04.
func (d *Domain) List(s peer.Session, call peer.Call, req wire.ScheduleListRequestView) {
	limit := min(req.Limit, bounds.ScheduleListPageMax)
	if !req.HasLimit {
		limit = bounds.ScheduleListDefault
	} else if limit == 0 {
		limit = bounds.ScheduleListPageMax
	}
	d.list(s, call, func(f *family) domain.Message {
		reply := &wire.ScheduleListReply{Total: uint64(f.definitions.Len())}
		if req.Offset < reply.Total {
			from := f.definitions.PathAt(int(req.Offset))
			reply.Entries, _ = f.page(from, limit, len(domain.Encode(reply)), false)
		}
		return reply
	})
}

// ListV2 is H-05.
func (d *Domain) ListV2(s peer.Session, call peer.Call, req wire.ScheduleListV2RequestView) {
	prefix, from, limit := fmt.Sprintf("schedule-list-v1:%d:", s.Family()), "", min(req.Limit, bounds.ScheduleListPageMax)
	if last, ours := strings.CutPrefix(string(req.Continuation), prefix+route.Schedule.Scheme+"://"); ours {
		from = last + "\x00"
	}
	if limit == 0 {
		limit = bounds.ScheduleListDefault
	}
	d.list(s, call, func(f *family) domain.Message {
		reply := &wire.ScheduleListV2Reply{Continuation: prefix, HasContinuation: true}
		reply.Entries, reply.HasMore = f.page(from, limit, len(domain.Encode(reply)), true)
		if reply.HasContinuation = reply.HasMore; reply.HasMore {
			reply.Continuation += reply.Entries[len(reply.Entries)-1].Route
		}
		return reply
	})
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.ScheduleSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.ScheduleUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Load is part of domain.Stored (H-07).
func (d *Domain) Load() error {
	now := d.Clock.Wall()
	err := d.Store.Each(store.ScheduleClaims, func(k store.Key, value []byte) bool {
		var claim uint64
		_, ok := store.ReadNumbers(value, &claim)
		if b := d.Mailbox(k.Family); minute(claim).start().Sub(now) <= bounds.ScheduleClaimAheadSecs*time.Second {
			b.Do(func() { b.Family.served = minute(claim) })
		}
		return ok
	})
	if err != nil {
		return err
	}
	return d.Store.Each(store.Schedules, func(k store.Key, value []byte) bool {
		var e wire.ScheduleEntry
		if e.DecodeValue(value) != nil {
			return false
		}
		def, _, err := define(e)
		if err != nil || def.route.Path() != k.Name {
			return false
		}
		b := d.Mailbox(k.Family)
		b.Do(func() {
			b.Family.count, b.Family.bytes = b.Family.count+1, b.Family.bytes+def.charge()
			b.Family.install(def)
		})
		return true
	})
}

// Check is part of domain.Stored. Load has checked everything.
func (d *Domain) Check() (string, error) {
	var s adminapi.Status
	d.Status(&s)
	return fmt.Sprintf("schedule: %d definitions", s.Schedule.Definitions), nil
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) {
	for _, b := range d.All {
		s.Schedule.Definitions += uint64(b.Family.definitions.Len())
		s.Schedule.Subscriptions += uint64(b.Family.Len())
	}
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var s adminapi.Status
	d.Status(&s)
	d.metrics.Definitions.Set(float64(s.Schedule.Definitions))
}

// Schedules lists definitions for the admin interface.
func (d *Domain) Schedules(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Schedule) bool) error {
	var served minute
	describe := func(def definition) bool { // without the lock, because the next time can be years away
		item := adminapi.Schedule{Route: def.Route, Cron: def.Cron, Mode: def.Mode.String()}
		item.NextAt = def.when.Next(max(served, minuteOf(d.Clock.Wall())).start()).Format(domain.MilliTime)
		if def.last != 0 {
			item.LastAt = def.last.start().Format(domain.MilliTime)
		}
		return yield(item)
	}
	table := func(f *family) domain.Ordered[*definition] {
		served = f.served
		return f.definitions
	}
	return domain.ListTable(ctx, d.Durable, number, describe, table, func(def *definition) (definition, bool) { return *def, sel.Matches(def.route) })
}
