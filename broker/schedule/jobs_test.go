package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cron"
)

const (
	jobQueue = "queue://r/a/jobs"

	once = wire.ScheduleMissedPolicyOnce
	all  = wire.ScheduleMissedPolicyAll
	skip = wire.ScheduleMissedPolicySkip
)

type options = wire.ScheduleDefineRequest

// queued returns a definition with a queue whose payload is its name.
func queued(cron, name string, missed wire.ScheduleMissedPolicy) *options {
	return &options{
		Route: area + name, Cron: cron, Payload: []byte(name), Queue: jobQueue, HasQueue: true, Missed: missed, HasMissed: true,
	}
}

func (s session) define(definitions ...*options) {
	s.w.t.Helper()
	for _, o := range definitions {
		equal(s.w.t, s.Call(wire.TypeScheduleDefine, o, nil), 0)
	}
}

// jobs returns the messages of the queue without reserving them.
func (w world) jobs() (jobs []wire.QueueMessageInfo) {
	w.t.Helper()
	w.Settle()
	s, request := w.session(), &wire.QueuePeekRequest{Route: jobQueue}
	for {
		var page wire.QueuePeekReply
		equal(w.t, s.Call(wire.TypeQueuePeek, request, &page), 0)
		jobs = append(jobs, page.Messages...)
		if !page.HasNext {
			return jobs
		}
		request.After, request.HasAfter = page.Next, true
	}
}

func header(job wire.QueueMessageInfo, name string) string {
	for _, h := range job.Headers {
		if h.Key == name {
			return h.Value
		}
	}
	return ""
}

// takes removes all jobs, and checks their bodies and due times, written as a@00:01.
func (w world) takes(want string) {
	w.t.Helper()
	var got []string
	for _, job := range w.jobs() {
		due, _ := time.Parse(time.RFC3339, header(job, "fitz-due"))
		got = append(got, string(job.Body)+due.Format("@15:04"))
		equal(w.t, w.session().Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobQueue, MessageID: job.ID}, nil), 0)
	}
	equal(w.t, strings.Join(got, " "), want)
}

func (w world) described() (infos []wire.ScheduleInfo) {
	w.t.Helper()
	w.Settle()
	s, request := w.session(), &wire.ScheduleDescribeRequest{}
	for {
		var page wire.ScheduleDescribeReply
		equal(w.t, s.Call(wire.TypeScheduleDescribe, request, &page), 0)
		infos = append(infos, page.Schedules...)
		if !page.HasNext {
			return infos
		}
		request.After, request.HasAfter = page.Next, true
	}
}

// hasMisses checks the misses of all definitions, in the order of their routes.
func (w world) hasMisses(want ...uint64) {
	w.t.Helper()
	var got []uint64
	for _, info := range w.described() {
		got = append(got, info.Misses)
	}
	equal(w.t, fmt.Sprint(got), fmt.Sprint(want))
}

// H-16: a broker that is down from 02:59:58 to 03:00:01 makes the job of 03:00, and a later crash does not repeat it.
func TestOccurrenceBecomesAJob(t *testing.T) {
	w := newWorld(t, nil)
	w.session().define(queued("0 3 * * *", "a", once))
	w.Restart(3*time.Hour - 2*time.Second)
	w.takes("")
	w.PowerCut(3 * time.Second)
	s := w.subscriber(every)
	jobs := w.jobs()
	equal(t, len(jobs), 1)
	equal(t, fmt.Sprint(jobs[0].Headers), "[{fitz-due 2030-01-01T03:00:00Z} {fitz-schedule "+area+"a}]")
	equal(t, w.Metric("fitz_schedule_occurrences_total"), 1)
	s.hears("")
	w.takes("a@03:00")
	w.PowerCut(-2 * time.Second)
	w.Advance(time.Minute)
	w.takes("")
	w.hasMisses(0)
}

