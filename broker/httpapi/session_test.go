package httpapi_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A proxy sends the requests of many users over one connection.
func TestEachRequestHasItsOwnCredential(t *testing.T) {
	r := start(t, "--auth", "token")
	c := r.dial()
	c.send("POST queue.send", job, r.bearer("dev", "queue://**"), "Host: any.example").expect(200)
	c.send("POST queue.send", job, r.bearer("dev", "kv://**")).expect(403)
	c.send("POST queue.receive", "{"+jobs+"}", r.bearer("ops", "queue://**")).expect(200, `"jobs":[]`)
	r.contains(r.admin("/metrics"), `fitz_family_connections{family="1"} 0`, `fitz_family_connections{family="2"} 1`)
	c.send("POST queue.send", job).expect(401, "Authorization")
	c.expectClosed()
}

func TestKeptAliveConnectionCanBeUpgraded(t *testing.T) {
	r := start(t)
	c := r.dial()
	c.send("POST queue.send", job, "Connection: Upgrade", "Upgrade: h2c").expect(200)
	r.clock.Advance(2 * bounds.ConnectWaitMs * time.Millisecond)
	c.send("GET ws", "", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==").head(101)
	r.await("the session", func(l broker.Load) bool { return l.Session.Sessions == 1 })
	r.clock.Advance(time.Millisecond)
	_, err := c.conn.Write([]byte{0x82, 0x83, 0, 0, 0, 0, byte(wire.TypeConnect), 0, 0})
	r.must(err)
	if frame, err := c.in.Peek(3); err != nil || frame[2] != byte(wire.TypeServerHello) {
		t.Fatalf("got %x, %v", frame, err)
	}
	r.contains(r.admin("/metrics"), `fitz_family_connections{family="1"} 1`)
}

func TestDisconnectCancelsAWait(t *testing.T) {
	r := start(t)
	gone := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"20s"}`)
	r.awaitParked()
	r.must(gone.conn.Close())
	r.awaitNoSession()
	r.dial().send("POST queue.send", job).expect(200)
	r.dial().call("queue.receive", jobs, `"attempt":1`)
}

func TestReplyThatCannotBeWrittenReleasesItsJobs(t *testing.T) {
	// A pipe has no buffer, so the broker's write fails when the client leaves in the middle of it.
	pipes := transport.NewHandoff(&net.TCPAddr{})
	listener := config.Listener{
		Name: "pipes", Transport: config.TransportWebSocket, Host: "localhost", Auth: config.AuthAnonymous, HTTPAPI: true,
	}
	r := startWith(t, []broker.Option{broker.WithListener(listener, pipes)})
	r.dial().send("POST queue.send", job).expect(200)
	near, far := net.Pipe()
	r.must(pipes.Pass(t.Context(), far))
	r.clientOn(near).send("POST queue.receive", "{"+jobs+"}")
	_, err := near.Read(make([]byte, 1))
	r.must(errors.Join(err, near.Close()))
	r.awaitNoSession()
	r.dial().call("queue.receive", jobs, `"attempt":1`)
}

func TestBatchIsReceivedUnderTheSmallestReadPause(t *testing.T) {
	c := start(t, "--limit", "session_read_pause_frames=1").dial()
	for range 20 {
		c.send("POST queue.send", job).expect(200)
	}
	if got := strings.Count(c.call("queue.receive", jobs+`,"count":20`), "receipt"); got != 20 {
		t.Errorf("%d jobs", got)
	}
}

func TestDrainEndsWaitsAndFinishesWrites(t *testing.T) {
	r := start(t)
	idle := r.dial()
	idle.call("queue.receive", jobs)
	waiting := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"20s"}`)
	r.awaitParked()
	streams := []events{r.follow("notice.subscribe?selector=notice://**"), r.follow("stream.follow?selector=stream://**")}
	writing := r.dial().send("POST queue.send", "", fmt.Sprint("Content-Length: ", len(job)), "Expect: 100-continue")
	writing.head(100)

	var stopping sync.WaitGroup
	stopping.Go(func() { r.broker.Shutdown(t.Context()) })
	waiting.expect(503, `"retryable":true`, `"outcome":"rejected"`)
	for _, stream := range streams {
		stream.next("event: error", `"retryable":true`)
	}
	if response := idle.send("POST queue.send", job).head(503); response.Header.Get("Retry-After") == "" || !response.Close {
		t.Errorf("%+v", response)
	}
	_, err := io.WriteString(writing.conn, job)
	r.must(err)
	writing.expect(200)
	stopping.Wait() // although the clock stands still, and the grace never ends
}

func TestExpiredTokenEndsOpenRequests(t *testing.T) {
	r := start(t, "--auth", "token")
	token := r.bearer("dev", "notice://**", "queue://**")
	stream := r.follow("notice.subscribe?selector=notice://**", token)
	r.clock.Advance(55 * time.Second) // beyond session_idle_ms
	waiting := r.dial().send("POST queue.receive", `{`+jobs+`,"wait":"30s"}`, token)
	r.awaitParked()
	stalled := r.dial().send("POST queue.send", "", token, "Content-Length: 1", "Expect: 100-continue")
	stalled.head(100)
	r.clock.Advance(20 * time.Second)
	stream.next("event: error", `"status":401`)
	waiting.expect(401, `"outcome":"unknown"`)
	stalled.expectClosed()
	r.awaitNoSession()
}

func TestRequestsFloodNeitherLogNorConsole(t *testing.T) {
	r := start(t)
	before, c := r.log.String(), r.dial()
	for range 20 {
		c.send("POST queue.send", job).expect(200)
		c.send("POST queue.send", "{").expect(400)
	}
	r.awaitNoSession()
	if after := r.log.String(); after != before {
		t.Errorf("logged: %s", after[len(before):])
	}
	r.contains(r.admin("/metrics"), `fitz_http_requests_total{status="400"} 20`)
	r.follow("notice.subscribe?selector=notice://**")
	if clients := r.admin("/v1/sessions"); strings.Contains(clients, `"http"`) {
		t.Errorf("a new request is listed: %s", clients)
	}
	r.clock.Advance(time.Second)
	r.contains(r.admin("/v1/sessions"), `"http"`)
}

// the end of a request is not the loss of a worker.
func TestWorkerCountsBetweenItsRequests(t *testing.T) {
	r := start(t, "--limit", "queue_stall_ms=2s")
	c := r.dial()
	expectAfter := func(d time.Duration, cause string) {
		t.Helper()
		r.awaitNoSession()
		r.clock.Advance(d)
		if info := c.call("queue.info", jobs, cause); strings.Contains(info, `"held_slot"`) {
			t.Errorf("a slot is held: %s", info)
		}
	}
	for range 2 {
		c.send("POST queue.send", job).expect(200)
	}
	receipt := member(c.call("queue.receive", jobs+`,"reservation":"1h"`), "receipt")
	expectAfter(10*time.Minute, "backlog")
	c.call("queue.complete", fmt.Sprintf(`%s,"receipt":%q`, jobs, receipt))
	expectAfter(59*time.Second, "backlog")
	expectAfter(time.Second, "no_worker")
}
