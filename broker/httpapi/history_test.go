package httpapi_test

import (
	"strings"
	"testing"
)

//
func TestFinishedJobIsReadAndRunAgain(t *testing.T) {
	const finished = `,"finished":true`
	c, large := start(t).dial(), strings.Repeat("x", 100_000)
	c.call("queue.configure", jobs+`,"keep_history":true`)
	order := withID(member(c.call("queue.send", jobs+`,"unique":"k","body":"`+large+`"`), "id"))
	c.call("queue.set_step", order+`,"name":"charge","value":"ch_1"`)
	c.send("POST queue.rerun", "{"+order+"}").expect(409, "queue.message_not_finished")
	c.call("queue.cancel", order)

	c.send("POST queue.steps", "{"+order+"}").expect(404, "queue.message_not_found")
	c.call("queue.steps", order+finished, `"value":"ch_1"`, `"created_at":"`)
	c.call("queue.read_body", order+finished, `"size":"100000"`)
	c.call("queue.get_unique", jobs+`,"unique":"k"`+finished, `"history_kept":true`)
	again := withID(member(c.call("queue.rerun", order, `"duplicate":false`), "id"))
	c.call("queue.read_body", again, `"size":"100000"`)
}
