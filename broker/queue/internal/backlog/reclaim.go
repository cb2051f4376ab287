package backlog

func (b *Backlog) markEmptied(q *Queue) {
	if q.emptied == nil {
		q.emptied = b.emptied.PushBack(q)
	} else {
		b.emptied.MoveToBack(q.emptied)
	}
}

func (b *Backlog) unmarkEmptied(q *Queue) {
	if q.emptied != nil {
		b.emptied.Remove(q.emptied)
		q.emptied = nil
	}
}

// Reclaim forgets queues that have neither jobs nor a policy before their idle time is over, until
// the family has no more than limit. Those that were idle longest go first, except for the paths that
// are needed. A queue in use leaves the list when it is passed, so each costs one visit.
func (b *Backlog) Reclaim(limit int64, needed func(path string) bool) {
	for e := b.emptied.Front(); e != nil && int64(b.queues.Len()) > limit; {
		q := e.Value.(*Queue)
		e = e.Next()
		if !q.idle() || !needed(q.Route.Path()) {
			b.DropIfIdle(q)
		}
	}
}
