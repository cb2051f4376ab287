package config

import (
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// checkPrincipals checks that listeners with auth peer have a table, and that their clients can prove an identity.
func (b *builder) checkPrincipals() {
	c, s := b.config, settings.SettingPrincipalsFile
	used := false
	for _, l := range c.Listeners {
		if l.Auth != AuthPeer {
			continue
		}
		if !used && c.PrincipalsFile == "" && !b.missing(s) {
			b.problem(l.AuthFrom, "auth %s needs %s", AuthPeer, s.Name)
		}
		used = true
		if proves := l.Path != "" && transport.HasCredentials || l.Pipe != "" || l.TLS != nil || c.Auth.HasKeys(); !proves {
			b.problem(l.AuthFrom, "clients of listener %s (%s) cannot prove an identity: give it TLS, set %s, or "+
				"switch it off with %s%s", l.Name, l.Address(), settings.SettingJwks.Name, l.Change, b.anonymousHint(l))
		}
	}
	for _, l := range c.Listeners {
		if used && l.Auth == AuthAnonymous && l.Transport != TransportAdmin {
			b.warn(l.From, "listener %s (%s) is anonymous, so a client that %s rejects has every permission there; switch it off with %s",
				l.Name, l.Address(), s.Name, l.Change)
		}
	}
	if !used && c.PrincipalsFile != "" { // an error, since the operator may believe that the table protects the broker
		b.problem(c.PrincipalsFrom, "%s has no effect: no listener has auth %s", s.Name, AuthPeer)
	}
}
