package stream_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Tests name routes and selectors without their scheme.
const (
	scheme = "stream://"
	log    = "r/a/x"
)

// world is a storetest.World with a session for the calls that need no particular one.
type world struct {
	*storetest.World
	client
}

func (w *world) Stream() *stream.Domain { return storetest.Stream(w.World) }

// client is a session with the operations of the domain.
type client struct {
	*storetest.Session
	t testing.TB
}

// newWorld starts a world with rules such as "r/**=age=1h".
func newWorld(t testing.TB, limits func(*bounds.Limits), rules ...string) *world {
	return open(t, storetest.Options{Limits: limits, Retention: rulesOf(t, rules...)})
}

func open(t testing.TB, o storetest.Options) *world {
	w := &world{World: storetest.New(t, o), client: client{t: t}}
	w.client = w.connect()
	return w
}

func rulesOf(t testing.TB, texts ...string) (rules stream.Rules) {
	for _, text := range texts {
		selector, keeps, _ := strings.Cut(text, "=")
		rule, err := stream.ParseRule(scheme+selector, keeps)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, rule)
	}
	return rules
}

func (w *world) connect() client { return client{w.World.Session(), w.t} }

func (w *world) restart(after time.Duration) {
	w.Restart(after)
	w.client = w.connect()
}

func (w *world) crash() {
	w.PowerCut(0)
	w.client = w.connect()
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %+v, want %+v", what, got, want)
	}
}

func (c client) must(code wire.Code) {
	c.t.Helper()
	equal(c.t, "result", code, 0)
}

// writer is an append session.
type writer struct {
	client
	id, next uint64
}

func (c client) sendBegin(path string) *storetest.Request {
	return c.Send(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: scheme + path})
}

func (c client) begun(r *storetest.Request) (*writer, wire.Code) {
	c.t.Helper()
	var reply wire.StreamBeginReply
	if code := r.Result(&reply); code != 0 {
		return nil, code
	}
	return &writer{c, reply.AppendSession, binary.BigEndian.Uint64(reply.Data)}, 0
}

func (c client) tryBegin(path string) wire.Code {
	c.t.Helper()
	return c.sendBegin(path).Result(nil)
}

func (c client) begin(path string) *writer {
	c.t.Helper()
	a, code := c.begun(c.sendBegin(path))
	c.must(code)
	return a
}

// try appends a record at the offset that the writer believes to be the next.
func (a *writer) try(r wire.StreamAppendRequest) wire.Code {
	a.t.Helper()
	var reply wire.StreamAppendReply
	r.AppendSession, r.ExpectedOffset = a.id, a.next
	code := a.Send(wire.TypeStreamAppend, &r).Result(&reply)
	if code == 0 {
		equal(a.t, "assigned offset", reply.AssignedOffset, a.next)
		a.next++
	}
	return code
}

// recordOf returns the record of "body" or "discriminator:body".
func recordOf(text string) wire.StreamAppendRequest {
	if discriminator, body, ok := strings.Cut(text, ":"); ok {
		return wire.StreamAppendRequest{Body: []byte(body), Discriminator: discriminator, HasDiscriminator: true}
	}
	return wire.StreamAppendRequest{Body: []byte(text)}
}

func (a *writer) add(records ...string) *writer {
	a.t.Helper()
	for _, text := range records {
		a.must(a.try(recordOf(text)))
	}
	return a
}

func (a *writer) sendCommit(sync bool) *storetest.Request {
	return a.Send(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: a.id, Sync: sync})
}

func (a *writer) commit(sync bool) wire.Code {
	a.t.Helper()
	return a.Call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: a.id, Sync: sync}, nil)
}

func (a *writer) rollBack() wire.Code {
	a.t.Helper()
	return a.Send(wire.TypeStreamRollback, &wire.StreamRollbackRequest{AppendSession: a.id}).Result(nil)
}

// write commits records with sync.
func (c client) write(path string, records ...string) {
	c.t.Helper()
	c.must(c.begin(path).add(records...).commit(true))
}

// fill commits a record that many times, in the largest commits.
func (c client) fill(path string, n int, text string) {
	c.t.Helper()
	for ; n > 0; n -= bounds.StreamBatchEventsMax {
		a := c.begin(path)
		for range min(n, bounds.StreamBatchEventsMax) {
			a.must(a.try(recordOf(text)))
		}
		c.must(a.commit(true))
	}
}

