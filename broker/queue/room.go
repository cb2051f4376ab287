package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// growth is what a request adds to a queue (depth, bytes) and to its family (index, queues).
type growth struct {
	depth, bytes, index, queues int64
	// bucket means that a job's group has a rate, and no used tokens yet.
	bucket bool
}

func (g growth) plus(h growth) growth {
	return growth{g.depth + h.depth, g.bytes + h.bytes, g.index + h.index, g.queues + h.queues, g.bucket || h.bucket}
}

func (g growth) less(h growth) growth {
	return g.plus(growth{depth: -h.depth, bytes: -h.bytes, index: -h.index})
}

func growthOf(j *backlog.Job) growth {
	return growth{depth: 1, bytes: j.Charge(), index: backlog.IndexCharge(j.Details)}
}

func (j *Job) growth() growth {
	return growth{depth: 1, bytes: j.Bytes(), index: backlog.IndexCharge(&j.options) + j.stepCharge}
}

// plan follows the jobs of a request as writeSend will, and changes nothing.
type plan struct {
	completed  map[*backlog.Job]bool    // by the same commit
	uniqueKeys map[[2]string]plannedKey // by path and name
	groups     map[groupOfQueue]int64   // the growth of those with a limit
	duplicates int64
	session    uint64            // that sends, or 0 for the broker
	overQuota  bool              // the send has room only as a follow-up
	storable   wire.Capabilities // those that the data format is known to allow
}

type plannedKey struct {
	taken       bool
	replaceable growth   // of the jobs that replace would cancel
	groups      []string // of the waiting ones among them, if groups have a limit
}

// add returns the growth by the next jobs. With first, it includes the queue itself if that is new.
func (p *plan) add(f *family, r pattern.Route, jobs []Job, first bool) (g growth) {
	q := f.Jobs.Queue(r.Path())
	if first && q == nil {
		g.index, g.queues = backlog.QueueCharge(r), 1
	}
	for i := range jobs {
		g.bucket = g.bucket || q.NeedsBucket(jobs[i].options.Extras().Group)
		if job := &jobs[i]; job.options.Extras().Unique == "" {
			g = g.plus(job.growth())
			p.growGroup(q, job.limitedGroup(), 1)
		} else {
			g = g.plus(p.addUnique(q, r.Path(), job))
		}
	}
	return g
}

// addUnique is add for one job with a unique key. q is nil if it is new.
func (p *plan) addUnique(q *backlog.Queue, path string, job *Job) growth {
	name := [2]string{path, job.options.Extras().Unique}
	k, planned := p.uniqueKeys[name]
	for _, j := range q.Owners(name[1]) {
		if !planned && !p.completed[j] && (job.replace || !j.Replaced()) {
			spared := !k.taken && job.spares(j)
			k.taken = true
			if j.State() != backlog.Reserved && !spared {
				k.replaceable = k.replaceable.plus(growthOf(j))
				if q.Policy().GroupMaxWaiting > 0 && j.State().CountsAsWaiting() {
					k.groups = append(k.groups, j.Extras().Group)
				}
			}
		}
	}
	if k.taken && !job.replace {
		p.duplicates++
		return growth{}
	}
	if p.uniqueKeys == nil {
		p.uniqueKeys = map[[2]string]plannedKey{}
	}
	own := job.growth()
	p.uniqueKeys[name] = plannedKey{true, own, p.replaceInGroups(q, k.groups, job)}
	return own.less(k.replaceable)
}

// checkOptions rejects a job whose options the family cannot store, or not at this time.
func (p *plan) checkOptions(f *family, j *Job) *domain.Rejection {
	options := j.options.Extras().StoredRecord()
	needs := options.Needs()
	if rejection := f.domain.Require(needs &^ p.storable); rejection != nil {
		return rejection
	}
	p.storable |= needs
	if j.runAtMs == 0 {
		return nil
	}
	switch ahead, longest := j.runAtMs-f.Clock.Wall().UnixMilli(), f.Limits.QueueDelaySecsMax; {
	case ahead/1000 > longest:
		return reject(wire.CodeQueueBadRequest, fmt.Sprintf("run_at is more than queue_delay_secs_max (%d s) ahead", longest))
	case j.options.LifetimeMs > 0 && j.options.LifetimeMs <= ahead:
		return reject(wire.CodeQueueBadRequest, "expires_after counts from sending, and must end after run_at")
	}
	return nil
}

