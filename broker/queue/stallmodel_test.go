package queue_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Whatever has waited for queue_stall_ms is in INFO, the list of queues and the overview, and each cause
// that they name is true. A replacement has waited as long as the job that it replaces.
//
//fitz:tier bulky
func TestWhateverDoesNotMoveIsReported(t *testing.T) {
	eachWorkload(t, 8, func(t *testing.T, seed uint64) {
		m := &stallModel{workload: newWorkload(t, seed)}
		m.onLook, m.onRoundFinished = m.followWaits, m.checkReports
		m.onDisturbance = func() { clear(m.stuck) }
		m.run(120)
	})
}

type stallModel struct {
	*workload
	waits map[*sentJob]time.Duration // since when a job is ready or blocked
	stuck map[string]time.Duration   // since when a group has a blocked job, and only replaced jobs have left it
}

func (m *stallModel) followWaits() {
	waits, stuck := map[*sentJob]time.Duration{}, map[string]time.Duration{}
	for _, j := range m.jobs {
		replaced := j.was == stateBlocked && j.superseded && j.State != stateDead
		if j.State != j.was && !j.unfinished() && !replaced {
			delete(m.stuck, j.entry.Group)
		}
	}
	for _, j := range m.where((*sentJob).waits) {
		waits[j] = cmp.Or(m.waits[j], m.waits[j.replaces], m.now)
		if g := j.entry.Group; j.State == stateBlocked && g != "" {
			stuck[g] = cmp.Or(m.stuck[g], m.now)
		}
	}
	for _, j := range m.where(func(j *sentJob) bool { return !j.unfinished() && m.holdsSlot(j) }) {
		delete(stuck, j.entry.Group) // no user sees when that slot is freed
	}
	m.waits, m.stuck = waits, stuck
}

// waited returns how long a job has waited at least by the wall clock, which the broker uses for ages.
func (m *stallModel) waited(j *sentJob) time.Duration { return m.now - m.waits[j] - m.setBack }

func (m *stallModel) checkReports() {
	info := m.world.waits()
	var causes []wire.QueueStallCause
	for _, s := range m.Queue().StalledQueues() {
		causes = append(causes, s.Stall.Cause)
		m.expect(m.isTrue(s.Stall), "the overview has %+v, which is untrue", s.Stall)
	}
	reported := func(any ...wire.QueueStallCause) bool {
		return slices.ContainsFunc(any, func(c wire.QueueStallCause) bool { return slices.Contains(causes, c) })
	}
	m.expect(!info.HasReadyStall || reported(info.ReadyStall.Cause), "only INFO has %+v", info.ReadyStall)
	m.expect(!info.HasBlockedStall || reported(info.BlockedStall.Cause), "only INFO has %+v", info.BlockedStall)
	if len(causes) > 0 {
		equal(m.t, m.queues(jobs)[0].Stall, causes[0].String())
	}
	halted := m.policy.Paused || m.now < m.withheldUntil
	for _, j := range m.where((*sentJob).waits) {
		waited := m.waited(j)
		m.expect(time.Duration(info.Oldest)*time.Millisecond >= waited, "%v has waited for %v, but the oldest age is %d ms",
			j, waited, info.Oldest)
		if waited < stalledAfter {
			continue
		}
		m.expect(info.HasReadyStall || j.State == stateBlocked && info.HasBlockedStall, "INFO is silent about %v", j)
		m.expect(!m.policy.Paused || reported(wire.QueueStallCausePaused), "%v is paused, but the causes are %v", j, causes)
		if j.State == stateReady && !halted && !m.anyWorker(func(*workerProcess) bool { return true }) {
			m.expect(reported(wire.QueueStallCauseNoWorker), "%v has no worker, but the causes are %v", j, causes)
		}
		since, found := m.stuck[j.entry.Group]
		if found && !halted && m.now-since >= stalledAfter && !m.hasReady(j.entry.Group) {
			m.expect(reported(wire.QueueStallCauseGroup, wire.QueueStallCauseUniqueKey, wire.QueueStallCauseCancelledJob,
				wire.QueueStallCauseLostSession), "the group of %v is stuck, but the causes are %v", j, causes)
		}
	}
	abandoned := m.where(func(j *sentJob) bool { return j.State == stateRunning && !m.attended(j) })
	m.expect(int(info.HeldSlots) >= len(abandoned), "INFO has %d held slots for %v", info.HeldSlots, abandoned)
	if time.Duration(info.HeldSlot.HeldFor)*time.Millisecond >= stalledAfter {
		m.expect(reported(wire.QueueStallCauseCancelledJob, wire.QueueStallCauseLostSession),
			"only INFO has %+v", info.HeldSlot)
	}
}

func (m *stallModel) hasReady(group string) bool {
	return slices.ContainsFunc(m.jobs, func(j *sentJob) bool { return j.entry.Group == group && j.State == stateReady })
}

// anyWorker reports whether a connected worker passes a test.
func (m *stallModel) anyWorker(test func(*workerProcess) bool) bool {
	return slices.ContainsFunc(m.workers[:], func(p workerProcess) bool { return p.Session != nil && test(&p) })
}

func (m *stallModel) attended(j *sentJob) bool {
	return m.anyWorker(func(p *workerProcess) bool { return p.Session == j.holder })
}

// isTrue reports whether the users' own knowledge agrees with a stall's cause, and the job that it blames.
func (m *stallModel) isTrue(s wire.QueueStall) bool {
	if time.Duration(s.Waited)*time.Millisecond < stalledAfter {
		return false
	}
	blames := func(test func(*sentJob) bool) bool {
		return slices.ContainsFunc(m.jobs, func(j *sentJob) bool { return j.ID == s.HeldBy && test(j) })
	}
	inFront := func(j *sentJob) bool { return j.unfinished() || m.holdsSlot(j) }
	ready := m.where(func(j *sentJob) bool { return j.State == stateReady })
	switch s.Cause {
	case wire.QueueStallCausePaused:
		return m.policy.Paused
	case wire.QueueStallCauseFailover:
		return m.now < m.withheldUntil
	case wire.QueueStallCauseCancelledJob:
		return blames(func(j *sentJob) bool { return !j.unfinished() && m.holdsSlot(j) })
	case wire.QueueStallCauseLostSession:
		return blames(func(j *sentJob) bool { return j.State == stateRunning && !m.attended(j) })
	case wire.QueueStallCauseNoWorker:
		return len(ready) > 0 && !m.anyWorker(func(p *workerProcess) bool {
			return p.asked > 0 && m.now-p.asked < time.Minute
		})
	case wire.QueueStallCauseGroup:
		return blames(func(j *sentJob) bool { return j.entry.Group == s.Key && inFront(j) })
	case wire.QueueStallCauseUniqueKey:
		return blames(func(j *sentJob) bool { return j.entry.Unique == s.Key && inFront(j) })
	case wire.QueueStallCauseConcurrency:
		return m.policy.Concurrency > 0 && len(m.where(m.holdsSlot)) >= int(m.policy.Concurrency)
	case wire.QueueStallCauseRate:
		return m.policy.Rate > 0
	case wire.QueueStallCausePriority:
		return len(ready) > 1 && len(m.priorities) > 1
	}
	return s.Cause == wire.QueueStallCauseBacklog && len(m.where((*sentJob).waits)) > 0
}
