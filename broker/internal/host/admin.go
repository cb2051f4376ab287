package host

import (
	"context"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// AdminOptions returns the options that every admin interface has, whether it answers or forwards.
func (a *Acceptor) AdminOptions(d *Door) admin.Options {
	var unlocked *admin.Unlocked
	if a.Config.Dev != nil {
		unlocked = &admin.Unlocked{Hosts: a.Config.HTTPAPIHosts}
	}
	return admin.Options{
		Log: a.Log, Refused: a.AdminRefused, Token: a.Host.keys.adminToken, OpenReads: a.Config.AdminOpenReads,
		Named: a.Host.keys.namedTokens, Audit: a.Host.Audit, Unlocked: unlocked, HideTenants: a.Host.hidesTenants(),
		Port: d.Socket.Addr().(*net.TCPAddr).AddrPort().Port(), AnyHost: !d.Config.Loopback(),
	}
}

// hidesTenants considers every listener, also those that a program has added to the configured ones.
func (h *Host) hidesTenants() bool {
	listeners := slices.Clone(h.Config.Listeners)
	for _, d := range h.Doors {
		listeners = append(listeners, d.Config)
	}
	return h.Config.HidesTenants(listeners)
}

// ServeAdmin serves an admin listener. It counts the requests, so that the store is not closed under one.
func (a *Acceptor) ServeAdmin(listener net.Listener, handler http.Handler) {
	a.Host.StandIn.stop()
	listener = explainLongHeads(listener, "application/json", longHeadFailure)
	a.admins = append(a.admins, a.serveHTTP(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// With a long send buffer a write resumes only after megabytes, so a slow reader would seem to have stalled.
		transport.LimitUnsent(Accepted(r.Context()).Raw(), bounds.SessionUnsentBytes)
		if !a.WhileOpen(func() { handler.ServeHTTP(w, r) }) {
			panic(http.ErrAbortHandler) // its connection is closed already
		}
	}), 0))
}

// WhileOpen runs an HTTP request, for which Close waits. After Close it runs nothing.
func (a *Acceptor) WhileOpen(request func()) (ran bool) {
	if !a.administering.enter() {
		return false
	}
	defer a.administering.leave()
	request()
	return true
}

// adminGrace is how long DrainAdmin waits.
const adminGrace = time.Second

// DrainAdmin lets the admin requests finish, such as the one that has asked for a handover.
func (a *Acceptor) DrainAdmin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, adminGrace)
	defer cancel()
	for _, server := range a.admins {
		_ = server.Shutdown(ctx) // the requests that remain end with Close
	}
}

// AdminRefused counts a request that the admin interface refused.
func (a *Acceptor) AdminRefused(reason string) {
	a.Metrics.Broker.AdminRefusalsTotal.WithLabelValues(reason).Inc()
}

// familyNames returns the names of the families that a holder may look at, by number.
func (h *Host) familyNames(holder admin.Holder) (names []adminapi.FamilyName) {
	for _, family := range slices.Sorted(maps.Keys(h.Config.FamilyNames)) {
		if holder.Sees(family) && holder.Has(settings.AdminRoleViewer) {
			names = append(names, adminapi.FamilyName{Family: family, Name: h.Config.FamilyNames[family]})
		}
	}
	return names
}

// PageAccess returns the authentication of the strictest WebSocket listener, so that the page is never the easier way in.
func (h *Host) PageAccess(l config.Listener, holder admin.Holder) adminapi.PageAccess {
	access := adminapi.PageAccess{Auth: adminapi.PageAccessAuthNone, AnonymousFamily: settings.AnonymousFamily, AdminToken: h.adminTokenUse(l)}
	access.Name, access.Role, access.Family = holder.Name, holder.Role, holder.Family
	access.FamilyNames = h.familyNames(holder)
	exists := func(has func(config.Listener) bool) bool {
		return slices.ContainsFunc(h.Doors, func(d *Door) bool { return d.Config.Transport == config.TransportWebSocket && has(d.Config) })
	}
	switch {
	case !holder.Has(settings.AdminPaths[settings.AdminPathPageSession].Role):
		access.Problem = "the admin token has the role " + holder.Role
	case !exists(func(config.Listener) bool { return true }):
		access.Problem = "the broker has no WebSocket listener"
	case exists(func(ws config.Listener) bool { return requiredCA(ws) != "" && requiredCA(ws) != requiredCA(l) }):
		access.Problem = "a WebSocket listener requires client certificates that the admin listener does not require"
	case exists(func(ws config.Listener) bool { return ws.Auth == config.AuthPeer }):
		access.Problem = "a WebSocket listener has auth peer, which the page cannot use"
	case exists(func(ws config.Listener) bool { return ws.Auth == config.AuthToken }):
		access.Auth = adminapi.PageAccessAuthToken
	case !holder.Sees(settings.AnonymousFamily):
		access.Problem = "the admin token is not for the tenant of anonymous sessions"
	default:
		access.Auth = adminapi.PageAccessAuthAnonymous
	}
	return access
}

// adminTokenUse returns whether an admin listener has a token, and whether it needs one for reading.
func (h *Host) adminTokenUse(l config.Listener) string {
	switch {
	case !h.keys.hasAdminTokens():
		return adminapi.PageAccessAdminTokenNone
	case h.Config.AdminOpenReads && l.Loopback():
		return adminapi.PageAccessAdminTokenOptional
	}
	return adminapi.PageAccessAdminTokenRequired
}

// requiredCA returns the file whose certificates must have signed that of a client, or the empty text.
func requiredCA(l config.Listener) string {
	if l.TLS == nil || l.TLS.ClientAuth != config.ClientAuthRequired {
		return ""
	}
	return l.TLS.ClientCAFile
}

// Asks reports whether clients of a listener must show a token.
func (h *Host) Asks(l config.Listener) string {
	if l.Auth == config.AuthToken ||
		l.Transport == config.TransportAdmin && (h.adminTokenUse(l) == adminapi.PageAccessAdminTokenRequired || h.hidesTenants()) {
		return adminapi.ListenerAuthToken
	}
	if l.Auth == config.AuthPeer {
		return adminapi.ListenerAuthPeer
	}
	return adminapi.ListenerAuthAnonymous
}
