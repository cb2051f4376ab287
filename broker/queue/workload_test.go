package queue_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A workload is a random history of one queue with a steady backlog. Producers, workers and an operator
// use every option and policy while sessions, clocks and the broker fail. It knows only what they do and
// what GET tells them. The tests that run it add what a user expects, as hooks.

var workloads = flag.Int("workloads", 0, "run the models of job control with this many seeds")

// eachWorkload runs a test with each seed, of which there are quick without the flag.
func eachWorkload(t *testing.T, quick int, test func(t *testing.T, seed uint64)) {
	for seed := range uint64(max(quick, *workloads)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) })
	}
}

const (
	round           = 10 * time.Second
	reservedFor     = 3 * round
	longestBackoff  = 4 * round
	stalledAfter    = 9 * round
	undecodableFor  = 12 * round
	longTime        = 16 * round // of an outage, a long handler or a long retry: enough for a stall
	steadyBacklog   = 12
	lastMoment      = time.Millisecond // before a minute, at which its schedules are defined
	currentSDK      = wire.CapJobControl | wire.CapWorkers | wire.CapJobStarts | wire.CapJobEndings
	sendsBeforeWork = 500 * time.Millisecond // so that a schedule's minute is no deadline of a worker
)

const (
	stateReady   = wire.QueueJobStateReady
	stateDelayed = wire.QueueJobStateDelayed
	stateBlocked = wire.QueueJobStateBlocked
	stateRunning = wire.QueueJobStateRunning
	stateDead    = wire.QueueJobStateDead
	stateUnknown = wire.QueueJobStateUnknown
)

// sentJob is what the users know of a job. Its times count from the start of the workload.
type sentJob struct {
	entry
	wire.QueueJobRecord // at the last look
	was                 wire.QueueJobState
	replaces            *sentJob // the due job whose place it has taken
	sent                time.Duration
	dueBy               time.Duration // the latest end of its delay, if the clock is right
	heldUntil           time.Duration // the latest end of its reservation, also after its removal
	keptFor, keptUntil  time.Duration
	token               uint64
	holder              *storetest.Session
	mayEnd              bool // it was completed or cancelled
	superseded          bool // a later job with its key has replace
	rejected, revived   bool
	undecodableSince    time.Duration // or 0
}

func (j *sentJob) waits() bool { return j.State == stateReady || j.State == stateBlocked }

func (j *sentJob) unfinished() bool {
	return j.waits() || j.State == stateDelayed || j.State == stateRunning
}

func (j *sentJob) delay() time.Duration {
	return time.Duration(j.Delay)*time.Second + time.Duration(j.DelayFraction)*time.Millisecond
}

func (j *sentJob) undelayed() bool { return j.delay() == 0 && !j.HasRunAt }

func (j *sentJob) String() string {
	return fmt.Sprintf("job %s (id %d, %v, priority %d, group %q, key %q)",
		j.Body, j.ID, j.State, j.entry.Priority, j.entry.Group, j.entry.Unique)
}

// handling is a handler that has a delivery.
type handling struct {
	delivery
	job    *sentJob
	rounds int           // until its outcome
	keeps  time.Duration // what it asks of each KEEP, or 0 if it hangs
}

type workerProcess struct {
	session  // without a Session while it is down
	handlers []*handling
	asked    time.Duration // when its session last sent TAKE, or 0
}

type workload struct {
	world
	*rand.Rand
	habits
	spelling

	now             time.Duration
	policy          settings
	jobs            []*sentJob // until they are unknown and hold no slot
	bodies          int
	highestID       uint64
	client          session // of producers and the operator
	workers         [3]workerProcess
	standby         *queue.Mirror
	resumesAt       time.Duration // the end of a pause
	workersBackAt   time.Duration
	recordsReadAt   time.Duration
	withheldUntil   time.Duration
	setBack, setOn  time.Duration // the sums of the wall clock's steps
	healthy         bool          // no more sends, failures and faults
	log             []string
	onLook          func()           // after the jobs' states were read
	onTake          func(j *sentJob) // after a TAKE and its look; j is nil if it got nothing
	onDisturbance   func()           // after a restart or a new policy
	onRoundFinished func()
}

