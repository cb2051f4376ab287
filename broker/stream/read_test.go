package stream_test

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var records = flag.Int("records", bounds.StreamReadExaminedMax+2000, "length of the log of TestLongFilteredRead")

// scopes have one selector for each axis of log.
var scopes = []string{log, "r/a/*", "r/**", "**"}

// S-01
func TestSelectorsThatAreRefused(t *testing.T) {
	w := newWorld(t, nil)
	for _, selector := range []string{"", "r", "r/a", "r/a/x/y", "r/a/**", "*/**", "r/**/x", "**/x", "r/a/x*", "r/__area__/*", "*/*/__realm__"} {
		equal(t, "READ "+selector, w.tryRead(from(selector, 0)), wire.CodeStreamInvalidSelector)
		for _, typ := range []wire.MessageType{wire.TypeStreamSubscribe, wire.TypeStreamUnsubscribe, wire.TypeStreamLast, wire.TypeStreamGetMetadata} {
			equal(t, fmt.Sprint(typ, selector), w.Call(typ, &wire.StreamSubscribeRequest{Selector: scheme + selector}, nil), wire.CodeStreamInvalidSelector)
		}
	}
}

// S-02
func TestAliases(t *testing.T) {
	w := newWorld(t, nil)
	ids := []uint64{w.subscribe("**"), w.subscribe("*/*/*"), w.subscribe("r/**"), w.subscribe("r/*/*")}
	w.write(log, "a", "b")
	var notified []uint64
	for _, h := range w.hints() {
		notified = append(notified, h.id)
	}
	equal(t, "registrations", fmt.Sprint(len(slices.Compact(ids)), notified), fmt.Sprint(4, ids))
	q := w.read(from("**", 0).limit(1)).next()
	q.Selector = scheme + "*/*/*"
	w.expect(q, "b @2")
}

// S-20, S-21, S-24
func TestPagesEnd(t *testing.T) {
	w := newWorld(t, nil)
	w.write(log, "a", "b", "c")
	w.write(log, "d")
	w.write(log, "e")
	item := uint64(len(domain.Encode(&w.read(from("**", 0)).Items[0])) + len(codec.AppendBytes(nil, nil)))
	for _, selector := range scopes {
		q := from(selector, 0)
		w.expect(q, "a b c d e @5", "@5")
		w.expect(from(selector, 2), "c d e @5")
		w.expect(q.limit(2), "a b @2+", "c d @4+", "e @5")
		w.expect(q.limit(5), "a b c d e @5")
		w.expect(q.maxBytes(2*item), "a b @2+", "c d @4+", "e @5")
		w.expect(q.maxBytes(2*item-1), "a @1+", "b @2+")
		w.expect(q.maxBytes(0), "a @1+", "b @2+")
		w.expect(q.maxBytes(0).where(same("none")), "[0-4] @5")
		w.Limits.StreamReadExaminedMax = 2
		w.expect(q, "a b @2+", "c d @4+", "e @5")
		w.expect(q.where(same("none")), "[0-1] @2+", "[2-3] @4+", "[4] @5")
		w.Limits.StreamReadExaminedMax = bounds.StreamReadExaminedMax
	}
}

// S-21
func TestLimitAboveTheLargestPage(t *testing.T) {
	w := open(t, storetest.Options{Memory: true})
	for i := range bounds.StreamReadItemsMax + 1 { // filtered offsets of two routes in turn are the smallest items
		w.must(w.begin(fmt.Sprint("r/a/", i%2)).add("").commit(false))
	}
	for _, limit := range []uint64{bounds.StreamReadItemsMax, bounds.StreamReadItemsMax + 1, math.MaxUint64} {
		p := w.read(from("r/**", 0).where(same("none")).limit(limit))
		if len(p.Items) != bounds.StreamReadItemsMax || p.position() != bounds.StreamReadItemsMax || !p.HasMore {
			t.Errorf("limit %d: %d items up to %d", limit, len(p.Items), p.position())
		}
	}
}

