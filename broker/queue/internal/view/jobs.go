package view

import (
	"context"
	"fmt"
	"math"
	"sort"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// shownStates are the states as operators see them. Jobs in any other state are not listed.
var shownStates = [backlog.States]string{
	backlog.Ready:     adminapi.QueueMessageStateReady,
	backlog.Delayed:   adminapi.QueueMessageStateDelayed,
	backlog.Blocked:   adminapi.QueueMessageStateBlocked,
	backlog.Suspended: adminapi.QueueMessageStateBlocked,
	backlog.Dead:      adminapi.QueueMessageStateDead,
	backlog.Reserved:  adminapi.QueueMessageStateReserved,
	backlog.Settling:  adminapi.QueueMessageStateReserved,
}

// shown returns how many jobs are listed in a state, or for the empty string in any.
func shown(q *backlog.Queue, wanted string) (n uint64) {
	counts := q.Shown()
	for s, name := range shownStates {
		if name != "" && (wanted == "" || name == wanted) {
			n += counts[s]
		}
	}
	return n
}

// glimpse is a moment of a job, without what the store has of it.
type glimpse struct {
	state.Snapshot
	family *state.Family
	item   adminapi.QueueMessage
	dying  bool // an operator's reason may have replaced its last error, and is not durable yet
}

// complete reads the rest of the item, without the lock. A job that was removed meanwhile is not listed.
func (g *glimpse) complete(maxBytes int) (_ state.Content, listed bool) {
	c, found, err := g.Read(g.family, false)
	if g.dying && g.Details.ReasonBytes > 0 && g.family.Store.Flush() != nil {
		c.Reason = "" // this lifetime has ended, and the reason may be lost
	}
	g.item.Body, g.item.Headers = domain.Excerpt(c.Body, maxBytes), adminHeaders(c)
	g.item.LastError = rows.ShownError(g.item.LastError, c.Reason)
	g.item.AttachmentSize, g.item.Causes = c.Files.Attachment.Size, g.LatestCauses(g.family)
	if err != nil {
		g.item.Corrupt, g.item.LastError = true, rows.Unreadable.String()
	}
	return c, found || err != nil
}

// QueueMessages lists the jobs of a queue by rising ID, each with the start of its body.
func (v Admin[F]) QueueMessages(ctx context.Context, p *admindispatch.QueueMessages, yield func(adminapi.QueueMessage) bool) error {
	wanted, after := p.State, p.After
	complete := func(g glimpse) bool {
		_, exists := g.complete(excerptSize(p.MaxBytes, p.HasMaxBytes))
		return !exists || yield(g.item)
	}
	var listed uint64
	return inBatches(ctx, v.View, p.Family, complete, func(f *state.Family) (slice []glimpse, more bool) {
		q := f.Jobs.Queue(p.Route.Path())
		if q == nil || after == math.MaxUint64 || shown(q, wanted) == 0 {
			return nil, false
		}
		if wanted == adminapi.QueueMessageStateReserved && listed >= shown(q, wanted) { // they lead what may be a long backlog
			return nil, false
		}
		table, seen := q.Jobs(), 0
		if wanted == adminapi.QueueMessageStateDead {
			table = q.DeadLetters()
		}
		table.Ascend(after+1, func(id uint64, j *backlog.Job) bool {
			after = id
			if name := shownStates[j.Shown().State()]; name != "" && (wanted == "" || name == wanted) {
				slice = append(slice, glimpseOf(f, j))
			}
			seen++
			more = seen == bounds.StorageSliceMax
			return !more
		})
		listed += uint64(len(slice))
		return slice, more
	})
}

func glimpseOf(f *state.Family, job *backlog.Job) glimpse {
	j := job.Shown()
	item := adminapi.QueueMessage{
		ID: strconv.FormatUint(j.ID, 10), State: shownStates[j.State()], Attempts: j.Attempts,
		SentAt: domain.FormatMs(j.SentMs()), Size: j.BodySize(),
		LargeBody: j.LargeBody > 0, HasAttachment: j.Attached,
		Group: j.Extras().Group, Unique: j.Extras().Unique, Progress: j.Progress(),
		Priority: shownPriority(j.Priority), HeldSlot: j.Unattended(),
		InFlow: f.Flows.Node(j.ID) != nil, AwaitedStep: j.Awaits(),
		Waits: adminWaits(f.WaitsOf(j)), Superseded: j.Superseded(),
		CancelRequested: j.CancelRequested(), Restarts: j.Restarts(),
	}
	if j.State() == backlog.Delayed && !j.WaitsForRoom() {
		item.ReadyAt = domain.FormatMs(j.LastDueMs())
	}
	if s := j.Shortage(); s != nil {
		item.LastError = f.ExplainToOperator(s)
	}
	if w := f.Matcher.Workers()[j.Holder()]; w != nil && item.State == adminapi.QueueMessageStateReserved {
		item.Session = fmt.Sprintf("%016x", w.Session.Incarnation())
	}
	return glimpse{state.SnapshotOf(job), f, item, job.Burying()}
}

// shownPriority returns the empty string for the default.
func shownPriority(priority int8) string {
	if priority == 0 {
		return ""
	}
	return strconv.Itoa(int(priority))
}

func adminHeaders(c state.Content) []adminapi.MessageHeader {
	headers := make([]adminapi.MessageHeader, len(c.Headers))
	for i, h := range c.Headers {
		headers[i] = adminapi.MessageHeader{Name: h.Key, Value: h.Value}
	}
	return headers
}

// excerptSize returns how much of each body or result a request wants.
func excerptSize(maxBytes uint32, limited bool) int {
	if !limited {
		return math.MaxInt32
	}
	return int(min(maxBytes, math.MaxInt32))
}

// FirstUnfinished returns when the unfinished job with the lowest ID was sent, or 0 if the queue has none,
// and its headers if they can be read. The caller holds no lock.
func (v *View[F]) FirstUnfinished(number uint32, r pattern.Route) (sentMs int64, headers []wire.QueueHeader) {
	var x state.Snapshot
	v.look(number, func(f *state.Family) {
		if q := f.Jobs.Queue(r.Path()); q != nil {
			x = firstUnfinished(q)
		}
	})
	if x.Job == nil {
		return 0, nil
	}
	c, _, _ := x.Read(v.families.Mailbox(number).Family.State(), false) // the store reports corruption itself
	return x.SentMs(), c.Headers
}

func firstUnfinished(q *backlog.Queue) state.Snapshot {
	// Both tables begin with the same dead letters, of which there may be millions.
	leading := sort.Search(q.DeadLetters().Len(), func(i int) bool {
		id, _, _ := q.Jobs().GetAt(i)
		dead, _, _ := q.DeadLetters().GetAt(i)
		return id != dead
	})
	for i := leading; i < min(q.Jobs().Len(), leading+bounds.StorageSliceMax); i++ {
		if _, j, _ := q.Jobs().GetAt(i); shownStates[j.State()] != "" && j.State() != backlog.Dead {
			return state.SnapshotOf(j)
		}
	}
	return state.Snapshot{}
}
