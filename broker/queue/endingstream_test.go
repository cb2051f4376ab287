package queue_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	endingLog = "stream://r/a/endings"
	otherLog  = "stream://r/a/other"
)

func endingsTo(stream string) settings { return settings{Endings: stream, HasEndings: true} }

// streaming returns a session of a world whose queue jobs has its endings in endingLog.
func (w world) streaming() session {
	s := w.controlling()
	s.configure(endingsTo(endingLog))
	return s
}

// streamedEnding is a record of a stream of endings.
type streamedEnding struct {
	ID                                 uint64 `json:"id,string"`
	State, Group, Cause, Error, Result string
	ResultBase64                       []byte `json:"result_base64"`
	ResultDropped                      bool   `json:"result_dropped"`
	text                               string
}

func (s session) readEndings(stream string) (endings []streamedEnding) {
	s.w.t.Helper()
	for page := (wire.StreamFetchReply{End: 1}); page.Next < page.End; {
		equal(s.w.t, s.Call(wire.TypeStreamFetch, &wire.StreamFetchRequest{Selector: stream, Position: page.Next, Limit: 1000}, &page), 0)
		for _, r := range page.Records {
			e := streamedEnding{text: string(r.Body)}
			equal(s.w.t, json.Unmarshal(r.Body, &e), nil)
			endings = append(endings, e)
		}
	}
	return endings
}

// streamHas checks the id, state, cause and result of every ending in a stream.
func (w world) streamHas(stream string, want ...string) {
	w.t.Helper()
	var got []string
	for _, e := range w.session().readEndings(stream) {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d %s %s%s", e.ID, e.State, e.Cause, e.Result)))
	}
	equal(w.t, strings.Join(got, "; "), strings.Join(want, "; "))
}

func (w world) endingInfo() (reply wire.QueueInfoReply) {
	w.t.Helper()
	s := w.session()
	s.Wanted = wire.CapJobSteering
	equal(w.t, s.Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}, &reply), 0)
	return reply
}

// occupyStream returns a session with an open append session on endingLog.
func (w world) occupyStream() session {
	s := w.session()
	s.request(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: endingLog})
	return s
}

func (s session) runOne() {
	s.w.t.Helper()
	s.send(plain("a")...)
	s.finishAll(1, "a")
}

func TestEveryEndOfAJobIsInTheStream(t *testing.T) {
	once := entry{Body: []byte("a"), MaxAttempts: 1, HasMaxAttempts: true}
	kill := func(s session) delivery {
		d := s.take(1, "a")[0]
		s.settle(outcome(d, reject, "bad"))
		return d
	}
	purge := func(s session) { s.request(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}) }
	keyed := unique("a", "k")
	for name, c := range map[string]struct {
		job  entry
		end  func(session)
		want string
	}{
		"settle, repeated": {once, func(s session) {
			x := withResult(s.take(1, "a")[0], "ok")
			s.stale(x, x)
			s.stale(x)
		}, "1 completed ok"},
		"complete":      {once, func(s session) { s.complete(s.reserve(jobs, 1, 0).gets("a")[0]) }, "1 completed"},
		"commit":        {once, func(s session) { s.commit(completePart(s.take(1, "a")[0], true)) }, "1 completed"},
		"retry":         {keyed, func(s session) { s.settle(outcome(s.take(1, "a")[0], again, "")) }, ""},
		"last attempt":  {once, func(s session) { s.settle(outcome(s.take(1, "a")[0], again, "")) }, "1 dead attempts"},
		"lost worker":   {once, func(s session) { s.take(1, "a"); s.end() }, "1 dead attempts"},
		"expiry":        {expiring("a", 1), func(s session) { s.w.Advance(2 * time.Second) }, "1 dead expired"},
		"cancel":        {once, func(s session) { s.beginForce(1) }, "1 cancelled"},
		"replace":       {keyed, func(s session) { s.send(replacing("b", "k")) }, "1 cancelled"},
		"duplicate":     {keyed, func(s session) { s.send(keyed) }, ""},
		"purge":         {once, purge, "1 cancelled"},
		"dropped death": {once, func(s session) { kill(s); purge(s) }, "1 dead rejected"},
		"late success":  {once, func(s session) { s.settle(outcome(kill(s), complete, "")) }, "1 dead rejected; 1 completed"},
		"requeued": {once, func(s session) {
			kill(s)
			must(s.w.adminRetry(jobs, all))
			s.finishAll(1, "a")
		}, "1 dead rejected; 1 completed"},
		"superseded": {keyed, func(s session) {
			d := s.take(1, "a")[0]
			s.send(replacing("b", "k"))
			s.settle(outcome(d, again, ""))
		}, "1 cancelled"},
		"stub": {keyed, func(s session) {
			d := s.take(1, "a")[0]
			s.beginForce(1)
			s.stale(outcome(d, complete, ""))
		}, "1 cancelled"},
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s := w.streaming()
			s.send(c.job)
			c.end(s)
			w.streamHas(endingLog, c.want)
			w.Check()
		})
	}
}