// S-21: two records share a page of the global scope as long as they fit reply_value_max.
func TestPageAtTheLargestReply(t *testing.T) {
	w := newWorld(t, nil)
	write := func(size int) {
		a := w.begin(log)
		for _, body := range []int{0, size} {
			w.must(a.try(wire.StreamAppendRequest{Body: make([]byte, body), Metadata: []byte("m"), HasMetadata: true}))
		}
		w.must(a.commit(true))
	}
	write(0)
	room := bounds.ReplyValueMax - w.read(from("**", 0)).size
	write(room)
	equal(t, "at the bound", w.read(from("**", 2)).size, bounds.ReplyValueMax)
	write(room + 1)
	w.expect(from("**", 4), " @5+")
}

// S-21: on a slow disk the slice ends a page, which still moves on.
func TestSliceEndsAPage(t *testing.T) {
	const total = 300
	w := newWorld(t, nil)
	for range total {
		w.must(w.begin(log).add("a").commit(false))
	}
	w.Advance(time.Second)
	for _, q := range []query{from(log, 0), from("**", 0).where(same("none")), from("r/*/other", 0)} {
		w.during(1, func() { w.Clock.Advance(domain.Ms(w.Limits.StreamReadSliceMs) - 1) })
		equal(t, "within the slice", w.read(q).position(), total)
		w.during(1, func() { w.Clock.Advance(domain.Ms(w.Limits.StreamReadSliceMs)) })
		if p := w.read(q); p.position() == 0 || p.position() > total/4 || !p.HasMore {
			t.Errorf("%s: position %d, has_more %v", q.Selector, p.position(), p.HasMore)
		}
	}
}

// S-21, S-24, S-25: a commit of another route counts as one offset, and leaves no item.
func TestRouteFilter(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamReadExaminedMax = 2 })
	for range 3 {
		w.write("r/a/y", "no", "no", "no")
	}
	w.write(log, "a", "b")
	w.write("r/b/y", "no")
	for _, selector := range []string{"r/*/x", "*/a/x", "*/*/x"} {
		w.expect(from(selector, 0), "@6+", "a @10+", "b @12")
		w.expect(from(selector, 1), "@6+")
	}
}

// cursor shows the last offsets of a page, and a dash for one that is absent.
func (p *page) cursor() string {
	text := fmt.Sprint(p.LastResource)
	for i, present := range []bool{p.HasLastArea, p.HasLastRealm, p.HasLastGlobal} {
		if text += " "; present {
			text += fmt.Sprint([]uint64{p.LastArea, p.LastRealm, p.LastGlobal}[i])
		} else {
			text += "-"
		}
	}
	return text
}

// S-21 to S-24, S-28, S-30
func TestCursor(t *testing.T) {
	w := newWorld(t, nil)
	for _, selector := range scopes {
		equal(t, "empty "+selector, w.read(from(selector, 0)).cursor(), "0 - - -")
	}
	w.write("s/a/x", "a")
	w.write("r/b/x", "b")
	w.write("r/a/y", "c")
	w.write(log, "d", "e")
	const end = math.MaxUint64
	for _, c := range []struct {
		query
		cursor, page string
	}{
		{from(log, 0), "1 2 3 -", "d e @2"},
		{from("**", 0), "1 2 3 4", "a b c d e @5"},
		{from("**", 0).limit(4), "0 1 2 3", "a b c d @4+"},
		{from("*/*/other", 0), "1 2 3 4", "@5"},
		{from("r/a/*", 0).where(same("none")), "1 2 3 -", "[0] [1-2] @3"},

		{from(log, 2), "1 - - -", "@2"},
		{from("r/a/*", 3), "0 2 - -", "@3"},
		{from("r/**", 9), "0 - 8 -", "@9"},
		{from("**", 9), "0 - - 8", "@9"},
		{from("r/unknown/*", 9), "0 8 - -", "@9"},

		{from(log, end), "18446744073709551614 - - -", "@18446744073709551615"},
		{from("r/a/*", end), "0 18446744073709551614 - -", "@18446744073709551615"},
		{from("r/**", end-1), "0 - 18446744073709551613 -", "@18446744073709551614"},
		{from("**", end), "0 - - 18446744073709551614", "@18446744073709551615"},

		{from(log, 0).limit(0), "0 - - -", "@0"},
		{from(log, 1).limit(0), "0 - - -", "@1"},
		{from("r/a/*", 0).limit(0), "0 - - -", "@0"},
		{from("r/a/*", 2).limit(0), "0 1 - -", "@2"},
		{from("**", 2).limit(0), "0 - - -", "@2"},
	} {
		p := w.read(c.query)
		equal(t, fmt.Sprintf("%+v", c.query), p.cursor()+", "+p.String(), c.cursor+", "+c.page)
		w.must(w.tryRead(p.next()))
	}
	equal(t, "pairs read with limit 0", w.reads(func() { w.read(from("**", 0).limit(0)) }), 0)
}

