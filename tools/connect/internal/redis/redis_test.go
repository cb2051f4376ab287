//go:build unix

package redis

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

func TestPendingEntriesAreRedeliveredWithTheirIds(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	for i, body := range []string{"1", "2", "3", "4"} {
		s.do(t, "xadd", "s", fmt.Sprint(i+1), "body", body)
	}
	source := s.direct().Source(t, "stream: s")
	first := kindtest.Expect(t, source, "1", "2", "3")
	kindtest.Check(t, source.Ack(kindtest.Context(t), first[:1]))
	kindtest.AwaitLag(t, source, 3)
	source.Close()
	s.do(t, "xdel", "s", "3")

	again := kindtest.Receive(t, s.direct().Source(t, "stream: s"), 3)
	if again[0].ID != first[1].ID || string(again[0].Body) != "2" || string(again[2].Body) != "4" {
		t.Errorf("received %+v after %+v", again, first)
	}
	kindtest.Fails(t, again[1].Problem, "the entry 3-0 was deleted")
}

// Under another name or with other IDs, an upgraded connector would repeat entries.
func TestGroupKeepsItsReleasedName(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.do(t, "xadd", "s", "1-1", "body", "acknowledged")
	s.do(t, "xadd", "s", "2-1", "body", "new")
	s.do(t, "xgroup", "create", "s", "fitz-c:RANDOM", "1-1")
	if m := kindtest.Expect(t, s.direct().Source(t, "stream: s"), "new")[0]; m.ID != "fitz-c:RANDOM/2-1" {
		t.Errorf("the ID is %s", m.ID)
	}
}

func TestEntryThatAnEarlierRunnerTookIsFound(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.do(t, "xadd", "s", "*", "body", "held")
	source := s.direct().Source(t, "stream: s")
	kindtest.Expect(t, source, "held")
	s.do(t, "xadd", "s", "*", "body", "taken")
	kindtest.Expect(t, s.direct().Source(t, "stream: s"), "held", "taken")
	kindtest.Expect(t, source, "taken")
}

func TestRecreatedStreamHasNewIds(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	var ids [2]string
	for i := range ids {
		s.do(t, "xadd", "s", "1-1", "body", "same")
		source := s.direct().Source(t, "stream: s")
		ids[i] = kindtest.Expect(t, source, "same")[0].ID
		s.do(t, "del", "s")
		kindtest.Ends(t, source)
	}
	if ids[0] == ids[1] {
		t.Errorf("both messages have the id %s", ids[0])
	}
}

func TestFieldsBecomeBodyAndHeaders(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t), kindtest.Context(t)
	d := s.direct()
	s.do(t, "xadd", "raw", "*", "temperature", "20")
	m := kindtest.Receive(t, d.Source(t, "stream: raw"), 1)[0]
	kindtest.Fails(t, m.Problem, `no field "body"`)
	if string(m.Body) != `{"temperature":"20"}` {
		t.Errorf("the dead letter has the body %s", m.Body)
	}

	d.Envelope = true
	sink := d.Sink(t, "stream: s, field: data")
	kindtest.Rejects(t, sink.Send(ctx, kind.Message{Headers: map[string]string{"data": ""}}), "body's field")
	kindtest.Check(t,
		sink.Send(ctx, kind.Message{ID: "7", Body: []byte("\x00\xff"), Headers: map[string]string{"a": "b\r\n"}}))
	s.do(t, "xadd", "s", "*", "temperature", "20")
	got := kindtest.Expect(t, d.Source(t, "stream: s, field: data"), "\x00\xff", "")
	if got[0].Headers["a"] != "b\r\n" || got[0].Headers[idField] != "7" || got[1].Headers["temperature"] != "20" {
		t.Errorf("received %+v", got)
	}

	s.do(t, "set", "text", "1")
	d.SourceFails(t, "stream: text", "WRONGTYPE")
	kindtest.Fails(t, d.Sink(t, "stream: text").Send(ctx, kind.Message{}), "WRONGTYPE")
}

