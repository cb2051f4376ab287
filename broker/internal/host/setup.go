package host

import (
	"context"
	"log/slog"
	"net"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
)

// Setup is a configuration, with what the broker's options give a host and its acceptors.
type Setup struct {
	Config *config.Config
	Clock  clock.Clock
	Log    *slog.Logger
	// DroppedLines counts lines of the log that were dropped; nil when nothing counts them.
	DroppedLines func() int64
	OpenDisk     func() (store.Engine, error)
	ListenTCP    func(ctx context.Context, address string) (net.Listener, error)
	ListenQUIC   transport.ListenQUIC // nil in a program without QUIC

	// The host adds to these what it opens itself.
	Doors     []*Door
	Addresses map[string]string
	Vault     *vault.Store // nil without a secret store
	Files     *reload.Set  // the credentials that follow their files
	StandIn   *StandIn     // nil unless the program has waited for the secret store
}

// NewSetup returns the setup of a broker without options.
func NewSetup(c *config.Config) Setup {
	return Setup{
		Config: c, Clock: clock.System(), Log: slog.New(slog.DiscardHandler), ListenTCP: listenTCP,
		Addresses: map[string]string{}, Files: &reload.Set{},
	}
}

// Families returns the number of configured families. A configuration that names none has one.
func (s *Setup) Families() uint32 { return max(s.Config.Auth.Families, 1) }

// OnDisk reports whether the data is in a data directory.
func (s *Setup) OnDisk() bool {
	return s.OpenDisk != nil && s.Config.Storage == config.StorageLocal
}

// CloseDoors closes the socket of every door.
func (s *Setup) CloseDoors() {
	for _, d := range s.Doors {
		_ = d.Socket.Close() // accepting ends either way
	}
}
