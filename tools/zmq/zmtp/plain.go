package zmtp

import (
	"context"
	"fmt"
)

// PlainClient signs in with a username and a password of at most 255 bytes each. PLAIN sends them, and all messages,
// unencrypted.
type PlainClient struct {
	Username, Password string
}

func (PlainClient) role() (string, bool) { return "PLAIN", false }

func (c PlainClient) validate() error {
	if len(c.Username) > maxShortSize || len(c.Password) > maxShortSize {
		return fmt.Errorf("%w: a PLAIN username and password have at most %d bytes each", ErrConfig, maxShortSize)
	}
	return nil
}

func (c PlainClient) exchange(_ context.Context, h *handshake) error {
	if err := h.send(cmdHello, appendShort(appendShort(nil, c.Username), c.Password)); err != nil {
		return err
	}
	if _, err := h.expect(cmdWelcome); err != nil {
		return err
	}
	return h.swapMetadata(cmdInitiate)
}

// PlainServer checks the username and the password of each client.
type PlainServer struct {
	// Authenticate accepts a client by returning nil. It is required, runs concurrently for different clients, and must
	// return when ctx ends. Compare passwords with crypto/subtle.
	Authenticate func(ctx context.Context, username, password string) error
}

func (PlainServer) role() (string, bool) { return "PLAIN", true }

func (s PlainServer) validate() error {
	if s.Authenticate == nil {
		return fmt.Errorf("%w: a PlainServer needs an Authenticate function", ErrConfig)
	}
	return nil
}

func (s PlainServer) exchange(ctx context.Context, h *handshake) error {
	hello, err := h.expect(cmdHello)
	if err != nil {
		return err
	}
	username, rest, _ := cutShort(hello)
	password, rest, ok := cutShort(rest)
	if !ok || len(rest) > 0 {
		return fmt.Errorf("%w: HELLO is not a username and a password", ErrProtocol)
	}
	if err := s.Authenticate(ctx, string(username), string(password)); err != nil {
		return h.deny(ctx, plainError, err)
	}
	h.peer.Username = string(username)
	if err := h.send(cmdWelcome); err != nil {
		return err
	}
	metadata, err := h.expect(cmdInitiate)
	if err != nil {
		return err
	}
	return h.answerMetadata(metadata, h.metadata())
}
