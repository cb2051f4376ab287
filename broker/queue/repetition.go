package queue

import (
	"hash/maphash"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file tells a repeated send of children from another send to the same step, which would be lost
//

var digestSeed = maphash.MakeSeed()

func digestOf[T comparable](parts ...T) (digest uint64) {
	for _, part := range parts {
		digest = maphash.Comparable(digestSeed, [2]uint64{digest, maphash.Comparable(digestSeed, part)})
	}
	return digest
}

// digest adds a child to the identity of its request. The trace context and the IDs of uploads are left out,
// because they differ when an application repeats a call.
func (p *parentStep) digest(r pattern.Route, j *Job) {
	o := &j.options
	body, headers, _ := rows.SplitBody(j.value, uint16(len(j.value))-o.HeaderBytes, o.HeaderBytes)
	var headerSum uint64 // which does not depend on their order
	for _, h := range headers {
		if h.Key != "traceparent" && h.Key != "tracestate" && h.Key != "baggage" {
			headerSum += digestOf(h.Key, h.Value)
		}
	}
	p.paths = append(p.paths, r.Path())
	p.send.Digest = maphash.Comparable(digestSeed, [...]uint64{
		p.send.Digest, maphash.Bytes(digestSeed, body), headerSum, digestOf(r.Path(), o.Extras().Group),
		j.files.Body.Size, j.files.Attachment.Size, uint64(o.DelayMs), uint64(j.runAtMs), uint64(o.Priority),
		digestOf(o.Extras().Stored()),
	})
}

// checkRepetition rejects a send to an existing step if it is known to have other jobs.
func (p *parentStep) checkRepetition() *domain.Rejection {
	if !p.differs() {
		return nil
	}
	rejection := badRequest(
		"parent: step %q already has other jobs; send all of them in one batch or commit, or use a new step name", p.Name)
	if p.job.Attempts == 0 || p.job.Run().Sends[p.Name].Session != p.send.Session {
		return rejection // one of the two may be from an earlier handler that has outlived its reservation
	}
	return noteFatal(p.job, rejection)
}

// differs compares the request with an earlier one. A run's first send is never compared, because its jobs
// may contain the time, or come from newer code.
func (p *parentStep) differs() bool {
	switch earlier, found := p.job.Run().Sends[p.Name]; {
	case p.job.State() == backlog.Reserved:
		firstOfHolder := !p.sessionless && p.send.Session == p.job.Holder() && earlier.Session != p.send.Session
		return found && !firstOfHolder && earlier.Digest != p.send.Digest
	case p.existing.Digest != 0:
		return p.existing.Digest != p.send.Digest
	}
	return !slices.EqualFunc(p.existing.Jobs(), p.paths, func(n *flow.Node, path string) bool { return n.Path() == path })
}

// noteSend remembers an accepted request for checkRepetition.
func (p *parentStep) noteSend() {
	p.job.Note(func(run *backlog.Run) {
		if run.Sends == nil {
			run.Sends = map[string]backlog.Send{}
		}
		run.Sends[p.Name] = p.send
	})
}

// Write identifies a commit's write that is not a child.
type Write struct {
	Route, Key []byte
	Value      []byte // or the inline body
	Amount     int64  // of an increment
}

// Accompany adds such a write to the identity of the commit's steps, after their last child.
func (s *Share) Accompany(kind wire.CommitPartKind, w Write, files store.Files) {
	s.accompanied = true
	part := digestOf(uint64(kind), maphash.Bytes(digestSeed, w.Route), maphash.Bytes(digestSeed, w.Key),
		maphash.Bytes(digestSeed, w.Value), uint64(w.Amount), files.Body.Size, files.Attachment.Size)
	for _, x := range s.steps {
		x.send.Digest += part // in any order
	}
}

// Repetition returns the results of a commit whose steps show that it is already applied, or nil for any other.
// It precedes every share's Check, because the original may have invalidated its own conditions.
func (s *Share) Repetition(parts int) (results []uint64, _ *domain.Rejection) {
	f := s.mailbox.Family
	completesAJob := slices.ContainsFunc(s.completions, func(p completePart) bool {
		j := f.Jobs.Find(p.route, p.settlement.MessageID)
		return j != nil && !j.Erased()
	})
	if completesAJob {
		return nil, nil
	}
	if rejection := s.checkSteps(f); rejection != nil {
		if len(s.completions) > 0 {
			return nil, nil // Check rejects the completion, which ends its delivery
		}
		return nil, rejection
	}
	repeated := slices.IndexFunc(s.sends, func(p sendPart) bool { return p.repeats() })
	switch hasNewStep := slices.ContainsFunc(s.steps, func(x *siblings) bool { return x.existing == nil }); {
	case repeated < 0, hasNewStep && !s.accompanied:
		return nil, nil
	case hasNewStep:
		p := &s.sends[repeated]
		rejection := badRequest("parent: step %q exists, so the other writes may be applied already; "+
			"send the new step in a commit of its own", p.siblings.Name)
		rejection.Part = p.index
		return nil, noteFatal(p.siblings.job, rejection)
	}
	results = make([]uint64, parts)
	s.writeSteps(f, nil, results)
	return results, nil
}
