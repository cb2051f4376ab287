package flow

import (
	"strings"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// usage is what the steps of a queue's jobs take. It can outlast the queue, until they are deleted.
type usage struct {
	path                   string
	users                  int64 // nodes and journals
	indexBytes, valueBytes int64
	waits                  waitCounts
}

// useQueue returns the usage of a queue for one more node or journal.
func (x *Index) useQueue(path string) *usage {
	u := x.queues[path]
	if u == nil {
		u = &usage{path: strings.Clone(path)}
		x.queues[u.path] = u
	}
	u.users++
	return u
}

// releaseQueue undoes useQueue.
func (x *Index) releaseQueue(u *usage) {
	u.users--
	if u.users == 0 {
		delete(x.queues, u.path)
	}
}

// chargeQueue adds to what a queue's flows count for queue_index_bytes_max.
func (x *Index) chargeQueue(u *usage, bytes int64) {
	x.bytes += bytes
	u.indexBytes += bytes
}

// UnitCharge counts for queue_index_bytes_max for each step, for each job that it names, and once for a
// job that has steps. A step's name adds its length.
// TestChargesOfStepsMatchTheHeap compares it with the heap.
const UnitCharge = bounds.QueueMessageOverhead

// FirstStepCharge is what the first step of a job counts without its name and its jobs.
const FirstStepCharge = 2 * UnitCharge

// Charge returns what a step with that name adds to the index without its jobs. n may be nil.
func (n *Node) Charge(name string) int64 {
	switch {
	case n.StepCount() == 0:
		return FirstStepCharge + int64(len(name))
	case n.Step(name) == nil:
		return UnitCharge + int64(len(name))
	}
	return 0
}

// PackedCharge returns what a step counts instead once it is durably finished, if it names no job and no other step.
func PackedCharge(name string) int64 { return packedCharge(len(name)) }

func packedCharge(nameBytes int) int64 { return 32 + int64(nameBytes)*9/8 }

// indexCharge returns what the step counts for queue_index_bytes_max.
func (s *Step) indexCharge() int64 {
	if s.packed {
		return PackedCharge(s.Name)
	}
	return int64(UnitCharge*(1+len(s.jobs))+len(s.Name)) + LinksCharge(s.Links())
}

// LinksCharge returns what a step's links add to the index.
func LinksCharge(l *rows.StepLinks) int64 {
	if l.Empty() {
		return 0
	}
	const linksBytes, stringBytes = 64, 24 // with their share of rounding
	bytes := linksBytes + len(l.Key) + len(l.Follows)
	for _, name := range l.Any {
		bytes += stringBytes + len(name)
	}
	return int64(bytes)
}

// ValueBytes returns what the values of the job's steps count for queue_bytes_max. n may be nil.
func (n *Node) ValueBytes() (total int64) {
	for _, s := range n.Steps() {
		total += int64(s.RowBytes())
	}
	return total
}

// charge adds a step to the counts, or with the sign -1 subtracts it.
func (x *Index) charge(s *Step, sign int64) {
	bytes := sign * s.indexCharge()
	x.chargeValue(s.Owner, int(s.ValueBytes), sign)
	x.steps += sign
	x.chargeQueue(s.Owner.queue, bytes)
	x.hold(s.Owner, admission.Amount{Index: bytes})
	s.Owner.queue.valueBytes += sign * int64(s.RowBytes())
}

// chargeValue does that for a value or a result of some size.
func (x *Index) chargeValue(n *Node, size int, sign int64) {
	amount := valueAmount(size).Times(sign)
	x.values = x.values.Plus(amount)
	x.hold(n, amount)
}

// chargeOwner does that for a job before its first step, or after its last.
func (x *Index) chargeOwner(n *Node, sign int64) {
	if n.StepCount() == 0 {
		x.chargeQueue(n.queue, sign*UnitCharge)
		x.hold(n, admission.Amount{Index: sign * UnitCharge})
	}
}

// Bytes returns what all steps and journals count for queue_index_bytes_max.
func (x *Index) Bytes() int64 { return x.bytes }

// IndexBytesOf returns a queue's part of Bytes, and ValueBytesOf what its steps count for queue_bytes_max.
func (x *Index) IndexBytesOf(path string) int64 { return x.usageOf(path).indexBytes }
func (x *Index) ValueBytesOf(path string) int64 { return x.usageOf(path).valueBytes }

var unused = &usage{}

func (x *Index) usageOf(path string) *usage {
	if u := x.queues[path]; u != nil {
		return u
	}
	return unused
}

// Counts returns the number of rows.
func (x *Index) Counts() (steps, outcomes int64) { return x.steps, x.outcomes }

// Waits counts suspended jobs by their step: it has jobs, or else a deadline, or neither.
type Waits struct{ Jobs, Deadline, Signal int64 }

// Waits returns those of a queue, and AllWaits those of the family.
func (x *Index) Waits(path string) Waits { return x.usageOf(path).waits.named() }
func (x *Index) AllWaits() Waits         { return x.waits.named() }

type waitKind uint8

const (
	notSuspended waitKind = iota // whose count means nothing
	forJobs
	forDeadline
	forSignal
	waitKinds
)

type waitCounts [waitKinds]int64

func (c *waitCounts) named() Waits { return Waits{c[forJobs], c[forDeadline], c[forSignal]} }

func (x *Index) countWait(n *Node) {
	was := n.wait
	n.wait = n.currentWait()
	for _, counts := range [...]*waitCounts{&x.waits, &n.queue.waits} {
		counts[was]--
		counts[n.wait]++
	}
}

func (n *Node) currentWait() waitKind {
	if n.Job == nil || n.Job.State() != backlog.Suspended {
		return notSuspended
	}
	switch s := n.Step(n.awaits()); {
	case s != nil && s.HasJobs():
		return forJobs
	case s != nil && s.DeadlineMs != 0:
		return forDeadline
	}
	return forSignal
}
