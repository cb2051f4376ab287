package queue_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// parts is the second queue of children.
const parts = "queue://r/a/parts"

// roomLoad is what a seed has chosen.
type roomLoad struct {
	families                         uint32
	flows, workers, restarts         int
	bodyBytes, usualBytes, jumpBytes int
	flowBytes                        int // the most that one flow needs
	grouped                          bool
	greedy                           bool // every flow needs all of flowBytes
	keepsResults                     bool // every flow leaves a record with a result
	limited                          []string
	diskBytes                        int64  // above the reserve, or 0 for a large disk
	remedy                           string // if not empty, signals are withheld until an operator has used it
}

// roomModel is the producers, workers and operator of several tenants whose flows need more room than there is.
type roomModel struct {
	world
	*rand.Rand
	roomLoad
	quotas store.Quotas

	sessions, producers map[uint32]historian // by family
	planned, sent       []*roomJob
	runs                []*roomRun
	requests, rejected  int
	progressAt          time.Time

	reached map[string]bool // the situations that any seed has reached
}

func anyOf[T any](m *roomModel, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m *roomModel) anyFamily() uint32 { return 1 + m.Uint32N(m.families) }

func (m *roomModel) progress() { m.progressAt = m.Clock.Wall() }

// chooseLoad gives two of three seeds a small disk, because only there no grace hides a stall.
func (m *roomModel) chooseLoad(seed uint64) {
	m.families, m.flows, m.workers = anyOf[uint32](m, 1, 1, 2, 4), 80, anyOf(m, 1, 4, 16, 64)
	m.bodyBytes, m.grouped, m.restarts = anyOf(m, 10, 2000), m.IntN(2) == 0, anyOf(m, 0, 0, 0, 2)
	m.usualBytes, m.jumpBytes = anyOf(m, 10, 1000, 4000), anyOf(m, 1000, 12_000, 40_000)
	m.flowBytes, m.remedy = 12_000+2*m.jumpBytes, []string{"a higher limit", "cancel", "", "purge", ""}[seed%5]
	if seed%3 > 0 {
		m.diskBytes = int64(anyOf(m, 8, 64, 256)) << 10
	}
	m.greedy = seed%4 == 3
	m.keepsResults = seed%3 == 2 && m.remedy != "purge" // a purge of records waits for the clock, which it would stop
}

func (m *roomModel) chooseLimits(l *bounds.Limits) {
	l.StorageReserveBytes = int64(16 * m.flowBytes) // the bound on a flow where sends fill the disk
	scale := anyOf[int64](m, 1, 2, 4)
	for _, limit := range []struct {
		name string
		set  func()
	}{
		{"index", func() { l.QueueIndexBytesMax = (scale + 1) * 12 << 10 }},
		{"budget", func() { l.QueueIndexTotalBytesMax = (scale + 1) * int64(m.families) * 12 << 10 }},
		{"depth", func() { l.QueueDepthMax = scale * 10 }},
		{"bytes", func() { l.QueueBytesMax = scale * 16 << 10 }},
		{"files", func() { l.AttachmentFamilyBytesMax = scale * 64 << 10 }},
		{"quota", func() { m.quotas[1], m.quotas[m.anyFamily()] = scale*24<<10, scale*48<<10 }},
	} {
		if m.IntN(3) == 0 && (m.diskBytes == 0 || m.IntN(2) == 0) {
			limit.set()
			m.limited = append(m.limited, limit.name)
		}
	}
}

func (m *roomModel) connect() {
	m.sessions, m.producers = map[uint32]historian{}, map[uint32]historian{}
	for family := uint32(1); family <= m.families; family++ {
		m.sessions[family], m.producers[family] = m.historian(), m.historian()
		m.sessions[family].FamilyNumber, m.producers[family].FamilyNumber = family, family
	}
}

// use returns the sum of all families.
func (m *roomModel) use() (sum queue.RoomUse) {
	for family := range m.families {
		u := m.Queue().RoomUse(family + 1)
		sum.Held, sum.Jobs, sum.Dead, sum.Waiting = sum.Held+u.Held, sum.Jobs+u.Jobs, sum.Dead+u.Dead, sum.Waiting+u.Waiting
	}
	return sum
}

// pass lets time pass, after it has taken the stored data from the disk's free space.
func (m *roomModel) pass(d time.Duration) {
	m.occupyDisk()
	m.Advance(d)
}

