package view

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file reports stalls and held slots to INFO, the admin interface, the overview and the metrics.

// stallReasons complete a sentence. They name no group or unique key, because the overview and the
// list of queues can be read without the admin token. %s is the job that the others wait for.
var stallReasons = [stallCauses]string{
	wire.QueueStallCausePaused:       "the queue is paused",
	wire.QueueStallCauseFailover:     "handlers from before a failover may still run",
	wire.QueueStallCauseCancelledJob: "job %s is cancelled but holds its slot, which cancelling it with --free-slot frees",
	wire.QueueStallCauseLostSession:  "the worker of job %s has lost its session, and the job holds its slot until its reservation expires",
	wire.QueueStallCauseNoWorker:     "no worker is connected",
	wire.QueueStallCauseStranded:     "no connected worker can take their large body or attachment",
	wire.QueueStallCauseGroupPaused:  "their group is paused",
	wire.QueueStallCauseDeadLetter:   "dead letter %s holds their group until it is retried or dropped",
	wire.QueueStallCauseGroup:        "their group is stuck behind job %s",
	wire.QueueStallCauseUniqueKey:    "job %s holds their unique key",
	wire.QueueStallCauseConcurrency:  "the queue is at its concurrency limit",
	wire.QueueStallCauseRate:         "the queue is at its rate limit",
	wire.QueueStallCauseGroupRate:    "their group is at its rate limit",
	wire.QueueStallCausePriority:     "jobs with a higher priority go first",
	wire.QueueStallCauseBacklog:      "the workers are busy with other jobs",
	causeRoom:                        "there is no room for their next step or their result",
}

// DescribeStall says how long jobs have waited and why, as in "waited for 5m0s: the queue is paused".
func DescribeStall(s wire.QueueStall) string {
	reason := strings.Replace(stallReasons[s.Cause], "%s", strconv.FormatUint(s.HeldBy, 10), 1)
	if s.Cause == causeRoom {
		reason += "; " + s.Key
	}
	return fmt.Sprintf("waited for %v: %s", domain.Ms(int64(s.Waited)).Round(time.Second), reason)
}

// suspensionNote continues DescribeStall if the job that the others wait for is suspended.
func suspensionNote(q *backlog.Queue, s wire.QueueStall) string {
	if j, found := q.Jobs().Get(s.HeldBy); found && j.State() == backlog.Suspended {
		return " while that job is suspended in its flow"
	}
	return ""
}

// heldSlot returns the number of a queue's held slots, and the oldest if there is one.
func heldSlot(f *state.Family, q *backlog.Queue) (count uint64, oldest wire.QueueHeldSlot) {
	count, slot := q.HeldSlots()
	if count == 0 {
		return 0, oldest
	}
	now := f.Clock.Now()
	return count, wire.QueueHeldSlot{
		ID: slot.Job.ID, Cancelled: slot.Job.State() == backlog.Stub,
		HeldFor: uint64(now.Sub(slot.Since).Milliseconds()), ExpiresIn: uint64(max(slot.Job.At.Sub(now), 0).Milliseconds()),
	}
}

// addStalls adds the ages and their causes to the reply of an INFO.
func addStalls(reply *wire.QueueInfoReply, f *state.Family, q *backlog.Queue) {
	x := diagnose(f, q)
	reply.Oldest = uint64(oldestAge(q, f.Clock.Wall()).Milliseconds())
	reply.HasOldest = reply.Ready+q.Count(backlog.Blocked) > 0
	reply.ReadyStall, reply.HasReadyStall = x.ready.first()
	reply.BlockedStall, reply.HasBlockedStall = x.blocked.first()
	reply.HeldSlots, reply.HeldSlot = heldSlot(f, q)
	reply.HasHeldSlots, reply.HasHeldSlot = reply.HeldSlots > 0, reply.HeldSlots > 0
}

// describeStalls adds the stalls and the oldest held slot to an item of the list of queues. It returns how many
// workers it has walked.
func describeStalls(item *adminapi.Queue, f *state.Family, q *backlog.Queue) (walked int) {
	x := diagnose(f, q)
	var sentences []string
	for s := range x.combined().all {
		if item.Stall == "" {
			item.Stall = CauseName(s.Cause)
		}
		sentences = append(sentences, "Jobs have "+DescribeStall(s)+suspensionNote(q, s)+".")
	}
	item.StallMessage = strings.Join(sentences, " ")
	if count, slot := heldSlot(f, q); count > 0 {
		item.HeldSlots, item.HeldSlot = count, adminapi.HeldSlot{
			ID: strconv.FormatUint(slot.ID, 10), Cancelled: slot.Cancelled,
			Seconds: float64(slot.HeldFor) / 1000, ExpiresInSeconds: float64(slot.ExpiresIn) / 1000,
		}
	}
	return x.walked
}

// Stalled describes the queues of one family whose jobs have waited for queue_stall_ms with one cause.
type Stalled struct {
	Family uint32
	Queues int
	Route  string // of the queue with the longest stall
	Stall  wire.QueueStall
	Note   string // continues its description
}

// StalledQueues returns an entry for each cause in each family, in ascending order of the families.
func (v *View[F]) StalledQueues() (all []Stalled) {
	mayStall := func(t *backlog.Totals) bool {
		return t.Jobs[backlog.Ready]+t.Jobs[backlog.Blocked]+t.Jobs[backlog.Reserved]+t.Jobs[backlog.Stub]+t.WaitingForRoom > 0
	}
	for _, f := range v.familiesWhere(mayStall) {
		var byCause [stallCauses]Stalled
		v.visitQueues(f.Number, func(f *state.Family, q *backlog.Queue) int {
			x := diagnose(f, q)
			for s := range x.combined().all {
				found := &byCause[s.Cause]
				found.Queues++
				if s.Waited > found.Stall.Waited {
					found.Family, found.Route, found.Stall = f.Number, q.Route.Text(), s
					found.Note = suspensionNote(q, s)
				}
			}
			return x.walked
		})
		for _, found := range byCause {
			if found.Queues > 0 {
				all = append(all, found)
			}
		}
	}
	return all
}

// sampleStalls sets the gauge of every cause.
func (v *View[F]) sampleStalls() {
	var queues [stallCauses]int
	for _, found := range v.StalledQueues() {
		queues[found.Stall.Cause] += found.Queues
	}
	for cause, n := range queues {
		v.metrics.Stalled.WithLabelValues(CauseName(wire.QueueStallCause(cause))).Set(float64(n))
	}
}
