package vault

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"path/filepath"
	"testing"
	"time"
)

func TestCertificateIsRenewedHalfwayWithANewKeyThatIsNeverSent(t *testing.T) {
	h := newHarness(t, AuthAppRole, certReference, certReference)
	keys := map[string]bool{}
	for range 100 {
		h.pass(time.Second)
		pair := h.certificate()
		keys[string(pair.Leaf.RawSubjectPublicKeyInfo)] = true
		if left := pair.Leaf.NotAfter.Sub(h.clock.Wall()); left < 30*time.Second || len(pair.Certificate) != 2 {
			t.Fatalf("%v left, a chain of %d", left, len(pair.Certificate))
		}
	}
	for _, name := range []string{"fitz.example.com", "b.example.com", "127.0.0.1"} {
		if err := h.certificate().Leaf.VerifyHostname(name); err != nil {
			t.Error(err)
		}
	}
	if len(keys) != 4 || h.store.Lifetime(certReference) != time.Minute {
		t.Errorf("%d keys in 100 s, lifetime %v", len(keys), h.store.Lifetime(certReference))
	}
	h.expectRequests("CERTIFICATE REQUEST", 4)
	h.expectRequests("PRIVATE", 0)
}

func TestCertificateIsRenewedInTimeAfterAShortOutage(t *testing.T) {
	h := newHarness(t, AuthToken, certReference)
	h.pass(0)
	first := h.certificate().Leaf
	h.server.With(func(s *state) { s.Sealed = true })
	h.pass(55 * time.Second)
	h.expectFailure("Vault is sealed")
	if !h.certificate().Leaf.Equal(first) {
		t.Fatal("the last certificate is not in service")
	}
	h.server.With(func(s *state) { s.Sealed = false })
	h.pass(4 * time.Second)
	h.expectFailure("")
	if h.certificate().Leaf.Equal(first) {
		t.Fatal("not renewed before the expiry")
	}
}

func TestKeyFileIsKeptAcrossRenewalsAndFollowed(t *testing.T) {
	h := newHarness(t, AuthToken, certReference)
	file := filepath.Join(t.TempDir(), "key")
	h.options.Config.References[0].KeyFile = file
	for range 2 {
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		der, _ := x509.MarshalECPrivateKey(key)
		h.write(file, string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))
		h.pass(time.Minute)
		if !key.PublicKey.Equal(h.certificate().Leaf.PublicKey) {
			t.Fatal("the certificate is for another key")
		}
	}
	h.write(file, "half written")
	h.pass(time.Minute)
	h.expectFailure("no unencrypted PEM private key")
	h.expectRequests("PRIVATE", 0)
}

// A CA near its end can cut every certificate short, which must not become a loop of renewals.
func TestCertificateThatLastsNoLongerIsAFailure(t *testing.T) {
	for want, last := range map[string]time.Duration{"also expires": time.Hour, "expired at": -time.Hour} {
		h := newHarness(t, AuthToken, certReference)
		h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(time.Hour) })
		h.pass(0)
		first := h.certificate().Leaf
		h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(last) })
		h.pass(35 * time.Minute)
		h.expectFailure(want)
		if n := h.server.Count("pki/sign"); n > 12 || !h.certificate().Leaf.Equal(first) {
			t.Errorf("%s: %d requests, or the certificate was replaced", want, n)
		}
	}
}

func TestCertificateIsRenewedAfterTheMachineWasSuspended(t *testing.T) {
	h := newHarness(t, AuthAppRole, certReference)
	h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(24 * time.Hour) })
	h.pass(0)
	h.clock.SetWall(h.clock.Wall().Add(48 * time.Hour))
	h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(24 * time.Hour) })
	h.pass(time.Minute)
	h.expectFailure("")
	h.expectRequests("pki/sign", 2)
}

// A node rejects a certificate without its name, or one whose CA has been revoked since.
func TestRejectedCertificateFailsAndIsSignedAgain(t *testing.T) {
	h := newHarness(t, AuthToken, certReference)
	h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(24 * time.Hour) })
	h.pass(0)
	inService := h.store.Statuses()[1].Until
	rejection := errors.New("unknown authority")
	h.store.Watch(certReference, func() error {
		if lifetime := h.store.Lifetime(certReference); rejection == nil && lifetime <= 24*time.Hour {
			t.Errorf("a watcher reads the lifetime %v of the previous certificate", lifetime)
		}
		return rejection
	})
	h.server.With(func(s *state) { s.NotAfter = h.clock.Wall().Add(48 * time.Hour) })
	h.pass(5 * time.Minute)
	h.expectFailure("rejected: unknown authority")
	if n := h.server.Count("pki/sign"); n < 3 || n > 12 {
		t.Errorf("%d signing requests, want a backoff", n)
	}
	if until := h.store.Statuses()[1].Until; !until.Equal(inService) {
		t.Errorf("the expiry is %v, but the certificate in service ends at %v", until, inService)
	}
	rejection = nil
	h.pass(time.Minute)
	h.expectFailure("")
	if until := h.store.Statuses()[1].Until; !until.After(inService) {
		t.Errorf("the expiry is still %v", until)
	}
}
