package stream_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/reference"
)

var (
	crashes   = flag.Int("crashes", 50, "power cuts of TestModel")
	firstSeed = flag.Uint64("seed", 0, "of the first history of TestModel")
)

const crashesPerHistory = 10

// The routes of the model. Names that begin with each other must stay apart.
var paths = []string{"r/a/x", "r/a/xx", "r/aa/x", "r/aa/xx", "rr/a/x", "rr/aa/xx"}

// name is a resource of a family.
type name struct {
	family uint32
	path   string
}

// entry is a record of the model.
type entry struct {
	name
	wire.StreamAppendRequest
	at                [inResource + 1]uint64
	created, agesFrom time.Time
	ends              bool // its commit
}

func (e *entry) size() uint64 { return uint64(len(e.Body) + len(e.Metadata) + len(e.Discriminator)) }

// matches compares a path with the first segments of a selector.
func matches(selector, path string, segments int) bool {
	have := strings.Split(path, "/")
	for i, want := range segmentsOf(selector)[:segments] {
		if want != "*" && want != have[i] {
			return false
		}
	}
	return true
}

// front is what the model knows of the front of a resource.
type front struct {
	first       uint64 // as last seen
	least, most uint64 // what an operator has dropped, and what drops and rules have allowed to go
}

// consumer stores its position, and its continuation, for ever.
type consumer struct {
	family uint32
	query
	clauses []wire.StreamCondition
}

// model is stream.md as one list of all records in the order of their commits.
type model struct {
	*world
	*rand.Rand
	rules     stream.Rules
	log       []*entry
	durable   int // records that no crash may take: answered with sync, shown, or older than storage_flush_ms
	fronts    map[name]*front
	consumers []*consumer
	bodies    int
	counts    map[string]int

	// Of this lifetime.
	clients  [2]client // by family, from 1
	sessions map[name]*openSession
}

type openSession struct {
	*writer
	records []wire.StreamAppendRequest
}

func pick[T any](m *model, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m *model) anyName() name { return name{pick[uint32](m, 1, 1, 1, 2), pick(m, paths...)} }

func (m *model) anySelector() string {
	segments := strings.Split(pick(m, paths...), "/")
	for i := range segments {
		segments[i] = pick(m, segments[i], "*")
	}
	return pick(m, strings.Join(segments, "/"), strings.Join(segments, "/"), strings.Join(segments, "/"), "**", "r/**")
}

func (m *model) anyDiscriminator() string { return pick(m, "", "a", "ab", "b") }

func (m *model) anyRules() stream.Rules {
	return rulesOf(m.t, pick(m, nil, []string{"r/a/*=age=2s"}, []string{"**=bytes=40"}, []string{"*/*/x=age=3s bytes=90", "r/**=age=5s bytes=30"})...)
}

// scope returns the records on the axis of a selector. The index of each is its offset.
func (m *model) scope(family uint32, selector string, axis int) (records []*entry) {
	for _, e := range m.log {
		if e.family == family && matches(selector, e.path, axis) {
			records = append(records, e)
		}
	}
	return records
}

func (m *model) of(n name) []*entry {
	return slices.DeleteFunc(slices.Clone(m.log), func(e *entry) bool { return e.name != n })
}

func (m *model) keep(e *entry) { m.durable = max(m.durable, slices.Index(m.log, e)+1) }

func (m *model) expired(e *entry) bool {
	return slices.ContainsFunc(m.rules, func(r stream.Rule) bool {
		return r.Age > 0 && matches(r.Selector.Path(), e.path, inResource) && m.Clock.Wall().Sub(e.agesFrom) >= r.Age
	})
}

// unwanted returns how many records of a resource the rules do not keep now.
func (m *model) unwanted(n name) uint64 {
	records, size := m.of(n), uint64(0)
	for i, e := range slices.Backward(records) {
		size += e.size()
		tooMuch := slices.ContainsFunc(m.rules, func(r stream.Rule) bool {
			return r.Bytes > 0 && matches(r.Selector.Path(), n.path, inResource) && size > r.Bytes
		})
		if tooMuch || m.expired(e) {
			return uint64(i + 1)
		}
	}
	return 0
}

// observe checks that every front has moved forward, and no further than drops and rules allow.
func (m *model) observe() {
	for family := range uint32(len(m.clients)) {
		for path, s := range m.list(family + 1) {
			n := name{family + 1, path}
			f, size := m.fronts[n], uint64(0)
			if f.most = max(f.most, m.unwanted(n)); s.First < max(f.first, f.least) || s.First > f.most {
				m.t.Fatalf("first of %v is %d: %+v", n, s.First, *f)
			}
			f.first = s.First
			for _, e := range m.of(n)[s.First:s.Next] {
				size += e.size()
			}
			equal(m.t, "bytes of "+path, s.Bytes, size)
		}
	}
}

