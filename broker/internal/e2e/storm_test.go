package e2e_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// Clients that come back at once after a restart.
const (
	returning    = 5000
	returningFew = 700                    // over TLS, whose handshakes need the processor, and where there is not the time for all
	distance     = 100 * time.Millisecond // there and back
)

// distant is a connection whose peer is far away: what is written arrives as much later.
type distant struct{ net.Conn }

func (d distant) Write(p []byte) (int, error) {
	time.Sleep(distance)
	return d.Conn.Write(p)
}

// Thousands of clients behind one address, far away, are all served after a restart of the broker, with the default bounds. They behave
// as existing ones do: a reset is a lost connection, after which they try again, and an orderly end before the first answer a refused
// token, after which they never do (C-26, W-38).
func TestFleetComesBack(t *testing.T) {
	pair := issue(t, authority(), devcert.Leaf{Name: "localhost", Hosts: []string{"127.0.0.1"}})
	cert, key := filepath.Join(t.TempDir(), certPEM), filepath.Join(t.TempDir(), keyPEM)
	for path, text := range map[string][]byte{cert: pair.Cert, key: pair.Key} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	number := returning
	if hurried() {
		number = returningFew
	}
	for _, c := range []struct {
		name, transport string
		number          int
		args            []string
	}{
		{"tcp", rawclient.TCP, number, nil},
		{"websocket", rawclient.WebSocket, number, nil},
		{"tls", rawclient.TCP, returningFew, []string{"--tls-cert", cert, "--tls-key", key}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := inProcess(t, exec.Command(os.Args[0], "-test.run=^$"), c.args...)
			f := &stormers{transport: c.transport, address: b.at(c.transport), tls: c.args != nil}
			f.arrive(t, c.number)
			b.end()
			b = inProcess(t, exec.Command(os.Args[0], "-test.run=^$"), append(c.args, map[string]string{
				rawclient.TCP: "--tcp", rawclient.WebSocket: "--http"}[c.transport], f.address)...)
			f.leave()
			f.arrive(t, c.number)
			t.Logf("%d served, %d resets", c.number, f.resets.Load())
			f.leave()
			b.end()
		})
	}
}

// stormers are clients that come at the same moment.
type stormers struct {
	transport, address string
	tls                bool
	resets             atomic.Int64
	mu                 sync.Mutex
	conns              []net.Conn
}

// arrive returns when each of n clients is served.
func (f *stormers) arrive(t *testing.T, n int) {
	t.Helper()
	var group sync.WaitGroup
	var refused atomic.Int64
	for range n {
		group.Go(func() {
			for {
				nc, err := f.connect()
				if err == nil {
					f.mu.Lock()
					f.conns = append(f.conns, nc)
					f.mu.Unlock()
					return
				}
				if errors.Is(err, io.EOF) {
					refused.Add(1)
					return
				}
				f.resets.Add(1)
			}
		})
	}
	group.Wait()
	if refused.Load() > 0 {
		t.Fatalf("%d of %d clients were refused", refused.Load(), n)
	}
}

// connect returns the connection when the first answer is here. The error is io.EOF when an orderly end came instead.
func (f *stormers) connect() (net.Conn, error) {
	raw, err := net.Dial("tcp", f.address)
	if err != nil {
		return nil, err
	}
	nc := net.Conn(distant{raw})
	if f.tls {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13})
	}
	connect := rawclient.Record(1, nil)
	if f.transport == rawclient.WebSocket {
		err = afterUpgrade(nc, rawclient.Frame(rawclient.OpBinary, true, connect))
	} else {
		_, err = nc.Write(append([]byte{0, 0, 0, byte(len(connect))}, connect...))
	}
	if err == nil {
		_, err = io.ReadFull(nc, make([]byte, 5))
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return raw, nil
}

// leave ends all connections.
func (f *stormers) leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, nc := range f.conns {
		_ = nc.Close()
	}
	f.conns = nil
}