// The axes, by the number of segments that their routes share.
const (
	global = iota
	inRealm
	inArea
	inResource
)

// segmentsOf expands a selector.
func segmentsOf(selector string) []string {
	return strings.Split(strings.Replace(selector, "**", "*/*/*", 1), "/")[:3]
}

func axisOf(selector string) (axis int) {
	for segments := segmentsOf(selector); axis < inResource && segments[axis] != "*"; {
		axis++
	}
	return axis
}

// query is a READ.
type query struct{ wire.StreamReadRequest }

func from(selector string, offset uint64) query {
	return query{wire.StreamReadRequest{Selector: scheme + selector, FromOffset: offset, Limit: bounds.StreamReadItemsMax}}
}

func (q query) axis() int { return axisOf(strings.TrimPrefix(q.Selector, scheme)) }

func (q query) limit(n uint64) query {
	q.Limit = n
	return q
}

func (q query) maxBytes(n uint64) query {
	q.MaxBytes, q.HasMaxBytes = n, true
	return q
}

func (q query) filter(value []byte) query {
	q.Filter, q.HasFilter = value, true
	return q
}

func (q query) where(clauses ...wire.StreamCondition) query {
	return q.filter(domain.Encode(&wire.StreamConditions{Clauses: clauses}))
}

func same(text string) wire.StreamCondition {
	return wire.StreamCondition{Kind: wire.StreamConditionKindSame, Same: wire.StreamConditionSame{Text: text}}
}

func different(text string) wire.StreamCondition {
	return wire.StreamCondition{Kind: wire.StreamConditionKindDifferent, Different: wire.StreamConditionDifferent{Text: text}}
}

func startsWith(text string) wire.StreamCondition {
	return wire.StreamCondition{Kind: wire.StreamConditionKindStartsWith, StartsWith: wire.StreamConditionStartsWith{Text: text}}
}

func anyOf(texts ...string) wire.StreamCondition {
	c := wire.StreamCondition{Kind: wire.StreamConditionKindAnyOf}
	for _, text := range texts {
		c.AnyOf.Choices = append(c.AnyOf.Choices, wire.StreamChoice{Text: text})
	}
	return c
}

// page is a reply of READ in the form of the global scope.
type page struct {
	wire.StreamGlobalPage
	query query
	size  int // of the reply
}

func (p *page) DecodeValue(value []byte) error {
	if p.size = len(value); p.query.axis() == global {
		var reply wire.StreamReadGlobalReply
		err := reply.DecodeValue(value)
		p.StreamGlobalPage = reply.Page
		return err
	}
	var reply wire.StreamReadReply
	err := reply.DecodeValue(value)
	n := reply.Page
	p.StreamGlobalPage = wire.StreamGlobalPage{
		LastResource: n.LastResource, LastArea: n.LastArea, HasLastArea: n.HasLastArea, LastRealm: n.LastRealm, HasLastRealm: n.HasLastRealm, HasMore: n.HasMore,
	}
	for _, item := range n.Items {
		c, e := item.Content, item.Content.Stored.Entry
		p.Items = append(p.Items, wire.StreamGlobalPageItem{ConcreteRoute: item.ConcreteRoute, Content: wire.StreamGlobalItemContent{
			Kind: wire.StreamGlobalItemContentKind(c.Kind), Skipped: wire.StreamGlobalItemContentSkipped(c.Skipped),
			SkippedRange: wire.StreamGlobalItemContentSkippedRange(c.SkippedRange),
			Stored: wire.StreamGlobalItemContentStored{Entry: wire.StreamGlobalEntry{
				ResourceOffset: e.ResourceOffset, AreaOffset: e.AreaOffset, HasAreaOffset: e.HasAreaOffset, RealmOffset: e.RealmOffset, HasRealmOffset: e.HasRealmOffset,
				Body: e.Body, Metadata: e.Metadata, HasMetadata: e.HasMetadata, CreatedAt: e.CreatedAt,
			}},
		}})
	}
	return err
}

