package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file decides whether a flow gets room for a step. A flow frees its room only by finishing, and needs more
// to get there. So work that is further along may go further beyond a limit: sends stop first, then new flows, and
// started flows last. Of those, a few always continue (finishing.go).

// stage is how far the work has come that needs room.
type stage uint8

const (
	firstStep   stage = iota // of a flow that has not started
	earlySignal              // for which no job waits yet
	nextStep
	finishedWork // a value or result whose work is done, or a signal that ends a wait
)

// The parts of a limit that started flows may hold beyond it, and from which new flows wait while it is reached.
const (
	excessShare = 4
	startShare  = 32
)

// smallQueueShare is the part of the index's limit up to which a queue takes sends in the excess.
const smallQueueShare = 64

// followUpShare is the part of the index's limit that small queues may add to a full index while jobs are running.
const followUpShare = 16

// medium is what a limit protects.
type medium uint8

const (
	inMemory medium = iota
	onDisk
	media
)

// gauge is one limit as a flow's request finds it.
type gauge struct {
	name         string
	medium       medium
	size, excess int64
	free         int64 // negative beyond the limit
	held         int64 // by started flows
	files        int64 // the large values among that
	added        int64 // by the request
	crowded      bool  // the rest is kept for other queues
}

// stopsNewFlows reports whether new flows must wait. They do not if the started ones hold little, because a backlog
// that alone fills the limit would otherwise drain only through its pilots. ahead requests like this one precede it.
func (g *gauge) stopsNewFlows(ahead int64) bool {
	full := g.crowded || g.free < max(g.added*(ahead+1), 1)
	return full && g.held+g.added*ahead > g.size/startShare
}

// overdraft returns how much started flows would hold beyond the limit. What a start has loaded beyond it is not theirs.
func (g *gauge) overdraft(ahead int64) int64 { return min(-g.free, g.held) + g.added*(ahead+1) }

// heldByFlows returns what the family's started flows hold in memory and on disk, apart from their large values.
func (f *family) heldByFlows() [media]int64 {
	children := &f.Jobs.Totals().Children
	return [media]int64{f.Flows.Bytes() + children.Index, f.Flows.Bytes() + f.Flows.StoredBytes() + children.Bytes}
}

// gauges appends the limits that a need uses. inQuota is what is left of the family's quota.
func (f *family) gauges(all []gauge, n *backlog.Need, inQuota int64) []gauge {
	held := f.heldByFlows()
	if n.Index > 0 {
		all = f.indexGauges(all, n, held[inMemory])
	}
	if !n.Stores {
		return all
	}
	limited := func(name string, m medium, size, used, held, added int64) {
		all = append(all, gauge{name: name, medium: m, size: size, excess: size / excessShare, free: size - used, held: held, added: added})
	}
	var depth, bytes int64
	var children backlog.Children
	if q := f.Jobs.Queue(n.Path); q != nil {
		depth, bytes, children = q.Depth(), f.BytesOf(q), q.Stats().Children
	}
	if n.Jobs > 0 {
		limited("queue_depth_max", inMemory, f.Limits.QueueDepthMax, depth, children.Jobs, n.Jobs)
	}
	limited("queue_bytes_max", onDisk, f.Limits.QueueBytesMax, bytes, f.Flows.ValueBytesOf(n.Path)+children.Bytes, n.Bytes)
	files := f.Flows.FileBytes()
	if quota := f.Store.Quota(); quota > 0 {
		limited(quotaGauge, onDisk, quota, quota-inQuota, held[onDisk]+files, n.Bytes)
		all[len(all)-1].files = files
	}
	if files > 0 {
		limited(filesGauge, onDisk, f.Limits.AttachmentFamilyBytesMax, f.Store.FileBytes(), files, 0)
		all[len(all)-1].files = files
	}
	return all
}

const quotaGauge, filesGauge = "storage_quota", "attachment_family_bytes_max"

func (f *family) indexGauges(all []gauge, n *backlog.Need, held int64) []gauge {
	add := func(name string, size, excess, free, weight int64) {
		all = append(all, gauge{
			name: name, size: size, excess: excess, free: free, held: held * weight, added: n.Index,
			crowded: f.ExceedsShare(n.Path, n.Index, free, 2*dedup.ShareFactor),
		})
	}
	size, excess := f.Limits.QueueIndexBytesMax, f.Limits.QueueFlowExcessBytesMax
	if excess == 0 {
		excess = size / excessShare
	}
	add(state.FamilyIndexLimit, size, excess, size-f.IndexBytes(), 1)
	if total := f.Budget.Limit(); total > 0 {
		// Half of the excess goes to whichever family comes first. The weight gives each an equal part of the other half.
		families := f.families()
		add(state.TotalIndexLimit, total, total/excessShare/min(families, 2), f.BudgetRoom(), families)
	}
	return all
}

