package index

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/route"
)

// tables are those from which the index follows, in the order of loading.
var tables = []store.Table{
	store.QueueIDs, store.QueuePolicies, store.QueueMessages, store.QueueKeys, store.QueueRecordExpiries,
	store.QueueThrottles, store.QueueOutcomes, store.QueueSteps, store.QueueResultExpiries, store.QueueEvictedResults,
	store.QueueJournals,
}

// Loader adds rows to an index at one moment.
type Loader struct {
	ids  *IDs
	now  clock.Instant
	wall time.Time
	// overwritten is the job that a mirror had for the same row, or nil.
	overwritten *backlog.Job
}

// NewLoader returns a loader for this moment.
func NewLoader(ids *IDs, c clock.Clock) Loader {
	return Loader{ids: ids, now: c.Now(), wall: clock.Reached(c, c.Wall())}
}

// FamilyTables returns the tables whose rows Add takes, in the order in which it needs them.
func FamilyTables() []store.Table { return tables[1:] }

// Add adds a row of a family's indexed table, and reports whether it is valid. It returns the job of
// a job's row. Nobody waits for the jobs that it makes ready.
func (l Loader) Add(x *Index, t store.Table, k store.Key, value []byte) (j *backlog.Job, valid bool) {
	defer x.Jobs.TakeReadied(func(*backlog.Queue) {})
	switch t {
	case store.QueuePolicies:
		p, ok := rows.DecodePolicy(k, value)
		if ok {
			r, _ := domain.RouteOf(&route.Queue, k.Name)
			q := x.Jobs.Open(r)
			q.SetPolicy(p)
			q.EmptyBucket()
		}
		return nil, ok
	case store.QueueThrottles:
		row, ok := rows.DecodeThrottle(k, value)
		if ok {
			x.Jobs.LoadThrottle(row)
		}
		return nil, ok
	case store.QueueOutcomes:
		row, ok := rows.DecodeOutcome(k, value)
		valid = ok && l.ids.Issued(row.ID)
		if valid {
			x.Flows.LoadOutcome(&row)
		}
		return nil, valid
	case store.QueueSteps:
		row, ok := rows.DecodeStep(k, value)
		valid = ok && l.ids.Issued(row.HighestID())
		if valid {
			x.Flows.LoadStep(&row, l.now, l.wall)
		}
		return nil, valid
	case store.QueueJournals:
		row, ok := rows.DecodeJournalPage(k, value)
		valid = ok && l.ids.Issued(row.ID)
		if valid {
			x.Flows.LoadPage(row)
		}
		return nil, valid
	case store.QueueKeys:
		row, ok := rows.DecodeIdempotency(k, value)
		return nil, ok && l.ids.Issued(row.FirstID) && x.Idempotency.Load(k, row, l.now, l.wall)
	case store.QueueRecordExpiries:
		e, ok := rows.DecodeExpiry(k, value)
		x.Records.Add(e.Path, e.ID, e.AtMs)
		return nil, ok
	case store.QueueResultExpiries:
		e, ok := rows.DecodeResultExpiry(k)
		x.Records.AddResult(e)
		return nil, ok
	case store.QueueEvictedResults:
		mark, ok := rows.DecodeEvicted(k, value)
		x.Records.AddMark(mark)
		return nil, ok
	}
	if row, ok := rows.DecodeJob(k, value); ok && l.ids.Issued(max(row.ID, row.Position)) {
		x.Jobs.Rearrange(&row, l.overwritten)
		j = x.Jobs.Load(row, l.now, l.wall)
		x.Flows.LoadJob(row.ID, j)
	}
	return j, j != nil
}
