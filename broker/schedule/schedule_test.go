package schedule_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// raw returns the value of an entry that its codec may refuse.
func raw(e entry) (value []byte) {
	for _, text := range []string{e.Route, e.Cron} {
		value = append(binary.BigEndian.AppendUint32(value, uint32(len(text))), text...)
	}
	return append(binary.BigEndian.AppendUint32(append(value, byte(e.Mode)), uint32(len(e.Payload))), e.Payload...)
}

func rawBatch(entries ...entry) []byte {
	value := binary.BigEndian.AppendUint32(nil, uint32(len(entries)))
	for _, e := range entries {
		value = append(value, raw(e)...)
	}
	return value
}

// sized returns the entry with that many bytes of route, cron and payload.
func sized(e entry, n int) entry {
	e.Payload = make([]byte, n-len(e.Route)-len(e.Cron))
	return e
}

// H-01, H-03, H-06: a mistake has the same code alone and in a batch, and leaves nothing behind.
func TestMistakesOfADefinition(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	padded := func(n int) string { return strings.Repeat("0", n-len(eachMinute)+1) + " * * * *" }
	for code, entries := range map[wire.Code][]entry{
		wire.CodeScheduleParseError:          {sized(job("x"), bounds.ScheduleEntryBytesMax+1), job("x/y"), job("*"), job("")},
		wire.CodeScheduleInvalidDeliveryMode: {with(job("x"), func(e *entry) { e.Mode = 2 })},
		wire.CodeScheduleInvalidCron: {
			at("", "x"), at("0 0 30 2 *", "x"), at("0 0 L * *", "x"), at("@reboot", "x"), at("*/0 * * * *", "x"), at("0 * * * * *", "x"),
			at(padded(bounds.ScheduleCronBytesMax+1), "x"),
		},
	} {
		for _, e := range entries {
			equal(t, s.SendValue(wire.TypeScheduleCreate, raw(e)).Result(nil), code)
			equal(t, s.SendValue(wire.TypeScheduleCreateBatch, rawBatch(job("good"), e)).Result(nil), code)
		}
	}
	s.lists("")
	s.create(sized(job("x"), bounds.ScheduleEntryBytesMax), at(padded(bounds.ScheduleCronBytesMax), "y"))
}

// H-01
func TestCreateReplaces(t *testing.T) {
	w := newWorld(t, nil)
	s := w.subscriber(every)
	s.create(job("a"))
	next := entry{Route: area + "a", Cron: "*/2 * * * *", Mode: wire.ScheduleDeliveryModeSingle, Payload: []byte("new")}
	s.create(next)
	w.nextMinute()
	s.hears("")
	w.nextMinute()
	s.hears("new")
	w.PowerCut(0)
	equal(t, fmt.Sprint(w.session().page("", 0).Entries), fmt.Sprint([]entry{next}))
}

// H-01, H-13: changes that are not flushed count, and beyond a bound that was lowered those go on that need no more room.
func TestBoundsOfAFamily(t *testing.T) {
	charge := int64(len(area) + len("aa") + len(eachMinute) + bounds.ScheduleOverhead)
	for name, limit := range map[string]func(*bounds.Limits, int64){
		"count": func(l *bounds.Limits, n int64) { l.SchedulesPerFamilyMax = n },
		"bytes": func(l *bounds.Limits, n int64) { l.ScheduleFamilyBytesMax = n * charge },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(l *bounds.Limits) { limit(l, 3) })
			s, stranger := w.session(), w.session()
			w.Stall()
			s.offer(job("a"), job("b"))
			equal(t, s.try(job("a"), job("c"), job("d")), wire.CodeScheduleLimit)
			s.offer(job("c"))
			equal(t, s.try(job("d")), wire.CodeScheduleLimit)
			s.Send(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: area + "b"})
			s.offer(job("d"))
			w.Resume()
			s.create(job("a"))
			s.lists("a c d")
			stranger.FamilyNumber = 2
			stranger.create(job("x"))
			stranger.lists("x")
			if name == "bytes" {
				equal(t, s.try(with(job("a"), func(e *entry) { e.Payload = []byte("aa") })), wire.CodeScheduleLimit)
			}

			limit(&w.Limits, 1)
			w.Restart(0)
			s = w.session()
			s.create(job("a"))
			equal(t, s.cancel("c"), 0)
			equal(t, s.try(job("c")), wire.CodeScheduleLimit)
			s.lists("a d")
		})
	}
}

