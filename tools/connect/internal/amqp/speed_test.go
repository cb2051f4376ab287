//go:build unix

package amqp

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func BenchmarkAMQP(b *testing.B) {
	s := startServer(b, "")
	kindtest.Measure(b, kindtest.System{
		Kind: "amqp", Endpoint: s.url(), Source: "queue: NAME", Sink: "queue: NAME", Messages: 30_000,
		Create: func(name string) { s.declare(b, name, quorum) },
		Produce: func(name string, n int) {
			kindtest.Parallel(b, n, kindtest.InFlight, func(int) error {
				return s.publish(b.Context(), name, amqp.Publishing{Body: kindtest.Body})
			})
		},
		Subscribe: func(name string) func(int) {
			channel, err := s.conn.Channel()
			kindtest.Check(b, err)
			kindtest.Check(b, channel.Qos(2*kindtest.InFlight, 0, false))
			deliveries, err := channel.Consume(name, "", false, false, false, false, nil)
			kindtest.Check(b, err)
			return func(n int) {
				defer channel.Close()
				for i := 1; i <= n; i++ {
					if d := <-deliveries; i%(kindtest.InFlight/2) == 0 || i == n {
						kindtest.Check(b, d.Ack(true))
					}
				}
			}
		},
	})
}
