package flow

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Node is a job in a flow. It outlasts the job while a step names it or belongs to it.
type Node struct {
	ID  uint64
	Job *backlog.Job // nil once its removal is durable

	queue       *usage
	steps       []*Step // that are not packed, in the order of creation
	packed      packedSteps
	namedBy     []*Step
	stepCount   uint32 // with the packed ones
	resultBytes uint32
	spent       bool               // see Spent
	hasOutcome  bool               // that row is submitted
	end         wire.QueueJobState // as its steps have counted it
	wait        waitKind           // as its queue has counted it
}

// unfinished is the end of a job that is neither completed, dead nor cancelled.
const unfinished = wire.QueueJobStateUnknown

// Path returns the path of the job's queue.
func (n *Node) Path() string { return n.queue.path }

// HasOutcome reports whether the job's outcome is submitted, and its deletion is not.
func (n *Node) HasOutcome() bool { return n.hasOutcome }

// ResultBytes returns the length of the result in that outcome.
func (n *Node) ResultBytes() int { return int(n.resultBytes) }

// StepCount returns how many steps the job has. n may be nil.
func (n *Node) StepCount() int {
	if n == nil {
		return 0
	}
	return int(n.stepCount)
}

// Steps returns the job's steps in the order of their creation, which unpacks the finished ones. n may be nil.
func (n *Node) Steps() []*Step {
	if n == nil {
		return nil
	}
	all := append(make([]*Step, 0, n.stepCount), n.steps...)
	for _, e := range n.packed.all() {
		all = append(all, e.unpack(n))
	}
	slices.SortStableFunc(all, byCreation)
	return all
}

// stepNames returns the set of the names of the job's steps. n may be nil.
func (n *Node) stepNames() map[string]bool {
	if n == nil {
		return nil
	}
	names := make(map[string]bool, n.stepCount)
	for _, s := range n.steps {
		names[s.Name] = true
	}
	for _, e := range n.packed.all() {
		names[string(e.name())] = true
	}
	return names
}

func byCreation(a, b *Step) int { return cmp.Compare(a.ordinal, b.ordinal) }

// newestStep returns the step that was created last, or nil. n may be nil.
func (n *Node) newestStep() (newest *Step) {
	if n == nil {
		return nil
	}
	if len(n.steps) > 0 {
		newest = n.steps[len(n.steps)-1]
	}
	if e := n.packed.last(); e != nil && (newest == nil || e.ordinal() > newest.ordinal) {
		return e.unpack(n)
	}
	return newest
}

// attach adds a step that is not packed.
func (n *Node) attach(s *Step) {
	at, _ := slices.BinarySearchFunc(n.steps, s, byCreation)
	n.steps = slices.Insert(n.steps, at, s)
	n.stepCount++
}

// detach removes a step, packed or not.
func (n *Node) detach(s *Step) {
	if s.packed {
		n.packed = n.packed.without(s.Name)
	} else {
		n.steps = slices.DeleteFunc(n.steps, func(other *Step) bool { return other == s })
	}
	if len(n.steps) == 0 {
		n.steps = nil
	}
	n.stepCount--
}

// Descendants yields the unfinished jobs below this one. n may be nil.
func (n *Node) Descendants(yield func(*backlog.Job)) {
	if n == nil {
		return
	}
	for _, s := range n.steps {
		for _, child := range s.jobs {
			if s.Children && child.Job != nil {
				yield(child.Job)
				child.Descendants(yield)
			}
		}
	}
}

// Remains yields the children that are not being removed, and likewise those of the dead ones. The newest come first,
// so that cancelling them in this order unblocks none. n may be nil.
func (n *Node) Remains(yield func(*backlog.Job) bool) { n.remains(yield) }

func (n *Node) remains(yield func(*backlog.Job) bool) (more bool) {
	if n == nil {
		return true
	}
	for _, s := range slices.Backward(n.steps) {
		for _, child := range slices.Backward(s.jobs) {
			j := child.Job
			if !s.Children || j == nil || j.Erased() {
				continue
			}
			if j.State() == backlog.Dead && !child.remains(yield) || !yield(j) {
				return false
			}
		}
	}
	return true
}

// Listed returns the job's steps in the order in which its handler got their results. A failure is stored late, so
// it moves to its place. n may be nil.
func (n *Node) Listed() []*Step {
	steps, placed := n.Steps(), func(s *Step) bool { return s.placed }
	if !slices.ContainsFunc(steps, placed) {
		return steps
	}
	listed := slices.DeleteFunc(slices.Clone(steps), placed)
	for _, s := range steps {
		if s.placed {
			previous := slices.IndexFunc(listed, func(other *Step) bool { return other.Name == s.Links().Follows })
			listed = slices.Insert(listed, previous+1, s)
		}
	}
	return listed
}

// NextSignal returns the name of the step that takes a signal, or of the one that has taken it with the same key
// . n may be nil.
func (n *Node) NextSignal(name, key string) (step string, duplicate bool) {
	ended := map[string]*Step{}
	for _, s := range n.Steps() {
		if strings.HasPrefix(s.Name, name) && !s.HasJobs() && (s.HasValue || s.Closed) {
			ended[s.Name] = s
		}
	}
	step = name
	for use := 2; ended[step] != nil; use++ {
		if key != "" && ended[step].Links().Key == key {
			return step, true
		}
		step = name + "#" + strconv.Itoa(use)
	}
	return step, false
}

// Signals returns how many of the job's steps have a value from SIGNAL. n may be nil.
func (n *Node) Signals() (count int64) {
	for _, s := range n.Steps() {
		if s.signal {
			count++
		}
	}
	return count
}

// NamedBy returns the steps that name the job. n may be nil.
func (n *Node) NamedBy() []*Step {
	if n == nil {
		return nil
	}
	return n.namedBy
}

// Step returns the job's step with a name, or nil. A finished one may be a new copy each time. n may be nil.
func (n *Node) Step(name string) *Step {
	if n == nil {
		return nil
	}
	for _, s := range slices.Backward(n.steps) { // a handler mostly asks for its latest
		if s.Name == name {
			return s
		}
	}
	if _, e := n.packed.find(name); e != nil {
		return e.unpack(n)
	}
	return nil
}

// State returns the job's state, which is never unknown.
func (n *Node) State() wire.QueueJobState {
	switch {
	case n.end != unfinished:
		return n.end
	case n.Job.State() == backlog.Storing:
		return wire.QueueJobStateReady
	}
	return n.Job.Shown().Record().State
}

// currentEnd returns how the job has ended. With neither row nor outcome it counts as cancelled, so only
// a completion writes for flows.
func (n *Node) currentEnd() wire.QueueJobState {
	switch {
	case n.Job == nil && n.hasOutcome:
		return wire.QueueJobStateCompleted
	case n.Job == nil:
		return wire.QueueJobStateCancelled
	case n.Job.State() == backlog.Dead:
		return wire.QueueJobStateDead
	}
	return unfinished
}

func (n *Node) awaits() string {
	if n.Job == nil {
		return ""
	}
	return n.Job.Awaits()
}
