package httpapi

import (
	"bytes"
	"time"
)

// progressInterval is how often a followed job is read. The queue announces only a job's end.
const progressInterval = 250 * time.Millisecond

// followJob sends a job's record whenever it has changed, until the job is finished or unknown.
func followJob(x *exchange) error {
	var last []byte
	var lastSent time.Time
	for wait := time.Duration(0); ; wait = progressInterval {
		var job struct{ State string }
		current, err := x.poll("queue.wait", wait, &job)
		if err != nil {
			return err
		}
		var events []byte
		if !bytes.Equal(current, last) {
			events = appendEvent(nil, "job", "", current)
		}
		if isFinal(job.State) {
			_ = x.sendEvents(appendEvent(events, "end", "", []byte("{}"))) // no error event may follow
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