// H-17
func TestPoliciesAfterDowntime(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.ScheduleCatchUpMax = 3 })
	const even = "*/2 * * * *"
	w.session().define(queued(even, "all", all), queued(even, "once", once), queued(even, "skip", skip))
	w.Restart(5 * time.Minute)
	w.takes("all@00:02 all@00:04 once@00:04")
	w.hasMisses(0, 1, 2)
	equal(t, w.Metric("fitz_schedule_missed_total"), 3)
	w.logs(`"schedule occurrences missed" family=1 count=3 reason=no_job`)

	w.PowerCut(365*24*time.Hour + 119*time.Second)
	w.takes("all@00:02 all@00:04 all@00:06 once@00:06 skip@00:06")
	const due = 365*24*30 + 1
	w.Restart(0)
	w.hasMisses(due-3, 1+due-1, 2+due-1)
	w.takes("")
}

// H-17: the jobs of one definition may need several batches.
func TestLongCatchUpIsInOrder(t *testing.T) {
	const n = 40
	w := newWorld(t, nil)
	large := queued(eachMinute, "a", all)
	large.Payload = make([]byte, 60_000)
	w.session().define(large, queued("1 0 * * *", "b", once))
	w.Restart(n * time.Minute)
	jobs := w.jobs()
	equal(t, len(jobs), n+1)
	for i, job := range jobs[:n] {
		equal(t, header(job, "fitz-due"), fmt.Sprintf("2030-01-01T00:%02d:00Z", i+1))
	}
	w.hasMisses(0, 0)
}

// H-17
func TestFullQueueIsDowntime(t *testing.T) {
	for policy, c := range map[wire.ScheduleMissedPolicy]struct {
		jobs   []string
		misses uint64
	}{
		once: {[]string{"a@00:01", "a@00:03"}, 1}, all: {[]string{"a@00:01", "a@00:02", "a@00:03"}, 0}, skip: {[]string{"a@00:01"}, 2},
	} {
		w := inMemory(t, func(l *bounds.Limits) { l.QueueDepthMax = 1 })
		other := queued("2 * * * *", "b", skip)
		other.Queue += "2"
		w.session().define(queued("1-3 * * * *", "a", policy), other)
		w.Advance(4*time.Minute + 30*time.Second)
		w.hasMisses(c.misses, 0)
		w.logs(`"schedules wait for a full queue" family=1 queues=1 reason="queue_depth_max is reached"`)
		equal(t, strings.Count(w.log.String(), "full queue") <= 3, true)
		for _, job := range append(c.jobs, "") {
			w.takes(job)
			w.Advance(time.Second)
		}
		w.hasMisses(c.misses, 0)
	}
}

// H-17, ST-06
func TestFullDiskIsDowntime(t *testing.T) {
	w := inMemory(t, nil)
	w.session().define(queued(eachMinute, "a", once))
	w.Fill(true)
	w.Advance(2*time.Minute + time.Second)
	w.takes("")
	w.Fill(false)
	w.Advance(time.Second)
	w.takes("a@00:02")
	w.hasMisses(1)
}

