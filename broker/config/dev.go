package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	// DevCommand is the command that runs a broker for development.
	DevCommand = "dev"
	// ListenerFetch names the listener that fitzd dev adds if fetch rejects the port of --http.
	ListenerFetch = "fetch"

	devDataDir = ".fitz-dev"
	fetchPort  = 4180
)

// Dev is what only fitzd dev has. Its admin interface needs no token.
type Dev struct {
	// Ignored are the environment variables that are set, and that another broker would have read.
	Ignored []string
}

type devCommand struct{}

// Help is the long help text.
func (*devCommand) Help() string {
	return `The console and the admin commands of fitz need no token, and the HTTP API is on. Firefox and Node's fetch reject
port 4190, so it is also served at 4180, unless --http names a port that they accept. Pages on localhost may connect,
and other web pages may not; --websocket-origin adds one.

The data is in .fitz-dev, or with --storage memory in memory. --data-dir names another folder, which must be new, empty
or from an earlier fitzd dev. It ignores the FITZ_* variables that the flags name. An address that other machines can
reach needs --insecure-anonymous, and lets them read and change everything.

A file of --contract is applied again when it changes, as by "fitz contract apply --prune --yes". While it has errors,
the last valid version stays in force.`
}

// newDevBuilder is newBuilder with the defaults of fitzd dev, and without the FITZ_* variables.
func newDevBuilder(given *flags, env func(name string) string) *builder {
	dev, ignored := &Dev{}, map[string]bool{}
	b := newBuilder(given, func(name string) string {
		if !strings.HasPrefix(name, "FITZ_") {
			return env(name)
		}
		if env(name) != "" {
			ignored[name] = true
			dev.Ignored = slices.Sorted(maps.Keys(ignored))
		}
		return ""
	})
	b.config.Dev = dev
	b.fallback(settings.SettingDataDir.Name, devDataDir)
	b.fallback(settings.SettingLogLevel.Name, "warn")
	l := settings.ListenerHTTP
	if v, _ := b.find("", l.Flag, l.Env, nil, l.Name); !isOff(v.text) {
		b.fallback(settings.SettingHTTPApi.Name, "true")
	}
	return b
}

// checkDev completes the listeners of fitzd dev, and replaces checkListeners' rules for addresses
// that other machines can reach.
func (b *builder) checkDev() {
	c := b.config
	if c.Cluster != nil {
		b.problem("", "fitzd dev is a single broker; run a cluster's node without dev")
	}
	if c.hasAdminTokens() {
		b.problem("", "fitzd dev has no admin token; run fitzd without dev to lock the console")
	}
	for _, l := range c.Listeners {
		if !l.Loopback() && !c.InsecureAnonymous {
			b.problem(l.From, "other machines could read and change everything at %s; use a loopback address or --%s",
				l.Address(), settings.SettingInsecureAnonymous.Flag)
		}
	}
	if c.DataDirFrom == fromDefault {
		c.DataDirFrom = "--" + settings.SettingDataDir.Flag // not empty, which would let it start without a store
	}
	c.Origins = append(c.Origins, transport.LoopbackOrigins)
	if l, on := c.Listener(settings.ListenerHTTP.Name); on && slices.Contains(blockedPorts, l.Port) {
		l.Name, l.Port = ListenerFetch, fetchPort
		c.Listeners = append(c.Listeners, l)
	}
}

// Listener returns the listener with a name, and false if there is none.
func (c *Config) Listener(name string) (Listener, bool) {
	i := slices.IndexFunc(c.Listeners, func(l Listener) bool { return l.Name == name })
	if i < 0 {
		return Listener{}, false
	}
	return c.Listeners[i], true
}