// habits are what a seed fixes for a whole workload.
type habits struct {
	maxAttempts   uint32 // of every job, unless mixedLimits
	keepFinished  uint64
	mixedLimits   bool // jobs have limits of their own, and workers the SDKs of all releases
	minutely      bool // jobs are sent when a minute begins
	delays, jumps bool
	groups, keys  []string
	priorities    []int32
	hotKeys       []entry // replaced with every send
	syncedCuts    bool    // a power cut loses no buffered write, so that the history can be repeated
}

func choose[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomHabits(r *rand.Rand) habits {
	h := habits{
		maxAttempts: choose[uint32](r, 0, 0, 1, 2, 4), keepFinished: choose[uint64](r, 0, 25_250, 95_250),
		mixedLimits: r.IntN(2) == 0, minutely: r.IntN(6) == 0, delays: r.IntN(3) > 0, jumps: r.IntN(3) == 0,
		groups:     choose(r, []string{""}, []string{"", "", "a", "b"}, []string{"a", "b", "c", "d", "e"}),
		keys:       choose(r, []string{""}, []string{"", "", "", "k", "l", "m"}),
		priorities: choose(r, []int32{0}, []int32{0, 0, 0, 0, 1}, []int32{0, 0, 0, -100, 100}),
	}
	for i := range r.IntN(3) {
		e := replacing("", fmt.Sprint("hot", i))
		e.Group = choose(r, "", "", "hot", "a")
		h.hotKeys = append(h.hotKeys, e)
	}
	return h
}

// newWorkload returns a workload with any habits and spelling.
func newWorkload(t *testing.T, seed uint64) *workload {
	r := rand.New(rand.NewPCG(seed, 1))
	h := randomHabits(r)
	s := spelling{choose(r, bySend, bySend, byCommit), choose(r, places...)}
	if h.minutely {
		s.sender, h.delays = bySchedule, false
	}
	return startWorkload(t, seed, h, s)
}

func startWorkload(t *testing.T, seed uint64, h habits, s spelling) *workload {
	w := &workload{Rand: rand.New(rand.NewPCG(seed, 2)), habits: h, spelling: s}
	w.onLook, w.onDisturbance, w.onRoundFinished, w.onTake = func() {}, func() {}, func() {}, func(*sentJob) {}
	w.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
		l.QueueStallMs, l.QueueUndecodableMs = stalledAfter.Milliseconds(), undecodableFor.Milliseconds()
		l.QueueBackoffFirstMs, l.QueueBackoffMaxMs = round.Milliseconds(), longestBackoff.Milliseconds()
		w.spellInLimits(l)
	}}), t}
	w.connect()
	w.client.configure(w.spellInPolicy())
	w.pass(sendsBeforeWork)
	return w
}

func (w *workload) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprint(w.now, " ", fmt.Sprintf(format, args...)))
}

// expect fails the test with the end of the history, unless something holds.
func (w *workload) expect(holds bool, format string, args ...any) {
	if !holds {
		w.t.Helper()
		w.t.Fatalf("at %v: %s\n%v, %d attempts\n%s", w.now, fmt.Sprintf(format, args...), w.spelling, w.maxAttempts,
			strings.Join(w.log[max(len(w.log)-size(40, 5000), 0):], "\n"))
	}
}

func (w *workload) where(keep func(*sentJob) bool) []*sentJob { return filter(w.jobs, keep) }

func (w *workload) holdsSlot(j *sentJob) bool { return j.heldUntil > w.now }

func (w *workload) pass(d time.Duration) {
	w.Advance(d)
	w.now += d
	w.standby.Advance(w.Clock.Now())
}

func (w *workload) run(rounds int) {
	for range rounds {
		w.produce()
		w.pass(sendsBeforeWork)
		w.look()
		if !w.healthy {
			w.operate()
			w.fail()
		}
		w.recover()
		w.work()
		equal(w.t, w.Queue().Verify(), nil)
		w.onRoundFinished()
	}
}

