package queue_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// TestModel follows random histories with stalls, congested sessions, changes of an operator and power cuts. One seed replays with
// -run TestModel/N$.
//
//fitz:tier bulky
func TestModel(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(size(16, 2000)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed, seen)
			for range 400 {
				m.step()
			}
			m.restart(true)
		})
	}
	t.Log(seen)
}

// tick is the step of time. Every deadline of a history is a multiple of it.
const tick = retry

var (
	modelRoutes    = []string{jobs, mail, "queue://r/b/jobs"}
	modelSelectors = append([]string{every, "queue://r/a/*", "queue://**/jobs/**"}, modelRoutes...)
)

// job is a message of the model.
type job struct {
	route, body            string
	id, token              uint64
	due, expiry            time.Time
	holder                 *consumer // of the last reservation
	attempts               int64
	visible, reserved      bool
	completing, dead, gone bool
	lost                   bool // a session has ended while it held the message
}

type consumer struct {
	session
	fullAt time.Time // when it last had no room
}

// write is an ENQUEUE or a removal in the one order.
type write struct {
	job        *job
	removes    bool
	by         *consumer
	request    *request
	answeredAt time.Time
}

// wish is a RESERVE without a reply.
type wish struct {
	reserving
	by                *consumer
	batch             int
	reservation, wait time.Duration
	after             []*job // of its session, that were not stored when it came
	examined          int    // in which step, or 0
	deadline          time.Time
}

type model struct {
	world
	random    *rand.Rand
	seen      map[string]int
	steps     int
	enqueues  int    // of a hundred steps: with few, requests are parked; with many, queues are full
	jobs      []*job // by ENQUEUE
	consumers []*consumer
	wishes    []*wish
	writes    []*write // that are not known to be flushed
	flushed   map[*job]bool
	lastID    uint64
	stalledAt time.Time // zero when the disk works
}

func newModel(t *testing.T, seed uint64, seen map[string]int) *model {
	m := &model{random: rand.New(rand.NewPCG(seed, 1)), seen: seen, flushed: map[*job]bool{}}
	m.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
		l.QueueDepthMax, l.QueueReservationsPerSessionMax = 8, 3
		l.QueueAttemptsMax, l.QueueLossWindowMs = int64(seed%3), int64(seed%2)*l.StorageFlushMs
	}}), t}
	m.enqueues = 8 + m.random.IntN(20)
	m.connect()
	return m
}

func (m *model) connect() {
	m.consumers = []*consumer{{session: m.session()}, {session: m.session()}, {session: m.session()}}
}

func (m *model) now() time.Time { return m.Clock.Wall() }
func (m *model) stalls() bool   { return !m.stalledAt.IsZero() }

func pick[T any](m *model, from []T) T { return from[m.random.IntN(len(from))] }

func filter[T any](from []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(from), func(x T) bool { return !keep(x) })
}

func (m *model) ready(j *job) bool {
	return j.visible && !j.gone && !j.dead && !j.reserved && !j.completing && !j.due.After(m.now())
}

func (m *model) readyFor(selector string) []*job {
	sel := selectorOf(selector)
	return filter(m.jobs, func(j *job) bool { return m.ready(j) && sel.Matches(routeOf(j.route)) })
}

func (m *model) credit(c *consumer) int {
	return int(m.Limits.QueueReservationsPerSessionMax) - len(filter(m.jobs, func(j *job) bool { return j.reserved && j.holder == c }))
}

// inLine reports whether a session has been able to take a reply for long enough.
func (m *model) inLine(c *consumer) bool {
	return m.credit(c) > 0 && !c.Full && m.now().Sub(c.fullAt) > retry
}

func (m *model) takeBack(j *job) {
	j.reserved = false
	j.attempts++
	j.dead = m.Limits.QueueAttemptsMax > 0 && j.attempts >= m.Limits.QueueAttemptsMax
}

func (m *model) step() {
	c := pick(m, m.consumers)
	switch n := m.random.IntN(100); {
	case m.Dark():
		m.restart(true)
	case m.stalls() && (n < 15 || m.now().Sub(m.stalledAt) > 20*time.Second):
		m.stalledAt = time.Time{}
		m.Resume()
	case n < m.enqueues:
		m.enqueue(c)
	case n < 45:
		m.reserve(c)
	case n < 72:
		m.finish(c)
	case n < 86:
		for range m.random.IntN(25) {
			m.Advance(tick)
			m.observe()
		}
	case n < 89:
		c.Full, c.fullAt = !c.Full && n < 88, m.now()
	case n < 91:
		m.leave(c)
	case n < 93 && len(m.wishes) > 0:
		m.cancel(pick(m, m.wishes))
	case n < 95 && !m.stalls():
		m.operate()
	case n < 98 && !m.stalls():
		m.stalledAt = m.now()
		m.Stall()
	case n == 98:
		m.CutAfter(1 + m.random.IntN(10))
	case n == 99:
		m.restart(m.random.IntN(3) > 0)
	}
	m.observe()
}

