package broker

import (
	"context"
	"io"
	"log/slog"
	"net"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/internal/instance"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
)

// Option changes what a broker is made of. The defaults are those of fitzd.
type Option func(*Broker)

// newSetup applies the options to a Broker that only carries their setup.
func newSetup(c *config.Config, options []Option) *instance.Setup {
	carrier := &Broker{setup: instance.NewSetup(c)}
	for _, apply := range options {
		apply(carrier)
	}
	return carrier.setup
}

// WithClock sets the source of time.
func WithClock(c clock.Clock) Option {
	return func(b *Broker) { b.setup.Clock = c }
}

// WithLog sets where the broker logs to; without it the broker is silent.
func WithLog(log *slog.Logger) Option {
	return func(b *Broker) { b.setup.Log = log }
}

// WithDroppedLines sets what counts the lines of the log that its writer has dropped, for the metrics.
func WithDroppedLines(count func() int64) Option {
	return func(b *Broker) { b.setup.DroppedLines = count }
}

// WithRandom sets the source of the lifetime id and of the incarnation key (L-13).
func WithRandom(r io.Reader) Option {
	return func(b *Broker) { b.setup.Random = r }
}

// WithListener serves connections that an open listener accepts, besides those of the configuration. The broker closes it. Connections
// in memory, as in tests, come through here.
func WithListener(l config.Listener, socket net.Listener) Option {
	return func(b *Broker) { b.setup.Doors = append(b.setup.Doors, &host.Door{Config: l, Socket: socket}) }
}

// WithPreparation is WithListener for a TCP listener that is served first. Start then calls prepare,
// and the broker is not ready for other clients until that returns. An error fails the start.
func WithPreparation(l config.Listener, socket net.Listener, prepare func(context.Context) error) Option {
	return func(b *Broker) {
		door := &host.Door{Config: l, Socket: socket}
		b.setup.Doors = append(b.setup.Doors, door)
		b.setup.Prepare, b.setup.PrepareDoor = prepare, door
	}
}

// WithAddress makes the addresses file and Addresses name an address that something else than the broker serves.
func WithAddress(name, address string) Option {
	return func(b *Broker) { b.setup.Addresses[name] = address }
}

// WithVault gives the broker the open secret store of its configuration, instead of having it open one.
// The broker closes it.
func WithVault(v *vault.Store) Option {
	return func(b *Broker) { b.setup.Vault = v }
}

// WithStandIn makes the broker take over the admin sockets of a program that has waited for its secret store.
func WithStandIn(s *host.StandIn) Option {
	return func(b *Broker) { b.setup.StandIn = s }
}

// WithFiles makes the broker report the rejected files of a set, to which it adds its own.
func WithFiles(files *reload.Set) Option {
	return func(b *Broker) { b.setup.Files = files }
}

// WithHistory samples the traffic in the background for /v1/history. Without it, a sample is taken only when that path is requested.
func WithHistory() Option {
	return func(b *Broker) { b.setup.KeepsHistory = true }
}

// WithDisk sets what opens the data directory when the setting storage is local. Without it the data is in memory whatever the setting, so
// that tests and the test kit neither link the engine nor leave files.
func WithDisk(open func() (store.Engine, error)) Option {
	return func(b *Broker) { b.setup.OpenDisk = open }
}

// WithStorageFailure sets what ends the process when the store fails (ST-05). It must not return. Without it the broker panics.
func WithStorageFailure(fail func(error)) Option {
	return func(b *Broker) { b.setup.StorageFailed = fail }
}

// WithFailover makes the broker one lifetime of a cluster. Earlier leaders have stopped answering at
// opensAt, an instant of the broker's clock. Every reply to a write then waits for a flush (CL-01),
// and leases keep their horizons and token blocks in the store (CL-08 to CL-10).
func WithFailover(opensAt clock.Instant) Option {
	return func(b *Broker) { b.setup.OpensAt = &opensAt }
}

// WithStandby makes the broker's start take over the index, which must have every change in the
// store. If the standby has none, the start reads the store. Apply then does nothing until the next Load.
func WithStandby(standby *Standby) Option {
	return func(b *Broker) {
		b.setup.Standby = nil
		if standby != nil {
			b.setup.Standby = &standby.index
		}
	}
}

// WithQUIC sets what opens QUIC listeners. Without it such a listener is an error, so that the embedded broker and
// the test kit do not link QUIC.
func WithQUIC(listen transport.ListenQUIC) Option {
	return func(b *Broker) { b.setup.ListenQUIC = listen }
}