// sharesExcess reports whether a send that adds so much to a full index is accepted because its queue is small. A
// handler or a step's function may send an ordinary job, and could not finish after a rejection.
func (f *family) sharesExcess(path string, added int64) bool {
	own, held := f.IndexBytesOf(path)+added, f.heldByFlows()[inMemory]
	for _, g := range f.indexGauges(make([]gauge, 0, 2), &backlog.Need{Path: path, Index: added}, held) {
		fits := added <= g.free && !f.CrowdsOut(path, added, g.free)
		small := own <= max(g.size/smallQueueShare, 2*bounds.QueueOverhead)
		// The flows stop at the excess and the finishing bytes, so a quarter more is left for these sends.
		allowed := min(held, g.excess+g.excess/excessShare+f.finishingBytes(inMemory))
		if !fits && (!small || added-g.free > allowed && !f.admitFollowUp(&g, held)) {
			return false
		}
	}
	return true
}

// admitFollowUp reports whether a send fits into the room that is kept for handlers. It counts from what the index held
// and not from the limit, because a start or a smaller node may have left any amount beyond that. Without a running job
// there is no such room, so producers cannot use it up while the workers are away.
func (f *family) admitFollowUp(g *gauge, heldByFlows int64) bool {
	if f.Jobs.Totals().Jobs[backlog.Reserved] == 0 {
		return false
	}
	used, room := f.IndexBytes()-heldByFlows, g.size/followUpShare
	if f.FollowUpBase == 0 {
		f.FollowUpBase = used
	}
	if g.name == state.TotalIndexLimit {
		room = min(room, max(room/f.families(), 2*bounds.QueueOverhead)) // a family's part must hold a new queue
	}
	return used+g.added-f.FollowUpBase <= room
}

// families returns how many families share the budget.
func (f *family) families() int64 { return max(int64(f.Store.Families()), 1) }

// roomVerdict is what the limits say about a need.
type roomVerdict struct {
	rejection *domain.Rejection // unless it fits, or its flow is one of the finishing ones
	beyond    [media]bool       // where it exceeds the excess, so that only a finishing flow gets it
	within    [media]bool       // where the limits that it uses are all within their excess
	pilotOnly bool              // new flows must wait, but the excess has room for a pilot
	firstOnly bool              // large values have used half of their own excess, and the rest is for one finishing flow
}

func (v *roomVerdict) needsFinishingSlot() bool { return v.beyond != [media]bool{} }

// judgeRoom changes nothing. ahead requests like this one precede it.
func (f *family) judgeRoom(s stage, n *backlog.Need, ahead int64) (v roomVerdict) {
	var inQuota int64
	if n.Stores {
		var refusal string
		if inQuota, refusal = f.Store.BeyondQuota(); refusal != "" {
			return roomVerdict{rejection: reject(wire.CodeQueueFull, refusal)}
		}
	}
	v.within = [media]bool{n.Index > 0, n.Stores}
	for _, g := range f.gauges(make([]gauge, 0, 6), n, inQuota) {
		overdraft := g.overdraft(ahead)
		switch {
		case overdraft <= g.excess:
			if s == firstStep && g.stopsNewFlows(ahead) {
				v.pilotOnly, v.rejection = true, f.noRoom(g.name, n.Path)
			}
			continue
		case s == firstStep && g.stopsNewFlows(ahead), s == earlySignal:
			return roomVerdict{rejection: f.noRoom(g.name, n.Path)}
		case s != finishedWork || overdraft-g.files > 2*g.excess+f.finishingBytes(g.medium): // their upload has limited the files
			v.beyond[g.medium], v.rejection = true, f.noRoom(g.name, n.Path)
			v.firstOnly = v.firstOnly || g.files > 0 && overdraft-2*g.excess > f.Limits.QueueValueExcessBytesMax/2
		}
		v.within[g.medium] = false
	}
	if v.pilotOnly && v.needsFinishingSlot() {
		return roomVerdict{rejection: v.rejection}
	}
	return v
}

