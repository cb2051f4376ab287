package broker

import (
	"context"
	"log/slog"
	"net"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
)

// hostSetup is a configuration, with what the broker's options give a host and its acceptors.
type hostSetup struct {
	Config *config.Config
	Clock  clock.Clock
	Log    *slog.Logger
	// DroppedLines counts lines of the log that were dropped; nil when nothing counts them.
	DroppedLines func() int64
	OpenDisk     func() (store.Engine, error)
	ListenTCP    func(ctx context.Context, address string) (net.Listener, error)
	ListenQUIC   transport.ListenQUIC // nil in a program without QUIC

	// The host adds to these what it opens itself.
	Doors     []*door
	Addresses map[string]string
	Vault     *vault.Store // nil without a secret store
}

// newHostSetup returns the setup of a broker without options.
func newHostSetup(c *config.Config) hostSetup {
	return hostSetup{
		Config: c, Clock: clock.System(), Log: slog.New(slog.DiscardHandler), ListenTCP: listenTCP,
		Addresses: map[string]string{},
	}
}

// Families returns the number of configured families. A configuration that names none has one.
func (s *hostSetup) Families() uint32 { return max(s.Config.Auth.Families, 1) }

// OnDisk reports whether the data is in a data directory.
func (s *hostSetup) OnDisk() bool {
	return s.OpenDisk != nil && s.Config.Storage == config.StorageLocal
}

// CloseDoors closes the socket of every door.
func (s *hostSetup) CloseDoors() {
	for _, d := range s.Doors {
		_ = d.Socket.Close() // accepting ends either way
	}
}
