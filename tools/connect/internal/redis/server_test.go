//go:build unix

package redis

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestMain(m *testing.M) { connecttest.Main(m, Kind) }

// synced are the arguments of a server that syncs every write before its reply.
var synced = []string{"--appendonly", "yes", "--appendfsync", "always"}

type server struct {
	*connecttest.Process
	address string
	client  *redis.Client // reconnects, and never repeats a command
}

func startServer(t testing.TB, args ...string) *server {
	return startAt(t, connecttest.Address(t), args...)
}

func startAt(t testing.TB, address string, args ...string) *server {
	path := testtool.Require(t, "redis-server")
	s := &server{address: address}
	host, port, _ := net.SplitHostPort(s.address)
	args = append([]string{"--bind", host, "--port", port, "--dir", t.TempDir(), "--save", ""}, args...)
	s.Process = connecttest.StartServer(t, s.address, path, args...)
	s.client = redis.NewClient(&redis.Options{
		Addr: s.address, MaxRetries: -1, DialerRetries: 1, ReadTimeout: time.Minute, PoolSize: 1 << 16,
	})
	t.Cleanup(func() { s.client.Close() })
	kindtest.Eventually(t, func(ctx context.Context) error { return s.client.Ping(ctx).Err() })
	return s
}

func (s *server) url() string { return `url: "redis://` + s.address + `"` }

func (s *server) direct() kindtest.Direct { return kindtest.Direct{Kind: Kind, Endpoint: s.url()} }

func (s *server) do(t testing.TB, args ...any) {
	t.Helper()
	kindtest.Check(t, s.client.Do(kindtest.Context(t), args...).Err())
}
