package schedule_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// hasJobs checks the bodies and due times of all jobs, written as a@1m5s since the start.
func (w world) hasJobs(want string) {
	w.t.Helper()
	var got []string
	for _, job := range w.jobs() {
		due, _ := time.Parse(time.RFC3339, header(job, "fitz-due"))
		got = append(got, string(job.Body)+"@"+due.Sub(storetest.Start).String())
	}
	equal(w.t, strings.Join(got, " "), want)
}

// H-22
func TestIntervalsLoseAndRepeatNoJob(t *testing.T) {
	w, random := newWorld(t, nil), rand.New(rand.NewPCG(1, 2))
	w.session().define(queued("@every 3s", "a", all))
	for range size(30, 300) {
		switch d := time.Duration(random.IntN(8000)) * time.Millisecond; random.IntN(5) {
		case 0:
			w.PowerCut(d)
		case 1:
			w.session().define(queued("TZ=UTC @every 3000ms", "a", all))
		case 2:
			w.step(-d / 2)
		default:
			w.Advance(d)
		}
	}
	w.Advance(time.Minute)
	var want []string
	for due := 3 * time.Second; due <= w.Clock.Wall().Sub(storetest.Start); due += 3 * time.Second {
		want = append(want, "a@"+due.String())
	}
	equal(t, len(w.Repair(nil)), 0)
	w.hasJobs(strings.Join(want, " "))
	w.hasMisses(0)
}

// H-17, H-22
func TestPoliciesOfIntervalsAfterDowntime(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.ScheduleCatchUpMax = 2 })
	w.session().define(queued("@every 1s", "all", all), queued("@every 100s", "old", skip),
		queued("@every 100s", "once", once), queued("@every 90s", "recent", skip))
	w.PowerCut(275 * time.Second)
	w.hasJobs("all@4m34s all@4m35s once@3m20s recent@4m30s")
	w.hasMisses(273, 2, 1, 2)
}

// H-15, H-22
func TestDefinitionChangesBetweenSecondsAndMinutes(t *testing.T) {
	w := newWorld(t, nil)
	for _, cron := range []string{eachMinute, "@every 30s", "@every 1m", "@every 45s"} {
		w.session().define(queued(cron, "a", all))
		w.Advance(35 * time.Second)
		w.PowerCut(35 * time.Second)
		w.Settle()
	}
	equal(t, w.session().cancel("a"), 0)
	w.Advance(time.Minute)
	w.hasJobs("a@1m0s a@1m30s a@2m0s a@3m0s a@3m45s a@4m30s")
}

// H-23
func TestLiveIntervalRepeatsNothing(t *testing.T) {
	w := newWorld(t, nil)
	s := w.subscriber(every)
	w.Advance(700 * time.Millisecond)
	s.create(at("@every 10s", "a"), job("b"))
	w.Advance(9300*time.Millisecond - 1)
	s.hears("")
	w.Advance(1)
	s.hears("a")

	w.PowerCut(-3 * time.Second)
	s = w.subscriber(every)
	w.Advance(13 * time.Second)
	s.hears("a")
	for _, step := range []time.Duration{-wrong, wrong} {
		w.step(step)
		w.Advance(2 * time.Second)
	}
	s.hears("")
	w.nextMinute()
	equal(t, len(s.heard()), 5)
	w.hasMisses(0, 0)
}

// H-23
func TestLateRoundDeliversTheLatestOccurrence(t *testing.T) {
	w := inMemory(t, nil)
	s := w.subscriber(every)
	s.create(at("@every 1s", "a"), at("@every 3s", "b"))
	w.step(3 * time.Second)
	w.Advance(time.Second)
	s.hears("a b")
	w.hasMisses(3, 0)
}

// H-23
func TestMissesOfIntervalsAreLoggedOnceAMinute(t *testing.T) {
	w := inMemory(t, nil)
	w.session().create(at("@every 1s", "a"))
	w.Advance(150 * time.Second)
	w.hasMisses(150)
	equal(t, strings.Count(w.log.String(), "occurrences missed"), 3)
	w.logs("count=60 reason=no_subscriber")
}

// H-23
func TestLimitOfIntervals(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.ScheduleIntervalsPerFamilyMax = 1 })
	w.session().create(at("@every 1s", "a"), at("@every 7m", "b"))
	w.Restart(0)
	s := w.session()
	equal(t, s.try(job("c"), at("@every 61s", "d")), wire.CodeScheduleLimit)
	s.lists("a b")
	s.create(job("a"), at("@every 2s", "b"))
	equal(t, s.cancel("b"), 0)
	s.create(at("@every 61s", "d"))
}
