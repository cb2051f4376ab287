package queue_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// controlModel is producers, handlers and an operator of one queue, on a disk that stalls and loses
// power. It judges order and exclusion by what handlers see, and knows nothing of how the broker
// keeps them.
type controlModel struct {
	world
	*rand.Rand
	policy  wire.QueuePolicy
	keys    []string
	expires bool // some jobs have an expiry

	producer session
	workers  [3]session
	standby  *queue.Mirror
	stalled  bool
	pending  map[*request]func()

	sent      []entry        // by the number in their body
	accepted  map[uint64]int // the number of each id whose send has succeeded
	runs      []*handlerRun
	starts    []time.Time
	latest    map[string][]uint64 // the due time and the id of the job that a group has last started
	unordered map[uint64]bool     // requeued
	ended     map[uint64]bool     // their end is submitted in this lifetime
	excused   map[uint64]bool     // a handler has succeeded, or the operator has cancelled them
}

// handlerRun is a handler, which runs until its reservation can be over.
type handlerRun struct {
	delivery
	job    entry
	worker int
	until  time.Time
	kept   bool
}

const (
	modelHoldSecs = 6
	modelBurst    = 2
	modelInterval = 2 * time.Second
)

func oneOf[T any](m *controlModel, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m *controlModel) check(holds bool, rule string) {
	m.t.Helper()
	if !holds {
		m.t.Fatal(rule)
	}
}

// then runs a function once a request has succeeded.
func (m *controlModel) then(r *request, succeeded func()) { m.pending[r] = succeeded }

func (m *controlModel) collect() {
	m.Settle()
	for r, succeeded := range m.pending {
		if r.Answered() {
			delete(m.pending, r)
			if r.Result(nil) == 0 {
				succeeded()
			}
		}
	}
}

func (m *controlModel) newEntry() entry {
	e := entry{Body: []byte(strconv.Itoa(len(m.sent))), Group: oneOf(m, "", "a", "a", "b"), Unique: oneOf(m, m.keys...)}
	e.HasGroup, e.HasUnique, e.HasReplace = e.Group != "", e.Unique != "", true
	e.Replace = e.HasUnique && m.IntN(2) == 0
	e.Priority, e.HasPriority = oneOf[int32](m, 0, 0, 0, 1, -100, 100), true
	e.ExpiresAfter, e.HasExpiresAfter = 8, m.expires && m.IntN(3) == 0
	e = delayedBy(oneOf[uint64](m, 0, 0, 0, 2500), e)
	m.sent = append(m.sent, e)
	return e
}

func (m *controlModel) send() {
	number, ended := len(m.sent), maps.Clone(m.ended)
	r := m.producer.Send(wire.TypeQueueEnqueueBatch, batchOf("", 0, m.newEntry()))
	m.then(r, func() {
		var receipt wire.QueueEnqueueBatchReply
		r.Result(&receipt)
		if len(receipt.Duplicates) == 0 {
			m.accepted[receipt.FirstID] = number
		} else {
			m.check(!ended[receipt.Duplicates[0].MessageID], "a finished job has swallowed a send")
		}
	})
}

func (m *controlModel) take() {
	worker := m.IntN(len(m.workers))
	request := &wire.QueueTakeRequest{Selector: oneOf(m, jobs, every), Reservation: modelHoldSecs, Batch: oneOf[uint32](m, 1, 3), Settles: true}
	var reply wire.QueueTakeReply
	if code := m.workers[worker].Call(wire.TypeQueueTake, request, &reply); code != storetest.Lost {
		equal(m.t, code, 0)
	}
	for _, d := range reply.Deliveries {
		run := &handlerRun{delivery: d, job: m.sent[must(strconv.Atoi(string(d.Body)))], worker: worker}
		run.until = m.Clock.Wall().Add(modelHoldSecs * time.Second)
		m.checkStart(run)
		m.runs = append(m.runs, run)
	}
}

