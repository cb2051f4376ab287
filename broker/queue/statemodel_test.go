package queue_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stateModel is the program, the worker and the operator of a queue with hold_on_dead. It knows only what they have
// asked for and seen, and nothing of places or marks. Each unique key belongs to one group.
type stateModel struct {
	*controlModel
	s       stepper
	all     map[uint64]*modelledJob
	ids     []uint64 // of all jobs, after a 0
	running []delivery
	// failed has, for each key, the job whose failure nobody has mended or taken back.
	failed map[string]*modelledJob
}

type modelledJob struct {
	entry
	id                   uint64
	notBefore            time.Time // that a send or a reschedule has chosen
	replaced, superseded bool
	moved                bool // its time was changed, so it may have joined its group later than it was sent
}

func (m *stateModel) anyID() uint64 { return m.ids[max(len(m.ids)-1-m.IntN(6), 0)] }

func (m *stateModel) stateOf(id uint64) wire.QueueJobState { return m.s.record(id).State }

func (m *stateModel) unfinished(id uint64) bool {
	return !slices.Contains([]wire.QueueJobState{stateDead, wire.QueueJobStateUnknown}, m.stateOf(id))
}

func (m *stateModel) send(key string, replace bool, delayMs uint64) {
	e := intoGroup(oneOf(m.controlModel, "a", "b"), delayedBy(delayMs, entry{Unique: key, HasUnique: key != ""}))
	if key != "" {
		e.Group, e.Replace, e.HasReplace = key[:1], replace, true
	}
	for _, j := range m.all {
		j.replaced = j.replaced || e.Replace && j.Unique == key && m.unfinished(j.id)
	}
	if receipt := m.s.sendBatch(batchOf("", 0, e)); len(receipt.Duplicates) == 0 {
		id, due := receipt.FirstID, m.Clock.Wall().Add(time.Duration(delayMs)*time.Millisecond)
		m.ids, m.all[id] = append(m.ids, id), &modelledJob{entry: e, id: id, notBefore: due}
	}
}

func (m *stateModel) take() {
	var reply wire.QueueTakeReply
	equal(m.t, m.s.Call(wire.TypeQueueTake, taking(2, 0), &reply), 0)
	for _, d := range reply.Deliveries {
		j := m.all[d.MessageID]
		m.check(!j.replaced, fmt.Sprint("the replaced job ", j.id, " runs"))
		m.check(!j.superseded, fmt.Sprint("the superseded job ", j.id, " runs"))
		m.check(!m.Clock.Wall().Before(j.notBefore), fmt.Sprint("job ", j.id, " runs before its time"))
		for _, f := range m.failed {
			behind := j.Unique == "" && j.Group == f.Group && j.id > f.id && !f.moved && !f.HasDelay
			m.check(!behind, fmt.Sprint("job ", j.id, " passes the failed job ", f.id))
		}
		m.s.keep(d, 86400) // so that only the worker ends it
	}
	m.running = append(m.running, reply.Deliveries...)
}

func (m *stateModel) finish(o wire.QueueOutcome) {
	i := m.IntN(len(m.running))
	d, j := m.running[i], m.all[m.running[i].MessageID]
	m.running = slices.Delete(m.running, i, i+1)
	x := outcome(d, o, oneOf(m.controlModel, "", "no"))
	if o == complete {
		delete(m.failed, j.Unique)
		for _, old := range m.all {
			old.superseded = old.superseded || j.Unique != "" && old.Unique == j.Unique && old.id < j.id && m.stateOf(old.id) == stateDead
		}
	}
	if o != complete && j.Unique != "" && m.failed[j.Unique] == nil && !m.takenBack(j) {
		m.failed[j.Unique] = j
	}
	m.s.settle(x)
}

// takenBack reports whether the replacements of a job were all cancelled or dropped.
func (m *stateModel) takenBack(j *modelledJob) bool {
	return j.replaced && !slices.ContainsFunc(m.ids, func(id uint64) bool {
		return id > j.id && m.all[id].Unique == j.Unique && m.stateOf(id) != wire.QueueJobStateUnknown
	})
}

