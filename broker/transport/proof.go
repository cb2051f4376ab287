package transport

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
)

// Proof is what a connection itself proves about its peer.
type Proof struct {
	// Credentials is nil unless the connection is a Unix socket.
	Credentials *Credentials
	// Pipe is nil unless the connection is a named pipe.
	Pipe *PipeClient
	// Key is the KeyHash of the client certificate, or empty. The handshake has proved that the peer holds the key.
	Key string
}

// KeyHash names a certificate's public key in pinned addresses and in the principals table: "sha256:" and the hash of
// its SubjectPublicKeyInfo. It stays the same when a certificate is renewed with the same key.
func KeyHash(certificate *x509.Certificate) string {
	sum := sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Proof is part of Conn.
func (s *socket) Proof() (proof Proof) {
	if credentials, ok := PeerCredentials(s.stream.Conn); ok {
		proof.Credentials = &credentials
	}
	proof.Pipe = PipeClientOf(s.stream.Conn)
	if accepted, ok := s.nc.(*Accepted); ok {
		proof.Key = accepted.CertificateKey()
	}
	return proof
}

// CertificateKey returns the KeyHash of the client certificate, or "" without one.
func (a *Accepted) CertificateKey() string {
	if secure, ok := a.Conn.(*tlsConn); ok && secure.ready.Load() {
		if chain := secure.tls.ConnectionState().PeerCertificates; len(chain) > 0 {
			return KeyHash(chain[0])
		}
	}
	return ""
}
