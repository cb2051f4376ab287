package httpapi_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// The caps under which every test here runs. Brokers and clients share the process.
const (
	heapCap = 256 << 20
	timeCap = 30 * time.Second
)

const (
	secret = "a secret of more than thirty-two bytes"
	jobs   = `"route":"queue://a/b/c"`
)

func TestMain(m *testing.M) {
	go capHeap()
	// net/http keeps a connection for half a second after it has rejected a body unread.
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent(), goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

// capHeap ends the process before a failing guard fills the machine's memory.
func capHeap() {
	var stats runtime.MemStats
	for range time.Tick(50 * time.Millisecond) {
		runtime.ReadMemStats(&stats)
		if stats.HeapAlloc > heapCap {
			panic(fmt.Sprintf("the heap has %d bytes", stats.HeapAlloc))
		}
	}
}

// rig is a broker with the HTTP API, the families dev and ops, and a clock that only the test moves.
type rig struct {
	*testing.T
	broker *broker.Broker
	clock  *clock.Manual
	log    brokertest.Output
}

func start(t *testing.T, args ...string) *rig {
	t.Helper()
	return startWith(t, nil, args...)
}

func startWith(t *testing.T, options []broker.Option, args ...string) *rig {
	t.Helper()
	r := &rig{T: t, clock: clock.NewManual(time.Now())}
	environment := map[string]string{
		"FITZ_HTTP_API": "true", "FITZ_JWT_HMAC_SECRET": secret, "FITZ_FAMILY_MAP": "dev=1,ops=2", "FITZ_FAMILIES": "2",
		"FITZ_TCP": "127.0.0.1:0", "FITZ_HTTP": "127.0.0.1:0", "FITZ_ADMIN": "127.0.0.1:0", "FITZ_STORAGE": "memory",
		"FITZ_AUTH": "anonymous", "FITZ_ADMIN_OPEN_READS": "true",
	}
	if slices.Contains(args, "--hmac-secret-file") {
		delete(environment, "FITZ_JWT_HMAC_SECRET")
	}
	c, _, err := config.Load(args, func(name string) string { return environment[name] }, io.Discard)
	r.must(err)
	options = append(options, broker.WithClock(r.clock), broker.WithLog(slog.New(slog.NewTextHandler(&r.log, nil))))
	r.broker, err = broker.Start(t.Context(), c, options...)
	r.must(err)
	t.Cleanup(r.broker.Close)
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// await polls a state of the broker that no event announces.
func (r *rig) await(what string, reached func(broker.Load) bool) {
	r.Helper()
	ticks, timeout := time.Tick(2*time.Millisecond), time.After(timeCap)
	for !reached(r.broker.Load()) {
		select {
		case <-ticks:
		case <-timeout:
			r.Fatalf("waiting for %s: %+v", what, r.broker.Load())
		}
	}
}

func (r *rig) awaitParked() {
	r.Helper()
	r.await("a parked request", func(l broker.Load) bool { return l.Parked == 1 })
}

func (r *rig) awaitNoSession() {
	r.Helper()
	r.await("the end of all sessions", func(l broker.Load) bool {
		return l.Session == session.Load{} && l.Parked+l.Registrations+l.Transfers == 0
	})
}

func (r *rig) admin(path string) string {
	_, body := brokertest.Get(r, r.broker.Addresses()["admin"], path, "")
	return body
}

// bearer returns the header with a JWT that is valid for a minute.
func (r *rig) bearer(family string, permissions ...string) string {
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: "ada", Audience: []string{"fitz"}, Expires: r.clock.Wall().Add(time.Minute), Family: family, Permissions: permissions,
	})
	r.must(err)
	return "Authorization: Bearer " + token
}

// client is one connection, on which a test writes exactly the bytes that it wants.
type client struct {
	*rig
	conn net.Conn
	in   *bufio.Reader
}

func (r *rig) dial() *client {
	conn, err := net.Dial("tcp", r.broker.Addresses()["http"])
	r.must(err)
	return r.clientOn(conn)
}

func (r *rig) clientOn(conn net.Conn) *client {
	r.Cleanup(func() { _ = conn.Close() })
	r.must(conn.SetDeadline(time.Now().Add(timeCap)))
	return &client{r, conn, bufio.NewReader(conn)}
}

// send writes a request such as "POST queue.send". Its headers replace the usual ones.
func (c *client) send(request, body string, headers ...string) *client {
	c.Helper()
	for _, usual := range []string{"Host: localhost", "Content-Type: application/json", fmt.Sprint("Content-Length: ", len(body))} {
		name, _, _ := strings.Cut(usual, " ")
		if !strings.Contains(strings.Join(headers, "\n"), name) {
			headers = append(headers, usual)
		}
	}
	_, err := fmt.Fprintf(c.conn, "%s HTTP/1.1\r\n%s\r\n\r\n%s", strings.Replace(request, " ", " /v1/", 1), strings.Join(headers, "\r\n"), body)
	c.must(err)
	return c
}

// head reads the head of a response, and checks its status.
func (c *client) head(status int) *http.Response {
	c.Helper()
	response, err := http.ReadResponse(c.in, nil)
	c.must(err)
	if response.StatusCode != status {
		body, _ := io.ReadAll(io.LimitReader(response.Body, 300))
		c.Fatalf("got %s, want %d: %s", response.Status, status, body)
	}
	if status >= 400 && response.Header.Get("Content-Type") != "application/problem+json" {
		c.Errorf("the error is no problem: %v", response.Header)
	}
	return response
}

// expect reads a whole response, whose body must contain the parts.
func (c *client) expect(status int, parts ...string) string {
	c.Helper()
	body, err := io.ReadAll(c.head(status).Body)
	c.must(err)
	c.contains(string(body), parts...)
	return string(body)
}

func (r *rig) contains(text string, parts ...string) {
	r.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			r.Fatalf("%.600q lacks %s", text, part)
		}
	}
}

// call sends the members to an endpoint, and expects a success.
func (c *client) call(name, members string, parts ...string) string {
	c.Helper()
	return c.send("POST "+name, "{"+members+"}").expect(200, parts...)
}

func (c *client) expectClosed() {
	c.Helper()
	if _, err := c.in.ReadByte(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.Fatalf("the connection is still open: %v", err)
	}
}

// member returns the first string with a name in JSON.
func member(text, name string) string {
	_, rest, _ := strings.Cut(text, `"`+name+`":"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

// events is an open event stream.
type events struct {
	*rig
	lines *bufio.Reader
}

func (r *rig) follow(path string, headers ...string) events {
	r.Helper()
	return events{r, bufio.NewReader(r.dial().send("GET "+path, "", headers...).head(200).Body)}
}

// next returns the lines of the next event, which must contain the parts.
func (e events) next(parts ...string) (event string) {
	e.Helper()
	for !strings.HasSuffix(event, "\n\n") {
		line, err := e.lines.ReadString('\n')
		e.must(err)
		event = strings.TrimPrefix(event+line, ":\n\n")
	}
	e.contains(event, parts...)
	return event
}
