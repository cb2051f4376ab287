package host

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// keys are what the broker proves itself and others with. All of it is read before the first address is bound.
type keys struct {
	authority  *auth.Authority  // nil: no listener asks for tokens
	principals *auth.Principals // nil: no listener has auth peer
	// adminToken and namedTokens return what the admin interface accepts. Each is nil without its
	// setting.
	adminToken  func() string
	namedTokens func() admin.NamedTokens
	secure      map[config.Listener]*transport.TLS // of listeners with TLS
}

// hasAdminTokens reports whether the admin interface asks for a token.
func (k *keys) hasAdminTokens() bool { return k.adminToken != nil || k.namedTokens != nil }

// Check reads every file and reference that a host would need, without listening anywhere.
func Check(s *Setup) error {
	h := newHost(s)
	if err := h.openVault(context.Background(), vault.ReadOnce); err != nil {
		return err
	}
	if err := h.openKeys(); err != nil || h.keys.authority == nil {
		return err
	}
	return Placed(s.Config.AuthFrom, h.keys.authority.Fetch(context.Background()))
}

// openKeys reads the files. Key sets with a URL are fetched later.
func (h *Host) openKeys() error {
	h.keys.secure = map[config.Listener]*transport.TLS{}
	listeners := h.Config.Listeners
	for _, d := range h.Doors {
		listeners = append(listeners[:len(listeners):len(listeners)], d.Config)
	}
	for _, l := range listeners {
		if l.TLS != nil {
			if err := h.openTLS(l); err != nil {
				return err
			}
		}
	}
	if err := h.openAdminToken(); err != nil {
		return err
	}
	if err := h.openNamedTokens(); err != nil {
		return err
	}
	return h.openClientAuth(listeners)
}

// Placed puts the place before an error; an empty place is one that was not given.
func Placed(from string, err error) error {
	if from == "" || err == nil {
		return err
	}
	return fmt.Errorf("%s: %w", from, err)
}

// tlsVersions are the oldest versions that a listener can be configured with.
var tlsVersions = map[string]uint16{config.TLS12: tls.VersionTLS12, config.TLS13: tls.VersionTLS13}

func (h *Host) openTLS(l config.Listener) error {
	m := h.metrics.tls
	for _, reason := range transport.HandshakeReasons {
		m.HandshakeFailuresTotal.WithLabelValues(reason)
	}
	log := h.Log.With("listener", l.Name)
	opened, err := transport.OpenTLS(transport.TLSOptions{
		CertFile: l.TLS.CertFile, KeyFile: l.TLS.KeyFile, ClientCAFile: l.TLS.ClientCAFile,
		RequireClient: l.TLS.ClientAuth == config.ClientAuthRequired, Min: tlsVersions[l.TLS.MinVersion],
		AnyClientKey: l.Auth == config.AuthPeer,
		HTTP:         l.Transport != config.TransportTCP, Clock: h.Clock, Reload: h.reloading, Log: log,
		Done:   m.HandshakesTotal.WithLabelValues(l.Name).Inc,
		Failed: func(reason string) { m.HandshakeFailuresTotal.WithLabelValues(reason).Inc() },
		Loaded: func(until time.Time) { h.NoteCertificate(l.Name, l.TLS.CertFile, until) },
	})
	if _, is := errors.AsType[*transport.ClientCAError](err); is {
		return Placed(l.TLS.ClientCAFrom, err)
	}
	if err != nil {
		return Placed(l.TLS.From, err)
	}
	h.keys.secure[l] = opened
	return nil
}

// adminTokenFileMax has room for the longest token in UTF-16, with white space around it.
const adminTokenFileMax = 4 * config.AdminTokenMax

// openAdminToken finds out what the admin interface asks for.
func (h *Host) openAdminToken() error {
	c := h.Config
	if token := c.AdminToken; token != "" {
		h.keys.adminToken = func() string { return token }
	}
	if c.AdminTokenFile == "" {
		return nil
	}
	source, err := reload.Open(h.reloading(reload.KindAdminToken), func(content [][]byte) (string, error) {
		token := input.Clean(string(content[0]))
		if err := config.CheckAdminToken(token); err != nil {
			return "", fmt.Errorf("%s: %w", c.AdminTokenFile, err)
		}
		return token, nil
	}, adminTokenFileMax, c.AdminTokenFile)
	if err != nil {
		return Placed(c.AdminTokenFrom, err)
	}
	h.keys.adminToken = source.Get
	return nil
}

// reloading reports how files of a kind are kept in step.
func (h *Host) reloading(kind string) reload.Options {
	o := reload.Options{Clock: h.Clock, Every: settings.FileCheckMs * time.Millisecond, Log: h.Log, Kind: kind, Remote: h.Remote()}
	o.Set = h.Files
	return o.Counted(h.metrics.reload)
}

// sampleFiles sets the gauge of rejected files.
func (h *Host) sampleFiles() {
	rejections := h.Files.Rejections()
	for _, kind := range reload.Kinds {
		rejected := slices.ContainsFunc(rejections, func(r reload.Rejection) bool { return r.Kind == kind })
		h.metrics.reload.Rejected.WithLabelValues(kind).Set(Flag(rejected))
	}
}

// refreshKeys keeps the key sets current until the host's acceptor stops.
func (h *Host) refreshKeys() {
	if h.keys.authority == nil {
		return
	}
	h.Acceptor.Run(func(ctx context.Context) {
		if err := h.keys.authority.Run(ctx); err != nil {
			h.Log.Error("key sets are not refreshed any more", "error", err)
		}
	})
}

// openClientAuth reads what these listeners check their clients with: keys for JWTs, and the principals table.
func (h *Host) openClientAuth(listeners []config.Listener) (err error) {
	c := h.Config
	uses := func(way string) bool {
		return slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Auth == way })
	}
	options := auth.Options{
		Config: c.Auth, Limits: c.Limits, Clock: h.Clock, Log: h.Log, Metrics: h.metrics.Auth, Reload: h.metrics.reload,
		Files: h.Files, Remote: h.Remote(), FetchLater: true, VerifyOnly: !uses(config.AuthToken),
	}
	if uses(config.AuthToken) || uses(config.AuthPeer) && c.Auth.HasKeys() {
		if h.keys.authority, err = auth.New(options); err != nil {
			return Placed(c.AuthFrom, err)
		}
	}
	if uses(config.AuthPeer) {
		h.keys.principals, err = auth.OpenPrincipals(c.PrincipalsFile, h.keys.authority, options)
	}
	return Placed(c.PrincipalsFrom, err)
}

// SessionDoor returns what sessions need to know of their listener.
func (h *Host) SessionDoor(l config.Listener) session.Door {
	door := session.Door{Hello: l.Hello, Name: l.Name}
	if l.Auth == config.AuthToken {
		door.Authority = h.keys.authority
	}
	if l.Auth == config.AuthPeer {
		door.Principals = h.keys.principals
	}
	return door
}