func TestEndingIsJSONWithAnyResult(t *testing.T) {
	w := inMemory(t, nil)
	s := w.streaming()
	job := unique("a", "k")
	job.Group, job.HasGroup = "größe", true
	s.send(job)
	s.settle(outcome(s.take(1, "a")[0], reject, `<"bad">`))
	equal(t, s.readEndings(endingLog)[0].text, `{"queue":"queue://r/a/jobs","id":"1","state":"dead","attempts":1,`+
		`"finished_at":"2030-01-01T00:00:00.000Z","group":"größe","unique":"k","cause":"rejected","error":"<\"bad\">"}`)

	job.Group = strings.Repeat("\x01", bounds.QueueGroupBytesMax)
	for i, result := range []string{"\xff", strings.Repeat("\x00", bounds.QueueResultBytesMax)} {
		s.send(job)
		s.settle(withResult(s.take(1, "a")[0], result))
		e := s.readEndings(endingLog)[i+1]
		equal(t, [3]string{e.Group, e.Result, string(e.ResultBase64)}, [3]string{job.Group, "", result})
	}
}

func TestEndingsNeedAValidStream(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	for _, bad := range []string{"endings", mail, "stream://r/a/*", "stream://r/a"} {
		equal(t, s.tryConfigure(endingsTo(bad)), wire.CodeQueueBadRequest)
	}
	equal(t, s.tryConfigure(settings{GroupRatePeriod: 1, HasGroupRatePeriod: true}), wire.CodeQueueBadRequest)
	equal(t, len(w.queues(every)), 0)
}

func TestEndingsStayInTheirFamilyAndOutlastADeletion(t *testing.T) {
	w := inMemory(t, nil)
	s, other := w.streaming(), w.controlling()
	other.FamilyNumber = 2
	other.runOne()
	other.configure(endingsTo(endingLog))
	other.runOne()
	s.runOne()
	w.streamHas(endingLog, "3 completed")
	equal(t, len(other.readEndings(endingLog)), 1)
	equal(t, s.Call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: endingLog}, nil), 0)
	w.Advance(time.Minute)
	s.runOne()
	w.streamHas(endingLog, "4 completed")
	w.Check()
}

func TestEndingsWaitForAnAppendSession(t *testing.T) {
	w := inMemory(t, nil)
	s, writer := w.streaming(), w.occupyStream()
	s.runOne()
	s.runOne()
	w.Advance(time.Second)
	equal(t, w.endingInfo().PendingEndings, 2)
	equal(t, w.info().HasPendingEndings, false) // an older client could not decode it
	writer.end()
	w.Advance(time.Second)
	w.streamHas(endingLog, "1 completed", "2 completed")
	equal(t, w.endingInfo().PendingEndings, 0)
	equal(t, w.Metric("fitz_queue_endings_appended_total"), 2)
}

func TestPendingEndingsKeepTheirErrors(t *testing.T) {
	w := newWorld(t, nil)
	s := w.streaming()
	w.occupyStream()
	id := s.send(plain("a")...)
	s.settle(outcome(s.take(1, "a")[0], again, "first"))
	equal(t, s.makeDead(id, ""), 0)
	for _, reason := range []string{"", "last"} {
		must(w.adminRetry(jobs, all))
		s.settle(outcome(s.take(1, "a")[0], reject, reason))
	}
	w.PowerCut(0)
	w.Advance(time.Second)
	var got []string
	for _, e := range w.session().readEndings(endingLog) {
		got = append(got, e.Error)
	}
	equal(t, strings.Join(got, ","), "first,,last")
}

func TestPendingEndingsKeepTheirStream(t *testing.T) {
	w := newWorld(t, nil)
	s := w.streaming()
	w.occupyStream()
	for _, next := range []string{otherLog, "", ""} {
		s.runOne()
		s.configure(endingsTo(next))
	}
	var damage store.Batch
	damage.Set(store.QueueEndings.At(1, "r/a/jobs", 7), []byte{1})
	damage.Set(store.QueueEndingGaps.Key(1, "r/a/jobs", nil), []byte{1})
	equal(t, len(w.Repair(damage)), 2)
	w.Check()
	w.streamHas(endingLog, "1 completed")
	w.streamHas(otherLog, "2 completed")
}

