package vault

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// signer has the store sign the key of one reference, again and again.
type signer struct {
	reference Reference
	session   *session
	clock     clock.Clock

	last    snapshot
	keyFile []byte // the content of the reference's KeyFile that last was signed for
	due     deadline
}

// fetch returns the certificate and its key. It asks for a new one if that is due, the key file has changed, or the
// last one was rejected.
func (s *signer) fetch(ctx context.Context, rejected bool) (snapshot, time.Duration, error) {
	if rejected {
		s.last, s.due = snapshot{}, deadline{}
	}
	var keyFile []byte
	var err error
	if s.reference.KeyFile != "" {
		if keyFile, err = readFile(s.reference.KeyFile); err != nil {
			return snapshot{}, 0, err
		}
	}
	if s.due.left(s.clock) <= 0 || !bytes.Equal(keyFile, s.keyFile) {
		err = s.renew(ctx, keyFile)
	}
	return s.last, s.due.left(s.clock), err
}

func (s *signer) renew(ctx context.Context, keyFile []byte) error {
	key, err := s.key(keyFile)
	if err != nil {
		return err
	}
	chain, err := s.sign(ctx, key)
	if err != nil {
		return err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	bundle := append([]byte(chain), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
	pair, err := tls.X509KeyPair(bundle, bundle)
	if err != nil {
		return fmt.Errorf("the store has returned no certificate for the key: %w", err)
	}
	// The store backdates a certificate, so its lifetime counts from now, unless this clock is behind.
	until := pair.Leaf.NotAfter
	lifetime := min(until.Sub(s.clock.Wall()), until.Sub(pair.Leaf.NotBefore))
	switch {
	case lifetime <= 0:
		return fmt.Errorf("the new certificate expired at %s; check the clocks and the CA's expiry", until.Format(time.RFC3339))
	case until.Equal(s.last.until) && bytes.Equal(keyFile, s.keyFile):
		return fmt.Errorf("the new certificate also expires at %s; check the CA's expiry", until.Format(time.RFC3339))
	}
	s.last = snapshot{contents: map[string]string{s.reference.Text: string(bundle)}, until: until, lifetime: lifetime}
	s.keyFile, s.due = keyFile, halfway(s.clock, lifetime)
	return nil
}

// key returns the first private key in keyFile, or a new one if the reference has no file.
func (s *signer) key(keyFile []byte) (crypto.PrivateKey, error) {
	if s.reference.KeyFile == "" {
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	for block, rest := pem.Decode(keyFile); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s contains no unencrypted PEM private key", s.reference.KeyFile)
}

// sign returns the certificate for key and its intermediates, as PEM. The names go into both the CSR
// and the parameters, because the role decides which of them the store reads.
func (s *signer) sign(ctx context.Context, key crypto.PrivateKey) (string, error) {
	r := s.reference
	body := map[string]string{}
	for name := range r.params {
		body[name] = r.params.Get(name)
	}
	body[paramCommonName] = cmp.Or(body[paramCommonName], r.DefaultName)
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: body[paramCommonName]}, DNSNames: r.list(paramAltNames)}
	for _, ip := range r.list(paramIPs) {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(ip))
	}
	for _, uri := range r.list(paramURIs) {
		parsed, _ := url.Parse(uri) // ParseReference has checked it
		template.URIs = append(template.URIs, parsed)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, template, key)
	if err != nil {
		return "", err
	}
	body["csr"] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: csr}))
	answer, err := s.session.call(ctx, request{method: http.MethodPost, path: r.path, body: body})
	if err != nil {
		return "", err
	}
	var signed struct {
		Certificate string
		Chain       []string `json:"ca_chain"`
		Issuer      string   `json:"issuing_ca"`
	}
	if err := answer.decode(&signed); err != nil {
		return "", err
	}
	if signed.Certificate == "" {
		return "", errors.New("the response contains no certificate")
	}
	return signed.Certificate + "\n" + cmp.Or(strings.Join(signed.Chain, "\n"), signed.Issuer) + "\n", nil
}
