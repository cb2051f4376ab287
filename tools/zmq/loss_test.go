package zmq_test

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/zmq"
	"github.com/fitzwire/fitz/tools/zmq/internal/libzmq"
	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

func TestSendCopiesTheMessage(t *testing.T) {
	s, peer, endpoint := open(t, zmq.Push, zmq.Options{}), open(t, zmq.Pull, zmq.Options{}), ipcEndpoint(t)
	check(t, s.Connect(endpoint))
	m := message("topic", "body")
	check(t, s.Send(patient(t), m))
	m[0] = nil
	copy(m[1], "next")
	peer.bind(endpoint)
	peer.expect("topic", "body")
}

func TestDefaultLingerWaitsLongerForAConnectedPeer(t *testing.T) {
	var z zmq.Context
	defer z.Close()
	s, err := z.Socket(zmq.Push, zmq.Options{})
	check(t, err)
	endpoint, err := s.Bind(ipcEndpoint(t))
	check(t, err)
	slow, large := dialBare(t, endpoint, zmq.Pull), strings.Repeat("x", 8<<20)
	check(t, s.Send(patient(t), message(large)))
	check(t, s.Unbind(endpoint))

	absent := open(t, zmq.Push, zmq.Options{Linger: zmq.DefaultLinger * 5 / 4})
	check(t, absent.Connect(nowhere))
	absent.send("lost")
	is(t, absent.Close(), zmq.ErrLinger) // so DefaultLinger has passed

	slow.expect(large)
	slow.Close()
	check(t, s.Close())
}

func TestUnbindReadsWhatThePeerHasSent(t *testing.T) {
	for _, linger := range []time.Duration{patience, time.Millisecond} {
		s := open(t, zmq.Pull, zmq.Options{RcvHWM: 1, Linger: linger})
		endpoint := s.bind(anyPort)
		peer := dialBare(t, endpoint, zmq.Push)
		peer.send("queued")
		s.awaitUnread(1)
		peer.send("in the kernel")
		peer.Close()
		check(t, s.Unbind(endpoint))
		if linger != patience {
			s.await(zmq.Disconnected, zmq.ErrLinger)
			is(t, s.Close(), zmq.ErrMessagesLost)
			continue
		}
		s.expect("queued")
		s.expect("in the kernel")
		check(t, s.Close())
	}
}

func TestReqFailsWhenItsReplyCannotArrive(t *testing.T) {
	for _, bind := range []bool{false, true} {
		req, endpoint := open(t, zmq.Req, zmq.Options{}), ipcEndpoint(t)
		if bind {
			req.bind(endpoint)
		} else {
			check(t, req.Connect(endpoint))
		}
		serve := func(request string) *socket {
			rep := open(t, zmq.Rep, zmq.Options{})
			if bind {
				rep.join(endpoint)
			} else {
				rep.bind(endpoint)
			}
			req.send(request)
			rep.expect(request)
			return rep
		}
		serve("first").Close()
		_, err := req.Recv(patient(t))
		is(t, err, zmq.ErrNoReply)
		rep := serve("second")
		rep.send("reply")
		rep.Close()
		req.await(zmq.Disconnected, io.EOF)
		req.expect("reply")
	}
}

func TestReqNeverMistakesALateReplyOverANewConnection(t *testing.T) {
	process := startLibzmq(t)
	for _, bind := range []bool{false, true} {
		server := process.Socket(t, "REP", libzmq.Options{"ROUTER_HANDOVER": 1})
		var req *socket
		if bind {
			req = open(t, zmq.Req, zmq.Options{})
			server.Connect(req.bind(anyPort))
			req.await(zmq.Connected, nil)
		} else {
			req = open(t, zmq.Req, zmq.Options{RoutingID: []byte("id")}).join(server.Bind(anyPort))
		}
		req.send("first")
		first := server.Recv()
		req.expectNothing()
		req.send("second")
		req.await(zmq.Connected, nil)
		req.awaitStats("the second request", func(stats zmq.Stats) bool { return stats.SendMessages == 0 })
		server.Send(first)
		server.Send(server.Recv())
		req.expect("second")
	}
}

