package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestHeadWorksWhereGetDoes(t *testing.T) {
	r := start(t)
	file := member(r.dial().send("POST "+uploadPath, strings.Repeat("x", 100_000), rawType).expect(200), "id")
	for path, want := range map[string]string{
		"openapi.json": "200 application/json",
		"attachment.download?size=100000&id=" + file:        "200 application/octet-stream 100000",
		"attachment.download?id=" + strings.Repeat("1", 32): "404 application/problem+json",
		"notice.subscribe?selector=notice://**":             "200 text/event-stream",
		"stream.follow?selector=stream://**":                "200 text/event-stream",
		"queue.follow?route=queue://a/b/c&id=1":             "200 text/event-stream",
		"queue.send":                                        "405 application/problem+json",
	} {
		c := r.dial().send("HEAD "+path, "", "Connection: close")
		response, err := http.ReadResponse(c.in, &http.Request{Method: http.MethodHead})
		r.must(err)
		r.contains(fmt.Sprintln(response.StatusCode, response.Header.Get("Content-Type"), response.ContentLength), want)
		c.expectClosed()
	}
}

func TestPreflightAllowsTheHeadersOfTracing(t *testing.T) {
	r := start(t, "--websocket-origin", "https://app.example")
	header := r.dial().send("OPTIONS queue.send", "", "Origin: https://app.example").head(204).Header
	r.contains(header.Get("Access-Control-Allow-Headers"), "traceparent", "tracestate", "baggage")
}

func TestEventSourceStopsAfterAJobsEnd(t *testing.T) {
	r := start(t)
	const path = "queue.follow?route=queue://a/b/c&id=1"
	stream := r.follow(path)
	stream.next("unknown")
	id := strings.Fields(stream.next("id: ", "event: end"))[1]
	r.dial().send("GET "+path, "", "Last-Event-ID: "+id).expect(204)
}

func TestFollowedRecordsHaveTheirLargeBodies(t *testing.T) {
	r := start(t, "--limit", "http_bodies_total_bytes_max=2MiB")
	body := `"body":"` + strings.Repeat("x", 700_000) + `"`
	for range 4 { // more than a reply, and than the broker's room
		r.dial().call("stream.append", `"route":"stream://a/b/c","records":[{`+body+`}]`)
	}
	r.follow("stream.follow?selector=stream://a/b/c").next(`"body_file"`)
	stream := r.follow("stream.follow?selector=stream://a/b/c&inline=true")
	for range 4 {
		stream.next(body)
	}
	r.dial().send("GET stream.follow?selector=stream://a/b/c&inline=yes", "").expect(400, `"member":"inline"`)
}

func TestLeasesAreListedInPages(t *testing.T) {
	r := start(t)
	holder := rawclient.Dial(t, rawclient.TCP, r.broker.Addresses()["tcp"])
	var held, listed []string
	for i := range bounds.LeaseListPageMax + 100 {
		held = append(held, fmt.Sprintf("lease://a%d/b/%d", i%7, i))
		holder.Request(0, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: held[i], OwnerID: "o", TTL: 30})
		holder.Expect(0, wire.TypeLeaseAcquire)
	}
	c, after := r.dial(), ""
	for pages := 1; pages <= 3; pages++ {
		var page struct {
			Leases []struct{ Route string }
			Next   string
		}
		r.must(json.Unmarshal([]byte(c.call("lease.list", `"selector":"lease://*/b/*","page_size":200,"after":"`+after+`"`)), &page))
		if len(page.Leases) != 200 || (page.Next == "") != (pages == 3) {
			t.Fatalf("page %d has %d leases, and the next %q", pages, len(page.Leases), page.Next)
		}
		for _, lease := range page.Leases {
			listed = append(listed, lease.Route)
		}
		after = page.Next
	}
	slices.Sort(held)
	if !slices.Equal(listed, held) {
		t.Errorf("listed %v", listed)
	}
	c.send("POST lease.list", `{"selector":"lease://**","page_size":0}`).expect(400, "lease_list_page_max")
}

func TestSmallRequestsHaveRoomBesideLargeBodies(t *testing.T) {
	r := start(t, "--auth", "token", "--limit", "http_bodies_total_bytes_max=2MiB")
	dev, worker := r.bearer("dev", "queue://**"), r.dial()
	worker.send("POST queue.send", job, dev).expect(200)
	receipt := member(worker.send("POST queue.receive", "{"+jobs+"}", dev).expect(200), "receipt")

	// Waiting requests keep their bodies, and fill the room.
	parked := 0
	for size := 1 << 19; size > 0; {
		body := `{` + jobs + `,"wait":"20s"}`
		c := r.dial().send("POST queue.receive", body+strings.Repeat(" ", bounds.HTTPSmallBodyBytes+size-len(body)), dev)
		var answered atomic.Bool
		go func() {
			_, _ = c.in.Peek(1) // it ends with the test
			answered.Store(true)
		}()
		r.await("a wait or a rejection", func(l broker.Load) bool { return answered.Load() || int(l.Parked) > parked })
		if answered.Load() {
			size /= 2
		} else {
			parked++
		}
		r.await("the end of a rejected request", func(l broker.Load) bool { return int(l.Session.Sessions) == parked })
	}
	r.dial().send("POST queue.send", job+strings.Repeat(" ", bounds.HTTPSmallBodyBytes), dev).expect(503)
	reserved := fmt.Sprintf(`{%s,"receipt":%q`, jobs, receipt)
	worker.send("POST queue.extend", reserved+"}", dev).expect(200)
	worker.send("POST queue.complete", reserved+`,"result":"`+strings.Repeat("x", bounds.QueueResultBytesMax)+`"}`, dev).expect(200)
}
