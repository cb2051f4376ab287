package httpapi

import (
	"bytes"
	"net/http"
	"time"
)

// progressInterval is how often a followed job is read. The queue announces only a job's end.
const progressInterval = 250 * time.Millisecond

// endID is the id of the event end. An EventSource that was not closed sends it back, and stops at status 204.
const endID = "end"

// followJob sends a job's record whenever it has changed, until the job is finished or unknown.
func followJob(x *exchange) error {
	if x.request.Header.Get("Last-Event-ID") == endID {
		x.begin(http.StatusNoContent, typeEvents)
		return nil
	}
	members := x.queryMembers("route", "id")
	var last []byte
	var lastSent time.Time
	for wait := time.Duration(0); ; wait = progressInterval {
		var job struct{ State string }
		current, err := x.poll("queue.wait", members, wait, &job)
		if err != nil {
			return err
		}
		var events []byte
		if !bytes.Equal(current, last) {
			events = appendEvent(nil, "job", "", current)
		}
		if isFinal(job.State) {
			_ = x.sendEvents(appendEvent(events, "end", endID, []byte("{}"))) // no error event may follow
			return nil
		}
		if events == nil && time.Since(lastSent) < x.keepalive() {
			continue
		}
		if err := x.sendEvents(events); err != nil {
			return err
		}
		last, lastSent = current, time.Now()
	}
}

func isFinal(state string) bool {
	return state == "completed" || state == "dead" || state == "cancelled" || state == "unknown"
}
