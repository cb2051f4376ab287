// Package schedule is the schedule domain of the broker: cron definitions that survive restarts (schedule.md).
//
// All definitions are in memory, and each minute a family walks through them twice, in slices. The round of live.go
// delivers occurrences to subscribers at most once. The pass of jobs.go turns the occurrences of definitions with a
// queue into messages, each in one store batch with the claim that prevents a second one. Intervals that
// are due within minutes get the same two walks each second (cadence.go).
package schedule

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cron"
)

// Domain implements domain.Persistent and dispatch.ScheduleHandler.
type Domain struct {
	*domain.Durable[*family]
	metrics *metrics.Schedule
	queues  *queue.Domain
}

// New returns a domain without definitions, whose jobs go to queues.
func New(env domain.Env, m *metrics.Schedule, queues *queue.Domain) *Domain {
	d := &Domain{metrics: m, queues: queues}
	d.Durable = domain.NewDurable(env, domain.Traits{
		Notify: wire.TypeScheduleNotify, Subscribed: func(id uint64) domain.Message { return &wire.ScheduleSubscribeReply{SubscriptionID: id} },
		Cap: wire.CodeScheduleSubscriptionLimit, NotAccepted: wire.CodeScheduleBackendError, Lost: wire.CodeScheduleTimeout,
		DeadlineMs:    env.Limits.CommandDeadlineControlMs,
		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}, func() *family {
		return newFamily(m, queues)
	})
	return d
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
			d.ReplyDispatchError(s, call, wire.CodeScheduleParseError, err.Error())
			return
		}
		denied = denied || !s.AuthorizeRoute(wire.AccessWrite, r)
	}
	switch {
	case denied:
		d.ReplyDispatchError(s, call, wire.CodeScheduleUnauthorized, wire.TextPermissionDenied)
	case beyondBound != nil:
		d.ReplyDispatchLimitError(s, call, beyondBound)
	case req.Entries.Len() == 0:
		d.CountAndReplyError(s, call, wire.CodeScheduleParseError, "the batch is empty")
	default:
		entries := req.Entries.Owned()
		for _, e := range entries {
			peer.Audit(s, call, e.Route, "cron", e.Cron)
		}
		d.create(s, call, entries)
	}
}

func (d *Domain) create(s peer.Session, call peer.Call, entries []wire.ScheduleEntry) {
	changes, bytes := make(map[string]*change, len(entries)), 0
	var misleading []*definition
	for _, e := range entries {
		def, code, err := define(e, nil)
		if err == nil && changes[def.route.Path()] != nil {
			code, err = wire.CodeScheduleParseError, errors.New("a route occurs twice in the batch")
		}
		if err != nil {
			d.CountAndReplyError(s, call, code, err.Error())
			return
		}
		changes[def.route.Path()], bytes = &change{def}, bytes+def.size()
		if cron.Warning(e.Cron) != "" {
			misleading = append(misleading, def)
		}
	}
	d.Execute(s, call, store.Adding, bytes, func(f *family, _ clock.Instant) {
		for path := range changes {
			if f.latest(path).hasQueue() { // the client may not know of queues, and would turn jobs into live pushes
				f.ReplyError(s, call, wire.CodeScheduleInvalidTarget,
					"the schedule has a queue, which create would remove; use define, or cancel it first")
				return
			}
		}
		if i := slices.IndexFunc(misleading, f.changesCron); i >= 0 {
			f.ReplyError(s, call, wire.CodeScheduleInvalidCron, "cron: "+cron.Warning(misleading[i].Cron))
			return
		}
		f.store(s, call, changes, success)
	})
}

// changesCron reports whether the definition's route stores another expression, or none. An expression that does not
// do what it seems to is accepted only where it is stored, so that a program can still repeat its definitions.
func (f *family) changesCron(def *definition) bool {
	stored := f.latest(def.route.Path())
	return stored == nil || stored.Cron != def.Cron
}

func success() []byte { return domain.Success }

