//go:build unix

package mqtt

import (
	"bufio"
	"crypto/rand"
	"net"
	"testing"

	"github.com/eclipse/paho.golang/paho"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func BenchmarkMQTT(b *testing.B) {
	m, ctx := start(b, "", "max_inflight_messages 256"), b.Context()
	dial := func() *paho.Client {
		socket, err := net.Dial("tcp", m.Address)
		kindtest.Check(b, err)
		buffered := &packetConn{
			Conn: socket, in: bufio.NewReader(socket), out: bufio.NewWriter(socket), fail: func(error) {},
		}
		client := paho.NewClient(paho.ClientConfig{Conn: buffered})
		_, err = client.Connect(ctx, &paho.Connect{ClientID: rand.Text(), CleanStart: true})
		kindtest.Check(b, err)
		b.Cleanup(func() { socket.Close() })
		return client
	}
	producer := dial()
	kindtest.Measure(b, kindtest.System{
		Kind: "mqtt", Endpoint: `url: "mqtt://` + m.Address + `"`, Source: "topic: NAME", Sink: "topic: NAME",
		Messages: 40_000,
		Produce: func(name string, n int) {
			kindtest.Parallel(b, n, kindtest.InFlight, func(int) error {
				_, err := producer.Publish(ctx, &paho.Publish{Topic: name, QoS: 1, Payload: kindtest.Body})
				return err
			})
		},
		Subscribe: func(name string) func(int) {
			consumer, arrivals := dial(), kindtest.NewArrivals()
			consumer.AddOnPublishReceived(func(paho.PublishReceived) (bool, error) {
				arrivals.Add()
				return true, nil
			})
			_, err := consumer.Subscribe(ctx,
				&paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: name, QoS: 1}}})
			kindtest.Check(b, err)
			return func(n int) { arrivals.Await(b, n) }
		},
	})
}
