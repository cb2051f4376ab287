package fitzwatermill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	defaultCloseTimeout = 10 * time.Second // below the 30 s of Watermill's router
	nackDelayMax        = bounds.QueueRetryDelayMsMax * time.Millisecond
)

// SubscriberConfig configures a Subscriber. Zero fields mean the defaults.
type SubscriberConfig struct {
	// Namespace says where the topics are.
	Namespace Namespace

	// ConsumerGroup names the subscribers that share a topic's messages. The broker stores the group's position until
	// its consumer is deleted. Without a group, each subscription gets every message, and no position is stored.
	ConsumerGroup string
	// FromEnd starts a new group, or a subscription without a group, after the latest message. By default it starts
	// with the oldest message that the topic keeps.
	FromEnd bool
	// Unordered lets a group handle several messages of a topic at once. By default the whole group handles one at a
	// time, in order. Subscribe fails with stream.consumer_conflict if the group exists with the other choice.
	Unordered bool
	// Concurrency is how many unacknowledged messages one subscription has at most, up to 1024 (queue_batch_max). The
	// default is 1, and more needs Unordered.
	Concurrency int

	// NackDelay is how long after a Nack the message is redelivered. In a group, the default is the queue's backoff,
	// which grows from 1 second to 5 minutes. Without a group it is 1 second.
	NackDelay time.Duration
	// CloseTimeout is how long a message can still be acknowledged after its context was cancelled, for example by
	// Close. It is then released to the group. The default is 10 seconds.
	CloseTimeout time.Duration

	// Logger reports subscriptions that fail, and messages that cannot be read. The default writes to slog.Default.
	Logger watermill.LoggerAdapter
}

func (c *SubscriberConfig) check() error {
	switch {
	case c.Unordered && c.ConsumerGroup == "":
		return invalid("Unordered needs a ConsumerGroup")
	case c.Concurrency < 0 || c.Concurrency > bounds.QueueBatchMax:
		return invalid("Concurrency must be from 1 to %d, not %d", bounds.QueueBatchMax, c.Concurrency)
	case c.Concurrency > 1 && !c.Unordered:
		return invalid("Concurrency above 1 needs Unordered")
	case c.NackDelay < 0 || c.NackDelay > nackDelayMax:
		return invalid("NackDelay must be from 0 to %v, not %v", nackDelayMax, c.NackDelay)
	case c.CloseTimeout < 0:
		return invalid("CloseTimeout must not be negative, not %v", c.CloseTimeout)
	}
	return c.Namespace.check()
}

// Subscriber delivers the messages of topics. All methods may be called from any goroutine.
type Subscriber struct {
	client *fitz.Client
	config SubscriberConfig

	life          context.Context // cancelled by Close
	end           context.CancelFunc
	subscriptions sync.WaitGroup

	mu      sync.Mutex // guards failure, and orders end and subscriptions.Add
	failure error      // of the first subscription that failed
}

var (
	_ message.Subscriber           = (*Subscriber)(nil)
	_ message.SubscribeInitializer = (*Subscriber)(nil)
)

// NewSubscriber returns a subscriber that uses client. It sends nothing.
func NewSubscriber(client *fitz.Client, config SubscriberConfig) (*Subscriber, error) {
	if client == nil {
		return nil, invalid("the client is nil")
	}
	if err := config.check(); err != nil {
		return nil, err
	}
	config.CloseTimeout = cmp.Or(config.CloseTimeout, defaultCloseTimeout)
	if config.Logger == nil {
		config.Logger = watermill.NewSlogLogger(slog.Default())
	}
	s := &Subscriber{client: client, config: config}
	s.life, s.end = context.WithCancel(context.Background())
	return s, nil
}

// SubscribeInitialize creates the group's consumer for a topic, unless it exists. With FromEnd, that is the moment from
// which the group gets messages. Without a group it does nothing.
func (s *Subscriber) SubscribeInitialize(topic string) error {
	if s.life.Err() != nil {
		return ErrClosed
	}
	if err := checkTopic(topic); err != nil || s.config.ConsumerGroup == "" {
		return err
	}
	sub := s.newSubscription(topic)
	return s.client.Stream().CreateConsumer(s.life, sub.queue, sub.stream, new(sub.definition()))
}

// Subscribe returns a topic's messages. The subscription outlasts reconnects and broker restarts.
//
// The channel is closed after ctx is cancelled, or the subscriber or its client is closed. It is also closed after an
// error that no retry can fix, such as stream.log_replaced, or stream.records_removed if retention has overtaken a
// subscription without a group. That error is logged, and Close returns it.
func (s *Subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if err := checkTopic(topic); err != nil {
		return nil, err
	}
	if !s.admit() {
		return nil, ErrClosed
	}
	sub := s.newSubscription(topic)
	ctx, cancel := context.WithCancel(ctx)
	ctx = context.WithValue(ctx, subscriptionKey{}, ctx)
	detach := context.AfterFunc(s.life, cancel)
	finish := func() {
		detach()
		cancel()
		sub.close()
		s.subscriptions.Done()
	}
	start := sub.joinGroup
	if s.config.ConsumerGroup == "" {
		start = sub.follow
	}
	run, err := start(ctx)
	if err != nil {
		finish()
		return nil, fmt.Errorf("fitzwatermill: subscribe to %q: %w", topic, err)
	}
	go func() {
		defer finish()
		if err := run(); err != nil {
			s.report(sub, err)
		}
	}()
	return sub.out, nil
}

// admit counts a new subscription, unless the subscriber is closed.
func (s *Subscriber) admit() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return false
	}
	s.subscriptions.Add(1)
	return true
}

// report logs why a subscription has ended, and keeps a failure for Close.
func (s *Subscriber) report(sub *subscription, err error) {
	if errors.Is(err, fitz.ErrConnClosed) && !errors.Is(err, fitz.ErrAuthRejected) { // an expired JWT is a failure
		sub.log.Info("Subscription ended, because its Fitz client was closed", nil)
		return
	}
	sub.log.Error("Subscription failed, and delivers no more messages", err, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = cmp.Or(s.failure, fmt.Errorf("fitzwatermill: subscription to %q: %w", sub.topic, err))
}

// Close ends all subscriptions, and returns when their channels are closed. It cancels the contexts of unacknowledged
// messages, and waits up to CloseTimeout for their Ack or Nack. It returns the error of the first subscription that
// failed, if any. It leaves the client open.
func (s *Subscriber) Close() error {
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.subscriptions.Wait()
	return s.failure
}
