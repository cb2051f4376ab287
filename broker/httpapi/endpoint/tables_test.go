package endpoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/endpoints"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// SampleRequest returns a request with the required members, or with all members and variants.
func SampleRequest(members []httpshape.Member, all bool) string {
	var parts []string
	for _, m := range members {
		excluded := m.Name == "cursor" && hasMember(members, "from") || m.Name == "skip_removed" || // by other members
			m.Name == "receipt" && hasMember(members, "scope_token")
		if !m.Fixed && (m.Required || all && !excluded) {
			parts = append(parts, fmt.Sprintf("%q:%s", m.Name, sampleValue(&m, all)))
		}
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func hasMember(members []httpshape.Member, name string) bool {
	return slices.ContainsFunc(members, func(m httpshape.Member) bool { return m.Name == name })
}

func sampleValue(m *httpshape.Member, all bool) string {
	switch m.Kind {
	case httpshape.Integer, httpshape.Long:
		return fmt.Sprint(max(m.Min, 1))
	case httpshape.Real:
		return fmt.Sprint(m.Most)
	case httpshape.Duration:
		return `"` + httpshape.Seconds(uint64(max(m.Min, 1))*m.Unit) + `"`
	case httpshape.Route, httpshape.Selector:
		return `"` + m.Scheme + "://a" + strings.Repeat("/b", max(route.ByScheme[m.Scheme].Depth, 1)-1) + `"`
	case httpshape.Enum:
		return `"` + m.Members[0].Name + `"`
	case httpshape.Object:
		return SampleRequest(m.Members, all)
	case httpshape.Attachment:
		return SampleRequest(fileMembers, all)
	case httpshape.Union:
		return SampleRequest(m.Members[:1], true)
	case httpshape.Array:
		item := &m.Members[0]
		items := sampleValue(item, all)
		for i := 1; item.Kind == httpshape.Union && i < len(item.Members); i++ {
			items += "," + SampleRequest(item.Members[i:i+1], true)
		}
		return "[" + items + "]"
	}
	return map[httpshape.Kind]string{
		httpshape.Bool: "true", httpshape.Time: `"2030-01-01T00:00:00Z"`, httpshape.Map: `{"a":"b"}`, httpshape.Bytes: `"x"`,
		httpshape.String: `"queue://a/b/c"`, httpshape.UUID: fmt.Sprintf(`"%032d"`, 1), httpshape.Receipt: fmt.Sprintf(`"%048d"`, 1),
	}[m.Kind]
}

var errSent = errors.New("the request reached the session")

// script is a session that answers with its replies in order, and then with errSent.
type script struct {
	replies [][]byte
	last    []byte // the latest request
}

func (s *script) Call(_ context.Context, _ wire.MessageType, value []byte) (reply []byte, err error) {
	s.last = value
	if len(s.replies) == 0 {
		return nil, errSent
	}
	reply, s.replies = s.replies[0], s.replies[1:]
	return reply, nil
}

func (s *script) CallAll(_ context.Context, _ wire.MessageType, values [][]byte) (replies [][]byte, err error) {
	replies, s.replies = s.replies[:len(values)], s.replies[len(values):]
	return replies, nil
}

func (*script) Send(wire.MessageType, []byte) error                    { return errSent }
func (*script) Next(context.Context) (wire.MessageType, []byte, error) { return 0, nil, errSent }

func (s *script) run(t *testing.T, name, body string) (Result, error) {
	t.Helper()
	e, p := Find(name)
	if p != nil {
		t.Fatal(p)
	}
	return e.Call(t.Context(), s, Request{Body: []byte(body), Limits: new(bounds.Default())})
}

// This proves that every custom endpoint has a flow, every path a Go field, and every default a valid value.
func TestEveryEndpointAcceptsItsMembers(t *testing.T) {
	for _, e := range endpoints.All {
		if e.Streamed {
			continue
		}
		for _, body := range []string{SampleRequest(e.Request, false), SampleRequest(e.Request, true)} {
			if _, err := new(script).run(t, e.Name, body); err != errSent {
				t.Errorf("%s %s: %v", e.Name, body, err)
			}
		}
		if !e.Custom && !json.Valid(appendJSON(nil, e.Reply, lookup(e.Name).newReply())) {
			t.Errorf("the reply of %s is not JSON", e.Name)
		}
	}
}

func FuzzRequestIsSentOrGetsA400(f *testing.F) {
	for i, e := range endpoints.All {
		f.Add(uint(i), SampleRequest(e.Request, true))
	}
	f.Fuzz(func(t *testing.T, i uint, body string) {
		e := endpoints.All[i%uint(len(endpoints.All))]
		if e.Streamed {
			return
		}
		_, err := new(script).run(t, e.Name, body)
		if p, _ := err.(*Problem); err != errSent && (p == nil || p.Status != http.StatusBadRequest) {
			t.Errorf("%s: %v", e.Name, err)
		}
	})
}

func TestBadInputNamesItsMemberAndIsNotSent(t *testing.T) {
	const queue, job = `{"route":"queue://a/b/c",`, `{"route":"queue://a/b/c","body":"x",`
	half := `{"body":"` + strings.Repeat("x", bounds.RecordValueMax/2) + `"}`
	nested := func(n int) string {
		return queue + `"body_json":` + strings.Repeat("[", n) + strings.Repeat("]", n) + "}"
	}
	for _, c := range []struct{ name, body, member, want string }{
		{"queue.send", ``, "", "the request: "},
		{"queue.send", `[]`, "", "must be an object"},
		{"queue.send", "{\"\xff\":1}", "", "not UTF-8"},
		{"queue.send", nested(bounds.HTTPJSONDepthMax), "", "64 levels (http_json_depth_max)"},
		{"queue.send", `{"body":"x","route":null}`, "route", "is missing"},
		{"queue.send", `{"body":"x","route":"queue://a/*/c"}`, "route", "wildcard"},
		{"queue.send", job + `"dealy":"1s"}`, "dealy", "did you mean delay?"},
		{"queue.send", job + `"delay_fraction":1}`, "delay_fraction", "unknown member"},
		{"queue.send", job + `"body":"y"}`, "body", "twice"},
		{"queue.send", job + `"body_json":1}`, "body_json", "combined with body"},
		{"queue.send", job + `"priority":101}`, "priority", "from -100 to 100"},
		{"queue.send", job + `"priority":-101}`, "priority", "from -100 to 100"},
		{"queue.send", job + `"max_attempts":1.5}`, "max_attempts", "from 1 to 4294967295"},
		{"queue.send", job + `"delay":5}`, "delay", "from 0s to 31536000s (queue_delay_secs_max)"},
		{"queue.send", job + `"delay":"-1s"}`, "delay", "from 0s"},
		{"queue.send", job + `"delay":"1.5ms"}`, "delay", "whole milliseconds"},
		{"queue.send", job + `"run_at":"1969-01-01T00:00:00Z"}`, "run_at", "from 1970"},
		{"queue.send", job + `"group":"\ud800"}`, "group", "surrogate"},
		{"queue.send", job + `"headers":{"a":1}}`, "headers.a", "must be a string"},
		{"queue.send", job + `"headers":{"a":"","a":""}}`, "headers.a", "twice"},
		{"queue.send", job + `"attachment":{"id":"1","size":1}}`, "attachment.id", "32 hexadecimal"},
		{"queue.send", queue + `"body":{}}`, "body", "body_json"},
		{"queue.send", queue + `"body_base64":"?"}`, "body_base64", "base64"},
		{"queue.send", job + `"group":"` + strings.Repeat("x", bounds.QueueGroupBytesMax+1) + `"}`, "group", "queue_group_bytes_max"},
		{"queue.dead_letter", queue + `"id":1,"reason":7}`, "reason", "must be a string"},
		{"queue.send_many", queue + `"entries":[]}`, "entries", "at least one"},
		{"queue.send_many", queue + `"entries":[{"body":""},{}]}`, "entries[1].body", "is missing"},
		{"queue.send_many", queue + `"entries":[` + strings.Repeat(`{"body":""},`, 1024) + `1]}`, "entries", "1024 items"},
		{"queue.receive", queue + `"wait":"31s"}`, "wait", "to 30s (queue_wait_secs_max)"},
		{"queue.receive", queue + `"reservation":"1.5s"}`, "reservation", "whole seconds"},
		{"queue.wait", queue + `"id":1,"wait":"1h"}`, "wait", "300s (http_wait_ms_max)"},
		{"queue.complete", queue + `"receipt":"00"}`, "receipt", "queue.receive"},
		{"queue.complete", queue + `"outcome":"reject"}`, "outcome", "unknown member"},
		{"queue.steps", queue + `"id":1,"receipt":"00"}`, "receipt", "queue.receive"},
		{"queue.steps", queue + `"id":1,"receipt":"` + strings.Repeat("0", 48) + `"}`, "receipt", "another job"},
		{"queue.steps", queue + `"id":0,"scope_token":1,"receipt":"` + strings.Repeat("0", 48) + `"}`, "receipt", "scope_token"},
		{"queue.peek", queue + `"state":0}`, "state", "one of ready, delayed"},
		{"stream.append", `{"route":"stream://a/b/c","records":[` + half + "," + half + `]}`, "records", "commit.apply"},
		{"commit.apply", `{"parts":[{"put":{},"send":{}}]}`, "parts[0]", "exactly one"},
		{"rpc.call", `{"route":"rpc://a/b","timeout":"0s"}`, "timeout", "above zero"},
		{"rpc.call", `{"route":"rpc://a/b","headers":{"":""}}`, "headers", "empty name"},
	} {
		_, err := new(script).run(t, c.name, c.body)
		p, _ := err.(*Problem)
		if p == nil || p.Status != http.StatusBadRequest || p.Member != c.member || !strings.Contains(p.Message, c.want) {
			t.Errorf("%s %.100s: got %v, want %s: %s", c.name, c.body, err, c.member, c.want)
		}
	}
	if _, err := new(script).run(t, "queue.send", nested(bounds.HTTPJSONDepthMax-1)); err != errSent {
		t.Errorf("at the limit of nesting: %v", err)
	}
}

func TestUnsetMembersOfAGeneratedClientAreAbsent(t *testing.T) {
	var s script
	var sent wire.QueueEnqueueRequest
	_, err := s.run(t, "queue.send", "\ufeff"+`{"route":"queue://a/b/c","body":"x","body_json":null,"delay":null,"headers":[]}`)
	if err != errSent || sent.DecodeValue(s.last) != nil || string(sent.Body) != "x" || sent.HasDelay || sent.HasHeaders {
		t.Errorf("got %+v, %v", sent, err)
	}
}

func TestWritesAreSyncedUnlessBuffered(t *testing.T) {
	for option, want := range map[string]bool{``: true, `,"buffered":false`: true, `,"buffered":true`: false} {
		var s script
		var set wire.KVWriteRequest
		_, err := s.run(t, "kv.set", `{"route":"kv://a/b/c","key":"k","value":""`+option+"}")
		if err != errSent || set.DecodeValue(s.last) != nil || set.Sync != want {
			t.Errorf("kv.set%s: got %+v, %v", option, set, err)
		}
		var appended wire.StreamAppendBatchRequest
		_, err = s.run(t, "stream.append", `{"route":"stream://a/b/c","records":[{"body":""}]`+option+"}")
		if err != errSent || appended.DecodeValue(s.last) != nil || appended.Sync != want {
			t.Errorf("stream.append%s: got %+v, %v", option, appended, err)
		}
	}
}

func TestMissingEndpointNamesTheAlternative(t *testing.T) {
	for name, want := range map[string]string{
		"lease.acquire": "kv.hold", "rpc.serve": "queue.receive", "kv.begin": "commit.apply", "queue.ack": "queue.complete",
		"queue.enqueue": "Use queue.send.", "queue.recieve": "did you mean queue.receive?",
	} {
		if _, p := Find(name); p == nil || p.Status != http.StatusNotFound || !strings.Contains(p.Message, want) {
			t.Errorf("%s: got %v, want %s", name, p, want)
		}
	}
}