// H-15
func TestMistakesOfDefine(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	for name, c := range map[string]struct {
		change func(*options)
		want   wire.Code
	}{
		"selector as queue":    {func(o *options) { o.Queue = "queue://r/a/*" }, wire.CodeScheduleInvalidTarget},
		"another domain":       {func(o *options) { o.Queue = "kv://r/a/b" }, wire.CodeScheduleInvalidTarget},
		"policy without queue": {func(o *options) { o.HasQueue = false }, wire.CodeScheduleInvalidTarget},
		"single with queue":    {func(o *options) { o.Single, o.HasSingle = true, true }, wire.CodeScheduleInvalidTarget},
		"unknown zone":         {func(o *options) { o.TimeZone, o.HasTimeZone = "Mars", true }, wire.CodeScheduleInvalidCron},
		"too long with zone": {func(o *options) {
			o.Cron, o.TimeZone, o.HasTimeZone = fmt.Sprintf("%*s", bounds.ScheduleCronBytesMax, eachMinute), "UTC", true
		}, wire.CodeScheduleInvalidCron},
		"too large with queue": {func(o *options) {
			o.Payload = make([]byte, bounds.ScheduleEntryBytesMax-len(o.Route)-len(o.Cron))
		}, wire.CodeScheduleParseError},
	} {
		o := queued(eachMinute, "a", once)
		c.change(o)
		if got := s.Call(wire.TypeScheduleDefine, o, nil); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	s.lists("")
}

// H-06, H-22
func TestMisleadingExpressionIsAcceptedOnlyWhereItIsStored(t *testing.T) {
	for _, text := range []string{"*/90 * * * *", "CRON_TZ=Europe/Berlin @every 1d"} {
		w := inMemory(t, nil)
		s := w.session()
		equal(t, s.Call(wire.TypeScheduleDefine, queued(text, "a", once), nil), wire.CodeScheduleInvalidCron)
		equal(t, s.try(job("b"), at(text, "c")), wire.CodeScheduleInvalidCron)
		s.lists("")

		w.Schedule().Install(1, at(text, "a"))
		s.create(at(text, "a"))
		var reply wire.ScheduleDefineReply
		equal(t, s.Call(wire.TypeScheduleDefine, queued(text, "a", once), &reply), 0)
		equal(t, reply.Warning, cron.Warning(text))
	}
}

// H-01, H-15
func TestCreateDoesNotRemoveAQueue(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.define(queued(eachMinute, "a", once), queued(eachMinute, "b", once))
	equal(t, s.try(job("a")), wire.CodeScheduleInvalidTarget)
	equal(t, s.try(job("b"), job("c")), wire.CodeScheduleInvalidTarget)
	s.lists("a b")
	w.nextMinute()
	w.takes("a@00:01 b@00:01")

	s.define(&options{Route: area + "a", Cron: eachMinute, Payload: []byte("a")})
	equal(t, s.cancel("b"), 0)
	s.create(job("b"))
	w.PowerCut(0)
	s = w.subscriber(every)
	w.nextMinute()
	s.hears("a b")
	w.takes("")
}

// H-15
func TestDefiningAgainLosesAndRepeatsNothing(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueDepthMax = 1 })
	s := w.session()
	s.define(queued(eachMinute, "a", once))
	w.Advance(3 * time.Minute)
	s.define(queued("0-59 * * * *", "a", once))
	w.takes("a@00:01")
	w.Advance(time.Second)
	w.takes("a@00:03")
	s.define(queued(eachMinute, "a", all))
	w.PowerCut(0)
	w.takes("")
	w.hasMisses(1)

	w.Advance(3 * time.Minute)
	w.session().define(queued("6,7 * * * *", "a", all))
	w.hasMisses(3)
	w.logs("count=2 reason=replaced")
	w.takes("a@00:04")
	w.nextMinute()
	w.takes("a@00:07")
}

// H-15, H-16: a minute begins while changes wait for the disk.
func TestChangeThatIsNotFlushedDecidesTheJob(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.define(queued(eachMinute, "cancelled", once), queued(eachMinute, "replaced", once))
	w.Advance(time.Minute - time.Millisecond)
	w.Stall()
	replacement := queued(eachMinute, "replaced", once)
	replacement.Payload = []byte("changed")
	s.Send(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: area + "cancelled"})
	s.Send(wire.TypeScheduleDefine, replacement)
	s.Send(wire.TypeScheduleDefine, queued(eachMinute, "new", once))
	w.Advance(time.Millisecond)
	w.Resume()
	w.takes("changed@00:01 new@00:01")
	w.PowerCut(0)
	w.takes("")
	w.hasMisses(0, 0)
}

// H-14
func TestZoneAndSpellingSurviveARestart(t *testing.T) {
	w := newWorld(t, nil)
	zoned := queued("0 9 * * TUE", "b", once)
	zoned.TimeZone, zoned.HasTimeZone = "Asia/Kathmandu", true
	w.session().create(at("CRON_TZ=America/St_Johns @daily", "a"))
	w.session().define(zoned)
	w.PowerCut(3*time.Hour + 29*time.Minute)
	s := w.subscriber(every)
	entries := s.page("", 0).Entries
	equal(t, entries[0].Cron+", "+entries[1].Cron, "CRON_TZ=America/St_Johns @daily, CRON_TZ=Asia/Kathmandu 0 9 * * TUE")
	w.takes("b@03:15")
	w.nextMinute()
	s.hears("a")
	equal(t, fmt.Sprint(w.described()[1]), fmt.Sprint(wire.ScheduleInfo{
		Route: area + "b", Cron: entries[1].Cron, Payload: []byte("b"), TimeZone: "Asia/Kathmandu", Queue: jobQueue, HasQueue: true,
		HasMissed: true, NextAt: uint64(time.Date(2030, 1, 8, 3, 15, 0, 0, time.UTC).UnixMilli()),
	}))
}

