package stream

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family has the resources and append sessions of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	domain    *Domain
	resources btree.Map[string, *resource] // by path
	scopes    map[string]*scope            // by axis.name

	sessions   map[uint64]map[uint64]*appender // by number of the session, and id
	writers    map[string]*appender            // by path, until their COMMIT is done
	idle       domain.Wheel[*appender]         // the open ones
	lastID     uint64
	fresh      int   // open ones whose resource does not exist yet
	routeBytes int64 // of the resources and of those sessions

	merging domain.Queue[*resource] // by the end of their time of S-50

	aging   *btree.BTreeG[*resource] // by when their first record expires
	lookAt  clock.Instant            // when that is compared with the time of day
	backlog domain.Queue[*resource]  // from which retention has something to remove
	cutAt   clock.Instant            // when its budget allows the next cut; clock.Never while one is read
	cutting uint64                   // work of its cuts that are not written yet
}

func newFamily(d *Domain) *family {
	return &family{
		domain: d, scopes: map[string]*scope{}, sessions: map[uint64]map[uint64]*appender{}, writers: map[string]*appender{},
		aging: btree.NewBTreeGOptions(expiresFirst, btree.Options{NoLocks: true}), lookAt: clock.Never,
	}
}

// scope is an area, a realm or the family.
type scope struct {
	next, readable uint64        // behind the last accepted and the last flushed record
	floor          atomic.Uint64 // no reference is in front of it, as readers have found
}

type resource struct {
	head                       // of what is accepted
	readable, unflushed uint64 // offset behind the last flushed record, and the bytes from there on
	route               pattern.Route
	scopes              [inResource]*scope
	hint                *hint // nil in a quiet time

	expiry    int64 // Unix second under which it is in aging, or 0
	inBacklog bool
	corrupt   bool // retention has met corruption, and leaves it alone until the next start
}

func (r *resource) key(f *family, offset uint64) []byte {
	return store.StreamRecords.At(f.Number, r.route.Path(), offset)
}

func (r *resource) save(f *family, batch *store.Batch) {
	batch.Set(store.StreamHeads.Key(f.Number, r.route.Path(), nil), r.encode())
}

func (f *family) create(route pattern.Route) *resource {
	r := &resource{route: route}
	for a := range inResource {
		name := a.name(route.Path())
		if f.scopes[name] == nil {
			f.scopes[name] = &scope{}
		}
		r.scopes[a] = f.scopes[name]
	}
	f.resources.Set(route.Path(), r)
	f.routeBytes += int64(len(route.Text()))
	return r
}

// appender is an append session.
type appender struct {
	session  peer.Session
	id       uint64
	route    pattern.Route
	resource *resource // nil until its first commit
	next     uint64
	records  store.Batch
	bytes    uint64 // S-13
	charged  int64  // S-36

	links      domain.WheelLinks[*appender]
	idleAt     clock.Instant
	committing bool
	behind     domain.Line // BEGIN requests that wait for its COMMIT
}

func (a *appender) Links() *domain.WheelLinks[*appender] { return &a.links }
func (a *appender) Due() clock.Instant                   { return a.idleAt }

func (f *family) begin(a *appender, call peer.Call) {
	s := a.session
	a.resource, _ = f.resources.Get(a.route.Path())
	switch writer := f.writers[a.route.Path()]; {
	case writer != nil && writer.committing:
		writer.behind.Add(f.Postpone(s, call), func(call peer.Call) { f.begin(a, call) })
	case writer != nil:
		f.Decline(s, call, wire.CodeStreamSessionAlreadyActive, "another append session holds the resource")
	case int64(len(f.sessions[s.Number()])) >= f.Limits.StreamSessionsPerSessionMax, int64(f.idle.Len()) >= f.Limits.StreamSessionsPerFamilyMax:
		f.Decline(s, call, wire.CodeStreamBusy, "too many open append sessions")
	case a.resource == nil && int64(f.resources.Len()+f.fresh) >= f.Limits.StreamsPerFamilyMax:
		f.Decline(s, call, wire.CodeStreamBusy, "streams_per_family_max is reached")
	case a.resource == nil && f.routeBytes+int64(len(a.route.Text())) > f.Limits.StreamFamilyBytesMax:
		f.Decline(s, call, wire.CodeStreamBusy, "stream_family_bytes_max is reached")
	default:
		f.open(a, call)
	}
}