// H-02
func TestCancel(t *testing.T) {
	w := newWorld(t, nil)
	s := w.subscriber(every)
	equal(t, s.cancel("a"), 0)
	s.create(job("a"), job("b"))
	w.nextMinute()
	s.hears("a b")
	equal(t, s.cancel("a"), 0)
	w.nextMinute()
	s.hears("b")
	w.PowerCut(0)
	w.session().lists("b")
}

// H-03
func TestBatch(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	var entries []entry
	for i := range bounds.ScheduleBatchMax + 1 {
		entries = append(entries, numbered(i))
	}
	for _, wrong := range [][]entry{nil, entries, {job("a"), job("b"), job("a")}} {
		equal(t, s.SendValue(wire.TypeScheduleCreateBatch, rawBatch(wrong...)).Result(nil), wire.CodeScheduleParseError)
	}
	s.lists("")
	s.create(entries[1:]...)
	equal(t, w.Metric("fitz_schedule_definitions"), bounds.ScheduleBatchMax)
}

// ST-03, ST-04, E-11
func TestChangeIsSeenAfterItsFlush(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	w.Stall()
	create, list := s.offer(job("a")), s.Send(wire.TypeScheduleListV2, &wire.ScheduleListV2Request{})
	w.Advance(domain.Ms(w.Limits.CommandDeadlineControlMs) - 1)
	equal(t, create.Answered() || list.Answered(), false)
	equal(t, w.Metric("fitz_schedule_definitions"), 0)
	later := s.Send(wire.TypeScheduleListV2, &wire.ScheduleListV2Request{})
	w.Advance(1)
	equal(t, create.Result(nil), wire.CodeScheduleTimeout)
	equal(t, list.Result(nil), wire.CodeScheduleBackendError)
	w.Resume()
	var page wire.ScheduleListV2Reply
	equal(t, later.Result(&page), 0)
	equal(t, payloads(page.Entries), "a")
}

// ST-06
func TestFullDisk(t *testing.T) {
	w := inMemory(t, nil)
	s := w.subscriber(every)
	s.create(job("a"), job("b"))
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, s.try(job("c")), wire.CodeScheduleBackendError)
	equal(t, s.cancel("a"), 0)
	w.nextMinute()
	s.hears("b")
}

// ST-07
func TestDamagedDefinitionEndsTheStart(t *testing.T) {
	key := store.Schedules.Key(1, "r/a/b/a", nil)
	for _, op := range []store.Op{
		{Key: key, Value: raw(job("a"))[1:]}, {Key: key, Value: raw(job("b"))}, {Key: key, Value: raw(at("never", "a"))},
		{Key: store.ScheduleClaims.Key(1, "", nil)},
	} {
		w := inMemory(t, nil)
		w.Store.Submit(store.Change{Batch: store.Batch{op}})
		w.Store.Flush()
		equal(t, fmt.Sprint(w.Schedule().Load()), store.Damage(op.Key).Error())
	}
}

// H-04
func TestListByOffset(t *testing.T) {
	const n, most = bounds.ScheduleListPageMax + 10, bounds.ScheduleListPageMax
	w := inMemory(t, nil)
	s := w.session()
	s.createMany(n, func(i int) entry { return numbered(n - 1 - i) })
	list := func(numbers ...uint64) (reply wire.ScheduleListReply) {
		var value []byte
		for _, number := range numbers {
			value = binary.BigEndian.AppendUint64(append(value, 1), number)
		}
		equal(t, s.SendValue(wire.TypeScheduleList, value).Result(&reply), 0)
		return reply
	}
	for _, c := range []struct {
		numbers      []uint64
		first, count int
	}{
		{nil, 0, bounds.ScheduleListDefault}, {[]uint64{7}, 7, bounds.ScheduleListDefault}, {[]uint64{3, 2}, 3, 2}, {[]uint64{0, 0}, 0, most},
		{[]uint64{1, most + 1}, 1, most}, {[]uint64{n - 1, 5}, n - 1, 1}, {[]uint64{n, 5}, 0, 0}, {[]uint64{math.MaxUint64, math.MaxUint64}, 0, 0},
	} {
		reply := list(c.numbers...)
		equal(t, [2]int{int(reply.Total), len(reply.Entries)}, [2]int{n, c.count})
		for i, e := range reply.Entries {
			equal(t, e.Route, numbered(c.first+i).Route)
		}
	}
	const frame, item = 1 + 8 + 1, 1 + 4 + 4 + 1 + 4
	for beyond, count := range []int{2, 1} {
		s.create(sized(numbered(0), 60_000))
		s.create(sized(numbered(1), bounds.ReplyValueMax-frame-2*item-60_000+beyond))
		equal(t, len(list().Entries), count)
	}
}

