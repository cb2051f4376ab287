package queue_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestBackoffGrowsAcrossWorkersAndRestarts(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueBackoffMaxMs = 5000 })
	id, want, jittered := w.session().send(plain("a")...), "a", false
	for i, full := range []time.Duration{1, 2, 4, 5, 5} {
		s, full := w.session(), full*time.Second
		s.settle(outcome(s.take(1, want)[0], again, "down"))
		w.PowerCut(0)
		delay := w.delayOf(id)
		equal(t, delay >= full/2 && delay <= full, true)
		jittered = jittered || delay < full
		w.Advance(delay - 1)
		w.counts(jobs, 0, 1, 0, 0)
		w.Advance((10*time.Millisecond - delay%(10*time.Millisecond)) + 1)
		want = fmt.Sprint("a#", i+2)
	}
	equal(t, jittered, true)
}

// a job that keeps coming back overtakes neither fresh work nor other retries.
func TestRetriesGoBehindReadyWork(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(plain("a", "b", "c", "d")...)
	taken := s.take(3, "a b c")
	s.settle(after(0, outcome(taken[1], again, "")), after(time.Second, outcome(taken[0], snooze, "")), outcome(taken[2], release, ""))
	s.send(plain("e")...)
	w.Advance(time.Second)
	s.send(plain("f")...)
	taken = s.take(9, "c d b#2 e a f")
	for _, i := range []int{5, 0} {
		w.Advance(time.Millisecond)
		s.settle(after(0, outcome(taken[i], snooze, "")))
	}
	w.PowerCut(0)
	w.session().take(9, "d b#2 e f c a")
}

//
func TestFirstSuccessWins(t *testing.T) {
	w := newWorld(t, nil)
	slow, other := w.session(), w.session()
	slow.send(plain("ready", "delayed", "dead", "kept")...)
	late := slow.take(4, "ready delayed dead kept")
	w.Advance(10 * time.Second)
	taken := other.take(4, "ready delayed dead kept")
	other.settle(outcome(taken[0], release, ""), outcome(taken[1], again, "why"), outcome(taken[2], reject, "why"))
	other.keep(taken[3], 10)
	for _, d := range late {
		impostor := d
		impostor.SentAt++
		equal(t, slow.stale(outcome(d, again, ""), outcome(d, reject, ""), outcome(d, release, ""), outcome(impostor, complete, "")), 4)
		equal(t, slow.stale(outcome(d, complete, ""), outcome(d, complete, "")), 1)
	}
	equal(t, other.beginKeep(taken[3], 10).Result(nil), wire.CodeQueueMessageNotFound)
	w.PowerCut(0)
	w.Check()
	w.holds()
	equal(t, w.session().stale(outcome(late[0], complete, "")), 1) // the queue is unknown
}

// ST-04, Q-17
func TestOutcomeIsSeenAfterItsFsync(t *testing.T) {
	w := newWorld(t, nil)
	s, other := w.session(), w.session()
	s.send(plain("retried", "overtaken", "purged")...)
	taken := s.take(3, "retried overtaken purged")
	retry := after(0, outcome(taken[0], again, "why"))
	w.Stall()
	first, resent := s.beginSettle(retry, outcome(taken[1], reject, "why")), s.beginSettle(retry)
	other.beginSettle(outcome(taken[1], complete, ""))
	other.take(1, "")
	equal(t, first.Answered() || resent.Answered(), false)
	w.Resume()
	w.holds("retried ready 1 why", "purged reserved 0")
	w.Check()

	resume := w.stalled(func() (adminapi.Changed, error) { return w.adminPurge(jobs) })
	s.beginKeep(taken[2], 10)
	s.beginSettle(outcome(taken[2], reject, "why"))
	equal(t, resume(), 2)
	w.PowerCut(0)
	w.Check()
	w.holds()
}

