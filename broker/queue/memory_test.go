package queue_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// indexUse returns what the first family counts for queue_index_bytes_max.
func (w world) indexUse() (bytes int64) {
	w.Queue().Usage(1, func(name string, used, _ int64) {
		if name == "queue_index_bytes_max" {
			bytes = used
		}
	})
	return bytes
}

// jobOption gives the job with a number an option.
type jobOption func(e *entry, i int)

func groupsOf(size, nameLength int) jobOption {
	return func(e *entry, i int) { e.Group, e.HasGroup = fmt.Sprintf("%0*d", nameLength, i/size), true }
}

func ownKey(e *entry, i int)     { e.Unique, e.HasUnique = fmt.Sprintf("%016d", i), true }
func inAnHour(e *entry, _ int)   { e.Delay, e.HasDelay = 3600, true }
func withRecord(e *entry, _ int) { e.KeepFinished, e.HasKeepFinished = 86_400_000, true }
func urgent(e *entry, i int)     { e.Priority, e.HasPriority = int32(1+i%5), true }
func labelled(e *entry, _ int)   { *e = withHeaders("", "name", strings.Repeat("x", 300)) }

const measuredJobs = 4000

func sendMeasured(s session, options ...jobOption) {
	for first := 0; first < measuredJobs; first += 100 {
		entries := make([]entry, 100)
		for i := range entries {
			for _, option := range options {
				option(&entries[i], first+i)
			}
		}
		s.send(entries...)
	}
}

// takeMeasured reserves what is ready, and passes each delivery on.
func takeMeasured(s session, then func(delivery)) {
	for range measuredJobs / 100 {
		var reply wire.QueueTakeReply
		equal(s.w.t, s.Call(wire.TypeQueueTake, taking(100, 0), &reply), 0)
		for _, d := range reply.Deliveries {
			then(d)
		}
	}
}

// compareWithHeap fails if the heap that fill leaves exceeds its charge, or is under 1/slack of it.
func compareWithHeap(t *testing.T, items, slack int, fill func(w world, s session)) (bytesOfOne int) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueReservationsPerSessionMax = 1 << 30 })
	s := w.controlling()
	s.enqueue("queue://first/of/family", "")
	heapBefore, chargeBefore := heap(), w.indexUse()
	fill(w, s)
	w.Settle()
	w.Queue().Evict()
	w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.DeleteRange, Key: []byte{0}, Value: []byte{0xff}}}})
	w.Store.Flush()
	w.Settle()
	used, charged := (heap()-heapBefore)/items, int(w.indexUse()-chargeBefore)/items
	runtime.KeepAlive(s)
	t.Logf("%d bytes of heap, %d charged", used, charged)
	const noise = 64 << 10 // mostly the buffers of the store
	if used > charged+noise/items || charged > slack*used {
		t.Error("the charge differs from the heap")
	}
	return used
}

//
//
//fitz:tier bulky
func TestChargesOfJobsMatchTheHeap(t *testing.T) {
	settling := func(end func(delivery) settlement) func(session) {
		return func(s session) {
			takeMeasured(s, func(d delivery) {
				s.Send(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: jobs, Settlements: []settlement{end(d)}})
			})
		}
	}
	states := map[string]func(session){
		"waiting":    func(session) {},
		"reserved":   func(s session) { takeMeasured(s, func(delivery) {}) },
		"backed off": settling(func(d delivery) settlement { return after(time.Hour, outcome(d, again, "reason")) }),
		"dead":       settling(func(d delivery) settlement { return outcome(d, reject, "reason") }),
	}
	for kind, options := range map[string][]jobOption{
		"plain": nil, "delayed": {inAnHour}, "headers": {labelled}, "priority": {urgent}, "record": {withRecord, urgent},
		"own group": {groupsOf(1, 16)}, "long group": {groupsOf(1, 129)}, "pairs": {groupsOf(2, 16), urgent},
		"shared group": {groupsOf(20, 16)}, "delayed group": {groupsOf(1, 16), inAnHour},
		"unique key": {ownKey}, "group and key": {groupsOf(1, 16), ownKey, urgent},
	} {
		for state, reach := range states {
			t.Run(kind+"/"+state, func(t *testing.T) {
				compareWithHeap(t, measuredJobs, 3, func(_ world, s session) {
					sendMeasured(s, options...)
					reach(s)
				})
			})
		}
	}
}

