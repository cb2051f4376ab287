package httpapi_test

import "testing"

// beginRun receives the next job and lists its steps, as a flow's worker does in each delivery. It returns the members
// that name the reservation, and the listing.
func (c *client) beginRun(id, body string) (run, listing string) {
	c.Helper()
	receipt := `,"receipt":"` + member(c.call("queue.receive", jobs+`,"wait":"10s"`, `"body":"`+body+`"`), "receipt") + `"`
	return receipt, c.call("queue.steps", id+receipt)
}

func TestWorkerCleansUpAfterAGracefulCancel(t *testing.T) {
	c := start(t).dial()
	id := jobs + `,"id":"` + member(c.call("queue.send", jobs+`,"body":"agent","keep_finished":"1h"`), "id") + `"`
	run, _ := c.beginRun(id, "agent")
	c.call("queue.set_step", id+`,"name":"open","value":"box"`)
	c.send("POST queue.cancel", "{"+id+`,"graceful":true,"force":true}`).expect(400)
	c.call("queue.cancel", id+`,"graceful":true`)
	c.call("queue.get", id, `"state":"running"`, `"cancel_requested":true`)

	c.call("queue.steps", id+run+`,"name":"open"`, `"value":"box"`)
	c.call("queue.steps", id+run+`,"name":"save","shield":true`, `"steps":[]`)
	c.send("POST queue.steps", "{"+id+run+`,"name":"think"}`).expect(409, `"code":"queue.job_cancelled"`)
	c.call("queue.fail_step", jobs+run+`,"name":"think","failure":{"reason":"cancelled"},"cancelled":true`, `"stored":true`)
	c.call("queue.release", jobs+run)

	run, listing := c.beginRun(id, "agent")
	c.contains(listing, `"name":"think"`, `"cancelled":true`)
	c.call("queue.steps", id+run+`,"name":"close"`, `"steps":[]`)
	c.call("queue.set_step", id+`,"name":"close","value":""`)
	c.call("queue.complete", jobs+run)
	c.call("queue.get", id, `"state":"cancelled"`)
}

func TestGracefulCancelEndsAWaitAndRejectsItsLateSignal(t *testing.T) {
	c := start(t).dial()
	id := jobs + `,"id":"` + member(c.call("queue.send", jobs+`,"body":"agent"`), "id") + `"`
	run, _ := c.beginRun(id, "agent")
	c.call("queue.await_step", jobs+run+`,"name":"approval"`, `"state":"suspended"`)
	c.call("queue.cancel", id+`,"graceful":true`)

	run, _ = c.beginRun(id, "agent")
	c.send("POST queue.await_step", "{"+jobs+run+`,"name":"approval"}`).expect(409, `"code":"queue.job_cancelled"`)
	c.send("POST queue.signal", "{"+id+`,"name":"approval","value":"yes","exact":true}`).expect(409, `"code":"queue.wait_ended"`)
}

func TestWorkerRestartsAFlowAndRepeatsItsSteps(t *testing.T) {
	c := start(t).dial()
	id := jobs + `,"id":"` + member(c.call("queue.send", jobs+`,"body":"January"`), "id") + `"`
	january, listing := c.beginRun(id, "January")
	c.contains(listing, `"generation":"1"`)
	now := member(c.call("queue.steps", id+january+`,"name":"charge"`, `"clock"`), "clock")
	c.call("queue.await_step", jobs+january+`,"name":"due","until":"`+now+`"`, `"state":"timed_out"`)
	c.call("queue.set_step", id+`,"name":"charge","value":"paid","generation":"1"`)
	c.call("queue.signal", id+`,"name":"stop","value":"now"`)
	for range 2 { // as after a lost reply
		c.call("queue.restart", jobs+january+`,"body":"February","generation":"1"`)
	}
	c.call("queue.get", id, `"state":"ready"`, `"restarts":"1"`)
	c.send("POST queue.restart", "{"+jobs+january+`,"body":"March"}`).expect(409, `"member":"receipt"`)

	february, listing := c.beginRun(id, "February")
	c.contains(listing, `"generation":"2"`)
	c.send("POST queue.steps", "{"+id+january+"}").expect(409, `"member":"receipt"`)
	c.send("POST queue.set_step", "{"+id+`,"name":"charge","value":"paid","generation":"1"}`).expect(404)
	c.call("queue.steps", id+february+`,"name":"charge"`, `"steps":[]`)
	c.call("queue.await_step", jobs+february+`,"name":"stop"`, `"state":"done"`, `"value":"now"`)
	c.call("queue.complete", jobs+february)
}
