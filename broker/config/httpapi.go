package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// servesHTTPAPI reports whether a listener serves the HTTP API. own is its setting in the file, if it has one.
func (b *builder) servesHTTPAPI(transport string, own given) bool {
	if own.text == "" {
		return b.httpAPI && transport == TransportWebSocket
	}
	serves, err := input.Bool(own.text)
	if err != nil {
		b.problem(own.from, "%s %v", settings.SettingHTTPApi.Name, err)
	}
	if transport != TransportWebSocket {
		b.problem(own.from, "%s is for a listener with the transport %s", settings.SettingHTTPApi.Name, TransportWebSocket)
	}
	return serves
}

var httpHostName = regexp.MustCompile(`^[a-z0-9_.-]+$`)

func (b *builder) httpAPIHosts() {
	v := b.setting(settings.SettingHTTPApiHosts)
	for _, text := range v.list {
		name := strings.ToLower(text)
		if !httpHostName.MatchString(name) {
			b.problem(v.from, "%s: %q must be a host name, without a scheme, port or *", settings.SettingHTTPApiHosts.Name, text)
		}
		b.config.HTTPAPIHosts = append(b.config.HTTPAPIHosts, name)
	}
}

// checkHTTPAPI warns of settings that no listener uses.
func (b *builder) checkHTTPAPI() {
	if slices.ContainsFunc(b.config.Listeners, func(l Listener) bool { return l.HTTPAPI }) {
		return
	}
	if b.httpAPI || len(b.config.HTTPAPIHosts) > 0 {
		b.config.Warnings = append(b.config.Warnings, "the HTTP API is off: no WebSocket listener has "+settings.SettingHTTPApi.Name)
	}
}
