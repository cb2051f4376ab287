package endpoint_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	jobs   = `"route":"queue://a/b/c"`
	keys   = `"route":"kv://a/b/c"`
	parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
)

func TestReservationOutlastsItsRequestUntilItIsSettledOrExpires(t *testing.T) {
	c := start(t)
	id := pick(c.ok("queue.send", jobs+`,"body_json":{"n": 1.0},"delay":"1.5s","keep_finished":"1d"`, `"duplicate":false`), "id")
	c.ok("queue.get", jobs+id, `"state":"delayed"`, `"ready_at":"2030-01-01T00:00:01.500Z"`)
	c.clock.Advance(2 * time.Second)
	receipt := pick(c.ok("queue.receive", jobs, jobs, `"body":"{\"n\": 1.0}"`, `"reservation":"30s"`), "receipt")
	c.ok("queue.progress", jobs+receipt+`,"progress":"half"`)
	c.ok("queue.extend", jobs+receipt+`,"reservation":"1m"`, `"60s"`)
	c.clock.Advance(59 * time.Second)
	c.ok("queue.get", jobs+id, `"state":"running"`, `"progress":"half"`)
	c.clock.Advance(2 * time.Second)
	c.expect(409, "queue.reject", jobs+receipt, "queue.inflight_expired", `"retryable":false`)
	c.expect(409, "queue.extend", jobs+receipt, "queue.inflight_expired", "has expired")

	c.ok("queue.release", jobs+pick(c.ok("queue.receive", `"route":"queue://a/*/*"`, jobs, `"attempt":2`), "receipt"))
	c.ok("queue.snooze", jobs+pick(c.ok("queue.receive", jobs, `"attempt":2`), "receipt")+`,"delay":"0s"`)
	c.ok("queue.retry", jobs+pick(c.ok("queue.receive", jobs, `"attempt":2`), "receipt")+`,"delay":"0s","reason":"why"`)
	receipt = pick(c.ok("queue.receive", jobs, `"attempt":3`, `"last_error":"why"`), "receipt")
	c.ok("queue.complete", jobs+receipt+`,"result_base64":"/w=="`)
	c.ok("queue.wait", jobs+id, `"state":"completed"`, `"result_base64":"/w=="`)
	for _, name := range []string{"queue.complete", "queue.retry", "queue.extend"} {
		c.expect(404, name, jobs+receipt, "queue.message_not_found", "already completed")
	}
}

// A proxy may take a backend out of service for all families after a 503.
func TestFullQueueIsNoServerError(t *testing.T) {
	c := start(t, "--limit=queue_depth_max=1")
	c.ok("queue.send", jobs+`,"body":""`)
	c.expect(429, "queue.send", jobs+`,"body":""`, "queue.full", `"retryable":true`)
}

func TestBodyThatFitsNoDeliveryIsFetched(t *testing.T) {
	c := start(t)
	body := `"body":"` + strings.Repeat("x", bounds.QueueBodyMax-len("queue://a/b/c")) + `"`
	c.ok("queue.send", jobs+","+body)
	c.ok("queue.receive", jobs, body)
}

func TestIdempotencyKeyIsTheKeyOfASend(t *testing.T) {
	c := start(t)
	keyed := c.with("Idempotency-Key", `"k"`)
	id := pick(keyed.ok("queue.send", jobs+`,"body":"x"`, `"duplicate":false`), "id")
	c.ok("queue.send", jobs+`,"body":"x","key":"k"`, id[1:], `"duplicate":true`)
	keyed.expect(400, "queue.send", jobs+`,"body":"x","key":"other"`, "differs")
	keyed.expect(400, "kv.increment", keys+`,"key":"n","amount":1`, "has no idempotency key")
	keyed.ok("kv.get", keys+`,"key":"n"`, `{"found":false,"version":"0"}`)
}

