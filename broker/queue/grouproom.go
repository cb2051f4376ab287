package queue

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file applies group_max_waiting.

// ErrGroupFull matches an error of Staging.Add that concerns only the job's group.
var ErrGroupFull = errors.New(groupLimitName + " is reached")

// groupLimitName starts with "queue_", from which clients know that the idempotency key was checked first.
const groupLimitName = "queue_policy.group_max_waiting"

type groupFullError string

func (e groupFullError) Error() string { return string(e) }
func (groupFullError) Unwrap() error   { return ErrGroupFull }

type groupOfQueue struct {
	queue *backlog.Queue
	group string
}

// growGroup notes that a request adds jobs to a group, or takes some away. q may be nil.
func (p *plan) growGroup(q *backlog.Queue, group string, jobs int64) {
	if group == "" || q.Policy().GroupMaxWaiting == 0 {
		return
	}
	if p.groups == nil {
		p.groups = map[groupOfQueue]int64{}
	}
	p.groups[groupOfQueue{q, group}] += jobs
}

// replaceInGroups notes that a job with a unique key replaces a waiting job in each of some groups. It returns
// the groups for the key's next replacement.
func (p *plan) replaceInGroups(q *backlog.Queue, groups []string, job *Job) []string {
	if q.Policy().GroupMaxWaiting == 0 {
		return nil
	}
	for _, group := range groups {
		p.growGroup(q, group, -1)
	}
	if job.freesGroup(q) {
		return nil
	}
	p.growGroup(q, job.limitedGroup(), 1)
	return []string{job.limitedGroup()}
}

// freesGroup reports whether a job corrects a dead letter or a running job that can hold its group. A held group never
// drains, so its limit must not reject that job. It adds at most one job for each such key.
func (j *Job) freesGroup(q *backlog.Queue) bool {
	x := j.options.Extras()
	if !q.Policy().HoldOnDead {
		return false
	}
	if dead := q.DeadToCorrect(x.Unique); dead != nil && j.corrects(dead) && dead.Extras().Group == x.Group {
		return true
	}
	owners := q.Owners(x.Unique)
	return j.replace && len(owners) > 0 && owners[0].State() == backlog.Reserved && owners[0].Extras().Group == x.Group
}

// limitedGroup returns the group whose limit can reject a job. A child has none.
func (j *Job) limitedGroup() string {
	if x := j.options.Extras(); x.Depth == 0 {
		return x.Group
	}
	return ""
}

// checkGroup rejects a job if the whole plan grows its group beyond the limit. q may be nil.
func (p *plan) checkGroup(q *backlog.Queue, job *Job) *domain.Rejection {
	group, limit := job.limitedGroup(), int64(q.Policy().GroupMaxWaiting)
	added := p.groups[groupOfQueue{q, group}]
	if added <= 0 || q.GroupWaiting(group)+added <= limit {
		return nil
	}
	return reject(wire.CodeQueueFull, fmt.Sprintf("%s (%d) is reached: the group %q has %d waiting, and the request adds %d",
		groupLimitName, limit, group, q.GroupWaiting(group), added))
}

// checkGroups rejects the plan's jobs if one has no room in its group.
func (p *plan) checkGroups(f *family, r pattern.Route, jobs []Job) *domain.Rejection {
	for i := 0; len(p.groups) > 0 && i < len(jobs); i++ {
		if rejection := p.checkGroup(f.Jobs.Queue(r.Path()), &jobs[i]); rejection != nil {
			return rejection
		}
	}
	return nil
}

// checkGroups is the same for the sends of a commit, which are all in the plan.
func (s *Share) checkGroups(f *family, planned *plan) *domain.Rejection {
	for i := 0; len(planned.groups) > 0 && i < len(s.sends); i++ {
		p := &s.sends[i]
		if rejection := planned.checkGroup(f.Jobs.Queue(p.route.Path()), &p.job); rejection != nil {
			rejection.Part = p.index
			return rejection
		}
	}
	return nil
}
