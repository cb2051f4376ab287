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

// steerModel is a worker and an operator of a queue with rates, on a disk that loses power and with
// leaders that change. It checks rates and pauses by what they see. Its maps are by group, and
// have the queue under "".
type steerModel struct {
	*controlModel
	rates    settings
	period   time.Duration
	lastID   uint64
	running  []delivery
	started  map[string][]countedStart
	operator map[string]time.Time // until when an acknowledged pause lasts
	handlers map[string]time.Time
}

type countedStart struct {
	token uint64
	at    time.Time
}

var steeredGroups = []string{"", "a", "a", "a", "b"}

func (m *steerModel) anyGroup() string { return oneOf(m.controlModel, steeredGroups...) }
func (m *steerModel) anyJob() uint64   { return m.lastID - min(m.Uint64N(5), m.lastID) }

// anyTime returns up to a period, in whole ticks of the wheel.
func (m *steerModel) anyTime() time.Duration {
	return m.period / 100 * time.Duration(1+m.IntN(1+m.IntN(100)))
}

func (m *steerModel) send() {
	e := delayedBy(oneOf(m.controlModel, 0, 0, millis(m.anyTime())), entry{Group: m.anyGroup()})
	e.Unique = oneOf(m.controlModel, m.keys...)
	e.HasGroup, e.HasUnique = e.Group != "", e.Unique != ""
	e.Replace, e.HasReplace = e.HasUnique, true
	var receipt wire.QueueEnqueueBatchReply
	m.producer.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, e, grouped("a")[0]), &receipt)
	m.lastID = max(m.lastID, receipt.FirstID+1)
}

// take counts what has reached the worker, which is nothing while its reply waits for the disk.
func (m *steerModel) take() {
	var reply wire.QueueTakeReply
	if r := m.producer.request(wire.TypeQueueTake, taking(4, 0)); r.Answered() {
		r.Result(&reply)
	}
	for _, d := range reply.Deliveries {
		m.count("", m.rates.Rate, 0, d)
		if d.HasGroup {
			m.count(d.Group, m.rates.GroupRate, m.rates.GroupBurst, d)
		}
	}
	m.running = append(m.running, reply.Deliveries...)
}

func (m *steerModel) count(scope string, rate, burst uint32, d delivery) {
	now := m.Clock.Wall()
	m.check(!now.Before(m.operator[scope]) && !now.Before(m.handlers[scope]), "a job is delivered during a pause")
	if burst > 0 {
		m.countInBurst(scope, rate, burst, d)
		return
	}
	recent := slices.DeleteFunc(m.started[scope], func(s countedStart) bool { return now.Sub(s.at) >= m.period })
	m.check(rate == 0 || len(recent) < int(rate), fmt.Sprintf("the rate of %q is exceeded at %v: %v", scope, now, recent))
	m.started[scope] = append(recent, countedStart{d.Token, now})
}

// countInBurst checks every span of time that ends with a delivery.
func (m *steerModel) countInBurst(scope string, rate, burst uint32, d delivery) {
	const lateness = 25 * time.Millisecond
	now := m.Clock.Wall()
	m.started[scope] = append(m.started[scope], countedStart{d.Token, now})
	for i, first := range m.started[scope] {
		allowed := int(burst) + int((now.Sub(first.at)+lateness)*time.Duration(rate)/m.period)
		m.check(len(m.started[scope])-i <= allowed, fmt.Sprintf("the burst of %q is exceeded at %v: %v", scope, now, m.started[scope][i:]))
	}
}

func (m *steerModel) finish() {
	i, length := m.IntN(len(m.running)), m.anyTime()
	d := m.running[i]
	m.running = slices.Delete(m.running, i, i+1)
	x := oneOf(m.controlModel, outcome(d, complete, ""), outcome(d, complete, ""), outcome(d, reject, "no"),
		after(length, outcome(d, again, "later")), notStarted(outcome(d, release, "")), pausing(d, length))
	for scope, starts := range m.started {
		m.started[scope] = slices.DeleteFunc(starts, func(s countedStart) bool { return x.Unstarted && s.token == d.Token })
	}
	var reply wire.QueueSettleReply
	accepted := m.producer.beginSettle(x).Result(&reply) == 0 && len(reply.Stale) == 0
	if until := m.Clock.Wall().Add(length); accepted && x.HasPause && until.After(m.handlers[d.Group]) {
		m.handlers[d.Group] = until
	}
}

func (m *steerModel) resume(group string) {
	delete(m.operator, group)
	delete(m.handlers, group)
	m.producer.unpause(group)
}

