package stream

import (
	"container/list"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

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
	resources *domain.Table[*resource] // by path
	scopes    map[string]*scope        // by axis.name
	existing  int                      // resources that have been written and not deleted
	usage     [classes]usage
	empty     list.List // the vacant resources, oldest first
	evictions evictions

	sessions   map[uint64]map[uint64]*appender // by number of the session, and id
	idle       domain.Wheel[*appender]         // the open ones
	lastID     uint64
	admissions domain.Queue[*resource] // with more writers to start

	accepted    uint64               // commits so far
	syncedFor   uint64               // accepted, when a follower last asked for an fsync
	unpublished domain.Queue[commit] // the last of them, until they are flushed
	followers   followers
	feeds       feeds
	merging     domain.Queue[*resource] // by the end of their time of S-50

	deleting int      // deletions and retention settings that are not flushed
	hidden   sync.Map // resource.hidden by path, for readers without the lock

	settings settings

	aging   *btree.BTreeG[*resource] // by when their first record expires
	lookAt  clock.Instant            // when that is compared with the time of day
	backlog domain.Queue[*resource]  // from which retention has something to remove
	cutAt   clock.Instant            // when its budget allows the next cut; clock.Never while one is read
	cutting uint64                   // work of its cuts that are not written yet
}

func newFamily(d *Domain) *family {
	return &family{
		domain: d, resources: domain.NewTable[*resource](), scopes: map[string]*scope{global.name(""): {}},
		evictions: evictions{byName: map[string]*eviction{}}, sessions: map[uint64]map[uint64]*appender{},
		aging: btree.NewBTreeGOptions(expiresFirst, btree.Options{NoLocks: true}), lookAt: clock.Never,
		settings: settings{byPath: domain.NewTable[setting]()},
	}
}

// appender is an append session.
type appender struct {
	session  peer.Session
	id       uint64
	resource *resource
	next     uint64
	records  store.Batch
	bytes    uint64       // S-13
	charged  int64        // S-36
	holds    domain.Holds // of the files that its records name

	domain.WheelLinks[*appender]
	idleAt  clock.Instant
	opening bool        // its reply waits for earlier writes
	behind  domain.Line // BEGIN requests that wait for that too, since its client may be gone by then
}

func (a *appender) Due() clock.Instant { return a.idleAt }

// begin executes BEGIN, and BEGIN_WAIT with a deadline that may be in the future.
func (f *family) begin(s peer.Session, call peer.Call, route pattern.Route, deadline clock.Instant) {
	f.lookUp(s, call, inResource, route.Path(), func(p past) {
		switch r, _ := f.resources.Get(route.Path()); {
		case !f.taken(r):
			f.open(s, call, route, r, p)
		case call.Type == wire.TypeStreamBegin && r.session != nil && r.session.opening:
			r.session.behind.Add(f.Postpone(s, call), func(call peer.Call) { f.begin(s, call, route, deadline) })
		default:
			f.await(r, s, call, deadline, len(route.Text()), nil, func(call peer.Call) { f.open(s, call, route, r, p) })
		}
	})
}

// open starts an append session on a resource without a writer, which is nil if it is not in memory.
func (f *family) open(s peer.Session, call peer.Call, route pattern.Route, r *resource, p past) {
	var reason string
	if int64(len(f.sessions[s.Number()])) >= f.Limits.StreamSessionsPerSessionMax || int64(f.idle.Len()) >= f.Limits.StreamSessionsPerFamilyMax {
		reason = "too many open append sessions"
	} else if !r.hasSlot() {
		reason = f.noSlot(usageOf(route))
	}
	if reason != "" {
		f.ReplyError(s, call, wire.CodeStreamBusy, reason)
		return
	}
	if r == nil {
		r = f.create(route, p)
	}
	f.lastID++
	a := &appender{session: s, id: f.lastID, resource: r, next: r.next[inResource], idleAt: f.Clock.Now().Add(domain.Ms(f.Limits.StreamSessionIdleMs))}
	if f.sessions[s.Number()] == nil {
		f.sessions[s.Number()] = map[uint64]*appender{}
	}
	f.sessions[s.Number()][a.id], r.session = a, a
	f.idle.Add(a)
	f.review(r)
	f.evictVacant()
	reply := domain.Encode(a.opened(call.Type))
	a.opening = true
	f.afterWrites(r, s, call, func(call peer.Call) {
		a.opening = false
		if !s.Reply(call, reply) {
			f.end(a)
			f.Drop(s.Number()) // the session ends, and may have been dropped while this request waited
		}
		a.behind.Start()
	}, func() {
		f.end(a)
		a.behind.Start()
	})
}

// opened returns the reply of BEGIN or BEGIN_WAIT (S-19).
func (a *appender) opened(request wire.MessageType) domain.Message {
	if request == wire.TypeStreamBeginWait {
		return &wire.StreamBeginWaitReply{AppendSession: a.id, NextOffset: a.next}
	}
	reply := &wire.StreamBeginReply{AppendSession: a.id}
	if a.session.Negotiated() {
		reply.Data = binary.BigEndian.AppendUint64(nil, a.next)
	}
	return reply
}

