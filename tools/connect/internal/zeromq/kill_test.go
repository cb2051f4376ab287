//go:build unix

package zeromq

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

func TestZeroMQSource(t *testing.T) {
	p := startPeer(t, "pull", "push")
	producer := &client{address: p.in, socket: zmtp.Push}
	pace := time.NewTicker(time.Millisecond) // in place of an acknowledgement
	defer pace.Stop()
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: zeromq, " + url(p.out) + "}", Source: "{kind: zeromq}", Server: p, Forgets: true,
		Publish: func(ctx context.Context, body []byte) error {
			<-pace.C
			return producer.use(ctx, func(conn *zmtp.Conn) error { return conn.WriteMessage(body) })
		},
	})
}

func TestSourceKeepsItsBacklog(t *testing.T) {
	p := startPeer(t, "pull", "push")
	connecttest.Backlog{
		Endpoint: "{kind: zeromq, " + url(p.out) + "}", Source: "{kind: zeromq}", Exclusive: true,
		Publish: func(t *testing.T, bodies []string) {
			sink := direct(p.in).Sink(t, "")
			kindtest.Send(t, sink, bodies...)
			kindtest.Check(t, sink.Close())
		},
	}.Run(t)
}

func TestZeroMQSink(t *testing.T) {
	p := startPeer(t, "pull", "push")
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: zeromq, " + url(p.in) + "}", Sink: "{kind: zeromq}", Server: p, Arrived: p.consume(t).All,
	})
}

func TestTroubles(t *testing.T) {
	p := startPeer(t, "pull", "push")
	restart := func(args []string) {
		p.Kill()
		p.Args = args
		p.Start()
	}
	connecttest.Troubles{
		Endpoint: "{kind: zeromq, " + url(p.in) + "}", Sink: "{kind: zeromq}", Server: p, Arrived: p.consume(t).All,
		Reject: func() func() {
			open := slices.Clip(p.Args)
			restart(append(open, "plain", "u", "p"))
			return func() { restart(open) }
		},
	}.Run(t)
}

// consume collects all that the peer forwards, across its restarts.
func (p *peer) consume(t *testing.T) *kindtest.Bodies {
	seen := new(kindtest.Bodies)
	go func() {
		consumer := &client{address: p.out, socket: zmtp.Pull}
		retry := time.NewTicker(20 * time.Millisecond)
		defer retry.Stop()
		for ; t.Context().Err() == nil; <-retry.C {
			consumer.use(t.Context(), func(conn *zmtp.Conn) error {
				for {
					m, err := conn.ReadMessage(zmtp.NoLimit)
					if err != nil {
						return err
					}
					seen.Add(slices.Concat(m...))
				}
			})
		}
	}()
	return seen
}