func TestLateSuccessOvertakesARequeue(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(plain("a")...)
	d := s.take(1, "a")[0]
	s.settle(outcome(d, reject, "why"))
	resume := w.stalled(func() (adminapi.Changed, error) { return w.adminRetry(jobs, all) })
	parked := s.request(wire.TypeQueueTake, taking(1, 30))
	s.beginSettle(outcome(d, complete, ""))
	resume()
	equal(t, parked.Answered(), false)
	w.Check()
	w.holds()
}

// ST-06
func TestFullDiskTakesOutcomesWithoutReasons(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(plain("a")...)
	w.Fill(true)
	w.Advance(time.Second)
	s.settle(outcome(s.take(1, "a")[0], reject, "why"))
	w.holds("a dead 1 the reason was not stored because storage was full")
}

//
func TestPoisonUsesOnlyItsOwnAttempts(t *testing.T) {
	const lost = "the worker's session ended"
	w := newWorld(t, attempts(2))
	crash := func(batch uint32, want string) {
		t.Helper()
		s := w.session()
		s.take(batch, want)
		s.end()
	}
	w.session().send(plain("poison", "sound", "fresh")...)
	crash(2, "poison sound")
	crash(2, "poison sound")
	w.Restart(0)
	w.holds("poison delayed 0 "+lost, "sound delayed 0 "+lost, "fresh ready 0")
	w.Restart(time.Second)

	s := w.session()
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, taking(9, 0), &reply), 0)
	equal(t, len(reply.Deliveries), 2) // one suspect only
	equal(t, string(reply.Deliveries[0].Body), "fresh")
	parked := s.request(wire.TypeQueueTake, taking(9, 30))
	w.Advance(3 * time.Second)
	equal(t, parked.Answered(), false)
	if suspect := reply.Deliveries[1]; string(suspect.Body) == "sound" {
		s.settle(outcome(suspect, complete, ""))
		w.Advance(time.Second)
		w.delivered(parked, "poison")
	} else {
		equal(t, parked.Cancel(), true)
		w.Advance(time.Second)
		other := w.session()
		other.settle(outcome(other.take(9, "sound")[0], complete, ""))
	}
	s.end()
	w.holds("poison delayed 1 "+lost, "fresh ready 0 "+lost)
	w.Advance(time.Second)
	crash(9, "fresh poison#2")
	w.holds("poison dead 2 "+lost, "fresh delayed 0 "+lost)
	equal(t, w.Metric("fitz_queue_lost_total"), 4)
}

//
func TestOldClientsGainTheBackoff(t *testing.T) {
	w := inMemory(t, nil)
	id := w.session().send(plain("a", "b")...)
	for range 3 { // their own backoff
		w.session().reserve(jobs, 1, 0).gets("a")
		w.Advance(10 * time.Second)
	}
	for range 2 {
		s := w.session()
		s.reserve(jobs, 1, 0).gets("a")
		s.end()
	}
	equal(t, w.delayOf(id) >= 8*time.Second, true)
	w.Advance(16 * time.Second)
	w.session().take(9, "b a#6")
}

//
func TestKeptReservationOutlastsSessionAndProcess(t *testing.T) {
	w := newWorld(t, nil)
	s, other := w.session(), w.session()
	s.send(plain("resumed", "abandoned", "released")...)
	taken := s.take(3, "resumed abandoned released")
	equal(t, other.beginKeep(taken[0], 10).Result(nil), wire.CodeQueueInflightExpired)
	equal(t, s.keep(taken[0], 100), 30*time.Second)
	equal(t, s.keep(taken[1], 20), 20*time.Second)
	s.keep(taken[2], 20)
	s.end()
	w.Advance(15 * time.Second)
	before := w.changes()
	other.keep(taken[0], 100)
	equal(t, w.changes(), before)
	other.settle(outcome(taken[2], release, ""))
	equal(t, w.Metric("fitz_queue_kept"), 2)

	w.PowerCut(time.Hour)
	w.Advance(20*time.Second - 1)
	w.holds("resumed reserved 0", "abandoned reserved 0", "released ready 0")
	w.Advance(1)
	s = w.session()
	equal(t, s.beginKeep(taken[1], 10).Result(nil), wire.CodeQueueInflightExpired)
	s.keep(taken[0], 5) // which does not shorten the 10 s that are left
	s.end()
	w.Advance(10*time.Second - 1)
	w.holds("resumed reserved 0", "abandoned ready 0", "released ready 0")
	w.Advance(1)
	w.Restart(0)
	w.holds("resumed ready 1 the reservation expired", "abandoned ready 0", "released ready 0")
}