func (m *roomModel) occupyDisk() {
	if m.diskBytes > 0 {
		free := m.Limits.StorageReserveBytes + m.diskBytes - m.Store.FileStore().Total().Bytes
		for family := range m.families {
			free -= m.Store.For(family+1).Usage() - m.Store.FileStore().Usage(family+1).CountedBytes()
		}
		if half := m.Limits.StorageReserveBytes / 2; free < half {
			m.fail("%d bytes of the disk are free, and deletes need %d", free, half)
		}
		m.Leave(uint64(free))
	}
}

func (m *roomModel) fail(format string, args ...any) {
	m.t.Helper()
	for family := range m.families {
		m.t.Logf("family %d: %+v\n%s", family+1, m.Queue().RoomUse(family+1), strings.Join(m.Queue().DescribeRoom(family+1), "\n"))
	}
	m.t.Fatalf("%s\n%+v", fmt.Sprintf(format, args...), m.roomLoad)
}

// admits reports whether a request has succeeded, which may only fail for lack of room.
func (m *roomModel) admits(code wire.Code) bool {
	m.t.Helper()
	if code != 0 {
		equal(m.t, code, wire.CodeQueueFull)
	}
	return code == 0
}

// send returns the message of a rejection, or the empty string.
func (m *roomModel) send(s historian, j *roomJob) (rejection string) {
	var reply wire.QueueEnqueueBatchReply
	r := s.Send(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: j.route, Entries: []entry{j.entry()}})
	m.Settle()
	if !m.admits(r.Result(&reply)) {
		return r.Text()
	}
	j.id, m.sent = reply.FirstID, append(m.sent, j)
	m.progress()
	return ""
}

// ask makes a request that precedes an effect. It ends the attempt if there is no room.
func (m *roomModel) ask(r *roomRun, typ wire.MessageType, request domain.Message, reply storetest.Decoder) bool {
	m.Settle()
	before := m.Queue().RoomUse(r.family)
	m.requests++
	if !m.admits(r.worker.Call(typ, request, reply)) {
		m.rejected++
		m.settle(r, outcome(r.delivery, again, "no room"))
		return false
	}
	// Follow-ups and flows have a spare each, and children may create a queue. A flow that blocks another one in a group
	// may start at any time.
	most := m.Limits.QueueIndexBytesMax*3/2 + 2*bounds.QueueOverhead
	if !r.root.started && r.root.group == "" && before.Index > most {
		m.fail("flow %d starts although the index has %d bytes", r.id, before.Index)
	}
	r.root.started = true
	return true
}

func (m *roomModel) audit() {
	m.Settle()
	if err := m.Queue().RecountRoom(); err != nil {
		m.fail("%v", err)
	}
	u := m.use()
	if u.Dead > 0 {
		m.fail("%d jobs are dead letters", u.Dead)
	}
	for _, name := range m.limited {
		m.reached["jobs wait for room with a limit on "+name] = m.reached["jobs wait for room with a limit on "+name] || u.Waiting > 0
	}
	if u.Waiting > 0 && len(m.limited) == 0 {
		m.reached["jobs wait for the disk"] = true
	}
}

func (m *roomModel) restart() {
	for _, r := range m.runs {
		m.interrupt(r)
	}
	if m.use().Waiting > 0 {
		m.reached["jobs wait for room at a restart"] = true
	}
	m.runs, m.restarts = nil, m.restarts-1
	m.StaysFull = true
	m.Restart(0)
	m.connect()
	m.pass(100 * time.Millisecond)
}

// step lets one party act, and reports whether a handler runs afterwards.
func (m *roomModel) step() bool {
	m.occupyDisk()
	switch roll := m.IntN(1000); {
	case roll < 3 && m.restarts > 0:
		m.restart()
	case roll < 40:
		m.audit()
	case roll < 140:
		m.pass(100 * time.Millisecond)
	case roll < 160 && m.remedy == "" && len(m.planned) > 0:
		if j := anyOf(m, m.planned...); j.root.started {
			m.signal(j, m.IntN(2) == 0)
		}
	case roll < 200 && m.flows > 0:
		m.produce()
	case roll < 400 && len(m.runs) < m.workers:
		m.take(m.anyFamily())
	case len(m.runs) > 0:
		if i := m.IntN(len(m.runs)); !m.proceed(m.runs[i]) {
			m.runs = slices.Delete(m.runs, i, i+1)
		}
	}
	for _, family := range m.Perm(int(m.families)) {
		if len(m.runs) == 0 {
			m.Settle()
			m.take(uint32(family) + 1)
		}
	}
	return len(m.runs) > 0
}

func (m *roomModel) produce() {
	family := m.anyFamily()
	m.flows--
	if m.diskBytes == 0 && len(m.sent) == 1 {
		m.send(m.producers[family], m.planWideFlow(family))
	} else {
		m.send(m.producers[family], m.planFlow(family))
	}
}

