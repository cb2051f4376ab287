package broker_test

import (
	"net"
	"net/http"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// duplicating hands the test a second descriptor of each accepted socket, which outlasts the broker's.
type duplicating struct {
	net.Listener
	sockets chan *os.File
}

func (l duplicating) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	socket, err := c.(*net.TCPConn).File()
	l.sockets <- socket
	return c, err
}

// Without the limit, a backup to a reader of 100 kB/s makes no progress within its write deadline.
func TestAdminConnectionLimitsItsUnsentBytes(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener := duplicating{inner, make(chan *os.File, 1)}
	admin := config.Listener{Transport: config.TransportAdmin, Host: "127.0.0.1"}
	c := brokertest.Load(t, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off")
	b, err := broker.Start(t.Context(), c, broker.WithListener(admin, listener))
	if err != nil {
		t.Fatal(err)
	}
	if status, body := brokertest.Get(t, inner.Addr().String(), "/healthz", ""); status != http.StatusOK {
		t.Errorf("%d %q", status, body)
	}
	socket := <-listener.sockets
	defer socket.Close()
	b.Close() // before Fd makes the socket blocking
	limit, err := unix.GetsockoptInt(int(socket.Fd()), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
	if err != nil || limit != bounds.SessionUnsentBytes {
		t.Errorf("the limit is %d: %v", limit, err)
	}
}