func TestTraceContextReachesTheJobIfItHasRoom(t *testing.T) {
	c := start(t)
	traced := c.with("traceparent", parent, "tracestate", "a=b")
	full := `"headers":{"a":"` + strings.Repeat("x", bounds.QueueHeadersBytesMax-20) + `"}`
	traced.ok("queue.send_many", jobs+`,"entries":[{"body":"1"},{"body":"2","headers":{"traceparent":"own"}},{"body":"3",`+full+`}]`)
	c.with("traceparent", "00-bad").ok("queue.send", jobs+`,"body":"4"`)
	c.ok("queue.receive", jobs+`,"count":4`,
		`{"traceparent":"`+parent+`","tracestate":"a=b"}`, `{"traceparent":"own"}`, full, `Z","body":"4"`)
}

func TestLimitsOfTheOperatorApply(t *testing.T) {
	c := start(t, "--limit=queue_delay_secs_max=10", "--limit=queue_reservation_secs_max=1000000")
	c.expect(400, "queue.send", jobs+`,"body":"","delay":"11s"`, "to 10s", `"member":"delay"`)
	c.ok("queue.receive", jobs+`,"reservation":"1000000s"`)
}

func TestBatchesMayExceedOneRecord(t *testing.T) {
	c := start(t)
	body := `"body":"` + strings.Repeat("x", 30_000) + `"`
	c.ok("queue.send_many", jobs+`,"entries":[`+strings.Repeat("{"+body+"},", 4)+`{"body":"last","priority":1}]`)
	c.ok("commit.apply", `"parts":[`+strings.Repeat(`,{"send":{`+jobs+","+body+"}}", 3)[1:]+"]")
	c.ok("queue.info", jobs, `"ready":"8"`)
	c.ok("queue.receive", jobs+`,"count":2`, `"last"`, body)
}

func TestFilesStayWithTheirItems(t *testing.T) {
	c := start(t)
	one, two := c.upload("queue://a/b/c", "1"), c.upload("queue://a/b/c", "22")
	c.ok("queue.send_many", jobs+`,"entries":[{"body":"a"},{"body_file":`+one+`},{"body":"c","attachment":`+two+`}]`)
	c.ok("queue.receive", jobs+`,"count":3`, `"body":"a"}`, `"body_file":`, `size=1"}}`, `"c","attachment":`, "size=2")
}

func TestCommitReportsSignedResultsAndTheRejectedPart(t *testing.T) {
	c := start(t)
	c.ok("queue.send", jobs+`,"body":""`)
	receipt := pick(c.ok("queue.receive", jobs), "receipt")
	parts := `"parts":[{"increment":{` + keys + `,"key":"n","amount":"-9007199254740993"}},{"complete":{` + jobs + receipt + `}}]`
	c.ok("commit.apply", parts, `["-9007199254740993","0"]`)
	c.expect(404, "commit.apply", parts, `"member":"parts[1]"`)
	c.ok("kv.get", keys+`,"key":"n"`, `"value":"-9007199254740993"`)
}

func TestScanPagesThroughTheSameKeysInBothDirections(t *testing.T) {
	c := start(t)
	for _, key := range []string{"a", "b", "b1", "b2", "c"} {
		c.ok("kv.set", keys+`,"value":"","key":"`+key+`"`)
	}
	for members, want := range map[string]string{
		``: "a b b1 b2 c", `,"prefix":"b"`: "b b1 b2", `,"start":"b1","end":"c"`: "b1 b2",
		`,"prefix":"b","start":"a","end":"b2"`: "b b1", `,"start":"c","end":"a"`: "", `,"prefix_base64":"/w=="`: "",
	} {
		forward, backward := c.scan(members), c.scan(members+`,"reverse":true`)
		slices.Reverse(backward)
		if strings.Join(forward, " ") != want || !slices.Equal(forward, backward) {
			t.Errorf("%s: got %v and %v, want %s", members, forward, backward, want)
		}
	}
}

func (c client) scan(members string) (found []string) {
	for after := ""; len(found) < 10; {
		var page struct {
			Pairs []struct{ Key string }
			Next  *string
		}
		if err := json.Unmarshal([]byte(c.ok("kv.scan", keys+`,"page_size":2`+members+after)), &page); err != nil {
			c.Fatal(err)
		}
		for _, pair := range page.Pairs {
			found = append(found, pair.Key)
		}
		if page.Next == nil {
			break
		}
		after = fmt.Sprintf(`,"after":%q`, *page.Next)
	}
	return found
}

