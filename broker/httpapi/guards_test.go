package httpapi_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const job = `{` + jobs + `,"body":"x"}`

func TestOffUnlessConfigured(t *testing.T) {
	r := start(t, "--http-api=false")
	if status, body := brokertest.Get(t, r.broker.Addresses()["http"], "/v1/openapi.json", ""); status != 400 || !strings.Contains(body, "--http-api") {
		t.Errorf("got %d %s", status, body)
	}
	if strings.Contains(r.admin("/metrics"), `transport="http"`) {
		t.Error("the API has metrics")
	}
}

func TestForeignPagesChangeAndReadNothing(t *testing.T) {
	r := start(t, "--websocket-origin", "https://app.example", "--http-api-host", "Fitz.Example")
	for _, header := range []string{
		"Origin: https://evil.example", "Origin: null", "Origin: https://app.example\r\nOrigin: https://evil.example",
		"Host: evil.example", "Host: localhost.evil.example:4190", "Host: 192.0.2.1", "Sec-Fetch-Site: cross-site",
	} {
		r.dial().send("POST queue.send", job, header).expect(403)
		r.dial().send("GET notice.subscribe?selector=notice://**", "", header).expect(403)
		if h := r.dial().send("OPTIONS queue.send", "", header).head(403).Header; h.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: %v", header, h)
		}
	}
	for _, simple := range []string{"", "text/plain;application/json", "application/x-www-form-urlencoded", "multipart/form-data"} {
		r.dial().send("POST queue.send", job, "Content-Type: "+simple).expect(415, "application/json")
		r.dial().send("POST attachment.upload?route=queue://a/b/c", "x", "Content-Type: "+simple).expect(415)
	}
	r.dial().send("GET queue.send", "").expect(405)
	r.dial().call("queue.receive", jobs, `"jobs":[]`)

	for _, header := range []string{"Origin: https://app.example", "Host: fitz.example:8080", "Host: [::1]:1"} {
		r.dial().send("POST queue.send", job, header).expect(200)
	}
	h := r.dial().send("OPTIONS queue.send", "", "Origin: https://app.example").head(204).Header
	if h.Get("Access-Control-Allow-Origin") != "https://app.example" || h.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("preflight: %v", h)
	}
}

func TestMalformedHeadsAreNamed(t *testing.T) {
	r := start(t)
	for request, want := range map[string]string{
		"GET notice.subscribe":                           "selector",
		"GET notice.subscribe?selectr=a":                 "takes selector",
		"GET notice.subscribe?selector=a&selector=b":     "once",
		"GET notice.subscribe?selector=%ff":              "UTF-8",
		"GET notice.subscribe?selector=%":                "malformed",
		"GET stream.follow?selector=stream://**&from=-1": "from",
		"GET queue.follow?route=queue://a/b/c":           `"id"`,
		"GET attachment.download?id=00":                  "32 hexadecimal",
		"POST queue.send?delay=1s":                       "delay",
	} {
		r.dial().send(request, "").expect(400, want)
	}
	r.dial().send("GET openapi.json", "x").expect(400, "no body")
	r.dial().send("POST queue.send", job, "Content-Encoding: gzip").expect(415)
	r.dial().send("POST queue.send", job, "X: "+strings.Repeat("x", 2*bounds.HTTPHeaderBytesMax)).expect(431, "http_header_bytes_max")
}

func TestAuthenticationPrecedesTheBody(t *testing.T) {
	r := start(t, "--auth", "token")
	valid := r.bearer("dev", "queue://**")
	for _, header := range []string{
		"Cookie: " + valid, valid + "x", valid + "\r\n" + valid, "Authorization: Basic YTpi", "Authorization: Bearer fitz-ticket:a",
	} {
		response := r.dial().send("POST queue.send", "", header, "Content-Length: 100", "Expect: 100-continue").head(401)
		challenge := "Bearer"
		if strings.HasPrefix(header, "Authorization: Bearer") {
			challenge += ` error="invalid_token"`
		}
		if !response.Close || response.Header.Get("WWW-Authenticate") != challenge {
			t.Errorf("%s: %+v", header, response)
		}
	}
	if !r.dial().send("GET openapi.json", "").head(200).Close {
		t.Error("a stranger keeps its connection")
	}
}

func TestBodyLimit(t *testing.T) {
	r := start(t)
	full := job + strings.Repeat(" ", bounds.HTTPBodyBytesMax-len(job))
	r.dial().send("POST queue.send", full).expect(200)
	r.dial().send("POST queue.send", "", fmt.Sprint("Content-Length: ", len(full)+1)).expect(413, "http_body_bytes_max")
}