// H-05
func TestListByContinuation(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.FamilyNumber = 7
	s.create(job("d"), job("b"), job("ba"), job("a"), job("B"))
	first := s.page("", 3)
	equal(t, payloads(first.Entries), "B a b")
	equal(t, first.Continuation, "schedule-list-v1:7:"+area+"b")
	equal(t, s.cancel("b"), 0)
	s.create(job("c"), job("0"))
	rest := s.page(first.Continuation, 3)
	equal(t, payloads(rest.Entries), "ba c d")
	equal(t, rest.HasMore || rest.HasContinuation, false)
	for _, foreign := range []string{"schedule-list-v1:7:", "schedule-list-v1:1:" + area + "b", "schedule-list-v2:7:" + area + "b"} {
		equal(t, payloads(s.page(foreign, 1).Entries), "0")
	}

	s.createMany(bounds.ScheduleListPageMax, numbered)
	equal(t, len(s.page("", 0).Entries), bounds.ScheduleListDefault)
	var page wire.ScheduleListV2Reply
	equal(t, s.SendValue(wire.TypeScheduleListV2, binary.BigEndian.AppendUint64([]byte{0, 1}, math.MaxUint64)).Result(&page), 0)
	equal(t, len(page.Entries) == bounds.ScheduleListPageMax && page.HasMore, true)
}

// H-05: whatever their sizes, entries and continuation fit a reply, and no page is empty.
func TestPagesOfLargeEntries(t *testing.T) {
	const n = 40
	w := inMemory(t, nil)
	s := w.session()
	s.FamilyNumber = math.MaxUint32
	define := func(i int) entry {
		e := numbered(i)
		e.Route += strings.Repeat("x", bounds.RouteBytesMax-len(e.Route))
		return sized(e, []int{bounds.ScheduleEntryBytesMax, 4200, 57_150 + i, 4200}[i%4])
	}
	s.createMany(n, define)
	listed := 0
	for page := (wire.ScheduleListV2Reply{HasMore: true}); page.HasMore; {
		page = s.page(page.Continuation, 0)
		for _, e := range page.Entries {
			equal(t, e.Route, define(listed).Route)
			listed++
		}
	}
	equal(t, listed, n)
}

// H-06, H-08
func TestFiresOnTheMinuteOfUTC(t *testing.T) {
	w := inMemory(t, nil)
	w.Clock.SetWall(w.Clock.Wall().Add(12345 * time.Millisecond).In(time.FixedZone("", 5*3600+1800)))
	s := w.subscriber(every)
	s.create(job("each"), at("2 0 1 1 *", "utc"), at("32 5 * * *", "local"))
	for _, want := range []string{"each", "each utc", "each"} {
		w.Advance(w.untilMinute() - 1)
		s.hears("")
		w.Advance(1)
		s.hears(want)
	}
	equal(t, w.Metric("fitz_schedule_occurrences_total"), 4)
	equal(t, w.Metric("fitz_schedule_lag_seconds"), 3)
}

