package fitzwatermill_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestEachSubscriberWithoutAGroupGetsEveryMessage(t *testing.T) {
	inWorld(t, func(w world) {
		s, first := w.subscribe(topic, config{})
		_, second := w.subscribe(topic, config{})
		check(w.T, s.SubscribeInitialize(topic))
		w.publish("1")
		w.expect(first, "1").Ack()
		w.expect(second, "1").Ack()
		if info, err := w.client.Stream().ConsumerInfo(w.Context(), routes.Queue("", topic), nil); err == nil {
			w.Errorf("the broker has the consumer %+v", info)
		}
	})
}

func TestFromEndStartsWhenSubscribeReturns(t *testing.T) {
	withAndWithoutGroup(t, func(w world, c config) {
		w.publish("old")
		c.FromEnd = true
		_, messages := w.subscribe(topic, c)
		w.publish("new")
		w.expect(messages, "new").Ack()
	})
}

func TestNackedMessageReturnsAfterItsDelayAndKeepsItsPlace(t *testing.T) {
	for _, delay := range []struct{ set, least, most time.Duration }{
		{0, 500 * time.Millisecond, 1100 * time.Millisecond}, {time.Minute, time.Minute, 61 * time.Second},
	} {
		withAndWithoutGroup(t, func(w world, c config) {
			w.publish("1", "2")
			c.NackDelay = delay.set
			_, messages := w.subscribe(topic, c)
			m, nacked := w.expect(messages, "1"), time.Now()
			m.Payload[0], m.Metadata["changed"] = 'x', "yes"
			m.Nack()
			m = w.expect(messages, "1")
			waited := time.Since(nacked)
			if waited < delay.least || waited > delay.most || string(m.Payload) != "1" || len(m.Metadata) > 0 {
				w.Errorf("after %v: %+v", waited, m)
			}
			m.Ack()
			w.expect(messages, "2").Ack()
		})
	}
}

// limitAttempts makes a message of the group a dead letter at its first failure.
func (w world) limitAttempts() {
	policy := &fitz.QueueConfigureOptions{MaxAttempts: new(uint32(1))}
	check(w.T, w.client.Queue().Configure(w.Context(), routes.Queue(group, topic), policy))
}

func TestNackUsesAnAttempt(t *testing.T) {
	inWorld(t, func(w world) {
		w.limitAttempts()
		w.publish("1", "2")
		_, messages := w.subscribe(topic, config{ConsumerGroup: group})
		w.expect(messages, "1").Nack()
		w.expect(messages, "2").Ack()
		if dead := w.queue().Dead; dead != 1 {
			w.Errorf("%d dead letters", dead)
		}
	})
}

func TestUnorderedGroupHasSeveralMessagesInFlight(t *testing.T) {
	inWorld(t, func(w world) {
		w.publish("1", "2", "3")
		_, messages := w.subscribe(topic, config{ConsumerGroup: group, Unordered: true, Concurrency: 2})
		first, _ := <-messages, <-messages
		w.expectNothing(messages, time.Minute)
		first.Ack()
		w.expect(messages, "3")
	})
}

func TestCloseWaitsForAnUnacknowledgedMessage(t *testing.T) {
	for name, c := range map[string]struct {
		settle func(*message.Message) bool
		took   time.Duration
		next   string
	}{
		"ack":     {(*message.Message).Ack, 5 * time.Second, "2"},
		"nack":    {(*message.Message).Nack, 5 * time.Second, "1"},
		"neither": {func(*message.Message) bool { return false }, 10 * time.Second, "1"},
	} {
		inWorld(t, func(w world) {
			w.limitAttempts() // closing must not use one
			w.publish("1", "2")
			s, messages := w.subscribe(topic, config{ConsumerGroup: group})
			m := w.expect(messages, "1")
			_, replica := w.subscribe(topic, config{ConsumerGroup: group})
			closed, began := make(chan error, 1), time.Now()
			go func() { closed <- s.Close() }()
			<-m.Context().Done()
			w.expectNothing(replica, 5*time.Second)
			c.settle(m)
			check(w.T, <-closed)
			w.expect(replica, c.next).Ack()
			if took := time.Since(began).Truncate(time.Second); took != c.took {
				w.Errorf("%s: the replica continued after %v", name, took)
			}
		})
	}
}

func TestSlowHandlerKeepsItsMessage(t *testing.T) {
	inWorld(t, func(w world) {
		w.publish("1")
		_, messages := w.subscribe(topic, config{ConsumerGroup: group})
		m := w.expect(messages, "1")
		_, replica := w.subscribe(topic, config{ConsumerGroup: group})
		w.expectNothing(replica, 10*time.Minute)
		check(w.T, m.Context().Err())
		m.Ack()
		w.expectNothing(replica, time.Minute)
	})
}

