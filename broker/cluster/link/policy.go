package link

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/config"
)

// Policy is what a listener demands of its clients. The leader applies its own listener to a relayed
// client, so that one must demand at least as much as the follower's (CL-19).
type Policy struct {
	Transport  string `json:"transport"`
	Auth       string `json:"auth"`
	TLS        string `json:"tls"`         // the oldest version, or tlsOff
	ClientAuth string `json:"client_auth"` // for client certificates
}

const tlsOff = "off"

// PolicyOf returns a listener's policy.
func PolicyOf(l config.Listener) Policy {
	p := Policy{Transport: l.Transport, Auth: l.Auth, TLS: tlsOff, ClientAuth: config.ClientAuthNone}
	if l.TLS != nil {
		p.TLS, p.ClientAuth = l.TLS.MinVersion, l.TLS.ClientAuth
	}
	if l.Transport == config.TransportQUIC {
		p.TLS = config.TLS13
	}
	return p
}

// Meets returns an error that names the first setting in which p admits a client that wanted does not.
// Token and peer each admit clients that the other rejects. A value of a later release is never met.
func (p Policy) Meets(wanted Policy) error {
	clientAuths := []string{config.ClientAuthNone, config.ClientAuthOptional, config.ClientAuthRequired}
	if wanted.Transport == config.TransportQUIC { // the follower checks the certificate, so it must not be weaker either
		clientAuths = nil
	}
	for _, s := range []struct {
		name, has, wanted string
		order             []string // the weakest first
	}{
		{"transport", p.Transport, wanted.Transport, nil},
		{"auth", p.Auth, wanted.Auth, []string{config.AuthAnonymous, p.Auth}},
		{"tls", p.TLS, wanted.TLS, []string{tlsOff, config.TLS12, config.TLS13}},
		{"client_auth", p.ClientAuth, wanted.ClientAuth, clientAuths},
	} {
		rank := slices.Index(s.order, s.wanted)
		if s.has != s.wanted && (rank < 0 || slices.Index(s.order, s.has) < rank) {
			return fmt.Errorf("has %s %q where the follower's has %.12q", s.name, s.has, s.wanted)
		}
	}
	return nil
}