// S-21 to S-24, S-29: offsets that are gone count as none, and those that are expired as one each.
func TestPagesOverWhatIsGone(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamReadExaminedMax = 2 }, "**=age=1h")
	w.write(log, "a", "b", "c", "d", "e")
	w.Clock.SetWall(w.Clock.Wall().Add(time.Hour)) // retention has not noticed it
	w.expect(from(log, 0), "@2+", "@4+", "@4")
	for _, selector := range scopes[1:] {
		w.expect(from(selector, 0), "@2+", "@4+", "@5")
	}
	w.Advance(time.Hour)
	equal(t, "first", w.first(log), 5)
	w.expect(from(log, 0), "@0")
	for _, selector := range scopes[1:] {
		w.expect(from(selector, 0), "@5")
	}
	w.write(log, "f", "g", "h")
	w.drop(log, 6)
	for _, selector := range scopes {
		w.expect(from(selector, 0), "g h @8")
		w.expect(from(selector, 0).limit(1), "g @7+")
	}
}

// S-25
func TestRecordFilters(t *testing.T) {
	w := newWorld(t, nil)
	w.write("s/a/x", "elsewhere")
	w.write(log, "a", "new:b", "new.big:c")
	w.write(log, "old:d")
	w.write("r/a/y", "old:e", "new:f")
	for want, clauses := range map[string][]wire.StreamCondition{
		"a b c d e f @6":       {},
		"[0] b [2-3] [4] f @6": {same("new")},
		"a [1-3] [4-5] @6":     {same("")},
		"a [1] c d e [5] @6":   {different("new")},
		"[0] b c [3] [4] f @6": {startsWith("new")},
		"a [1-2] d e [5] @6":   {anyOf("old", "")},
		"[0-3] [4-5] @6":       {anyOf()},
		"[0-1] c [3] [4-5] @6": {startsWith("n"), different("new"), startsWith("")},
	} {
		w.expect(from("r/a/*", 0).where(clauses...), want)
	}
	q := from("**", 0).where(same("old"))
	w.expect(q.limit(2), "[0] [1] @2+", "[2-3] d @5+", "e [6] @7")
	for _, item := range w.read(q).Items {
		if c := item.Content; c.Kind != wire.StreamGlobalItemContentKindStored {
			equal(t, "reason", c.Skipped.Reason|c.SkippedRange.Reason, wire.StreamSkipReasonServerFilter)
		}
	}
	w.write("r/b/x", "g")
	w.write("r/b/y", "between")
	w.write("r/b/x", "h")
	w.expect(from("r/*/x", 6).where(same("none")), "[6] [8] @9")
}

// S-26: a global read is one moment, whatever is written, and over restarts.
func TestContinuation(t *testing.T) {
	w := newWorld(t, nil)
	w.must(w.begin(log).add("a", "b", "c", "d").commit(false))
	q := from("*/a/*", 0).where(different("none")).limit(1)
	for i, event := range []func(){func() {}, w.crash, func() { w.restart(time.Hour) }, func() {}} {
		p := w.read(q)
		equal(t, "page and watermark", fmt.Sprint(p, " ", p.Watermark), []string{"a @1+ 4", "b @2+ 4", "c @3+ 4", "d @4 4"}[i])
		event()
		w.write(log, "later")
		q = p.next()
	}
	w.expect(q, "@4")
}