// H-18: the largest definitions fit a page, and their jobs fit a message.
func TestDescribePages(t *testing.T) {
	const large, small = 6, bounds.ScheduleListPageMax + 1
	w := inMemory(t, nil)
	s := w.session()
	for i := range large {
		o := queued("CRON_TZ=America/Argentina/ComodRivadavia * * * * *", fmt.Sprint("z", i), once)
		o.Route += strings.Repeat("x", bounds.RouteBytesMax-len(o.Route))
		o.Payload = make([]byte, (bounds.ScheduleEntryBytesMax-len(o.Route)-len(o.Cron)-len(o.Queue))*(i%2))
		s.define(o)
	}
	s.createMany(small, numbered)
	infos := w.described()
	equal(t, len(infos), large+small)
	for i := 1; i < len(infos); i++ {
		equal(t, infos[i-1].Route < infos[i].Route, true)
	}
	w.nextMinute()
	equal(t, len(w.jobs()), large)
	w.Check()
}

// ST-07
func TestDamagedTargetEndsTheStart(t *testing.T) {
	row := func(policy uint64, path string) []byte {
		return append(store.AppendNumbers(nil, 1, 0, policy), path...)
	}
	for _, c := range []struct {
		name  string
		value []byte
	}{{"a", nil}, {"a", row(3, "r/a/jobs")}, {"a", row(0, "r/a")}, {"undefined", row(0, "r/a/jobs")}} {
		w := inMemory(t, nil)
		w.session().create(job("a"))
		key := store.ScheduleTargets.Key(1, "r/a/b/"+c.name, nil)
		w.Store.Submit(store.Change{Batch: store.Batch{{Key: key, Value: c.value}}})
		w.Store.Flush()
		equal(t, fmt.Sprint(w.Schedule().Load()), store.Damage(key).Error())
	}
}

// H-16: the power fails again and again while a minute of 5,000 definitions becomes jobs, and the clock is a little off
// afterwards. In the end each definition has exactly one job.
//
//fitz:tier bulky
func TestPowerCutsLoseAndDoubleNoJob(t *testing.T) {
	const n = 5000
	partial := 0
	for seed := range uint64(size(1, 50)) {
		random := rand.New(rand.NewPCG(seed, 1))
		limits := func(l *bounds.Limits) { l.StorageMemtableBytes = 1 << 20 }
		w := start(t, storetest.Options{Seed: seed, Limits: limits})
		s := w.session()
		for i := range n {
			s.Send(wire.TypeScheduleDefine, queued("1 0 * * *", fmt.Sprint(i), wire.ScheduleMissedPolicy(i%3)))
			if i%100 == 99 {
				w.Settle()
			}
		}
		w.Restart(time.Minute + 10*time.Second)
		for cuts := 0; ; cuts++ {
			w.CutAfter(1 + random.IntN(4+cuts))
			w.Settle()
			if !w.Dark() {
				break
			}
			w.PowerCut(storetest.Start.Add(time.Duration(60+random.IntN(60)) * time.Second).Sub(w.Clock.Wall()))
			if made := w.Metric("fitz_queue_messages"); made > 0 && made < n {
				partial++
			}
		}
		w.PowerCut(0)
		w.Check()
		jobs, routes := w.jobs(), map[string]bool{}
		for _, job := range jobs {
			equal(t, header(job, "fitz-schedule")+" "+header(job, "fitz-due"), area+string(job.Body)+" 2030-01-01T00:01:00Z")
			routes[string(job.Body)] = true
		}
		if len(jobs) != n || len(routes) != n {
			t.Fatalf("seed %d: %d jobs for %d of %d definitions", seed, len(jobs), len(routes), n)
		}
		w.hasMisses(make([]uint64, n)...)
		w.Close()
	}
	if partial == 0 {
		t.Error("no power cut fell within the minute's batches")
	}
}
