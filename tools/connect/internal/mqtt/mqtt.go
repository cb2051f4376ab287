// Package mqtt subscribes and publishes to an MQTT 5 server.
package mqtt

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Kind is the kind mqtt.
var Kind = kind.Kind{Name: "mqtt", Endpoint: readEndpoint, Source: readSource, Sink: readSink}

const (
	keepAliveSeconds = 15
	packetTimeout    = 20 * time.Second
)

// settings are those of an endpoint.
type settings struct {
	address      string
	secure       bool
	clientPrefix string
}

func readEndpoint(f *fields.Map, e *kind.Endpoint) {
	s := &settings{clientPrefix: f.String("client_prefix", "fitz-connect")}
	e.Extra = s
	u, err := url.Parse(f.Required("url"))
	if err != nil || u.Scheme != "mqtt" && u.Scheme != "mqtts" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" {
		f.Fail("url", "expected mqtt://host:1883, or with TLS mqtts://host:8883")
		return
	}
	port := "1883"
	if s.secure = u.Scheme == "mqtts"; s.secure {
		port = "8883"
	}
	s.address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
	if u.User != nil {
		f.Fail("url", "give the credentials as username and password")
	}
	if e.TLS != nil && !s.secure {
		f.Fail("url", "certificates need an mqtts URL")
	}
}

// validString reports whether every server accepts a string. Many disconnect at a control character or a non-character.
func validString(s string) bool {
	return len(s) <= math.MaxUint16 && utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r)
	})
}

// connection is one client of a server.
type connection struct {
	client  *paho.Client
	socket  net.Conn
	packets *packetConn
	wrap    func(net.Conn) net.Conn // returns the socket to use; may be nil
	granted *paho.ConnackProperties
	resumed bool            // the server had a session
	leaving atomic.Bool     // the client disconnects itself, so a failed read is no error
	life    context.Context // its cause is why the connection has ended
	end     context.CancelCauseFunc
}

func newConnection() *connection {
	c := &connection{}
	c.life, c.end = context.WithCancelCause(context.Background())
	return c
}

// open connects. The caller has set the parts of the arguments that depend on its role.
func (c *connection) open(ctx context.Context, e *kind.Endpoint, config paho.ClientConfig, hello *paho.Connect) (err error) {
	s := e.Extra.(*settings)
	if s.secure {
		c.socket, err = (&tls.Dialer{Config: e.TLS}).DialContext(ctx, "tcp", s.address)
	} else {
		c.socket, err = new(net.Dialer).DialContext(ctx, "tcp", s.address)
	}
	if err != nil {
		return err
	}
	if c.wrap != nil {
		c.socket = c.wrap(c.socket)
	}
	context.AfterFunc(c.life, func() { _ = c.socket.Close() })
	c.packets = &packetConn{Conn: c.socket, in: bufio.NewReader(c.socket), out: bufio.NewWriter(c.socket), fail: c.lose}
	config.Conn, config.PacketTimeout = c.packets, packetTimeout
	config.OnClientError = func(err error) {
		if !c.leaving.Load() {
			c.lose(err)
		}
	}
	config.OnServerDisconnect = func(d *paho.Disconnect) {
		c.end(fmt.Errorf("the MQTT server has disconnected: %s", d.Packet().Reason()))
	}
	config.AuthHandler = noAuth{}
	hello.ClientID, hello.KeepAlive = s.clientPrefix+"-"+hello.ClientID, keepAliveSeconds
	hello.Username, hello.UsernameFlag = e.Username, e.Username != ""
	hello.Password, hello.PasswordFlag = []byte(e.Password), e.Password != ""
	c.client = paho.NewClient(config)
	answer, err := c.client.Connect(ctx, hello)
	if err != nil {
		c.end(err)
		if answer != nil {
			return fmt.Errorf("%w: %s", err, (&packets.Connack{ReasonCode: answer.ReasonCode}).Reason())
		}
		return err
	}
	c.granted, c.resumed = cmp.Or(answer.Properties, &paho.ConnackProperties{}), answer.SessionPresent
	return nil
}

// lose ends the connection after a read or a write has failed. Either can be the first to notice.
func (c *connection) lose(err error) { c.end(fmt.Errorf("the MQTT connection is lost: %w", err)) }

func (c *connection) Close() error {
	if c.life.Err() == nil {
		timer := time.AfterFunc(time.Second, func() { c.end(kind.ErrClosed) })
		defer timer.Stop()
		_ = c.client.Disconnect(&paho.Disconnect{}) // a courtesy: the session stays either way
	}
	c.end(kind.ErrClosed)
	<-c.client.Done()
	return nil
}

// explain replaces an error with the reason why the connection has ended, if it has.
func (c *connection) explain(err error) error {
	if err != nil && c.life.Err() != nil && !errors.Is(err, context.Canceled) {
		return context.Cause(c.life)
	}
	return err
}

// noAuth declines enhanced authentication. Without a handler, the library panics if a server starts it.
type noAuth struct{}

func (noAuth) Authenticate(*paho.Auth) *paho.Auth { return &paho.Auth{} }
func (noAuth) Authenticated()                     {}

// packetConn buffers a socket. The library locks it for each packet, which it writes in many pieces.
type packetConn struct {
	net.Conn
	mu   sync.Mutex
	in   *bufio.Reader
	out  *bufio.Writer
	fail func(error)
}

func (p *packetConn) Read(b []byte) (int, error)  { return p.in.Read(b) }
func (p *packetConn) Write(b []byte) (int, error) { return p.out.Write(b) }

func (p *packetConn) Lock() {
	p.mu.Lock()
	_ = p.SetWriteDeadline(time.Now().Add(packetTimeout)) // a closed socket fails the write too
}

func (p *packetConn) Unlock() {
	defer p.mu.Unlock()
	if err := p.out.Flush(); err != nil {
		p.fail(err)
	}
}

// writePlaced writes a packet, and calls placed once no other can overtake it. The next sender then prepares its packet
// during this one's system call.
func (p *packetConn) writePlaced(packet io.WriterTo, placed func()) error {
	p.Lock()
	defer p.Unlock()
	if _, err := packet.WriteTo(p.out); err != nil {
		return err
	}
	placed()
	return nil
}