// H-07
func TestMinuteIsClaimedBeforeItIsDelivered(t *testing.T) {
	w := newWorld(t, nil)
	s := w.subscriber(every)
	s.create(at("2-59 * * * *", "a"))
	changes, _ := w.Store.Idle()
	w.nextMinute()
	after, _ := w.Store.Idle()
	equal(t, after, changes) // nothing is due

	w.Stall()
	w.nextMinute()
	s.hears("")
	s.offer(at("2-59 * * * *", "a"), job("new")) // to replace a definition by itself loses no occurrence
	w.Resume()
	s.hears("a")

	w.PowerCut(-time.Second) // the minute comes again
	s = w.subscriber(every)
	w.Advance(time.Minute)
	s.hears("")
	w.nextMinute()
	s.hears("a new")

	w.Restart(10*time.Minute + time.Second) // missed ones are skipped
	s = w.subscriber(every)
	w.Advance(time.Second)
	s.hears("")
	w.nextMinute()
	s.hears("a new")
}

// H-07
func TestClaimFarAheadIsIgnored(t *testing.T) {
	const ahead = bounds.ScheduleClaimAheadSecs * time.Second
	for back, want := range map[time.Duration]string{ahead: "", ahead + time.Second: "a"} {
		w := newWorld(t, nil)
		w.session().create(job("a"))
		w.nextMinute()
		w.Restart(-back)
		s := w.subscriber(every)
		w.nextMinute()
		s.hears(want)
	}
}

// H-09, W-94
func TestBroadcast(t *testing.T) {
	w := inMemory(t, nil)
	twice, full, once, stranger := w.subscriber(every, area+"a"), w.subscriber(every), w.subscriber("schedule://**/a/**"), w.session()
	stranger.FamilyNumber = 2
	equal(t, stranger.Call(wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: every}, nil), 0)
	full.Full = true
	once.create(job("a"))
	w.nextMinute()
	twice.hears("a a")
	once.hears("a")
	stranger.hears("")
	equal(t, w.Metric("fitz_schedule_notify_dropped_total"), 1)

	full.Full = false // its registration has stayed (W-83)
	equal(t, twice.Call(wire.TypeScheduleUnsubscribe, &wire.ScheduleUnsubscribeRequest{Selector: every}, nil), 0)
	w.nextMinute()
	full.hears("a")
	twice.hears("a")
}

// H-09, H-10
func TestSingle(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.FanoutSliceMax = 2 })
	s := w.session()
	s.create(single("a"))
	w.nextMinute() // without a subscriber
	workers := []session{w.subscriber(every), w.subscriber(area + "a"), w.subscriber(area + "*")}
	w.subscriber(area + "other")
	next := func(want ...string) {
		t.Helper()
		w.nextMinute()
		for i, worker := range workers {
			worker.hears(want[i])
		}
	}
	next("a", "", "")
	s.create(single("a"), single("b"))
	next("", "a", "b")
	equal(t, s.cancel("b"), 0)
	next("", "", "a")
	workers[0].Full = true
	next("", "a", "")
	workers[2].Full = true
	next("", "a", "")

	before := w.Metric("fitz_schedule_notify_dropped_total")
	workers[1].Full = true
	next("", "", "")
	equal(t, w.Metric("fitz_schedule_notify_dropped_total")-before, 3)
	workers[0].Full, workers[1].Full = false, false
	workers[2].End()
	next("a", "", "")
}

// H-09
func TestSingleDefinitionsAreSpread(t *testing.T) {
	w := inMemory(t, nil)
	w.session().create(single("a"), single("b"), single("c"), single("d"))
	first, second := w.subscriber(every), w.subscriber(every)
	w.nextMinute()
	first.hears("a c")
	second.hears("b d")
	w.nextMinute()
	first.hears("b d")
	second.hears("a c")
}

// H-10
func TestOccurrenceThatNobodyTookIsMissed(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.FanoutSliceMax = 2 })
	w.subscriber(area+"taken").create(job("alone"), single("full"), job("taken"), job("zfull"))
	for range 5 {
		w.subscriber(area+"full", area+"taken", area+"zfull").Full = true
	}
	w.nextMinute()
	w.hasMisses(1, 1, 0, 1)
	equal(t, w.Metric("fitz_schedule_occurrences_total"), 1)
	equal(t, w.Metric("fitz_schedule_missed_total"), 3)
	w.logs("count=3 reason=no_subscriber")
}