func TestPurgeOfManyJobsLeavesNoGap(t *testing.T) {
	const batches = 20 // which are more pages than a relay has in flight
	w := inMemory(t, nil)
	s, writer := w.streaming(), w.occupyStream()
	for range batches {
		s.send(make([]entry, 1000)...)
	}
	equal(t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil), 0)
	writer.end()
	w.Advance(time.Second)
	endings := s.readEndings(endingLog)
	equal(t, len(endings), batches*1000)
	for i, e := range endings {
		equal(t, e.ID, uint64(len(endings)-i))
	}
}

func TestEndingsWaitForAFullDiskThroughARestart(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueEndingWaitMs = 500 })
	s := w.streaming()
	s.send(plain("a", "b")...)
	w.Fill(true)
	w.Advance(time.Second)
	s.finishAll(2, "a b")
	w.Advance(time.Minute)
	equal(t, w.endingInfo().PendingEndings, 2)
	w.PowerCut(0)
	w.Advance(2 * time.Second) // the new lifetime has room
	w.streamHas(endingLog, "1 completed", "2 completed")
	equal(t, w.endingInfo().HasEndingGaps, false)
	w.Check()
}

func TestJobsEndWhateverBecomesOfTheirStream(t *testing.T) {
	occupy := func(w world) { w.occupyStream() }
	for cause, c := range map[string]struct {
		limits func(*bounds.Limits)
		spoil  func(world)
		left   []string
	}{
		"streams_per_family_max": {func(l *bounds.Limits) { l.StreamsPerFamilyMax = 1 }, func(w world) {
			w.session().request(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: otherLog})
		}, nil},
		"append session":            {func(l *bounds.Limits) { l.QueueEndingWaitMs = 500 }, occupy, nil},
		"queue_pending_endings_max": {func(l *bounds.Limits) { l.QueuePendingEndingsMax = 1 }, occupy, []string{"2 completed"}},
		"a pending ending":          {nil, func(w world) { w.Corrupt(store.QueueEndings.At(1, "r/a/jobs", 0)) }, []string{"2 completed"}},
	} {
		t.Run(cause, func(t *testing.T) {
			var log strings.Builder
			w := world{storetest.New(t, storetest.Options{Limits: c.limits, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
			s, gaps := w.streaming(), uint64(2-len(c.left))
			s.send(plain("a", "b")...)
			c.spoil(w)
			w.Advance(time.Second)
			s.finishAll(2, "a b")
			w.Advance(time.Second)
			equal(t, w.Metric("fitz_queue_ending_gaps_total"), float64(gaps))
			equal(t, strings.Count(log.String(), "endings of jobs are missing"), 1)

			w.PowerCut(0)
			w.Check()
			w.holds()
			w.streamHas(endingLog, c.left...)
			if info := w.endingInfo(); info.EndingGaps != gaps || !strings.Contains(info.EndingGapCause, cause) {
				t.Fatalf("%d gaps because of %q", info.EndingGaps, info.EndingGapCause)
			}
			w.controlling().configure(endingsTo(""))
			w.Restart(0)
			w.streaming()
			equal(t, w.endingInfo().HasEndingGaps, false)
		})
	}
}

func TestEndingsGiveCallbacksButNoLoop(t *testing.T) {
	// runs completes jobs until there are none, and returns their queues.
	runs := func(s session) string {
		var queues []string
		for range 5 {
			for _, m := range s.reserve(every, 10, 0).messages() {
				queues = append(queues, routeOf(m.ConcreteRoute).Segment(2))
				equal(t, s.complete(m), 0)
			}
		}
		slices.Sort(queues)
		return strings.Join(queues, " ")
	}
	consume := func(s session, selector, queue string) {
		equal(t, s.Call(wire.TypeStreamCreateConsumer, &wire.StreamCreateConsumerRequest{Queue: queue, Selector: selector}, nil), 0)
	}
	s := inMemory(t, nil).streaming()
	consume(s, endingLog, mail)
	consume(s, "stream://r/a/*", jobs)
	s.enqueue(jobs, "a")
	equal(t, runs(s), "jobs mail")

	lookalike := []wire.StreamNewRecord{{Body: []byte(`{"queue":"queue://r/a/jobs"}`)}}
	equal(t, s.Call(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{Route: endingLog, Records: lookalike, Sync: true}, nil), 0)
	equal(t, runs(s), "jobs mail mail")

	s.configure(settings{Route: mail, Endings: otherLog, HasEndings: true}) // each queue now feeds the other
	s.enqueue(jobs, "a")
	equal(t, runs(s), "jobs")
}
