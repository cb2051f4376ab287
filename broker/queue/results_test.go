package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const resultKeep = bounds.QueueResultKeepMs * time.Millisecond

// read returns the state of a job and the start of its result as GET reports them, or "dropped" for that error.
func (w world) read(id uint64) string {
	w.t.Helper()
	var reply wire.QueueGetReply
	code := w.historian().Call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: id}, &reply)
	if code == wire.CodeQueueResultDropped {
		return "dropped"
	}
	equal(w.t, code, 0)
	return strings.TrimSpace(fmt.Sprintf("%v %.8s", reply.Record.State, reply.Record.Result))
}

// readsFrom checks read for consecutive IDs.
func (w world) readsFrom(id uint64, want ...string) {
	w.t.Helper()
	var got []string
	for i := range want {
		got = append(got, w.read(id+uint64(i)))
	}
	equal(w.t, strings.Join(got, ", "), strings.Join(want, ", "))
}

// finishWith sends a job, completes it with a result, and returns its ID.
func (s session) finishWith(e entry, result string) uint64 {
	s.w.t.Helper()
	id := s.send(e)
	s.settle(withResult(s.take(1, "")[0], result))
	return id
}

func (w world) hasNoResultRows() {
	w.t.Helper()
	for _, table := range []store.Table{store.QueueResults, store.QueueResultExpiries, store.QueueEvictedResults} {
		equal(w.t, w.Store.Each(table, func(store.Key, []byte) bool { return false }), nil)
	}
}

//
func TestResultIsKeptForADay(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	id := s.send(entry{}, entry{}, keptFor(0, entry{}), keptFor(hourMs, entry{}), entry{})
	held := s.take(5, "    ")
	writes := w.changes()
	s.settle(withResult(held[0], "a"), outcome(held[1], complete, ""), withResult(held[2], "c"), withResult(held[3], "d"))
	equal(t, w.changes(), writes+1)
	part := completePart(held[4], true)
	part.Complete.Result, part.Complete.HasResult = []byte("e"), true
	equal(t, s.commit(part).Kind, wire.CommitVerdictKindCommitted)
	w.PowerCut(0)
	w.Check()
	equal(t, len(w.Repair(nil)), 0)
	w.readsFrom(id, "completed a", "unknown", "unknown", "completed d", "completed e")
	w.awaited(w.session().beginWait(id, hourMs), "completed a")

	var listed []string
	finished := &admindispatch.QueueFinished{Family: 1, Route: routeOf(jobs)}
	equal(t, w.Queue().Admin().QueueFinished(t.Context(), finished, func(j adminapi.QueueJob) bool {
		listed = append(listed, j.ID)
		return true
	}), nil)
	equal(t, fmt.Sprint(listed), fmt.Sprint([]uint64{id + 4, id + 3, id}))
	equal(t, w.info().Finished, 3)

	w.Restart(resultKeep - time.Minute)
	w.readsFrom(id, "completed a", "unknown", "unknown", "unknown", "completed e")
	w.Advance(2 * time.Minute)
	w.readsFrom(id, "unknown")
	w.hasNoResultRows()
}

//
func TestLateAndLargeResultsAreKept(t *testing.T) {
	w := newWorld(t, nil)
	s := w.historian()
	id := s.send(entry{}, keptFor(0, entry{}), entry{})
	held := s.take(3, "  ")
	for _, d := range held[:2] {
		equal(t, s.beginForce(d.MessageID).Result(nil), 0)
		equal(t, s.stale(withResult(d, "late"), withResult(d, "again")), 2)
	}
	s.settle(withFile(held[2], s.large("large")))
	equal(t, w.info().Finished, 2)
	w.PowerCut(0)
	w.Check()
	w.readsFrom(id, "completed late", "unknown")
	equal(t, w.storedFiles(), 1)
	s = w.historian()
	equal(t, s.wordIn(s.record(id+2).ResultFile), "large")
	w.Restart(resultKeep)
	equal(t, w.storedFiles(), 0)
}

