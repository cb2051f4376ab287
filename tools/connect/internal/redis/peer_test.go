//go:build unix

package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestRedisSinkInTrouble(t *testing.T) {
	t.Parallel()
	s := startServer(t, synced...)
	connecttest.Troubles{
		Endpoint: "{kind: redis, " + s.url() + "}", Sink: "{kind: redis, stream: s}", Server: s, Arrived: s.bodies,
		Busy: func() func() {
			s.do(t, "config", "set", "maxmemory", 1)
			return func() { s.do(t, "config", "set", "maxmemory", 0) }
		},
		Reject: func() func() {
			s.do(t, "acl", "setuser", "default", "-xadd")
			return func() { s.do(t, "acl", "setuser", "default", "+xadd") }
		},
	}.Run(t)
}

func TestSinkMarksReplies(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, append(synced, "--busy-reply-threshold", "1")...), kindtest.Context(t)
	sink := s.direct().Sink(t, "stream: s")
	for _, c := range []struct {
		reply       string
		mark        error
		cause, cure []any
	}{
		{"OOM", kind.ErrBusy, []any{"config", "set", "maxmemory", 1}, []any{"config", "set", "maxmemory", 0}},
		{"NOPERM", kind.ErrDenied, []any{"acl", "setuser", "default", "-xadd"}, []any{"acl", "setuser", "default", "+xadd"}},
		{"WRONGTYPE", kind.ErrDenied, []any{"set", "s", "text"}, []any{"del", "s"}},
	} {
		s.do(t, c.cause...)
		kindtest.Marked(t, sink.Send(ctx, kind.Message{}), c.mark, c.reply)
		s.do(t, c.cure...)
		kindtest.Send(t, sink, "after "+c.reply)
	}

	script := make(chan error)
	go func() { script <- s.client.Eval(ctx, "while true do end", nil).Err() }()
	var reply error
	kindtest.Eventually(t, func(ctx context.Context) error {
		if reply = sink.Send(ctx, kind.Message{}); reply == nil {
			return errors.New("the script has not started")
		}
		return nil
	})
	kindtest.Marked(t, reply, kind.ErrBusy, "BUSY")
	s.do(t, "script", "kill")
	<-script
	kindtest.Send(t, sink, "after BUSY")

	primary := strings.Split(startServer(t).address, ":")
	s.do(t, "replicaof", primary[0], primary[1])
	kindtest.Marked(t, sink.Send(ctx, kind.Message{}), kind.ErrDenied, "READONLY")
}

func TestIdleSinkNoticesThatItsServerIsGone(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sink := s.direct().Sink(t, "stream: s")
	s.Kill()
	kindtest.LifeEnds(t, sink)
}

// fill adds the entries from-0 to to-0 in one step, and keeps the newest three.
func (s *server) fill(t *testing.T, from, to int) {
	t.Helper()
	_, err := s.client.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := from; i <= to; i++ {
			p.Do(t.Context(), "xadd", "s", "maxlen", 3, i, "body", i)
		}
		return nil
	})
	kindtest.Check(t, err)
}

// settleNext receives and acknowledges n messages. It returns their bodies, and their problems.
func settleNext(t *testing.T, source kind.Source, n int) (bodies, problems string) {
	t.Helper()
	batch := kindtest.Receive(t, source, n)
	kindtest.Check(t, source.Ack(kindtest.Context(t), batch))
	for _, m := range batch {
		bodies += string(m.Body) + " "
		if m.Problem != nil {
			problems += m.Problem.Error()
		}
	}
	return strings.Join(strings.Fields(bodies), " "), problems
}

func TestGapIsReportedOnce(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	expect := func(source kind.Source, n int, wantBodies, wantProblem string) {
		t.Helper()
		if bodies, problems := settleNext(t, source, n); bodies != wantBodies || !strings.HasPrefix(problems, wantProblem) ||
			wantProblem == "" && problems != "" {
			t.Fatalf("received %q and the problems %q, want %q and %q", bodies, problems, wantBodies, wantProblem)
		}
	}
	s.fill(t, 1, 10)
	source := s.direct().Source(t, "stream: s")
	expect(source, 3, "8 9 10", "") // a first start has no gap
	source.Close()

	s.fill(t, 11, 20)
	source = s.direct().Source(t, "stream: s")
	unstored := kindtest.Receive(t, source, 2)[0]
	source.Close()
	kindtest.Fails(t, unstored.Problem, "7 of the entries before 18-0 were deleted")
	source = s.direct().Source(t, "stream: s")
	expect(source, 4, "18 19 20", "7 of the entries")

	s.fill(t, 21, 25) // while it is connected
	expect(source, 4, "23 24 25", "2 of the entries")
	source.Close()

	source = s.direct().Source(t, "stream: s")
	s.fill(t, 26, 26)
	expect(source, 1, "26", "")
	source.Close()

	s.fill(t, 27, 28)
	s.do(t, "xdel", "s", 27)
	source = s.direct().Source(t, "stream: s")
	expect(source, 2, "28", "1 of the entries up to 28-0")
	kindtest.AwaitLag(t, source, 0)
}