func (m *controlModel) checkStart(run *handlerRun) {
	var active, inGroup uint32
	for _, other := range m.runs {
		if !other.until.After(m.Clock.Wall()) {
			continue
		}
		active++
		if run.job.HasGroup && other.job.Group == run.job.Group {
			inGroup++
		}
		m.check(!run.job.HasUnique || other.job.Unique != run.job.Unique, "two jobs of a key run at once")
	}
	m.check(!m.policy.Paused, "a paused queue delivers")
	m.check(m.policy.Concurrency == 0 || active < m.policy.Concurrency, "more jobs run than the concurrency allows")
	m.check(inGroup < m.policy.GroupConcurrency, "too many jobs of a group run at once")
	m.starts = append(m.starts, m.Clock.Wall())
	for i, start := range m.starts {
		tokens := modelBurst + int(m.Clock.Wall().Sub(start)/modelInterval)
		m.check(m.policy.Rate == 0 || len(m.starts)-i <= tokens, "the rate is exceeded")
	}
	if group := run.job.Group; group != "" && m.policy.GroupConcurrency == 1 && !m.unordered[run.MessageID] {
		place := []uint64{run.SentAt, run.MessageID}
		if run.job.HasDelay {
			place[0] += run.job.Delay*1000 + uint64(run.job.DelayFraction)
		}
		m.check(slices.Compare(place, m.latest[group]) >= 0, "a job runs after its successor")
		m.latest[group] = place
	}
}

func (m *controlModel) keep(run *handlerRun) {
	until := m.Clock.Wall().Add(modelHoldSecs * time.Second)
	if run.until.After(m.Clock.Wall()) {
		m.then(m.workers[run.worker].beginKeep(run.delivery, modelHoldSecs), func() {
			if run.until.After(m.Clock.Wall()) {
				run.kept, run.until = true, until
			}
		})
	}
}

// finish ends a handler. One that has outlived its reservation may still succeed.
func (m *controlModel) finish(run *handlerRun, result wire.QueueOutcome) {
	m.runs = slices.DeleteFunc(m.runs, func(other *handlerRun) bool { return other == run })
	s := m.workers[run.worker]
	if result == complete {
		m.excused[run.MessageID], m.ended[run.MessageID] = true, true
	}
	if result == complete && m.IntN(4) == 0 { // with two successors
		parts := []wire.CommitPart{completePart(run.delivery, true)}
		for range 2 {
			e := m.newEntry()
			m.sent[len(m.sent)-1].HasDelay = false
			parts = append(parts, sendPart(e))
		}
		s.request(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts})
		return
	}
	s.beginSettle(after(2*time.Second, outcome(run.delivery, result, "reason")))
}

// disconnect ends a worker's session. Its handlers run on, and report in the next one.
func (m *controlModel) disconnect(worker int) {
	m.workers[worker].end()
	m.workers[worker] = m.session()
}

func (m *controlModel) cancel() {
	if ids := slices.Sorted(maps.Keys(m.accepted)); len(ids) > 0 {
		id := oneOf(m, ids[max(len(ids)-6, 0):]...)
		m.excused[id] = true
		m.producer.beginForce(id)
	}
}

func (m *controlModel) requeue() {
	_, _ = m.Queue().RetryChosen(m.t.Context(), routeOf(jobs), func(id uint64) bool { // the power may fail
		m.unordered[id] = true
		return true
	})
}

func (m *controlModel) pause(paused bool) {
	m.policy.Paused = false // until it is durable, a crash may undo the pause
	if m.producer.tryConfigure(settings{Paused: paused, HasPaused: true}) == 0 {
		m.policy.Paused = paused
	}
}

// failOver checks that a standby has the index of a start. The two may order expired jobs
// differently.
func (m *controlModel) failOver() {
	if m.Store.Flush() != nil || m.Dark() {
		return
	}
	m.Settle()
	taken, loaded := m.successor(m.standby), m.successor(nil)
	equal(m.t, taken.Verify(), nil)
	equal(m.t, loaded.Verify(), nil)
	if got, want := taken.Index(), loaded.Index(); !m.expires && !slices.Equal(got, want) {
		m.t.Fatalf("only taken over:\n%s\nonly loaded:\n%s", without(got, want), without(want, got))
	}
}

func (m *controlModel) crash() {
	if !m.stalled {
		m.failOver()
	}
	m.collect()
	m.PowerCut(0)
	m.Check()
	for _, run := range m.runs {
		if !run.kept {
			run.until = time.Time{}
		}
	}
	m.begin()
}

func (m *controlModel) begin() {
	m.stalled, m.pending, m.ended = false, map[*request]func(){}, map[uint64]bool{}
	m.producer, m.standby = m.controlling(), m.follow()
	for i := range m.workers {
		m.workers[i] = m.session()
	}
}

