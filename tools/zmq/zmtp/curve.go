package zmtp

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"slices"

	"golang.org/x/crypto/nacl/box"
)

// The layout of CURVE's handshake commands, after their names.
const (
	helloKeyAt    = 2 + 72 // after the version and the padding
	signatureSize = 64     // zeros, in HELLO's box
	helloSize     = helloKeyAt + keySize + counterSize + box.Overhead + signatureSize
	cookieSize    = 96
	vouchSize     = randomSize + box.Overhead + 2*keySize
)

// CurveClient encrypts the connection to a server whose public key it knows.
type CurveClient struct {
	// ServerKey is the server's permanent public key. It is required.
	ServerKey PublicKey
	// SecretKey is the client's permanent key, whose public half the server authenticates. It is required: for a
	// server that accepts every client, use NewSecretKey.
	SecretKey SecretKey
}

func (CurveClient) role() (string, bool) { return "CURVE", false }

func (c CurveClient) validate() error {
	if c.ServerKey == (PublicKey{}) || c.SecretKey == (SecretKey{}) {
		return fmt.Errorf("%w: a CurveClient needs a ServerKey and a SecretKey", ErrConfig)
	}
	return nil
}

func (c CurveClient) exchange(_ context.Context, h *handshake) error {
	transient := NewSecretKey()
	public := transient.Public()
	greeting, err := share(c.ServerKey, transient)
	if err != nil {
		return err
	}
	h.cipher = &cipher{key: greeting, sendNonce: nonceClientMessage, getNonce: nonceServerMessage}
	version := [helloKeyAt]byte{1, 0}
	signature := h.cipher.seal(nil, nonceHello, make([]byte, signatureSize))
	if err := h.send(cmdHello, version[:], public[:], signature); err != nil {
		return err
	}

	welcome, err := h.expect(cmdWelcome)
	if err != nil {
		return explainEnd(err, "a server does when the server key is wrong")
	}
	if welcome, err = greeting.open(cmdWelcome, nonceWelcome, welcome, keySize+cookieSize); err != nil {
		return err
	}
	serverTransient, cookie := PublicKey(welcome), welcome[keySize:keySize+cookieSize]
	if h.cipher.key, err = share(serverTransient, transient); err != nil {
		return err
	}
	vouching, err := share(serverTransient, c.SecretKey)
	if err != nil {
		return err
	}
	permanent, vouch := c.SecretKey.Public(), vouching.sealRandom(nonceVouch, public[:], c.ServerKey[:])
	initiate := h.cipher.seal(nil, nonceInitiate, slices.Concat(permanent[:], vouch, h.metadata()))
	if err := h.send(cmdInitiate, cookie, initiate); err != nil {
		return err
	}

	ready, err := h.expectReady()
	if err != nil {
		return err
	}
	metadata, err := h.cipher.openFirst(cmdReady, nonceReady, ready, 0)
	if err != nil {
		return err
	}
	h.peer.Key = c.ServerKey
	return h.acceptMetadata(metadata)
}

// CurveServer encrypts its connections, and checks the public key of each client.
type CurveServer struct {
	// SecretKey is the server's permanent key, whose public half its clients know. It is required.
	SecretKey SecretKey
	// Authenticate accepts a client by returning nil. The client has proved that it owns the key. The function is
	// required, runs concurrently for different clients, and must return when ctx ends.
	Authenticate func(ctx context.Context, client PublicKey) error
}

func (CurveServer) role() (string, bool) { return "CURVE", true }

func (s CurveServer) validate() error {
	if s.SecretKey == (SecretKey{}) || s.Authenticate == nil {
		return fmt.Errorf("%w: a CurveServer needs a SecretKey and an Authenticate function", ErrConfig)
	}
	return nil
}

func (s CurveServer) exchange(ctx context.Context, h *handshake) error {
	clientTransient, err := s.readHello(h)
	if err != nil {
		return err
	}
	// A cookie lets a server forget a client until INITIATE. This one keeps its state with the connection anyway, so
	// its cookie is random and contains no key.
	transient, cookie := NewSecretKey(), make([]byte, cookieSize)
	rand.Read(cookie)
	public := transient.Public()
	if err := h.send(cmdWelcome, h.cipher.key.sealRandom(nonceWelcome, public[:], cookie)); err != nil {
		return err
	}
	if h.cipher.key, err = share(clientTransient, transient); err != nil {
		return err
	}

	initiate, err := h.expect(cmdInitiate)
	if err != nil {
		return err
	}
	if len(initiate) < cookieSize || subtle.ConstantTimeCompare(initiate[:cookieSize], cookie) != 1 {
		return fmt.Errorf("%w: INITIATE does not have this connection's cookie", ErrKey)
	}
	initiate, err = h.cipher.openNext(cmdInitiate, nonceInitiate, initiate[cookieSize:], keySize+vouchSize)
	if err != nil {
		return err
	}
	client, vouch, metadata := PublicKey(initiate), initiate[keySize:keySize+vouchSize], initiate[keySize+vouchSize:]
	if err := s.checkVouch(vouch, client, clientTransient, transient); err != nil {
		return err
	}
	if err := s.Authenticate(ctx, client); err != nil {
		return h.deny(ctx, standardError, err)
	}
	h.peer.Key = client
	return h.answerMetadata(metadata, h.cipher.seal(nil, nonceReady, h.metadata()))
}

// readHello returns the client's transient key, and starts the cipher with the key that it shares with the server's
// permanent one.
func (s CurveServer) readHello(h *handshake) (transient PublicKey, err error) {
	hello, err := h.expect(cmdHello)
	if err != nil {
		return transient, err
	}
	if len(hello) != helloSize || hello[0] != 1 || hello[1] != 0 {
		return transient, fmt.Errorf("%w: HELLO is not that of CURVE 1.0", ErrProtocol)
	}
	transient = PublicKey(hello[helloKeyAt:])
	h.cipher = &cipher{sendNonce: nonceServerMessage, getNonce: nonceClientMessage}
	if h.cipher.key, err = share(transient, s.SecretKey); err != nil {
		return transient, err
	}
	if _, err := h.cipher.openFirst(cmdHello, nonceHello, hello[helloKeyAt+keySize:], signatureSize); err != nil {
		return transient, fmt.Errorf("%w, so the client has another server key", err)
	}
	return transient, nil
}

// checkVouch verifies that the owner of the client's permanent key has chosen its transient key, for this server.
func (s CurveServer) checkVouch(vouch []byte, client, clientTransient PublicKey, transient SecretKey) error {
	vouching, err := share(client, transient)
	if err != nil {
		return err
	}
	vouched, err := vouching.open("the client's vouch", nonceVouch, vouch, 2*keySize)
	if err != nil {
		return err
	}
	server := s.SecretKey.Public()
	if !bytes.Equal(vouched, slices.Concat(clientTransient[:], server[:])) {
		return fmt.Errorf("%w: the client's vouch is for another connection or server", ErrKey)
	}
	return nil
}
