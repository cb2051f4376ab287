package queue

import (
	"cmp"
	"fmt"
	"slices"
)

// Verify derives lines, keys and gates from the states of the messages alone, and returns the first
// difference to what was maintained step by step.
func (d *Domain) Verify() (err error) {
	for _, b := range d.All {
		for _, q := range b.Family.queues.All {
			err = cmp.Or(err, q.verifyLines(), q.verifyGate())
		}
	}
	return err
}

func (q *queue) verifyGate() error {
	p, held := q.policy(), q.counts[reserved]+q.counts[stub]
	mustClose := p.Paused || p.Concurrency > 0 && (held >= uint64(p.Concurrency) || q.withholds())
	if mustClose && q.open() || !mustClose && p.Rate == 0 && !q.open() {
		return fmt.Errorf("the gate is %v with %d reservations and %+v", q.gateState(), held, p)
	}
	if inRing := q.ready.members[0].next != nil; inRing != (q.open() && q.ready.Len() > 0) {
		return fmt.Errorf("the gate is %v with %d ready, and in a ring is %t", q.gateState(), q.ready.Len(), inRing)
	}
	return nil
}

func (q *queue) verifyLines() error {
	all := q.messages.Values()
	slices.SortStableFunc(all, func(a, b *message) int { return cmp.Compare(flag(b.state.held()), flag(a.state.held())) })
	groups, keys, owners, heldGroups := map[string]int{}, map[string]int{}, map[string]int{}, map[string]bool{}
	for _, m := range all {
		x := m.more()
		if !m.lined() {
			continue
		}
		if slices.Contains(q.owners(x.unique), m) {
			owners[x.unique]++
		} else if x.unique != "" && (m.state.waits() || m.state == reserved) {
			return fmt.Errorf("message %d has not taken its key", m.id)
		}
		if m.state == dead || m.state == delayed && m.position == 0 || m.state == storing && m.delayMs > 0 ||
			(m.state == settling || m.state == completing) && !q.inLine(m) {
			continue
		}
		front := !q.withholds() && (x.group == "" || groups[x.group] < q.groupWidth()) && (x.unique == "" || keys[x.unique] == 0)
		if q.review == nil && (m.state == ready && !front || m.state == blocked && front) {
			return fmt.Errorf("message %d has the state %d, and at the front is %t", m.id, m.state, front)
		}
		groups[x.group]++
		keys[x.unique]++
		if m.state == blocked && x.group != "" {
			heldGroups[x.group] = true
		}
	}
	delete(groups, "")
	if q.lines == nil {
		return nil
	}
	if len(groups) != len(q.lines.groups) || len(heldGroups) != q.lines.held.Len() {
		return fmt.Errorf("%d groups of which %d are held, want %v and %v", len(q.lines.groups), q.lines.held.Len(), groups, heldGroups)
	}
	for name, l := range q.lines.keys {
		if len(l.owners) > 2 || len(l.owners) != owners[name] || keys[name]+owners[name] == 0 {
			return fmt.Errorf("the key %q has %d owners, of which %d exist, and a line of %d", name, len(l.owners), owners[name], keys[name])
		}
	}
	return nil
}

// inLine reports whether a message that is ending has kept its place. Its state does not say
// whether it had one.
func (q *queue) inLine(m *message) bool {
	for _, l := range []*line{q.lines.groups[m.more().group], q.lines.keys[m.more().unique]} {
		if l != nil {
			_, found := l.others.Get(m.id)
			return found
		}
	}
	return false
}