// operate ignores errors, because the job may not wait and the power may fail.
func (m *steerModel) operate() {
	s, group, length := m.producer, m.anyGroup(), m.anyTime()
	switch m.IntN(12) {
	case 0:
		delete(m.operator, group)
		if s.pauseFor(group, length) == 0 {
			m.operator[group] = m.Clock.Wall().Add(length)
		}
	case 1:
		m.resume(group)
	case 2, 3:
		s.reschedule(m.anyJob(), oneOf(m.controlModel, 0, length))
	case 4:
		s.setPriority(m.anyJob(), m.Int32N(3)-1)
	case 5:
		s.makeDead(m.anyJob(), "")
	case 6:
		s.request(wire.TypeQueueRetryNow, &wire.QueueRetryNowRequest{Route: jobs, Group: group, HasGroup: group != ""})
	case 7:
		s.request(wire.TypeQueueCancelGroup, &wire.QueueCancelGroupRequest{Route: jobs, Group: group, Force: true, HasForce: true})
	case 8:
		_, _ = m.Queue().RetryChosen(m.t.Context(), routeOf(jobs), func(uint64) bool { return m.IntN(3) > 0 })
	case 9:
		_, _ = m.adminDrop(jobs, all)
	case 10:
		s.tryConfigure(settings{HoldOnDead: m.IntN(2) == 0, HasHoldOnDead: true})
	default:
		s.tryConfigure(sideBySide(oneOf[uint32](m.controlModel, 1, 2, 50)))
	}
}

func (m *steerModel) begin() { m.producer, m.standby, m.running = m.steerer(), m.follow(), nil }

func (m *steerModel) crash() {
	m.PowerCut(oneOf(m.controlModel, 0, 0, m.anyTime()))
	m.Check()
	m.begin()
}

func (m *steerModel) step() {
	switch roll := m.IntN(100); {
	case roll < 12:
		m.send()
	case roll < 40:
		m.take()
	case roll < 60 && len(m.running) > 0:
		m.finish()
	case roll < 75:
		m.Advance(m.anyTime())
	case roll < 95:
		m.operate()
	case roll < 97: // a fresh token, whose use never reaches the disk
		m.Advance(m.period + timerSlack)
		m.Stall()
		m.take()
		m.crash()
		m.take()
	case roll < 98:
		m.CutAfter(1 + m.IntN(4))
	case roll < 99:
		m.failOver()
		m.crash()
	default:
		m.CutAfter(0)
		storetest.TakeOver(m.World, m.standby)
		m.begin()
	}
	m.Settle()
	equal(m.t, m.Queue().Verify(), nil)
	if m.Dark() {
		m.crash()
	}
}

// drain checks that no job is stuck, and that no pause or bucket stays behind.
func (m *steerModel) drain(emptyBytes int64) {
	m.crash()
	must(m.adminDrop(jobs, all))
	for idle := 0; idle < 3; idle++ {
		m.Advance(m.period + timerSlack)
		m.take()
		for _, d := range m.running {
			m.producer.settle(outcome(d, complete, ""))
			idle = 0
		}
		m.running = nil
	}
	m.holds()
	m.Advance(time.Duration(m.rates.GroupBurst) * m.period)
	equal(m.t, m.throttleRows(), 0)
	equal(m.t, m.indexUse(), emptyBytes)
}

// No rate is exceeded and no pause is cut short by power cuts, failovers or the operator's other
// changes, a standby has the index of a start, and every job is delivered in the end.
//
//fitz:tier bulky
func TestSteeringModel(t *testing.T) {
	for seed := range uint64(size(16, 600)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := &controlModel{Rand: rand.New(rand.NewPCG(seed, 96))}
			c.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueBackoffFirstMs, l.QueueBackoffMaxMs = 1, 1
			}}), t}
			c.keys = oneOf(c, []string{""}, []string{"", "x", "y"})
			m := &steerModel{
				controlModel: c, period: oneOf(c, time.Second, time.Second, 30*time.Second, 61*time.Minute),
				started: map[string][]countedStart{}, operator: map[string]time.Time{}, handlers: map[string]time.Time{},
			}
			m.rates = perGroup(oneOf[uint32](c, 1, 1, 2, 25), m.period)
			if c.IntN(3) == 0 {
				m.rates.Rate, m.rates.HasRate, m.rates.RatePeriod, m.rates.HasRatePeriod = 2, true, millis(m.period), true
			}
			if c.IntN(5) == 0 {
				m.rates.GroupRate, m.rates.GroupRatePeriod = 0, 0
			}
			if m.rates.GroupRate > 0 && seed%2 == 1 {
				m.rates.GroupBurst, m.rates.HasGroupBurst = oneOf[uint32](c, 1, 2, 3), true
			}
			m.rates.GroupMaxWaiting, m.rates.HasGroupMaxWaiting = uint32(seed%3*4), true
			m.rates.GroupConcurrency, m.rates.HasGroupConcurrency = oneOf[uint32](c, 1, 3), true
			m.begin()
			m.producer.configure(m.rates)
			emptyBytes := m.indexUse()
			for range 250 {
				m.step()
			}
			m.drain(emptyBytes)
		})
	}
}
