package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The model sends random requests of all domains and two families, and predicts every answer. It keeps the durable changes in the order
// in which it has sent them, which is the one order of ST-02.

const families = 2

// modelLimits are so small that short histories reach them.
func modelLimits(l *bounds.Limits) {
	l.StorageMemtableBytes = 1 << 14
	l.KVKeyBytesMax, l.KVTxPerSessionMax, l.KVTxPerFamilyMax = 2, 2, 3
	l.KVTxMutationsMax, l.KVTxBytesMax, l.KVTxTotalBytesMax = 6, 14_000, 15_000
	l.KVTxIdleMs, l.KVTxAgeMs = 400, 600
	l.QueueKeyMs, l.QueueResumeMs = 1000*longSecs, 1000*longSecs
}

// place is a route in a family. The schedules of a family are one place.
type place struct {
	family uint32
	route  string
}

// pairs are the content of a place. They are never changed.
type pairs map[string]string

func (p pairs) with(key, value string) pairs {
	changed := pairs{key: value}
	for k, v := range p {
		if k != key {
			changed[k] = v
		}
	}
	return changed
}

func (p pairs) without(gone func(key string) bool) pairs {
	changed := maps.Clone(p)
	maps.DeleteFunc(changed, func(key, _ string) bool { return gone(key) })
	return changed
}

// String leaves out the padding of the values.
func (p pairs) String() string {
	return strings.ReplaceAll(fmt.Sprintf("%q", map[string]string(p)), padding, "")
}

type data map[place]pairs

func (d data) equal(other data) bool {
	return !slices.ContainsFunc(places, func(p place) bool { return !maps.Equal(d[p], other[p]) })
}

const (
	queueRoute  = "queue://r/a/q"
	streamRoute = "stream://r/a/s"
	schedules   = "schedule://r/a/s/"
	padding     = "."
)

// One route of KV begins as the other does (K-20).
var kvRoutes = []string{"kv://r/a/k", "kv://r/a/kk"}

var places = func() (all []place) {
	for family := range uint32(families) {
		for _, route := range append([]string{queueRoute, streamRoute, schedules}, kvRoutes...) {
			all = append(all, place{family + 1, route})
		}
	}
	return all
}()

// change is one durable change with the content that it leaves in its place.
type change struct {
	place
	content  pairs
	request  *storetest.Request
	session  *storetest.Session // of KV, which may end before the answer
	sync     bool
	answered clock.Instant // Never before
	done     func()        // is called once when it is answered
}

type model struct {
	testing.TB
	*rand.Rand
	world  *storetest.World
	values int
	tokens map[string][]uint64 // of the KEEP requests of all lifetimes, by body
	lazy   bool                // no request asks for a flush, so that only the timer of the store makes changes durable

	// Of one lifetime.
	atStart, latest data
	changes         []*change
	durable         int // so many of them must survive
	stalled         bool
	others          map[uint32]*storetest.Session // by family, for all but KV
	reserved        map[uint32][]wire.QueueDelivery
	kv              kvModel
}

// powerFailed ends a lifetime of the model from the request that has noticed it.
type powerFailed struct{}

// begin starts a lifetime with that data.
func (m *model) begin(d data) {
	m.atStart, m.latest, m.changes, m.durable, m.stalled = d, maps.Clone(d), nil, 0, false
	m.others, m.reserved = map[uint32]*storetest.Session{}, map[uint32][]wire.QueueDelivery{}
	for family := range uint32(families) {
		m.others[family+1] = m.session(family + 1)
	}
	m.kv = kvModel{model: m}
}

// untilDark calls f, which ends where it notices that the power has failed.
func (m *model) untilDark(f func()) {
	defer func() {
		if cause := recover(); cause != nil && cause != (powerFailed{}) {
			panic(cause)
		}
	}()
	f()
}

func (m *model) session(family uint32) *storetest.Session {
	s := m.world.Session()
	s.FamilyNumber = family
	return s
}

func (m *model) oneIn(n int) bool { return m.IntN(n) == 0 }

func (m *model) wantsSync() bool { return m.oneIn(3) && !m.lazy }

func pick[T any](m *model, all []T) T { return all[m.IntN(len(all))] }

// value returns a text that no other has. Some span several blocks of the disk.
func (m *model) value() string {
	m.values++
	return fmt.Sprint(m.values) + strings.Repeat(padding, pick(m, []int{0, 0, 300, 3000, 9000}))
}

// expect checks the answer of a request.
func (m *model) expect(r *storetest.Request, want wire.Code, reply storetest.Decoder) {
	m.Helper()
	if got := r.Result(reply); got == storetest.Lost {
		panic(powerFailed{})
	} else if got != want {
		m.Fatalf("the result is %v, want %v", got, want)
	}
}

func (m *model) call(s *storetest.Session, typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
	m.Helper()
	r := s.Send(typ, request)
	m.world.Settle()
	m.expect(r, 0, reply)
}

// note adds a change whose request is sent.
func (m *model) note(c *change) {
	c.answered, m.changes, m.latest[c.place] = clock.Never, append(m.changes, c), c.content
}

