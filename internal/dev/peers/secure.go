package main

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// secured, before Fitz or Redis, makes it serve TLS. Fitz also requires a JWT.
const secured = "secured-"

// The files in a secured server's directory, and the claims that Fitz requires.
const (
	certFile   = "server.crt"
	keyFile    = "server.key"
	secretFile = "secret"

	audience   = "fitz"
	familyName = "bench"
)

func secureFitzArgs(dir string) []string {
	return []string{
		"--tls-cert", filepath.Join(dir, certFile), "--tls-key", filepath.Join(dir, keyFile),
		"--auth", "token", "--hmac-secret-file", filepath.Join(dir, secretFile), "--audience", audience, "--family", familyName + "=1",
	}
}

func secureRedisArgs(dir string, port int) []string {
	return []string{
		"--port", "0", "--tls-port", fmt.Sprint(port), "--tls-auth-clients", "no",
		"--tls-cert-file", filepath.Join(dir, certFile), "--tls-key-file", filepath.Join(dir, keyFile),
	}
}

// credentials are what a raw client needs for a secured server. The zero value is for a plain one.
type credentials struct {
	tls *tls.Config
	jwt string
}

// securely is on for a secured server.
func securely(kind string, prepare loader) setup {
	return func(b *bench) (*load, error) {
		dir, err := os.MkdirTemp(b.dir, kind)
		if err != nil {
			return nil, err
		}
		client, err := issueCredentials(dir)
		if err != nil {
			return nil, err
		}
		s, err := b.startIn(secured+kind, dir)
		if err != nil {
			return nil, err
		}
		s.credentials = client
		return prepare(b, s)
	}
}

// issueCredentials writes a server's files into dir.
func issueCredentials(dir string) (credentials, error) {
	authority, err := devcert.New("peers")
	if err != nil {
		return credentials{}, err
	}
	pair, err := authority.Issue(devcert.Leaf{Name: "server"})
	if err != nil {
		return credentials{}, err
	}
	cert, key, writeErr := pair.Write(dir)
	secret := []byte(rand.Text() + rand.Text())
	jwt, mintErr := devtoken.Mint(secret, devtoken.Claims{
		Subject: owner, Audience: []string{audience}, Family: familyName, Expires: time.Now().Add(2 * benchTimeout),
		Permissions: []string{"lease://bench/**#*", "kv://bench/**#*"},
	})
	return credentials{&tls.Config{RootCAs: authority.Pool(), ServerName: "localhost"}, jwt}, errors.Join(writeErr, mintErr,
		os.Rename(cert, filepath.Join(dir, certFile)), os.Rename(key, filepath.Join(dir, keyFile)),
		os.WriteFile(filepath.Join(dir, secretFile), secret, 0o600))
}
