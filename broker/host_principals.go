package broker

import (
	"slices"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/config"
)

// openClientAuth reads what these listeners check their clients with: keys for JWTs, and the principals table.
func (h *host) openClientAuth(listeners []config.Listener) (err error) {
	c := h.config
	uses := func(way string) bool {
		return slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Auth == way })
	}
	options := auth.Options{
		Config: c.Auth, Limits: c.Limits, Clock: h.clock, Log: h.log, Metrics: h.observed.auth, Reload: h.observed.reload,
		Remote: h.remote(), FetchLater: true, VerifyOnly: !uses(config.AuthToken),
	}
	if uses(config.AuthToken) || uses(config.AuthPeer) && c.Auth.HasKeys() {
		if h.keys.authority, err = auth.New(options); err != nil {
			return placed(c.AuthFrom, err)
		}
	}
	if uses(config.AuthPeer) {
		h.keys.principals, err = auth.OpenPrincipals(c.PrincipalsFile, h.keys.authority, options)
	}
	return placed(c.PrincipalsFrom, err)
}
