package queue_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// TestJobsModel follows random histories of keyed batches, outcomes, kept reservations, losses and power cuts, and predicts the state,
// attempts and last error of every job after every step. TestModel has the parked requests and stalls.
//
//fitz:tier bulky
func TestJobsModel(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(size(12, 1000)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &jobsModel{random: rand.New(rand.NewPCG(seed, 2)), seen: seen}
			m.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueAttemptsMax, l.QueueBackoffMaxMs, l.QueueResumeMs, l.QueueKeyMs = int64(seed%2*5), 2000, 2000, 1<<40
			}}), t}
			m.workers = []*worker{m.newWorker(), m.newWorker()}
			for range 300 {
				m.step()
				m.compare()
			}
		})
	}
	t.Log(seen)
}

const (
	isReady    = wire.QueueMessageStateReady
	isDelayed  = wire.QueueMessageStateDelayed
	isReserved = wire.QueueMessageStateReserved
	isDead     = wire.QueueMessageStateDead
)

type worker struct {
	session
	lostOthers bool // since it last held nothing
}

// task is a job of the model.
type task struct {
	id                    uint64
	body, lastError       string
	state                 wire.QueueMessageState
	attempts, maxAttempts uint32
	losses                int
	expiry                time.Time     // of its lifetime, or zero
	until                 time.Time     // the end of its delay or reservation
	jitter                time.Duration // by how much that delay may be shorter, until PEEK has shown it
	deferred              bool          // as a second suspect, which a restart forgets
	requeued              bool
	behind                uint64 // the highest id when it was requeued, or 0 after a restart
	holder                *worker
	settles               bool
	wanted                wire.Capabilities // of its last holder
	kept                  time.Duration
	blame                 string // of a kept reservation without a session
	deliveries            []delivery
}

type jobsModel struct {
	world
	random   *rand.Rand
	seen     map[string]int
	workers  []*worker
	tasks    []*task
	bodies   int
	highest  uint64
	sequence uint64 // the next of the key
	latest   uint64 // the first id of the one before
	buffered bool   // there is a change that no reply has covered
}

// newWorker returns a worker with the SDK of any release.
func (m *jobsModel) newWorker() *worker {
	return &worker{session: []func() session{m.session, m.controlling, m.starting, m.starting}[m.random.IntN(4)]()}
}

func (m *jobsModel) now() time.Time { return m.Clock.Wall() }

func (m *jobsModel) where(keep func(*task) bool) []*task { return filter(m.tasks, keep) }

func (m *jobsModel) heldBy(w *worker) []*task {
	return m.where(func(j *task) bool { return j.state == isReserved && j.holder == w })
}

func (m *jobsModel) step() {
	w := m.workers[m.random.IntN(len(m.workers))]
	switch n := m.random.IntN(100); {
	case n < 12 && len(m.tasks) < 12:
		m.send(w)
	case n < 40:
		m.take(w)
	case n < 72:
		m.report(w)
	case n < 86:
		for range m.random.IntN(15) {
			m.Advance(100 * time.Millisecond)
			m.compare()
		}
	case n < 95:
		m.leave(w)
	case n < 97:
		m.revive()
	default:
		m.restart()
	}
}

func (m *jobsModel) send(w *worker) {
	var entries []entry
	var tasks []*task
	for range 1 + m.random.IntN(3) {
		m.bodies++
		j := &task{body: strconv.Itoa(m.bodies), maxAttempts: []uint32{0, 0, 1, 3}[m.random.IntN(4)]}
		e := withHeaders(j.body, "body", j.body)
		e.MaxAttempts, e.HasMaxAttempts = j.maxAttempts, j.maxAttempts > 0
		if m.random.IntN(4) == 0 {
			e.ExpiresAfter, e.HasExpiresAfter, j.expiry = 4, true, m.now().Add(4*time.Second)
		}
		entries, tasks = append(entries, e), append(tasks, j)
	}
	if m.sequence > 0 && m.random.IntN(4) == 0 {
		equal(m.t, fmt.Sprint(w.sendBatch(batchOf("k", m.sequence-1, entries...))), fmt.Sprint(wire.QueueEnqueueBatchReply{FirstID: m.latest, Duplicate: true}))
		return
	}
	m.latest = w.sendBatch(batchOf("k", m.sequence, entries...)).FirstID
	m.sequence++
	for i, j := range tasks {
		j.id = m.latest + uint64(i)
		m.tasks, m.highest = append(m.tasks, j), j.id
	}
	m.buffered = false
}

