package nats

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// ackWait is how long the messages of a killed runner wait for their redelivery. It can be short, because a live source
// ignores the redeliveries of messages that it still holds.
const ackWait = 2 * time.Second

// ownerKey is the entry of a consumer's metadata that has the identity of the tenant for which it was created.
const ownerKey = "fitz-connect-owner"

func (s streamSourceSpec) consumerName() string { return "fitz-" + s.Name }

// findConsumer returns the connector's consumer, and creates it if there is none. Only a consumer that the connector
// has created follows a changed definition, and only until an operator edits its filter or its window. Any other is
// used as it is, or rejected.
func (s streamSourceSpec) findConsumer(ctx context.Context, stream jetstream.Stream, window int) (jetstream.Consumer, error) {
	consumer, err := stream.Consumer(ctx, s.consumerName())
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		config := jetstream.ConsumerConfig{Durable: s.consumerName(), AckWait: ackWait, MaxDeliver: -1}
		return stream.CreateConsumer(ctx, s.marked(signed(config, s.filter, window)))
	}
	if err != nil {
		return nil, err
	}
	config := consumer.CachedInfo().Config
	mark := config.Metadata[ownerKey]
	if err := s.owner.Check(mark); err != nil {
		return nil, err
	}
	filters := filtersOf(config)
	own := len(config.FilterSubjects) == 0 && config.Description == signature(config)
	switch {
	case config.AckPolicy != jetstream.AckExplicitPolicy || config.Durable == "" || config.HeadersOnly:
		return nil, errors.New("it must be durable, with explicit acknowledgements and whole messages")
	case config.MaxDeliver > 0:
		return nil, fmt.Errorf("it drops a message after %d deliveries: set its max_deliver to -1", config.MaxDeliver)
	case own && (config.FilterSubject != s.filter || config.MaxAckPending != window || mark != s.owner.Identity):
		return stream.UpdateConsumer(ctx, s.marked(signed(config, s.filter, window)))
	case s.filter != "" && !slices.Equal(filters, []string{s.filter}):
		return nil, fmt.Errorf("its filters are %q, and the definition's subject is %q: edit the consumer, or omit subject",
			filters, s.filter)
	case mark != "" && mark != s.owner.Identity: // it is taken over with an operator's edits
		return stream.UpdateConsumer(ctx, s.marked(config))
	}
	return consumer, nil
}

// marked returns a configuration whose metadata names the source's tenant.
func (s streamSourceSpec) marked(config jetstream.ConsumerConfig) jetstream.ConsumerConfig {
	metadata := map[string]string{}
	maps.Copy(metadata, config.Metadata)
	metadata[ownerKey] = s.owner.Identity
	config.Metadata = metadata
	return config
}

// signed returns a configuration with the settings that follow the definition, and a description that records them.
func signed(config jetstream.ConsumerConfig, filter string, window int) jetstream.ConsumerConfig {
	config.FilterSubject, config.MaxAckPending = filter, window
	config.Description = signature(config)
	return config
}

func signature(config jetstream.ConsumerConfig) string {
	return fmt.Sprintf("created by fitz-connect with the filter %q and max_ack_pending %d",
		config.FilterSubject, config.MaxAckPending)
}

func filtersOf(config jetstream.ConsumerConfig) []string {
	if config.FilterSubject != "" {
		return []string{config.FilterSubject}
	}
	return config.FilterSubjects
}
