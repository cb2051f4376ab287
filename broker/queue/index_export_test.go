package queue

import (
	"fmt"
	"maps"
	"slices"
)

// Index describes all that a start loads, in lines that do not depend on the order of loading. It
// omits the position that a requeued message gets when its delay expires: a start puts it behind all
// messages, and a standby behind those that it had then.
func (d *Domain) Index() (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	add("ids: %d %d", d.lastID, d.idLimit)
	for number, b := range d.All {
		f := b.Family
		if f.indexBytes == 0 && f.wheel.Len()+len(f.groups)+f.queues.Len() == 0 {
			continue
		}
		add("family: %d %v, %d bytes, %d kept, %d timed, %d groups", number, f.counts[:gone], f.indexBytes, f.kept, f.wheel.Len(), len(f.groups))
		for path, q := range f.queues.All {
			add("queue: %s %t %v, %d bytes, %d ready, dead %v, grouped %t",
				path, q.family == f, q.counts[:gone], q.bytes, q.ready.Len(), q.dead.Keys(), q.ready.members[0].next != nil)
			add("policy: %+v", *q.policy())
			for p, l := range q.withFiles {
				if l != nil {
					add("lane: %d, %d ready of %d, grouped %t", p, l.Len(), f.readyWith[p+1], l.members[0].next != nil)
				}
			}
			for _, m := range q.messages.Scan {
				lines = append(lines, d.describeMessage(*m))
			}
		}
		add("long keys: %v", f.long)
		add("records: %d, paused: %d", f.records.count, f.paused)
		var keys []string
		for k := range maps.Values(f.keys) {
			keys = append(keys, fmt.Sprint("key: ", k.keyName, k.sequence, k.firstID, k.lifetimeSecs, max(k.at, d.Clock.Now()), k.links.Filed()))
		}
		lines = append(lines, slices.Sorted(slices.Values(keys))...)
	}
	return lines
}

func (d *Domain) describeMessage(m message) string {
	details, at := *m.details, "never"
	if m.links.Filed() {
		at = fmt.Sprint(m.at)
	}
	if m.state != dead && m.state != reserved && details.holdMs > 0 && details.position >= m.id && details.position <= d.idLimit &&
		details.readyMs <= d.Clock.Wall().UnixMilli() {
		details.position = 1
	}
	more := *details.more()
	details.extras, more.turn = nil, 0
	if m.lined() && m.state != delayed { // a start forgets turns
		details.position = 0
	}
	return fmt.Sprintf("state %d: id %d due %d size %d token %d at %s %t %t %+v %+v",
		m.state, m.id, m.dueMs, m.size, m.token, at, m.kept, m.settles(), details, more)
}