func (m *jobsModel) take(w *worker) {
	request := &wire.QueueTakeRequest{Selector: jobs, Reservation: 1 + m.random.Uint64N(3), Batch: 1 + m.random.Uint32N(3), Settles: m.random.IntN(5) > 0}
	var reply wire.QueueTakeReply
	equal(m.t, w.Call(wire.TypeQueueTake, request, &reply), 0)
	holdsSuspect := func() bool {
		return request.Settles && slices.ContainsFunc(m.heldBy(w), func(j *task) bool { return j.settles && j.losses >= 2 })
	}
	var taken []*task
	for _, d := range reply.Deliveries {
		j := m.where(func(j *task) bool { return j.id == d.MessageID })[0]
		equal(m.t, fmt.Sprint(isReady, d.Attempt, d.LastError, d.Headers[0].Value), fmt.Sprint(j.state, j.attempts+1, j.lastError, j.body))
		equal(m.t, j.losses >= 2 && holdsSuspect(), false)
		equal(m.t, slices.ContainsFunc(taken, j.precedes), false)
		equal(m.t, d.KeepFirst, request.Settles && w.Wants(wire.CapJobStarts) && m.onLastAttempt(j))
		j.state, j.holder, j.wanted, j.settles, j.deferred = isReserved, w, w.Wanted, request.Settles, false
		j.until, j.deliveries = m.now().Add(time.Duration(request.Reservation)*time.Second), append(j.deliveries, d)
		taken = append(taken, j)
	}
	delayed, _ := m.peek(wire.QueuePeekRequest{State: isDelayed, HasState: true})
	for _, j := range m.where(func(j *task) bool { return j.state == isReady }) {
		if j.losses >= 2 && holdsSuspect() && slices.ContainsFunc(delayed, func(i wire.QueueMessageInfo) bool { return i.ID == j.id }) {
			m.delay(j, time.Second, time.Second/2)
			j.deferred = true
			m.seen["deferred suspects"]++
			continue
		}
		equal(m.t, len(taken) == int(request.Batch) && !slices.ContainsFunc(taken, j.precedes), true)
	}
}

// precedes reports whether a ready job is certain to be delivered before another.
func (j *task) precedes(other *task) bool {
	switch {
	case !j.requeued && !other.requeued:
		return j.id < other.id
	case !j.requeued:
		return j.id <= other.behind
	case !other.requeued:
		return j.behind != 0 && j.behind < other.id
	}
	return j.behind != 0 && j.behind < other.behind
}

// report sends a KEEP or an outcome for any delivery, mostly for a current one of the worker.
func (m *jobsModel) report(w *worker) {
	from := m.heldBy(w)
	if m.random.IntN(4) == 0 {
		from = m.where(func(j *task) bool { return len(j.deliveries) > 0 })
	}
	if len(from) == 0 {
		return
	}
	j := from[m.random.IntN(len(from))]
	age := min(m.random.IntN(8)/7, len(j.deliveries)-1)
	d, holds := j.deliveries[len(j.deliveries)-1-age], age == 0 && j.state == isReserved && (j.kept > 0 || j.holder == w)
	if m.random.IntN(3) == 0 {
		m.keep(w, j, d, holds)
		return
	}
	x := outcome(d, []wire.QueueOutcome{complete, complete, again, again, again, reject, snooze, release}[m.random.IntN(8)], fmt.Sprint(m.random.IntN(200)))
	delay := time.Duration(m.random.IntN(3)) * 300 * time.Millisecond
	if m.random.IntN(2) == 0 || x.Outcome == snooze {
		x = after(delay, x)
	}
	applies := holds || x.Outcome == complete
	equal(m.t, w.stale(x) == 0, applies)
	m.buffered = false
	if !applies {
		m.seen["stale"]++
		return
	}
	m.unreserve(j)
	switch x.Outcome {
	case complete:
		m.tasks = m.where(func(other *task) bool { return other != j })
	case reject:
		m.fail(j, x.Reason)
		j.state = isDead
	case snooze:
		m.delay(j, delay, 0)
	case again:
		if m.fail(j, x.Reason); j.state != isDead && x.HasDelay {
			m.delay(j, delay, 0)
		} else if j.state != isDead {
			m.backOff(j)
		}
	}
}

func (m *jobsModel) keep(w *worker, j *task, d delivery, holds bool) {
	secs := 1 + m.random.Uint64N(3)
	if !holds {
		equal(m.t, w.beginKeep(d, secs).Result(nil), wire.CodeQueueInflightExpired)
		return
	}
	granted, previous := w.keep(d, secs), j.holder
	if !w.Wants(wire.CapWorkers) {
		secs = min(secs, 2)
	}
	equal(m.t, granted, time.Duration(secs)*time.Second)
	m.buffered = m.buffered && granted <= j.kept
	until := m.now().Add(granted)
	if j.kept > 0 && j.until.After(until) {
		until = j.until
	}
	j.kept, j.until, j.holder, j.wanted = max(j.kept, granted), until, w, w.Wanted
	if previous != w {
		m.seen["resumed"]++
		m.noteEmpty(previous)
	}
}

func (m *jobsModel) noteEmpty(w *worker) {
	if w != nil && len(m.heldBy(w)) == 0 {
		w.lostOthers = false
	}
}