func reject(code wire.Code, text string) *domain.Rejection {
	return &domain.Rejection{Code: code, Text: text}
}

// reclaimQueues makes room for new queues at the family's limit, by forgetting empty ones.
// It spares those to which the same request sends, by path.
func (g growth) reclaimQueues(f *family, spared map[string]growth) {
	if g.queues > 0 {
		f.Jobs.Reclaim(f.Limits.QueuesPerFamilyMax-g.queues, func(path string) bool {
			_, is := spared[path]
			return is
		})
	}
}

// check rejects a growth for which there is no room. Clients rely on the limit's name
// coming first. session is that of the sender, or 0.
func (g growth) check(f *family, r pattern.Route, session uint64) *domain.Rejection {
	if rejection := g.checkCounts(f); rejection != nil {
		return rejection
	}
	if limit, rejection := g.checkLimits(f, r, session); rejection != nil {
		return f.reviewRejection(session, r, g, limit, rejection)
	}
	return nil
}

// checkLimits is the part of check that has a spare. It also returns the name of the limit that is reached.
func (g growth) checkLimits(f *family, r pattern.Route, session uint64) (limit string, _ *domain.Rejection) {
	var deadLetters uint64
	var depth, bytes int64
	if q := f.Jobs.Queue(r.Path()); q != nil {
		depth, bytes, deadLetters = q.Depth(), f.BytesOf(q), q.Count(backlog.Dead)
	}
	// A duplicate, a replacement or a commit that completes jobs may add nothing. It then fits even beyond a limit.
	exceeds := func(used, added, limit int64) bool {
		return added > 0 && !admission.Admit(admission.Send, added, admission.Flow{}, admission.Limit{Size: limit, Used: used})
	}
	index := f.IndexRoom()
	crowds := g.index > 0 && f.CrowdsOut(r.Path(), g.index, index.Free)
	switch {
	case exceeds(depth, g.depth, f.Limits.QueueDepthMax):
		return depthLimit, full(depthLimit, "queue", deadLetters)
	case exceeds(bytes, g.bytes, f.Limits.QueueBytesMax):
		return bytesLimit, full(bytesLimit, "queue", deadLetters)
	case (crowds || g.index > max(index.Free, 0)) && f.admitsFollowUp(session, r.Path(), g, index.Limit):
		return "", nil
	case exceeds(0, g.index, index.Free):
		return index.Limit, full(index.Limit, "family", f.Jobs.Totals().Jobs[backlog.Dead])
	case crowds:
		rejection := full(index.Limit, "queue", deadLetters)
		rejection.Text += "; the rest of the index is kept for the tenant's smaller queues"
		return index.Limit, rejection
	}
	return "", nil
}

// checkCounts is the part of check that has no spare for flows.
func (g growth) checkCounts(f *family) *domain.Rejection {
	switch {
	case g.queues > 0 && int64(f.Jobs.Queues().Len())+g.queues > f.Limits.QueuesPerFamilyMax:
		return reject(wire.CodeQueueFull, "queues_per_family_max is reached")
	case g.bucket && g.depth > 0 && int64(f.Jobs.Totals().RatedGroups) >= f.Limits.QueueRatedGroupsMax:
		return reject(wire.CodeQueueFull, "queue_rated_groups_max is reached; a group counts until its rate has recovered")
	}
	return nil
}

// full points to the dead letters of a full queue or family, because no worker frees their room.
func full(limit, scope string, deadLetters uint64) *domain.Rejection {
	text, noun := limit+" is reached", "dead letters"
	if deadLetters == 1 {
		noun = "dead letter"
	}
	if deadLetters > 0 {
		text += fmt.Sprintf(`; the %s holds %d %s, which "fitz queue dead drop" deletes`, scope, deadLetters, noun)
	}
	return reject(wire.CodeQueueFull, text)
}