// noRoom returns the rejection at a limit.
func (f *family) noRoom(limit, path string) *domain.Rejection {
	switch q := f.Jobs.Queue(path); {
	case limit == quotaGauge:
		return reject(wire.CodeQueueFull, f.Store.TextQuota())
	case q == nil || limit == filesGauge || limit == state.FamilyIndexLimit || limit == state.TotalIndexLimit:
		return full(limit, "family", f.Jobs.Totals().Jobs[backlog.Dead])
	default:
		return full(limit, "queue", q.Count(backlog.Dead))
	}
}

// claimRoom rejects a request for a job's step if there is no room for it. A running job then waits for room instead
// of failing, unless the request was a signal. measureStorage precedes a need that stores.
func (f *family) claimRoom(j *backlog.Job, step string, s stage, n backlog.Need) *domain.Rejection {
	v := f.judgeRoom(s, &n, 0)
	f.finishing.note(&v)
	if v.needsFinishingSlot() && f.mayFinish(j, &v, &n, 0) {
		f.takeFinishingSlot(j, &v)
		v.rejection = nil
	}
	if v.pilotOnly && f.pilots.admits(j, 0) {
		f.pilots.add(j)
		v.rejection = nil
	}
	switch earlier := j.Run().Shortage; {
	case s == earlySignal:
	case v.rejection != nil:
		j.Note(func(run *backlog.Run) { run.Shortage = &backlog.Shortage{Need: n, Step: step, Cause: v.rejection.Text} })
	case earlier != nil && earlier.Step == step:
		j.Note(func(run *backlog.Run) { run.Shortage = nil })
	}
	if j.State() == backlog.Reserved {
		f.Jobs.LeaveRoomLine(j)
	}
	if s != earlySignal {
		j.NoteProgress()
	}
	return v.rejection
}

// measureStorage brings the store's knowledge of the family's room up to date. It may ask the disk, so it precedes
// the lock.
func measureStorage(d *Domain, family uint32) { d.Store.For(family).Refusal(store.Adding) }

// stepStage returns the stage of a step that the job's handler is about to begin. A job that another one waits for has
// started, because that one cannot finish without it. So has one with entries, which hold room until it finishes.
func (f *family) stepStage(j *backlog.Job) stage {
	if j.Depth() == 0 && f.Flows.Node(j.ID) == nil && !f.Flows.HasEntries(j.ID) {
		return firstStep
	}
	return nextStep
}

// valueStage returns the stage of a value for a job's step. SET_STEP has no token, so a checkpoint looks like a signal,
// and its handler may have outlasted the reservation.
func (f *family) valueStage(j *backlog.Job, name string) stage {
	if j.Token() != 0 && j.Awaits() == "" {
		return finishedWork
	}
	return f.signalStage(j, name)
}

// signalStage returns the stage of a signal for a job's step.
func (f *family) signalStage(j *backlog.Job, name string) stage {
	awaited := f.Flows.Node(j.ID).Step(j.Awaits())
	if awaited != nil && (awaited.Name == name || slices.Contains(awaited.Links().Any, name)) {
		return finishedWork
	}
	return earlySignal
}

// stepNeed returns the need of a step without a value or jobs.
func (f *family) stepNeed(j *backlog.Job, name string) backlog.Need {
	return backlog.Need{Path: j.Queue.Route.Path(), Index: f.Flows.Node(j.ID).Charge(name)}
}

// claimValueRoom is claimRoom for a value or a failure.
func (f *family) claimValueRoom(j *backlog.Job, name string, s stage, valueBytes int) *domain.Rejection {
	n := f.stepNeed(j, name)
	n.Bytes, n.Stores = int64(valueBytes), true
	return f.claimRoom(j, name, s, n)
}

// beginStep handles the read that precedes a step's function. It rejects that read if the value might not be
// stored, because every retry would then repeat the function's effect.
func (f *family) beginStep(j *backlog.Job, name string) *domain.Rejection {
	if j.State() != backlog.Reserved || f.Flows.Node(j.ID).Step(name) != nil {
		return nil
	}
	if rejection := f.checkNewStep(j, name, 0); rejection != nil {
		// Concurrent steps are all rejected, and the handler may fail with the error of any.
		j.Note(func(run *backlog.Run) { run.Fatal = f.textTooManySteps(j) })
		return rejection
	}
	if j.Extras().Unique != "" {
		j.Note(func(run *backlog.Run) { run.Stepping = true })
	}
	return f.claimValueRoom(j, name, f.stepStage(j), flow.UnitCharge) // a guess at the size of its value
}
