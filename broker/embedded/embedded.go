// Package embedded runs the Fitz broker inside a Go program. It is the broker of fitzd, and its clients are ordinary
// [fitz.Client] values, so code that uses them runs unchanged against a separate broker or a cluster.
//
// Clients in the same program connect in memory. With [Options.Listen], programs in any language can connect too, and
// so call the hosting service directly.
//
// Leases exclude only the clients of this one broker: two copies of a program each have their own. The package is
// separate from the SDK, so programs that only connect to a broker do not link it.
package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Options configure an embedded broker. The zero value opens no socket and writes no file.
type Options struct {
	// Listen lists the URLs at which other programs can connect: unix:///path, pipe://NAME, fitz://host:port or
	// ws://host:port, and with a certificate in Flags also fitzs:// and wss://. Port 0 picks a free port; see
	// [Hub.URLs]. As with fitzd, an address that other machines can reach needs authentication, which Flags sets.
	Listen []string

	// DataDir is the directory for KV data, queues, streams and schedules, in the format of fitzd. Empty keeps them
	// in memory. If a write to the directory fails, the broker prints the error and exits the whole program with
	// status 3, because it cannot know what is durable. The next start recovers from what is on disk.
	DataDir string

	// Flags are further settings, written as flags of fitzd, such as "--auth=peer", "--limit=heartbeat_ms=2000",
	// "--admin=localhost:4192" or "--config=fitz.yaml". The environment is not read.
	Flags []string

	// Logger receives the broker's log. Nil discards it.
	Logger *slog.Logger
}

// Hub is a running embedded broker. It is safe for concurrent use.
type Hub struct {
	broker *broker.Broker
	memory transport.Memory
	urls   []string
}

// Start starts a broker and returns once it accepts connections. ctx limits only the start; call [Hub.Shutdown] or
// [Hub.Close] to stop the broker. After an error nothing is left running.
func Start(ctx context.Context, o Options) (*Hub, error) { return start(ctx, o) }

func start(ctx context.Context, o Options, more ...broker.Option) (*Hub, error) {
	flags := slices.Clone(o.Flags)
	if o.DataDir != "" {
		flags = append(flags, "--"+settings.SettingDataDir.Flag+"="+o.DataDir)
	}
	c, err := config.LoadEmbedded(flags, o.Listen)
	if err != nil {
		return nil, fmt.Errorf("embedded: %w", err)
	}
	if o.DataDir != "" && c.Storage != config.StorageLocal {
		return nil, fmt.Errorf("embedded: DataDir is set, but the setting storage is %s, so the data would be lost", c.Storage)
	}
	log := cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	for _, warning := range c.Warnings {
		log.Warn(warning)
	}
	h := &Hub{memory: transport.NewMemory()}
	dir := disk.Options{Dir: c.DataDir, Limits: &c.Limits, Log: log, Fail: exitOnFailure}
	h.broker, err = broker.Start(ctx, c, append([]broker.Option{
		broker.WithLog(log),
		broker.WithListener(c.MemoryListener(), h.memory),
		broker.WithDisk(func() (store.Engine, error) { return disk.Open(dir) }),
		broker.WithStorageFailure(dir.Fail),
	}, more...)...)
	if err != nil {
		return nil, fmt.Errorf("embedded: %w", err)
	}
	for i, address := range o.Listen {
		h.urls = append(h.urls, boundURL(address, h.broker.Addresses()[config.ListenName(i)]))
	}
	return h, nil
}

// exitStorage is the status with which fitzd exits when its store fails.
const exitStorage = 3

// exitOnFailure ends the program. A panic would not do, since the host may recover from it.
func exitOnFailure(err error) {
	fmt.Fprintln(os.Stderr, "fitz: the embedded broker's store has failed:", err)
	os.Exit(exitStorage)
}

// boundURL returns a URL of Options.Listen with the address that was bound for it.
func boundURL(listen, bound string) string {
	scheme, _, _ := strings.Cut(strings.ToLower(listen), ":")
	u := url.URL{Scheme: scheme, Host: bound}
	switch scheme {
	case config.KindUnix:
		u.Host, u.Path = "", bound
	case "ws", "wss":
		u.Path = settings.ListenerHTTP.Path
	}
	return u.String()
}

// Connect returns a client that is connected in memory. It has every permission in tenant 1, whatever the listeners
// require, because it runs inside the broker's process. The caller closes it.
func (h *Hub) Connect(ctx context.Context, options ...fitz.Option) (*fitz.Client, error) {
	return fitz.Connect(ctx, "fitz://embedded", append(slices.Clone(options), fitz.WithDialer(h.Dial))...)
}

// Dial opens an in-memory connection to the broker, with the framing of TCP and the permissions of [Hub.Connect]. It
// ignores network and address. Pass it to [fitz.WithDialer] in code that calls [fitz.Connect] itself.
// It waits while the broker is at connections_max.
func (h *Hub) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	conn, err := h.memory.Dial(ctx, "", "")
	if errors.Is(err, net.ErrClosed) {
		return nil, errStopped
	}
	return conn, err
}

var errStopped = errors.New("the embedded broker has stopped")

// URLs returns the URLs of [Options.Listen] in the same order, with the ports that were picked.
func (h *Hub) URLs() []string { return slices.Clone(h.urls) }

// Shutdown stops listening, tells clients to leave, and stops the broker once they have left, the grace period
// (drain_grace_ms) is over, or ctx is done. Close the program's own clients first, or they keep trying to reconnect.
func (h *Hub) Shutdown(ctx context.Context) { h.broker.Shutdown(ctx) }

// Close stops the broker without a grace period. Durable data is kept. It may be called more than once.
func (h *Hub) Close() { h.broker.Close() }