// settle is ST-03: a change is answered unless the disk is stalled, and then it is durable, at once or after storage_flush_ms.
func (m *model) settle() {
	m.world.Settle()
	now, dark := m.world.Clock.Now(), m.world.Dark()
	for i, c := range m.changes {
		switch {
		case c.answered != clock.Never:
			if !dark && !m.stalled && now.Sub(c.answered) >= domain.Ms(m.world.Limits.StorageFlushMs) {
				m.durable = max(m.durable, i+1)
			}
		case !m.stalled:
			if c.answered = now; c.session == nil || slices.Contains(m.kv.sessions, c.session) {
				m.expect(c.request, 0, nil)
			}
			if c.sync && c.request.Answered() {
				m.durable = i + 1
			}
			if c.done != nil {
				c.done()
			}
		case c.request.Answered():
			m.Fatalf("a change of %v is answered although the disk is stalled", c.place)
		}
	}
	m.kv.decideResumed()
	if m.world.Dark() {
		panic(powerFailed{})
	}
	m.kv.checkHints()
}

func (m *model) step() {
	family := uint32(1 + m.IntN(families))
	switch n := m.IntN(100); {
	case m.stalled && n < 12:
		m.stalled = false
		m.world.Resume()
	case n < 68:
		m.kv.step()
	case n < 72:
		m.enqueue(place{family, queueRoute})
	case n < 75:
		m.enqueueKeyed(place{family, queueRoute})
	case n < 84:
		m.work(place{family, queueRoute})
	case n < 88:
		m.schedule(place{family, schedules})
	case n < 92:
		m.appendRecords(place{family, streamRoute})
	case m.stalled:
	case n < 95:
		m.stalled = true
		m.world.Stall()
	default:
		m.world.Advance(pick(m, []time.Duration{20, 100, 300}) * time.Millisecond)
	}
	m.settle()
}

// busy reports whether a change of a place waits for the disk.
func (m *model) busy(p place) bool {
	return slices.ContainsFunc(m.changes, func(c *change) bool { return c.place == p && c.answered == clock.Never })
}

func (m *model) schedule(p place) {
	if m.busy(p) || m.lazy {
		return
	}
	s, names := m.others[p.family], m.Perm(3)
	route := fmt.Sprint(p.route, names[0])
	if _, present := m.latest[p][route]; present && m.oneIn(2) {
		r := s.Send(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: route})
		m.note(&change{place: p, content: m.latest[p].without(func(key string) bool { return key == route }), request: r, sync: true})
		return
	}
	batch, content := &wire.ScheduleCreateBatchRequest{}, m.latest[p]
	for _, name := range names[:2] {
		e := wire.ScheduleEntry{Route: fmt.Sprint(p.route, name), Cron: "0 12 * * *", Payload: []byte(m.value())}
		batch.Entries, content = append(batch.Entries, e), content.with(e.Route, string(e.Payload))
	}
	m.note(&change{place: p, content: content, request: s.Send(wire.TypeScheduleCreateBatch, batch), sync: true})
}

func (m *model) appendRecords(p place) {
	if m.busy(p) {
		return
	}
	var begun wire.StreamBeginReply
	s, content, sync := m.others[p.family], m.latest[p], m.wantsSync()
	m.call(s, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: p.route}, &begun)
	for range 1 + m.IntN(2) {
		offset, body := uint64(len(content)), m.value()
		m.call(s, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: offset, Body: []byte(body)}, nil)
		content = content.with(fmt.Sprint(offset), body)
	}
	r := s.Send(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: sync})
	m.note(&change{place: p, content: content, request: r, sync: sync})
}

// read returns what clients find.
func (m *model) read() data {
	found := data{}
	for _, p := range places {
		s, content := m.session(p.family), pairs{}
		for m.readPage(s, p.route, content) {
		}
		s.End()
		found[p] = content
	}
	return found
}

// readPage adds to the content of a route, and reports whether there may be more.
func (m *model) readPage(s *storetest.Session, route string, content pairs) (more bool) {
	switch route {
	case queueRoute:
		m.readQueue(s, content)
		return false
	case streamRoute:
		var reply wire.StreamReadReply
		m.call(s, wire.TypeStreamRead, &wire.StreamReadRequest{Selector: route, FromOffset: uint64(len(content)), Limit: 100}, &reply)
		for _, item := range reply.Page.Items {
			content[fmt.Sprint(item.Content.Stored.Entry.ResourceOffset)] = string(item.Content.Stored.Entry.Body)
		}
		return reply.Page.HasMore
	case schedules:
		var reply wire.ScheduleListV2Reply
		m.call(s, wire.TypeScheduleListV2, &wire.ScheduleListV2Request{}, &reply)
		for _, e := range reply.Entries {
			content[e.Route] = string(e.Payload)
		}
		return false
	}
	var begun wire.KVBeginReply
	m.call(s, wire.TypeKVBegin, &wire.KVBeginRequest{Route: route}, &begun)
	scan := &wire.KVScanRequest{Tx: begun.Tx, Route: route}
	for page := (wire.KVScanReply{HasMore: true}); page.HasMore; {
		m.call(s, wire.TypeKVScan, scan, &page)
		for _, pair := range page.Pairs {
			content[string(pair.Key)] = string(pair.Value)
			scan.Start, scan.HasStart, scan.StartExclusive = pair.Key, true, true
		}
	}
	return false
}

// checkSurvivors is ST-02 and ST-03: what was found is a prefix of the changes, with all that are durable. It returns how many are lost.
func (m *model) checkSurvivors(found data) (lost int) {
	prefix := maps.Clone(m.atStart)
	for n := 0; ; n++ {
		if n >= m.durable && prefix.equal(found) {
			return len(m.changes) - n
		}
		if n == len(m.changes) {
			m.Fatalf("no prefix of %d to %d changes has survived\nfound %v\nall   %v", m.durable, n, found, prefix)
		}
		prefix[m.changes[n].place] = m.changes[n].content
	}
}
