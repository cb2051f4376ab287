package broker

import (
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
)

// Option changes what a broker is made of. The defaults are those of fitzd.
type Option func(*Broker)

// setup is a configuration with its options applied.
type setup struct {
	config *config.Config
	clock  clock.Clock
	log    *slog.Logger
	random io.Reader
	// droppedLines counts lines of the log that were dropped; nil when nothing counts them.
	droppedLines  func() int64
	keepsHistory  bool
	openDisk      func() (store.Engine, error)
	storageFailed func(error)
	listen        func(context.Context, config.Listener) ([]net.Listener, error)
	listenQUIC    transport.ListenQUIC // of WithQUIC

	givenDoors     []*door           // of WithListener
	givenAddresses map[string]string // of WithAddress
	opensAt        *clock.Instant    // of WithFailover; nil in a single broker
	standby        *Standby          // of WithStandby
	vault          *vault.Store      // of WithVault or openVault; nil without a secret store
}

func newSetup(c *config.Config, options []Option) *setup {
	s := &setup{
		config: c, clock: clock.System(), log: slog.New(slog.DiscardHandler), random: rand.Reader,
		storageFailed: func(err error) { panic(err) }, listen: listen, givenAddresses: map[string]string{},
	}
	carrier := &Broker{host: &host{setup: s}}
	for _, apply := range options {
		apply(carrier)
	}
	return s
}

// option makes an Option of a change to the setup. The public type takes a Broker, which only
// carries the setup here.
func option(change func(*setup)) Option { return func(b *Broker) { change(b.host.setup) } }

// families returns the number of configured families. A configuration that names none has one.
func (s *setup) families() uint32 { return max(s.config.Auth.Families, 1) }

func (s *setup) onDisk() bool { return s.openDisk != nil && s.config.Storage == config.StorageLocal }

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// WithClock sets the source of time.
func WithClock(c clock.Clock) Option {
	return option(func(s *setup) { s.clock = c })
}

// WithLog sets where the broker logs to; without it the broker is silent.
func WithLog(log *slog.Logger) Option {
	return option(func(s *setup) { s.log = log })
}

// WithDroppedLines sets what counts the lines of the log that its writer has dropped, for the metrics.
func WithDroppedLines(count func() int64) Option {
	return option(func(s *setup) { s.droppedLines = count })
}

// WithRandom sets the source of the lifetime id and of the incarnation key (L-13).
func WithRandom(r io.Reader) Option {
	return option(func(s *setup) { s.random = r })
}

// WithListener serves connections that an open listener accepts, besides those of the configuration. The broker closes it. Connections
// in memory, as in tests, come through here.
func WithListener(l config.Listener, socket net.Listener) Option {
	return option(func(s *setup) { s.givenDoors = append(s.givenDoors, &door{config: l, socket: socket}) })
}

// WithAddress makes the addresses file and Addresses name an address that something else than the broker serves.
func WithAddress(name, address string) Option {
	return option(func(s *setup) { s.givenAddresses[name] = address })
}

// WithVault gives the broker the open secret store of its configuration, instead of having it open one.
// The broker closes it.
func WithVault(v *vault.Store) Option {
	return option(func(s *setup) { s.vault = v })
}

// WithHistory samples the traffic in the background for /v1/history. Without it, a sample is taken only when that path is requested.
func WithHistory() Option {
	return option(func(s *setup) { s.keepsHistory = true })
}

// WithDisk sets what opens the data directory when the setting storage is local. Without it the data is in memory whatever the setting, so
// that tests and the test kit neither link the engine nor leave files.
func WithDisk(open func() (store.Engine, error)) Option {
	return option(func(s *setup) { s.openDisk = open })
}

// WithStorageFailure sets what ends the process when the store fails (ST-05). It must not return. Without it the broker panics.
func WithStorageFailure(fail func(error)) Option {
	return option(func(s *setup) { s.storageFailed = fail })
}

// WithFailover makes the broker one lifetime of a cluster. Earlier leaders have stopped answering at
// opensAt, an instant of the broker's clock. Every reply to a write then waits for a flush (CL-01),
// and leases keep their horizons and token blocks in the store (CL-08 to CL-10).
func WithFailover(opensAt clock.Instant) Option {
	return option(func(s *setup) { s.opensAt = &opensAt })
}

// WithStandby makes the broker's start take over the index, which must have every change in the
// store. If the standby has none, the start reads the store. Apply then does nothing until the next Load.
func WithStandby(standby *Standby) Option {
	return option(func(s *setup) { s.standby = standby })
}
