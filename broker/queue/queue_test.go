package queue_test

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
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestIdsAndTokens(t *testing.T) {
	w := newWorld(t, nil)
	ids, tokens := map[uint64]bool{0: true}, map[uint64]bool{}
	for lifetime := range 4 {
		for family := range uint32(2) {
			s := w.session()
			s.FamilyNumber += family
			s.enqueue(jobs, "a", "b")
			messages := s.reserve(jobs, 9, 0).gets("a b")
			w.Advance(10 * time.Second)
			for _, m := range s.reserve(jobs, 9, 0).gets("a b") {
				messages = append(messages, m)
				equal(t, ids[m.MessageID], false)
				ids[m.MessageID] = true
				equal(t, s.complete(m), 0)
			}
			for _, m := range messages {
				equal(t, tokens[m.Token], false)
				tokens[m.Token] = true
			}
		}
		if lifetime == 0 {
			w.Restart(0)
		} else {
			w.PowerCut(0)
		}
	}
}

// neither does a loss window give an id out before its block is flushed.
func TestIdOfALostMessageIsNotUsedAgain(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueLossWindowMs = 100 })
	last := uint64(0)
	for range 10 {
		id := w.session().enqueue(jobs, "a")
		equal(t, id > last, true)
		last = id
		w.PowerCut(0)
	}
}

//
func TestLargestBodyFitsEveryReply(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for _, route := range []string{jobs, jobs + strings.Repeat("x", bounds.RouteBytesMax-len(jobs))} {
		body := strings.Repeat("b", bounds.QueueBodyMax-len(route))
		beyond := append(binary.BigEndian.AppendUint32(nil, uint32(len(route))), route...)
		beyond = append(binary.BigEndian.AppendUint32(beyond, uint32(len(body)+1)), body+"b"...)
		equal(t, s.SendValue(wire.TypeQueueEnqueue, beyond).Result(nil), wire.CodeQueueBadRequest)
		s.enqueue(route, body, "")
		s.reserve(every, 2, 0).gets(body)
		equal(t, len(s.reserve(every, 2, 0).gets("")), 1)
	}
}

//
func TestWhatDoesNotFitStaysReady(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	const frame, item = 1 + 4, 8 + 8 + 4
	first := strings.Repeat("a", bounds.ReplyValueMax-frame-2*item-100)
	fits := strings.Repeat("b", 100)
	s.enqueue(jobs, first, fits, first, fits+"b", "small")
	s.reserve(jobs, 9, 0).gets(first + " " + fits)
	s.reserve(jobs, 9, 0).gets(first)
	w.counts(jobs, 2, 0, 3, 0)
	s.reserve(jobs, 9, 0).gets(fits + "b small")
}

//
func TestDelay(t *testing.T) {
	w := inMemory(t, nil)
	s, watcher := w.session(), w.watcher(jobs)
	longest := uint64(w.Limits.QueueDelaySecsMax)
	for _, delay := range []uint64{longest + 1, math.MaxUint64} {
		value := endingWith(delay, &wire.QueueEnqueueRequest{Route: jobs, HasDelay: true})
		equal(t, s.SendValue(wire.TypeQueueEnqueue, value).Result(nil), wire.CodeQueueBadRequest)
	}
	equal(t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: mail, Body: []byte("now"), HasDelay: true}, nil), 0)
	w.counts(mail, 1, 0, 0, 0)
	w.Advance(3 * time.Millisecond) // between two ticks of the wheel
	for _, delay := range []uint64{1, longest} {
		equal(t, s.try(jobs, "later", delay), 0)
		w.Clock.SetWall(w.Clock.Wall().Add(time.Hour))
		w.Advance(time.Duration(delay)*time.Second - 1)
		s.reserve(jobs, 1, 0).gets("")
		watcher.hears("")
		w.Advance(50 * time.Millisecond)
		watcher.hears("jobs:1,0,0")
		equal(t, s.complete(s.reserve(jobs, 1, 0).gets("later")[0]), 0)
	}
}

