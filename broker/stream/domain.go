// Package stream is the stream domain of the broker: append-only logs that are read by resource, area or realm, or as a whole (stream.md).
//
// A record is stored once, under its resource. Each commit has a reference on the three wider axes. The family keeps only where each log
// begins and ends; records never change, so a page is read from the store without its lock.
package stream

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/kit"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Domain implements domain.Persistent and dispatch.StreamHandler.
type Domain struct {
	*domain.Durable[*family]
	metrics *metrics.Stream
	rules   Rules
	bytes   *share.Pool // S-36

	// RetentionPaused reports whether the rules must neither remove nor hide records at present, because
	// too few nodes of a cluster have them (CL-23). It may be replaced before the store opens.
	RetentionPaused func() bool
	// Lend makes a body readable like a file, or reports that there is no room for it (S-83). It must
	// be set before a session reads.
	Lend func(family uint32, body []byte) (store.File, bool)
}

// New returns a domain without resources. errorForm is the setting stream_error_form.
func New(env domain.Env, m *metrics.Stream, rules Rules, errorForm string) *Domain {
	d := &Domain{metrics: m, rules: rules, bytes: share.NewPool(env.Limits.StreamBatchTotalBytesMax, env.Store.Families())}
	d.RetentionPaused = func() bool { return false }
	traits := kit.StreamTraits(env, m)
	traits.Occupied, traits.OccupiedText, traits.StreamErrorForm = wire.CodeStreamSessionAlreadyActive, textOccupied, errorForm
	d.Durable = domain.NewDurable(env, traits, func() *family { return newFamily(d) })
	return d
}

// Begin is S-10, S-19 and S-35.
func (d *Domain) Begin(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamBeginRequestView) {
	r = r.Clone()
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) { f.begin(s, call, r, now) })
}

// BeginWait is Begin that waits its turn if the resource has an append session (S-72).
func (d *Domain) BeginWait(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamBeginWaitRequestView) {
	r = r.Clone()
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.begin(s, call, r, now.Add(domain.Ms(int64(req.EffectiveWait()))))
	})
}

// use runs an operation of an append session in its turn (S-15).
func (d *Domain) use(s peer.Session, call peer.Call, need store.Need, id uint64, bytes int, operation func(*family, *appender)) {
	d.Execute(s, call, need, bytes, func(f *family, now clock.Instant) {
		a := f.sessions[s.Number()][id]
		if a == nil || a.idleAt <= now {
			d.ReplyError(s, call, wire.CodeStreamSessionNotFound, "the session has no such append session")
			return
		}
		a.idleAt = now.Add(domain.Ms(d.Limits.StreamSessionIdleMs))
		operation(f, a)
	})
}

// Append is S-11 to S-13, S-16 and S-36.
func (d *Domain) Append(s peer.Session, call peer.Call, req wire.StreamAppendRequestView) {
	files, code, text := domain.ParseFiles(req.Files.Owned(), 1)
	if code != 0 {
		d.CountAndReplyError(s, call, code, text)
		return
	}
	headers := req.Headers.Owned()
	if no := checkHeaders(headers); no != nil {
		d.CountAndReplyError(s, call, no.Code, no.Text)
		return
	}
	value := newRecord(req.Discriminator, req.Metadata, req.Body, files.Of(0), headers...)
	d.use(s, call, store.Adding, req.AppendSession, len(value), func(f *family, a *appender) { f.append(a, call, req.ExpectedOffset, value) })
}

// Commit is S-14 and S-17.
func (d *Domain) Commit(s peer.Session, call peer.Call, req wire.StreamCommitRequestView) {
	d.use(s, call, store.Adding, req.AppendSession, 0, func(f *family, a *appender) { f.commit(a, call, req.Sync) })
}

// Rollback is S-15.
func (d *Domain) Rollback(s peer.Session, call peer.Call, req wire.StreamRollbackRequestView) {
	d.use(s, call, store.Reading, req.AppendSession, 0, func(f *family, a *appender) {
		f.end(a)
		s.Reply(call, domain.Success)
	})
}

// Subscribe is W-91 to W-93.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamSubscribeRequestView) {
	d.Register(s, call, sel)
}

// Unsubscribe is W-95.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.StreamUnsubscribeRequestView) {
	d.Unregister(s, call, sel)
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) {
	s.Stream.Retention = make([]string, len(d.rules))
	for i, rule := range d.rules {
		s.Stream.Retention[i] = rule.String()
	}
	for _, b := range d.All {
		s.Stream.Resources += uint64(b.Family.existing)
		s.Stream.AppendSessions += uint64(b.Family.idle.Len())
		s.Stream.Subscriptions += uint64(b.Family.Len())
	}
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var resources, sessions, readers, backlog, writers, followers int
	for _, b := range d.All {
		f := b.Family
		resources, sessions, readers, backlog = resources+f.existing, sessions+f.idle.Len(), readers+f.Readers(), backlog+f.backlog.Len()
		writers, followers = writers+f.WritersWaiting(), followers+f.followers.wheel.Len()
	}
	d.metrics.Resources.Set(float64(resources))
	d.metrics.AppendSessions.Set(float64(sessions))
	d.metrics.WaitingReaders.Set(float64(readers))
	d.metrics.RetentionBacklog.Set(float64(backlog))
	d.metrics.WritersWaiting.Set(float64(writers))
	d.metrics.FollowersWaiting.Set(float64(followers))
}

func resourcesOf(f *family) domain.Ordered[*resource] { return f.resources }

// Streams lists resources for the admin interface.
func (d *Domain) Streams(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Stream) bool) error {
	return domain.ListTable(ctx, d.Durable, number, yield, resourcesOf, func(r *resource) (adminapi.Stream, bool) {
		if r.readable <= r.deleted || !sel.Matches(r.route) {
			return adminapi.Stream{}, false
		}
		rule := d.Find(number).Family.rule(r.route)
		item := adminapi.Stream{
			Route: r.route.Text(), First: r.start(), Next: r.readable, MaxAgeSeconds: rule.Age.Seconds(), MaxBytes: rule.Bytes,
		}
		if r.start() < r.readable {
			item.Bytes = r.bytes - r.unflushed - r.deletedBytes
			item.OldestSeconds = max(d.Clock.Wall().Sub(time.UnixMilli(int64(r.oldestMs))), 0).Round(time.Millisecond).Seconds()
		}
		return item, true
	})
}