func TestRemovalOfAcknowledgedEntriesIsNoGap(t *testing.T) {
	t.Parallel()
	s := startServer(t, synced...)
	for i, between := range []func(){
		func() { s.do(t, "xdel", "s", 1, 2) },
		func() { s.do(t, "xtrim", "s", "maxlen", 0) },
		func() { s.Kill(); s.Start() },
		func() {},
	} {
		kindtest.Eventually(t, func(ctx context.Context) error { return s.client.Ping(ctx).Err() })
		s.fill(t, 3*i+1, 3*i+3)
		source := s.direct().Source(t, "stream: s")
		kindtest.Check(t, source.Ack(t.Context(), kindtest.Expect(t, source, fmt.Sprint(3*i+1), fmt.Sprint(3*i+2), fmt.Sprint(3*i+3))))
		source.Close()
		between()
	}
}

func TestSecondTenantCannotShareAGroup(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.direct().TwoTenants(t, "stream: s", func(body string) { s.do(t, "xadd", "s", "*", "body", body) })
}

func TestOnlyTheFirstBrokerResumesAConnectorOfOneName(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	const definition = "source: {kind: redis, endpoint: e, stream: s}"
	start := func() *connecttest.Rig {
		rig := connecttest.NewRig(t, "{kind: redis, "+s.url()+"}")
		rig.Apply(definition)
		rig.StartRunner()
		return rig
	}
	first := start()
	first.AwaitState(connectors.Running)
	first.CLI("rm", connecttest.Name)
	if status := start().AwaitState(connectors.Stopped); !strings.HasSuffix(status.Reason, `" to the source`) {
		t.Errorf("%+v", status)
	}
	s.fill(t, 1, 3)
	first.Apply(definition)
	first.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateReady, 3)
}

func TestSourceDrainsAFullServer(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.direct().Source(t, "stream: s").Close()
	s.fill(t, 1, 2)
	s.do(t, "config", "set", "maxmemory", 1)
	for _, body := range []string{"1", "2"} {
		source := s.direct().Source(t, "stream: s")
		kindtest.Check(t, source.Ack(t.Context(), kindtest.Expect(t, source, body)))
		source.Close()
	}
}

func TestSourceSaysWhenItCannotFindGaps(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.fill(t, 1, 1)
	s.do(t, "acl", "setuser", "default", "-xgroup|createconsumer")
	source := s.direct().Source(t, "stream: s")
	if proof := source.Proof(); !strings.Contains(proof.Assumes, "not reported, because the user lacks") ||
		!strings.Contains(proof.Assumes, "cannot be marked") {
		t.Errorf("%+v", proof)
	}
	kindtest.Check(t, source.Ack(t.Context(), kindtest.Expect(t, source, "1")))
}

func TestOversizeEntriesWaitInTheServer(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	body := strings.Repeat("x", 9*kindtest.MessageBytes) // two exceed the limits
	for range 4 {
		s.do(t, "xadd", "s", "*", "body", body)
	}
	source := s.direct().Source(t, "stream: s")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	batch, err := source.Receive(ctx, 16)
	if len(batch) != 2 {
		t.Fatalf("Receive returned %d messages and %v", len(batch), err)
	}
	kindtest.HoldsBack(t, source)
	kindtest.Check(t, source.Ack(ctx, batch))
	kindtest.Expect(t, source, body, body)
}

func TestDeadLetterKeepsEveryField(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.do(t, "xadd", "s", "7-1", "\xff", "\x82\xa1", "twice", "1", "twice", "2")
	m := kindtest.Receive(t, s.direct().Source(t, "stream: s"), 1)[0]
	kindtest.Fails(t, m.Problem, `no field "body"`)
	if want := map[string]string{"\xff": "\x82\xa1", "twice": "1, 2", idHeader: "7-1"}; !maps.Equal(m.Headers, want) || m.Topic != "s" {
		t.Errorf("received %+v", m)
	}
}