//
func TestDelayAcrossARestart(t *testing.T) {
	for away, left := range map[time.Duration]time.Duration{
		20 * time.Second: 30 * time.Second,
		time.Hour:        0,
		-24 * time.Hour:  time.Minute, // the clock is set back
	} {
		w := newWorld(t, nil)
		w.Advance(500 * time.Microsecond)
		equal(t, w.session().try(jobs, "a", 60), 0)
		w.Advance(10 * time.Second)
		w.PowerCut(away)
		if left > 0 {
			w.Advance(left - 1)
			w.counts(jobs, 0, 1, 0, 0)
			w.Advance(50 * time.Millisecond)
		}
		w.counts(jobs, 1, 0, 0, 0)
	}
}

//
func TestBoundsOfAReserve(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	w.many(bounds.QueueBatchMax+10, func(int) *request { return s.offer(jobs, "m", 0) })
	longest := uint64(w.Limits.QueueReservationSecsMax)
	m := s.ask(jobs, longest, 0, 0).gets("m")[0]
	equal(t, s.extend(m, longest), 0)
	for _, secs := range []uint64{0, longest + 1} {
		value := endingWith(secs, &wire.QueueExtendRequest{Route: jobs, MessageID: m.MessageID, Token: m.Token, Reservation: 1})
		equal(t, s.SendValue(wire.TypeQueueExtend, value).Result(nil), wire.CodeQueueBadRequest)
	}

	reserve := func(secs uint64, batch uint32) reserving {
		value := append(binary.BigEndian.AppendUint32(nil, uint32(len(jobs))), jobs...)
		value = binary.BigEndian.AppendUint32(append(binary.BigEndian.AppendUint64(value, secs), 1), batch)
		return reserving{s.SendValue(wire.TypeQueueReserve, append(value, 0)), jobs, t}
	}
	for _, r := range []reserving{reserve(0, 1), reserve(longest+1, 1), reserve(1, bounds.QueueBatchMax+1)} {
		equal(t, r.Result(nil), wire.CodeQueueBadRequest)
	}
	reserve(1, 0).gets("m")
	equal(t, len(reserve(1, bounds.QueueBatchMax).messages()), bounds.QueueBatchMax)
	w.counts(jobs, 8, 0, bounds.QueueBatchMax+2, 0)
}

//
func TestOrderAndEndsOfReservations(t *testing.T) {
	w := newWorld(t, nil)
	s, leaving := w.session(), w.session()
	equal(t, s.try(jobs, "0", 5), 0)
	s.enqueue(jobs, "1", "2", "3", "4", "5")
	s.reserve(jobs, 1, 0).gets("1")
	leaving.ask(jobs, 100, 1, 0).gets("2")
	equal(t, s.complete(s.reserve(jobs, 1, 0).gets("3")[0]), 0)
	w.counts(jobs, 2, 1, 2, 0)
	leaving.end()
	w.counts(jobs, 3, 1, 1, 0)
	w.Advance(10 * time.Second)
	s.reserve(jobs, 9, 0).gets("0 1 2 4 5")
	equal(t, w.Metric("fitz_queue_returned_total"), 2)
	w.Restart(0)
	w.session().reserve(jobs, 9, 0).gets("0 1 2 4 5")
}

//
func TestExtendReplacesTheExpiry(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(jobs, "a")
	for _, secs := range []uint64{1, 100} {
		m := s.reserve(jobs, 1, 0).gets("a")[0]
		w.Advance(2 * time.Second)
		equal(t, s.extend(m, secs), 0)
		w.Advance(time.Duration(secs)*time.Second - 1)
		w.counts(jobs, 0, 0, 1, 0)
		w.Advance(50 * time.Millisecond)
		w.counts(jobs, 1, 0, 0, 0)
	}
}