// position is S-22, word by word.
func (p *page) position() uint64 {
	axis := p.query.axis()
	last := [...]uint64{p.LastGlobal, p.LastRealm, p.LastArea, p.LastResource}[axis]
	if present := [...]bool{p.HasLastGlobal, p.HasLastRealm, p.HasLastArea, len(p.Items) > 0 || p.HasMore}[axis]; !present {
		return p.query.FromOffset
	}
	return last + 1
}

// next returns the READ of the following page.
func (p *page) next() query {
	q := p.query
	q.FromOffset = p.position()
	q.Fingerprint, q.HasFingerprint, q.Watermark, q.HasWatermark = p.Fingerprint, p.HasFingerprint, p.Watermark, p.HasWatermark
	return q
}

// String has the bodies, the filtered offsets in brackets, the position, and a plus for has_more.
func (p *page) String() string {
	var text strings.Builder
	for _, item := range p.Items {
		switch c := item.Content; c.Kind {
		case wire.StreamGlobalItemContentKindStored:
			fmt.Fprintf(&text, "%s ", c.Stored.Entry.Body)
		case wire.StreamGlobalItemContentKindSkipped:
			fmt.Fprintf(&text, "[%d] ", c.Skipped.Offset)
		default:
			fmt.Fprintf(&text, "[%d-%d] ", c.SkippedRange.First, c.SkippedRange.Last)
		}
	}
	if fmt.Fprintf(&text, "@%d", p.position()); p.HasMore {
		text.WriteString("+")
	}
	return text.String()
}

func (c client) sendRead(q query) *storetest.Request {
	return c.Send(wire.TypeStreamRead, &q.StreamReadRequest)
}

func (c client) tryRead(q query) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamRead, &q.StreamReadRequest, nil)
}

func (c client) read(q query) *page {
	c.t.Helper()
	p := &page{query: q}
	c.must(c.Call(wire.TypeStreamRead, &q.StreamReadRequest, p))
	return p
}

// expect reads one page after the other.
func (c client) expect(q query, pages ...string) {
	c.t.Helper()
	for _, want := range pages {
		p := c.read(q)
		equal(c.t, fmt.Sprint(q.Selector, " from ", q.FromOffset), p.String(), want)
		q = p.next()
	}
}

func (c client) last(path string) (reply wire.StreamLastReply) {
	c.t.Helper()
	c.must(c.Call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: scheme + path}, &reply))
	return reply
}

func (c client) info(path string) (reply wire.StreamGetMetadataReply) {
	c.t.Helper()
	c.must(c.Call(wire.TypeStreamGetMetadata, &wire.StreamGetMetadataRequest{Route: scheme + path}, &reply))
	return reply
}

func (c client) subscribe(selector string) uint64 {
	c.t.Helper()
	var reply wire.StreamSubscribeReply
	c.must(c.Send(wire.TypeStreamSubscribe, &wire.StreamSubscribeRequest{Selector: scheme + selector}).Result(&reply))
	return reply.SubscriptionID
}

func (w *world) selector(text string) pattern.Selector {
	sel, err := route.Stream.ParseSelector(scheme + text)
	if err != nil {
		w.t.Fatal(err)
	}
	return sel
}

// list returns what an operator sees of a family, by path.
func (w *world) list(family uint32) map[string]adminapi.Stream {
	all := map[string]adminapi.Stream{}
	err := w.Stream().Streams(context.Background(), family, w.selector("**"), func(s adminapi.Stream) bool {
		all[strings.TrimPrefix(s.Route, scheme)] = s
		return true
	})
	equal(w.t, "listing", err, nil)
	return all
}

// first returns the first offset that is not removed.
func (w *world) first(path string) uint64 { return w.list(1)[path].First }

const everything = math.MaxUint64

func (w *world) drop(selector string, before uint64) adminapi.Changed {
	changed, err := w.Stream().Drop(context.Background(), 1, w.selector(selector), before, time.Time{}, false)
	equal(w.t, "drop", err, nil)
	return changed
}

// reads counts the pairs that f reads.
func (w *world) reads(f func()) (n int) {
	w.OnRead(func([]byte) { n++ })
	defer w.OnRead(nil)
	f()
	return n
}

// during runs f once, in front of that pair of those that are read from now on, counted from 1.
func (w *world) during(pair int, f func()) {
	w.OnRead(func([]byte) {
		if pair--; pair == 0 {
			w.OnRead(nil)
			f()
		}
	})
}
