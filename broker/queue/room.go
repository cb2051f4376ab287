package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// growth is what a request adds to a queue (depth, bytes) and to its family (index, queues).
type growth struct {
	depth, bytes, index, queues int64
	// unique means that a job has a unique key. It may store nothing or make its own room, even
	// beyond a lowered limit.
	unique bool
}

func (g growth) plus(h growth) growth {
	return growth{g.depth + h.depth, g.bytes + h.bytes, g.index + h.index, g.queues + h.queues, g.unique || h.unique}
}

func (g growth) less(h growth) growth {
	return g.plus(growth{depth: -h.depth, bytes: -h.bytes, index: -h.index})
}

func (m *message) growth() growth { return growth{depth: 1, bytes: m.charge(), index: m.indexCharge()} }

func (j *Job) growth() growth {
	return growth{depth: 1, bytes: int64(len(j.value)) + bounds.QueueMessageOverhead, index: j.options.indexCharge()}
}

// growthBy returns the growth by jobs. With first, it includes the queue itself if that is new.
func (f *family) growthBy(r pattern.Route, jobs []Job, first bool, plan *keyPlan) (g growth) {
	if _, known := f.queues.Get(r.Path()); first && !known {
		g.index, g.queues = queueCharge(r), 1
	}
	for i := range jobs {
		if job := &jobs[i]; job.options.more().unique == "" {
			g = g.plus(job.growth())
		} else {
			g = g.plus(plan.growthBy(f, r, job))
		}
	}
	return g
}

// depth returns how many messages count for queue_depth_max.
func (q *queue) depth() int64 {
	return int64(q.messages.Len()) - int64(q.counts[completing]+q.counts[stub])
}

// full returns why there is no room for a growth, or the empty string. Clients rely on
// the limit's name coming first.
func (f *family) full(r pattern.Route, g growth) (reason string) {
	var deadLetters uint64
	var depth, bytes int64
	if q, known := f.queues.Get(r.Path()); known {
		depth, bytes, deadLetters = q.depth(), q.bytes, q.counts[dead]
	}
	exceeds := func(used, added, limit int64) bool { return used+added > limit && (added > 0 || !g.unique) }
	switch {
	case g.queues > 0 && int64(f.queues.Len())+g.queues > f.Limits.QueuesPerFamilyMax:
		return "queues_per_family_max is reached"
	case exceeds(depth, g.depth, f.Limits.QueueDepthMax):
		return "queue_depth_max is reached" + deadLetterHint("queue", deadLetters)
	case exceeds(bytes, g.bytes, f.Limits.QueueBytesMax):
		return "queue_bytes_max is reached" + deadLetterHint("queue", deadLetters)
	case exceeds(f.indexBytes, g.index, f.Limits.QueueIndexBytesMax):
		return "queue_index_bytes_max is reached" + deadLetterHint("family", f.counts[dead])
	}
	return ""
}

// deadLetterHint points to the dead letters of a full queue or family, because no worker frees
// their room.
func deadLetterHint(scope string, n uint64) string {
	if n == 0 {
		return ""
	}
	noun := "dead letters"
	if n == 1 {
		noun = "dead letter"
	}
	return fmt.Sprintf(`; the %s holds %d %s, which "fitz queue dead drop" deletes`, scope, n, noun)
}