// look reads the state of every job, and once in a round the records.
func (w *workload) look() {
	w.jobs = slices.DeleteFunc(w.jobs, func(j *sentJob) bool {
		return j.State == stateUnknown && !w.holdsSlot(j) && j.keptUntil+round < w.now
	})
	withRecords := w.now >= w.recordsReadAt+round // which come from the disk
	if withRecords {
		w.recordsReadAt = w.now
	}
	for _, j := range w.jobs {
		if j.State == stateUnknown || !j.unfinished() && j.State != stateDead && !withRecords {
			j.was = j.State
			continue
		}
		r := w.client.Send(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: j.ID})
		if !r.Answered() {
			w.Settle()
		}
		var reply wire.QueueGetReply
		equal(w.t, r.Result(&reply), 0)
		got := reply.Record
		if got.State != j.State || got.Attempts != j.Attempts {
			w.note("%s is %v after %d of %d attempts %q %q",
				j.Body, got.State, got.Attempts, got.MaxAttempts, got.LastError, got.Result)
		}
		got.ID = j.ID
		j.was, j.QueueJobRecord = j.State, got
		if j.replaces != nil && j.replaces.waits() { // it was overtaken, and keeps its place
			j.replaces = nil
		}
	}
	w.onLook()
}

// produce lets most of a round pass, and refills the backlog.
func (w *workload) produce() {
	wait := round - sendsBeforeWork
	if w.healthy || w.minutely && w.Clock.Wall().Add(wait).Second() != 0 {
		w.pass(wait)
		return
	}
	entries := slices.Clone(w.hotKeys)
	for range min(steadyBacklog-len(w.where((*sentJob).unfinished)), 8) {
		entries = append(entries, w.randomEntry(w.Clock.Wall().Add(wait)))
	}
	w.Shuffle(len(entries), func(a, b int) { entries[a], entries[b] = entries[b], entries[a] })
	for i := range entries {
		e := &entries[i]
		w.bodies++
		e.Body, e.HasGroup, e.HasUnique = []byte(strconv.Itoa(w.bodies)), e.Group != "", e.Unique != ""
	}
	w.pass(wait - lastMoment)
	if w.minutely {
		w.look()
	}
	if w.sender == bySchedule {
		w.define(entries)
		return
	}
	w.pass(lastMoment)
	if !w.minutely {
		w.look()
	}
	if w.minutely || w.IntN(3) == 0 {
		w.sendTogether(entries)
		return
	}
	for i := range entries {
		w.sendTogether(entries[i : i+1])
	}
}

func (w *workload) randomEntry(wall time.Time) entry {
	e := entry{
		Group: choose(w.Rand, w.groups...), Unique: choose(w.Rand, w.keys...),
		Priority: choose(w.Rand, w.priorities...), HasPriority: true,
	}
	e.Replace, e.HasReplace = w.IntN(2) == 0 && e.Unique != "", true
	switch delay := choose[uint64](w.Rand, 250, 15_250, 70_000); {
	case w.IntN(6) == 0:
		e.ExpiresAfter, e.HasExpiresAfter = choose[uint64](w.Rand, 75, 205), true
		e.ExpiresAfterFraction, e.HasExpiresAfterFraction = 250, true
	case !w.delays || w.IntN(4) > 0:
	case w.IntN(2) == 0:
		e = delayedBy(delay, e)
	default:
		e.RunAt, e.HasRunAt = uint64(wall.UnixMilli())+delay, true
	}
	if w.mixedLimits && w.IntN(4) == 0 {
		e.MaxAttempts, e.HasMaxAttempts = choose[uint32](w.Rand, 1, 3), true
	}
	return e
}

// learn finds the jobs that entries have just become.
func (w *workload) learn(entries []entry) {
	stored, _ := w.peek(wire.QueuePeekRequest{After: w.highestID})
	for i, e := range entries {
		j := &sentJob{entry: e, sent: w.now}
		j.dueBy = w.now + j.delay()
		if e.HasRunAt {
			j.dueBy = w.now + time.UnixMilli(int64(e.RunAt)).Sub(w.Clock.Wall())
		}
		w.note("send %s: priority %d, group %q, key %q, replace %t, due %v, expiry %d, limit %d",
			e.Body, e.Priority, e.Group, e.Unique, e.Replace, j.dueBy, e.ExpiresAfter, e.MaxAttempts)
		sameKey := func(other entry) bool { return e.Unique != "" && other.Unique == e.Unique }
		owners := w.where(func(old *sentJob) bool { return sameKey(old.entry) && old.unfinished() })
		shared := slices.ContainsFunc(entries[:i], sameKey) || slices.ContainsFunc(entries[i+1:], sameKey)
		for _, old := range owners {
			old.superseded = old.superseded || e.Replace
			if e.Replace && old.waits() && j.undelayed() && !shared {
				j.replaces = old
			}
		}
		at := slices.IndexFunc(stored, func(m wire.QueueMessageInfo) bool { return string(m.Body) == string(e.Body) })
		if at < 0 {
			w.expect(shared || len(owners) > 0 && !e.Replace || w.sender == bySchedule && e.Unique != "",
				"job %s is not stored", e.Body)
			continue
		}
		j.ID, j.State, w.highestID = stored[at].ID, stateDelayed, stored[at].ID
		w.jobs = append(w.jobs, j)
	}
	w.look()
}

