package nats

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

const (
	// ackWait is how long the messages of a killed runner wait for their redelivery. It can be short, because a live
	// source ignores the redeliveries of messages that it still holds.
	ackWait       = 2 * time.Second
	pullHeartbeat = 10 * time.Second
)

// readStream reads the setting `stream`, which becomes a word of the API's subjects.
func readStream(f *fields.Map) string {
	name := f.Required("stream")
	if len(name) > 255 || strings.ContainsAny(name, `.*>/\`) || strings.ContainsFunc(name, blank) {
		f.Fail("stream", `a stream's name has at most 255 bytes, and no spaces or any of . * > / \`)
	}
	return name
}

func (c *connection) stream(ctx context.Context, name string) (jetstream.JetStream, jetstream.Stream, error) {
	js, err := jetstream.New(c.Conn)
	if err != nil {
		return nil, nil, err
	}
	stream, err := js.Stream(ctx, name)
	if err != nil {
		return nil, nil, fmt.Errorf("stream %s: %w", name, err)
	}
	return js, stream, nil
}

type streamSourceSpec struct {
	kind.Options
	streamName, filter string
}

func readStreamSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	return streamSourceSpec{o, readStream(f), readSubject(f, false, checkFilter)}
}

func (streamSourceSpec) Claim() kind.Proof {
	return kind.Proof{Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed}
}

// streamSource reads a durable pull consumer that belongs to the connector.
type streamSource struct {
	streamSourceSpec
	*connection
	consumer jetstream.Consumer
	pulling  jetstream.ConsumeContext
	inbox    chan kind.Message
	held     remote.Held
}

func (spec streamSourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	c, err := connect(ctx, e, spec.Name, nil)
	if err != nil {
		return nil, err
	}
	// The second half of the window arrives while the first is stored.
	s := &streamSource{streamSourceSpec: spec, connection: c, inbox: make(chan kind.Message, 2*spec.InFlight)}
	if err = c.call(ctx, s.configure); err == nil {
		s.pulling, err = s.consumer.Consume(s.arrive,
			jetstream.PullMaxMessages(cap(s.inbox)), jetstream.PullHeartbeat(pullHeartbeat),
			jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { c.fail(err) }))
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}

// configure creates the consumer, or resets the settings on which the guarantee depends. An existing consumer keeps
// its position.
func (s *streamSource) configure(ctx context.Context) error {
	_, stream, err := s.stream(ctx, s.streamName)
	if err != nil {
		return err
	}
	name := "fitz-" + s.Name
	config := jetstream.ConsumerConfig{Durable: name}
	if existing, err := stream.Consumer(ctx, name); err == nil {
		config = existing.CachedInfo().Config
	} else if !errors.Is(err, jetstream.ErrConsumerNotFound) {
		return fmt.Errorf("consumer %s: %w", name, err)
	}
	if config.AckPolicy != jetstream.AckExplicitPolicy || config.Durable == "" || config.HeadersOnly {
		return fmt.Errorf("the consumer %s must be durable, with explicit acknowledgements and whole messages", name)
	}
	config.FilterSubject, config.FilterSubjects = s.filter, nil
	config.AckWait, config.BackOff, config.MaxDeliver = ackWait, nil, -1
	config.MaxAckPending = cap(s.inbox)
	if s.consumer, err = stream.CreateOrUpdateConsumer(ctx, config); err != nil {
		return fmt.Errorf("consumer %s: %w", name, err)
	}
	return nil
}

func (s *streamSource) arrive(delivery jetstream.Msg) {
	meta, err := delivery.Metadata()
	if err != nil {
		s.fail(err)
		return
	}
	m := incoming(delivery.Subject(), delivery.Headers(), delivery.Data())
	// A sequence number is used again in a recreated stream, and after the server has lost unsynced messages. The time
	// at which the server stored the message tells those apart.
	m.ID = meta.Stream + "/" + strconv.FormatUint(meta.Sequence.Stream, 10) + "/" +
		strconv.FormatInt(meta.Timestamp.UnixNano(), 10)
	m.Token = delivery
	if !s.held.Add(m.ID) {
		return
	}
	select {
	case s.inbox <- m:
	case <-s.life.Done():
	}
}

func (s *streamSource) Proof() kind.Proof { return s.Claim() }

func (s *streamSource) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	return remote.Take(ctx, s.life, s.inbox, limit)
}

// Ack waits for the server's confirmation of the last acknowledgement, which covers those before it.
func (s *streamSource) Ack(ctx context.Context, batch []kind.Message) error {
	err := s.call(ctx, func(ctx context.Context) error {
		last := len(batch) - 1
		for _, m := range batch[:last] {
			if err := m.Token.(jetstream.Msg).Ack(); err != nil {
				return err
			}
		}
		return batch[last].Token.(jetstream.Msg).DoubleAck(ctx)
	})
	for _, m := range batch {
		s.held.Remove(m.ID)
	}
	return err
}

func (s *streamSource) Lag(ctx context.Context) (int64, error) {
	info, err := s.consumer.Info(ctx)
	if err != nil {
		return 0, err
	}
	return int64(info.NumPending) + int64(info.NumAckPending), nil
}

func (s *streamSource) Close() error {
	defer s.pulling.Stop()
	return s.connection.Close()
}