//
func TestResultOfAChildIsStoredOnce(t *testing.T) {
	w := inMemory(t, nil)
	s := w.historian()
	s.send(plain("parent")...)
	s.settle(withResult(s.fanOut(s.next(), "child")[0], "42"))
	w.hasNoResultRows()
}

//
func TestOlderFormatKeepsNoResult(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueRecordsMax = 1 })
	w.Queue().Format = func() uint64 { return store.FirstFormatWithResults - 1 }
	s := w.session()
	w.awaited(s.beginWait(s.finishWith(entry{}, "a"), 0), "completed a")
	s.finishWith(keptFor(hourMs, entry{}), "b")
	s.finishWith(keptFor(hourMs, entry{}), "c")
	w.hasNoResultRows()
}

//
func TestResultsGiveWayToRecordsThatWereAskedFor(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueRecordsMax = 3 })
	s := w.session()
	id := s.finishWith(keptFor(hourMs, entry{}), "a")
	for _, result := range []string{"b", "c", "d"} {
		s.finishWith(entry{}, result)
	}
	w.readsFrom(id, "completed a", "dropped", "completed c", "completed d")
	s.finishWith(keptFor(hourMs, entry{}), "e")
	w.readsFrom(id, "completed a", "dropped", "dropped", "completed d", "completed e")
	equal(t, w.Metric("fitz_queue_results_evicted_total"), 2)
	equal(t, w.Metric("fitz_queue_records_evicted_total"), 0)

	s.finishWith(keptFor(hourMs, entry{}), "f")
	s.finishWith(keptFor(hourMs, entry{}), "g")
	w.readsFrom(id, "dropped", "dropped", "dropped", "dropped", "completed e", "completed f", "completed g")
	w.Check()
}

//
func TestResultsRejectNoWrite(t *testing.T) {
	const limit = 256 << 10
	text := strings.Repeat("r", bounds.QueueResultBytesMax)
	t.Run("quota", func(t *testing.T) {
		// fits returns how many jobs the quota takes after some results.
		fits := func(results int) (sent int) {
			w := world{storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: limit}}), t}
			s, last := w.historian(), uint64(0)
			for range results {
				s.send(entry{})
				s.settle(withFile(s.next(), s.large("large")))
				last = s.finishWith(entry{}, text)
			}
			for s.try(mail, text, 0) == 0 {
				sent++
			}
			if w.Advance(time.Minute); results > 0 {
				w.readsFrom(last-2, "dropped")
				w.readsFrom(last, "completed rrrrrrrr")
			}
			return sent
		}
		equal(t, fits(20), fits(0))
	})
	t.Run("files", func(t *testing.T) {
		w := newWorld(t, func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = limit })
		s := w.historian()
		id := s.send(make([]entry, 14)...)
		for range 14 {
			s.settle(withFile(s.next(), s.large("large")))
		}
		w.Restart(0)
		w.readsFrom(id, "dropped", "completed")
		_, code := w.session().TryUpload(make([]byte, limit))
		equal(t, code, 0)
	})
	t.Run("disk", func(t *testing.T) {
		w := newWorld(t, nil)
		id := w.session().finishWith(entry{}, text)
		w.session().finishWith(entry{}, "small")
		w.Restart(0)
		w.Advance(time.Second)
		w.Leave(uint64(w.Limits.StorageReserveBytes) + bounds.QueueResultBytesMax)
		equal(t, w.session().try(mail, "a", 0), 0)
		w.Advance(time.Second)
		equal(t, w.session().try(mail, "b", 0), 0)
		w.Advance(time.Second)
		w.readsFrom(id, "dropped", "completed small")
	})
}

const resultQuota = 1 << 20

// withBacklog returns a world with resultQuota, of which waiting jobs take about that many bytes.
func withBacklog(t *testing.T, bytes int) (world, historian) {
	w := world{storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: resultQuota}}), t}
	s := w.historian()
	s.addBacklog(bytes)
	return w, s
}

func (s historian) addBacklog(bytes int) {
	s.w.t.Helper()
	const each = 16 << 10
	for range bytes / each {
		equal(s.w.t, s.try(mail, strings.Repeat("b", each), 0), 0)
	}
}