// awaitingSignals returns the jobs that only a signal can resume.
func (m *roomModel) awaitingSignals() []*roomJob {
	return filter(m.planned, func(j *roomJob) bool { return j.awaited != nil && !j.awaited.happened && !j.root.ended })
}

// intervene is the operator, who finds that nothing moves while some flows wait for signals that do not come.
func (m *roomModel) intervene(stuck []*roomJob) {
	waiting := m.use().Waiting
	m.reached[m.remedy+" frees waiting jobs"] = m.reached[m.remedy+" frees waiting jobs"] || waiting > 0
	switch j := stuck[0].root; m.remedy {
	case "cancel":
		for _, j := range stuck {
			if !j.root.ended {
				equal(m.t, m.producers[j.family].Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: j.root.id}, nil), 0)
				j.root.ended = true
			}
		}
	case "purge":
		must(m.Queue().Admin().QueuePurge(m.t.Context(), &admindispatch.QueuePurge{Family: j.family, Route: routeOf(jobs)}))
		for _, other := range m.sent {
			other.ended = other.ended || other.family == j.family && other.route == jobs
		}
	case "a higher limit":
		l, generous := &m.Limits, bounds.Default()
		l.QueueIndexBytesMax, l.QueueIndexTotalBytesMax = generous.QueueIndexBytesMax, generous.QueueIndexTotalBytesMax
		l.QueueDepthMax, l.QueueBytesMax, l.AttachmentFamilyBytesMax = generous.QueueDepthMax, generous.QueueBytesMax, generous.AttachmentFamilyBytesMax
		for family := range m.quotas {
			m.quotas[family] = 1 << 40
		}
		m.diskBytes, m.remedy = 1<<39, "the raised limit"
	default:
		if waiting > 0 {
			m.fail("%d jobs wait for room at generous limits", waiting)
		}
		m.remedy = ""
	}
	m.progress()
}

// idle lets time pass while no job can run.
func (m *roomModel) idle() {
	const longestSleep = time.Second
	m.pass(250 * time.Millisecond)
	stuck := m.awaitingSignals()
	if m.remedy == "" {
		for _, j := range stuck {
			m.signal(j, false)
		}
	} else if len(stuck) > 0 && m.Clock.Wall().Sub(m.progressAt) > 2*longestSleep {
		m.intervene(stuck)
	}
}

func (m *roomModel) run() {
	m.connect()
	m.pass(100 * time.Millisecond)
	for m.flows > 20 {
		m.produce()
		m.pass(100 * time.Millisecond)
	}
	for m.flows > 0 || slices.ContainsFunc(m.sent, func(j *roomJob) bool { return !j.ended }) {
		if !m.step() {
			m.idle()
		}
		if m.flows == 0 && m.Clock.Wall().Sub(m.progressAt) > sweptAfter {
			m.fail("no flow continues, and %d handlers run", len(m.runs))
		}
	}
	m.pass(time.Second)
	m.audit()
	equal(m.t, m.use(), queue.RoomUse{})
	if m.rejected > m.requests*3/4 {
		m.fail("%d of %d requests were rejected", m.rejected, m.requests)
	}
	m.Check()
}

// Whatever limits are reached, no job becomes a dead letter, no effect is repeated, and every flow ends. Where flows
// that wait for signals hold the room, each of the operator's remedies lets the others end.
//
//fitz:tier bulky
func TestRoomModel(t *testing.T) {
	reached, seeds, ran := map[string]bool{}, size(36, 400), 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran++
			m := &roomModel{Rand: rand.New(rand.NewPCG(seed, 140)), quotas: store.Quotas{}, reached: reached}
			m.chooseLoad(seed)
			m.world = world{storetest.New(t, storetest.Options{
				Seed: seed, Memory: m.restarts == 0, Families: m.families, Quotas: m.quotas, Limits: m.chooseLimits,
			}), t}
			m.run()
		})
	}
	situations := []string{
		"a handler fails because its send is rejected",
		"a value is a file", "jobs wait for the disk", "jobs wait for room at a restart",
		"cancel frees waiting jobs", "purge frees waiting jobs", "a higher limit frees waiting jobs",
	}
	for _, name := range []string{"index", "budget", "depth", "bytes", "files", "quota"} {
		situations = append(situations, "jobs wait for room with a limit on "+name)
	}
	for _, situation := range situations {
		if ran == seeds && !reached[situation] {
			t.Errorf("there is no seed in which %s", situation)
		}
	}
}
