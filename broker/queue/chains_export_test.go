package queue

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
)

// Verify derives groups, unique keys and gates from the states of the jobs alone, and returns the
// first difference to what was maintained step by step.
func (d *Domain) Verify() (err error) {
	for _, b := range d.All {
		for _, q := range b.Family.jobs.Queues().All {
			err = cmp.Or(err, verifyChains(q), verifyGate(q))
		}
	}
	return err
}

func withholds(q *backlog.Queue) bool {
	until := field(q, "gate", "heldUntil")
	return until.IsValid() && until.Int() > 0
}

func verifyGate(q *backlog.Queue) error {
	p, held := q.Policy(), q.Count(backlog.Reserved)+q.Count(backlog.Stub)
	mustClose := p.Paused || p.Concurrency > 0 && (held >= uint64(p.Concurrency) || withholds(q))
	if mustClose && q.Open() || !mustClose && p.Rate == 0 && !q.Open() {
		return fmt.Errorf("the gate is %v with %d reservations and %+v", q.Gate(), held, p)
	}
	lane := field(q, "ready").Addr().Interface().(*backlog.Lane)
	if inRing(lane) != (q.Open() && lane.Len() > 0) {
		return fmt.Errorf("the gate is %v with %d ready, and in a ring is %t", q.Gate(), lane.Len(), inRing(lane))
	}
	return nil
}

func verifyChains(q *backlog.Queue) error {
	all := q.Jobs().Values()
	waits := map[bool]int{false: 1}
	slices.SortStableFunc(all, func(a, b *backlog.Job) int { return waits[a.State().Held()] - waits[b.State().Held()] })
	groups, keys, owners, heldGroups := map[string]int{}, map[string]int{}, map[string]int{}, map[string]bool{}
	width, withheld, reviewed := max(int(q.Policy().GroupConcurrency), 1), withholds(q), field(q, "review").IsNil()
	for _, j := range all {
		x, state := j.Extras(), j.State()
		if !j.Chained() {
			continue
		}
		if slices.Contains(q.Owners(x.Unique), j) {
			owners[x.Unique]++
		} else if x.Unique != "" && (state.Waits() || state == backlog.Reserved) {
			return fmt.Errorf("job %d has not taken its unique key", j.ID)
		}
		if state == backlog.Dead || state == backlog.Delayed && j.Position == 0 || state == backlog.Storing && j.DelayMs > 0 ||
			(state == backlog.Settling || state == backlog.Completing) && !inChain(j) {
			continue
		}
		front := !withheld && (x.Group == "" || groups[x.Group] < width) && (x.Unique == "" || keys[x.Unique] == 0)
		if reviewed && (state == backlog.Ready && !front || state == backlog.Blocked && front) {
			return fmt.Errorf("job %d has the state %d, and at the front is %t", j.ID, state, front)
		}
		groups[x.Group]++
		keys[x.Unique]++
		if state == backlog.Blocked && x.Group != "" {
			heldGroups[x.Group] = true
		}
	}
	delete(groups, "")
	if !q.HasChains() {
		return nil
	}
	if held := len(slices.Collect(q.HeldGroups)); uint64(len(groups)) != q.Groups() || len(heldGroups) != held {
		return fmt.Errorf("%d groups of which %d are held, want %v and %v", q.Groups(), held, groups, heldGroups)
	}
	for key := range field(q, "chains", "unique").Seq() {
		name := key.String()
		if n := len(q.Owners(name)); n > 2 || n != owners[name] || keys[name]+owners[name] == 0 {
			return fmt.Errorf("the unique key %q has %d owners, of which %d exist, and a chain of %d", name, n, owners[name], keys[name])
		}
	}
	return nil
}

// inChain reports whether a job that is ending has kept its place. Its state does not say whether it
// had one.
func inChain(j *backlog.Job) bool {
	for _, x := range [][2]string{{"groups", j.Extras().Group}, {"unique", j.Extras().Unique}} {
		if chain := field(j.Queue, "chains", x[0]).MapIndex(reflect.ValueOf(x[1])); chain.IsValid() {
			_, found := field(chain.Interface(), "others").Addr().Interface().(*backlog.Jobs).Get(j.ID)
			return found
		}
	}
	return false
}
