package config

import (
	"cmp"
	"fmt"
	"io"
	"net/url"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// LoadEmbedded returns the configuration of a broker inside another program. args are flags of fitzd, and listen are
// further listeners as URLs. It reads no environment, the default listeners are off, and the storage is memory unless
// a data directory is named. The error is of type Problems.
func LoadEmbedded(args, listen []string) (*Config, error) {
	given, err := parseFlags(args, io.Discard)
	switch {
	case err != nil:
		return nil, Problems{{"", err.Error()}}
	case given.action != Serve, given.dev:
		return nil, Problems{{"", "an embedded broker takes settings, but no command"}}
	}
	b := newBuilder(given, func(string) string { return "" })
	b.embedded = true
	for _, l := range settings.Listeners {
		b.fallback(l.Name, AddressOff)
	}
	if _, named := b.lookup(settings.SettingDataDir); !named {
		b.fallback(settings.SettingStorage.Name, StorageMemory)
	}
	for i, address := range listen {
		b.listenAt(ListenName(i), address)
	}
	b.build()
	if b.config.Cluster != nil || b.config.ExitWithStdin {
		b.problem("", "an embedded broker cannot join a cluster or exit with standard input")
	}
	if len(b.problems) > 0 {
		return nil, b.problems
	}
	return b.config, nil
}

// MemoryListener returns the listener for the in-memory connections of an embedded broker. It is anonymous.
func (c *Config) MemoryListener() Listener {
	hello, _ := parseHello(c.values[settings.SettingHello.Name]) // build has checked it
	return Listener{Name: "memory", Transport: TransportTCP, Host: localhost, Auth: AuthAnonymous, Hello: hello}
}

// ListenName returns the name of the listener for the i-th URL of LoadEmbedded.
func ListenName(i int) string { return fmt.Sprintf("Listen[%d]", i) }

// fallback replaces the default of a key.
func (b *builder) fallback(key, text string) {
	if _, inFile := b.file.values[key]; !inFile {
		b.file.values[key] = given{text: text, from: fromDefault}
	}
}

// listenSchemes are the schemes of client URLs, with their transport and whether they have TLS.
var listenSchemes = map[string]struct {
	kind   string
	secure bool
}{
	"unix": {KindUnix, false}, "fitz": {TransportTCP, false}, "tcp": {TransportTCP, false}, "ws": {TransportWebSocket, false},
	"fitzs": {TransportTCP, true}, "tls": {TransportTCP, true}, "wss": {TransportWebSocket, true}, "pipe": {KindPipe, false},
}

// listenAt adds a listener as if the file listed it.
func (b *builder) listenAt(name, address string) {
	u, err := url.Parse(address)
	u = cmp.Or(u, &url.URL{})
	scheme, known := listenSchemes[u.Scheme]
	if err != nil || !known || u.User != nil {
		b.problem(name, "%q is not a URL such as unix:///run/app/fitz.sock, fitz://localhost:4191 or ws://localhost:4190", address)
		return
	}
	if _, certified := b.lookup(settings.SettingTlsCert); scheme.secure && !certified {
		b.problem(name, "%s needs --%s and --%s", address, settings.SettingTlsCert.Flag, settings.SettingTlsKey.Flag)
		return
	}
	if scheme.kind != KindUnix && scheme.kind != KindPipe {
		address = u.Host
	}
	l := fileListener{name: name, from: name, Transport: given{text: scheme.kind, from: name}, Address: given{text: address, from: name}}
	if !scheme.secure {
		l.tls = fileTLS{from: name, off: true}
	}
	b.file.listeners = append(b.file.listeners, l)
}
