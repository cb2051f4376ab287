package httpapi

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"
)

// progressInterval is how often a followed job is read. The queue announces only a job's end.
const progressInterval = 250 * time.Millisecond

// notBeforeTolerance is how far the end of a wait must move to count as a change. The broker computes the end of a
// rate or failover on request, so two readings can differ although nothing has happened.
const notBeforeTolerance = time.Second

// endID is the id of the event end. An EventSource that was not closed sends it back, and stops at status 204.
const endID = "end"

// followJob sends a job's record whenever it has changed, until the job is finished or unknown.
func followJob(x *exchange) error {
	if x.request.Header.Get("Last-Event-ID") == endID {
		x.begin(http.StatusNoContent, typeEvents)
		return nil
	}
	asFiles, err := x.flagParameter("as_files")
	if err != nil {
		return err
	}
	members := x.queryMembers("route", "id")
	members["as_files"] = asFiles
	var last jobSample // of the last event
	var lastSent time.Time
	for wait := time.Duration(0); ; wait = progressInterval {
		var job jobSample
		current, err := x.poll("queue.wait", members, wait, &job)
		if err != nil {
			return err
		}
		var events []byte
		if !job.same(last) {
			events, last = appendEvent(nil, "job", "", current), job
		}
		if isFinal(job.state) {
			_ = x.sendEvents(appendEvent(events, "end", endID, []byte("{}"))) // no error event may follow
			return nil
		}
		if events == nil && time.Since(lastSent) < x.keepalive() {
			continue
		}
		if err := x.sendEvents(events); err != nil {
			return err
		}
		lastSent = time.Now()
	}
}

// jobSample is one reading of a job's record.
type jobSample struct {
	state   string
	waits   []jobWait
	members map[string]json.RawMessage // all but waits
}

type jobWait struct {
	Cause     string
	HeldBy    string    `json:"held_by"`
	NotBefore time.Time `json:"not_before"`
}

func (s *jobSample) UnmarshalJSON(record []byte) error {
	var known struct {
		State string
		Waits []jobWait
	}
	if err := json.Unmarshal(record, &known); err != nil {
		return err
	}
	s.state, s.waits = known.State, known.Waits
	err := json.Unmarshal(record, &s.members)
	delete(s.members, "waits")
	return err
}

// same reports whether the job is unchanged between two readings.
func (s jobSample) same(other jobSample) bool {
	sameValue := func(a, b json.RawMessage) bool { return bytes.Equal(a, b) }
	sameWait := func(a, b jobWait) bool {
		return a.Cause == b.Cause && a.HeldBy == b.HeldBy && a.NotBefore.Sub(b.NotBefore).Abs() < notBeforeTolerance
	}
	return maps.EqualFunc(s.members, other.members, sameValue) && slices.EqualFunc(s.waits, other.waits, sameWait)
}

func isFinal(state string) bool {
	return state == "completed" || state == "dead" || state == "cancelled" || state == "unknown"
}
