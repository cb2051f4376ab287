//go:build unix

package mqtt

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os/user"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestMain(m *testing.M) { connecttest.Main(m, Kind) }

// mosquitto is a server with one client of the test, which reconnects when it is used.
type mosquitto struct {
	*connecttest.Process
	t      testing.TB
	filter string // that the client subscribes to; may be empty

	connecting sync.Mutex
	client     *paho.Client

	mu   sync.Mutex
	seen []*paho.Publish
}

func start(t testing.TB, filter, settings string) *mosquitto {
	program := testtool.Require(t, "mosquitto")
	m := &mosquitto{Process: &connecttest.Process{Address: connecttest.Address(t)}, t: t, filter: filter}
	m.Args = []string{program, "-c", m.configure(settings)}
	m.Launch(t)
	connecttest.Await(t, "the test's client", func() bool {
		_, err := m.connect(t.Context())
		return err == nil
	})
	return m
}

// configure returns a configuration file. It keeps the user, because a change would clear the parent's death signal.
func (m *mosquitto) configure(settings string) string {
	me, err := user.Current()
	if err != nil {
		m.t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(m.Address)
	const format = "user %s\nlistener %s %s\nallow_anonymous true\nmax_queued_messages 0\nset_tcp_nodelay true\n%s\n"
	return connecttest.File(m.t, fmt.Sprintf(format, me.Username, port, host, settings))
}

func (m *mosquitto) endpoint() string { return `{kind: mqtt, url: "mqtt://` + m.Address + `"}` }

func (m *mosquitto) connect(ctx context.Context) (*paho.Client, error) {
	m.connecting.Lock()
	defer m.connecting.Unlock()
	if m.client != nil {
		select {
		case <-m.client.Done():
		default:
			return m.client, nil
		}
	}
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", m.Address)
	if err != nil {
		return nil, err
	}
	client := paho.NewClient(paho.ClientConfig{Conn: packets.NewThreadSafeConn(socket)})
	client.AddOnPublishReceived(func(r paho.PublishReceived) (bool, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.seen = append(m.seen, r.Packet)
		return true, nil
	})
	_, err = client.Connect(ctx, &paho.Connect{ClientID: rand.Text(), CleanStart: true})
	if err == nil && m.filter != "" {
		_, err = client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: m.filter}}})
	}
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	m.client = client
	return client, nil
}

func (m *mosquitto) publish(ctx context.Context, p *paho.Publish) error {
	client, err := m.connect(ctx)
	if err == nil {
		_, err = client.Publish(ctx, p)
	}
	return err
}

func (m *mosquitto) received() []*paho.Publish {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.seen)
}

// bodies returns the payloads that the test's client has received.
func (m *mosquitto) bodies(ctx context.Context) (bodies [][]byte, err error) {
	_, err = m.connect(ctx)
	for _, p := range m.received() {
		bodies = append(bodies, p.Payload)
	}
	return bodies, err
}

func TestMQTTSource(t *testing.T)            { killSource(t, "1") }
func TestMQTTSourceWithoutAcks(t *testing.T) { killSource(t, "0") }
func TestMQTTSink(t *testing.T)              { killSink(t, "1") }
func TestMQTTSinkWithoutAcks(t *testing.T)   { killSink(t, "0") }

func killSource(t *testing.T, qos string) {
	t.Parallel()
	m := start(t, "", "")
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: m.endpoint(), Source: "{kind: mqtt, topic: a/+, qos: " + qos + "}", Server: m, Forgets: true,
		Publish: func(ctx context.Context, body []byte) error {
			return m.publish(ctx, &paho.Publish{Topic: "a/b", QoS: 1, Payload: body})
		},
	})
}

func killSink(t *testing.T, qos string) {
	t.Parallel()
	m := start(t, "a/b", "")
	connecttest.Kill(t, connecttest.Trial{
		Endpoint: m.endpoint(), Sink: "{kind: mqtt, topic: a/b, qos: " + qos + "}", Server: m,
		Arrived: m.bodies,
	})
}

// With another client ID, an upgraded source would lose the messages that its session has queued.
func TestClientKeepsItsReleasedName(t *testing.T) {
	t.Parallel()
	m := start(t, "", "")
	d := kindtest.Direct{Kind: Kind, Endpoint: `url: "mqtt://` + m.Address + `"`}
	d.Source(t, "topic: a/+")
	d.Sink(t, "topic: a/b")
	m.Stop() // which completes its log
	for _, id := range []string{"fitz-connect-c-08f4b928", "fitz-connect-c"} {
		if log := m.Log(); !strings.Contains(log, " as "+id+" ") {
			t.Errorf("no client connected as %s:\n%s", id, log)
		}
	}
}

func TestWeakerServerStopsTheConnector(t *testing.T) {
	for _, role := range []string{"source", "sink"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			m := start(t, "", "")
			rig := connecttest.NewRig(t, m.endpoint())
			rig.Apply(role + ": {kind: mqtt, endpoint: e, topic: a}\nrequire: {delivery: at_least_once}")
			rig.StartRunner()
			rig.AwaitState(connectors.Running)
			restart := func(settings string) {
				m.Kill()
				m.Args[2] = m.configure(settings)
				m.Start()
			}
			restart("max_qos 0")
			rig.Send("waits")
			s := rig.AwaitState(connectors.Stopped)
			if !strings.Contains(s.Reason, "the "+role+" (mqtt) proves only at_most_once") || s.Delivery != "" || len(rig.Messages(connecttest.Queue)) != 1 {
				t.Errorf("%+v", s)
			}
			restart("")
			rig.AwaitState(connectors.Running)
		})
	}
}

