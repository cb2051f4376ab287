//go:build unix

package nats

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestMain(m *testing.M) { connecttest.Main(m, JetStream, Core) }

// program builds nats-server, which is a tool of this module, into Go's cache.
var program = sync.OnceValues(func() (string, error) {
	path, err := exec.Command("go", "tool", "-n", "nats-server").Output()
	if failed, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("building nats-server: %w: %s", err, failed.Stderr)
	}
	return strings.TrimSpace(string(path)), err
})

type server struct {
	*connecttest.Process
	address string
}

// startServer starts NATS with JetStream and further lines of configuration.
func startServer(t testing.TB, config string) *server {
	return startAt(t, connecttest.Address(t), config)
}

func startAt(t testing.TB, address, config string) *server {
	path, err := program()
	kindtest.Check(t, err)
	dir := t.TempDir()
	file := kindtest.Write(t, dir, "nats.conf",
		fmt.Sprintf("listen: %q\njetstream {store_dir: %q}\n%s", address, dir, config))
	return &server{connecttest.StartServer(t, address, path, "-c", file), address}
}

func (s *server) url() string { return `url: "nats://` + s.address + `"` }

func (s *server) direct(k kind.Kind) kindtest.Direct {
	return kindtest.Direct{Kind: k, Endpoint: s.url()}
}

// client reconnects, and never sends a message twice.
func (s *server) client(t testing.TB, options ...nats.Option) jetstream.JetStream {
	options = append(options,
		nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.ReconnectJitter(0, 0),
		nats.ReconnectBufSize(-1), nats.Timeout(time.Minute))
	conn, err := nats.Connect(s.address, options...)
	kindtest.Check(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	kindtest.Check(t, err)
	return js
}

// create creates a stream that captures the subjects below its name.
func create(t testing.TB, js jetstream.JetStream, config jetstream.StreamConfig) jetstream.Stream {
	t.Helper()
	config.Subjects = []string{config.Name + ".>"}
	stream, err := js.CreateStream(kindtest.Context(t), config)
	kindtest.Check(t, err)
	return stream
}

// untilDisconnect ends a request when its connection breaks, for which the library would wait out the context.
func untilDisconnect(ctx context.Context, conn *nats.Conn, request func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	broken := conn.StatusChanged(nats.RECONNECTING)
	defer conn.RemoveStatusListener(broken)
	go func() {
		select {
		case <-broken:
			cancel()
		case <-ctx.Done():
		}
	}()
	return request(ctx)
}