func (f *family) open(a *appender, call peer.Call) {
	s := a.session
	f.lastID++
	a.id, a.idleAt = f.lastID, f.Clock.Now().Add(domain.Ms(f.Limits.StreamSessionIdleMs))
	if a.resource == nil {
		f.fresh++
		f.routeBytes += int64(len(a.route.Text()))
	} else {
		a.next = a.resource.next[inResource]
	}
	reply := wire.StreamBeginReply{AppendSession: a.id}
	if s.Negotiated() {
		reply.Data = binary.BigEndian.AppendUint64(nil, a.next)
	}
	if f.sessions[s.Number()] == nil {
		f.sessions[s.Number()] = map[uint64]*appender{}
	}
	f.sessions[s.Number()][a.id], f.writers[a.route.Path()] = a, a
	f.idle.Add(a)
	if !s.Reply(call, domain.Encode(&reply)) {
		f.Drop(s.Number()) // the session ends, and may have been dropped while this request waited
	}
}

func (f *family) append(a *appender, call peer.Call, expected uint64, rec record) {
	_, metadata, body := rec.parts()
	charge := int64(len(rec) + len(a.route.Path()) + store.Overhead)
	switch s := a.session; {
	case expected != a.next:
		f.Decline(s, call, wire.CodeStreamConcurrencyConflict, fmt.Sprintf("concurrency conflict: the next offset is %d, not %d", a.next, expected))
	case len(a.route.Text())+len(metadata)+len(body) > bounds.StreamRecordBytesMax:
		f.Decline(s, call, wire.CodeStreamRecordTooLarge, "route, body and metadata exceed stream_record_bytes_max")
	case int64(len(a.records)) >= f.Limits.StreamBatchEventsMax || int64(a.bytes+rec.size()) > f.Limits.StreamBatchBytesMax:
		f.Decline(s, call, wire.CodeStreamRecordTooLarge, "the commit would exceed stream_batch_events_max or stream_batch_bytes_max")
	case !f.domain.bytes.Take(f.Number, charge):
		f.Decline(s, call, wire.CodeStreamBusy, "open append sessions have reached stream_batch_total_bytes_max")
	default:
		a.records.Set(store.StreamRecords.At(f.Number, a.route.Path(), a.next), rec)
		a.next, a.bytes, a.charged = a.next+1, a.bytes+rec.size(), a.charged+charge
		s.Reply(call, domain.Encode(&wire.StreamAppendReply{AssignedOffset: expected}))
	}
}

var committed = domain.Encode(&wire.StreamCommitReply{})

func (f *family) commit(a *appender, call peer.Call, sync bool) {
	if reason := f.Store.NoRoom(a.records); reason != "" {
		f.Decline(a.session, call, wire.CodeStreamBusy, reason)
		return
	}
	a.committing = len(a.records) > 0
	if f.end(a); !a.committing {
		a.session.Reply(call, committed)
		return
	}
	r := a.resource
	if r == nil {
		r = f.create(a.route)
	}
	c, batch := f.number(r, a), slices.Grow(a.records, int(inResource)+1) // references and head
	a.records = nil
	value := c.encode()
	for axis := range inResource {
		batch.Set(c.key(f.Number, axis), value)
	}
	r.save(f, &batch)
	request, within := f.Hold(a.session, call), store.Buffered
	if sync {
		within = time.Duration(0)
	}
	f.Store.Submit(store.Change{Batch: batch, Within: within,
		Done: func() {
			f.Do(func() {
				delete(f.writers, a.route.Path())
				request.Reply(committed)
				a.behind.Start()
			})
		},
		Flushed: func() { f.Do(func() { f.publish(r, c, a.bytes) }) },
	})
}

