package broker

import (
	"errors"
	"net/http"
	"slices"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// page returns how the live page of an admin listener gets its sessions.
func (in *instance) page(l config.Listener) admin.Page {
	accessOf := func(holder admin.Holder) adminapi.PageAccess { return in.host.pageAccess(l, holder) }
	return admin.Page{Access: accessOf, Upgrade: func(w http.ResponseWriter, r *http.Request, holder admin.Holder,
		valid func() bool) error {
		access := accessOf(holder)
		door := session.Door{Name: l.Name, ReadOnly: true, Admin: session.AdminToken{
			Name: holder.Name, Family: holder.Family, LeasesOnly: !holder.Has(settings.AdminRoleOperator), Valid: valid,
		}}
		if access.Auth == adminapi.PageAccessAuthToken {
			door.Authority = in.host.keys.authority
		}
		accepted := r.Context().Value(acceptedKey{}).(*transport.Accepted)
		switch {
		case access.Auth == adminapi.PageAccessAuthNone:
			return errors.New(access.Problem)
		case !in.ready():
			return errors.New("the broker is not accepting new sessions")
		case !accepted.Move(in.acceptor.slots, in.acceptor.preauth): // open pages must not take the connections of health checks
			return errors.New("the broker is at connections_max")
		}
		in.upgrade(w, r, r.Header.Values("Origin"), door) // the admin interface has checked it
		return nil
	}}
}

// pageAccess returns the authentication of the strictest WebSocket listener, so that the page is never the easier way in.
func (h *host) pageAccess(l config.Listener, holder admin.Holder) adminapi.PageAccess {
	access := adminapi.PageAccess{Auth: adminapi.PageAccessAuthNone, AnonymousFamily: settings.AnonymousFamily, AdminToken: h.adminTokenUse(l)}
	access.Name, access.Role, access.Family = holder.Name, holder.Role, holder.Family
	exists := func(has func(config.Listener) bool) bool {
		return slices.ContainsFunc(h.doors, func(d *door) bool { return d.config.Transport == config.TransportWebSocket && has(d.config) })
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
		access.Problem = "the admin token is not for the family of anonymous sessions"
	default:
		access.Auth = adminapi.PageAccessAuthAnonymous
	}
	return access
}

// adminTokenUse returns whether an admin listener has a token, and whether it needs one for reading.
func (h *host) adminTokenUse(l config.Listener) string {
	switch {
	case !h.keys.hasAdminTokens():
		return adminapi.PageAccessAdminTokenNone
	case h.config.AdminOpenReads && l.Loopback():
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
