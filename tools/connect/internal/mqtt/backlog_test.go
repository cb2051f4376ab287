//go:build unix

package mqtt

import (
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestBacklogBeforeTheSubscriptionIsAnswered(t *testing.T) {
	t.Parallel()
	// The large ones fill the source before the answer.
	for _, padding := range []string{"", strings.Repeat("x", kindtest.MessageBytes/2)} {
		bodies := make([]string, 200)
		for i := range bodies {
			bodies[i] = strconv.Itoa(i) + padding
		}
		source := fake(t, func(conn net.Conn) { resume(conn, bodies, len(bodies)/2) }).Source(t, "topic: a")
		for _, body := range bodies {
			kindtest.Check(t, source.Ack(t.Context(), kindtest.Expect(t, source, body)))
		}
	}
}

func TestSourceOfQoS0KeepsItsBacklog(t *testing.T) {
	t.Parallel()
	m := start(t, "", "")
	connecttest.Backlog{
		Endpoint: m.endpoint(), Source: "{kind: mqtt, topic: a, qos: 0}",
		Publish: func(t *testing.T, bodies []string) {
			for _, body := range bodies {
				kindtest.Check(t, m.publish(t.Context(), &paho.Publish{Topic: "a", QoS: 1, Payload: []byte(body)}))
			}
		},
	}.Run(t)
}

// fake starts a server for one connection.
func fake(t *testing.T, serve func(net.Conn)) kindtest.Direct {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	kindtest.Check(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			serve(conn)
		}
	}()
	return kindtest.Direct{Kind: Kind, Endpoint: `url: "mqtt://` + listener.Addr().String() + `"`}
}

// resume is a server that sends the first early messages before it answers the subscription.
func resume(conn net.Conn, bodies []string, early int) {
	send := func(p io.WriterTo) { _, _ = p.WriteTo(conn) } // the next read fails too
	for {
		request, err := packets.ReadPacket(conn)
		if err != nil {
			return
		}
		switch p := request.Content.(type) {
		case *packets.Connect:
			send(&packets.Connack{SessionPresent: true, Properties: &packets.Properties{}})
		case *packets.Pingreq:
			send(&packets.Pingresp{})
		case *packets.Subscribe:
			for i, body := range bodies {
				if i == early {
					send(&packets.Suback{PacketID: p.PacketID, Reasons: []byte{1}, Properties: &packets.Properties{}})
				}
				send(&packets.Publish{
					Topic: "a", QoS: 1, PacketID: uint16(i + 1), Payload: []byte(body), Properties: &packets.Properties{},
				})
			}
		}
	}
}