//
//
//fitz:tier bulky
func TestChargesOfKeysAndQueuesMatchTheHeap(t *testing.T) {
	const n = 1000
	for _, duplicates := range []int{0, 1, 33} {
		t.Run(fmt.Sprint("idempotency key with duplicates ", duplicates), func(t *testing.T) {
			compareWithHeap(t, measuredJobs, 3, func(_ world, s session) {
				entries := make([]entry, max(duplicates, 1))
				for i := range duplicates {
					ownKey(&entries[i], 0)
				}
				for i := range measuredJobs { // one at a time, so that the store's buffers do not grow
					s.sendBatch(batchOf(fmt.Sprintf("%033d", i), 0, entries...))
				}
			})
		})
	}
	t.Run("paused group", func(t *testing.T) {
		compareWithHeap(t, measuredJobs, 2, func(_ world, s session) {
			for i := range measuredJobs {
				equal(t, s.pauseFor(fmt.Sprintf("%033d", i), day), 0)
			}
		})
	})
	t.Run("rate of a group without jobs", func(t *testing.T) {
		compareWithHeap(t, measuredJobs, 2, func(_ world, s session) {
			s.configure(perGroup(1, day))
			for i := range measuredJobs {
				id := s.send(entry{Group: fmt.Sprintf("%033d", i), HasGroup: true})
				s.settle(outcome(s.take(1, "")[0], reject, ""))
				must(s.w.adminDrop(jobs, only(id))) // which leaves no ending in memory
			}
		})
	})
	t.Run("policy", func(t *testing.T) {
		compareWithHeap(t, n, 8, func(w world, s session) {
			w.many(n, func(i int) *request {
				return s.Send(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: numbered(i), Rate: 5, HasRate: true})
			})
		})
	})
	t.Run("queue with a policy, a key and a job of every option", func(t *testing.T) {
		compareWithHeap(t, n, 3, func(w world, s session) {
			w.many(n, func(i int) *request {
				batch := batchOf("key", 0, entry{})
				batch.Route = fmt.Sprintf("queue://%[1]d/%[1]d/%[1]d", i)
				for _, option := range []jobOption{groupsOf(1, 16), ownKey, urgent, withRecord} {
					option(&batch.Entries[0], i)
				}
				s.Send(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: batch.Route, Rate: 5, HasRate: true})
				return s.Send(wire.TypeQueueEnqueueBatch, batch)
			})
		})
	})
	t.Run("records of a queue that has gone", func(t *testing.T) {
		compareWithHeap(t, measuredJobs, 4, func(w world, s session) {
			w.Limits.QueueIdleSecs = 1
			for i := range measuredJobs {
				batch := batchOf("", 0, entry{})
				batch.Route = numbered(i)
				withRecord(&batch.Entries[0], i)
				s.sendBatch(batch)
				s.complete(s.reserve(batch.Route, 1, 0).messages()[0])
				w.Advance(2 * time.Second)
			}
		})
	})
}

const smallIndex = 1 << 20

// fillIndex sends until a queue is rejected, and returns how many sends it has taken.
func fillIndex(s session, batch func(i int) *wire.QueueEnqueueBatchRequest) (sent int) {
	for s.Call(wire.TypeQueueEnqueueBatch, batch(sent), nil) == 0 {
		sent++
	}
	return sent
}

//
func TestOneQueueLeavesRoomForTheOthers(t *testing.T) {
	var unique entry
	ownKey(&unique, 0)
	for name, flood := range map[string]func(int) *wire.QueueEnqueueBatchRequest{
		"jobs": func(int) *wire.QueueEnqueueBatchRequest { return batchOf("", 0, entry{}) },
		"keys": func(i int) *wire.QueueEnqueueBatchRequest { return batchOf(fmt.Sprint(i), 0, unique) },
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, func(l *bounds.Limits) { l.QueueIndexBytesMax = smallIndex })
			s := w.controlling()
			fillIndex(s, flood)
			equal(t, w.indexUse(), smallIndex) // so that an operator sees the limit as reached
			w.Limits.QueueIndexBytesMax *= 2
			if used := w.indexUse(); used < smallIndex*93/100 {
				t.Errorf("a single queue gets only %d bytes", used)
			}
			w.Limits.QueueIndexBytesMax /= 2
			s.enqueue(mail, "a", "b")
			pause := &wire.QueueConfigureRequest{Route: numbered(1), Paused: true, HasPaused: true}
			equal(t, s.Call(wire.TypeQueueConfigure, pause, nil), 0)
		})
	}
}

//
func TestLargestQueueIsRejectedFirst(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueIndexBytesMax = smallIndex })
	s := w.controlling()
	w.many(1000, func(int) *request { return s.offer(mail, "", 0) })
	fillIndex(s, func(int) *wire.QueueEnqueueBatchRequest { return batchOf("", 0, entry{}) })
	s.enqueue(mail, "")
	equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
	for range 100 {
		s.complete(s.reserve(jobs, 1, 0).messages()[0])
	}
	s.enqueue(jobs, "")
}

// an upgrade can raise the charges of stored jobs.
func TestDataBeyondTheIndexLimitOpensAndDrains(t *testing.T) {
	w := newWorld(t, nil)
	s := w.controlling()
	entries := make([]entry, 100)
	for i := range entries {
		groupsOf(1, 16)(&entries[i], i)
	}
	s.send(entries...)
	w.Limits.QueueIndexBytesMax = w.indexUse() / 2
	w.Restart(0)
	s = w.controlling()
	equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
	for range entries {
		s.complete(s.reserve(jobs, 1, 0).messages()[0])
	}
	s.enqueue(jobs, "")
}
