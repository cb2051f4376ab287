package flowmap

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// graph is a Source. A job's ID is its index.
type graph struct {
	jobs    []adminapi.FlowJob
	namedBy map[Ref][]Link
	members map[Link][]Member
}

func newGraph() *graph { return &graph{namedBy: map[Ref][]Link{}, members: map[Link][]Member{}} }

func (g *graph) Job(r Ref) (adminapi.FlowJob, []Link) { return g.jobs[r.ID], g.namedBy[r] }
func (g *graph) Members(l Link) []Member              { return g.members[l] }

func (g *graph) add(count int, state string) (added []Ref) {
	for range count {
		added = append(added, Ref{ID: uint64(len(g.jobs))})
		g.jobs = append(g.jobs, adminapi.FlowJob{ID: fmt.Sprint(len(g.jobs)), State: state})
	}
	return added
}

// waiting adds a job whose step s waits for others, and which dies if one of them has failed.
func (g *graph) waiting(members ...Ref) Ref {
	owner := g.add(1, "blocked")[0]
	job, link := &g.jobs[owner.ID], Link{owner, "s"}
	job.AwaitedStep, job.Steps = "s", []adminapi.FlowStep{{Name: "s", State: "open", JobCount: uint32(len(members))}}
	for _, m := range members {
		failed := g.jobs[m.ID].State == "dead" || g.jobs[m.ID].State == "cancelled"
		g.members[link], g.namedBy[m] = append(g.members[link], Member{m, failed}), append(g.namedBy[m], link)
		if failed {
			job.State, job.DiedOfStep, job.Steps[0].State = "dead", true, "broken"
		}
	}
	return owner
}

func (g *graph) survey(from Ref, step string) *Survey {
	s := Begin(Link{from, step})
	for s.Advance(g, 100) {
	}
	return s
}

func retried(s *Survey) []uint64 { return slices.Sorted(maps.Keys(s.Retryable()[""])) }

func expect(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := fmt.Sprintln(got...); text != want+"\n" {
		t.Errorf("got %swant %s", text, want)
	}
}

func TestStackedDiamondsAreTheSameFlowFromEveryJob(t *testing.T) {
	g := newGraph()
	last := g.add(1, "dead")[0]
	for range 40 {
		last = g.waiting(g.waiting(last), g.waiting(last))
	}
	for id := range g.jobs {
		s := g.survey(Ref{ID: uint64(id)}, "")
		flow := s.Picture()
		expect(t, "121 121 false true [0]", flow.JobCount, len(flow.Jobs), flow.Partial, flow.Jobs[0].Cause, retried(s))
	}
}

func TestWideStepShowsWhatHoldsItUpUnlessItIsChosen(t *testing.T) {
	g := newGraph()
	root := g.waiting(slices.Concat(g.add(998, "completed"), g.add(1, "running"), g.add(1, "dead"))...)
	flow := g.survey(Ref{ID: 500}, "").Picture()
	expect(t, "1001 998 [0 1 2 500 998 999]", flow.JobCount, flow.Completed, flow.Jobs[len(flow.Jobs)-1].Steps[0].Jobs)
	expect(t, "1001", len(g.survey(root, "s").Picture().Jobs))
}

func TestCauseIsFoundInAFlowThatIsTooLargeToExamine(t *testing.T) {
	g := newGraph()
	deep := g.add(1, "dead")[0]
	for range 15 {
		deep = g.waiting(append(g.add(1000, "ready"), deep)...)
	}
	var wide []Ref
	for range 50 {
		wide = append(wide, g.waiting(g.add(1000, "ready")...))
	}
	g.waiting(append(wide, deep)...)
	s := g.survey(wide[0], "")
	flow := s.Picture()
	expect(t, "true 17 [0]", flow.Partial, flow.Dead, retried(s))
	if len(flow.Jobs) > jobsShown || flow.JobCount > ExaminedMax {
		t.Errorf("%d jobs are shown, and %d examined", len(flow.Jobs), flow.JobCount)
	}
}

func TestFailureThatAHandlerHasAcceptedIsNoCause(t *testing.T) {
	for _, step := range []adminapi.FlowStep{{AllowFailure: true}, {TimedOut: true}} {
		g := newGraph()
		lenient := g.waiting(g.waiting(g.add(1, "dead")...), g.add(1, "cancelled")[0])
		step.Name, step.State, step.JobCount = "s", "done", 2
		g.jobs[lenient.ID] = adminapi.FlowJob{State: "running", Steps: []adminapi.FlowStep{step}}
		g.waiting(lenient, g.add(1, "dead")[0], g.add(1, "cancelled")[0])
		s := g.survey(Ref{}, "")
		expect(t, "[4] 1", retried(s), s.Picture().CancelledCauses)
	}
}

func TestOnlyTheChosenJobShowsAllItsSteps(t *testing.T) {
	g := newGraph()
	root := g.waiting(g.add(1, "ready")...)
	for i := range 99 {
		g.jobs[root.ID].Steps = append(g.jobs[root.ID].Steps, adminapi.FlowStep{Name: fmt.Sprint(i), State: "done"})
	}
	fromChild, chosen := g.survey(Ref{}, "").Picture().Jobs[1], g.survey(root, "").Picture().Jobs[1]
	expect(t, "100 11 s 100", fromChild.StepCount, len(fromChild.Steps), fromChild.Steps[0].Name, len(chosen.Steps))
}

func TestFailedCleanUpOfAChildIsRetried(t *testing.T) {
	g := newGraph()
	dead, cancelled := g.add(1, "dead")[0], g.add(1, "cancelled")[0]
	root := g.waiting(dead, cancelled)
	parent := &g.jobs[root.ID]
	parent.State, parent.DiedOfStep, parent.Steps[0].AllowFailure = "blocked", false, true
	expect(t, "[]", retried(g.survey(root, "")))
	parent.CancelRequested, g.jobs[dead.ID].CancelRequested = true, true
	expect(t, "[0]", retried(g.survey(root, "")))
}