func TestServerIsVerifiedOverTLS(t *testing.T) {
	t.Parallel()
	address := connecttest.Address(t)
	host, port, _ := net.SplitHostPort(address)
	files := connecttest.Certificates(t, host)
	m := start(t, "a", fmt.Sprintf("listener %s %s\ncertfile %s\nkeyfile %s", port, host, files.Cert, files.Key))
	for authority, state := range map[string]string{files.CA: connectors.Running, connecttest.Certificates(t, host).CA: connectors.Retrying} {
		rig := connecttest.NewRig(t, `{kind: mqtt, url: "mqtts://`+address+`", ca_file: "`+authority+`"}`)
		rig.Apply("sink: {kind: mqtt, endpoint: e, topic: a}")
		rig.Send(state)
		rig.StartRunner()
		if s := rig.AwaitState(state); state == connectors.Retrying && !strings.Contains(s.Reason, "certificate") {
			t.Errorf("%+v", s)
		}
	}
	connecttest.Await(t, "the message", func() bool { return len(m.received()) > 0 })
	if got := string(m.received()[0].Payload); got != connectors.Running {
		t.Errorf("%s has arrived", got)
	}
}

func TestSourceKeepsOrderTopicAndHeaders(t *testing.T) {
	t.Parallel()
	m := start(t, "", "")
	rig := connecttest.NewRig(t, m.endpoint())
	rig.Apply("source: {kind: mqtt, endpoint: e, topic: 'a/#'}\nconvert: envelope\nlimits: {in_flight: 8, message_bytes: 100}")
	runner := rig.StartRunner()
	rig.AwaitState(connectors.Running)
	runner.Stop() // the session collects the messages
	const count, tooLarge = 100, 50
	properties := &paho.PublishProperties{ContentType: "text/plain", User: paho.UserProperties{{Key: "k", Value: "1"}, {Key: "k", Value: "2"}}}
	var want []string
	for i := range count {
		p := &paho.Publish{Topic: "a/b", QoS: 1, Payload: fmt.Append(nil, i), Properties: properties}
		if i == tooLarge {
			p.Payload = make([]byte, 200)
		} else {
			want = append(want, fmt.Sprintf(`{"topic":"a/b","headers":{"Content-Type":"text/plain","k":"1, 2"},"body":"%d"}`, i))
		}
		if err := m.publish(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	runner.Start()
	for i, got := range rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateReady, len(want)) {
		if string(got.Body) != want[i] {
			t.Fatalf("message %d is %s", i, got.Body)
		}
	}
	dead := rig.AwaitMessages(connectors.DeadLetters(connecttest.Name), fitz.QueueMessageStateDead, 1)[0]
	if !strings.HasPrefix(dead.LastError, "too large") || dead.Size != 200 || dead.Headers["fitz-connect-topic"] != "a/b" {
		t.Errorf("%+v", dead)
	}
	if out, _ := rig.CLI("rm", connecttest.Name); out != connecttest.RemovalNote+"removed c: 99 moved, 1 dead, 0 retried\n" {
		t.Error(out)
	}
}

func TestSinkRejectsWhatWouldDisconnectIt(t *testing.T) {
	for qos, deadLetters := range map[string]string{"1": connecttest.Queue, "0": connectors.DeadLetters(connecttest.Name)} {
		t.Run(qos, func(t *testing.T) {
			t.Parallel()
			m := start(t, "#", "max_packet_size 1000")
			rig := connecttest.NewRig(t, m.endpoint())
			rig.Apply("sink: {kind: mqtt, endpoint: e, qos: " + qos + "}\nconvert: envelope")
			bad := []string{
				`{"body":"no topic"}`, `{"topic":"a/#","body":""}`, `{"topic":"$SYS/a","body":""}`, `{"topic":"a\u0000","body":""}`,
				`{"topic":"a","headers":{"k":"\u001b"},"body":""}`, `{"topic":"a","body":"` + strings.Repeat("x", 1000) + `"}`,
			}
			rig.Send(append(bad, `{"topic":"a/b","headers":{"k":"v","Content-Type":"t"},"body_base64":"/w=="}`)...)
			rig.StartRunner()
			rig.AwaitMessages(deadLetters, fitz.QueueMessageStateDead, len(bad))
			rig.Await("the valid message", func() bool { return len(m.received()) > 0 })
			if p := m.received()[0]; p.Topic != "a/b" || string(p.Payload) != "\xff" || p.Properties.User.Get("k") != "v" || p.Properties.ContentType != "t" {
				t.Errorf("%v", p)
			}
			if out, _ := rig.CLI("rm", connecttest.Name); !strings.HasPrefix(out, connecttest.RemovalNote+"removed c: 1 moved, 6 dead, 0 retried") {
				t.Error(out)
			}
		})
	}
}
