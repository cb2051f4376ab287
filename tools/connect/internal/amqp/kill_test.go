//go:build unix

package amqp

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// TestRabbitMQ shares one server between its cases, because a start takes seconds.
func TestRabbitMQ(t *testing.T) {
	secure := connecttest.Address(t)
	c := kindtest.NewCertificate(t, secure)
	s := startServer(t, fmt.Sprintf(`max_message_size = 4096
listeners.ssl.1 = %s
ssl_options.cacertfile = %s
ssl_options.certfile = %s
ssl_options.keyfile = %s
ssl_options.verify = verify_peer
auth_mechanisms.1 = PLAIN
auth_mechanisms.2 = EXTERNAL
ssl_cert_login_from = common_name
default_users.%[5]s.vhost_pattern = .*
default_users.%[5]s.configure = ^$
`, secure, c.CA, c.Cert, c.Key, kindtest.CertificateName))

	t.Run("redelivery", func(t *testing.T) { testRedelivery(t, s) })
	t.Run("queues that lose messages", func(t *testing.T) { testUnsafeQueues(t, s) })
	t.Run("proof of the sink", func(t *testing.T) { testProof(t, s) })
	t.Run("envelope", func(t *testing.T) { testEnvelope(t, s) })
	t.Run("messages that the server does not take", func(t *testing.T) { testNotTaken(t, s) })
	t.Run("queues that drop messages", func(t *testing.T) { testDroppingQueues(t, s) })
	t.Run("properties", func(t *testing.T) { testProperties(t, s) })
	t.Run("a message that closes the channel", func(t *testing.T) { testClosedChannel(t, s) })
	t.Run("permissions", func(t *testing.T) { testPermissions(t, s) })
	t.Run("blocked connection", func(t *testing.T) { testBlocked(t, s) })
	t.Run("memory of the source", func(t *testing.T) { testBudget(t, s) })
	t.Run("TLS and credentials", func(t *testing.T) { testCredentials(t, s, secure, c) })
	t.Run("troubles", func(t *testing.T) { testTroubles(t, s) })
	t.Run("source", func(t *testing.T) { killSource(t, s) })
	t.Run("stored", func(t *testing.T) {
		s.declareForKill(t, "stored")
		killSink(t, s, "{kind: amqp, queue: stored}", "stored", true)
	})
	t.Run("accepted", func(t *testing.T) {
		s.declare(t, "accepted", nil)
		s.do(t, func(channel *amqp.Channel) error {
			return channel.QueueBind("accepted", "k", "amq.direct", false, nil)
		})
		killSink(t, s, "{kind: amqp, exchange: amq.direct, routing_key: k}", "accepted", false)
	})
}

// declareForKill declares a quorum queue that survives a kill. RabbitMQ saves its list of quorum
// queues with a delay. Killed before that, it logs name_not_registered, and the queue is empty and
// answers no client.
func (s *server) declareForKill(t testing.TB, queue string) {
	t.Helper()
	s.declare(t, queue, quorum)
	s.eval(t, `[ok = dets:sync(Table) || Table <- dets:all()]`)
}

func killSource(t *testing.T, s *server) {
	s.declareForKill(t, "q")
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: amqp, " + s.url() + "}", Source: "{kind: amqp, queue: q}", Server: s,
		Publish: func(ctx context.Context, body []byte) error {
			return s.publish(ctx, "q", amqp.Publishing{MessageId: string(body), Body: body})
		},
	})
}

// killSink reads the queue without acknowledging, so each connection sees all that the server has kept. For the level
// stored only that counts; otherwise a message also counts if an earlier connection has seen it.
func killSink(t *testing.T, s *server, sink, queue string, stored bool) {
	var reading *amqp.Channel
	var kept [][]byte
	seen := map[string]bool{}
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: "{kind: amqp, " + s.url() + "}", Sink: sink, Server: s,
		Arrived: func(ctx context.Context) ([][]byte, error) {
			channel, err := s.open()
			if err != nil {
				return nil, err
			}
			if channel != reading {
				reading, kept = channel, nil
			}
			for {
				d, found, err := channel.Get(queue, false)
				if err != nil {
					return nil, err
				}
				if !found {
					break
				}
				kept, seen[string(d.Body)] = append(kept, d.Body), !stored
			}
			gone := maps.Clone(seen)
			for _, body := range kept {
				delete(gone, string(body))
			}
			bodies := slices.Clone(kept)
			for body, counts := range gone {
				if counts {
					bodies = append(bodies, []byte(body))
				}
			}
			return bodies, nil
		},
	})
}