func (m *stateModel) operate() {
	id := m.anyID()
	j := m.all[id]
	if j == nil {
		return
	}
	switch m.IntN(7) {
	case 0:
		if m.s.cancel(id) == 0 {
			delete(m.failed, j.Unique)
		}
	case 1:
		if m.s.dropDead(id) == 0 {
			delete(m.failed, j.Unique)
		}
	case 2:
		m.s.makeDead(id, "")
	case 3:
		if id%2 == 0 {
			m.s.retryDead(id)
		} else if m.retryByID(id).Count == 1 {
			j.superseded = false
		}
	case 4:
		m.retryAll()
	default:
		if delay := oneOf(m.controlModel, 0, 3*time.Second); m.s.reschedule(id, delay) == 0 {
			j.notBefore, j.moved = m.Clock.Wall().Add(delay), true
		}
	}
}

func (m *stateModel) begin() { m.s, m.standby = m.stating(), m.follow() }

func (m *stateModel) step() {
	switch roll := m.IntN(100); {
	case roll < 25:
		m.send(oneOf(m.controlModel, m.keys...), m.IntN(4) > 0, oneOf[uint64](m.controlModel, 0, 0, 0, 2500))
	case roll < 45:
		m.take()
	case roll < 65 && len(m.running) > 0:
		m.finish(oneOf(m.controlModel, complete, complete, reject, again))
	case roll < 73:
		m.Advance(time.Duration(m.IntN(2000)) * time.Millisecond)
	case roll < 96:
		m.operate()
	case roll < 98:
		m.failOver()
		m.PowerCut(0)
		m.Check()
		m.begin()
	default:
		storetest.TakeOver(m.World, m.standby)
		m.begin()
	}
	m.Settle()
	equal(m.t, m.Queue().Verify(), nil)
	for _, key := range m.keys[1:] {
		j := m.all[m.s.byKey(key).ID]
		m.check(j == nil || !j.superseded, "a key that has completed is reported as dead")
	}
	if r := m.s.record(m.anyID()); r.State == stateBlocked || r.State == stateDelayed {
		m.check(len(r.Waits) > 0 && (r.Waits[0].HasHeldBy || r.Waits[0].HasNotBefore), fmt.Sprintf("nothing explains %+v", r))
	}
}

// drain checks that a program with healthy workers frees every group from the causes in its records: it retries the
// dead letter that holds a job, and removes the job that has taken that dead letter's key.
func (m *stateModel) drain() {
	for range 200 {
		for len(m.running) > 0 {
			m.finish(complete)
		}
		m.Advance(3 * time.Second)
		m.take()
		waiting := 0
		for _, id := range m.ids {
			for _, w := range m.s.record(id).Waits {
				waiting++
				if w.Cause == "dead_letter" && len(m.running) == 0 {
					m.mend(m.all[w.HeldBy])
				}
			}
		}
		if waiting+len(m.running) == 0 {
			return
		}
	}
	m.t.Fatal("healthy workers do not finish")
}

func (m *stateModel) mend(dead *modelledJob) {
	if m.s.retryDead(dead.id) == wire.CodeQueueRetryBlocked {
		if newer := m.s.byKey(dead.Unique).ID; m.s.cancel(newer) != 0 && newer > dead.id {
			m.s.dropDead(newer)
		}
		delete(m.failed, dead.Unique)
	}
}

// No job passes a failed one of its group until that is corrected or taken back. A replaced or superseded job does not
// run, and no job runs before its chosen time. Every wait has a cause, and following the causes finishes every job.
//
//fitz:tier bulky
func TestJobStatesModel(t *testing.T) {
	for seed := range uint64(size(12, 1000)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := &controlModel{Rand: rand.New(rand.NewPCG(seed, 115)), keys: []string{"", "a1", "a2", "b1"}}
			c.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueBackoffMaxMs, l.QueueResumeMs, l.QueueOvertakenMs = 2000, 86_400_000, 86_400_000
			}}), t}
			m := &stateModel{controlModel: c, ids: []uint64{0}, all: map[uint64]*modelledJob{}, failed: map[string]*modelledJob{}}
			m.begin()
			m.s.configure(holdOnDead)
			for range 200 {
				m.step()
			}
			m.drain()
		})
	}
}
