package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// terms are what the broker knows about the holder of a reservation. They decide what its loss costs.
type terms uint8

const (
	endsWithSettle terms = 1 << iota // so an expiry is a loss
	risksOwnLast                     // any loss uses the last of a job's own attempts, as release 0.3.0 promises
	keepsLast                        // a last attempt starts with its KEEP
	awaitsKeep                       // this handler does not run unless the reservation is kept
)

func (t terms) has(term terms) bool { return t&term != 0 }

// termsOf returns the terms of a session's reservations. Clients before release 0.3.0 lack job_control.
func termsOf(s peer.Session, settles bool) terms {
	switch {
	case !settles:
		return 0
	case s.Wants(wire.CapJobStarts):
		return endsWithSettle | keepsLast
	case s.Wants(wire.CapJobControl):
		return endsWithSettle | risksOwnLast
	}
	return endsWithSettle
}

// termsFor returns the terms of one reservation of a request. A consumer keeps a long reservation
// first without being told.
func (r *request) termsFor(x reservation) terms {
	if x.keepFirst || r.terms.has(keepsLast) && r.time > bounds.QueueResumeMs*time.Millisecond {
		return r.terms | awaitsKeep
	}
	return r.terms
}

func (m *message) settles() bool { return m.terms.has(endsWithSettle) }
