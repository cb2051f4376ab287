package mqtt

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session/state"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// The values of a subscription's retain handling.
const (
	retainedIfNew = 1
	retainedNever = 2
)

type sourceSpec struct {
	kind.Options
	topic  string
	qos    byte
	expiry time.Duration
}

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	const day = 24 * time.Hour
	spec := sourceSpec{o, f.Required("topic"), byte(f.Int("qos", 1, 0, 1)), f.Duration("session_expiry", 7*day, time.Minute, 365*day)}
	if !validFilter(spec.topic) {
		f.Fail("topic", "not a topic filter: + and # stand for a whole level, and # is the last")
	}
	return spec
}

func validFilter(filter string) bool {
	levels := strings.Split(filter, "/")
	for i, level := range levels {
		if strings.ContainsAny(level, "+#") && level != "+" && (level != "#" || i < len(levels)-1) {
			return false
		}
	}
	return validString(filter)
}

func (spec sourceSpec) Claim() kind.Proof {
	p := kind.Proof{WhyDelivery: "QoS 0 has no acknowledgement", WhyDuplicates: "MQTT has no lasting message id"}
	if spec.qos == 1 {
		p.Delivery, p.Assumes = kind.AtLeastOnce, "publishers use QoS 1 or 2, and the server keeps the session and its queued messages"
	}
	return p
}

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	s := &source{
		connection: newConnection(), proof: spec.Claim(), envelope: spec.Envelope,
		session: state.NewInMemory(), messages: make(chan kind.Message, spec.InFlight),
	}
	defer s.early.close()
	// A session keeps its subscriptions, so another filter needs another session.
	hello := &paho.Connect{
		ClientID: fmt.Sprintf("%s-%08x", spec.Name, crc32.ChecksumIEEE([]byte(spec.topic))), CleanStart: spec.qos == 0,
		Properties: &paho.ConnectProperties{ReceiveMaximum: new(uint16(spec.InFlight)), RequestProblemInfo: true},
	}
	subscription := paho.SubscribeOptions{Topic: spec.topic, QoS: spec.qos, RetainHandling: retainedNever}
	if spec.qos == 1 {
		hello.Properties.SessionExpiryInterval = new(uint32(spec.expiry.Seconds()))
		subscription.RetainHandling = retainedIfNew
	}
	config := paho.ClientConfig{Session: heldAcks{s.session}, OnPublishReceived: []func(paho.PublishReceived) (bool, error){s.arrive}}
	if err := s.open(ctx, e, config, hello); err != nil {
		_ = s.session.Close() // it is in memory
		return nil, err
	}
	answer, err := s.client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{subscription}})
	if answer != nil && (err != nil || len(answer.Reasons) != 1) {
		err = fmt.Errorf("the MQTT server has rejected the subscription with reason code %#x", answer.Reasons)
	}
	if err != nil {
		err = s.explain(err)
		_ = s.Close()
		return nil, err
	}
	if expiry := s.granted.SessionExpiryInterval; spec.qos == 1 && expiry != nil && *expiry == 0 {
		s.proof.Delivery, s.proof.WhyDelivery = kind.AtMostOnce, "the server keeps no session"
	} else if answer.Reasons[0] < spec.qos {
		s.proof.Delivery, s.proof.WhyDelivery = kind.AtMostOnce, "the server grants only QoS 0"
	}
	return s, nil
}

// heldAcks withholds the acknowledgements that the library would send on arrival. Its own manual mode sends them on a
// timer, which limits the rate and drops the last ones of a drain.
type heldAcks struct{ *state.State }

func (heldAcks) Ack(*packets.Publish) error { return nil }

type source struct {
	*connection
	proof    kind.Proof
	envelope bool
	session  *state.State
	early    backlog // precedes messages
	messages chan kind.Message
}

func (s *source) arrive(received paho.PublishReceived) (bool, error) {
	p := received.Packet
	m := kind.Message{Topic: p.Topic, Body: p.Payload, Token: &packets.Publish{QoS: p.QoS, PacketID: p.PacketID}}
	if s.envelope && p.Properties != nil {
		m.Headers = map[string]string{}
		for _, property := range p.Properties.User {
			if earlier, repeated := m.Headers[property.Key]; repeated {
				property.Value = earlier + ", " + property.Value
			}
			m.Headers[property.Key] = property.Value
		}
		if p.Properties.ContentType != "" {
			m.Headers[contentType] = p.Properties.ContentType
		}
	}
	if s.early.add(m) {
		return true, nil
	}
	select {
	case s.messages <- m:
	case <-s.life.Done():
	}
	return true, nil
}

func (s *source) Proof() kind.Proof { return s.proof }

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	if batch := s.early.take(limit); len(batch) > 0 {
		return batch, nil
	}
	batch, err := kind.Gather(ctx, s.messages, s.life.Done(), limit)
	return batch, s.explain(err)
}

func (s *source) Ack(ctx context.Context, batch []kind.Message) error {
	defer context.AfterFunc(ctx, func() { s.end(ctx.Err()) })()
	for _, m := range batch {
		if p := m.Token.(*packets.Publish); p.QoS > 0 {
			if err := s.session.Ack(p); err != nil {
				return s.explain(err)
			}
		}
	}
	return context.Cause(s.life)
}

func (s *source) Lag(context.Context) (int64, error) { return kind.UnknownLag, nil }

func (s *source) Close() error {
	_ = s.connection.Close() // it has no error
	return s.session.Close()
}