func (f *family) append(a *appender, call peer.Call, expected uint64, rec record) {
	route := a.resource.route
	charge := int64(len(rec) + len(route.Path()) + store.Overhead)
	hold, code, text := domain.HoldItems(f.Store, rec.files())
	switch s, no := a.session, rec.check(route); {
	case expected != a.next:
		f.ReplyError(s, call, wire.CodeStreamConcurrencyConflict, textConflict(a.next, expected))
	case no != nil:
		f.ReplyError(s, call, no.Code, no.Text)
	case code != 0:
		f.ReplyError(s, call, code, text)
	case int64(len(a.records)) >= f.Limits.StreamBatchEventsMax || int64(a.bytes+rec.size()) > f.Limits.StreamBatchBytesMax:
		f.ReplyError(s, call, wire.CodeStreamRecordTooLarge, textCommitTooLarge)
	case !f.domain.bytes.Take(f.Number, charge):
		f.ReplyError(s, call, wire.CodeStreamBusy, "open append sessions have reached stream_batch_total_bytes_max")
	default:
		a.records.Set(store.StreamRecords.At(f.Number, route.Path(), a.next), rec)
		a.next, a.bytes, a.charged = a.next+1, a.bytes+rec.size(), a.charged+charge
		a.holds.Add(hold)
		s.Reply(call, domain.Encode(&wire.StreamAppendReply{AssignedOffset: expected}))
		return
	}
	hold.Release()
}

var committed = domain.Encode(&wire.StreamCommitReply{})

func (f *family) commit(a *appender, call peer.Call, sync bool) {
	if reason := f.Store.NoRoom(a.records); reason != "" {
		f.ReplyError(a.session, call, wire.CodeStreamBusy, reason)
		return
	}
	if len(a.records) == 0 {
		a.session.Reply(call, committed)
	} else {
		batch := slices.Grow(a.records, commitOps)
		f.accept(a.resource, &batch, len(batch), a.bytes)
		f.submitCommit(a.resource, batch, f.Hold(a.session, call), committed, sync)
	}
	f.end(a)
}

// commit is records of one resource that have their offsets.
type commit struct {
	reference
	resource *resource
	bytes    uint64
}

// commitOps is what accept adds to a batch: the references and the head.
const commitOps = int(inResource) + 1

// accept makes one commit of the last records in a batch. The caller submits the batch before it releases the lock, lowers
// resource.writing when that is done, and publishes the commit when it is flushed.
func (f *family) accept(r *resource, batch *store.Batch, count int, bytes uint64) {
	records := (*batch)[len(*batch)-count:]
	for _, op := range records {
		if rec := record(op.Value); rec.hasFiles() {
			f.Store.SetFiles(batch, op.Key, rec.files())
			bytes += domain.FileBytes(rec.files())
		}
	}
	c := f.number(r, records, bytes)
	value := c.encode()
	for axis := range inResource {
		batch.Set(c.key(f.Number, axis), value)
	}
	r.save(f, batch)
	r.writing++
	f.accepted++
	f.unpublished.Push(commit{c, r, bytes})
	f.review(r)
}

// number gives records their offsets and their time.
func (f *family) number(r *resource, records store.Batch, bytes uint64) reference {
	wall := f.Clock.Wall()
	at, ms, agesFromMs := r.next, unixMs(wall), unixMs(clock.Latest(f.Clock, wall))
	for axis, s := range r.scopes {
		at[axis] = s.next
		s.next += uint64(len(records))
	}
	if r.first == at[inResource] {
		r.oldestMs, r.newestMs = agesFromMs, agesFromMs
	}
	r.newestMs = max(r.newestMs, agesFromMs)
	c := reference{count: uint64(len(records)), path: r.route.Path()}
	for i, op := range records {
		c.last = at.plus(uint64(i))
		record(op.Value).stamp(c.last, ms, r.newestMs)
	}
	records[c.count-1].Value[endsCommit] = 1
	r.next, r.bytes, r.unflushed = c.last.plus(1), r.bytes+bytes, r.unflushed+bytes
	return c
}

// publishUpTo publishes the family's commits in order, up to a flushed one. The earlier ones are flushed too, even if the store has yet
// to say so (ST-02).
func (f *family) publishUpTo(sequence uint64) {
	for f.accepted-uint64(f.unpublished.Len()) < sequence {
		c := f.unpublished.Pop()
		f.publish(c.resource, c.reference, c.bytes)
	}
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
	first := c.last.plus(1 - c.count)
	f.tellFollowers(r, first)
	f.wakeFeeds(r, first)
	switch {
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

// end closes an append session, unless it is closed, and passes its resource on.
func (f *family) end(a *appender) {
	r := a.resource
	if r.session != a {
		return
	}
	delete(f.sessions[a.session.Number()], a.id)
	f.idle.Remove(a)
	f.domain.bytes.Release(f.Number, a.charged)
	a.holds.Release()
	r.session = nil
	f.admit(r)
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.admissions.Len() > 0 {
		return 0
	}
	due := min(f.Base.Due(), f.idle.Next(), f.followers.due(), f.lookAt)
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
	f.continueAdmitting()
	f.serveFollowers(now)
	f.age(now)
	f.retain(now)
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	for _, a := range f.sessions[session] {
		f.end(a)
	}
	delete(f.sessions, session)
	f.followers.drop(session)
}
