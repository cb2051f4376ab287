package httpapi_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

//
func TestFailuresKeepTheirCausesTraceAndWorker(t *testing.T) {
	c := start(t).dial()
	id := jobs + `,"id":"` + member(c.call("queue.send", jobs+`,"body":"x"`), "id") + `"`
	receive := func() string { return jobs + `,"receipt":"` + member(c.call("queue.receive", jobs), "receipt") + `"` }
	c.call("queue.retry", receive()+`,"delay":"0s","reason":"first","causes":"a\nb","trace":"at x"`)
	long := strings.Repeat("x", 2*bounds.QueueTraceBytesMax)
	c.call("queue.reject", receive()+`,"reason":"second","causes":"`+long+`","trace":"top`+long+`bottom"`)

	c.call("queue.failures", id, `"attempt":1`, `"address":"`+c.conn.LocalAddr().String()+`"`,
		`"reason":"first","causes":"a\nb","trace":"at x"`,
		`"reason":"second","causes":"`+long[:bounds.QueueReasonBytesMax]+`","trace":"topx`, `x\n...\nx`, `xbottom"`)
}

//
func TestFailedStepKeepsItsCausesAndTrace(t *testing.T) {
	c := start(t).dial()
	id := withID(member(c.call("queue.send", jobs+`,"body":"x"`), "id"))
	long := strings.Repeat("x", 2*bounds.QueueTraceBytesMax)
	c.call("queue.fail_step", c.reserve()+`,"name":"charge","failure":{"reason":"no"},"causes":"`+long+`","trace":"top`+long+`bottom"`)
	c.call("queue.failures", id, `"causes":"`+long[:bounds.QueueReasonBytesMax]+`","trace":"topx`, `x\n...\nx`, `xbottom"`)
}
