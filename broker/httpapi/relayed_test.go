package httpapi_test

import (
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/httpapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

func TestFollowerAnswersWhatItsLeaderHasNot(t *testing.T) {
	const (
		head     = " HTTP/1.1\r\nHost: localhost\r\n"
		write    = "POST /v1/queue.send" + head + "Content-Length: 2\r\n\r\n{}"
		read     = "POST /v1/kv.get" + head + "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"
		ok       = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"
		chunks   = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"
		unknown  = `^HTTP/1.1 502 .*Connection: close.*"retryable":true,"outcome":"unknown"}\n$`
		rejected = `^HTTP/1.1 503 .*Retry-After: 1.*"outcome":"rejected"}\n$`
		reset    = "^reset$"
	)
	for name, c := range map[string]struct {
		relayed []string // in turn from the client and from the leader
		late    string   // from the client, after the loss
		want    string
	}{
		"a write":                  {relayed: []string{write}, want: unknown},
		"a read":                   {relayed: []string{read}, want: rejected},
		"a write after a read":     {relayed: []string{read, chunks + "0\r\n\r\n", write}, want: unknown},
		"a read after a write":     {relayed: []string{write, ok, read}, want: rejected},
		"a write after HEAD":       {relayed: []string{"HEAD /v1/openapi.json" + head + "\r\n", ok[:len(ok)-2], write}, want: unknown},
		"a write after 100":        {relayed: []string{write, "HTTP/1.1 100 Continue\r\n\r\n"}, want: unknown},
		"a newer leader's method":  {relayed: []string{strings.Replace(write, "send", "new", 1)}, want: unknown},
		"a write of another host":  {relayed: []string{strings.Replace(write, "localhost", "other", 1)}, want: unknown},
		"a body that looks a head": {relayed: []string{"POST /v1/kv.get" + head + "Content-Length: 999\r\n\r\n" + write}, want: rejected},
		"half a head":              {relayed: []string{write[:30]}, late: write[30:], want: rejected},
		"a late write":             {relayed: []string{write, ok}, late: write, want: rejected},
		"an EventSource": {
			relayed: []string{"GET /v1/stream.follow" + head + "Accept: text/event-stream\r\nOrigin: https://app.example\r\n\r\n"},
			want:    "^HTTP/1.1 200 .*Allow-Origin: https://app.example.*event: error",
		},
		"an idle connection":        {relayed: []string{write, ok}, want: "^$"},
		"a new connection":          {want: reset},
		"half a response":           {relayed: []string{write, ok[:5]}, want: reset},
		"an unfinished response":    {relayed: []string{read, chunks}, want: reset},
		"a response without length": {relayed: []string{read, "HTTP/1.0 200 OK\r\n\r\n{}"}, want: reset},
		"pipelined requests":        {relayed: []string{read + write}, want: reset},
		"a WebSocket":               {relayed: []string{"GET /v1/" + head + "Upgrade: websocket\r\n\r\n"}, want: reset},
		"an endless head":           {relayed: []string{"POST /v1/kv.get" + head + "X: " + strings.Repeat("x", 21<<10)}, late: "\r\n\r\n", want: reset},
		"no HTTP":                   {relayed: []string{"\x16\x03\x01\n"}, want: reset},
	} {
		t.Run(name, func(t *testing.T) {
			for _, piece := range []int{1, 7, 1 << 20} {
				synctest.Test(t, func(t *testing.T) {
					if got := loseLeader(c.relayed, piece, c.late); !regexp.MustCompile("(?s)" + c.want).MatchString(got) {
						t.Errorf("in pieces of %d bytes: %q, want %s", piece, got, c.want)
					}
				})
			}
		})
	}
}

// loseLeader returns what a client gets after the relayed bytes, which ends with "reset" unless it is closed in order.
func loseLeader(relayed []string, piece int, late string) string {
	limits := bounds.Default()
	server := &httpapi.Server{
		Limits: &limits, Origins: []string{"https://app.example"}, Anonymous: true, Metrics: metrics.NewBroker(prometheus.NewRegistry()),
	}
	c := server.Follow()
	defer c.Close()
	for i, text := range relayed {
		for ; text != ""; text = text[min(piece, len(text)):] {
			[]func([]byte){c.FromClient, c.FromLeader}[i%2]([]byte(text[:min(piece, len(text))]))
		}
	}
	client, follower := net.Pipe()
	got := make(chan []byte)
	go func() {
		if late != "" {
			_, _ = io.WriteString(client, late) // it fails after a reset
		}
		response, _ := io.ReadAll(client)
		got <- response
	}()
	orderly := c.CanAnswer(false) && c.Answer(follower)
	follower.Close()
	if !orderly {
		return string(<-got) + "reset"
	}
	return string(<-got)
}
