package auth

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/internal/input"
)

// secretBytesMax limits the file of a secret, which an operator writes.
const secretBytesMax = 64 << 10

// secrets are the HMAC secrets in service: one, or two during a rotation. None is empty.
type secrets [][]byte

// verify reports whether one of the secrets has signed t.
func (all secrets) verify(t *Token) bool {
	return slices.ContainsFunc(all, func(secret []byte) bool {
		return jwt.SigningMethodHS256.Verify(t.signed, t.signature, secret) == nil
	})
}

// openSecrets reads the secrets, and again whenever one of their files changes.
func (a *Authority) openSecrets() (err error) {
	c := &a.config
	if len(c.HMACSecret) > 0 {
		a.warnOfShortSecret(c.HMACSecret)
	}
	// A rotation ends by renaming the second file over the first. In this order, a load that races
	// with the rename finds the new secret in at least one of them.
	paths := slices.DeleteFunc([]string{c.HMACSecondSecretFile, c.HMACSecretFile}, func(path string) bool { return path == "" })
	options := a.reloading(reload.KindHMACSecret)
	options.Optional = c.HMACSecondSecretFile
	if a.secrets, err = reload.Open(options, a.parseSecrets, secretBytesMax, paths...); err == nil {
		return nil
	}
	if c.HMACSecondSecretFile != "" && strings.Contains(err.Error(), c.HMACSecondSecretFile) {
		return fmt.Errorf("hmac_second_secret_file: %w", err)
	}
	return fmt.Errorf("hmac_secret_file: %w", err)
}

// parseSecrets gets the contents in the order of openSecrets.
func (a *Authority) parseSecrets(content [][]byte) (secrets, error) {
	c := &a.config
	all := secrets{c.HMACSecret}
	if c.HMACSecretFile != "" {
		all[0] = a.secretIn(c.HMACSecretFile, content[len(content)-1])
	}
	if len(all[0]) == 0 {
		return nil, fmt.Errorf("%s holds no secret", c.HMACSecretFile)
	}
	if c.HMACSecondSecretFile == "" {
		return all, nil
	}
	// What an editor or a shell leaves in an emptied file must not become a secret that anyone can guess.
	if !input.Blank(content[0]) {
		if second := a.secretIn(c.HMACSecondSecretFile, content[0]); !bytes.Equal(second, all[0]) {
			all = append(all, second)
		}
	}
	a.metrics.SecondSecret.Set(float64(len(all) - 1))
	a.log.Info("HMAC secrets loaded", "secrets", len(all))
	return all, nil
}

// secretIn returns the secret in the content of a file, and warns of a doubtful one.
func (a *Authority) secretIn(path string, content []byte) []byte {
	secret, warning := input.Secret(content)
	if warning != "" {
		a.log.Warn("the secret file has stray bytes", "file", path, "detail", warning)
	}
	if len(secret) > 0 {
		a.warnOfShortSecret(secret)
	}
	return secret
}

// warnOfShortSecret reports that a secret can be guessed: HS256 is as strong as 32 bytes (RFC 7518 section 3.2).
func (a *Authority) warnOfShortSecret(secret []byte) {
	if len(secret) < 32 {
		a.log.Warn("the token secret is shorter than 32 bytes: fit for development only")
	}
}