//
func TestKeepIsAnsweredAfterItsFsync(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueLossWindowMs = 50 })
	s := w.session()
	s.send(plain("a")...)
	d := s.take(1, "a")[0]
	w.Stall()
	first, second := s.beginKeep(d, 10), w.session().beginKeep(d, 5)
	equal(t, first.Answered() || second.Answered(), false)
	w.Resume()
	w.Queue().Drain()
	granted := s.keep(d, 10)
	equal(t, granted, 10*time.Second+time.Duration(w.Limits.DrainGraceMs)*time.Millisecond)
	w.PowerCut(0)
	w.Advance(granted - 1)
	w.holds("a reserved 0")
}

// the reply is filled to its last byte, and one byte more leaves the body to READ_BODY.
func TestBodyIsOmittedOnlyIfItDoesNotFit(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	const headers, reason = 4 + 4 + 1 + 4 + 1, 4 + 3
	fits := bounds.ReplyValueMax - (1 + 8 + 4) - (4 + 8 + 8 + 4 + 8) - (4 + len(jobs)) - headers - reason - 4
	for _, size := range []int{fits, fits + 1} {
		body := strings.Repeat("b", size)
		id := s.send(withHeaders(body, "k", "v"))
		s.settle(after(0, outcome(s.take(1, body)[0], again, "why")))
		var reply wire.QueueTakeReply
		equal(t, s.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: every, Reservation: 10, Batch: 1}, &reply), 0)
		d := reply.Deliveries[0]
		equal(t, fmt.Sprint(d.HasBody, " ", d.ConcreteRoute, d.Headers, d.LastError), fmt.Sprint(size == fits, " ", jobs, "[{k v}]why"))
		var read wire.QueueReadBodyReply
		equal(t, s.Call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: jobs, MessageID: id}, &read), 0)
		equal(t, string(read.Body), body)
		equal(t, s.Call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: mail, MessageID: id}, nil), wire.CodeQueueMessageNotFound)
	}
}

//
func TestTakeReportsItsWait(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	served, empty := s.request(wire.TypeQueueTake, taking(1, 5)), s.request(wire.TypeQueueTake, taking(1, 5))
	w.Advance(1234500 * time.Microsecond)
	s.send(plain("a")...)
	equal(t, w.delivered(served, "a").Waited, 1234)
	w.Advance(4 * time.Second)
	equal(t, w.delivered(empty, "").Waited, 5000)
}

// A reply has no room for a reason that another worker gives while the delivery is on its way.
func TestSlowDeliveryDoesNotCarryALaterReason(t *testing.T) {
	w := inMemory(t, nil)
	s, slow := w.session(), w.session()
	s.send(plain("a")...)
	d := s.take(1, "a")[0]
	slow.Slow = true
	parked := slow.request(wire.TypeQueueTake, taking(1, 30))
	s.settle(after(0, outcome(d, again, "short")))
	w.Advance(10 * time.Second)
	s.settle(outcome(s.take(1, "a#3")[0], again, "a longer reason"))
	slow.CatchUp()
	w.delivered(parked, "")
}