// the clock moves, and the domain gets no turn.
func TestExpiryComesBeforeEveryOperation(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.session(), w.session()
	s.enqueue(jobs, "a")
	w.Advance(time.Millisecond)
	m := s.reserve(jobs, 1, 0).gets("a")[0]
	w.Clock.Advance(10 * time.Second) // the tick of the wheel has not come
	equal(t, s.finish(m).Result(nil), wire.CodeQueueInflightExpired)
	w.Clock.Advance(50 * time.Millisecond)
	other.ask(jobs, 10, 1, 0).gets("a")
}

// Q-21, and the order of the checks in section 4
func TestCodesOfExtendAndComplete(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.session(), w.session()
	both := func(s session, m message, want wire.Code) {
		t.Helper()
		equal(t, s.extend(m, 10), want)
		equal(t, s.complete(m), want)
	}
	s.enqueue(mail, "other")
	never := message{ConcreteRoute: jobs, MessageID: s.enqueue(jobs, "a")}
	both(s, never, wire.CodeQueueMessageNotFound)

	m := s.reserve(jobs, 1, 0).gets("a")[0]
	wrongToken, wrongQueue, noQueue, noMessage := m, m, m, m
	wrongToken.Token++
	noMessage.MessageID++
	wrongQueue.ConcreteRoute, noQueue.ConcreteRoute = mail, "queue://r/a/none"
	both(s, wrongToken, wire.CodeQueueInvalidToken)
	both(s, wrongQueue, wire.CodeQueueMessageNotFound)
	both(s, noMessage, wire.CodeQueueMessageNotFound)
	both(s, noQueue, wire.CodeQueueNotFound)
	both(other, m, wire.CodeQueueMessageNotFound)
	stranger := w.session()
	stranger.FamilyNumber = 2
	both(stranger, m, wire.CodeQueueNotFound)

	w.Advance(10 * time.Second)
	both(s, m, wire.CodeQueueInflightExpired)
	both(s, wrongToken, wire.CodeQueueInflightExpired)
	both(other, m, wire.CodeQueueMessageNotFound)

	s.reserve(jobs, 1, 0).gets("a")
	both(s, m, wire.CodeQueueInvalidToken)
	w.Advance(10 * time.Second)
	last := other.reserve(jobs, 1, 0).gets("a")[0]
	both(s, m, wire.CodeQueueMessageNotFound)
	equal(t, other.complete(last), 0)
	both(other, last, wire.CodeQueueMessageNotFound)
}

//
func TestWildcardTakesFromEachQueueInTurn(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue("queue://r/a/1", "a1", "a2", "a3", "a4")
	s.enqueue("queue://r/b/1", "b1")
	s.enqueue("queue://other/a/1", "x")
	s.enqueue("queue://r/c/1", "c1", "c2", "c3")
	s.reserve("queue://r/*/1", 1, 0).gets("a1")
	s.reserve("queue://r/**", 5, 0).gets("b1 c1 a2 c2 a3")
	s.reserve("queue://**/r/**", 5, 0).gets("c3 a4")
	equal(t, s.reserve("queue://other/a/1/**", 5, 0).gets("x")[0].ConcreteRoute, "queue://other/a/1")
}

// the number of matching queues is right for every shape of selector, also when its masks overlap.
func TestWildcardQueuesMax(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	var routes, selectors []string
	for i := range 8 {
		routes = append(routes, fmt.Sprintf("queue://%c/%c/%c", 'a'+i&1, 'a'+i>>1&1, 'a'+i>>2))
		equal(t, s.try(routes[i], "m", 100), 0)
	}
	for _, path := range strings.Fields("** a/** */b/* a/b/* **/a/** **/a/**/b/** **/a/**/a/** **/a/b/** **/a/*/** a/**/b/** a/b/a/**") {
		selectors = append(selectors, "queue://"+path)
	}
	for _, selector := range selectors {
		w.Limits.QueueWildcardQueuesMax = int64(len(slices.DeleteFunc(slices.Clone(routes), func(r string) bool {
			return !selectorOf(selector).Matches(routeOf(r))
		})))
		s.reserve(selector, 1, 0).gets("")
		w.Limits.QueueWildcardQueuesMax--
		equal(t, s.reserve(selector, 1, 0).Result(nil), wire.CodeQueueBadRequest)
	}
	s.enqueue(routes[0], "ready")
	equal(t, s.reserve(every, 1, 0).Result(nil), wire.CodeQueueBadRequest)
	s.reserve(routes[0], 1, 0).gets("ready")
}

