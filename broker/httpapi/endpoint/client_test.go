package endpoint_test

import (
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
)

const secret = "a secret of more than thirty-two bytes"

// client calls a broker whose clock only the test moves.
type client struct {
	*testing.T
	addresses map[string]string
	clock     *clock.Manual
	headers   []string // names and values
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func start(t *testing.T, args ...string) client {
	args = append(args, "--http-api", "--storage=memory", "--tcp=127.0.0.1:0", "--http=127.0.0.1:0", "--admin=127.0.0.1:0")
	environment := map[string]string{"FITZ_JWT_HMAC_SECRET": secret, "FITZ_FAMILY_MAP": "dev=1", "FITZ_AUTH": "anonymous"}
	settings, _, err := config.Load(args, func(name string) string { return environment[name] }, io.Discard)
	manual := clock.NewManual(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	b := must(broker.Start(t.Context(), must(settings, err), broker.WithClock(manual), broker.WithLog(slog.New(slog.DiscardHandler))))
	t.Cleanup(b.Close)
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return client{T: t, addresses: b.Addresses(), clock: manual}
}

func (c client) with(headers ...string) client {
	c.headers = headers
	return c
}

func (c client) post(name, body string) (status int, reply string) {
	request := must(http.NewRequest(http.MethodPost, "http://"+c.addresses["http"]+"/v1/"+name, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(c.headers); i += 2 {
		request.Header.Set(c.headers[i], c.headers[i+1])
	}
	response := must((&http.Client{Timeout: time.Minute}).Do(request))
	defer response.Body.Close()
	return response.StatusCode, string(must(io.ReadAll(response.Body)))
}

// expect sends members, and checks the status and that the reply has the parts in order.
func (c client) expect(status int, name, members string, parts ...string) string {
	c.Helper()
	got, reply := c.post(name, "{"+members+"}")
	rest, ok := reply, got == status
	for i := 0; ok && i < len(parts); i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	if !ok {
		c.Fatalf("%s %.200s: got %d %.600s, want %d %.100s", name, members, got, reply, status, parts)
	}
	return reply
}

func (c client) ok(name, members string, parts ...string) string {
	c.Helper()
	return c.expect(http.StatusOK, name, members, parts...)
}

// upload returns the JSON of a new file.
func (c client) upload(route, content string) string {
	_, file := c.with("Content-Type", "application/octet-stream").post("attachment.upload?route="+route, content)
	return file
}

// pick returns the first string member with a name, ready to be appended to other members.
func pick(reply, name string) string {
	return "," + regexp.MustCompile(`"`+name+`":"[^"]*"`).FindString(reply)
}