// S-26, S-27
func TestWrongContinuation(t *testing.T) {
	w := newWorld(t, nil)
	stranger := w.connect()
	stranger.FamilyNumber = 2
	stranger.write(log, "a", "b", "c")
	w.write(log, "a", "b", "c")
	right := w.read(from("*/a/*", 0).where(different("none")).limit(1)).next()
	w.write(log, "d")
	equal(t, "family", stranger.tryRead(right), wire.CodeStreamInvalidReadBound)
	for name, change := range map[string]func(*query){
		"selector":          func(q *query) { q.Selector = scheme + "*/*/x" },
		"filter":            func(q *query) { *q = q.where(different("other")) },
		"no filter":         func(q *query) { q.HasFilter = false },
		"earlier":           func(q *query) { q.FromOffset-- },
		"later":             func(q *query) { q.FromOffset++ },
		"fingerprint":       func(q *query) { q.Fingerprint++ },
		"no fingerprint":    func(q *query) { q.HasFingerprint = false },
		"watermark":         func(q *query) { q.Watermark++ },
		"largest watermark": func(q *query) { q.Watermark = math.MaxUint64 },
		"no watermark":      func(q *query) { q.HasWatermark = false },
	} {
		q := right
		change(&q)
		equal(t, name, w.tryRead(q), wire.CodeStreamInvalidReadBound)
	}
	w.expect(right.limit(9).maxBytes(999), "b c @3")
	equal(t, "of a broker with fewer records", newWorld(t, nil).tryRead(right), wire.CodeStreamInvalidReadBound)
	w.expect(w.read(from("**", 0).limit(3)).next().where(), "d @4")

	for _, selector := range scopes[:3] {
		q := right.limit(9)
		q.Selector = scheme + selector
		w.expect(q, "b c d @4")
	}
}

// rawFilter returns a filter that the codec might refuse.
func rawFilter(clauses ...[]byte) []byte {
	empty := domain.Encode(&wire.StreamConditions{})
	return append(codec.AppendU32(empty[:2], uint32(len(clauses))), slices.Concat(clauses...)...)
}

func rawText(kind wire.StreamConditionKind, text string) []byte {
	return codec.AppendString([]byte{byte(kind)}, text)
}

func rawChoices(n int, text string) []byte {
	return append(codec.AppendU32([]byte{byte(wire.StreamConditionKindAnyOf)}, uint32(n)), bytes.Repeat(codec.AppendString(nil, text), n)...)
}

// readWith sends a READ with any bytes as its filter.
func (c client) readWith(filter []byte) wire.Code {
	const mark = "filter"
	q := from(log, 0).filter([]byte(mark))
	value := bytes.Replace(domain.Encode(&q.StreamReadRequest), codec.AppendString(nil, mark), codec.AppendBytes(nil, filter), 1)
	return c.SendValue(wire.TypeStreamRead, value).Result(&page{query: q})
}

var everyClause = from(log, 0).where(same("a"), different("bb"), startsWith(""), anyOf("c", "dd")).Filter