// result reports whether a request was answered before the power failed, and checks its result.
func (m *model) result(got, want wire.Code) bool {
	m.t.Helper()
	if got != storetest.Lost {
		equal(m.t, "result", got, want)
	}
	return got != storetest.Lost
}

func (m *model) begin(n name) *openSession {
	c := m.clients[n.family-1]
	a, code := c.begun(c.sendBegin(n.path))
	if m.sessions[n] != nil {
		m.result(code, wire.CodeStreamSessionAlreadyActive)
	} else if m.result(code, 0) {
		equal(m.t, "next offset", int(a.next), len(m.of(n)))
		m.sessions[n] = &openSession{writer: a}
	}
	return m.sessions[n]
}

func (m *model) append(a *openSession) {
	m.bodies++
	r := wire.StreamAppendRequest{
		Body: fmt.Append(nil, m.bodies), Metadata: []byte(pick(m, "", "meta")), HasMetadata: true, Discriminator: m.anyDiscriminator(), HasDiscriminator: true,
	}
	if m.IntN(10) == 0 {
		wrong := writer{a.client, a.id, pick(m, a.next-1, a.next+1)}
		m.result(wrong.try(r), wire.CodeStreamConcurrencyConflict)
		m.counts["conflicts"]++
	} else if m.result(a.try(r), 0) {
		a.records = append(a.records, r)
	}
}

// commit sends the COMMIT of a resource with some more records, and returns what checks its reply.
func (m *model) commit(n name) (check func()) {
	a := m.begin(n)
	for i := m.IntN(4); i > 0 && a != nil; i-- {
		m.append(a)
	}
	if m.Dark() { // the model does not know what the session holds
		return func() {}
	}
	var last *entry
	for _, r := range a.records {
		last = &entry{name: n, StreamAppendRequest: r, created: m.Clock.Wall(), agesFrom: m.Clock.Wall()}
		for axis := range last.at {
			last.at[axis] = uint64(len(m.scope(n.family, n.path, axis)))
		}
		if kept := m.of(n)[m.fronts[n].first:]; len(kept) > 0 && kept[len(kept)-1].agesFrom.After(last.created) {
			last.agesFrom = kept[len(kept)-1].agesFrom
		}
		m.log = append(m.log, last)
	}
	sync := m.IntN(3) == 0
	request := a.sendCommit(sync)
	delete(m.sessions, n)
	if last != nil {
		last.ends = true
	}
	return func() {
		if m.result(request.Result(nil), 0) && sync {
			m.keep(last)
			m.counts["commits with sync"]++
		}
	}
}

func (m *model) newConsumer() *consumer {
	c := &consumer{family: m.anyName().family, query: from(m.anySelector(), pick[uint64](m, 0, 0, 0, 7))}
	for range pick(m, 0, 0, 1, 2) {
		text := m.anyDiscriminator()
		c.clauses = append(c.clauses, pick(m, same(text), different(text), startsWith(text), anyOf(text, m.anyDiscriminator())))
	}
	c.query = c.where(c.clauses...)
	return c
}

func (c *consumer) wants(e *entry) bool {
	return !slices.ContainsFunc(c.clauses, func(clause wire.StreamCondition) bool {
		return ![]bool{
			e.Discriminator == clause.Same.Text, e.Discriminator != clause.Different.Text, strings.HasPrefix(e.Discriminator, clause.StartsWith.Text),
			slices.Contains(clause.AnyOf.Choices, wire.StreamChoice{Text: e.Discriminator}),
		}[clause.Kind]
	})
}

// item is what the naive reader has for a record.
func (c *consumer) item(e *entry) string {
	if !c.wants(e) {
		return fmt.Sprint(scheme, e.path, " filtered ", e.at[c.axis()])
	}
	shown := wire.StreamGlobalEntry{
		ResourceOffset: e.at[inResource], AreaOffset: e.at[inArea], HasAreaOffset: true, RealmOffset: e.at[inRealm], HasRealmOffset: true,
		Body: e.Body, Metadata: e.Metadata, HasMetadata: len(e.Metadata) > 0, CreatedAt: uint64(e.created.UnixMilli()),
	}
	if c.axis() == global {
		shown.GlobalOffset, shown.HasGlobalOffset = e.at[global], true
	}
	return fmt.Sprint(scheme, e.path, " ", shown)
}