func (m *model) enqueue(c *consumer) {
	delay := pick(m, []uint64{0, 0, 0, 1, 3})
	j := &job{route: pick(m, modelRoutes), body: strconv.Itoa(m.steps), due: m.now().Add(time.Duration(delay) * time.Second)}
	depth := len(filter(m.jobs, func(o *job) bool { return o.route == j.route && !o.gone && !o.completing }))
	r := c.offer(j.route, j.body, delay)
	if int64(depth) >= m.Limits.QueueDepthMax {
		m.expect(r, wire.CodeQueueFull)
		return
	}
	m.jobs, m.writes = append(m.jobs, j), append(m.writes, &write{job: j, by: c, request: r})
}

// expect checks a result that comes at once.
func (m *model) expect(r *request, want wire.Code) {
	m.t.Helper()
	if code := r.Result(nil); code != storetest.Lost {
		equal(m.t, code, want)
		m.seen[fmt.Sprint("code ", uint32(code))]++
	}
}

func (m *model) reserve(c *consumer) {
	selector, secs, batch, wait := pick(m, modelSelectors), 1+m.random.Uint64N(3), 1+m.random.IntN(3), pick(m, []uint64{0, 1, 4})
	w := &wish{by: c, batch: batch, reservation: time.Duration(secs) * time.Second, wait: time.Duration(wait) * time.Second}
	for _, x := range m.writes {
		if x.by == c && !x.removes && !x.job.visible && selectorOf(selector).Matches(routeOf(x.job.route)) {
			w.after = append(w.after, x.job)
		}
	}
	w.reserving = c.ask(selector, secs, uint32(batch), wait)
	if len(w.after) == 0 && m.credit(c) == 0 {
		m.expect(w.Request, wire.CodeQueueFull)
		return
	}
	if n := min(batch, m.credit(c), len(m.readyFor(selector))); len(w.after) == 0 && (n > 0 || wait == 0) && !m.Dark() {
		equal(m.t, len(w.messages()), n)
	}
	m.wishes = append(m.wishes, w)
}

// finish sends EXTEND or COMPLETE, mostly for a message of the session.
func (m *model) finish(c *consumer) {
	own := m.random.IntN(4) > 0
	from := filter(m.jobs, func(j *job) bool { return j.visible && !j.gone && !j.completing && (!own || j.holder == c) })
	if len(from) == 0 {
		return
	}
	j := pick(m, from)
	named, want := message{ConcreteRoute: j.route, MessageID: j.id, Token: j.token + pick(m, []uint64{0, 0, 0, 0, 1})}, wire.Code(0)
	switch {
	case j.holder != c:
		want = wire.CodeQueueMessageNotFound
	case !j.reserved:
		want = wire.CodeQueueInflightExpired
	case named.Token != j.token:
		want = wire.CodeQueueInvalidToken
	}
	switch extend, secs := m.random.IntN(3) == 0, 1+m.random.Uint64N(3); {
	case extend:
		if m.expect(c.prolong(named, secs), want); want == 0 {
			j.expiry = m.now().Add(time.Duration(secs) * time.Second)
		}
	case want != 0:
		m.expect(c.finish(named), want)
	default:
		j.reserved, j.completing = false, true
		m.writes = append(m.writes, &write{job: j, removes: true, by: c, request: c.finish(named)})
	}
}

func (m *model) cancel(w *wish) {
	if cancelled := w.Cancel(); !m.Dark() {
		equal(m.t, cancelled, true)
		m.expect(w.Request, wire.CodeRequestCancelled)
	}
	m.wishes = filter(m.wishes, func(o *wish) bool { return o != w })
}

// leave ends a session whose writes are answered, since only their replies show the ids. A second loss would back off
// for a random time, and is left to TestJobsModel.
func (m *model) leave(c *consumer) {
	if slices.ContainsFunc(m.writes, func(x *write) bool { return x.by == c && x.answeredAt.IsZero() }) {
		return
	}
	if slices.ContainsFunc(m.jobs, func(j *job) bool { return j.reserved && j.holder == c && j.lost }) {
		return
	}
	c.End()
	for _, j := range m.jobs {
		if j.reserved && j.holder == c {
			j.lost = true
			m.takeBack(j)
		}
	}
	m.wishes = filter(m.wishes, func(w *wish) bool { return w.by != c })
	m.consumers[slices.Index(m.consumers, c)] = &consumer{session: m.session()}
}