// each bound at its value and one beyond, with room again after a COMPLETE that is not flushed yet (W-40).
func TestBoundsOfQueues(t *testing.T) {
	const overhead = bounds.QueueMessageOverhead
	for name, limits := range map[string]func(*bounds.Limits){
		"depth": func(l *bounds.Limits) { l.QueueDepthMax = 3 },
		"bytes": func(l *bounds.Limits) { l.QueueBytesMax = 3 * (overhead + 1) },
		"index": func(l *bounds.Limits) { l.QueueIndexBytesMax = int64(bounds.QueueOverhead + 4*len(jobs) + 3*overhead) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, limits)
			s, stranger := w.session(), w.session()
			s.enqueue(jobs, "a", "b")
			equal(t, s.try(jobs, "c", 100), 0)
			equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
			m := s.reserve(jobs, 1, 0).gets("a")[0]
			if name != "index" { // which keeps room for the sends of a running job
				equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
			}
			stranger.FamilyNumber = 2
			stranger.enqueue(jobs, "x")

			w.Stall()
			s.finish(m)
			next := s.offer(jobs, "d", 0)
			equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
			w.Resume()
			equal(t, next.Result(nil), 0)
			w.Restart(0)
			equal(t, w.session().try(jobs, "", 0), wire.CodeQueueFull)
		})
	}
}

//
func TestRefusedEnqueueCreatesNoQueue(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueuesPerFamilyMax, l.QueueBytesMax = 1, 2*bounds.QueueMessageOverhead })
	s := w.session()
	equal(t, s.try(mail, strings.Repeat("x", bounds.QueueMessageOverhead+1), 0), wire.CodeQueueFull)
	s.enqueue(jobs, "")
	equal(t, s.try(mail, "", 0), wire.CodeQueueFull)
	w.Limits.QueuesPerFamilyMax, w.Limits.QueueIndexBytesMax = 2, int64(2*(bounds.QueueOverhead+4*len(jobs)+bounds.QueueMessageOverhead)-1)
	equal(t, s.try(mail, "", 0), wire.CodeQueueFull)
	equal(t, len(w.queues(every)), 1)
	w.Limits.QueueIndexBytesMax++
	s.enqueue(mail, "")
}

//
func TestReservationsOfASessionAreBounded(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueReservationsPerSessionMax = 2 })
	s := w.session()
	s.enqueue(jobs, "a", "b", "c", "d")
	m := s.reserve(jobs, 9, 0).gets("a b")[0]
	equal(t, s.reserve(jobs, 1, 5).Result(nil), wire.CodeQueueFull)
	equal(t, s.complete(m), 0)
	s.reserve(jobs, 9, 0).gets("c")
	w.session().reserve(jobs, 9, 0).gets("d")
}

// Bounds that a restart has lowered refuse what is new, and lose nothing.
func TestLoweredBounds(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.enqueue(jobs, "a", "b")
	equal(t, s.try(mail, "c", 100), 0)
	l := &w.Limits
	l.QueueDepthMax, l.QueuesPerFamilyMax, l.QueueBytesMax, l.QueueDelaySecsMax = 1, 1, bounds.QueueMessageOverhead, 1
	w.Restart(0)
	w.Check()
	w.Advance(99 * time.Second)
	w.counts(mail, 0, 1, 0, 0)
	w.Advance(time.Second)
	s = w.session()
	for _, m := range s.reserve(every, 9, 0).gets("a c b") {
		equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
		equal(t, s.complete(m), 0)
	}
	s.enqueue(jobs, "")
}