// operate is an operator, who now and then changes the policy or removes jobs.
func (w *workload) operate() {
	switch n := w.IntN(100); {
	case n < 5:
		rate := choose[uint32](w.Rand, 0, 0, 0, 2)
		w.policy = settings{
			Paused: w.policy.Paused, Concurrency: choose[uint32](w.Rand, 0, 0, 1, 3), HasConcurrency: true,
			GroupConcurrency: choose[uint32](w.Rand, 0, 0, 2), HasGroupConcurrency: true,
			Rate: rate, HasRate: true, RatePeriod: uint64(round.Milliseconds()), HasRatePeriod: rate > 0,
			Burst: choose[uint32](w.Rand, 0, 2), HasBurst: rate > 0,
			FirstBackoff: choose[uint64](w.Rand, 0, 500), HasFirstBackoff: true,
			LongestBackoff: choose[uint64](w.Rand, 0, 15_000), HasLongestBackoff: true,
			KeepDead: choose[uint64](w.Rand, 0, 45_250), HasKeepDead: true,
		}
		p := w.policy
		w.note("concurrency %d, in a group %d, rate %d, keep_dead %d", p.Concurrency, p.GroupConcurrency, p.Rate, p.KeepDead)
		w.client.configure(p)
		w.onDisturbance()
	case n < 6:
		w.setPaused(true)
		w.resumesAt = w.now + choose(w.Rand, round, longTime)
	case n < 16:
		w.cancel()
	case n < 17:
		w.purge()
	case n < 21:
		w.requeueDead()
	default:
		return
	}
	w.look()
}

func (w *workload) setPaused(paused bool) {
	w.note("paused %t", paused)
	w.policy.Paused = paused
	w.client.pause(paused)
}

// cancel removes a job, which half of the time is one that holds a slot.
func (w *workload) cancel() {
	from := w.where(choose(w.Rand, (*sentJob).unfinished, w.holdsSlot))
	if len(from) == 0 {
		return
	}
	j, force, free := choose(w.Rand, from...), w.IntN(4) > 0, w.IntN(3) == 0
	code := w.client.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{
		Route: jobs, MessageID: j.ID, Force: force, HasForce: true, FreeSlot: free, HasFreeSlot: true,
	}, nil)
	w.note("cancel %s, force %t, free %t: %d", j.Body, force, free, code)
	w.expect(code == 0 || !j.unfinished() || j.State == stateRunning && !force, "%v cannot be cancelled: %v", j, code)
	if code == 0 {
		w.removed(free, j)
	}
}

func (w *workload) purge() {
	free := w.IntN(2) == 0
	w.note("purge, free %t", free)
	request := &wire.QueuePurgeRequest{Route: jobs, FreeSlots: free, HasFreeSlots: true}
	equal(w.t, w.client.Call(wire.TypeQueuePurge, request, nil), 0)
	w.removed(free, w.jobs...)
}

// removed follows a cancellation, of which each connected holder must have been told.
func (w *workload) removed(slotsFreed bool, removed ...*sentJob) {
	for i := range w.workers {
		if p := &w.workers[i]; p.Session != nil && p.Wants(wire.CapJobEndings) {
			var recalled []delivery
			for _, j := range removed {
				if j.State == stateRunning && j.holder == p.Session {
					recalled = append(recalled, delivery{MessageID: j.ID})
				}
			}
			p.isRecalled(recalled...)
		}
	}
	for _, j := range removed {
		j.mayEnd = true
		if slotsFreed {
			j.heldUntil, j.keptUntil = 0, 0
		}
	}
}

