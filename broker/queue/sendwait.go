package queue

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// This file lets a job wait for room when its handler has failed because a send without a parent got none. Such
// a send does not name its job. So the broker remembers what it has rejected in a worker's session, and looks for those
// messages in the reason of a retry.

// rejectedSendsMax limits the different rejections that are remembered of one session.
const rejectedSendsMax = 256

// sendWaits has the sessions whose handlers' sends have lacked room, by number.
type sendWaits map[uint64]*sendingSession

// sendingSession is what is known of one such session.
type sendingSession struct {
	// rejected has the latest rejection with each message, the oldest first.
	rejected []rejectedSend
	// count is how many rejections there have been. A job notes it at its delivery, because earlier ones are not its own.
	count uint64
	// mayRepeat is set when the session gets a job that has waited, and cleared when it is found to hold none.
	mayRepeat bool
}

// rejectedSend is a rejection with its position among those of its session, from 1.
type rejectedSend struct {
	backlog.Shortage
	number uint64
}

func (x sendWaits) of(session uint64) *sendingSession {
	if x[session] == nil {
		x[session] = &sendingSession{}
	}
	return x[session]
}

// note remembers a rejection.
func (x sendWaits) note(session uint64, s backlog.Shortage) {
	w := x.of(session)
	w.rejected = slices.DeleteFunc(w.rejected, func(r rejectedSend) bool { return r.Cause == s.Cause })
	if len(w.rejected) == rejectedSendsMax {
		w.rejected = slices.Delete(w.rejected, 0, 1)
	}
	w.count++
	w.rejected = append(w.rejected, rejectedSend{s, w.count})
}

// noteDelivery follows the reservation of a job.
func (x sendWaits) noteDelivery(j *backlog.Job) {
	repeats := j.RetriesSend()
	if !repeats && x[j.Holder()] == nil {
		return
	}
	w := x.of(j.Holder())
	w.mayRepeat = w.mayRepeat || repeats
	j.Note(func(run *backlog.Run) { run.RepeatsSend, run.EarlierRejections = repeats, w.count })
}

// quotedIn returns the rejection during a job's reservation that a reason quotes, or nil. Of several it returns the
// longest, because one message may begin with another.
func (x sendWaits) quotedIn(j *backlog.Job, reason string) (quoted *backlog.Shortage) {
	w, earlier := x[j.Holder()], j.Run().EarlierRejections
	if w == nil {
		return nil
	}
	for _, r := range w.rejected {
		if r.number > earlier && strings.Contains(reason, r.Cause) && (quoted == nil || len(r.Cause) > len(quoted.Cause)) {
			quoted = new(r.Shortage)
		}
	}
	return quoted
}

// repeatsSend reports whether a session holds a job that has waited for the room of a send.
func (f *family) repeatsSend(session uint64) bool {
	w := f.sendWaits[session]
	if w == nil || !w.mayRepeat {
		return false
	}
	for _, j := range f.Matcher.Workers()[session].Held.Jobs().Scan {
		if j.Run().RepeatsSend {
			return true
		}
	}
	w.mayRepeat = false
	return false
}

// reviewRejection takes the rejection of a send at a limit. It returns nil if the send gets the spare instead, because
// the session repeats it. Otherwise it remembers the rejection, unless no room would ever be enough.
func (f *family) reviewRejection(session uint64, r pattern.Route, g growth, limit string, rejection *domain.Rejection) *domain.Rejection {
	if !f.runsJobs(session) {
		return rejection
	}
	amount := admission.Amount{Jobs: max(g.depth, 0), Index: max(g.index, 0), Rows: max(g.bytes, 0)}
	n := backlog.Need{Amount: amount, Path: strings.Clone(r.Path()), Stores: true}
	switch {
	case slices.ContainsFunc(f.sendGauges(&n), func(l gauge) bool { return n.In(l.unit) > l.Size }):
		return rejection
	case f.repeatsSend(session) && f.admitsRepetition(&n, 0):
		return nil
	case limit == depthLimit || limit == bytesLimit: // the session's other handlers may send to other full queues
		rejection.Text += fmt.Sprintf(" (sending to %s)", r.Text())
	}
	f.sendWaits.note(session, backlog.Shortage{Need: n, Send: true, Limit: limit, Cause: rejection.Text})
	return rejection
}

// noteFullStorage takes the reason why the store accepts no send or commit of a session, which may be another than room.
func (f *family) noteFullStorage(session uint64, refusal string) {
	if !store.IsFull(refusal) || !f.runsJobs(session) {
		return
	}
	limit := diskLimit
	switch refusal {
	case f.Store.TextQuota():
		limit = quotaLimit
	case store.TextShare:
		limit = shareLimit
	}
	f.sendWaits.note(session, backlog.Shortage{Send: true, Limit: limit, Cause: refusal})
}

// sendGauges returns the limits at which a repeated send gets the spare. The disk keeps its spares for flows.
func (f *family) sendGauges(n *backlog.Need) []gauge {
	return slices.DeleteFunc(f.gauges(make([]gauge, 0, mostGauges), n, 0), func(l gauge) bool {
		return n.In(l.unit) == 0 || l.name == diskLimit || l.name == shareLimit || l.name == filesLimit
	})
}

// admitsRepetition reports whether a repeated send has room after ahead sends like it.
func (f *family) admitsRepetition(n *backlog.Need, ahead int64) bool {
	for _, l := range f.sendGauges(n) {
		if l.name != depthLimit && l.name != bytesLimit {
			l.Loaded = f.lowWater(l.name).Lower(l.Size, l.Backlog())
		}
		if !admission.Admit(admission.Repeated, n.In(l.unit)*(ahead+1), admission.Flow{}, l.Limit) {
			return false
		}
	}
	return true
}

// hasRoomForSend is hasRoomFor for a job whose handler's send was rejected.
func (f *family) hasRoomForSend(s *backlog.Shortage, ahead int64) bool {
	if f.Clock.Now() < s.NotBefore {
		return false
	}
	if s.Path != "" {
		return f.admitsRepetition(&s.Need, ahead)
	}
	inQuota, refusal := f.Store.BeyondQuota()
	f.roomTimer.needsDisk = f.roomTimer.needsDisk || refusal != ""
	return refusal == "" && (inQuota > 0 || s.Limit != quotaLimit)
}
