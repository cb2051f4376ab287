package queue

import (
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
)

// This file finds room for a job that a handler sends without a parent. A rejection would fail that handler, and
// so keep the backlog from draining. A send does not name its handler, so any from a session that runs a job counts.

// runsJobs reports whether a session holds a reservation.
func (f *family) runsJobs(session uint64) bool {
	w := f.Matcher.Workers()[session]
	return w != nil && w.Held.Jobs().Len() > 0
}

// checkStorage returns why the store takes no send, unless that is nothing but the family's quota. It may ask the disk,
// so it precedes the lock.
func checkStorage(t store.Tenant) (refusal string, overQuota bool) {
	if refusal = t.Refusal(store.Adding); refusal == "" || t.Quota() == 0 {
		return refusal, false
	}
	_, refusal = t.BeyondQuota()
	return refusal, refusal == ""
}

// admitsFollowUp reports whether a session's send is admitted although a limit of the index, or the quota, is reached.
func (f *family) admitsFollowUp(session uint64, path string, g growth, reached string) bool {
	if !f.runsJobs(session) {
		return false
	}
	n := backlog.Need{Amount: admission.Amount{Index: g.index, Rows: g.bytes}, Stores: reached == quotaLimit}
	own := admission.Amount{Index: f.IndexBytesOf(path)}
	if q := f.Jobs.Queue(path); q != nil {
		own.Rows = f.BytesOf(q)
	}
	for _, l := range f.gauges(make([]gauge, 0, mostGauges), &n, 0) {
		need := n.In(l.unit)
		if l.name == diskLimit || l.name == shareLimit || l.name != reached && admission.Admit(admission.Send, need, admission.Flow{}, l.Limit) {
			continue
		}
		l.Loaded = f.lowWater(l.name).Lower(l.Size, l.Backlog())
		if !admission.Admit(admission.FollowUp, need, admission.Flow{Own: own.In(l.unit)}, l.Limit) {
			return false
		}
	}
	return true
}

func (f *family) lowWater(limit string) *state.LowWater {
	switch limit {
	case state.TotalIndexLimit:
		return &f.Budget.LowWater
	case state.FamilyIndexLimit:
		return &f.indexLowWater
	}
	return &f.quotaLowWater
}