func TestNamedReqDoesNotReplaceARequestThatARouterHas(t *testing.T) {
	req, server := open(t, zmq.Req, zmq.Options{RoutingID: []byte("id")}), open(t, zmq.Router, zmq.Options{})
	req.join(server.bind(anyPort)).send("first")
	server.expect("id", "", "first")
	req.expectNothing()
	is(t, req.Send(patient(t), message("second")), zmq.ErrState)
	server.send("id", "", "reply")
	req.expect("reply")
}

func TestPeerThatARouterRefusesKeepsItsMessages(t *testing.T) {
	process := startLibzmq(t)
	for _, c := range []struct{ server, client zmtp.Security }{
		{}, {plainServer.ours, knownPlain.ours}, {curveServer.ours, knownCurve.ours},
	} {
		s := open(t, zmq.Router, zmq.Options{Security: c.server})
		endpoint := s.bind(anyPort)
		named := zmtp.Config{Type: zmq.Dealer, RoutingID: []byte("id"), Security: c.client}
		holder := handshake(t, dial(t, endpoint), named)
		s.await(zmq.Connected, nil)
		if c.client == nil {
			next := process.Socket(t, "DEALER", libzmq.Options{"ROUTING_ID": "id"})
			next.Connect(endpoint)
			next.Send(message("kept"))
		} else {
			next := open(t, zmq.Dealer, zmq.Options{RoutingID: []byte("id"), Security: c.client})
			check(t, next.Connect(endpoint))
			next.send("kept")
		}
		for range 3 {
			s.await(zmq.Failed, zmq.ErrRoutingID)
		}
		holder.Close()
		s.expect("id", "kept")
	}
}

func TestCallsFailOnceTheLastEndpointIsAbandoned(t *testing.T) {
	server := open(t, zmq.Dealer, zmq.Options{Security: zmtp.PlainServer{
		Authenticate: func(context.Context, string, string) error { return errStranger },
	}})
	s := open(t, zmq.Dealer, zmq.Options{Security: knownPlain.ours})
	check(t, s.Connect(server.bind(anyPort)))
	_, err := s.Recv(patient(t))
	is(t, err, zmq.ErrAbandoned)
	is(t, s.Send(patient(t), message("")), zmtp.ErrRejected)
	is(t, zmq.Proxy(patient(t), s.Socket, s.Socket), zmq.ErrAbandoned)
	check(t, s.Connect(nowhere))
	s.send("queued")
}

// lines is the destination of a logger.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func (l lines) expect(t *testing.T, part string) {
	t.Helper()
	select {
	case line := <-l:
		if !strings.Contains(line, part) {
			t.Fatalf("logged %q, want %q", line, part)
		}
	case <-patient(t).Done():
		t.Fatalf("%q is not logged", part)
	}
}

func TestLossesAndFailuresAreLoggedOnce(t *testing.T) {
	var z zmq.Context
	defer z.Close()
	log := make(lines, 100)
	s, err := z.Socket(zmq.Router, zmq.Options{SndHWM: 1, Linger: 1, Logger: slog.New(slog.NewTextHandler(log, nil))})
	check(t, err)
	for range 3 {
		check(t, s.Send(patient(t), message("stranger", "")))
	}
	log.expect(t, "cause=NoRoute")

	wrong := open(t, zmq.Pub, zmq.Options{})
	check(t, s.Connect(wrong.bind(anyPort)))
	log.expect(t, "connection failed")
	wrong.await(zmq.Failed, nil)
	wrong.await(zmq.Failed, nil)

	endpoint, err := s.Bind(ipcEndpoint(t))
	check(t, err)
	handshake(t, dial(t, endpoint), zmtp.Config{Type: zmq.Dealer, RoutingID: []byte("id")}).send("hello")
	_, err = s.Recv(patient(t))
	check(t, err)
	for range 3 {
		check(t, s.Send(patient(t), message("id", strings.Repeat("x", 8<<20))))
	}
	log.expect(t, "cause=Full")
	s.Close()
	log.expect(t, "messages may be lost")
	equal(t, "further lines", len(log), 0)
}