// itemsOf has one text for each offset of a page.
func itemsOf(p *page) (items []string) {
	for _, item := range p.Items {
		c := item.Content
		if c.Kind == wire.StreamGlobalItemContentKindStored {
			items = append(items, fmt.Sprint(item.ConcreteRoute, " ", c.Stored.Entry))
			continue
		}
		for offset := max(c.Skipped.Offset, c.SkippedRange.First); offset <= max(c.Skipped.Offset, c.SkippedRange.Last); offset++ {
			items = append(items, fmt.Sprint(item.ConcreteRoute, " filtered ", offset))
		}
	}
	return items
}

// read sends the next READ of a consumer, and returns what checks its page. Records that go while it waits may be in it.
func (m *model) read(c *consumer) (check func()) {
	selector := strings.TrimPrefix(c.Selector, scheme)
	records := m.scope(c.family, selector, c.axis())
	if c.HasWatermark {
		records = records[:c.Watermark]
	}
	gone := func(e *entry) bool { return e.at[inResource] < m.fronts[e.name].first || m.expired(e) }
	goneBefore := map[*entry]bool{}
	for _, e := range records {
		goneBefore[e] = gone(e)
	}
	p := &page{query: c.limit(pick[uint64](m, 0, 1, 2, 5, bounds.StreamReadItemsMax, bounds.StreamReadItemsMax))}
	if m.IntN(4) == 0 {
		p.query = p.query.maxBytes(m.Uint64N(400))
	}
	request := m.clients[c.family-1].sendRead(p.query)
	return func() {
		if !m.result(request.Result(p), 0) {
			return
		}
		if len(records) > 0 {
			m.keep(records[len(records)-1]) // S-33
		}
		from, to, frontier := c.FromOffset, p.position(), uint64(len(records))
		examined := max(from, frontier)
		if p.HasMore || p.query.Limit == 0 {
			examined = to
		}
		switch stays := c.axis() == inResource && len(p.Items) == 0 && !p.HasMore || p.query.Limit == 0; {
		case uint64(len(p.Items)) > p.query.Limit, p.HasMore && (to <= from || to >= frontier), stays && to != from, !stays && to != examined:
			m.t.Fatalf("%+v up to %d: %s", p.query, frontier, p)
		case c.axis() == global:
			equal(m.t, "watermark", p.Watermark, frontier)
		}
		items := itemsOf(p)
		for _, e := range records[min(from, frontier):min(examined, frontier)] {
			switch {
			case !matches(selector, e.path, inResource) || goneBefore[e]:
				m.counts["offsets passed in silence"]++
			case len(items) > 0 && items[0] == c.item(e):
				items = items[1:]
				m.counts["offsets read"]++
			case !gone(e):
				m.t.Fatalf("%+v: %s is skipped: %v", p.query, c.item(e), items)
			}
		}
		equal(m.t, fmt.Sprintf("further items of %+v", p.query), strings.Join(items, ", "), "")
		c.FromOffset, c.Fingerprint, c.Watermark = to, p.Fingerprint, p.Watermark
		c.HasFingerprint, c.HasWatermark = p.HasFingerprint && p.HasMore, p.HasWatermark && p.HasMore
	}
}

// inspect checks LAST and GET_METADATA.
func (m *model) inspect(n name) {
	c, records := m.clients[n.family-1], m.of(n)
	var last wire.StreamLastReply
	var info wire.StreamGetMetadataReply
	if !m.result(c.Call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: scheme + n.path}, nil), 0) || len(records) == 0 {
		return
	}
	m.keep(records[len(records)-1])
	m.observe()
	if !m.result(c.Send(wire.TypeStreamLast, &wire.StreamLastRequest{Route: scheme + n.path}).Result(&last), 0) ||
		!m.result(c.Send(wire.TypeStreamGetMetadata, &wire.StreamGetMetadataRequest{Route: scheme + n.path}).Result(&info), 0) {
		return
	}
	kept := slices.DeleteFunc(slices.Clone(records[m.fronts[n].first:]), m.expired)
	equal(m.t, "record_count", int(info.Metadata.RecordCount), len(kept))
	equal(m.t, "last", int(info.Metadata.Last), len(records)-1)
	if equal(m.t, "LAST", last.HasEntry, len(kept) > 0); len(kept) > 0 {
		equal(m.t, "first", info.Metadata.First, kept[0].at[inResource])
		equal(m.t, "LAST", string(last.Entry.Body), string(kept[len(kept)-1].Body))
	}
}

