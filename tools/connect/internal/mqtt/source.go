package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session/state"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// The values of a subscription's retain handling.
const (
	retainedIfNew = 1
	retainedNever = 2
)

type sourceSpec struct {
	kind.Options
	topic   string
	qos     byte
	expiry  time.Duration
	history *history
}

// history is what one connection of a source leaves for the next.
type history struct {
	subscribed atomic.Bool // the server has had a session
	unreported atomic.Bool // it has lost one, and the dead letter is not yet stored
}

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	const day = 24 * time.Hour
	spec := sourceSpec{
		Options: o, topic: f.Required("topic"), qos: byte(f.Int("qos", 1, 0, 1)),
		expiry:  f.Duration("session_expiry", 7*day, time.Minute, 365*day),
		history: &history{},
	}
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
		sourceSpec: spec, connection: newConnection(), proof: spec.Claim(),
		session: state.NewInMemory(), inbox: newInbox(spec.Options),
	}
	s.wrap = func(socket net.Conn) net.Conn { return remote.Throttle(socket, s.inbox.full, s.inbox.room) }
	// A session keeps its subscriptions, so another filter needs another session.
	hello := &paho.Connect{
		ClientID: fmt.Sprintf("%s-%08x", spec.Name, crc32.ChecksumIEEE([]byte(spec.topic))), CleanStart: spec.qos == 0,
		Properties: &paho.ConnectProperties{ReceiveMaximum: new(uint16(spec.InFlight)), RequestProblemInfo: true},
	}
	if spec.qos == 1 {
		hello.Properties.SessionExpiryInterval = new(uint32(spec.expiry.Seconds()))
	}
	config := paho.ClientConfig{Session: heldAcks{s.session, s.inbox}, OnPublishReceived: []func(paho.PublishReceived) (bool, error){s.arrive}}
	if err := s.open(ctx, e, config, hello); err != nil {
		_ = s.session.Close() // it is in memory
		return nil, err
	}
	s.clientID = hello.ClientID
	if expiry := s.granted.SessionExpiryInterval; spec.qos == 1 && expiry != nil && *expiry == 0 {
		s.proof.Delivery, s.proof.WhyDelivery = kind.AtMostOnce, "the server keeps no session"
	}
	s.lasting = s.proof.Delivery == kind.AtLeastOnce
	if spec.history.subscribed.Load() {
		s.Resume()
	}
	if err := s.subscribe(ctx); err != nil {
		_ = s.Close()
		return nil, err
	}
	spec.history.subscribed.Store(s.lasting)
	s.inbox.limit(2 * spec.InFlight)
	if spec.qos == 0 {
		return qos0Source{s}, nil
	}
	return s, nil
}

// qos0Source is a kind.Finisher, because the Receive Maximum does not limit its messages, and none is redelivered.
type qos0Source struct{ *source }

// Finish unsubscribes, and then waits for the library to pass on the messages that came before the answer.
func (s qos0Source) Finish() {
	go func() {
		_, err := s.client.Unsubscribe(s.life, &paho.Unsubscribe{Topics: []string{s.topic}})
		if err == nil {
			s.leaving.Store(true)
			_ = s.client.Disconnect(&paho.Disconnect{}) // it closes the connection either way
			<-s.client.Done()
		}
		s.end(cmp.Or(err, kind.ErrClosed))
	}()
}

func (qos0Source) Exclusive() bool { return false }

var errWeakGrant = errors.New("the server grants only QoS 0")

// subscribe subscribes, and weakens the proof if the server grants less. A resumed session sends its messages before
// the answer. If they fill the inbox, the source starts without the answer, and a bad one ends the connection.
func (s *source) subscribe(ctx context.Context) error {
	options := paho.SubscribeOptions{
		Topic: s.topic, QoS: s.qos, RetainHandling: retainedNever, RetainAsPublished: true,
	}
	if s.qos == 1 {
		options.RetainHandling = retainedIfNew
	}
	answered := make(chan error, 1)
	go func() {
		answer, err := s.client.Subscribe(s.life, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{options}})
		if answer != nil && (err != nil || len(answer.Reasons) != 1) {
			err = fmt.Errorf("the MQTT server has rejected the subscription with reason code %#x", answer.Reasons)
		} else if err == nil && answer.Reasons[0] < s.qos {
			err = errWeakGrant
		}
		answered <- err
	}()
	var err error
	select {
	case err = <-answered:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.inbox.crowded:
		if most := s.granted.MaximumQoS; most != nil && *most < s.qos {
			err = errWeakGrant
		}
		go func(known error) {
			if err := <-answered; err != nil && err != known {
				s.end(err)
			}
		}(err)
	}
	if err == errWeakGrant {
		s.proof.Delivery, s.proof.WhyDelivery = kind.AtMostOnce, err.Error()
		return nil
	}
	if err != nil {
		return cmp.Or(context.Cause(s.life), err)
	}
	return nil
}

// heldAcks withholds the acknowledgements that the library would send on arrival. Its own manual mode sends them on a
// timer, which limits the rate and drops the last ones of a drain.
type heldAcks struct {
	*state.State
	inbox *inbox
}

func (heldAcks) Ack(*packets.Publish) error { return nil }

// PacketReceived counts a message before the library reads the next one. Another goroutine calls arrive.
func (h heldAcks) PacketReceived(packet *packets.ControlPacket, arrivals chan<- *packets.Publish) error {
	if p, ok := packet.Content.(*packets.Publish); ok {
		h.inbox.expect(expectedBytes(p.QoS, p.Payload))
	}
	return h.State.PacketReceived(packet, arrivals)
}

// expectedBytes returns what PacketReceived counts. It never sees QoS 0, and the session can drop a repeat of QoS 2.
func expectedBytes(qos byte, payload []byte) int {
	if qos != 1 {
		return 0
	}
	return len(payload)
}

type source struct {
	sourceSpec
	*connection
	proof    kind.Proof
	session  *state.State
	inbox    *inbox
	clientID string
	lasting  bool // the server keeps the session between connections
	received bool // Receive has been called
}

// Resume implements kind.Resumer.
func (s *source) Resume() {
	if s.lasting && !s.resumed {
		s.history.unreported.Store(true)
	}
}

func (s *source) arrive(received paho.PublishReceived) (bool, error) {
	p := received.Packet
	s.inbox.add(kind.Message{
		Topic: p.Topic, Headers: headersOf(p), Body: p.Payload,
		Token: &packets.Publish{QoS: p.QoS, PacketID: p.PacketID},
	}, expectedBytes(p.QoS, p.Payload))
	return true, nil
}

func (s *source) Proof() kind.Proof { return s.proof }

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	if !s.received && s.history.unreported.Load() {
		s.inbox.addFirst(kind.Message{Topic: s.topic, Problem: fmt.Errorf(
			"the MQTT server had no session for the client %s, so any messages since the last connection are lost: "+
				"the session expired, the server lost it, or the topic changed", s.clientID)})
	}
	s.received = true
	return s.inbox.take(ctx, s.life, limit)
}

func (s *source) Ack(ctx context.Context, batch []kind.Message) error {
	defer context.AfterFunc(ctx, func() { s.end(ctx.Err()) })()
	defer s.inbox.release(batch)
	for _, m := range batch {
		p, ok := m.Token.(*packets.Publish)
		if !ok { // the report of the lost session
			s.history.unreported.Store(false)
		} else if p.QoS > 0 {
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
