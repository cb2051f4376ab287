package host

import (
	"slices"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/session"
)

// openClientAuth reads what these listeners check their clients with: keys for JWTs, and the principals table.
func (h *Host) openClientAuth(listeners []config.Listener) (err error) {
	c := h.Config
	uses := func(way string) bool {
		return slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Auth == way })
	}
	options := auth.Options{
		Config: c.Auth, Limits: c.Limits, Clock: h.Clock, Log: h.Log, Metrics: h.metrics.Auth, Reload: h.metrics.reload,
		Remote: h.Remote(), FetchLater: true, VerifyOnly: !uses(config.AuthToken),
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
