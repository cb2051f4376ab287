package zmtp

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"

	"golang.org/x/crypto/curve25519"
	"golang.org/x/crypto/nacl/box"
)

// A box's nonce has 24 bytes: a fixed prefix for each kind of box, and a part that is sent before the box. That part is
// a counter for the transient keys, and random for the permanent ones.
const (
	nonceSize   = 24
	counterSize = 8
	randomSize  = 16

	nonceHello         = "CurveZMQHELLO---"
	nonceInitiate      = "CurveZMQINITIATE"
	nonceReady         = "CurveZMQREADY---"
	nonceClientMessage = "CurveZMQMESSAGEC"
	nonceServerMessage = "CurveZMQMESSAGES"
	nonceWelcome       = "WELCOME-"
	nonceVouch         = "VOUCH---"
)

// sharedKey seals and opens the boxes between two key pairs.
type sharedKey [keySize]byte

// share rejects a public key of small order, because anyone can compute its shared key and Precompute panics on it.
func share(public PublicKey, secret SecretKey) (*sharedKey, error) {
	if _, err := curve25519.X25519(secret[:], public[:]); err != nil {
		return nil, fmt.Errorf("%w: the public key %v has a small order", ErrKey, public)
	}
	key := new(sharedKey)
	box.Precompute((*[keySize]byte)(key), (*[keySize]byte)(&public), (*[keySize]byte)(&secret))
	return key, nil
}

// seal appends the nonce's variable part and the box.
func (k *sharedKey) seal(to []byte, prefix string, variable, plain []byte) []byte {
	var nonce [nonceSize]byte
	copy(nonce[copy(nonce[:], prefix):], variable)
	return box.SealAfterPrecomputation(append(to, variable...), plain, &nonce, (*[keySize]byte)(k))
}

func (k *sharedKey) sealRandom(prefix string, parts ...[]byte) []byte {
	var random [randomSize]byte
	rand.Read(random[:])
	return k.seal(nil, prefix, random[:], bytes.Join(parts, nil))
}

// open is the reverse of seal. The box, which name describes, must contain at least minSize bytes.
func (k *sharedKey) open(name, prefix string, sealed []byte, minSize int) ([]byte, error) {
	var nonce [nonceSize]byte
	variable := nonceSize - len(prefix)
	if len(sealed) < variable+box.Overhead+minSize {
		return nil, fmt.Errorf("%w: %s is too short", ErrProtocol, name)
	}
	copy(nonce[copy(nonce[:], prefix):], sealed)
	plain, ok := box.OpenAfterPrecomputation(nil, sealed[variable:], &nonce, (*[keySize]byte)(k))
	if !ok {
		return nil, fmt.Errorf("%w: %s does not decrypt", ErrKey, name)
	}
	return plain, nil
}

// The flags inside a MESSAGE, which differ from those of a frame.
const (
	boxedMore    = 1
	boxedCommand = 2
)

const (
	messageName = "\x07MESSAGE"
	// messageOverhead is what a MESSAGE adds to a frame: its name, the counter, the authenticator and the flags.
	messageOverhead = uint64(len(messageName)) + counterSize + box.Overhead + 1
	// scratchSize is the size of the largest frame that is sealed without allocating.
	scratchSize = 8 << 10
)

// cipher seals and opens the boxes with counters, which protect a CURVE connection. Sealing and opening may run
// concurrently with each other.
type cipher struct {
	key                 *sharedKey // of the two transient key pairs
	sendNonce, getNonce string     // the prefixes for MESSAGE

	sent          uint64 // the last counter that was used; 2^64 commands take centuries
	plain, sealed []byte // scratch space for sealMessage

	received uint64 // the peer's last counter
}

func (c *cipher) seal(to []byte, prefix string, plain []byte) []byte {
	c.sent++
	var counter [counterSize]byte
	binary.BigEndian.PutUint64(counter[:], c.sent)
	return c.key.seal(to, prefix, counter[:], plain)
}

// openFirst opens the peer's first box, whose counter may have any value.
func (c *cipher) openFirst(name, prefix string, sealed []byte, minSize int) ([]byte, error) {
	plain, err := c.key.open(name, prefix, sealed, minSize)
	if err == nil {
		c.received = binary.BigEndian.Uint64(sealed)
	}
	return plain, err
}

// openNext opens a later box. A gap in the counters is an error too, or an attacker could remove frames unnoticed.
func (c *cipher) openNext(name, prefix string, sealed []byte, minSize int) ([]byte, error) {
	previous := c.received
	plain, err := c.openFirst(name, prefix, sealed, minSize)
	if err == nil && (c.received <= previous || c.received-previous != 1) {
		return nil, fmt.Errorf("%w: %s has the nonce %d after %d", ErrNonce, name, c.received, previous)
	}
	return plain, err
}

// sealMessage returns the MESSAGE for a frame, which is valid until the next call.
func (c *cipher) sealMessage(flags byte, body []byte) []byte {
	if flags == flagCommand {
		flags = boxedCommand
	}
	plain := append(append(c.plain[:0], flags), body...)
	sealed := c.seal(append(c.sealed[:0], messageName...), c.sendNonce, plain)
	if len(body) <= scratchSize {
		c.plain, c.sealed = plain, sealed
	}
	return sealed
}

// openMessage returns the frame in a MESSAGE.
func (c *cipher) openMessage(message []byte) (flags byte, body []byte, err error) {
	sealed, ok := bytes.CutPrefix(message, []byte(messageName))
	if !ok {
		return 0, nil, fmt.Errorf("%w: a frame is not a CURVE MESSAGE", ErrProtocol)
	}
	plain, err := c.openNext("MESSAGE", c.getNonce, sealed, 1)
	if err != nil {
		return 0, nil, err
	}
	switch plain[0] {
	case 0:
		return 0, plain[1:], nil
	case boxedMore:
		return flagMore, plain[1:], nil
	case boxedCommand:
		return flagCommand, plain[1:], nil
	}
	return 0, nil, fmt.Errorf("%w: a CURVE MESSAGE has the flags %#02x", ErrProtocol, plain[0])
}
