package flow

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
)

// packedSteps are a job's finished steps that name no job and no other step, in the order of creation. They take
// a tenth of the memory of a Step, so a flow that has done much of its work is barely larger than a new one.
//
// An entry has the length of its name, the length of its numbers, the name, and the numbers as varints. The two
// lengths come first so that a search by name decodes nothing.
type packedSteps []byte

// packedStep is one entry of packedSteps.
type packedStep []byte

const lengthBytes = 2

// packable reports whether nothing but an operator's correction can change the step.
func (s *Step) packable() bool {
	return (s.HasValue || s.Closed) && !s.HasJobs() && s.links == nil && !s.Writing()
}

// packedFlags returns the flags that a packed step can have, in the order of their bits.
func (s *Step) packedFlags() [9]*bool {
	return [...]*bool{&s.HasValue, &s.Closed, &s.TimedOut, &s.Failed, &s.signal, &s.placed, &s.Scoped, &s.Cancelled, &s.exact}
}

// all yields the entries with their offsets.
func (p packedSteps) all() iter.Seq2[int, packedStep] {
	return func(yield func(int, packedStep) bool) {
		for at := 0; at < len(p); {
			end := at + lengthBytes + int(p[at]) + int(p[at+1])
			if !yield(at, packedStep(p[at:end])) {
				return
			}
			at = end
		}
	}
}

// find returns the entry with a name and its offset, or nil.
func (p packedSteps) find(name string) (int, packedStep) {
	for at, e := range p.all() {
		if string(e.name()) == name {
			return at, e
		}
	}
	return 0, nil
}

// last returns the newest entry, or nil.
func (p packedSteps) last() (last packedStep) {
	for _, e := range p.all() {
		last = e
	}
	return last
}

// with adds a step. It grows only to the allocator's next size, where append would double the memory.
func (p packedSteps) with(s *Step) packedSteps {
	var buffer [256]byte
	e, before := s.pack(buffer[:0]), len(p)
	for at, other := range p.all() {
		if other.ordinal() > s.ordinal {
			before = at
			break
		}
	}
	if len(p)+len(e) > cap(p) {
		p = append(slices.Grow(packedSteps(nil), len(p)+len(e)), p...)
	}
	return slices.Insert(p, before, e...)
}

// without removes the entry with a name.
func (p packedSteps) without(name string) packedSteps {
	at, e := p.find(name)
	if len(e) == len(p) {
		return nil
	}
	return slices.Delete(p, at, at+len(e))
}

// pack returns the step's entry in an empty buffer.
func (s *Step) pack(e packedStep) packedStep {
	var flags uint64
	for bit, set := range s.packedFlags() {
		if *set {
			flags |= 1 << bit
		}
	}
	e = append(append(e, byte(len(s.Name)), 0), s.Name...)
	for _, number := range [...]uint64{
		uint64(s.ordinal), flags, uint64(s.ValueBytes), uint64(s.CreatedMs), uint64(s.DeadlineMs), uint64(s.timeoutMs),
		uint64(s.doneMs),
	} {
		e = binary.AppendUvarint(e, number)
	}
	e[1] = byte(len(e) - lengthBytes - len(s.Name))
	return e
}

func (e packedStep) name() []byte    { return e[lengthBytes : lengthBytes+int(e[0])] }
func (e packedStep) numbers() []byte { return e[lengthBytes+int(e[0]):] }

func (e packedStep) ordinal() uint32 {
	ordinal, _ := binary.Uvarint(e.numbers())
	return uint32(ordinal)
}

// valueBytes returns the step's ValueBytes, which is its third number.
func (e packedStep) valueBytes() int {
	rest := e.numbers()
	for range 2 {
		_, size := binary.Uvarint(rest)
		rest = rest[size:]
	}
	bytes, _ := binary.Uvarint(rest)
	return int(bytes)
}

// unpack undoes pack. The result is a copy, which later changes of the step do not reach.
func (e packedStep) unpack(owner *Node) *Step {
	rest := e.numbers()
	next := func() uint64 {
		number, size := binary.Uvarint(rest)
		rest = rest[size:]
		return number
	}
	s := &Step{Owner: owner, Name: string(e.name()), ordinal: uint32(next()), deadline: clock.Never, packed: true}
	flags := next()
	for bit, set := range s.packedFlags() {
		*set = flags>>bit&1 == 1
	}
	s.ValueBytes, s.CreatedMs, s.DeadlineMs, s.timeoutMs = uint32(next()), int64(next()), int64(next()), int64(next())
	s.doneMs = int64(next())
	return s
}

// packIfFinished moves a step to its owner's packed ones, if it can.
func (x *Index) packIfFinished(s *Step) {
	if s.packed || !s.packable() {
		return
	}
	n := s.Owner
	x.charge(s, -1)
	n.detach(s)
	s.packed = true
	n.packed = n.packed.with(s)
	n.stepCount++
	x.charge(s, 1)
}
