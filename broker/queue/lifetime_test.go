package queue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const threeDays = 72 * time.Hour

// sendFor sends a message whose key has a lifetime, unless that is 0. It returns "stored", "duplicate" or the error code.
func (s session) sendFor(key string, sequence uint64, lifetime time.Duration) string {
	request := batchOf(key, sequence, entry{})
	request.KeyLifetime, request.HasKeyLifetime = uint64(lifetime.Seconds()), lifetime > 0
	var reply wire.QueueEnqueueBatchReply
	switch code := s.Call(wire.TypeQueueEnqueueBatch, request, &reply); {
	case code != 0:
		return fmt.Sprint(uint32(code))
	case reply.Duplicate:
		return "duplicate"
	}
	return "stored"
}

//
func TestKeysExpireEachAfterItsLifetime(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	equal(t, s.sendFor("days", 0, threeDays)+s.sendFor("hour", 0, time.Hour)+s.sendFor("second", 0, time.Second), "storedstoredstored")
	w.Advance(2*time.Minute - 1)
	equal(t, s.sendFor("second", 0, time.Second), "duplicate") // queue_key_ms is the least
	w.Advance(1)
	equal(t, s.sendFor("second", 0, 0), "stored")

	w.Limits.QueueKeyMs, w.Limits.QueueKeyLifetimeSecsMax = 1000, 60 // neither shortens a stored lifetime
	w.PowerCut(8 * time.Minute)
	w.Check()
	s = w.session()
	w.Advance(50*time.Minute - 1)
	equal(t, s.sendFor("hour", 0, 0), "duplicate")
	w.Advance(1)
	equal(t, s.sendFor("hour", 0, 0), "stored")

	w.PowerCut(threeDays - time.Hour - time.Second)
	s = w.session()
	w.Advance(time.Second - 1)
	equal(t, s.sendFor("days", 0, time.Minute), "duplicate")
	w.Advance(1)
	equal(t, s.sendFor("days", 1, 0), "4012")
	equal(t, w.Store.Each(store.QueueKeys, func(store.Key, []byte) bool { return false }), nil)
	equal(t, s.sendFor("days", 0, 61*time.Second)+s.sendFor("", 0, time.Second), "40064006")
}

//
func TestLaterSequenceNeverShortensALifetime(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	w.Advance(time.Millisecond) // the row has whole seconds
	for sequence, lifetime := range []time.Duration{0, time.Hour, 5 * time.Minute, 0} {
		equal(t, s.sendFor("k", uint64(sequence), lifetime), "stored")
	}
	w.PowerCut(time.Minute)
	s = w.session()
	w.Advance(59*time.Minute - 1)
	equal(t, s.sendFor("k", 3, 0), "duplicate")
	w.Advance(time.Second)
	equal(t, s.sendFor("k", 0, 0), "stored") // a new key, which inherits nothing
	w.Advance(2 * time.Minute)
	equal(t, s.sendFor("k", 0, 0), "stored")
}

//
func TestLongKeysLeaveRoomForOthers(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueKeysMax, l.QueueLongKeysMax = 1, 2 })
	s := w.session()
	equal(t, s.sendFor("a", 0, time.Hour)+s.sendFor("b", 0, threeDays)+s.sendFor("c", 0, time.Hour), "storedstored4005")
	w.PowerCut(0)
	s = w.session()
	equal(t, s.sendFor("c", 0, 0)+s.sendFor("d", 0, 0), "stored4005")
	equal(t, s.sendFor("c", 1, time.Hour), "4005") // it would become a long key
	equal(t, s.sendFor("b", 0, threeDays)+s.sendFor("b", 1, threeDays), "duplicatestored")
	w.Advance(time.Hour)
	equal(t, s.sendFor("c", 0, time.Hour)+s.sendFor("d", 0, time.Hour), "stored4005")

	w = inMemory(t, func(l *bounds.Limits) { l.QueueIndexBytesMax = 40 * 400 })
	s = w.session()
	name := func(i int) string { return fmt.Sprintf("%0128d", i) } // each counts 392 bytes
	for i := range 20 {
		equal(t, s.sendFor(name(i), 0, time.Hour), "stored")
		s.settle(outcome(s.take(1, "")[0], complete, ""))
	}
	equal(t, s.sendFor("one more", 0, time.Hour)+s.sendFor("one more", 0, 0), "4005stored")
}

//
func TestKeyLimitsAreTheBrokers(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueKeyMs, l.QueueKeyLifetimeSecsMax = 30_000, 7200 })
	var reply wire.QueueKeyLimitsReply
	equal(t, w.session().Call(wire.TypeQueueKeyLimits, &wire.QueueKeyLimitsRequest{Route: jobs}, &reply), 0)
	equal(t, reply, wire.QueueKeyLimitsReply{Window: 30_000, LongestLifetime: 7200})
}

// The row of a long key has the three numbers that release 0.2.0 reads, and must stay readable.
func TestRowOfALongKeyIsPinned(t *testing.T) {
	w := inMemory(t, nil)
	equal(t, w.session().sendFor("k", 0, threeDays), "stored")
	row, _, _ := w.Store.Get(store.QueueKeys.Key(1, "r/a/jobs", []byte("k")))
	equal(t, string(row), string(store.AppendNumbers(nil, 0, 1, 1<<62|259200<<36|uint64(storetest.Start.Unix()))))
}