func TestSinkStopsWhenTheServerIsWeakened(t *testing.T) {
	t.Parallel()
	s := startServer(t, append(synced, "--maxmemory", "1gb")...)
	for _, c := range []struct{ name, weak, strong string }{
		{"appendfsync", "everysec", "always"},
		{"no-appendfsync-on-rewrite", "yes", "no"},
		{"maxmemory-policy", "allkeys-lru", "noeviction"},
		{"appendonly", "no", "no"},
	} {
		sink := s.direct().Sink(t, "stream: s")
		if proof := sink.Proof(); proof.Level != kind.Stored {
			t.Fatalf("before %s %s: %+v", c.name, c.weak, proof)
		}
		kindtest.Send(t, sink, "1")
		s.do(t, "config", "set", c.name, c.weak)
		why := c.name + " " + c.weak
		kindtest.Fails(t, sink.Send(kindtest.Context(t), kind.Message{}), why)
		proof := s.direct().Sink(t, "stream: s").Proof()
		if proof.Level != kind.Accepted || !strings.Contains(proof.WhyLevel, why) {
			t.Errorf("with %s: %+v", why, proof)
		}
		s.do(t, "config", "set", c.name, c.strong)
	}
}

func TestConnectionDoesNotOutliveItsServer(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	source, sink := s.direct().Source(t, "stream: s"), s.direct().Sink(t, "stream: s")
	s.Kill()
	s.Start()
	kindtest.Ends(t, source)
	if sink.Send(kindtest.Context(t), kind.Message{}) == nil {
		t.Error("the sink sent to a server that it has not probed")
	}
}

func TestCancelledReceiveLeavesAckWorking(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.do(t, "xadd", "s", "*", "body", "1")
	source := s.direct().Source(t, "stream: s")
	batch := kindtest.Expect(t, source, "1")
	ctx, cancel := context.WithCancel(t.Context())
	go cancel()
	_, err := source.Receive(ctx, 1)
	kindtest.Fails(t, err, "canceled")
	kindtest.Check(t, source.Ack(kindtest.Context(t), batch))
	kindtest.AwaitLag(t, source, 0)
}

func TestTLSAndCredentials(t *testing.T) {
	t.Parallel()
	secure := connecttest.Address(t)
	c := kindtest.NewCertificate(t, secure)
	host, port, _ := net.SplitHostPort(secure)
	number, _ := strconv.Atoi(port)
	s := startAt(t, net.JoinHostPort(host, strconv.Itoa(number+1)), append(synced,
		"--tls-port", port, "--tls-cert-file", c.Cert, "--tls-key-file", c.Key, "--tls-ca-cert-file", c.CA)...)
	s.do(t, "acl", "setuser", "u", "on", ">p", "~*", "+@stream", "+@connection")
	url := `url: "rediss://` + secure + `/3", username: u, `
	d := kindtest.Direct{Kind: Kind, Endpoint: url + "password: p, " + c.Settings()}
	sink := d.Sink(t, "stream: s")
	if proof := sink.Proof(); proof.Level != kind.Accepted || !strings.Contains(proof.WhyLevel, "CONFIG GET") {
		t.Errorf("without permission to read the configuration: %+v", proof)
	}
	kindtest.Send(t, sink, "1")
	kindtest.Expect(t, d.Source(t, "stream: s"), "1")
	if s.client.Exists(t.Context(), "s").Val() != 0 {
		t.Error("the stream is in database 0")
	}
	d.Endpoint = url + "password: wrong, " + c.Settings()
	d.SinkFails(t, "stream: s", "WRONGPASS")
	d.Endpoint = url + "password: p"
	d.SinkFails(t, "stream: s", "certificate")
}

func TestErrorsDoNotQuoteTheLoginOrAMessage(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--rename-command", "hello", "", "--rename-command", "auth", "", "--rename-command", "xadd", "")
	ctx := kindtest.Context(t)
	_, login := connect(ctx, &kind.Endpoint{Password: "private", Extra: endpoint{Address: remote.Address{Host: s.address}}})
	send := s.direct().Sink(t, "stream: s").Send(ctx, kind.Message{Body: []byte("private")})
	for _, err := range []error{login, send} {
		kindtest.Fails(t, err, "unknown command")
		if strings.Contains(err.Error(), "private") {
			t.Error(err)
		}
	}
}