func (w *workload) requeueDead() {
	dead := w.where(func(j *sentJob) bool { return j.State == stateDead })
	w.note("requeue %d dead letters", len(dead))
	must(w.Queue().RetryChosen(w.t.Context(), routeOf(jobs), func(id uint64) bool {
		return slices.ContainsFunc(dead, func(j *sentJob) bool { return j.ID == id })
	}))
	w.Settle()
	for _, j := range dead {
		j.revived = true
	}
}

// fail now and then breaks a session, all workers, the clock or the broker.
func (w *workload) fail() {
	switch n := w.IntN(100); {
	case n < 10:
		w.disconnect(&w.workers[w.IntN(len(w.workers))], w.IntN(2) == 0)
	case n < 11:
		for i := range w.workers {
			w.disconnect(&w.workers[i], true)
		}
		w.workersBackAt = w.now + longTime
	case n < 15:
		w.restart()
	case n < 18 && w.jumps:
		step := choose(w.Rand, -2*time.Minute, -time.Minute, time.Minute, 3*time.Minute)
		w.note("the clock is set by %v", step)
		w.Clock.SetWall(w.Clock.Wall().Add(step))
		w.setBack, w.setOn = w.setBack+max(-step, 0), w.setOn+max(step, 0)
	default:
		return
	}
	w.look()
}

// disconnect ends a worker's session. Its handlers go on, unless it has crashed.
func (w *workload) disconnect(p *workerProcess, crashed bool) {
	if p.Session != nil {
		w.note("a session with %d handlers ends, crashed %t", len(p.handlers), crashed)
		p.end()
	}
	p.Session, p.asked = nil, 0
	if crashed {
		p.handlers = nil
	}
}

func (w *workload) restart() {
	away, withholds := choose(w.Rand, 0, 0, 2*round), w.IntN(2) == 0
	switch w.IntN(3) {
	case 0:
		w.note("restart after %v", away)
		w.Restart(away)
	case 1:
		w.note("power cut for %v", away)
		if w.syncedCuts {
			w.Check()
		}
		w.PowerCut(away)
	default:
		w.note("takeover")
		away = 0
		storetest.TakeOver(w.World, w.standby)
	}
	for _, j := range w.jobs {
		j.heldUntil, j.holder = 0, nil
		if j.keptUntil+round > w.now { // a power cut can forget that it has just expired
			j.heldUntil = w.now + away + j.keptFor
			j.keptUntil = j.heldUntil
		}
	}
	w.now += away
	w.withheldUntil = 0
	if withholds {
		w.note("exclusive jobs are withheld")
		w.Queue().HoldGroups(w.Clock.Now().Add(round + round/2))
		w.withheldUntil = w.now + round + round/2
	}
	w.Check()
	w.connect()
	w.onDisturbance()
}

// connect begins a lifetime of the broker.
func (w *workload) connect() {
	w.client, w.standby = w.session(), w.follow()
	w.client.Wanted = currentSDK
	for i := range w.workers {
		w.workers[i].Session, w.workers[i].asked = nil, 0
	}
}

// recover ends a pause and reconnects workers, when it is time.
func (w *workload) recover() {
	if w.policy.Paused && w.now >= w.resumesAt {
		w.setPaused(false)
	}
	for i := range w.workers {
		if p := &w.workers[i]; p.Session == nil && w.now >= w.workersBackAt {
			p.session = w.session()
			p.Wanted = currentSDK
			if w.mixedLimits {
				p.Wanted = choose(w.Rand, currentSDK, currentSDK, wire.CapWorkers|wire.CapJobControl, 0)
			}
		}
	}
}

// work lets each worker renew or finish its jobs, and then fill its two slots.
func (w *workload) work() {
	for i := range w.workers {
		if p := &w.workers[i]; p.Session != nil {
			p.handlers = slices.DeleteFunc(p.handlers, func(h *handling) bool { return !w.proceed(p, h) })
		}
	}
	w.look()
	for i := range 2 * len(w.workers) {
		if p := &w.workers[i%len(w.workers)]; p.Session != nil && len(p.handlers) < 2 {
			w.takeOne(p)
		}
	}
}

