package link

import (
	"errors"
	"net"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

// CL-28. Release 0.2.0 accepts a relay by its listener's name alone, and does not confirm the policy.
func TestQUICIsRelayedOnlyToALeaderThatChecksIt(t *testing.T) {
	listener := config.Listener{Transport: config.TransportQUIC, TLS: &config.TLS{MinVersion: config.TLS12, ClientAuth: config.ClientAuthOptional}}
	policy := PolicyOf(listener)
	for _, checks := range []bool{true, false} {
		near, far := net.Pipe()
		keys := make(chan string, 1)
		go func() {
			defer close(keys)
			if c, hello, err := Accept(far, nil); err == nil {
				c.Checked = checks
				_ = c.Reply(nil) // Open reports a failure
				keys <- hello.Client.Key
			}
		}()
		client := &Client{Listener: "listeners[0]", Policy: &policy, Key: "sha256:ab"}
		_, err := Open(t.Context(), near, nil, Hello{Kind: Relayed, From: "a", To: "b", ID: 1, Client: client})
		if key := <-keys; key != client.Key || checks && err != nil || !checks && !errors.As(err, new(*Rejection)) {
			t.Errorf("checks: %v, key %q, error %v", checks, key, err)
		}
		_, _ = near.Close(), far.Close()
	}

	stricter, tcp := policy, policy
	stricter.ClientAuth, tcp.Transport = config.ClientAuthRequired, config.TransportTCP
	if policy.Meets(policy) != nil || stricter.Meets(policy) == nil || tcp.Meets(policy) == nil {
		t.Error("only a QUIC listener with the same client_auth stands in for the follower's")
	}
}