// S-31
func TestBadFilters(t *testing.T) {
	const invalid, unsupported = wire.CodeStreamFilterInvalidPayload, wire.CodeStreamFilterUnsupportedVersion
	w := newWorld(t, nil)
	w.write(log, "a:b")
	for n := range everyClause {
		equal(t, fmt.Sprint("cut at ", n), w.readWith(everyClause[:n]), invalid)
	}
	long := strings.Repeat("d", bounds.StreamDiscriminatorBytesMax)
	clause := rawText(wire.StreamConditionKindSame, "a")
	ofSize := func(size int) []byte {
		most := rawChoices(size/len(long)-1, long)
		return rawFilter(most, rawText(wire.StreamConditionKindSame, long[:size-len(rawFilter(most, clause))+1]))
	}
	for name, c := range map[string]struct {
		filter []byte
		code   wire.Code
	}{
		"whole":            {everyClause, 0},
		"no clauses":       {rawFilter(), 0},
		"a byte left over": {append(slices.Clone(everyClause), 0), invalid},
		"one wrong byte":   {[]byte{9}, invalid},
		"version":          {append([]byte{1}, everyClause[1:]...), unsupported},
		"marker":           {[]byte{0, 0xF2}, unsupported},
		"kind":             {rawFilter(rawText(4, "a")), invalid},
		"no UTF-8":         {rawFilter(rawText(wire.StreamConditionKindSame, "\xff")), invalid},
		"largest count":    {codec.AppendU32(rawFilter()[:2], math.MaxUint32), invalid},
		"most clauses":     {rawFilter(slices.Repeat([][]byte{clause}, bounds.StreamFilterClausesMax)...), 0},
		"a clause more":    {rawFilter(slices.Repeat([][]byte{clause}, bounds.StreamFilterClausesMax+1)...), invalid},
		"most values":      {rawFilter(rawChoices(bounds.StreamFilterValuesMax, "")), 0},
		"a value more":     {rawFilter(rawChoices(bounds.StreamFilterValuesMax+1, "")), invalid},
		"longest text":     {rawFilter(rawText(wire.StreamConditionKindStartsWith, long)), 0},
		"a longer text":    {rawFilter(rawText(wire.StreamConditionKindStartsWith, long+"d")), invalid},
		"a longer value":   {rawFilter(rawChoices(1, long+"d")), invalid},
		"most bytes":       {ofSize(bounds.StreamFilterBytesMax), 0},
		"a byte more":      {ofSize(bounds.StreamFilterBytesMax + 1), invalid},
	} {
		equal(t, name, w.readWith(c.filter), c.code)
	}
}

// S-31: a filter is applied if it is the encoding of conditions, and else refused with one of two codes.
func FuzzFilter(f *testing.F) {
	f.Add(everyClause)
	f.Add(rawFilter())
	f.Add([]byte{0, 0xF2, 0})
	f.Fuzz(func(t *testing.T, filter []byte) {
		w := open(t, storetest.Options{Memory: true})
		w.write(log, "a:b", "c")
		var conditions wire.StreamConditions
		want := wire.CodeStreamFilterInvalidPayload
		switch {
		case len(filter) > bounds.StreamFilterBytesMax:
			filter = filter[:bounds.StreamFilterBytesMax+1]
		case len(filter) >= 2 && !bytes.HasPrefix(filter, rawFilter()[:2]):
			want = wire.CodeStreamFilterUnsupportedVersion
		case conditions.DecodeValue(filter) == nil && bytes.Equal(domain.Encode(&conditions), filter):
			want = 0
		}
		equal(t, "result", w.readWith(filter), want)
	})
}

// S-33, W-40: a read starts the flush of its scope and waits for it. It shows what was accepted before it, and nothing later.
func TestReadsWaitForTheFlush(t *testing.T) {
	w := newWorld(t, nil)
	w.write("s/a/x", "flushed")
	w.must(w.begin(log).add("a").commit(false))
	w.Stall()
	var reads []*storetest.Request
	for _, selector := range scopes {
		reads = append(reads, w.sendRead(from(selector, 0)))
	}
	last := w.Send(wire.TypeStreamLast, &wire.StreamLastRequest{Route: scheme + log})
	info := w.Send(wire.TypeStreamGetMetadata, &wire.StreamGetMetadataRequest{Route: scheme + log})
	w.begin(log).add("later").sendCommit(true)
	w.expect(from("s/**", 0), "flushed @1")
	equal(t, "answered", slices.ContainsFunc(append(reads, last, info), (*storetest.Request).Answered), false)
	equal(t, "waiting readers", w.Metric("fitz_stream_waiting_readers"), 6)
	equal(t, "listed", len(w.list(1)), 1)

	w.Resume()
	for i, want := range []string{"a @1", "a @1", "a @1", "flushed a @2"} {
		p := &page{query: from(scopes[i], 0)}
		w.must(reads[i].Result(p))
		equal(t, scopes[i], p.String(), want)
	}
	var record wire.StreamLastReply
	var metadata wire.StreamGetMetadataReply
	w.must(last.Result(&record))
	w.must(info.Result(&metadata))
	equal(t, "LAST and GET_METADATA", fmt.Sprintf("%s %d", record.Entry.Body, metadata.Metadata.RecordCount), "a 1")
	equal(t, "waiting readers", w.Metric("fitz_stream_waiting_readers"), 0)

	w.must(w.begin(log).add("c").commit(false))
	flushes := w.Metric("fitz_storage_flush_seconds")
	w.expect(from(log, 2), "c @3")
	w.expect(from(log, 2), "c @3")
	equal(t, "flushes of two reads", w.Metric("fitz_storage_flush_seconds")-flushes, 1)
}

