package link

import (
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

// CL-28
func TestQUICIsRelayedOnlyToAnEqualListener(t *testing.T) {
	listener := config.Listener{Transport: config.TransportQUIC, TLS: &config.TLS{MinVersion: config.TLS12, ClientAuth: config.ClientAuthOptional}}
	policy := PolicyOf(listener)
	stricter, tcp := policy, policy
	stricter.ClientAuth, tcp.Transport = config.ClientAuthRequired, config.TransportTCP
	if policy.Meets(policy) != nil || stricter.Meets(policy) == nil || tcp.Meets(policy) == nil {
		t.Error("only a QUIC listener with the same client_auth stands in for the follower's")
	}
}
