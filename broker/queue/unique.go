package queue

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A unique key is taken by at most two jobs: one that is reserved or was, and its successor. A job
// releases the key when its end is submitted, but stays in the key's line until that is durable
//

// Why a job has given way to another with its key, in the metric.
const (
	uniqueDuplicate = "duplicate"
	uniqueReplaced  = "replaced"
)

// owners returns the jobs that have taken a key, the newest last.
func (q *queue) owners(key string) []*message {
	if q.lines == nil || q.lines.keys[key] == nil {
		return nil
	}
	return q.lines.keys[key].owners
}

// takeKey makes a job an owner of its unique key, if it has one.
func (q *queue) takeKey(m *message) {
	if key := m.more().unique; key != "" {
		l := lineOf(q.table().keys, key)
		l.owners = append(l.owners, m)
		slices.SortFunc(l.owners, func(a, b *message) int { return cmp.Compare(a.id, b.id) })
	}
}

// release undoes takeKey. l may be nil.
func (l *line) release(m *message) {
	if l != nil {
		l.owners = slices.DeleteFunc(l.owners, func(owner *message) bool { return owner == m })
	}
}

// releaseKey frees the key of a job whose death is about to be submitted.
func (q *queue) releaseKey(m *message) {
	if key := m.more().unique; key != "" {
		q.lines.keys[key].release(m)
	}
}

// hasSuccessor reports whether a newer job has the message's unique key.
func (m *message) hasSuccessor() bool {
	owners := m.queue.owners(m.more().unique)
	return len(owners) > 0 && owners[len(owners)-1].id > m.id
}

// makeWay applies a job's unique key, just before the job would be stored. It returns the job that
// makes it a duplicate, or else adds the cancellation of those that it replaces.
func (f *family) makeWay(batch *store.Batch, s *sent, job *Job) (original *message) {
	owners := s.queue.owners(job.options.more().unique)
	if len(owners) > 0 && !job.replace {
		f.domain.metrics.UniqueTotal.WithLabelValues(uniqueDuplicate).Inc()
		return owners[len(owners)-1]
	}
	for _, m := range slices.Clone(owners) {
		if m.state != reserved {
			f.domain.metrics.UniqueTotal.WithLabelValues(uniqueReplaced).Inc()
			s.replaced = append(s.replaced, f.remove(batch, m, ending{state: wire.QueueJobStateCancelled}))
		}
	}
	return nil
}

// keyPlan follows the unique keys through the jobs of a request as makeWay will, and changes
// nothing.
type keyPlan struct {
	completed  map[*message]bool // by the same commit
	keys       map[keyName]plannedKey
	duplicates int64
}

type plannedKey struct {
	taken       bool
	replaceable growth // of the jobs that replace would cancel
}

// growthBy returns what the next job with a unique key adds.
func (p *keyPlan) growthBy(f *family, r pattern.Route, job *Job) growth {
	name := keyName{r.Path(), job.options.more().unique}
	k, planned := p.keys[name]
	if !planned {
		k = p.present(f, name)
	}
	if k.taken && !job.replace {
		p.duplicates++
		return growth{unique: true}
	}
	if p.keys == nil {
		p.keys = map[keyName]plannedKey{}
	}
	own := job.growth()
	own.unique = true
	p.keys[name] = plannedKey{true, own}
	return own.less(k.replaceable)
}

// present returns the state of a key before the request's first job.
func (p *keyPlan) present(f *family, name keyName) (k plannedKey) {
	q, known := f.queues.Get(name.path)
	if !known {
		return k
	}
	for _, m := range q.owners(name.name) {
		if p.completed[m] {
			continue
		}
		k.taken = true
		if m.state != reserved {
			k.replaceable = k.replaceable.plus(m.growth())
		}
	}
	return k
}
