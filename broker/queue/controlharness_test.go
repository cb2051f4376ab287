package queue_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

type settings = wire.QueueConfigureRequest

const hourMs = uint64(time.Hour / time.Millisecond)

// grouped returns entries whose group is the first letter of their body.
func grouped(bodies ...string) []entry {
	entries := plain(bodies...)
	for i := range entries {
		entries[i].Group, entries[i].HasGroup = bodies[i][:1], true
	}
	return entries
}

func ranked(body string, priority int32) entry {
	return entry{Body: []byte(body), Priority: priority, HasPriority: true}
}

func unique(body, key string) entry { return entry{Body: []byte(body), Unique: key, HasUnique: true} }

func replacing(body, key string) entry {
	e := unique(body, key)
	e.Replace, e.HasReplace = true, true
	return e
}

func delayedBy(ms uint64, e entry) entry {
	e.Delay, e.HasDelay, e.DelayFraction, e.HasDelayFraction = ms/1000, ms >= 1000, uint32(ms%1000), ms%1000 > 0
	return e
}

func keptFor(ms uint64, e entry) entry {
	e.KeepFinished, e.HasKeepFinished = ms, true
	return e
}

func withResult(d delivery, result string) settlement {
	x := outcome(d, complete, "")
	x.Result, x.HasResult = []byte(result), true
	return x
}

// controlling returns a session that has asked for job control.
func (w world) controlling() session {
	s := w.session()
	s.Wanted = wire.CapJobControl
	return s
}

func (s session) tryConfigure(c settings) wire.Code {
	if c.Route == "" {
		c.Route = jobs
	}
	return s.Call(wire.TypeQueueConfigure, &c, nil)
}

func (s session) configure(c settings) {
	s.w.t.Helper()
	equal(s.w.t, s.tryConfigure(c), 0)
}

func (s session) pause(paused bool) { s.configure(settings{Paused: paused, HasPaused: true}) }

func (w world) info() (reply wire.QueueInfoReply) {
	w.t.Helper()
	equal(w.t, w.session().Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}, &reply), 0)
	return reply
}

func (w world) get(id uint64) wire.QueueJobRecord {
	w.t.Helper()
	var reply wire.QueueGetReply
	equal(w.t, w.session().Call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: id}, &reply), 0)
	return reply.Record
}

// statesFrom checks the states of jobs with consecutive ids.
func (w world) statesFrom(id uint64, want string) {
	w.t.Helper()
	var got []string
	for i := range strings.Fields(want) {
		got = append(got, w.get(id+uint64(i)).State.String())
	}
	equal(w.t, strings.Join(got, " "), want)
	equal(w.t, w.Queue().Verify(), nil)
}

func (s session) beginWait(id, ms uint64) *request {
	return s.request(wire.TypeQueueWait, &wire.QueueWaitRequest{Route: jobs, MessageID: id, Wait: ms})
}

// awaited checks the state, last error and result in the reply of a WAIT.
func (w world) awaited(r *request, want string) {
	w.t.Helper()
	var reply wire.QueueWaitReply
	equal(w.t, r.Result(&reply), 0)
	equal(w.t, strings.Join(strings.Fields(fmt.Sprintf("%v %s %s", reply.Record.State, reply.Record.LastError, reply.Record.Result)), " "), want)
}

func (s session) beginForce(id uint64) *request {
	return s.request(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id, Force: true, HasForce: true})
}

// finishAll takes what is ready, checks its bodies and completes it.
func (s session) finishAll(batch uint32, want string) {
	s.w.t.Helper()
	for _, d := range s.take(batch, want) {
		s.settle(outcome(d, complete, ""))
	}
}

func sendPart(e entry) wire.CommitPart {
	return wire.CommitPart{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{
		Route: jobs, Body: e.Body, Group: e.Group, HasGroup: e.HasGroup, Unique: e.Unique, HasUnique: e.HasUnique,
		Replace: e.Replace, HasReplace: e.HasReplace,
	}}
}

func completePart(d delivery, withToken bool) wire.CommitPart {
	return wire.CommitPart{Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{
		Route: jobs, MessageID: d.MessageID, SentAt: d.SentAt, Token: d.Token, HasToken: withToken,
	}}
}

func (s session) commit(parts ...wire.CommitPart) wire.CommitVerdict {
	s.w.t.Helper()
	var reply wire.CommitApplyReply
	equal(s.w.t, s.Call(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts}, &reply), 0)
	return reply.Verdict
}