func (m *model) drop() {
	family, selector, before := m.anyName().family, m.anySelector(), m.Uint64N(12)<<m.IntN(3)
	_, err := m.Stream().Drop(context.Background(), family, m.selector(selector), before, time.Time{}, false)
	equal(m.t, "drop", err, nil)
	flushed := !m.Dark()
	for n, f := range m.fronts {
		if n.family == family && matches(selector, n.path, inResource) {
			upTo := uint64(0)
			for _, e := range m.of(n) {
				if e.at[axisOf(selector)] < before {
					upTo++
				}
			}
			if f.most = max(f.most, upTo); flushed {
				f.least = max(f.least, upTo)
			}
		}
	}
	if flushed {
		m.durable = len(m.log)
	}
}

// stall lets commits and reads wait for the disk together. The power may fail before it moves again.
func (m *model) stall() {
	m.Stall()
	var checks []func()
	names := []name{m.anyName(), m.anyName()}
	for i, n := range slices.Compact(names) {
		checks = append(checks, m.commit(n), m.read(m.consumers[i]))
	}
	if m.Settle(); m.IntN(3) == 0 {
		m.CutAfter(1)
	}
	m.Resume()
	m.observe()
	for _, check := range checks {
		check()
	}
}

func (m *model) wait(d time.Duration) {
	if m.Advance(d); d >= domain.Ms(m.Limits.StorageFlushMs) && !m.Dark() {
		m.durable = len(m.log)
	}
}

// catchUp checks that retention removes all that it may, in bounded time.
func (m *model) catchUp() {
	due := map[name]uint64{}
	for n := range m.fronts {
		due[n] = m.unwanted(n)
	}
	m.wait(time.Minute + 2*time.Second)
	m.observe()
	for n, f := range m.fronts {
		if f.first < due[n] {
			m.t.Fatalf("first of %v is %d, and %d were due", n, f.first, due[n])
		}
	}
}

func (m *model) step() {
	switch n, kind := m.anyName(), m.IntN(100); {
	case kind < 30:
		check := m.commit(n)
		m.Settle()
		check()
	case kind < 38:
		if a := m.begin(n); a != nil {
			m.append(a)
		}
	case kind < 44:
		if a := m.begin(n); a != nil {
			m.append(a)
			m.result(a.rollBack(), 0)
			delete(m.sessions, n)
			m.counts["rollbacks"]++
		}
	case kind < 72:
		check := m.read(pick(m, m.consumers...))
		m.Settle()
		m.observe()
		check()
	case kind < 75:
		m.consumers[m.IntN(len(m.consumers))] = m.newConsumer()
	case kind < 80:
		m.inspect(n)
	case kind < 86:
		m.stall()
	case kind < 89:
		m.drop()
	case kind < 91:
		m.Clock.SetWall(m.Clock.Wall().Add(pick(m, -3*time.Second, 3*time.Second)))
	case kind < 92:
		m.catchUp()
	default:
		m.wait(pick(m, time.Millisecond, 30*time.Millisecond, time.Second))
	}
	m.observe()
	for i, c := range m.clients {
		for _, h := range c.hints() {
			records := m.of(name{uint32(i + 1), h.path})
			first, last := records[h.FirstResource], records[h.LastResource]
			m.keep(last)
			equal(m.t, "hint", h, hint{
				h.Event, h.FirstResource, h.LastResource, first.at[inArea], last.at[inArea], first.at[inRealm], last.at[inRealm], h.LastResource - h.FirstResource + 1, h.id, h.path,
			})
			m.counts["hints"]++
		}
	}
}

// live runs one lifetime until its power fails.
func (m *model) live() {
	m.sessions = map[name]*openSession{}
	for i := range m.clients {
		m.clients[i] = m.connect()
		m.clients[i].FamilyNumber = uint32(i + 1)
		m.clients[i].subscribe("*/*/x")
	}
	m.CutAfter(1 + m.IntN(60))
	for steps := m.IntN(60); steps > 0 && !m.Dark(); steps-- {
		m.step()
	}
}