func (w *workload) takeOne(p *workerProcess) {
	var reply wire.QueueTakeReply
	equal(w.t, p.Call(wire.TypeQueueTake, &wire.QueueTakeRequest{
		Selector: choose(w.Rand, jobs, every), Reservation: uint64(reservedFor / time.Second), Batch: 1, Settles: true,
	}, &reply), 0)
	p.asked = w.now
	var j *sentJob
	for _, d := range reply.Deliveries {
		found := w.where(func(j *sentJob) bool { return j.ID == d.MessageID && j.State == stateReady })
		w.expect(len(found) == 1, "job %s is delivered, but was not ready", d.Body)
		j = found[0]
		w.note("deliver %s, attempt %d of %d, keep first %t", d.Body, d.Attempt, d.MaxAttempts, d.KeepFirst)
		j.token, j.holder, j.heldUntil = d.Token, p.Session, w.now+reservedFor
		h := &handling{delivery: d, job: j, rounds: choose(w.Rand, 1, 1, 2, 3), keeps: reservedFor}
		switch n := w.IntN(100); {
		case w.healthy:
			h.rounds = 1
		case n < 2:
			h.rounds, h.keeps = int(longTime/round), choose(w.Rand, reservedFor, longTime)
		case n < 8:
			h.rounds, h.keeps = 5, 0
		}
		if !d.KeepFirst || h.keeps == 0 || w.renew(p, h) {
			p.handlers = append(p.handlers, h)
		}
	}
	w.look()
	w.onTake(j)
}

// proceed gives a handler a round, and reports whether it still runs.
func (w *workload) proceed(p *workerProcess, h *handling) bool {
	h.rounds--
	if h.rounds > 0 && (h.keeps == 0 || w.renew(p, h)) {
		return true
	}
	j, x := h.job, w.randomOutcome(h)
	undecodable := x.Undecodable
	w.note("%v of %s after %d ms, undecodable %t", x.Outcome, j.Body, x.Delay, undecodable)
	current := j.State == stateRunning && j.token == h.Token
	applied := w.report(p, x, current)
	if j.token == h.Token {
		j.heldUntil = 0
		if applied || !j.unfinished() {
			j.keptUntil = 0
		}
	}
	if !applied {
		return false
	}
	j.mayEnd, j.rejected = j.mayEnd || x.Outcome == complete, x.Outcome == reject
	if x.HasDelay {
		j.dueBy = w.now + time.Duration(x.Delay)*time.Millisecond
	}
	if undecodable && j.undecodableSince == 0 {
		j.undecodableSince = w.now
	} else if !undecodable && x.Outcome != release {
		j.undecodableSince = 0
	}
	return false
}

func (w *workload) renew(p *workerProcess, h *handling) bool {
	var reply wire.QueueKeepReply
	if p.beginKeep(h.delivery, uint64(h.keeps/time.Second)).Result(&reply) != 0 {
		return false
	}
	j, granted := h.job, time.Duration(reply.Granted)*time.Millisecond
	j.holder, j.heldUntil, j.keptFor = p.Session, max(j.heldUntil, w.now+granted), max(j.keptFor, granted)
	j.keptUntil = j.heldUntil
	return true
}

// randomOutcome returns what a handler reports. No worker can decode every 23rd job.
func (w *workload) randomOutcome(h *handling) settlement {
	number, _ := strconv.Atoi(string(h.Body))
	switch n := w.IntN(100); {
	case w.healthy:
	case number%23 == 0, n < 4:
		x := outcome(h.delivery, again, "it does not decode")
		x.Undecodable, x.HasUndecodable = true, true
		return x
	case n < 14:
		return outcome(h.delivery, again, "failed")
	case n < 20:
		return after(choose(w.Rand, 0, round/2, round/2, longTime), outcome(h.delivery, again, "failed"))
	case n < 25:
		return after(choose(w.Rand, 0, round+round/2), outcome(h.delivery, snooze, ""))
	case n < 28:
		return outcome(h.delivery, reject, "rejected")
	case n < 33:
		x := outcome(h.delivery, release, "")
		x.Unstarted, x.HasUnstarted = n < 30, true
		return x
	}
	if w.keepFinished == 0 { // which keeps no result on a job, but is no setting in a policy
		return outcome(h.delivery, complete, "")
	}
	return withResult(h.delivery, "result of "+string(h.Body))
}