func (m *jobsModel) unreserve(j *task) {
	previous := j.holder
	j.state, j.holder, j.kept = isReady, nil, 0
	m.noteEmpty(previous)
}

func (m *jobsModel) onLastAttempt(j *task) bool {
	limit := j.maxAttempts
	if limit == 0 {
		limit = uint32(m.Limits.QueueAttemptsMax)
	}
	return limit > 0 && j.attempts+1 >= limit
}

func (m *jobsModel) fail(j *task, reason string) {
	if m.onLastAttempt(j) {
		j.state = isDead
	}
	j.attempts, j.lastError = j.attempts+1, reason
}

func (m *jobsModel) delay(j *task, delay, jitter time.Duration) {
	j.state, j.until, j.jitter, j.requeued = isDelayed, m.now().Add(delay), jitter, true
}

func (m *jobsModel) backOff(j *task) {
	delay := time.Duration(min(max(j.attempts, 1), 2)) * time.Second
	m.delay(j, delay, delay/2)
}

// blame returns with whom a worker loses a job.
func (m *jobsModel) blame(j *task) string {
	switch w := j.holder; {
	case w == nil:
		return j.blame
	case len(m.heldBy(w)) == 1 && !w.lostOthers:
		return "alone"
	}
	j.holder.lostOthers = true
	return "with others"
}

func (m *jobsModel) lose(j *task, reason string, sessionEnded bool) {
	blame, started := m.blame(j), j.kept > 0
	m.unreserve(j)
	m.buffered = true
	m.seen["lost "+blame]++
	if blame == "by the broker" {
		return
	}
	counts := !j.settles || blame == "alone" || j.losses >= 2
	switch {
	case !j.settles || !m.onLastAttempt(j):
	case j.wanted.Has(wire.CapJobStarts):
		counts = started
		m.seen[fmt.Sprint("lost on the last attempt, started ", started)]++
	case j.wanted.Has(wire.CapJobControl):
		counts = counts || j.maxAttempts > 0
	}
	if counts {
		m.fail(j, reason)
	} else if j.lastError == "" {
		j.lastError = reason
	}
	if j.settles || sessionEnded {
		j.losses++
		if j.losses >= 2 && j.state != isDead {
			m.backOff(j)
		}
	}
}

func (m *jobsModel) leave(w *worker) {
	w.end()
	for _, j := range m.heldBy(w) {
		if j.kept == 0 {
			m.lose(j, "the worker's session ended", true)
		} else {
			j.blame = m.blame(j)
			j.holder = nil
		}
	}
	*w = *m.newWorker()
}

func (m *jobsModel) revive() {
	dead := m.where(func(j *task) bool { return j.state == isDead })
	equal(m.t, int(must(m.adminRetry(jobs, all)).Count), len(dead))
	m.Settle()
	for _, j := range dead {
		j.state, j.attempts, j.losses, j.expiry, j.requeued = isReady, 0, 0, time.Time{}, false
	}
}

// restart cuts the power, unless that could forget a loss. Whatever was acknowledged must survive.
func (m *jobsModel) restart() {
	away := time.Duration(m.random.IntN(10)) * 100 * time.Millisecond
	if m.buffered {
		m.Restart(away)
	} else {
		m.PowerCut(away)
		m.seen["power cuts"]++
	}
	m.Check()
	for _, j := range m.tasks {
		switch {
		case j.kept > 0:
			j.until, j.holder, j.blame, j.settles = m.now().Add(j.kept), nil, "by the broker", true
		case j.state == isReserved, j.state == isDelayed && j.deferred:
			j.state, j.holder = isReady, nil
		}
		j.behind = 0
	}
	m.buffered, m.workers = false, []*worker{m.newWorker(), m.newWorker()}
}

// compare applies what is due, and checks every job.
func (m *jobsModel) compare() {
	m.t.Helper()
	found, _ := m.peek(wire.QueuePeekRequest{})
	equal(m.t, len(found), len(m.tasks))
	for i, j := range m.tasks {
		if j.state == isReserved && !j.until.After(m.now()) {
			m.lose(j, "the reservation expired", false)
		}
		if j.state == isDelayed && !j.until.After(m.now()) {
			j.state, j.behind, j.deferred = isReady, m.highest, false
		}
		if (j.state == isReady || j.state == isDelayed) && !j.expiry.IsZero() && !j.expiry.After(m.now()) {
			j.state, j.lastError, m.buffered = isDead, "expired", true
			m.seen["expired"]++
		}
		got := found[i]
		equal(m.t, fmt.Sprintln(got.ID, string(got.Body), got.State, got.Attempts, got.LastError), fmt.Sprintln(j.id, j.body, j.state, j.attempts, j.lastError))
		if j.state == isDelayed {
			readyAt := time.UnixMilli(int64(got.ReadyAt))
			equal(m.t, !readyAt.After(j.until) && j.until.Sub(readyAt) <= j.jitter, true)
			j.until, j.jitter = readyAt, 0
		}
	}
}
