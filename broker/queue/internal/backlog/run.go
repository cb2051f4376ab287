package backlog

// Run is what a handler has done with its job's steps during one reservation. It is in memory only.
type Run struct {
	Sends    map[string]Send // by the name of an existing step, so at most queue_steps_max
	Fatal    string          // the text of the latest rejection that a retry would get again
	Stepping bool            // a step's function may have started; noted only for a job with a unique key
	Shortage *Shortage       // the latest rejection for lack of room, unless that step has got room since
	Bookings []Booking
	InScope  bool   // the handler has opened the scope
	Unfit    string // why the handler cannot continue the flow, so that the job goes to another one

	Occurrence uint64 // the id of the successor that a schedule has sent, or 0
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