// S-40, S-41, S-42
func TestLastAndMetadata(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamBatchEventsMax, l.StreamBatchBytesMax = 7, 700 })
	w.write("r/b/x", "a")
	w.write("r/a/y", "b")
	a := w.begin(log).add("c")
	w.must(a.try(wire.StreamAppendRequest{Body: []byte("d"), Metadata: []byte("m"), HasMetadata: true}))
	w.must(a.commit(true))
	w.write("r/a/y", "e")
	w.must(w.begin("r/a/y").add("not flushed").commit(false))
	equal(t, "LAST", fmt.Sprint(w.last(log).Entry), fmt.Sprint(wire.StreamEntry{
		ResourceOffset: 1, AreaOffset: 2, HasAreaOffset: true, RealmOffset: 3, HasRealmOffset: true,
		Body: []byte("d"), Metadata: []byte("m"), HasMetadata: true, CreatedAt: uint64(storetest.Start.UnixMilli()),
	}))
	equal(t, "GET_METADATA", w.info(log).Metadata, wire.StreamMetadata{
		HasFirst: true, Last: 1, HasLast: true, RecordCount: 2, MaxBatchEvents: 7, MaxBatchBytes: 700, AreaWatermark: 4, RealmWatermark: 5,
	})
	for _, path := range []string{"r/a/unknown", "r/a/*", "r/*/x", "r/*/*"} {
		equal(t, path, w.last(path).HasEntry || w.info(path).HasMetadata, false)
	}
	for _, path := range []string{"*/a/x", "*/*/*", "**"} {
		for _, typ := range []wire.MessageType{wire.TypeStreamLast, wire.TypeStreamGetMetadata} {
			equal(t, path, w.Call(typ, &wire.StreamLastRequest{Route: scheme + path}, nil), wire.CodeStreamInvalidSelector)
		}
	}
}

func TestMetricsOfRecords(t *testing.T) {
	w := newWorld(t, nil)
	w.write(log, "a:bb", "ccc", "a:d")
	w.read(from("**", 0).where(same("a")))
	w.drop(log, 1)
	for name, want := range map[string]float64{"records_in": 3, "bytes_in": 8, "records_out": 2, "bytes_out": 5, "examined": 3, "removed": 1} {
		equal(t, name, w.Metric("fitz_stream_"+name+"_total"), want)
	}
}

// S-21: a page costs what it examines, wherever it begins, and a filter that finds one record in the whole log never stalls.
func TestLongFilteredRead(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StorageMemtableBytes, l.StorageCacheBytes = 8<<20, 8<<20 })
	w.fill(log, *records-1, "hay:")
	w.write(log, "needle:found")
	most := bounds.StreamReadExaminedMax + 2*(bounds.StreamReadExaminedMax/bounds.StreamBatchEventsMax+2) // and references
	for _, selector := range scopes {
		var p *page
		pages, largest := 0, 0
		for q := from(selector, 0).where(same("needle")); p == nil || p.HasMore; q = p.next() {
			largest = max(largest, w.reads(func() { p = w.read(q) }))
			pages++
			equal(t, "position", int(p.position()), min(pages*bounds.StreamReadExaminedMax, *records))
		}
		if t.Logf("%s: %d records in %d pages of at most %d pairs", selector, *records, pages, largest); largest > most || !strings.Contains(p.String(), "found") {
			t.Errorf("the last page is %s", p)
		}
		if n := w.reads(func() { w.read(from(selector, uint64(*records/2)).limit(1)) }); n > 5 { // two records, and their references and the next
			t.Errorf("%s: %d pairs for one record", selector, n)
		}
	}
}
