package zmtp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The example in the manual of libzmq, zmq_curve(7).
const (
	examplePublic = "Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID"
	exampleSecret = "D:)Q[IlAW!ahhC2ac:9*A}h:p?([4%wOTJ%JR%cs"
)

func TestKeysInZ85(t *testing.T) {
	secret, err := ParseSecretKey(exampleSecret)
	if err != nil || secret.Z85() != exampleSecret || secret.Public().String() != examplePublic {
		t.Errorf("%s, %v", secret.Public(), err)
	}
	for _, text := range []string{"", exampleSecret + "\n", "~" + exampleSecret[1:], "%nSc1" + exampleSecret[5:]} {
		_, err := ParseSecretKey(text)
		if !errors.Is(err, ErrConfig) || strings.Contains(err.Error(), exampleSecret[5:]) {
			t.Errorf("%q: %v", text, err)
		}
	}
	key, err := ParsePublicKey(strings.Repeat("%nSc0", 8))
	if err != nil || !bytes.Equal(key[:], bytes.Repeat([]byte{255}, 32)) {
		t.Errorf("the largest key is %v, %v", key, err)
	}
}

func TestSecretKeyIsNotPrinted(t *testing.T) {
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x", "%d"} {
		if text := fmt.Sprintf(verb, curveClient); !strings.Contains(text, "<secret key>") {
			t.Errorf("%s prints %s", verb, text)
		}
	}
}

func TestCurveDetectsChangedSequences(t *testing.T) {
	for name, c := range map[string]struct {
		change func(first, second []byte) []byte
		read   string
		want   error
	}{
		"replayed": {func(a, _ []byte) []byte { return slices.Concat(a, a) }, `["a"]`, ErrNonce},
		"left out": {func(_, b []byte) []byte { return b }, ``, ErrNonce},
		"altered":  {func(a, _ []byte) []byte { return append(a[:len(a)-1], ^a[len(a)-1]) }, ``, ErrKey},
	} {
		for _, fromServer := range []bool{false, true} {
			fromEnd, toEnd := pipe()
			from, to := shake(fromEnd, toEnd, curveClient, curveServer)
			if fromServer {
				from, to, fromEnd = to, from, toEnd
			}
			if err := errors.Join(from.err, to.err); err != nil {
				t.Fatal(err)
			}
			sealed := func(body string) []byte {
				return []byte(frame(0, string(from.conn.cipher.sealMessage(0, []byte(body)))))
			}
			fromEnd.Write(c.change(sealed("a"), sealed("b")))
			fromEnd.Close()
			if got, end := readAll(t, to.conn); got != c.read || !errors.Is(end, c.want) {
				t.Errorf("%s: read %s and %v, want %v", name, got, end, c.want)
			}
		}
	}
}

func TestRecordedCurveClientCannotBeReplayed(t *testing.T) {
	clientEnd, serverEnd := pipe()
	var recorded []byte
	clientEnd.edit = func(_ int, write []byte) []byte {
		recorded = append(recorded, write...)
		return write
	}
	_, server := shake(clientEnd, serverEnd, curveClient, curveServer)
	if server.err != nil || server.conn.Peer().Key != clientKey.Public() {
		t.Fatalf("%+v", server)
	}
	_, err := Handshake(t.Context(), scripted(string(recorded)), Config{Type: Pair, Security: curveServer})
	if !errors.Is(err, ErrKey) {
		t.Errorf("got %v, want %v", err, ErrKey)
	}
}

// forger is a CURVE client that seals INITIATE correctly, with content of its choice.
type forger struct {
	CurveClient
	content func(transient, serverTransient PublicKey) []byte
}

func (f forger) exchange(_ context.Context, h *handshake) error {
	secret := NewSecretKey()
	public := secret.Public()
	key, _ := share(f.ServerKey, secret)
	c, version := &cipher{key: key}, [helloKeyAt]byte{1}
	h.send(cmdHello, version[:], public[:], c.seal(nil, nonceHello, make([]byte, signatureSize)))
	welcome, err := h.expect(cmdWelcome)
	if err != nil {
		return err
	}
	welcome, _ = key.open("", nonceWelcome, welcome, 0)
	c.key, _ = share(PublicKey(welcome), secret)
	return h.send(cmdInitiate, welcome[keySize:], c.seal(nil, nonceInitiate, f.content(public, PublicKey(welcome))))
}

func TestClientMustOwnTheKeyThatItClaims(t *testing.T) {
	stranger, other := SecretKey{1: 3}, SecretKey{1: 4}.Public()
	for name, c := range map[string]struct {
		claimed           PublicKey
		signer            SecretKey
		transient, server *PublicKey // in place of the right ones
		want              error
	}{
		"honest":             {claimed: clientKey.Public(), signer: clientKey},
		"another's key":      {claimed: clientKey.Public(), signer: stranger, want: ErrKey},
		"another connection": {claimed: clientKey.Public(), signer: clientKey, transient: &other, want: ErrKey},
		"another server":     {claimed: clientKey.Public(), signer: clientKey, server: &other, want: ErrKey},
		"key of small order": {want: ErrKey},
	} {
		clientEnd, serverEnd := pipe()
		_, server := shake(clientEnd, serverEnd, forger{curveClient, func(transient, serverTransient PublicKey) []byte {
			key, _ := share(serverTransient, c.signer)
			if c.claimed == (PublicKey{}) {
				*key = weakKey
			}
			vouch := key.sealRandom(nonceVouch,
				cmp.Or(c.transient, &transient)[:], cmp.Or(c.server, &curveClient.ServerKey)[:])
			return slices.Concat(c.claimed[:], vouch, []byte(socketType("PAIR")))
		}}, curveServer)
		if !errors.Is(server.err, c.want) {
			t.Errorf("%s: got %v, want %v", name, server.err, c.want)
		}
	}
}

// weakKey is what every secret key shares with a public key of small order: HSalsa20 of zeros.
var weakKey = sharedKey{
	0x35, 0x1f, 0x86, 0xfa, 0xa3, 0xb9, 0x88, 0x46, 0x8a, 0x85, 0x01, 0x22, 0xb6, 0x5b, 0x0a, 0xce,
	0xce, 0x9c, 0x48, 0x26, 0x80, 0x6a, 0xee, 0xe6, 0x3d, 0xe9, 0xc0, 0xda, 0x2b, 0xd7, 0xf9, 0x1e,
}
