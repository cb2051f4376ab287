package httpapi_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
)

func withID(id string) string { return jobs + `,"id":"` + id + `"` }

//
func TestDeadLetterThatHoldsAGroupIsRetriedAndDropped(t *testing.T) {
	const inGroup = jobs + `,"group":"acme","body":"x"`
	c := start(t).dial()
	c.call("queue.configure", jobs+`,"hold_on_dead":true`)
	id := member(c.call("queue.send", inGroup+`,"unique":"k"`), "id")
	pay, ship := withID(id), withID(member(c.call("queue.send", inGroup), "id"))
	for _, name := range []string{"POST queue.retry_dead", "POST queue.drop_dead"} {
		c.send(name, "{"+pay+"}").expect(409, "queue.message_not_dead")
		c.send(name, "{"+withID("99")+"}").expect(404, "queue.message_not_found")
		c.send(name, "{"+jobs+"}").expect(400, "id")
	}
	c.call("queue.dead_letter", pay)
	c.call("queue.get", ship, `"waits":[{"cause":"dead_letter","held_by":"`+id+`"}]`)

	newer := withID(member(c.call("queue.send", jobs+`,"unique":"k","body":"x","delay":"1h"`), "id"))
	c.call("queue.get", newer, `"waits":[{"cause":"delay","not_before":"`)
	c.send("POST queue.retry_dead", "{"+pay+"}").expect(409, "queue.retry_blocked")
	c.call("queue.cancel", newer)
	c.call("queue.retry_dead", pay)
	c.call("queue.get", ship, `"waits":[{"cause":"group","held_by":"`+id+`"}]`)

	c.call("queue.dead_letter", pay)
	c.call("queue.drop_dead", pay)
	c.call("queue.get", pay, `"state":"unknown"`)
	c.call("queue.get", ship, `"state":"ready"`)
}

//
func TestChangingADeadLetterNeedsWrite(t *testing.T) {
	r := start(t, "--auth", "token")
	writer := r.bearer("dev", "queue://**#write")
	others := r.bearer("dev", "queue://**#read", "queue://**#send", "queue://**#consume", "queue://**#await")
	dead := "{" + withID(member(r.dial().send("POST queue.send", job, writer).expect(200), "id")) + "}"
	for _, name := range []string{"POST queue.retry_dead", "POST queue.drop_dead"} {
		r.dial().send("POST queue.dead_letter", dead, writer).expect(200)
		r.dial().send(name, dead).expect(401)
		r.dial().send(name, dead, others).expect(403, "queue.unauthorized")
		r.dial().send(name, dead, writer).expect(200)
	}
}

// the readings between the two events differ at most in the end of the rate.
func TestFollowedJobThatWaitsForARateHasNoEventUntilItChanges(t *testing.T) {
	r := start(t)
	c := r.dial()
	c.call("queue.configure", jobs+`,"rate":1,"rate_period":"1h"`)
	c.send("POST queue.send", job).expect(200)
	id := member(c.send("POST queue.send", job).expect(200), "id")
	c.call("queue.receive", jobs+`,"reservation":"1h"`, "receipt")
	stream := r.follow("queue.follow?route=queue://a/b/c&id=" + id)
	stream.next("event: job", `"waits":[{"cause":"rate","not_before":"`)
	until := r.clock.Wall().Add(10 * time.Second)
	r.await("ten seconds of readings", func(broker.Load) bool {
		r.clock.Advance(100*time.Millisecond + 300*time.Microsecond)
		return r.clock.Wall().After(until)
	})
	c.call("queue.dead_letter", withID(id))
	stream.next("event: job", `"state":"dead"`)
	stream.next("event: end")
}
