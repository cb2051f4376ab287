package queue

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/failures"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// failure is a failed attempt that is not stored yet.
type failure struct {
	worker                peer.Origin
	reason, causes, trace string
	noRoom                bool
}

// reportedFailure returns the failure of a retry or a rejection, and nil for any other settlement.
func reportedFailure(s peer.Session, x *wire.QueueSettlementView, noRoom bool) *failure {
	if x.Outcome != wire.QueueOutcomeRetry && x.Outcome != wire.QueueOutcomeReject {
		return nil
	}
	return &failure{peer.OriginOf(s), string(x.Reason), string(x.Causes), string(x.Trace), noRoom}
}

// lostAttempt returns the failure of a reservation that its holder has not ended, and nil for any other event.
func (f *family) lostAttempt(j *backlog.Job, kind outcome.Kind) *failure {
	cause := rows.SessionEnded
	if kind == outcome.ReservationExpired {
		cause = rows.ReservationExpired
	} else if kind != outcome.SessionEnded {
		return nil
	}
	return &failure{worker: f.workerOf(j), reason: cause.String(), noRoom: f.measuredFull()}
}

// measuredFull reports whether storage was full when it was last measured.
func (f *family) measuredFull() bool {
	inQuota, refusal := f.Store.BeyondQuota()
	return inQuota <= 0 || refusal != ""
}

// workerOf returns who holds a job, or held it until its session ended.
func (f *family) workerOf(j *backlog.Job) peer.Origin {
	if w := f.Matcher.Workers()[j.Holder()]; w != nil && !peer.IsShort(w.Session) {
		return peer.OriginOf(w.Session)
	}
	return j.LostWorker()
}

// storeFailure adds the failure of a fate to a batch, if it has one, and counts it in the fate's details.
func (f *family) storeFailure(batch *store.Batch, x *fate) {
	if x.failure != nil {
		x.Details = f.addFailure(batch, x.job, x.Details, x.failure)
	}
}

// storeStepFailure adds the failure of a running job's step to a batch. The step's own row has no causes and no trace,
// because it counts for the quota, and every later run reads it.
func (f *family) storeStepFailure(batch *store.Batch, j *backlog.Job, s peer.Session, req *wire.QueueFailStepRequestView) {
	reason := fmt.Sprintf("step %q failed: %s", req.Name, rows.FailureText(req.Failure.Owned()))
	reason = strings.ToValidUTF8(reason[:min(len(reason), bounds.QueueReasonBytesMax)], "")
	f.attempts.reportFailedStep(j, reason)
	e := &failure{peer.OriginOf(s), reason, string(req.Causes), string(req.Trace), f.measuredFull()}
	if d := f.addFailure(batch, j, j.Details, e); d != j.Details {
		j.SetDetails(batch, d)
	}
}

// addFailure adds a failure to a batch if there is room. It returns the job's details, which then count it.
func (f *family) addFailure(batch *store.Batch, j *backlog.Job, d *rows.Details, e *failure) *rows.Details {
	if j.Erased() {
		return d
	}
	path := j.Queue.Route.Path()
	row := rows.Failure{Path: path, JobID: j.ID, Number: d.Failures.Next(), QueueJobFailure: wire.QueueJobFailure{
		FailedAt: uint64(f.Clock.Wall().UnixMilli()), Attempt: max(j.Attempts+1, j.Attempts),
		Service: e.worker.Service, Address: e.worker.Address, Reason: e.reason, Causes: e.causes, Trace: e.trace,
	}}
	if !f.failures.Add(batch, &row, e.noRoom) {
		return d
	}
	counted := *d
	counted.Failures = row.Number
	return &counted
}

// Failures returns the stored failures of a job.
func (d *Domain) Failures(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueFailuresRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch j := f.Jobs.Find(r, req.MessageID); {
		case j == nil || j.Erased():
			f.keptFailures(s, call, r, req.MessageID)
		case j.MayHaveFailures():
			answer := func(call peer.Call) { f.answerFailures(s, call, j.Queue.Route.Path(), j.ID) }
			f.AfterFlush(s, call, answer) // the row of a loss is buffered
		default:
			s.Reply(call, domain.Encode(&wire.QueueFailuresReply{}))
		}
	})
}

// answerFailures runs without the lock.
func (f *family) answerFailures(s peer.Session, call peer.Call, path string, id uint64) {
	all, err := failures.Read(&f.Base, path, id)
	if err != nil {
		f.ReplyCorrupt(s, call, fmt.Sprintf("a failure of message %d", id))
		return
	}
	s.Reply(call, domain.Encode(&wire.QueueFailuresReply{Failures: all}))
}
