package queue

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
)

// Verify derives groups, unique keys and gates from the states of the jobs alone, and returns the
// first difference to what was maintained step by step.
func (d *Domain) Verify() (err error) {
	for _, b := range d.All {
		for _, q := range b.Family.Jobs.Queues().All {
			err = cmp.Or(err, verifyChains(q), verifyLifts(q), verifyGate(q), verifyWaiting(q))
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
	_, paused := q.Pause("")
	mustClose := paused || p.Concurrency > 0 && (held >= uint64(p.Concurrency) || withholds(q))
	if mustClose && q.Open() || !mustClose && p.Rate == 0 && !q.Open() {
		return fmt.Errorf("the gate is %v with %d reservations and %+v", q.Gate(), held, p)
	}
	lane := field(q, "ready").Addr().Interface().(*backlog.Lane)
	if inRing(lane) != (q.Open() && lane.Len() > 0) {
		return fmt.Errorf("the gate is %v with %d ready, and in a ring is %t", q.Gate(), lane.Len(), inRing(lane))
	}
	return nil
}

func compareInLine(a, b *backlog.Job) int {
	return cmp.Or(cmp.Compare(b.Depth(), a.Depth()), cmp.Compare(a.JoinMs(), b.JoinMs()),
		cmp.Compare(placeID(a), placeID(b)), cmp.Compare(a.ID, b.ID))
}

func placeID(j *backlog.Job) uint64 { return cmp.Or(j.Extras().Stored().PlaceID, j.ID) }

// holds reports whether a dead letter holds a job that is behind it in their group.
func holds(dead, j *backlog.Job) bool {
	marks := dead.Extras().Stored()
	sameFlow := j.Depth() > 0 && j.Placed() && dead.ID > j.Extras().Stored().CorrectionID
	if marks.Superseded && marks.CompletedGroup == dead.Extras().Group || placeID(dead) == placeID(j) && !sameFlow {
		return false
	}
	if from := j.Extras().PassesFrom; from != 0 && from <= dead.ID && dead.ID < j.ID {
		return false
	}
	parent, isChild := j.Extras().Parent.Step()
	if ofDead, _ := dead.Extras().Parent.Step(); isChild && dead.Extras().MayFail && parent.ID == ofDead.ID {
		return false
	}
	sentMs := j.JoinMs()
	if !j.Placed() {
		sentMs -= j.DelayMs
	}
	return dead.Depth() == j.Depth() || dead.ID < placeID(j) && dead.JoinMs() <= sentMs
}

func verifyChains(q *backlog.Queue) error {
	all := q.Jobs().Values()
	waits := map[bool]int{false: 1}
	slices.SortStableFunc(all, func(a, b *backlog.Job) int {
		return cmp.Or(waits[a.State().Held()]-waits[b.State().Held()], compareInLine(a, b))
	})
	groups, keys, owners, heldGroups := map[string]int{}, map[string]int{}, map[string]int{}, map[string]bool{}
	width, withheld, reviewed := max(int(q.Policy().GroupConcurrency), 1), withholds(q), field(q, "review").IsNil()
	dead, hasReady := map[string][]*backlog.Job{}, map[string]bool{}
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
		if q.Policy().HoldOnDead && (state == backlog.Dead || state == backlog.Completing && x.DeadMs != 0) {
			dead[x.Group] = append(dead[x.Group], j)
		}
		upcoming := state == backlog.Delayed && j.Position < j.ID || state == backlog.Storing && j.DelayMs > 0
		if state == backlog.Dead || upcoming && (!j.Placed() || j.Depth() > 0) ||
			x.Aside || (state == backlog.Settling || state == backlog.Completing) && !inChain(j) {
			continue
		}
		front := !withheld && (x.Group == "" || groups[x.Group] < width) && (x.Unique == "" || keys[x.Unique] == 0)
		if _, paused := q.Pause(x.Group); x.Group != "" {
			paced := q.Policy().GroupRate > 0 && hasReady[x.Group]
			deadHeld := slices.ContainsFunc(dead[x.Group], func(d *backlog.Job) bool { return holds(d, j) })
			front = front && !paused && !paced && !deadHeld && !q.OutOfTokens(x.Group)
			hasReady[x.Group] = hasReady[x.Group] || state == backlog.Ready
		}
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
	held := 0
	for cause := range backlog.Causes {
		for g := range q.GroupsWaitingFor(cause) {
			held++
			_, paused := q.Pause(g.Name)
			isTrue := [...]bool{
				!paused, len(dead[g.Name]) > 0, paused, q.OutOfTokens(g.Name), g.Head.State() == backlog.Suspended,
			}
			if reviewed && !isTrue[cause] {
				return fmt.Errorf("the group %q is listed with the untrue cause %d", g.Name, cause)
			}
		}
	}
	if uint64(len(groups)) != q.Groups() || len(heldGroups) != held {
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

// verifyLifts checks that only the first ready job of a group is lifted, to the highest blocked priority.
func verifyLifts(q *backlog.Queue) error {
	first, highest := map[string]*backlog.Job{}, map[string]int{}
	for _, j := range q.Jobs().Scan {
		group := j.Extras().Group
		if j.State() == backlog.Ready && (first[group] == nil || compareInLine(j, first[group]) < 0) {
			first[group] = j
		}
		if top, found := highest[group]; j.State() == backlog.Blocked && (!found || int(j.Priority) > top) {
			highest[group] = int(j.Priority)
		}
	}
	for _, j := range q.Jobs().Scan {
		want, group := 0, j.Extras().Group
		if top, found := highest[group]; found && group != "" && first[group] == j {
			want = max(top-int(j.Priority), 0)
		}
		if int(j.Lift) != want {
			return fmt.Errorf("job %d is lifted by %d, want %d", j.ID, j.Lift, want)
		}
	}
	return nil
}

// inChain reports whether a job that is ending has kept its place. Its state does not say whether it
// had one.
func inChain(j *backlog.Job) bool {
	for _, x := range [][2]string{{"groups", j.Extras().Group}, {"unique", j.Extras().Unique}} {
		if chain := field(j.Queue, "chains", x[0]).MapIndex(reflect.ValueOf(x[1])); chain.IsValid() {
			others := field(chain.Interface(), "others").Addr().Interface().(interface{ At(int) *backlog.Job })
			at := 0
			for others.At(at) != nil && others.At(at) != j {
				at++
			}
			return others.At(at) == j
		}
	}
	return false
}

// DrainIDs removes the jobs from memory as one worker would complete them, and returns their ids.
func (d *Domain) DrainIDs() (ids []uint64) {
	for _, b := range d.All {
		for _, q := range b.Family.Jobs.Queues().All {
			for j := q.FirstReady(domain.Inline); j != nil; j = q.FirstReady(domain.Inline) {
				ids = append(ids, j.ID)
				b.Family.Jobs.Move(j, backlog.Gone)
			}
		}
	}
	return ids
}

// ReadyJobs returns how many jobs a follower would deliver at once.
func ReadyJobs(x *Mirror) (n uint64) {
	for _, f := range field(x, "families").Seq2() {
		n += field(f.Interface(), "Jobs").Interface().(*backlog.Backlog).Totals().Jobs[backlog.Ready]
	}
	return n
}
