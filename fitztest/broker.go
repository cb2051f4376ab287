package fitztest

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Option changes what Start starts.
type Option func(*options)

type options struct {
	limits bounds.Limits
	manual *clock.Manual
	ws     bool
	tokens bool
	stored bool
	secure *secure // nil: without TLS

	contracts []string // paths
}

// WithLimits changes the bounds of the broker.
func WithLimits(change func(*bounds.Limits)) Option {
	return func(o *options) { change(&o.limits) }
}

// WithWebSocket makes a broker that is reached through WebSocket. Every fault of Network applies to its connections as it does over TCP.
func WithWebSocket() Option {
	return func(o *options) { o.ws = true }
}

// WithPersistentData makes a broker whose keys, queues, streams and schedules outlast Stop, Shutdown and Restart, as
// they do with a data directory. They are still in memory. Sync and an outbox need it for the level stored.
func WithPersistentData() Option {
	return func(o *options) { o.stored = true }
}

// disk is the data of a broker with WithPersistentData.
type disk struct{ store.Engine }

// Close leaves the data to the next broker.
func (disk) Close() error { return nil }

// Stats reports a disk, so that writes can reach the level stored.
func (d disk) Stats() store.Stats {
	stats := d.Engine.Stats()
	stats.Kind = "local"
	return stats
}

// WithManualClock makes a broker whose time moves only in Broker.Advance. Its time of day begins at wall. Such a broker asks for no
// heartbeat and closes no idle session, because clients live in another time.
func WithManualClock(wall time.Time) Option {
	return func(o *options) {
		o.manual = clock.NewManual(wall)
		o.limits.HeartbeatMs = 0
		o.limits.SessionIdleMs = never.Milliseconds()
	}
}

// never is longer than any test.
const never = 100 * 365 * 24 * time.Hour

// Broker is a running broker in memory.
type Broker struct {
	tb      testing.TB
	options options
	network *Network
	clock   clock.Clock // of every life of the broker
	doors   []door
	disk    store.Engine // nil without WithPersistentData

	mu        sync.Mutex
	running   *broker.Broker
	listeners map[string]*listener // by address; nil while nothing is running
}

// Start starts a broker that ends with the test.
func Start(tb testing.TB, change ...Option) *Broker {
	tb.Helper()
	b := &Broker{tb: tb, options: options{limits: bounds.Default()}}
	for _, f := range change {
		f(&b.options)
	}
	b.network = newNetwork(tb)
	b.doors = b.options.doors()
	if b.options.secure != nil {
		b.options.secure.open(tb, b.doors)
	}
	b.clock = elapsed{time.Now()}
	if b.options.manual != nil {
		b.clock = b.options.manual
	}
	if b.options.stored {
		b.disk = disk{store.Memory(uint64(b.options.limits.StorageMemoryBytesMax))}
	}
	b.start()
	tb.Cleanup(b.Stop)
	b.applyContracts()
	return b
}

// elapsed is the clock of a broker that follows package time, which in a bubble is the time of the bubble.
type elapsed struct{ birth time.Time }

func (c elapsed) Now() clock.Instant { return clock.Instant(1 + time.Since(c.birth)) }
func (c elapsed) Wall() time.Time    { return time.Now() }
func (c elapsed) AfterFunc(d time.Duration, f func()) clock.Timer {
	return time.AfterFunc(d, f)
}