//
func TestPeekPages(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for range 2 {
		s.send(make([]entry, bounds.StorageSliceMax)...)
	}
	s.send(entry{Delay: 9, HasDelay: true})
	delayed, pages := w.peek(wire.QueuePeekRequest{State: wire.QueueMessageStateDelayed, HasState: true})
	equal(t, [2]int{len(delayed), pages}, [2]int{1, 3})
	every, pages := w.peek(wire.QueuePeekRequest{PageSize: 500, HasPageSize: true})
	equal(t, [2]int{len(every), pages}, [2]int{2*bounds.StorageSliceMax + 1, 5})

	fits := bounds.ReplyValueMax - (1 + 9 + 4) - (8 + 1 + 4 + 8 + 1 + 4 + 4 + 4 + 1) - 4
	s.enqueue(jobs, "small", strings.Repeat("b", fits), strings.Repeat("b", fits+1), "small")
	large, _ := w.peek(wire.QueuePeekRequest{After: delayed[0].ID})
	for i, withBody := range []bool{true, true, false, true} {
		equal(t, large[i].HasBody, withBody)
	}
	equal(t, int(large[2].Size), fits+1)
}

//
func TestRemove(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(plain("reserved", "dead", "delayed", "ready")...)
	taken := s.take(3, "reserved dead delayed")
	s.settle(outcome(taken[1], reject, "why"), outcome(taken[2], again, "why"))
	for i, want := range []wire.Code{wire.CodeQueueMessageNotWaiting, wire.CodeQueueMessageNotWaiting, 0, 0, wire.CodeQueueMessageNotFound} {
		equal(t, s.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id + uint64(i)}, nil), want)
	}
	w.PowerCut(0)
	w.Check()
	w.holds("reserved ready 0", "dead dead 1 why")
}

//
func TestDeadLettersAreLoggedAndCounted(t *testing.T) {
	const n, reason = bounds.QueueDeadLoggedMax + 5, "bad\nlevel=ERROR \x1b[31m"
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	s := w.session()
	for _, end := range []func(){func() { w.Advance(time.Second) }, w.Queue().FlushLog} {
		log.Reset()
		for range n {
			s.send(withHeaders("a", "k", "v"))
			s.settle(outcome(s.take(1, "a")[0], reject, reason))
		}
		end()
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		equal(t, len(lines), bounds.QueueDeadLoggedMax+1)
		equal(t, strings.Contains(lines[0], `level=WARN msg="dead letter" family=1 route=`+jobs), true)
		equal(t, strings.HasSuffix(lines[0], fmt.Sprintf("cause=rejected attempts=1 reason=%q", reason)), true)
		equal(t, strings.HasSuffix(lines[len(lines)-1], `msg="more dead letters" family=1 count=5`), true)
	}
	equal(t, w.Metric("fitz_queue_dead_letters_total"), 2*n)
	equal(t, w.Metric("fitz_queue_settled_total"), 2*n)
	var letter adminapi.DeadLetter
	equal(t, w.listDead(jobs, func(m adminapi.DeadLetter) bool {
		letter = m
		return false
	}), nil)
	equal(t, fmt.Sprint(letter.Reason, letter.Headers, letter.Body, letter.SentAt), reason+"[{k v}]YQ==2030-01-01T00:00:00.000Z")
}

// ST-07
func TestCheckFindsCorruptJobs(t *testing.T) {
	for _, op := range []store.Op{
		{Verb: store.Delete, Key: store.QueueReasons.At(1, "", 1)},
		{Key: store.QueueReasons.At(1, "", 1), Value: []byte("wh\xff")},
		{Key: store.QueueReasons.At(1, "", 2), Value: []byte("why")},
		{Key: store.QueueBodies.At(1, "", 1), Value: []byte("a\x00\x00\x00\x09k\x00\x00\x00\x01v")},
	} {
		w := inMemory(t, nil)
		s := w.session()
		s.send(withHeaders("a", "k", "v"), entry{})
		s.settle(outcome(s.take(1, "a")[0], reject, "why"))
		w.Check()
		w.Store.Submit(store.Change{Batch: store.Batch{op}})
		w.Store.Flush()
		_, err := w.Queue().Check()
		equal(t, fmt.Sprint(err), store.Damage(op.Key).Error())
	}
}