// Q-17, ST-04
func TestSuccessFollowsTheFlush(t *testing.T) {
	w := newWorld(t, nil)
	s, other := w.session(), w.session()
	s.enqueue(jobs, "a", "b")
	messages := s.reserve(jobs, 2, 0).gets("a b")
	w.Stall()
	enqueue, complete, again := s.offer(jobs, "c", 0), s.finish(messages[0]), s.finish(messages[0])
	own := s.reserve(jobs, 9, 0)
	s.offer(jobs, "later", 0)
	other.reserve(jobs, 9, 0).gets("")
	s.reserve(mail, 9, 0).gets("")
	w.counts(jobs, 0, 0, 2, 0)
	equal(t, enqueue.Answered() || complete.Answered() || again.Answered() || own.Answered(), false)
	w.Resume()
	equal(t, [3]wire.Code{enqueue.Result(nil), complete.Result(nil), again.Result(nil)}, [3]wire.Code{2: wire.CodeQueueMessageNotFound})
	own.gets("c")
	w.PowerCut(0)
	s = w.session()
	equal(t, s.complete(messages[1]), wire.CodeQueueMessageNotFound)
	s.reserve(jobs, 9, 0).gets("b c later")
}

//
func TestLossWindow(t *testing.T) {
	const flushes = "fitz_storage_flush_seconds"
	w := newWorld(t, func(l *bounds.Limits) { l.QueueLossWindowMs = 40 })
	s := w.session()
	s.enqueue(jobs, "a") // with the first block of ids
	before := w.Metric(flushes)
	s.enqueue(jobs, "b", "c")
	equal(t, s.complete(s.reserve(jobs, 1, 0).gets("a")[0]), 0)
	equal(t, w.Metric(flushes), before)
	w.Advance(40 * time.Millisecond)
	equal(t, w.Metric(flushes), before+1)
	w.PowerCut(0)
	w.session().reserve(jobs, 9, 0).gets("b c")
}

// E-11
func TestStalledStoreAnswersAtTheDeadline(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.Unlabelled = true
	s.enqueue(mail, "m")
	w.Stall()
	enqueue, own, behind := s.offer(jobs, "a", 0), s.reserve(jobs, 1, 0), s.reserve(mail, 1, 0)
	w.Advance(domain.Ms(w.Limits.CommandDeadlineQueueMs) - 1)
	own.waits()
	behind.waits()
	w.Advance(1)
	equal(t, enqueue.Result(nil), wire.CodeQueueBackendError)
	equal(t, own.Result(nil), wire.CodeQueueFull)
	behind.gets("m")
	w.Resume()
	s.reserve(jobs, 1, 0).gets("a")
}

//
func TestNotify(t *testing.T) {
	w := inMemory(t, nil)
	s, watcher, elsewhere := w.session(), w.watcher("queue://r/*/*"), w.watcher("queue://x/**")
	s.enqueue(jobs, "a", "b", "c")
	watcher.hears("jobs:1,0,0 jobs:2,0,0 jobs:3,0,0")
	equal(t, s.try(jobs, "d", 20), 0)
	messages := s.reserve(jobs, 9, 0).gets("a b c")
	equal(t, s.extend(messages[0], 10), 0)
	equal(t, s.complete(messages[1]), 0)
	parked := s.reserve(mail, 1, 5)
	s.enqueue(mail, "taken")
	equal(t, s.extend(parked.gets("taken")[0], 100), 0)
	watcher.hears("")
	w.Advance(10 * time.Second)
	watcher.hears("jobs:2,1,0")
	s.ask(jobs, 100, 1, 0).gets("a")
	w.Advance(10 * time.Second)
	watcher.hears("jobs:2,0,1")
	s.end()
	watcher.hears("jobs:3,0,0 mail:1,0,0")
	elsewhere.hears("")

	watcher.Full = true // W-83
	w.session().enqueue(jobs, "e")
	equal(t, len(watcher.Ended()), 1)
}