func (b *Broker) start() {
	b.tb.Helper()
	listeners := map[string]*listener{}
	options := []broker.Option{broker.WithClock(b.clock)}
	for _, d := range b.doors {
		listeners[d.address] = newListener()
		options = append(options, broker.WithListener(d.config, listeners[d.address]))
	}
	c := &config.Config{Limits: b.options.limits, Auth: b.options.authority()}
	if b.disk != nil {
		c.Storage = config.StorageLocal
		options = append(options, broker.WithDisk(func() (store.Engine, error) { return b.disk, nil }))
	}
	running, err := broker.Start(context.Background(), c, options...)
	if err != nil {
		b.tb.Fatalf("fitztest: %v", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running, b.listeners = running, listeners
}

// URL is the address that clients are given, together with Dial. Its listener is anonymous.
func (b *Broker) URL() string { return b.doors[mainDoor].url }

// Dial connects to the broker through its Network. It is the dial function that clients are given; of an address that is none of the broker's it
// connects to that of URL.
func (b *Broker) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if err := b.network.admit(); err != nil {
		return nil, err
	}
	return b.dial(ctx, b.network, address)
}

// DialDirect connects to the broker past its Network.
func (b *Broker) DialDirect(ctx context.Context, _, address string) (net.Conn, error) {
	return b.dial(ctx, nil, address)
}

// errDown is what Dial returns while no broker is running.
var errDown = errors.New("fitztest: connection refused")

func (b *Broker) dial(ctx context.Context, n *Network, address string) (net.Conn, error) {
	d := b.door(address)
	b.mu.Lock()
	l := b.listeners[d.address]
	b.mu.Unlock()
	if l == nil {
		return nil, errDown
	}
	near, far := connect(n, d.carries)
	if err := l.offer(ctx, far); err != nil {
		_ = near.Close()
		_ = far.Close()
		return nil, err
	}
	return near, nil
}

// Network returns what is between Dial and the broker.
func (b *Broker) Network() *Network { return b.network }

// Holder connects a client that no fault reaches, until the test ends.
func (b *Broker) Holder() *fitz.Client {
	b.tb.Helper()
	c, err := fitz.Connect(b.tb.Context(), b.plainURL(), fitz.WithDialer(b.DialDirect), fitz.WithClock(b.Clock()))
	if err != nil {
		b.tb.Fatalf("fitztest: holder: %v", err)
	}
	b.tb.Cleanup(func() { _ = c.Close() })
	return c
}

// Held returns what the broker lists for a selector.
func (b *Broker) Held(selector string) []fitz.LeaseEntry {
	b.tb.Helper()
	c, err := fitz.Connect(context.Background(), b.plainURL(), fitz.WithDialer(b.DialDirect), fitz.WithClock(b.Clock()))
	if err != nil {
		b.tb.Fatalf("fitztest: %v", err)
	}
	defer func() { _ = c.Close() }()
	var all []fitz.LeaseEntry
	for entry, err := range c.Lease().List(selector, nil).All(context.Background()) {
		if err != nil {
			b.tb.Fatalf("fitztest: LIST %s: %v", selector, err)
		}
		all = append(all, entry)
	}
	return all
}

// Advance moves the time of a broker that was started WithManualClock: leases expire, waiters time out.
func (b *Broker) Advance(d time.Duration) {
	b.tb.Helper()
	if b.options.manual == nil {
		b.tb.Fatal("fitztest: Advance needs WithManualClock")
	}
	b.options.manual.Advance(d)
}

// SetWall sets the time of day of a broker that was started WithManualClock. It affects no deadline.
func (b *Broker) SetWall(wall time.Time) {
	b.tb.Helper()
	if b.options.manual == nil {
		b.tb.Fatal("fitztest: SetWall needs WithManualClock")
	}
	b.options.manual.SetWall(wall)
}

// Stop ends the broker without a grace: its connections are closed, and what was held is gone. It is idempotent.
func (b *Broker) Stop() {
	b.mu.Lock()
	running := b.running
	b.running, b.listeners = nil, nil
	b.mu.Unlock()
	if running == nil {
		return
	}
	running.Close()
}

// Shutdown stops the broker gracefully: sessions get GOAWAY and have the broker's grace period to leave, at most until
// ctx ends.
func (b *Broker) Shutdown(ctx context.Context) {
	b.mu.Lock()
	running := b.running
	b.mu.Unlock()
	if running != nil {
		running.Shutdown(ctx)
	}
	b.Stop()
}

// Restart ends the broker and starts another one at the same address, with another lifetime and no leases. Stored data is lost
// too, except with WithPersistentData.
func (b *Broker) Restart() {
	b.tb.Helper()
	b.Stop()
	b.start()
	if b.disk == nil {
		b.applyContracts()
	}
}