// operate returns or drops dead letters, or purges a queue. The power does not fail meanwhile, because the result of a call does not show it.
func (m *model) operate() {
	if m.CutAfter(0); m.Dark() {
		return
	}
	route, kind, parity := pick(m, modelRoutes), pick(m, []string{"retry", "retry", "drop", "purge"}), m.random.Uint64N(3)
	chosen := func(id uint64) bool { return id%2 != parity }
	concerned := filter(m.jobs, func(j *job) bool { return j.route == route && !j.gone && (kind == "purge" || j.dead && chosen(j.id)) })
	var count uint64
	switch kind {
	case "retry":
		count = must(m.Queue().RetryChosen(m.t.Context(), routeOf(route), chosen)).Count
	case "drop":
		ids := only()
		for _, j := range m.jobs {
			ids.Listed[j.id] = chosen(j.id)
		}
		count = must(m.adminDrop(route, ids)).Count
	default:
		count = must(m.adminPurge(route)).Count
	}
	equal(m.t, count, uint64(len(concerned)))
	m.seen[kind] += len(concerned)
	if len(concerned) > 0 {
		m.confirm(len(m.writes))
	}
	for _, j := range concerned {
		j.dead, j.reserved, j.attempts, j.gone = false, false, 0, kind != "retry"
		if j.gone {
			delete(m.flushed, j)
		}
	}
}

func apply(to map[*job]bool, x *write) {
	if to[x.job] = true; x.removes {
		delete(to, x.job)
	}
}

// confirm notes the first n writes as flushed.
func (m *model) confirm(n int) {
	for _, x := range m.writes[:n] {
		apply(m.flushed, x)
	}
	m.writes = m.writes[n:]
}

// acknowledge takes the replies of writes.
func (m *model) acknowledge() {
	window, flushed := domain.Ms(m.Limits.QueueLossWindowMs), 0
	for i, x := range m.writes {
		if x.answeredAt.IsZero() && x.request.Answered() {
			equal(m.t, m.stalls(), false)
			if x.answeredAt = m.now(); x.removes {
				equal(m.t, x.request.Result(nil), 0)
				x.job.gone, x.job.completing = true, false
			} else {
				var reply wire.QueueEnqueueReply
				equal(m.t, x.request.Result(&reply), 0)
				equal(m.t, reply.MessageID > m.lastID, true)
				x.job.visible, x.job.id, m.lastID = true, reply.MessageID, reply.MessageID
			}
		}
		answered, working := !x.answeredAt.IsZero(), !m.stalls() && !m.Dark()
		equal(m.t, answered || !working, true)
		if answered && (window == 0 || working && m.now().Sub(x.answeredAt) >= window) {
			flushed = i + 1
		}
	}
	m.confirm(flushed)
}

// observe checks what a step has brought.
func (m *model) observe() {
	m.Settle()
	m.steps++
	if m.acknowledge(); m.Dark() {
		return
	}
	inLine := map[*consumer]bool{}
	for _, c := range m.consumers {
		inLine[c] = m.inLine(c)
	}
	for _, j := range m.jobs {
		if j.reserved && !j.expiry.After(m.now()) {
			m.takeBack(j)
		}
	}
	for _, w := range m.wishes {
		if w.examined == 0 && !slices.ContainsFunc(w.after, func(j *job) bool { return !j.visible }) {
			w.examined, w.deadline = m.steps, m.now().Add(w.wait)
		}
	}
	answered := filter(m.wishes, func(w *wish) bool { return w.Answered() })
	m.wishes = filter(m.wishes, func(w *wish) bool { return !w.Answered() })
	for _, w := range answered {
		inLine[w.by] = false // it may have been without credit for a moment
	}
	var granted []*job
	for _, w := range answered {
		granted = append(granted, m.take(w, inLine)...)
	}
	for _, j := range granted {
		for _, o := range m.readyFor(j.route) {
			equal(m.t, o.id > j.id, true)
		}
	}
	for _, w := range m.wishes {
		equal(m.t, w.examined == 0 || m.now().Before(w.deadline) && !(m.inLine(w.by) && len(m.readyFor(w.selector)) > 0), true)
	}
	m.compareCounts()
}

