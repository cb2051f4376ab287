package main

import (
	"cmp"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/input"
)

// brokerURL completes the address of --url, or each one of a list without schemes and paths.
func (s *security) brokerURL(text string) string {
	members := []string{text}
	if !strings.Contains(text, "/") {
		members = strings.Split(input.Clean(text), ",")
	}
	for i, member := range members {
		members[i] = input.URL(member, s.brokerScheme)
	}
	return cmp.Or(strings.Join(members, ","), fitz.DefaultURL) // an empty variable counts as not set
}

// brokerScheme is the scheme of an address without one: TCP, or WebSocket if it has a path or that port.
func (s *security) brokerScheme(port, path string) string {
	if path != "" || port == sdk.WebSocketPort {
		return s.withTLS("ws")
	}
	return s.withTLS(sdk.Scheme)
}

// adminURL completes the address of --admin.
func (s *security) adminURL(text string) string {
	return cmp.Or(input.URL(text, func(_, _ string) string { return s.withTLS("http") }), defaultAdminURL)
}

// withTLS returns the TLS form of a scheme if any TLS flag is set, so that a token is not sent in clear text then.
func (s *security) withTLS(scheme string) string {
	if s.CAFile != "" || s.ServerName != "" || s.ClientCert != "" {
		return scheme + "s"
	}
	return scheme
}
