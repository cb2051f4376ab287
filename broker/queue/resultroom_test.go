package queue_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const resultBytes = 10_000

// storeResults completes jobs, each with resultBytes, and returns how many records have their result.
func (s session) storeResults(running []delivery) (kept int) {
	s.w.t.Helper()
	var all []settlement
	for _, d := range running {
		all = append(all, withResult(d, strings.Repeat("r", resultBytes)))
	}
	for some := range slices.Chunk(all, 6) { // as many as fit into a request
		s.settle(some...)
	}
	for _, d := range running {
		if s.w.read(d.MessageID) != "dropped" {
			equal(s.w.t, s.w.read(d.MessageID), "completed rrrrrrrr")
			kept++
		}
	}
	return kept
}

// runKept returns running jobs that ask for a record.
func (s session) runKept(count, bodyBytes int) (running []delivery) {
	for range count {
		s.send(keptFor(hourMs, entry{Body: make([]byte, bodyBytes)}))
		running = append(running, s.next())
	}
	return running
}

//
func TestResultsAreStoredUpToAnEighthBeyondTheQuota(t *testing.T) {
	w, s := withBacklog(t, 0)
	small, large := s.runKept(30, 0), s.runKept(3, resultBytes)
	s.send(entry{})
	unasked := s.next()
	w.session().fillUp(mail, strings.Repeat("b", 1000))
	if kept, most := s.storeResults(small), resultQuota/8/resultBytes; kept < most-1 || kept > most {
		t.Errorf("%d results are stored beyond the quota", kept)
	}
	equal(t, s.storeResults(large), len(large))      // they take the place of their jobs
	equal(t, s.storeResults([]delivery{unasked}), 1) // a default record counts for no quota
	equal(t, w.info().Finished, 34)
}

//
func TestResultOfACommitOrALateCompletionIsStoredAtTheQuota(t *testing.T) {
	w, s := withBacklog(t, 0)
	running, file := s.runKept(3, 0), s.sized(resultQuota/20)
	w.session().fillUp(mail, strings.Repeat("b", 1000))
	part := completePart(running[0], true)
	part.Complete.Result, part.Complete.HasResult = []byte(strings.Repeat("c", resultBytes)), true
	equal(t, s.commit(part).Kind, wire.CommitVerdictKindCommitted)
	equal(t, s.beginForce(running[1].MessageID).Result(nil), 0)
	equal(t, s.stale(withResult(running[1], "late")), 1)
	s.settle(withFile(running[2], file))
	w.readsFrom(running[0].MessageID, "completed cccccccc", "completed late", "completed")
}

// Q-71, ST-06
func TestResultsMayUseASixteenthOfTheReserve(t *testing.T) {
	const reserve = 512 << 10
	w := inMemory(t, func(l *bounds.Limits) { l.StorageReserveBytes = reserve })
	s := w.session()
	small, large := s.runKept(6, 0), s.runKept(2, resultBytes)
	w.Leave(reserve - 1)
	w.Advance(time.Second)
	equal(t, s.storeResults(small), reserve/16/resultBytes)
	w.Leave(reserve * 13 / 16)
	w.Advance(time.Second)
	equal(t, s.storeResults(large[:1]), 1)
	w.Leave(reserve * 3 / 4)
	w.Advance(time.Second)
	equal(t, s.storeResults(large[1:]), 0)
}

// Q-71, ST-21
func TestResultsDoNotTakeTheDiskOfOtherTenants(t *testing.T) {
	const reserve, disk = 1 << 20, 2 << 20
	limits := func(l *bounds.Limits) { l.StorageReserveBytes = reserve }
	w := world{storetest.New(t, storetest.Options{Memory: true, Families: 2, Limits: limits}), t}
	s := w.session()
	measure := func() {
		w.Leave(uint64(reserve + disk - w.Store.For(1).Usage()))
		w.Advance(time.Second)
	}
	running := s.runKept(30, 0)
	for measure(); w.session().try(mail, strings.Repeat("b", resultBytes), 0) == 0; {
		measure()
	}
	kept := 0
	for i := range running {
		kept += s.storeResults(running[i : i+1])
		measure()
	}
	if kept == 0 || kept > reserve/16/resultBytes+1 {
		t.Errorf("%d results are stored beyond the share", kept)
	}
}
