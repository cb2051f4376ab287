package endpoint_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestReasonsAndProgressAreCut(t *testing.T) {
	c := start(t)
	long := strings.Repeat("€", 30_000)
	cut := func(limit int) string { return `:"` + long[:limit/3*3] + `"` }
	reason, kept := `,"reason":"`+long+`"`, `"last_error"`+cut(bounds.QueueReasonBytesMax)

	job := onQueue + pick(c.ok("queue.send", onQueue+`,"body":"x"`), "id")
	reserved := onQueue + pick(c.ok("queue.receive", onQueue), "receipt")
	c.ok("queue.progress", reserved+`,"progress":"`+long+`"`)
	c.ok("queue.get", job, `"progress"`+cut(bounds.QueueProgressBytesMax))
	c.ok("queue.fail_step", reserved+`,"name":"s","failure":{"error_type":"E"`+reason+"}")
	c.ok("queue.retry", reserved+`,"delay":"0s"`+reason)
	reserved = onQueue + pick(c.ok("queue.receive", onQueue, kept), "receipt")
	c.ok("queue.reject", reserved+`,"reason":"half a pair: \ud83d"`)
	c.ok("queue.get", job, `"state":"dead"`, "half a pair: \ufffd")

	job = onQueue + pick(c.ok("queue.send", onQueue+`,"body":"x"`), "id")
	c.ok("queue.dead_letter", job+reason)
	c.ok("queue.get", job, kept)
}
