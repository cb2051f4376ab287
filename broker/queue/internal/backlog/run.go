package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Run is what a handler has done with its job's steps during one reservation. It is in memory only.
type Run struct {
	Sends    map[string]Send // by the name of an existing step, so at most queue_steps_max
	Fatal    string          // the text of the latest rejection that a retry would get again
	Stepping bool            // a step's function may have started; noted only for a job with a unique key
	Shortage *Shortage       // the latest rejection for lack of room, unless that step has got room since
	Bookings []Booking
	InScope  bool   // the handler has opened the scope
	Unfit    string // why the handler cannot continue the flow, so that the job goes to another one

	RepeatsSend       bool   // the job has waited because its handler's send without a parent got no room
	EarlierRejections uint64 // how many such sends of its holder were rejected before this reservation

	Occurrence uint64 // the id of the successor that a schedule has sent, or 0

	Interrupted bool   // its graceful cancel was requested during this reservation
	Recalled    bool   // its holder was told of its graceful cancel
	Taker       *Taker // nil unless the run may stay in its worker through a wait
	StayedAt    string // the step through whose wait the run has stayed, if that has begun this reservation
}

// Taker is how a worker has asked for a job, so that it can be given the job again on the same terms.
type Taker struct {
	Selector    pattern.Selector
	Takes       domain.Payload
	Reservation time.Duration
}

// Send identifies a request with children.
type Send struct{ Session, Digest uint64 }

// Run returns the notes of the job's reservation, which are empty if it has none.
func (j *Job) Run() Run { return j.Queue.backlog.runs[j] }

// Note changes those notes, unless the job is not reserved.
func (j *Job) Note(change func(*Run)) {
	if j.state == Reserved {
		run := j.Run()
		change(&run)
		j.Queue.backlog.runs[j] = run
	}
}