func TestHeldKeyOutlastsItsRequest(t *testing.T) {
	c, key := start(t), keys+`,"key":"lock"`
	holder := pick(c.ok("kv.hold", key+`,"ttl":"10s"`), "holder")
	c.clock.Advance(9 * time.Second)
	c.ok("kv.extend", key+holder)
	c.clock.Advance(9 * time.Second)
	c.expect(409, "kv.hold", key+`,"ttl":"10s"`, "kv.key_exists")
	c.ok("kv.release", key+holder, `"released":true`)
	c.expect(409, "kv.extend", key+holder, "kv.hold_lost")
}

func TestReadFiltersByType(t *testing.T) {
	c := start(t)
	c.ok("stream.append", `"route":"stream://a/b/c","records":[{"body":"","type":"x"},{"body":"","type":"yes"},{"body":"","type":"z"}]`)
	for _, filter := range []string{`"types":["yes","no"]`, `"except_types":["x","z"]`, `"type_prefix":"y"`, `"from":1,"page_size":1`} {
		c.ok("stream.read", `"selector":"stream://a/b/c",`+filter, `[{"route":"stream://a/b/c","resource_offset":"1"`, `"yes"}]`)
	}
}

func TestCallReachesAWorkerOfAnSDK(t *testing.T) {
	c, route := start(t, "--limit=http_body_bytes_max=200000"), `"route":"rpc://a/b/c"`
	c.expect(404, "rpc.call", route, "rpc.route_not_registered", `"retryable":true`)
	worker := must(fitz.Connect(t.Context(), "tcp://"+c.addresses["tcp"]))
	defer worker.Close()
	must(worker.RPC().Serve(t.Context(), "rpc://a/b/c", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
		if len(r.Body) == 0 {
			return nil, errors.New("no body")
		}
		return slices.Repeat(r.Body, 2), r.Send([]byte(r.Headers["traceparent"]))
	}, nil))
	c.with("traceparent", parent).ok("rpc.call", route+`,"body":"hi"`, `{"body":"`+parent+`hihi"}`)
	c.expect(502, "rpc.call", route, "no body", `"outcome":"unknown"`)

	block := strings.Repeat("x", bounds.AttachmentBlockBytes)
	file := c.upload("rpc://a/b/c", block)
	c.ok("rpc.call", route+`,"body_file":`+file, `"`+block+block+`"`)
	c.ok("rpc.call", route+`,"body":"`+block+block[:20_000]+`"`, `"`+block+block+block[:40_000]+`"`)
	c.expect(502, "rpc.call", route+`,"body_file":`+c.upload("rpc://a/b/c", block+block), "http_body_bytes_max")
	c.expect(400, "rpc.call", route+`,"body_file":{"size":5`+pick(file, "id")+"}", "body_file.size")
	c.expect(404, "rpc.call", route+fmt.Sprintf(`,"attachment":{"size":5,"id":"%032d"}`, 1))
}

func TestReplyOfACallCountsAsBodyMemory(t *testing.T) {
	c, route := start(t, "--limit=http_body_bytes_max=2MiB", "--limit=http_bodies_total_bytes_max=2MiB"), `"route":"rpc://a/b/c"`
	worker := must(fitz.Connect(t.Context(), "tcp://"+c.addresses["tcp"]))
	defer worker.Close()
	must(worker.RPC().Serve(t.Context(), "rpc://a/b/c", func(context.Context, *fitz.RPCRequest) ([]byte, error) {
		return slices.Repeat([]byte("x"), 1_500_000), nil
	}, nil))
	c.expect(503, "rpc.call", route+strings.Repeat(" ", 1_000_000), "http_bodies_total_bytes_max", `"outcome":"unknown"`)
	c.ok("rpc.call", route)
}