func TestEndlessBodiesEnd(t *testing.T) {
	r := start(t, "--limit", "attachment_bytes_max=2MiB", "--limit", "connect_wait_ms=1s")
	chunk := fmt.Appendf(nil, "8000\r\n%32768s\r\n", "")
	for path, contentType := range map[string]string{"queue.send": "Content-Type: application/json", uploadPath: rawType} {
		c := r.dial().send("POST "+path, "", contentType, "Transfer-Encoding: chunked")
		stopped := make(chan error, 1)
		go func() {
			var err error
			for pace := time.Tick(time.Millisecond); err == nil; <-pace {
				_, err = c.conn.Write(chunk)
			}
			stopped <- err
		}()
		c.expect(413)
		if err := <-stopped; errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection stayed open", path)
		}
	}
	r.awaitNoSession()
}

func TestDeepNestingIsRejected(t *testing.T) {
	const depth = 400_000
	body := `{` + jobs + `,"body_json":` + strings.Repeat("[", depth) + strings.Repeat("]", depth) + `}`
	start(t).dial().send("POST queue.send", body).expect(400, "http_json_depth_max")
}

func TestSlowSendersAndIdleConnectionsEndButWaitsDoNot(t *testing.T) {
	r := start(t, "--limit", "session_read_timeout_ms=1s", "--limit", "http_idle_ms=1s")
	waiting := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"20s"}`)
	r.awaitParked()
	idle := r.dial()
	idle.call("queue.receive", jobs)
	stalled := r.dial().send("POST "+uploadPath, "x", rawType, "Content-Length: 2")
	r.dial().send("POST queue.send", job, "Content-Length: 1000").expect(408, "session_read_timeout_ms")
	stalled.expect(408)
	idle.expectClosed()
	r.dial().call("queue.send", jobs+`,"body":"whole"`)
	waiting.expect(200, "whole")
	r.awaitNoSession()
}

func TestBodiesShareOneLimit(t *testing.T) {
	r := start(t, "--auth", "token", "--limit", "http_bodies_total_bytes_max=2MiB")
	dev, ops, padding := r.bearer("dev", "queue://**"), r.bearer("ops", "queue://**"), strings.Repeat(" ", 1_000_000)
	for range 3 { // a declared length takes no memory
		r.dial().send("POST queue.send", "", dev, "Content-Length: 1000000", "Expect: 100-continue").head(100)
	}
	holder := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"20s"}`+padding, dev)
	r.awaitParked()
	r.dial().send("POST queue.send", padding[:512<<10], dev, "Content-Length: 1000000").expect(503, "http_bodies_total_bytes_max")
	r.dial().send("POST queue.send", job+padding[:200_000], ops).expect(200)
	r.dial().send("POST queue.send", job, dev).expect(200)
	holder.expect(200)
	holder.send("POST queue.send", job+padding, dev).expect(200)
}

func TestStreamingRoutesNeedTheirPermission(t *testing.T) {
	r := start(t, "--auth", "token")
	for request, permission := range map[string]string{
		"GET notice.subscribe?selector=notice://a/**": "notice://%s/**#read",
		"GET stream.follow?selector=stream://a/**":    "stream://%s/**#read",
		"GET queue.follow?route=queue://a/b/c&id=1":   "queue://%s/**#await",
		"POST " + uploadPath:                          "queue://%s/**#send",
	} {
		r.dial().send(request, "", rawType).expect(401)
		r.dial().send(request, "", rawType, r.bearer("dev", fmt.Sprintf(permission, "other"))).expect(403)
		r.dial().send(request, "", rawType, r.bearer("dev", fmt.Sprintf(permission, "a"))).head(200)
	}
	dev := r.bearer("dev", "queue://**")
	download := "GET attachment.download?id=" + member(r.dial().send("POST "+uploadPath, "x", rawType, dev).expect(200), "id")
	r.dial().send(download, "", r.bearer("ops", "queue://**")).expect(404)
	r.dial().send(download, "", dev).expect(200, "x")
}

func TestClientThatSendsEverythingFirstGetsItsRejection(t *testing.T) {
	r := start(t, "--auth", "token")
	body := strings.Repeat(" ", 12<<20) // more than the sockets hold
	r.dial().send("POST queue.send", body).expect(401)
	r.dial().send("POST queue.send", body, r.bearer("dev", "queue://**")).expect(413)
}

func TestIdleConnectionsGiveWay(t *testing.T) {
	r := start(t, "--limit", "connections_max=4")
	waiting := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"20s"}`)
	r.awaitParked()
	for range 10 {
		r.dial().call("queue.receive", jobs)
	}
	r.dial().send("POST queue.send", job).expect(200)
	waiting.expect(200, "receipt")
}

func TestTransfersLeaveRoomForOtherRequests(t *testing.T) {
	r := start(t, "--limit", "http_bodies_total_bytes_max=2MiB")
	begin := func() *client {
		return r.dial().send("POST "+uploadPath, "", rawType, "Content-Length: 1", "Expect: 100-continue")
	}
	for range 4 {
		begin().head(100)
	}
	begin().expect(503, "half of http_bodies_total_bytes_max")
	r.dial().send("POST queue.send", job+strings.Repeat(" ", 900_000)).expect(200)
}