func TestGroupContinuesAfterTheBrokerLostItsData(t *testing.T) {
	inWorld(t, func(w world) {
		_, messages := w.subscribe(topic, config{ConsumerGroup: group})
		w.broker.Restart()
		w.expectNothing(messages, time.Minute)
		w.publish("1")
		w.expect(messages, "1").Ack()
	})
}

func TestGroupFromEndGetsWhatWasPublishedBeforeItReconnectedToAnEmptyBroker(t *testing.T) {
	inWorld(t, func(w world) {
		_, messages := w.subscribe(topic, config{ConsumerGroup: group, FromEnd: true})
		w.broker.Network().Refuse(true)
		w.broker.Restart()
		check(w.T, newPublisher(w.T, w.broker.Holder()).Publish(topic, message.NewMessage("1", nil)))
		w.broker.Network().Refuse(false)
		w.expect(messages, "1").Ack()
	})
}

func TestMessageIsCancelledWhenItsReservationIsLost(t *testing.T) {
	inWorld(t, func(w world) {
		w.publish("1")
		_, messages := w.subscribe(topic, config{ConsumerGroup: group})
		m := w.expect(messages, "1")
		w.broker.Network().BlackHole(true)
		select {
		case <-m.Context().Done():
		case <-time.After(time.Minute):
			w.Error("the handler continues while a replica can get its message")
		}
		w.broker.Network().BlackHole(false)
		w.expect(messages, "1").Ack()
	})
}

func TestFailedSubscriptionIsReported(t *testing.T) {
	inWorld(t, func(w world) {
		log := watermill.NewCaptureLogger()
		w.publish("1")
		s, messages := w.subscribe(topic, config{Logger: log})
		w.expect(messages, "1").Ack()
		w.broker.Restart() // which loses the stream
		for range messages {
			w.Error("got a message")
		}
		if err := s.Close(); !errors.Is(err, fitz.ErrStreamLogReplaced) || len(log.Captured()[watermill.ErrorLogLevel]) != 1 {
			w.Errorf("%v, and logged %v", err, log.Captured())
		}
	})
}

func TestSubscriberWithoutAGroupFailsAtMessagesRemovedAfterItsStart(t *testing.T) {
	inWorld(t, func(w world) {
		remove := func() { check(w.T, w.client.Stream().Delete(w.Context(), routes.Stream(topic), nil)) }
		w.publish("gone before the start")
		remove()
		w.publish("1")
		s, messages := w.subscribe(topic, config{Logger: watermill.NopLogger{}})
		first := w.expect(messages, "1")
		w.publish("missed")
		remove()
		w.publish("2")
		first.Ack()
		if m, open := <-messages; open {
			w.Fatalf("got %q", m.UUID)
		}
		if err := s.Close(); !errors.Is(err, fitz.ErrStreamRecordsRemoved) {
			w.Error(err)
		}
	})
}

func TestClosingTheClientClosesTheChannel(t *testing.T) {
	withAndWithoutGroup(t, func(w world, c config) {
		w.publish("1")
		s, messages := w.subscribe(topic, c)
		w.expectNothing(nil, time.Second) // the message is on offer
		check(w.T, w.client.Close())
		for m := range messages {
			m.Ack()
		}
		check(w.T, s.Close())
	})
}

func TestExpiredTokenFailsTheSubscription(t *testing.T) {
	withAndWithoutGroup(t, func(w world, c config) {
		token := w.broker.Mint(fitztest.Claims{Expires: time.Minute})
		client := w.broker.ConnectTo(w.broker.TokenURL(), fitz.WithToken(token), fitz.WithHooks(fitz.Hooks{Event: func(fitz.Event) {}}))
		s := newSubscriber(w.T, client, c)
		messages, err := s.Subscribe(w.Context(), topic)
		check(w.T, err)
		<-messages // until it is closed
		if err := s.Close(); !errors.Is(err, fitz.ErrAuthRejected) {
			w.Errorf("Close: %v", err)
		}
	}, fitztest.WithTokens())
}

func TestMessageHasTheValuesOfSubscriptionAndHooks(t *testing.T) {
	type key string
	inWorld(t, func(w world) {
		extract := func(ctx context.Context, _ map[string]string) context.Context {
			return context.WithValue(ctx, key("span"), "job")
		}
		client := w.broker.Connect(fitz.WithHooks(fitz.Hooks{Extract: extract}))
		ctx := context.WithValue(context.WithValue(w.Context(), key("span"), "startup"), key("tenant"), "acme")
		messages, err := newSubscriber(w.T, client, config{ConsumerGroup: group}).Subscribe(ctx, topic)
		check(w.T, err)
		w.publish("1")
		ctx = w.expect(messages, "1").Context()
		if ctx.Value(key("span")) != "job" || ctx.Value(key("tenant")) != "acme" {
			w.Errorf("span %v, tenant %v", ctx.Value(key("span")), ctx.Value(key("tenant")))
		}
	})
}
