package queue

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/view"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests that describe a queue. Package view makes their replies.

// Info replies with the policy and the counts of a queue.
func (d *Domain) Info(s peer.Session, call peer.Call, r pattern.Route, _ wire.QueueInfoRequestView) {
	d.whenShown(s, call, r, func(f *family, call peer.Call, path string) {
		reply := view.Info(f.State(), path, s.Wants)
		var complete func()
		if s.Wants(wire.CapFlowJournal) {
			complete = view.AddDiverged(reply, f.State(), f.Jobs.Queue(path))
		}
		if complete == nil {
			s.Reply(call, domain.Encode(reply))
			return
		}
		f.Then(func() {
			complete()
			s.Reply(call, domain.Encode(reply))
		})
	})
}

// StoppedGroups replies with the groups whose jobs a dead letter holds, and then with the paused ones.
func (d *Domain) StoppedGroups(s peer.Session, call peer.Call, r pattern.Route, _ wire.QueueStoppedGroupsRequestView) {
	d.describe(s, call, r, func(f *family, path string) domain.Message { return view.StoppedGroups(f.Jobs.Queue(path)) })
}

// defaultLargestGroups is the default of the request's limit.
const defaultLargestGroups = 10

// LargestGroups replies with the groups that have the most waiting jobs.
func (d *Domain) LargestGroups(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueLargestGroupsRequestView) {
	limit := int(cmp.Or(req.Limit, defaultLargestGroups))
	d.describe(s, call, r, func(f *family, path string) domain.Message { return view.LargestGroups(f.Jobs.Queue(path), limit) })
}

// describe sends a reply about a queue.
func (d *Domain) describe(s peer.Session, call peer.Call, r pattern.Route, reply func(f *family, path string) domain.Message) {
	d.whenShown(s, call, r, func(f *family, call peer.Call, path string) { s.Reply(call, domain.Encode(reply(f, path))) })
}

// whenShown calls answer under the lock after a queue's changes in flight are durable, so that it shows none that a
// crash could undo (ST-04).
func (d *Domain) whenShown(s peer.Session, call peer.Call, r pattern.Route, answer func(f *family, call peer.Call, path string)) {
	path := r.Clone().Path()
	d.Execute(s, call, store.Reading, len(r.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		if q := f.Jobs.Queue(path); f.configuring > 0 || q != nil && (q.Changing() || q.Steered()) {
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(f, call, path) }) })
		} else {
			answer(f, call, path)
		}
	})
}

// These describe queues in trouble for the overview.
type (
	Failing  = view.Failing
	Stranded = view.Stranded
	Stalled  = view.Stalled
	Gapped   = view.Gapped
	Silent   = view.Silent
	Diverged = view.Diverged
)

// SilenceRemedy says what to do about a job that runs without progress.
const SilenceRemedy = view.SilenceRemedy

// StrandedRemedy says what an operator must do about stranded jobs with a payload.
func StrandedRemedy(p domain.Payload) string { return view.StrandedRemedy(p) }

// DescribeStall says how long jobs have waited and why, as in "waited for 5m0s: the queue is paused".
func DescribeStall(s wire.QueueStall) string { return view.DescribeStall(s) }

// StallCauseName returns the name of a cause in a Stalled, which may be one that INFO does not have.
func StallCauseName(cause wire.QueueStallCause) string { return view.CauseName(cause) }