// take checks the reply of a RESERVE, and returns its messages.
func (m *model) take(w *wish, inLine map[*consumer]bool) (granted []*job) {
	equal(m.t, w.examined > 0, true)
	if len(w.after) > 0 && w.examined == m.steps && w.Result(nil) == wire.CodeQueueFull {
		return nil
	}
	messages := w.messages()
	equal(m.t, len(messages) <= w.batch && len(messages) <= m.credit(w.by), true)
	equal(m.t, len(messages) > 0 || m.now().Equal(w.deadline), true)
	for _, got := range messages {
		ready := m.readyFor(w.selector)
		at := slices.IndexFunc(ready, func(j *job) bool { return j.id == got.MessageID })
		equal(m.t, at >= 0, true)
		j := ready[at]
		equal(m.t, got.ConcreteRoute+" "+string(got.Body), j.route+" "+j.body)
		equal(m.t, got.Token == j.token || slices.ContainsFunc(granted, func(o *job) bool { return o.route == j.route && o.id > j.id }), false)
		for _, o := range m.wishes {
			overtaken := o.examined > 0 && o.examined < w.examined && inLine[o.by] && selectorOf(o.selector).Matches(routeOf(j.route))
			if overtaken {
				m.t.Fatalf("step %d: the request of step %d has overtaken that of step %d", m.steps, w.examined, o.examined)
			}
		}
		j.reserved, j.holder, j.token, j.expiry = true, w.by, got.Token, m.now().Add(w.reservation)
		granted = append(granted, j)
		if m.seen["granted"]++; w.examined < m.steps {
			m.seen["granted to a parked request"]++
		}
	}
	return granted
}

func (m *model) compareCounts() {
	m.jobs = filter(m.jobs, func(j *job) bool {
		return !j.gone || slices.ContainsFunc(m.writes, func(x *write) bool { return x.job == j })
	})
	want, total := map[string][4]uint64{}, [4]uint64{}
	for _, j := range filter(m.jobs, func(j *job) bool { return j.visible && !j.gone }) {
		counts, state := want[j.route], slices.Index([]bool{m.ready(j), j.due.After(m.now()), j.reserved || j.completing, j.dead}, true)
		counts[state]++
		total[state]++
		want[j.route] = counts
	}
	for _, q := range m.queues(every) {
		equal(m.t, [4]uint64{q.Ready, q.Delayed, q.Reserved, q.Dead}, want[q.Route])
	}
	s := m.status()
	equal(m.t, [4]uint64{s.Ready, s.Delayed, s.Reserved, s.Dead}, total)
	equal(m.t, int(s.Parked), len(filter(m.wishes, func(w *wish) bool { return w.examined > 0 })))
}

// restart checks that the store has a prefix of the writes with all that were flushed (ST-02, ST-03), and goes on from there.
func (m *model) restart(cut bool) {
	away := time.Duration(m.random.IntN(40)) * tick
	if m.CutAfter(0); cut || m.Dark() {
		m.PowerCut(away)
		m.seen["power cuts"]++
	} else {
		m.Restart(away)
		m.confirm(len(m.writes))
	}
	m.Check()
	there := m.stored()
	for !maps.Equal(m.flushed, there) {
		if len(m.writes) == 0 {
			m.t.Fatal("the store has no prefix of the changes")
		}
		m.confirm(1)
	}
	m.seen["lost in a window"] += len(filter(m.writes, func(x *write) bool { return !x.answeredAt.IsZero() }))
	m.jobs = filter(m.jobs, func(j *job) bool { return there[j] })
	for i, j := range m.jobs {
		equal(m.t, i == 0 || j.id > m.jobs[i-1].id, true)
		*j = job{route: j.route, body: j.body, id: j.id, due: j.due, attempts: j.attempts, dead: j.dead, lost: j.lost, visible: true}
		m.lastID = max(m.lastID, j.id)
	}
	m.writes, m.wishes, m.stalledAt = nil, nil, time.Time{}
	m.connect()
}

// stored returns the jobs in the store. They take their attempts from there, of which a crash may have taken the last.
func (m *model) stored() map[*job]bool {
	there := map[*job]bool{}
	equal(m.t, m.Store.Each(store.QueueMessages, func(k store.Key, value []byte) bool {
		id, _ := k.Number()
		body, _, _ := m.Store.Get(store.QueueBodies.At(1, "", id))
		at := slices.IndexFunc(m.jobs, func(j *job) bool { return j.body == string(body) && j.route == "queue://"+k.Name })
		if at < 0 || there[m.jobs[at]] || m.jobs[at].visible && m.jobs[at].id != id {
			return false
		}
		j := m.jobs[at]
		var due, size, attempts uint64
		_, value = domain.CutFields[wire.QueueStoredJob](value)
		store.ReadNumbers(value, &due, &size, &attempts)
		there[j], j.id, j.attempts = true, id, int64(attempts)
		j.dead = m.Limits.QueueAttemptsMax > 0 && j.attempts >= m.Limits.QueueAttemptsMax
		return true
	}), nil)
	return there
}