func (m *controlModel) step() {
	var run *handlerRun
	if len(m.runs) > 0 {
		run = oneOf(m, m.runs...)
	}
	switch roll := m.IntN(44); {
	case roll < 7:
		m.send()
	case roll < 18:
		m.take()
	case roll < 25 && run != nil:
		m.finish(run, oneOf(m, complete, complete, again, snooze, reject, release))
	case roll < 28 && run != nil:
		m.keep(run)
	case roll < 32:
		m.Advance(time.Second)
	case roll < 34:
		m.stalled = true
		m.Stall()
	case roll < 37:
		m.stalled = false
		m.Resume()
	case roll < 38:
		m.disconnect(m.IntN(len(m.workers)))
	case roll < 39:
		m.cancel()
	case roll < 40:
		m.CutAfter(1 + m.IntN(6))
	case m.stalled:
	case roll < 42:
		m.requeue()
	case roll < 43:
		m.pause(m.IntN(4) == 0)
	case m.IntN(2) == 0:
		m.crash()
	}
	m.collect()
	equal(m.t, m.Queue().Verify(), nil)
	if m.Dark() {
		m.crash()
	}
}

// drain lets one sound worker empty the queue, and checks what has become of every job.
func (m *controlModel) drain() {
	m.crash()
	m.runs = nil
	m.pause(false)
	for round := 0; ; round++ {
		info := m.info()
		if info.Ready+info.Delayed+info.Blocked+info.Running == 0 {
			break
		}
		m.check(round < 500, fmt.Sprintf("jobs are stuck: %+v", info))
		m.Advance(time.Second)
		m.take()
		for _, run := range m.runs {
			m.excused[run.MessageID] = true
			m.workers[run.worker].settle(outcome(run.delivery, complete, ""))
		}
		m.runs = nil
	}
	for id, number := range m.accepted {
		replaces := func(e entry) bool { return e.Replace && e.Unique == m.sent[number].Unique }
		switch state := m.get(id).State; state {
		case wire.QueueJobStateDead:
		case wire.QueueJobStateCompleted:
			m.check(m.excused[id], "a job is completed without a success")
		default:
			m.check(state == wire.QueueJobStateCancelled && (m.excused[id] || slices.ContainsFunc(m.sent[number+1:], replaces)), "a job is lost")
		}
	}
	must(m.adminDrop(jobs, all))
	m.Advance(modelHoldSecs * time.Second)
	equal(m.t, m.queues(jobs)[0].Groups, 0)
	m.Check()
}

// Order, exclusion, limits and unique keys hold through retries, lost workers, late successes, slow
// disks and power cuts, and no job is lost or stuck.
//
//fitz:tier bulky
func TestControlModel(t *testing.T) {
	for seed := range uint64(size(40, 3000)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := &controlModel{
				Rand: rand.New(rand.NewPCG(seed, 64)), accepted: map[uint64]int{}, latest: map[string][]uint64{},
				unordered: map[uint64]bool{}, excused: map[uint64]bool{},
			}
			m.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueBackoffFirstMs, l.QueueBackoffMaxMs = 1, 1 // whose jitter stays within a tick of the wheel
			}}), t}
			m.keys, m.expires = oneOf(m, []string{""}, []string{"", "", "x", "y"}, []string{"x", "y"}), m.IntN(2) == 0
			m.policy = wire.QueuePolicy{GroupConcurrency: oneOf[uint32](m, 1, 1, 2), Concurrency: oneOf[uint32](m, 0, 2), Rate: oneOf[uint32](m, 0, 0, 1)}
			m.begin()
			m.producer.configure(settings{
				GroupConcurrency: m.policy.GroupConcurrency, HasGroupConcurrency: true, Concurrency: m.policy.Concurrency, HasConcurrency: true,
				Rate: m.policy.Rate, HasRate: true, RatePeriod: uint64(modelInterval.Milliseconds()), HasRatePeriod: m.policy.Rate > 0,
				Burst: modelBurst, HasBurst: m.policy.Rate > 0, MaxAttempts: oneOf[uint32](m, 0, 2), HasMaxAttempts: true,
				KeepFinished: hourMs, HasKeepFinished: true,
			})
			for range 200 {
				m.step()
			}
			m.drain()
		})
	}
}