// sized uploads a value of that many bytes, which has the word large.
func (s historian) sized(bytes int) valueFile {
	s.w.t.Helper()
	file, code := s.tryValue([]byte("large" + strings.Repeat(" ", bytes-len("large"))))
	equal(s.w.t, code, 0)
	return file
}

//
func TestUploadOfAResultStopsCountingAtTheCompletion(t *testing.T) {
	for name, e := range map[string]entry{"default": {}, "no record": keptFor(0, entry{}), "dropped": keptFor(hourMs, entry{})} {
		for _, how := range []string{"settle", "commit", "late"} {
			t.Run(name+"/"+how, func(t *testing.T) {
				w, s := withBacklog(t, resultQuota*3/4)
				id := s.send(e)
				d, file := s.next(), s.sized(resultQuota/2)
				switch how {
				case "settle":
					reader := w.historian()
					parked := reader.beginWait(id, hourMs)
					s.settle(withFile(d, file))
					if name != "dropped" {
						var reply wire.QueueWaitReply
						equal(t, parked.Result(&reply), 0)
						equal(t, reader.wordIn(reply.Record.ResultFile), "large")
					}
				case "commit":
					part := completePart(d, true)
					part.Complete.ResultFile, part.Complete.HasResultFile = wire.CommitValueFile(file), true
					equal(t, s.commit(part).Kind, wire.CommitVerdictKindCommitted)
				case "late":
					equal(t, s.beginForce(id).Result(nil), 0)
					equal(t, s.stale(withFile(d, file)), 1)
				}
				w.Advance(time.Second)
				equal(t, s.try(mail, "new work", 0), 0)
			})
		}
	}
}

//
func TestDefaultResultIsNotDroppedForItsOwnUpload(t *testing.T) {
	w, s := withBacklog(t, resultQuota*15/16)
	id := s.send(entry{})
	s.settle(withFile(s.next(), s.sized(resultQuota/10)))
	w.Advance(time.Second)
	w.readsFrom(id, "completed")
	equal(t, s.try(mail, "new work", 0), 0)
}

//
func TestLargeResultDisplacesNoOthersInVain(t *testing.T) {
	for name, c := range map[string]struct {
		bytes, laterBacklog int
		want                string
	}{
		"fits":           {resultQuota * 5 / 8, 0, "completed"},
		"never fits":     {resultQuota * 9 / 8, 0, "dropped"},
		"no longer fits": {resultQuota * 5 / 8, resultQuota / 2, "dropped"},
	} {
		t.Run(name, func(t *testing.T) {
			w, s := withBacklog(t, 0)
			id := s.finishWith(entry{}, "a")
			s.finishWith(entry{}, "b")
			s.send(entry{})
			s.settle(withFile(s.next(), s.sized(c.bytes)))
			w.Advance(time.Second)
			s.addBacklog(c.laterBacklog)
			w.Advance(time.Minute)
			w.readsFrom(id, "completed a", "completed b", c.want)
			w.Check()
		})
	}
}

//
func TestEvictedResultIsAnError(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueRecordsMax = 1 })
	s := w.session()
	id := s.finishWith(entry{}, "a")
	s.finishWith(entry{}, "b")
	w.awaited(s.beginWait(id, 0), "completed a") // from its ending
	w.Restart(resultKeep - time.Minute)
	w.Check()
	w.readsFrom(id, "dropped", "completed b", "unknown")
	equal(t, w.session().beginWait(id, hourMs).Result(nil), wire.CodeQueueResultDropped)
	w.Advance(2 * time.Minute)
	w.readsFrom(id, "unknown", "unknown")
	w.Advance(time.Hour)
	w.hasNoResultRows()

	s = w.session()
	id = s.finishWith(entry{}, "c")
	s.finishWith(entry{}, "d")
	var purged wire.QueuePurgeReply
	equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs, FinishedOnly: true, HasFinishedOnly: true}, &purged), 0)
	equal(t, purged.Count, 1)
	w.readsFrom(id, "unknown", "unknown")
	w.hasNoResultRows()
}