// number gives the records of an append session their offsets and their time.
func (f *family) number(r *resource, a *appender) reference {
	at, ms := r.next, uint64(max(f.Clock.Wall().UnixMilli(), 0))
	for axis, s := range r.scopes {
		at[axis] = s.next
		s.next += uint64(len(a.records))
	}
	if r.first == at[inResource] {
		r.oldestMs, r.newestMs = ms, ms
	}
	r.newestMs = max(r.newestMs, ms)
	c := reference{count: uint64(len(a.records)), path: r.route.Path()}
	for i, op := range a.records {
		c.last = at.plus(uint64(i))
		record(op.Value).stamp(c.last, ms, r.newestMs)
	}
	a.records[c.count-1].Value[endsCommit] = 1
	r.next, r.bytes, r.unflushed = c.last.plus(1), r.bytes+a.bytes, r.unflushed+a.bytes
	return c
}

// publish makes a flushed commit readable (S-33).
func (f *family) publish(r *resource, c reference, bytes uint64) {
	r.readable, r.unflushed = c.last[inResource]+1, r.unflushed-bytes
	for a, s := range r.scopes {
		s.readable = c.last[a] + 1
	}
	f.domain.metrics.RecordsInTotal.Add(float64(c.count))
	f.domain.metrics.BytesInTotal.Add(float64(bytes))
	f.plan(r)
	switch first := c.last.plus(1 - c.count); {
	case r.hint == nil && f.Len() > 0:
		r.hint = &hint{first: first, last: c.last, count: c.count}
		f.announce(r)
	case r.hint != nil && r.hint.count == 0:
		r.hint.first, r.hint.last, r.hint.count = first, c.last, c.count
	case r.hint != nil:
		r.hint.last, r.hint.count = c.last, r.hint.count+c.count
	}
}

// hint has the commits of a resource that are not notified yet.
type hint struct {
	first, last offsets
	count       uint64
	due         clock.Instant
}

// announce notifies what is merged and begins to merge anew, or begins a quiet time (S-50, S-51).
func (f *family) announce(r *resource) {
	h := r.hint
	if h.count == 0 {
		r.hint = nil
		return
	}
	f.Notify(r.route, func() domain.Message {
		return &wire.StreamNotify{ConcreteRoute: r.route.Text(), JSON: fmt.Sprintf(`{"event":"committed",`+
			`"first_resource_offset":%d,"last_resource_offset":%d,"first_area_offset":%d,"last_area_offset":%d,`+
			`"first_realm_offset":%d,"last_realm_offset":%d,"batch_size":%d}`,
			h.first[inResource], h.last[inResource], h.first[inArea], h.last[inArea], h.first[inRealm], h.last[inRealm], h.count)}
	})
	h.count, h.due = 0, f.Clock.Now().Add(domain.Ms(f.Limits.StreamNotifyMergeMs))
	f.merging.Push(r)
}

// end closes an append session. The resource is free unless it commits.
func (f *family) end(a *appender) {
	delete(f.sessions[a.session.Number()], a.id)
	f.idle.Remove(a)
	f.domain.bytes.Release(f.Number, a.charged)
	if a.resource == nil {
		f.fresh--
		f.routeBytes -= int64(len(a.route.Text()))
	}
	if !a.committing {
		delete(f.writers, a.route.Path())
	}
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	due := min(f.Base.Due(), f.idle.Next(), f.lookAt)
	if f.merging.Len() > 0 {
		due = min(due, (*f.merging.First()).hint.due)
	}
	if f.mayCut() {
		due = min(due, f.cutAt)
	}
	return due
}

// Serve is part of domain.DurableFamily.
func (f *family) Serve(now clock.Instant) {
	for a := range f.idle.Expired(now, bounds.StorageSliceMax) {
		f.end(a)
	}
	for n := 0; n < bounds.StorageSliceMax && !f.Paused() && f.merging.Len() > 0 && (*f.merging.First()).hint.due <= now; n++ {
		f.announce(f.merging.Pop())
	}
	f.age(now)
	f.retain(now)
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	for _, a := range f.sessions[session] {
		f.end(a)
	}
	delete(f.sessions, session)
}