// H-19
func TestDueTimeOnlyForSessionsThatAsk(t *testing.T) {
	w := inMemory(t, nil)
	plain, asks := w.subscriber(every), w.subscriber(every)
	asks.Wanted = wire.CapScheduleJobs
	plain.create(job("a"))
	w.step(90 * time.Second)
	w.Advance(time.Second)
	plain.hears("a")
	var m wire.ScheduleDue
	equal(t, m.DecodeValue(asks.Pushes()[0]), nil)
	equal(t, fmt.Sprint(m), fmt.Sprint(wire.ScheduleDue{SubscriptionID: 2, ConcreteRoute: area + "a", DueAt: 1893456060_000, Payload: []byte("a")}))
}

// H-11
func TestSelectors(t *testing.T) {
	w := inMemory(t, nil)
	shape := func(i int, other string) string {
		segments := strings.Split("r/a/b/c", "/")
		for n := range segments {
			if i&(1<<n) != 0 {
				segments[n] = other
			}
		}
		return "schedule://" + strings.Join(segments, "/")
	}
	var subscribers []session
	for i := range 16 {
		subscribers = append(subscribers, w.subscriber(shape(i, "*")))
		subscribers[i].create(entry{Route: shape(i, "x"), Cron: eachMinute, Payload: []byte{byte(i)}})
	}
	prefix, middle := w.subscriber("schedule://r/a/**"), w.subscriber("schedule://**/b/**")
	w.nextMinute()
	for i, s := range append(subscribers, prefix, middle) {
		wild := append([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, 0b1100, 0b1011)[i]
		heard := s.heard()
		for n := range 16 {
			equal(t, slices.ContainsFunc(heard, func(e entry) bool { return e.Route == shape(n, "x") }), n&^wild == 0)
		}
	}
	for _, wrong := range []string{"schedule://r/a/*", "schedule://r/a/b/c/*", "schedule://r/a/b/c*"} {
		equal(t, prefix.Call(wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: wrong}, nil), wire.CodeScheduleInvalidSubscriptionPattern)
	}
}

// H-12
func TestClockSteps(t *testing.T) {
	w := inMemory(t, nil)
	s := w.subscriber(every)
	s.create(job("a"), at("0 12 * * *", "noon"))
	w.Advance(90 * time.Second)
	s.hears("a")

	w.step(-time.Hour)
	s.create(job("b"))
	w.Advance(time.Hour + 30*time.Second - 1)
	s.hears("")
	w.Advance(1)
	s.hears("a b")

	w.step(24*time.Hour + 10*time.Second)
	w.Advance(time.Second)
	s.hears("a b") // the minute in which it lands, and none before
	w.Advance(w.untilMinute() - 1)
	s.hears("")
	w.Advance(1)
	s.hears("a b")
}

func TestAdminListsNextAndLast(t *testing.T) {
	w := inMemory(t, nil)
	w.subscriber(every).create(single("a"), at("0 0 29 2 *", "b"), entry{Route: "schedule://x/a/b/c", Cron: eachMinute})
	w.session().define(queued("TZ=Asia/Tokyo * * * * *", "c", all))
	w.nextMinute()
	w.step(-time.Hour)
	selector, _ := route.Schedule.ParseSelector("schedule://r/**")
	var got []adminapi.Schedule
	equal(t, w.Schedule().Schedules(t.Context(), 1, selector, func(item adminapi.Schedule) bool {
		got = append(got, item)
		return true
	}), nil)
	equal(t, fmt.Sprint(got), fmt.Sprint([]adminapi.Schedule{
		{Route: area + "a", Cron: eachMinute, Mode: "single", TimeZone: "UTC", NextAt: "2030-01-01T00:02:00.000Z", LastAt: "2030-01-01T00:01:00.000Z"},
		{Route: area + "b", Cron: "0 0 29 2 *", Mode: "broadcast", TimeZone: "UTC", NextAt: "2032-02-29T00:00:00.000Z"},
		{
			Route: area + "c", Cron: "TZ=Asia/Tokyo * * * * *", Mode: "queue", TimeZone: "Asia/Tokyo", Queue: jobQueue, Missed: "all",
			NextAt: "2030-01-01T00:02:00.000Z", LastAt: "2030-01-01T00:01:00.000Z",
		},
	}))
}
