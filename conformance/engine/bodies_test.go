package engine_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/scenario"
)

const (
	bodiesHead = head + "subject: client\ntime: virtual\nvars: {K: \"kv://$REALM/a/b\", Q: \"queue://$REALM/a/b\"}\nsteps:\n  - connect: c1\n"
	putValue   = "  - {do: kv.put, on: c1, args: {route: $K, key: \"0a\", bytes: \"01\"}}\n"
	getValue   = "  - {do: kv.get, on: c1, args: {route: $K, key: \"0a\"}}\n"
)

// The faulty cases have no step that looks at the body, so only the runner's own check can fail
// them.
func TestPaddedBodies(t *testing.T) {
	for name, k := range map[string]struct {
		steps, reason, says string
		want                engine.BodyCounts
	}{
		"a value travels in blocks": {steps: putValue + `
  - {do: kv.get, on: c1, args: {route: $K, key: "0a"}, ok: {bytes: "01"}}
  - count: {link: c1, dir: up, message: kv.write, where: {files: [{is_body: true, size: 100000}]}, is: 1}
  - count: {link: c1, dir: up, message: attachment.write, is: 2}
  - {check: {value: 1, is: 2}, when: {bodies: small}}
`, want: engine.BodyCounts{Padded: 1, Verified: 1}},
		"a raw peer's jobs do too": {steps: `
  - {peer: p, negotiate: false}
  - {do: queue.enqueue_batch, on: p, args: {route: $Q, entries: [{body: a}, {body: b}]}}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{size: 100000}, {size: 100000}]}}
  - {do: queue.receive, on: c1, args: {selector: $Q, count: 2}, ok: {items: [{bytes: "61"}, {bytes: "62"}]}}
`, want: engine.BodyCounts{Padded: 2, Verified: 2}},
		"a reply has lost its file": {
			steps:  putValue + "  - edit: {link: c1, dir: down, message: kv.read, set: {files: {$absent: true}}}\n" + getValue,
			reason: engine.ReasonBody, says: "kv.get has a body that nobody stored: it has 0 bytes", want: engine.BodyCounts{Padded: 1},
		},
		"a handler gets no body": {steps: `
  - {do: queue.send, on: c1, args: {route: $Q}}
  - edit: {link: c1, dir: down, message: queue.take, set: {files: {$absent: true}}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $Q}}
  - event: {of: k1, ev: queue.message}
`, reason: engine.ReasonBody, says: "queue.message has a body that nobody stored", want: engine.BodyCounts{Padded: 1}},
		"nothing is padded": {steps: getValue, reason: engine.ReasonScenario, says: "no step has given a body"},
	} {
		t.Run(name, func(t *testing.T) {
			c := world(t)
			c.Bodies, c.Scenarios = 100_000, []*scenario.Scenario{parse(t, "X-1.yaml", bodiesHead+k.steps)}
			got := &perform(t, c).Cases[0]
			if got.Reason != k.reason || !strings.Contains(got.Message, k.says) || got.Bodies != k.want {
				t.Errorf("%+v: %s", got.Bodies, got.Describe())
			}
		})
	}
}

func TestWhySmall(t *testing.T) {
	for text, want := range map[string]string{
		bodiesHead + putValue:                             "",
		bodiesHead + putValue + "small_bodies: a limit\n": "a limit",
		bodiesHead + getValue:                             "no step gives a body",
		bodiesHead + "  - repeat: {times: 1, steps: [{do: method.call, on: c1, args: {method: queue.send}}]}\n": "",
		head + "subject: broker\ntime: real\nsteps:\n  - peer: p\n  - {do: kv.put, on: p}\n":                    "raw peers test the exact frames",
	} {
		if got := engine.WhySmall(parse(t, "X-1.yaml", text)); got != want {
			t.Errorf("got %q, want %q, for\n%s", got, want, text)
		}
	}
}