// Q-20, ST-06
func TestUnavailableStore(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(jobs, "a", "b")
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, s.try(jobs, "c", 0), wire.CodeQueueFull)
	equal(t, s.complete(s.reserve(jobs, 1, 0).gets("a")[0]), 0)
	w.Store.Refuse("no directory")
	equal(t, s.reserve(mail, 1, 0).Result(nil), wire.CodeQueueFull)
}

// Q-20, ST-13: a message is never passed over in silence.
func TestMissingBodyFailsTheRequest(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	key := store.QueueBodies.At(1, "", s.enqueue(jobs, "a"))
	w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.Delete, Key: key}}})
	w.Store.Flush()
	_, err := w.Queue().Check()
	equal(t, fmt.Sprint(err), store.Damage(key).Error())
	w.Queue().Evict()
	equal(t, s.reserve(jobs, 1, 0).Result(nil), wire.CodeStorageCorrupt)
	equal(t, w.Metric("fitz_storage_corruptions_total"), 1)
}

// ST-07
func TestDamagedMessageEndsTheStart(t *testing.T) {
	good := store.AppendNumbers(nil, 0, 0, 0, 0, 0)
	for _, op := range []store.Op{
		{Key: store.QueueMessages.At(1, "r/a/jobs", 1), Value: good[1:]},
		{Key: store.QueueMessages.At(1, "r/a/jobs", 1), Value: append(good, 0)},
		{Key: store.QueueMessages.At(1, "r/a/jobs", 1), Value: store.AppendNumbers(nil, 0, 0, 0, 3, 0)},
		{Key: store.QueueMessages.At(1, "r/a/jobs", 1), Value: store.AppendNumbers(nil, 0, 1<<32, 0, 0, 0)},
		{Key: store.QueueMessages.At(1, "r/a/jobs", 10), Value: good},
		{Key: store.QueueMessages.At(1, "r/a/jobs", 0), Value: good},
		{Key: store.QueueMessages.At(1, "r/*/jobs", 1), Value: good},
	} {
		w := inMemory(t, nil)
		w.Store.Submit(store.Change{Batch: store.Batch{op, {Key: store.QueueIDs.Key(1, "", nil), Value: store.AppendNumbers(nil, 9)}}})
		w.Store.Flush()
		equal(t, fmt.Sprint(w.Queue().Load()), store.Damage(op.Key).Error())
	}
}

//
func TestIdleQueueIsForgotten(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueIdleSecs, l.QueuesPerFamilyMax = 20, 1 })
	s := w.session()
	s.enqueue(jobs, "a")
	equal(t, s.complete(s.reserve(jobs, 1, 0).gets("a")[0]), 0)
	s.enqueue(jobs, "b")
	w.Advance(time.Minute)
	m := s.reserve(jobs, 1, 0).gets("b")[0]
	equal(t, s.complete(m), 0)
	s.reserve(jobs, 1, 30)
	w.Advance(50*time.Second - 1)
	equal(t, s.complete(m), wire.CodeQueueMessageNotFound)
	w.Advance(1)
	equal(t, s.complete(m), wire.CodeQueueNotFound)
	equal(t, s.extend(m, 1), wire.CodeQueueNotFound)

	w.Limits.QueueIndexBytesMax, w.Limits.QueueWildcardQueuesMax = int64(bounds.QueueOverhead+4*len(jobs)+bounds.QueueMessageOverhead), 1
	s.enqueue(jobs, "anew")
	s.reserve(every, 9, 0).gets("anew")
}
