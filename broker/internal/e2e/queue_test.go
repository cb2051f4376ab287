package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const jobQueue = "queue://r/a/jobs"

// startWith is start with options, and with a data directory unless dir is empty.
func startWith(tb testing.TB, dir string, options []broker.Option, args ...string) *broker.Broker {
	tb.Helper()
	c := load(tb, append([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"}, args...)...)
	if dir != "" {
		options = append(options, broker.WithDisk(func() (store.Engine, error) {
			return disk.Open(disk.Options{Dir: dir, Limits: &c.Limits, Fail: func(err error) { panic(err) }})
		}))
	}
	b, err := broker.Start(tb.Context(), c, options...)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(b.Close)
	return b
}

func connectTCP(tb testing.TB, b *broker.Broker) *rawclient.Client {
	c := rawclient.Dial(tb, rawclient.TCP, address(b, rawclient.TCP))
	c.Connect()
	return c
}

func expectSuccess(tb testing.TB, c *rawclient.Client, typ wire.MessageType) {
	tb.Helper()
	if value := c.Expect(0, typ); value[0] != 0 {
		tb.Fatalf("%v: %q", typ, value)
	}
}

// enqueueCopies enqueues a message n times, in bursts.
func enqueueCopies(tb testing.TB, c *rawclient.Client, n int, m wire.QueueEnqueueRequest) {
	tb.Helper()
	frame := string(c.Framed(rawclient.Encode(tb, wire.TypeQueueEnqueue, &m)))
	for burst := min(n, 250); n > 0; burst = min(n, burst) {
		c.Raw([]byte(strings.Repeat(frame, burst)))
		for range burst {
			expectSuccess(tb, c, wire.TypeQueueEnqueue)
		}
		n -= burst
	}
}

func reserveFrom(queue string, wait uint64) *wire.QueueReserveRequest {
	return &wire.QueueReserveRequest{Selector: queue, Reservation: 3600, Wait: wait, HasWait: true}
}

// expectMessage receives the reply of a RESERVE with one message.
func expectMessage(tb testing.TB, c *rawclient.Client, label uint64) wire.QueueReservedMessage {
	tb.Helper()
	var reply wire.QueueReserveReply
	if err := reply.DecodeValue(c.Expect(label, wire.TypeQueueReserve)); err != nil || len(reply.Messages) != 1 {
		tb.Fatalf("%+v, %v", reply, err)
	}
	return reply.Messages[0]
}

// Q-19, W-40, W-41: a burst without labels is answered in order, each RESERVE sees its ENQUEUE, and no hint comes before its reply.
func TestBurstOfEnqueueAndReserve(t *testing.T) {
	const burst = 600 // beyond session_in_flight_max
	each(t, func(t *testing.T, _ *broker.Broker, dial func() *rawclient.Client) {
		c := dial()
		c.Connect()
		c.Request(0, wire.TypeQueueSubscribe, &wire.QueueSubscribeRequest{Pattern: jobQueue})
		expectSuccess(t, c, wire.TypeQueueSubscribe)
		var frames []byte
		for i := range burst {
			frames = append(frames, c.Framed(rawclient.Encode(t, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue, Body: fmt.Append(nil, i)}))...)
			frames = append(frames, c.Framed(rawclient.Encode(t, wire.TypeQueueReserve, reserveFrom(jobQueue, 0)))...)
		}
		c.Raw(frames)
		got := map[wire.MessageType]int{}
		for range 3 * burst {
			frame := c.Receive()
			var reply wire.QueueReserveReply
			if frame.Type == wire.TypeQueueReserve {
				if err := reply.DecodeValue(frame.Value); err != nil || len(reply.Messages) != 1 || string(reply.Messages[0].Body) != fmt.Sprint(got[frame.Type]) {
					t.Fatalf("reply %d: %+v, %v", got[frame.Type], reply, err)
				}
			}
			if got[frame.Type]++; got[frame.Type] > got[wire.TypeQueueEnqueue] {
				t.Fatalf("%v comes early: %v", frame.Type, got)
			}
		}
	})
}

// a consumer that has fallen behind gets the message that passed it by when it reads again.
func TestParkedRequestOfAStoppedReader(t *testing.T) {
	const bulk, n, parked = "queue://r/a/bulk", 250, 50
	b := start(t, "--limit", "session_read_pause_bytes=1")
	producer, c := connectTCP(t, b), connectTCP(t, b)
	_ = c.Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
	enqueueCopies(t, producer, n, wire.QueueEnqueueRequest{Route: bulk, Body: make([]byte, 60_000)})
	for i := range uint64(parked) {
		c.Request(1+i, wire.TypeQueueReserve, reserveFrom(jobQueue, 30))
	}
	for range n {
		c.Request(0, wire.TypeQueueReserve, reserveFrom(bulk, 0))
	}
	eventually(t, "nothing is reserved", func() bool { return b.Status().Queue.Reserved > 0 })
	sent := 0
	eventually(t, "no request is skipped", func() bool { // until the socket takes no more
		if err := b.Settle(t.Context()); err != nil || sent == parked {
			t.Fatal(sent, err)
		}
		enqueueCopies(t, producer, 1, wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("late")})
		sent++
		return int(b.Status().Queue.Parked) > parked-sent
	})
	for range n + sent {
		if got := c.Receive(); got.Label != 0 && !strings.HasSuffix(string(got.Value), "late") {
			t.Fatalf("%q", got.Value)
		}
	}
}

//
func TestShutdownMakesNoDeadLetters(t *testing.T) {
	dir := t.TempDir()
	for lifetime := range 2 {
		b := startWith(t, dir, nil, "--limit", "queue_attempts_max=1")
		c := connectTCP(t, b)
		enqueueCopies(t, c, 1-lifetime, wire.QueueEnqueueRequest{Route: jobQueue})
		c.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
		expectMessage(t, c, 0)
		b.Close()
	}
}

// an operator finds dead letters, returns and drops them and purges the queue, only with the token, and leaves a line in the log.
func TestOperatorChangesAQueue(t *testing.T) {
	b, log := startMarked(t, "--limit", "queue_attempts_max=1")
	ask := func(method, path, token string, status int, answer any) {
		t.Helper()
		request, _ := http.NewRequest(method, "http://"+b.Addresses()[settings.ListenerAdmin.Name]+path, nil)
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		if body, _ := io.ReadAll(response.Body); response.StatusCode != status || json.Unmarshal(body, answer) != nil {
			t.Fatalf("%s: %d %s", path, response.StatusCode, body)
		}
	}
	const listed, named = "?family=1&selector=queue://r/**", "?family=1&route=" + jobQueue
	holds := func(want adminapi.Queue) {
		t.Helper()
		var page adminapi.Queues
		ask(http.MethodGet, settings.AdminPathQueues+listed, markAdmin, http.StatusOK, &page)
		want.Consumers, want.Sent = want.Reserved, 7 // one session has the one reservation
		want.Removed = want.Sent - want.Ready - want.Delayed - want.Reserved - want.Dead
		if want.Route, want.OldestSeconds = jobQueue, page.Queues[0].OldestSeconds; len(page.Queues) != 1 || page.Queues[0] != want {
			t.Fatalf("%+v, want %+v", page, want)
		}
	}
	change := func(path string, count uint64) {
		t.Helper()
		var changed adminapi.Changed
		ask(http.MethodPost, path, "wrong", http.StatusUnauthorized, &adminapi.Failure{})
		ask(http.MethodGet, path, markAdmin, http.StatusMethodNotAllowed, &adminapi.Failure{})
		if ask(http.MethodPost, path, markAdmin, http.StatusOK, &changed); changed.Count != count {
			t.Fatalf("%s: %+v", path, changed)
		}
	}

	c, failing := connectTCP(t, b), connectTCP(t, b)
	enqueueCopies(t, c, 6, wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("hi")})
	enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: jobQueue, Delay: 3600, HasDelay: true})
	for _, consumer := range []*rawclient.Client{failing, failing, failing, failing, c} {
		consumer.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
		expectMessage(t, consumer, 0)
	}
	_ = failing.Conn.Close()
	eventually(t, "no dead letters", func() bool { return b.Status().Queue.Dead == 4 })
	holds(adminapi.Queue{Ready: 1, Delayed: 1, Reserved: 1, Dead: 4})
	if _, text := askAdmin(t, b, settings.AdminPathMetrics); !strings.Contains(text, `fitz_queue_messages{state="dead"} 4`) || strings.Contains(text, "r/a/jobs") {
		t.Error(text)
	}
	var dead adminapi.DeadLetters
	ask(http.MethodGet, settings.AdminPathDeadLetters+listed+"&limit=3", markAdmin, http.StatusOK, &dead)
	if m := dead.Messages[0]; len(dead.Messages) != 3 || !dead.Truncated || m.Route != jobQueue || m.Attempts != 1 || m.Body != "aGk=" {
		t.Fatalf("%+v", dead)
	}
	for query, code := range map[string]string{
		named: "ids.invalid", named + "&ids=1,": "ids.invalid", named + "&ids=all,1": "ids.invalid",
		"?family=1&route=queue://r/a/*&ids=all": "route.invalid", "?route=" + jobQueue + "&ids=all": "family.invalid",
	} {
		var failure adminapi.Failure
		if ask(http.MethodPost, settings.AdminPathDeadDrop+query, markAdmin, http.StatusBadRequest, &failure); failure.Error.Code != code {
			t.Errorf("%s: %+v", query, failure)
		}
	}
	for _, path := range []string{ // what seems to limit a change is not ignored
		settings.AdminPathQueuePurge + named + "&dry_run=true",
		settings.AdminPathQueuePurge + named + "&ids=1",
		settings.AdminPathDeadDrop + named + "&ids=all&dry_run=true",
		settings.AdminPathDeadRetry + named + "&ids=all&ids=1",
	} {
		ask(http.MethodPost, path, markAdmin, http.StatusBadRequest, &adminapi.Failure{})
	}
	change(settings.AdminPathDeadRetry+named+"&ids="+dead.Messages[0].ID+","+dead.Messages[2].ID+",999999", 2)
	holds(adminapi.Queue{Ready: 3, Delayed: 1, Reserved: 1, Dead: 2})
	change(settings.AdminPathDeadDrop+named+"&ids=all", 2)
	holds(adminapi.Queue{Ready: 3, Delayed: 1, Reserved: 1})
	change(settings.AdminPathQueuePurge+named, 5)
	holds(adminapi.Queue{})
	if n := strings.Count(log.String(), `"admin change"`); n != 3 {
		t.Errorf("%d changes in %s", n, log)
	}
}