// crash checks that whole commits are left, a prefix of all and at least the durable ones (ST-02), and goes on with those.
func (m *model) crash() {
	m.rules = pick(m, m.rules, m.rules, m.anyRules())
	m.Retain(m.rules)
	m.PowerCut(pick(m, 0, time.Second))
	left := map[name]uint64{}
	total := 0
	for family := range uint32(len(m.clients)) {
		for path, s := range m.list(family + 1) {
			left[name{family + 1, path}], total = s.Next, total+int(s.Next)
		}
	}
	if total < m.durable || total > len(m.log) || total > 0 && !m.log[total-1].ends {
		m.t.Fatalf("%d records of %d are left, %d were durable", total, len(m.log), m.durable)
	}
	m.counts["records lost"] += len(m.log) - total
	m.log, m.durable = m.log[:total], total
	for n, f := range m.fronts {
		equal(m.t, "records of "+n.path, int(left[n]), len(m.of(n)))
		f.first = 0
	}
	m.observe()
	for _, f := range m.fronts {
		f.least, f.most = f.first, f.first
	}
	m.Check()
	m.observe()
}

func newModel(t testing.TB, seed uint64, counts map[string]int) *model {
	m := &model{world: &world{client: client{t: t}}, Rand: rand.New(rand.NewPCG(seed, 0)), fronts: map[name]*front{}, counts: counts}
	m.rules = m.anyRules()
	m.world = open(t, storetest.Options{Seed: seed, Retention: m.rules, Limits: func(l *bounds.Limits) {
		l.StreamReadExaminedMax, l.StreamSessionIdleMs = pick(m, 1, 3, l.StreamReadExaminedMax), (24 * time.Hour).Milliseconds()
		l.StreamRetentionBytesPerSec = pick(m, 10_000, l.StreamRetentionBytesPerSec)
	}})
	for _, path := range paths {
		m.fronts[name{1, path}], m.fronts[name{2, path}] = &front{}, &front{}
	}
	for range 4 {
		m.consumers = append(m.consumers, m.newConsumer())
	}
	return m
}

// S-14, S-17, S-18, S-20 to S-26, S-29, S-33, S-34: on all four axes a stored position never skips a record, and no offset that was shown
// comes back with another record.
//
//fitz:tier bulky
func TestModel(t *testing.T) {
	counts := map[string]int{}
	seed := *firstSeed
	defer func() {
		if counts["crashes"] < *crashes {
			t.Errorf("again: go test ./broker/stream -run TestModel -seed %d -crashes %d", seed, crashesPerHistory)
		}
	}()
	for ; counts["crashes"] < *crashes; seed++ {
		m := newModel(unkept{t}, seed, counts)
		for life := range uint64(crashesPerHistory) {
			m.Rand = rand.New(rand.NewPCG(seed, life+1)) // so that a replay follows the run although the engine has chosen another moment
			m.live()
			m.crash()
		}
		m.Close()
		counts["crashes"] += crashesPerHistory
	}
	t.Log(counts)
}

// unkept is a test that does not keep thousands of worlds until its end.
type unkept struct{ testing.TB }

func (unkept) Cleanup(func()) {}

// S-01: every selector of the reference reads what a naive reader finds, and its registration gets the hints of those resources.
func TestSelectorsOfTheReference(t *testing.T) {
	table := reference.Rows(t, func(d *reference.Docs) ([]reference.Row, error) {
		table, err := d.Table("stream.md", "2", "selector path", "scope, order", "filter")
		return table.Rows, err
	})
	w := newWorld(t, nil)
	selectors := map[uint64]string{}
	for _, row := range table {
		for shape := range strings.SplitSeq(strings.ReplaceAll(row.Cells[0], "`", ""), ", ") {
			selector := strings.NewReplacer("realm", "r", "area", "a", "resource", "x").Replace(shape)
			equal(t, "scope of "+shape, []string{"global", "realm", "area", "resource"}[axisOf(selector)], row.Cells[1])
			selectors[w.subscribe(selector)] = selector
		}
	}
	equal(t, "selectors", len(selectors), 10)

	var written []string
	for range 2 {
		for _, realm := range []string{"rr", "r"} {
			for _, rest := range []string{"/a/x", "/aa/x", "/a/xx", "/aa/xx"} {
				w.write(realm+rest, realm+rest)
				written = append(written, realm+rest)
			}
		}
		w.Advance(time.Second)
	}
	notified := map[uint64]string{}
	for _, h := range w.hints() {
		notified[h.id] += h.path + " "
	}
	for id, selector := range selectors {
		want, offsets := "", 0
		for _, path := range written {
			if matches(selector, path, axisOf(selector)) {
				offsets++
			}
			if matches(selector, path, inResource) {
				want += path + " "
			}
		}
		w.expect(from(selector, 0), fmt.Sprint(want, "@", offsets))
		equal(t, "hints of "+selector, notified[id], want)
	}
}
