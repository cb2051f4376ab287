//go:build unix

package main

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/fitzwire/fitz/internal/devtoken"
)

// issuer signs the token of the clients, with a secret that it shares with the broker or with a key whose public half the broker has.
type issuer struct {
	dir    string
	keys   bool
	secret string // or the id of the key
	key    *rsa.PrivateKey
}

// name is that of the fleet in its token, and of the issuer of its keys.
const name = "fleet"

func (i *issuer) tokenFile() string  { return filepath.Join(i.dir, "token") }
func (i *issuer) verifyFile() string { return filepath.Join(i.dir, "verify") }

// settings returns what the broker needs to verify the token.
func (i *issuer) settings() string {
	verify := fmt.Sprintf("hmac_secret_file: %q", i.verifyFile())
	if i.keys {
		verify = fmt.Sprintf("jwks: {%s: %q}", name, i.verifyFile())
	}
	return fmt.Sprintf("%s\naudiences: [%s]\nfamily_map: {%[2]s: 1}\n", verify, name)
}

// renew replaces the secret or key. The broker knows it after publish, the clients after newToken.
func (i *issuer) renew() (err error) {
	i.secret = rand.Text()
	if i.keys {
		i.key, err = rsa.GenerateKey(rand.Reader, 2048)
	}
	return err
}

func (i *issuer) publish() error {
	text := i.secret
	if i.keys {
		text = fmt.Sprintf(`{"keys":[{"kty":"RSA","use":"sig","alg":"RS256","kid":%q,"e":"AQAB","n":%q}]}`,
			i.secret, base64.RawURLEncoding.EncodeToString(i.key.N.Bytes()))
	}
	return replace(i.verifyFile(), text)
}

// newToken gives the clients a token that is good from then on.
func (i *issuer) newToken(notBefore time.Time) error {
	claims := devtoken.Claims{
		Subject: name, Audience: []string{name}, Family: name, Permissions: []string{"lease://fleet/**#*"},
		NotBefore: notBefore, Expires: time.Now().Add(time.Hour),
	}
	var token string
	var err error
	if i.keys {
		claims.Issuer = name
		token, err = devtoken.MintKey(i.key, i.secret, claims)
	} else {
		token, err = devtoken.Mint([]byte(i.secret), claims)
	}
	if err != nil {
		return err
	}
	return replace(i.tokenFile(), token)
}

// replace writes a file that others read at the same time.
func replace(path, text string) error {
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