// Define stores a definition with its options, in place of any other on its route (H-15).
func (d *Domain) Define(s peer.Session, call peer.Call, _ pattern.Route, view wire.ScheduleDefineRequestView) {
	req := view.Owned()
	t, err := targetOf(&req)
	if err != nil {
		d.CountAndReplyError(s, call, wire.CodeScheduleInvalidTarget, err.Error())
		return
	}
	if t != nil && !s.AuthorizeRoute(queue.SendAccess(req.Replace), t.queue) {
		d.ReplyDispatchError(s, call, wire.CodeScheduleUnauthorized, wire.TextPermissionDenied)
		return
	}
	if text := d.cannotStore(t); text != "" {
		d.ReplyDispatchError(s, call, wire.CodeScheduleBackendError, text)
		return
	}
	e := wire.ScheduleEntry{Route: req.Route, Payload: req.Payload}
	if req.Single {
		e.Mode = wire.ScheduleDeliveryModeSingle
	}
	if e.Cron, err = cron.WithZone(req.Cron, req.TimeZone); err != nil {
		d.CountAndReplyError(s, call, wire.CodeScheduleInvalidCron, "cron: "+err.Error())
		return
	}
	def, code, err := define(e, t)
	if err != nil {
		d.CountAndReplyError(s, call, code, err.Error())
		return
	}
	reply := wire.ScheduleDefineReply{Warning: cron.Warning(e.Cron)}
	d.Execute(s, call, store.Adding, def.size(), func(f *family, _ clock.Instant) {
		if reply.Warning != "" && f.changesCron(def) {
			f.ReplyError(s, call, wire.CodeScheduleInvalidCron, "cron: "+reply.Warning)
			return
		}
		f.store(s, call, map[string]*change{def.route.Path(): {def}}, func() []byte {
			present := f.look()
			reply.NextAt = uint64(def.nextAt(present, f.cadenceOf(def).served).UnixMilli())
			return domain.Encode(&reply)
		})
	})
}

// Cancel removes a definition, and succeeds if there is none (H-02).
func (d *Domain) Cancel(s peer.Session, call peer.Call, r pattern.Route, _ wire.ScheduleCancelRequestView) {
	changes := map[string]*change{strings.Clone(r.Path()): {}}
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, _ clock.Instant) { f.store(s, call, changes, success) })
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.ScheduleSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.ScheduleUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Load is part of domain.Persistent (H-07).
func (d *Domain) Load() error { return d.load(d.Store.Serving()) }

// LoadFamily is Load for one family that is not loaded.
func (d *Domain) LoadFamily(number uint32) error { return d.load(d.Store.For(number).Rows()) }

func (d *Domain) load(stored store.Reader) error {
	now := d.Clock.Wall()
	err := stored.Each(store.ScheduleClaims, func(k store.Key, value []byte) bool {
		var claim uint64
		_, ok := store.ReadNumbers(value, &claim)
		b := d.Mailbox(k.Family)
		c := &b.Family.minutes
		if k.Name == secondsClaim {
			c = &b.Family.seconds
		}
		if served := second(claim) * c.tick; !served.farAheadOf(now) {
			b.Do(func() { c.served = served })
		}
		return ok
	})
	if err != nil {
		return err
	}
	if err := stored.Each(store.Schedules, d.loadDefinition); err != nil {
		return err
	}
	var furthest second
	err = stored.Each(store.ScheduleTargets, func(k store.Key, value []byte) (ok bool) {
		t, misses, ok := decodeTarget(value)
		furthest = max(furthest, t.claimed)
		d.With(k.Family, func(f *family) { ok = ok && k.Suffix == "" && f.loadTarget(k.Name, t, misses) })
		return ok
	})
	if err != nil {
		return err
	}
	if furthest.farAheadOf(now) {
		d.Steps.Report(now.Sub(furthest.start()))
	}
	return stored.Each(store.ScheduleOptions, func(k store.Key, value []byte) (ok bool) {
		d.With(k.Family, func(f *family) { ok = f.loadOptions(k, value) })
		return ok
	})
}

func (d *Domain) loadDefinition(k store.Key, value []byte) bool {
	def := decodeDefinition(k, value)
	if def == nil {
		return false
	}
	d.With(k.Family, func(f *family) {
		f.count, f.bytes = f.count+1, f.bytes+def.charge()
		f.intervals += def.intervals()
		f.install(k.Name, def)
	})
	return true
}

// loadTarget gives a loaded definition its queue, and reports whether that is possible.
func (f *family) loadTarget(path string, t *target, misses uint64) bool {
	def, found := f.definitions.Get(path)
	if !found {
		return false
	}
	f.recharge(def, func() { def.target, def.misses = t, misses })
	c := f.cadenceOf(def)
	c.withQueue++
	c.retryAt = 0
	return def.size() <= bounds.ScheduleEntryBytesMax
}

// Check is part of domain.Persistent. Load has checked everything.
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
	d.Steps.Look() // so that a clock step is logged also where no domain watches the clock
	var s adminapi.Status
	d.Status(&s)
	d.metrics.Definitions.Set(float64(s.Schedule.Definitions))
}
